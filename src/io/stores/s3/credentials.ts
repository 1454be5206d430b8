/**
 * Credentials, found like AWS's own clients do, with one difference: metadata services are only asked with `--vm-identity`, or if the
 * profile has a `credential_source`. By default, Paceline never sends a request to an address such as 169.254.169.254.
 */

import { stringify } from 'node:querystring'
import { z } from 'zod'
import { codeOf, IoError, messageOf } from '../../../shared/io-errors.ts'
import { askIssuer, type IssuerAccess, type IssuerRequest } from '../http/issuer.ts'
import { PATIENCE_MS, PassingError, refusal } from '../http/passing-errors.ts'
import { type Environment, Variables } from '../http/variables.ts'
import { noVmIdentity, vmIdentityHint } from '../http/vm-identity.ts'
import { Profile } from './profile.ts'

export interface S3Credentials {
  readonly accessKeyId: string
  readonly secretAccessKey: string
  readonly sessionToken: string | null
  /** When they must be renewed, ms since the epoch; null: never. */
  readonly expiresAt: number | null
  readonly isFromFile?: boolean
}

/** What the AWS library returns. */
interface Identity {
  readonly accessKeyId: string
  readonly secretAccessKey: string
  readonly sessionToken?: string
  readonly expiration?: Date
}

/** What the AWS library asks a client to send. */
interface LibraryRequest extends Omit<IssuerRequest, 'url'> {
  readonly protocol: string
  readonly hostname: string
  readonly port?: number
  readonly path: string
  readonly query?: Record<string, string>
}

/** A profile with one of these gets its credentials from a service or a program. */
const ASKING_KEYS = [
  'role_arn',
  'sso_session',
  'sso_start_url',
  'web_identity_token_file',
  'credential_process',
  'login_session',
]

const HINT = vmIdentityHint('AWS')

/** For each request to a metadata service, ms. The library's default is 1 s, but the agent of EKS Pod Identity may take 2 s. */
const METADATA_ANSWER_MS = 3000

/** STS sometimes gives these to callers with a valid token, such as many at once. The library doesn't retry them. */
const PASSING_STS_ERRORS = /^(InvalidIdentityToken|IDPCommunicationError)/
const serviceError = z.object({ name: z.string(), $metadata: z.object({ httpStatusCode: z.number() }) })

/** The library takes the first answers of a metadata service for a token and a role, and Node refuses to send these on. */
const UNUSABLE_ANSWER_CODES = ['ERR_INVALID_CHAR', 'ERR_UNESCAPED_CHARACTERS']

/** Tries the variables, the AWS profile and a web identity token file; with a `name`, only that profile. Throws IoError NO_CREDENTIALS. */
export async function findCredentials(
  environment: Environment,
  name: string | null = null,
  access: IssuerAccess = {},
): Promise<S3Credentials> {
  const env = new Variables(environment)
  const profile = new Profile(env, name)
  if (name !== null) {
    const found = await fromProfile(profile, env, access)
    if (found !== null) return found
    throw new IoError(
      'NO_CREDENTIALS',
      `The plan names the profile "${name}", which has no credentials: add it to ~/.aws/credentials. --vm-identity doesn't replace a profile that the plan names`,
    )
  }
  return (
    fromVariables(env) ??
    (await fromProfile(profile, env, access)) ??
    (await fromTokenFile(env, access)) ??
    fail(profile)
  )
}

/** For `--vm-identity`: asks for the role of the pod, the container or the instance, in AWS's order. Throws IoError NO_CREDENTIALS. */
export async function findVmCredentials(environment: Environment, access: IssuerAccess): Promise<S3Credentials> {
  const env = new Variables(environment)
  const take = (identity: Promise<Identity>, advice: string): Promise<S3Credentials> =>
    identity.then(credentialsOf, (error) => Promise.reject(noVmIdentity('AWS', error, advice)))

  if (hasWebIdentity(env)) return await take(webIdentity(access), 'Check that the role in AWS_ROLE_ARN trusts the pod')

  const container = env.get('AWS_CONTAINER_CREDENTIALS_RELATIVE_URI') ?? env.get('AWS_CONTAINER_CREDENTIALS_FULL_URI')
  if (container !== null) return await take(fromSource('EcsContainer', env), 'Give the task or pod a role')

  if (env.get('AWS_EC2_METADATA_DISABLED')?.toLowerCase() === 'true') {
    throw noVmIdentity('AWS', 'AWS_EC2_METADATA_DISABLED forbids asking the metadata service', 'Unset that variable')
  }
  const advice = 'Give the instance a role (a container on it also needs a hop limit of 2)'
  return await take(fromSource('Ec2InstanceMetadata', env), advice)
}

