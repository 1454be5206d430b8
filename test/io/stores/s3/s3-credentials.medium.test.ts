/** Endpoints and credentials from the places that AWS's clients read. All services are mocks on this host. */

import { createHash } from 'node:crypto'
import { mkdirSync, writeFileSync } from 'node:fs'
import { createServer, type IncomingMessage } from 'node:http'
import type { AddressInfo } from 'node:net'
import { HeadBucketCommand, S3Client as SdkClient } from '@aws-sdk/client-s3'
import type { HttpRequest } from '@smithy/types'
import { beforeEach, describe, expect, it, vi } from 'vitest'
import { impliedClouds, openRemote } from '../../../../src/io/stores/remote.ts'
import { findCredentials } from '../../../../src/io/stores/s3/credentials.ts'
import { readConnection } from '../../../../src/io/stores/s3/settings.ts'
import { ObjectRef } from '../../../../src/io/stores/types.ts'
import { onCleanup, tempFolder } from '../../helpers.ts'
import { setEnvironment, startScript } from '../s3-servers.ts'

const VARIABLES = [
  ...[
    'AWS_ACCESS_KEY_ID',
    'AWS_SECRET_ACCESS_KEY',
    'AWS_SESSION_TOKEN',
    'AWS_PROFILE',
    'AWS_ENDPOINT_URL',
    'AWS_REGION',
  ],
  ...['AWS_SHARED_CREDENTIALS_FILE', 'AWS_CONFIG_FILE'],
  ...['AWS_ENDPOINT_URL_S3', 'AWS_DEFAULT_REGION', 'AWS_CA_BUNDLE', 'AWS_WEB_IDENTITY_TOKEN_FILE', 'AWS_ROLE_ARN'],
]

let home = ''

/** An empty home folder, and no AWS variables. */
beforeEach(() => {
  home = tempFolder()
  mkdirSync(`${home}/.aws/sso/cache`, { recursive: true })
  setEnvironment({ ...Object.fromEntries(VARIABLES.map((name) => [name, undefined])), HOME: home })
})

function config(text: string): void {
  writeFileSync(`${home}/.aws/config`, text)
}

interface Mock {
  readonly url: string
  readonly requests: string[]
}

