/** Each source of credentials that docs/guide/object-storage.md names. One run uses a source of each cloud. */

import { generateKeyPairSync, hash } from 'node:crypto'
import { type Cloud, inOneHour } from './cloud.ts'

export interface Source {
  readonly name: string
  /** Each must be a part of some request to the storage. */
  readonly shows: readonly string[]
  readonly profiles?: readonly string[]
  /** Writes its files, and returns its variables. */
  setUp(cloud: Cloud): NodeJS.ProcessEnv
}

const PEM = { type: 'pkcs8', format: 'pem' } as const
const roleCalled = (name: string): string => `arn:aws:iam::123456789012:role/${name}`

/** Each gets a key of its own name. */
const PROFILES = [
  'sso',
  'sso-refreshed',
  'sso-legacy',
  'login',
  'keys',
  'role',
  'web',
  'process',
  'pod',
  'instance',
  'pod-role',
]

function writeProfiles({ write, issuer }: Cloud): NodeJS.ProcessEnv {
  const expired = new Date(0).toISOString()
  const client = { clientId: 'made-up', clientSecret: 'made-up', refreshToken: 'made-up' }
  write(`.aws/sso/cache/${hash('sha1', 'fresh')}.json`, { accessToken: 'sso', expiresAt: inOneHour() })
  write(`.aws/sso/cache/${hash('sha1', 'stale')}.json`, { accessToken: 'old', expiresAt: expired, ...client })
  write(`.aws/sso/cache/${hash('sha1', issuer)}.json`, { accessToken: 'sso-legacy', expiresAt: inOneHour() })
  write(`.aws/login/cache/${hash('sha256', 'console')}.json`, {
    ...client,
    accessToken: {
      accessKeyId: 'old',
      secretAccessKey: 'old',
      sessionToken: 'old',
      accountId: '1',
      expiresAt: expired,
    },
    dpopKey: generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey.export({ type: 'sec1', format: 'pem' }),
  })

  const portal = `sso_region = eu-west-3\nsso_start_url = ${issuer}`
  const account = 'sso_account_id = 123456789012\nsso_role_name = bench'
  const printed = write('printed.json', { Version: 1, AccessKeyId: 'process', SecretAccessKey: 'made-up' })
  const sections = [
    `[sso-session fresh]\n${portal}`,
    `[sso-session stale]\n${portal}`,
    `[profile sso]\nsso_session = fresh\n${account}`,
    `[profile sso-refreshed]\nsso_session = stale\n${account}`,
    `[profile sso-legacy]\n${portal}\n${account}`,
    '[profile login]\nlogin_session = console',
    '[profile keys]\naws_access_key_id = keys\naws_secret_access_key = made-up',
    `[profile role]\nrole_arn = ${roleCalled('role')}\nsource_profile = keys`,
    `[profile web]\nrole_arn = ${roleCalled('web')}\nweb_identity_token_file = ${write('web', 'made-up')}`,
    `[profile process]\ncredential_process = cat ${printed}`,
    '[profile pod]\ncredential_source = EcsContainer',
    '[profile instance]\ncredential_source = Ec2InstanceMetadata',
    `[profile pod-role]\nrole_arn = ${roleCalled('pod-role')}\ncredential_source = EcsContainer`,
  ]
  write('.aws/config', sections.join('\n'))
  return { AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: write('pod', 'pod') }
}

const AWS: readonly Source[] = [
  {
    name: 'all kinds of profiles',
    shows: PROFILES.map((name) => `Credential=${name}/`),
    profiles: PROFILES,
    setUp: writeProfiles,
  },
  {
    name: 'a web identity',
    shows: ['Credential=identity/'],
    setUp: ({ write }) => ({
      AWS_ROLE_ARN: roleCalled('identity'),
      AWS_WEB_IDENTITY_TOKEN_FILE: write('web', 'made-up'),
    }),
  },
  {
    name: 'a key',
    shows: ['Credential=plain/'],
    setUp: () => ({ AWS_ACCESS_KEY_ID: 'plain', AWS_SECRET_ACCESS_KEY: 'made-up' }),
  },
]