function fail(profile: Profile): never {
  throw new IoError('NO_CREDENTIALS', `${profile.describeLack()}. ${HINT}`)
}

function fromVariables(env: Variables): S3Credentials | null {
  const accessKeyId = env.get('AWS_ACCESS_KEY_ID')
  const secretAccessKey = env.get('AWS_SECRET_ACCESS_KEY')
  if (accessKeyId === null && secretAccessKey === null) return null
  if (accessKeyId === null || secretAccessKey === null) {
    const missing = accessKeyId === null ? 'AWS_ACCESS_KEY_ID' : 'AWS_SECRET_ACCESS_KEY'
    throw new IoError('NO_CREDENTIALS', `The S3 credentials are incomplete: ${missing} is not set. ${HINT}`)
  }
  return { accessKeyId, secretAccessKey, sessionToken: env.get('AWS_SESSION_TOKEN'), expiresAt: null }
}

/** Takes the first that the profile has: a `credential_source` without a role, keys that assume no role, or one of ASKING_KEYS. Else null. */
async function fromProfile(profile: Profile, env: Variables, access: IssuerAccess): Promise<S3Credentials | null> {
  const source = profile.get('credential_source')
  // AWS's clients need a role here. Without one, take the credentials of the source itself.
  if (source !== null && profile.get('role_arn') === null) return await ask(profile, () => fromSource(source, env))
  const [accessKeyId, secretAccessKey] = [profile.get('aws_access_key_id'), profile.get('aws_secret_access_key')]
  const assumesRole = profile.get('role_arn') !== null && (profile.get('source_profile') ?? source) !== null
  if (accessKeyId !== null && secretAccessKey !== null && !assumesRole) {
    return {
      accessKeyId,
      secretAccessKey,
      sessionToken: profile.get('aws_session_token'),
      expiresAt: null,
      isFromFile: true,
    }
  }
  if (ASKING_KEYS.every((key) => profile.get(key) === null)) return null
  return await ask(profile, async () => {
    const { fromIni } = await import('@aws-sdk/credential-provider-ini')
    const { fromWebToken } = await import('@aws-sdk/credential-provider-web-identity')
    const clients = clientsFor(access)
    const options = { profile: profile.name, ignoreCache: true, timeout: METADATA_ANSWER_MS, ...clients }

    return await fromIni({
      ...options,
      // For a profile with a web identity, the library would drop the options of its client.
      roleAssumerWithWebIdentity: ({ RoleArn, RoleSessionName, WebIdentityToken }) =>
        fromWebToken({
          roleArn: RoleArn,
          roleSessionName: RoleSessionName,
          webIdentityToken: WebIdentityToken,
          ...clients,
        })(),
    })().catch((error: unknown) => {
      const asksMetadata = source !== null && source !== 'Environment' && !serviceError.safeParse(error).success
      return asksMetadata ? rethrowFromMetadata(error) : rethrowFromService(error)
    })
  })
}

async function fromSource(source: string, env: Variables): Promise<Identity> {
  if (source === 'EcsContainer') {
    const { fromHttp } = await import('@aws-sdk/credential-provider-http')
    return await fromHttp({ timeout: METADATA_ANSWER_MS, maxRetries: 0 })().catch(rethrowFromMetadata)
  }
  if (source === 'Ec2InstanceMetadata') {
    const { fromInstanceMetadata } = await import('@smithy/credential-provider-imds')
    return await fromInstanceMetadata({ timeout: METADATA_ANSWER_MS })().catch(rethrowFromMetadata)
  }

  const own = source === 'Environment' ? fromVariables(env) : null
  if (own === null) throw new Error(`credential_source ${source} has none`)
  return { ...own, sessionToken: own.sessionToken ?? '' }
}

