/** HMAC keys and accounts, from the places that Google's own tools use. The metadata service is never asked. */

import { sign } from 'node:crypto'
import { z } from 'zod'
import { IoError, messageOf, orElse } from '../../shared/errors.ts'
import { readTextSync } from '../../shared/text.ts'
import { askIssuer, type IssuerWay } from '../http/issuer.ts'
import type { Variables } from '../http/variables.ts'
import { parse } from '../http/xml.ts'
import type { S3Credentials } from '../s3/credentials.ts'
import { sectionsIn } from '../s3/profile.ts'

export interface Token {
  /** Empty for an emulator. */
  readonly token: string
  /** For new buckets. */
  readonly project: string
  readonly expiresAt: number | null
}

const SCOPE = 'https://www.googleapis.com/auth/devstorage.read_write'

const common = { token_uri: z.url().default('https://oauth2.googleapis.com/token'), project_id: z.string().default('') }
const accountFile = z.discriminatedUnion('type', [
  z.object({ type: z.literal('service_account'), client_email: z.string(), private_key: z.string(), ...common }),
  z.object({
    type: z.literal('authorized_user'),
    client_id: z.string(),
    client_secret: z.string(),
    refresh_token: z.string(),
    ...common,
  }),
])
const tokenAnswer = z.object({ access_token: z.string().regex(/^[!-~]+$/), expires_in: z.number().default(3600) })

/** Variables have priority over files in the home folder. Throws IoError NO_CREDENTIALS. */
export async function findGoogleCredentials(env: Variables, way: IssuerWay): Promise<S3Credentials | Token> {
  const own = keyOf(env.get('GS_ACCESS_KEY_ID'), env.get('GS_SECRET_ACCESS_KEY'))
  if (own !== null) return own
  const named = env.get('GOOGLE_APPLICATION_CREDENTIALS')
  if (named !== null) return await tokenFor(named, env, way)
  const boto = sectionsIn(textIn(env.get('BOTO_CONFIG') ?? `${env.get('HOME')}/.boto`)).get('Credentials')
  const ofGsutil = keyOf(boto?.get('gs_access_key_id'), boto?.get('gs_secret_access_key'))
  if (ofGsutil !== null) return { ...ofGsutil, isFromFile: true }
  if (env.get('STORAGE_EMULATOR_HOST') !== null) return { token: '', project: 'test', expiresAt: null }
  const login = `${env.get('HOME')}/.config/gcloud/application_default_credentials.json`
  if (textIn(login) !== '') return await tokenFor(login, env, way)
  // Users of S3 tools keep Google's keys in these.
  const ofAws = keyOf(env.get('AWS_ACCESS_KEY_ID'), env.get('AWS_SECRET_ACCESS_KEY'))
  if (ofAws !== null) return ofAws
  const advice =
    'set GS_ACCESS_KEY_ID and GS_SECRET_ACCESS_KEY to an HMAC key, or GOOGLE_APPLICATION_CREDENTIALS to the file of a service account'
  throw new IoError('NO_CREDENTIALS', `There are no Google credentials: ${advice}`)
}

function keyOf(accessKeyId?: string | null, secretAccessKey?: string | null): S3Credentials | null {
  return accessKeyId == null || secretAccessKey == null
    ? null
    : { accessKeyId, secretAccessKey, sessionToken: null, expiresAt: null }
}

/** Empty if the file can't be read. */
const textIn = (file: string): string => orElse(() => readTextSync(file).trim(), '')

async function tokenFor(file: string, env: Variables, way: IssuerWay): Promise<Token> {
  try {
    const account = accountFile.safeParse(parse(textIn(file))).data
    if (account === undefined)
      throw new Error("it can't be read, or isn't the JSON file of a service account or a user")
    const body = String(new URLSearchParams(grantOf(account)))
    const headers = { 'content-type': 'application/x-www-form-urlencoded' }
    const answer = await askIssuer({ url: account.token_uri, method: 'POST', headers, body }, way)
    const given = tokenAnswer.safeParse(parse(String(answer.body))).data
    if (given === undefined)
      throw new Error(`${account.token_uri} answered with ${answer.status}: check the key, and this machine's clock`)
    const project = env.get('GOOGLE_CLOUD_PROJECT') ?? account.project_id
    return { token: given.access_token, project, expiresAt: Date.now() + 1000 * given.expires_in }
  } catch (error) {
    throw new IoError('NO_CREDENTIALS', `Cannot get a Google token with ${file}: ${messageOf(error)}`, { cause: error })
  }
}

function grantOf(account: z.output<typeof accountFile>): Record<string, string> {
  if (account.type === 'authorized_user') {
    const { client_id, client_secret, refresh_token } = account
    return { grant_type: 'refresh_token', client_id, client_secret, refresh_token }
  }
  const iat = Math.floor(Date.now() / 1000)
  const claims = { iss: account.client_email, scope: SCOPE, aud: account.token_uri, iat, exp: iat + 3600 }
  const text = [{ alg: 'RS256', typ: 'JWT' }, claims]
    .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
    .join('.')
  const signature = sign('sha256', Buffer.from(text), account.private_key).toString('base64url')
  return { grant_type: 'urn:ietf:params:oauth:grant-type:jwt-bearer', assertion: `${text}.${signature}` }
}