function googleFile({ write, issuer }: Cloud, fields: object, name = 'google.json'): NodeJS.ProcessEnv {
  const url = `${issuer}/google/token`
  return { GOOGLE_APPLICATION_CREDENTIALS: write(name, { token_uri: url, token_url: url, ...fields }) }
}

const EXTERNAL = {
  type: 'external_account',
  audience: 'pool',
  subject_token_type: 'urn:ietf:params:oauth:token-type:jwt',
}

const GOOGLE: readonly Source[] = [
  {
    name: 'an HMAC key',
    shows: ['Credential=hmac/'],
    setUp: () => ({ GS_ACCESS_KEY_ID: 'hmac', GS_SECRET_ACCESS_KEY: 'made-up' }),
  },
  {
    name: 'gsutil',
    shows: ['Credential=boto/'],
    setUp: ({ write }) => ({
      BOTO_CONFIG: write('boto', '[Credentials]\ngs_access_key_id = boto\ngs_secret_access_key = made-up'),
    }),
  },
  {
    name: 'a service account',
    shows: ['Bearer service-account'],
    setUp(cloud) {
      const key = generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey.export(PEM)
      return googleFile(cloud, { type: 'service_account', client_email: 'bench', private_key: key })
    },
  },
  {
    name: 'gcloud',
    shows: ['Bearer user'],
    setUp(cloud) {
      const user = { type: 'authorized_user', client_id: 'made-up', client_secret: 'made-up', refresh_token: 'user' }
      googleFile(cloud, user, '.config/gcloud/application_default_credentials.json')
      return {}
    },
  },
  {
    name: 'an external account with a file',
    shows: ['Bearer of-file'],
    setUp: (cloud) =>
      googleFile(cloud, { ...EXTERNAL, credential_source: { file: cloud.write('subject', 'of-file\n') } }),
  },
  {
    name: 'an external account in CI',
    shows: ['Bearer impersonated'],
    setUp: (cloud) =>
      googleFile(cloud, {
        ...EXTERNAL,
        service_account_impersonation_url: `${cloud.issuer}/google/impersonate`,
        credential_source: {
          url: `${cloud.issuer}/ci/token`,
          headers: { Authorization: 'Bearer job' },
          format: { type: 'json', subject_token_field_name: 'value' },
        },
      }),
  },
]

const TENANT = { AZURE_TENANT_ID: 'tenant', AZURE_CLIENT_ID: 'made-up' }

const AZURE: readonly Source[] = [
  {
    name: 'a connection string',
    shows: ['SharedKey account:'],
    setUp: () => ({ AZURE_STORAGE_CONNECTION_STRING: 'AccountName=account;AccountKey=AAAA' }),
  },
  { name: 'a SAS token', shows: ['sig=made-up'], setUp: () => ({ AZURE_STORAGE_SAS_TOKEN: 'sv=1&sig=made-up' }) },
  {
    name: 'Entra ID with a secret',
    shows: ['Bearer principal'],
    setUp: () => ({ ...TENANT, AZURE_CLIENT_SECRET: 'principal' }),
  },
  {
    name: 'Entra ID in Kubernetes',
    shows: ['Bearer workload'],
    setUp: ({ write }) => ({ ...TENANT, AZURE_FEDERATED_TOKEN_FILE: write('federated', 'workload') }),
  },
  {
    name: 'Entra ID after az login',
    shows: ['Bearer az'],
    setUp({ write }) {
      write('bin/az', `#!/bin/sh\necho '{ "accessToken": "az", "expires_on": 4000000000 }'\n`)
      return { AZURE_TOKEN_CREDENTIALS: 'AzureCliCredential' }
    },
  },
  {
    name: 'Entra ID with a managed identity',
    shows: ['Bearer managed'],
    setUp: () => ({ AZURE_TOKEN_CREDENTIALS: 'ManagedIdentityCredential' }),
  },
]

const BY_TARGET = { 's3://bucket/': AWS, 'gs://bucket/': GOOGLE, 'az://account/bucket/': AZURE }

export const CREDENTIAL_RUNS = Array.from({ length: Math.max(AWS.length, GOOGLE.length, AZURE.length) }, (_, at) =>
  Object.entries(BY_TARGET).flatMap(([target, sources]) =>
    sources.slice(at, at + 1).map((source) => ({ ...source, target })),
  ),
)