/** Rethrows the error of a metadata service, as a PassingError if asking again may help. */
function rethrowFromMetadata(error: unknown): never {
  // A proxy or a captive portal may answer with a web page. The libraries then fail in a parser, and asking again doesn't help.
  if (error instanceof SyntaxError || UNUSABLE_ANSWER_CODES.includes(codeOf(error))) {
    throw new Error("the answer of the identity service isn't credentials, but maybe a web page")
  }

  // The library for containers only has the status in its message.
  const status =
    error instanceof Error && 'statusCode' in error ? error.statusCode : /status: (\d+)/.exec(messageOf(error))?.[1]
  if (status === undefined) throw new PassingError(messageOf(error), PATIENCE_MS.unreached)

  // If its request for a session fails, the library for instances goes on without one, and gets 401.
  const message = `the metadata service answered with ${status}`
  throw status === 401 ? new PassingError(message, PATIENCE_MS.unreached) : refusal(Number(status), message)
}

/** The same for STS and single sign-on. */
function rethrowFromService(error: unknown): never {
  const answer = serviceError.safeParse(error).data
  if (answer === undefined) throw error

  if (PASSING_STS_ERRORS.test(answer.name)) throw new PassingError(messageOf(error), PATIENCE_MS.unreached)
  throw refusal(answer.name.startsWith('Throttling') ? 429 : answer.$metadata.httpStatusCode, messageOf(error))
}

async function fromTokenFile(env: Variables, access: IssuerAccess): Promise<S3Credentials | null> {
  return hasWebIdentity(env) ? await ask(null, () => webIdentity(access)) : null
}

/** As set in Kubernetes for service accounts with a role. */
function hasWebIdentity(env: Variables): boolean {
  return env.get('AWS_WEB_IDENTITY_TOKEN_FILE') !== null && env.get('AWS_ROLE_ARN') !== null
}

async function webIdentity(access: IssuerAccess): Promise<Identity> {
  const { fromTokenFile } = await import('@aws-sdk/credential-provider-web-identity')
  return await fromTokenFile(clientsFor(access))().catch(rethrowFromService)
}

/** Options for the library's clients of STS and single sign-on. Metadata services have other clients, which stay direct. */
function clientsFor(access: IssuerAccess) {
  const handle = async ({ protocol, hostname, port, path, query, ...request }: LibraryRequest) => {
    const url = `${protocol}//${hostname}:${port ?? ''}${path}?${stringify(query)}`
    const { status, ...answer } = await askIssuer({ ...request, url }, access)
    return { response: { ...answer, statusCode: status } }
  }
  // With `defaults_mode = auto`, the library would ask the metadata service for the machine's region.
  const clientConfig = { requestHandler: { handle }, defaultsMode: 'legacy' }
  return { clientConfig, parentClientConfig: clientConfig }
}

/** Throws IoError NO_CREDENTIALS. */
async function ask(profile: Profile | null, provider: () => Promise<Identity>): Promise<S3Credentials> {
  try {
    return credentialsOf(await provider())
  } catch (error) {
    const where = profile === null ? 'with AWS_WEB_IDENTITY_TOKEN_FILE' : `for profile "${profile.name}"`
    const reason = messageOf(error).replace(/\.$/, '')
    throw new IoError('NO_CREDENTIALS', `Cannot get S3 credentials ${where}: ${reason}. ${HINT}`, { cause: error })
  }
}

function credentialsOf({ accessKeyId, secretAccessKey, sessionToken = '', expiration }: Identity): S3Credentials {
  const expiresAt = expiration === undefined ? null : expiration.getTime()
  return { accessKeyId, secretAccessKey, sessionToken: sessionToken === '' ? null : sessionToken, expiresAt }
}