async function startMock(answer: (request: IncomingMessage, body: string) => string): Promise<Mock> {
  const requests: string[] = []
  const server = createServer(async (request, response) => {
    let body = ''
    for await (const part of request) body += part
    requests.push(`${request.method} ${request.url}`)
    response.end(answer(request, body))
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  onCleanup(() => {
    server.close()
    server.closeAllConnections()
  })
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, requests }
}

const EXPIRES = new Date(Date.now() + 3_600_000)
const found = { accessKeyId: 'ASIAKEY', secretAccessKey: 'secret', sessionToken: 'token', expiresAt: +EXPIRES }

/** The answer of the security token service. */
function startTokens(): Promise<Mock> {
  return startMock((_request, body) => {
    const action = new URLSearchParams(body).get('Action')
    return `<${action}Response xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><${action}Result>
      <Credentials><AccessKeyId>ASIAKEY</AccessKeyId><SecretAccessKey>secret</SecretAccessKey>
      <SessionToken>token</SessionToken><Expiration>${EXPIRES.toISOString()}</Expiration></Credentials>
      <AssumedRoleUser><Arn>arn:aws:sts::123456789012:assumed-role/bench/x</Arn><AssumedRoleId>A:x</AssumedRoleId>
      </AssumedRoleUser></${action}Result></${action}Response>`
  })
}

/** The metadata service of a container or an instance. */
function startMetadata(): Promise<Mock> {
  const credentials = { AccessKeyId: 'ASIAKEY', SecretAccessKey: 'secret', Token: 'token', Expiration: EXPIRES }
  const answers: Readonly<Record<string, string>> = {
    '/latest/api/token': 'a-token',
    '/latest/meta-data/iam/security-credentials/': 'bench',
  }
  return startMock(({ url = '' }) => answers[url] ?? JSON.stringify({ Code: 'Success', ...credentials }))
}

describe('credentials', () => {
  it('come from a role that a profile assumes', async () => {
    const { url, requests } = await startTokens()
    const role = 'role_arn = arn:aws:iam::123456789012:role/bench\nsource_profile = base\n'
    config(`[default]\nregion = eu-west-3\n${role}[profile base]\naws_access_key_id = A\naws_secret_access_key = B\n`)
    setEnvironment({ AWS_ENDPOINT_URL_STS: url })
    expect(await findCredentials(process.env)).toEqual(found)
    expect(requests).toHaveLength(1)
  })

  it('come from a web identity, as in Kubernetes', async () => {
    const { url, requests } = await startTokens()
    writeFileSync(`${home}/token`, 'a.web.token')
    const AWS_ROLE_ARN = 'arn:aws:iam::123456789012:role/bench'
    const AWS_WEB_IDENTITY_TOKEN_FILE = `${home}/token`
    setEnvironment({ AWS_ROLE_ARN, AWS_WEB_IDENTITY_TOKEN_FILE, AWS_ENDPOINT_URL_STS: url, AWS_REGION: 'eu-west-3' })
    expect(await findCredentials(process.env)).toEqual(found)
    expect(requests).toHaveLength(1)
  })

  it.each([
    ['a role', 'source_profile = base\n[profile base]\naws_access_key_id = A\naws_secret_access_key = B'],
    ['a web identity', 'web_identity_token_file = TOKEN'],
  ])('come from %s without the metadata service, although defaults_mode is auto', async (_, keys) => {
    const [tokens, metadata] = [await startTokens(), await startMetadata()]
    setEnvironment({ AWS_ENDPOINT_URL_STS: tokens.url, AWS_EC2_METADATA_SERVICE_ENDPOINT: metadata.url })
    writeFileSync(`${home}/token`, 'a.web.token')
    const role = 'role_arn = arn:aws:iam::123456789012:role/bench'
    config(`[default]\nregion = eu-west-3\ndefaults_mode = auto\n${role}\n${keys.replace('TOKEN', `${home}/token`)}\n`)

    expect(await findCredentials(process.env)).toEqual(found)
    expect(metadata.requests).toEqual([])
  })

  it('come from a single sign-on', async () => {
    const { accessKeyId, secretAccessKey, sessionToken } = found
    const roleCredentials = { accessKeyId, secretAccessKey, sessionToken, expiration: +EXPIRES }
    const { url, requests } = await startMock(() => JSON.stringify({ roleCredentials }))
    const start = 'https://example.awsapps.com/start'
    const sso = `sso_start_url = ${start}\nsso_region = eu-west-3\nsso_account_id = 123456789012\nsso_role_name = bench\n`
    config(`[default]\n${sso}`)
    const cached = `${home}/.aws/sso/cache/${createHash('sha1').update(start).digest('hex')}.json`
    writeFileSync(cached, JSON.stringify({ accessToken: 'x', expiresAt: EXPIRES.toISOString() }))
    setEnvironment({ AWS_ENDPOINT_URL_SSO: url })
    expect(await findCredentials(process.env)).toEqual(found)
    expect(requests).toEqual([expect.stringContaining('GET /federation/credentials')])
  })

  it('come from a container or an instance only if the profile says so', async () => {
    const { url, requests } = await startMetadata()
    setEnvironment({
      AWS_CONTAINER_CREDENTIALS_FULL_URI: `${url}/container`,
      AWS_EC2_METADATA_SERVICE_ENDPOINT: url,
    })
    for (const text of ['', '[default]\nregion = eu-west-3\n']) {
      config(text)
      await expect(findCredentials(process.env)).rejects.toMatchObject({
        code: 'NO_CREDENTIALS',
        message: expect.stringContaining('credential_source = EcsContainer'),
      })
    }
    expect(requests).toEqual([])
    config('[default]\ncredential_source = EcsContainer\n')
    expect(await findCredentials(process.env)).toEqual(found)
    expect(requests.splice(0)).toEqual(['GET /container'])
    config('[default]\ncredential_source = Ec2InstanceMetadata\n')
    expect(await findCredentials(process.env)).toEqual(found)
    expect(requests).toContain('GET /latest/meta-data/iam/security-credentials/bench')
  })

  it.each([
    ['with the characters of comments', '[default]\naws_access_key_id = A#;B   # a comment\n; another\n'],
    ['with keys in capitals', '[default]\nAWS_ACCESS_KEY_ID=A#;B\n'],
    [
      'in a section that is called [profile default]',
      '[default]\nregion = x\n[profile default]\naws_access_key_id = A#;B\n',
    ],
    ['after a byte-order mark, with line ends of Windows', '\ufeff[default]\r\naws_access_key_id = A#;B\r\n'],
  ])('come from a profile %s', async (_, text) => {
    config(text)
    writeFileSync(`${home}/.aws/credentials`, '[default]\naws_secret_access_key = p/w=;#+\n')
    expect(await findCredentials(process.env)).toMatchObject({ accessKeyId: 'A#;B', secretAccessKey: 'p/w=;#+' })
  })

  it('come from files that variables name below ~', async () => {
    writeFileSync(
      `${home}/keys`,
      Buffer.from('\ufeff[default]\naws_access_key_id = A\naws_secret_access_key = B\n', 'utf16le'),
    )
    setEnvironment({ AWS_SHARED_CREDENTIALS_FILE: '~/keys' })
    expect(await findCredentials(process.env)).toMatchObject({ accessKeyId: 'A', secretAccessKey: 'B' })
  })

  it('name the profile if a service refuses', async () => {
    const { url } = await startMock(() => 'no')
    config('[profile odd]\ncredential_process = exit 3\n')
    setEnvironment({ AWS_ENDPOINT_URL_STS: url, AWS_PROFILE: 'odd' })
    await expect(findCredentials(process.env)).rejects.toMatchObject({
      code: 'NO_CREDENTIALS',
      message: expect.stringContaining('for profile "odd"'),
    })
  })

  it('are renewed before they expire', async () => {
    const server = await startScript((_request, response) => response.end())
    setEnvironment({ AWS_ACCESS_KEY_ID: undefined, AWS_SECRET_ACCESS_KEY: undefined })
    const metadata = await startMetadata()
    config('[default]\ncredential_source = EcsContainer\n')
    setEnvironment({ AWS_CONTAINER_CREDENTIALS_FULL_URI: metadata.url })
    const credentials = {
      accessKeyId: 'OLDKEY',
      secretAccessKey: 'x',
      sessionToken: null,
      // With less than a second left, they would be renewed before the first request.
      expiresAt: Date.now() + 8000,
    }
    const rest = { customerKey: null, expiresAt: credentials.expiresAt, backoffMs: 1, throttledBackoffMs: 1 }
    const access = { ...readConnection(server.endpoint, process.env), credentials, ...rest }
    const client = await openRemote([
      { scheme: 's3', choice: { endpoint: server.endpoint, profile: null, options: {} }, access },
    ])
    onCleanup(() => client.close())
    const store = client.open(server.base)
    const ref = new ObjectRef()
    ref.name('', 'object')
    const keyOfNext = async (): Promise<string> => {
      await store.remove(ref)
      return /Credential=(\w+)/.exec(server.requests.at(-1)?.headers.authorization ?? '')?.[1] ?? ''
    }
    expect(await keyOfNext()).toBe('OLDKEY')
    await vi.waitFor(async () => expect(await keyOfNext()).toBe('ASIAKEY'), { timeout: 20_000 })
    expect(metadata.requests).toHaveLength(1)
  })
})

describe('the endpoint', () => {
  const services = [
    '[default]\nservices = local.test\nendpoint_url = http://all:1\nca_bundle = /a/bundle.pem\n',
    '[services other]\ns3 =\n  endpoint_url = http://other:2\n',
    '[services local.test]\ndynamodb =\n  endpoint_url = http://dynamo:3\n# a comment\ns3 = \n',
    '  addressing_style = path\n  endpoint_url = http://s3:4/\nec2 =\n  endpoint_url = http://ec2:5\n',
  ].join('')

  it('is that of S3 in the section of services, or that of the profile', () => {
    config(services)
    const connection = readConnection(null, process.env)
    expect(connection).toMatchObject({ endpoint: 'http://s3:4', isAws: false, caFile: '/a/bundle.pem' })
    config(services.replace('services = local.test\n', ''))
    expect(readConnection(null, process.env).endpoint).toBe('http://all:1')
    setEnvironment({ AWS_ENDPOINT_URL: 'http://variable:6' })
    expect(readConnection(null, process.env).endpoint).toBe('http://variable:6')
    expect(readConnection('http://flag:7', process.env).endpoint).toBe('http://flag:7')
  })

  it('is AWS if nobody named one, also in China', async () => {
    setEnvironment({ AWS_REGION: 'cn-north-1' })
    const aws = 'https://s3.cn-north-1.amazonaws.com.cn'
    expect(readConnection(null, process.env)).toMatchObject({ endpoint: aws, isAws: true })
    expect(await impliedClouds(['s3://bucket/a/', 'file:///a/'], null)).toEqual([expect.stringContaining(aws)])
    expect(await impliedClouds(['s3://bucket/a/'], 'http://127.0.0.1:1')).toEqual([])
    expect(await impliedClouds(['s3://127.0.0.1:9000/bucket/a/', 'file:///a/'], null)).toEqual([])
  })

  /** Where AWS's own client would send requests. It sends none. */
  async function sdkEndpoint(): Promise<string> {
    let found = ''
    const client = new SdkClient({
      credentials: { accessKeyId: 'A', secretAccessKey: 'B' },
      forcePathStyle: true,
      requestHandler: {
        handle: async ({ protocol, hostname, port }: HttpRequest) => {
          found = `${protocol}//${hostname}${port === undefined ? '' : `:${port}`}`
          throw new Error('not sent')
        },
      },
    })
    await expect(client.send(new HeadBucketCommand({ Bucket: 'bucket' }))).rejects.toThrow('not sent')
    return found
  }

  it.each([
    'us-east-1',
    'us-gov-west-1',
    'cn-north-1',
    'eusc-de-east-1',
    'us-iso-east-1',
    'us-isob-east-1',
    'us-isof-south-1',
    'eu-isoe-west-1',
  ])("of %s is the one of AWS's own client", async (region) => {
    setEnvironment({ AWS_REGION: region })
    expect(readConnection(null, process.env).endpoint).toBe(await sdkEndpoint())
  })

  it.each([
    ['true', 'false'],
    ['false', 'true'],
    [undefined, 'true'],
    ['TRUE', 'true'],
    ['1', 'no'],
  ])("is ignored like by AWS's own client if the variable is %s and the profile says %s", async (variable, own) => {
    config(`[default]\nregion = eu-west-3\nendpoint_url = http://profile:1\nignore_configured_endpoint_urls = ${own}\n`)
    for (const AWS_ENDPOINT_URL of [undefined, 'http://variable:2']) {
      setEnvironment({ AWS_ENDPOINT_URL, AWS_IGNORE_CONFIGURED_ENDPOINT_URLS: variable })
      expect(readConnection(null, process.env).endpoint).toBe(await sdkEndpoint())
    }
  })
})
