/** Gets an access token for the JSON file of a service account, a user, an external account (Google's AIP 4117), or one that acts as another. */

import { sign } from 'node:crypto'
import { z } from 'zod'
import { readTextSync } from '../../../shared/system/text-files.ts'
import { askIssuer, type IssuerAccess } from '../http/issuer.ts'
import { refusal } from '../http/passing-errors.ts'
import { parse } from '../http/xml.ts'

export interface Token {
  /** Empty for an emulator. */
  readonly token: string
  /** For new buckets. */
  readonly project: string
  readonly expiresAt: number | null
}

type Issued = Omit<Token, 'project'>

const STORAGE_SCOPE = 'https://www.googleapis.com/auth/devstorage.read_write'
/** A token needs it to act as a service account. */
const PLATFORM_SCOPE = 'https://www.googleapis.com/auth/cloud-platform'

const common = { token_uri: z.url().default('https://oauth2.googleapis.com/token'), project_id: z.string().default('') }

const externalAccount = z.object({
  type: z.literal('external_account'),
  audience: z.string(),
  subject_token_type: z.string(),
  token_url: z.url(),
  project_id: common.project_id,
  workforce_pool_user_project: z.string().optional(),
  service_account_impersonation_url: z.url().optional(),
  service_account_impersonation: z.object({ token_lifetime_seconds: z.number().optional() }).optional(),
  credential_source: z.object({
    environment_id: z.string().optional(),
    file: z.string().optional(),
    url: z.url().optional(),
    headers: z.record(z.string(), z.string()).default({}),
    format: z.object({ type: z.string().optional(), subject_token_field_name: z.string().default('') }).optional(),
  }),
})

const ownAccount = z.discriminatedUnion('type', [
  z.object({ type: z.literal('service_account'), client_email: z.string(), private_key: z.string(), ...common }),
  z.object({
    type: z.literal('authorized_user'),
    client_id: z.string(),
    client_secret: z.string(),
    refresh_token: z.string(),
    ...common,
  }),
  externalAccount,
])

/** `gcloud auth application-default login --impersonate-service-account` writes this. */
const impersonatedAccount = z.object({
  type: z.literal('impersonated_service_account'),
  service_account_impersonation_url: z.url(),
  source_credentials: ownAccount,
  delegates: z.array(z.string()).nullish(),
  project_id: common.project_id,
})

const accountFile = z.union([ownAccount, impersonatedAccount])

type OwnAccount = z.output<typeof ownAccount>
type ExternalAccount = z.output<typeof externalAccount>

const tokenText = z.string().regex(/^[!-~]+$/)
const tokenAnswer = z.object({ access_token: tokenText, expires_in: z.number().default(3600) })
const impersonationAnswer = z.object({ accessToken: tokenText, expireTime: z.iso.datetime({ offset: true }) })

/** Fetches an access token with the JSON of a credentials file. An error's message completes "Cannot get a token with FILE: ". */
export async function tokenOfAccount(text: string, access: IssuerAccess): Promise<Token> {
  const account = accountFile.safeParse(parse(text)).data
  if (account === undefined) {
    const { type } = z.object({ type: z.string().regex(/^\w{1,60}$/) }).safeParse(parse(text)).data ?? {}
    const usable = 'the JSON file of a service account, a user or an external account'
    if (type === undefined) throw new Error(`it can't be read, or isn't ${usable}`)
    throw new Error(`it lacks a field, or its type "${type}" isn't supported. Use ${usable}`)
  }

  const project = account.project_id
  if (account.type !== 'impersonated_service_account')
    return { ...(await issue(account, STORAGE_SCOPE, access)), project }

  const source = await issue(account.source_credentials, PLATFORM_SCOPE, access)
  const wanted = { scope: [STORAGE_SCOPE], lifetime: '3600s', delegates: account.delegates ?? [] }
  return { ...(await impersonate(account.service_account_impersonation_url, source, wanted, access)), project }
}

async function issue(account: OwnAccount, scope: string, access: IssuerAccess): Promise<Issued> {
  if (account.type === 'external_account') return await exchange(account, scope, access)
  return await redeem(account.token_uri, grantOf(account, scope), access, "check the key, and this machine's clock")
}

/** Posts an OAuth grant to `url`, and returns the token that it gets for it. `advice` ends the message of a refusal. */
async function redeem(
  url: string,
  grant: Record<string, string>,
  access: IssuerAccess,
  advice: string,
): Promise<Issued> {
  const body = String(new URLSearchParams(grant))
  const headers = { 'content-type': 'application/x-www-form-urlencoded' }
  const answer = await askIssuer({ url, method: 'POST', headers, body }, access)

  const given = tokenAnswer.safeParse(parse(String(answer.body))).data
  if (given === undefined) throw refusal(answer.status, `${url} answered with ${answer.status}: ${advice}`)
  return { token: given.access_token, expiresAt: Date.now() + 1000 * given.expires_in }
}

/** Returns the OAuth grant of an account: a user's refresh token, or a JWT that a service account has signed. */
function grantOf(account: Exclude<OwnAccount, ExternalAccount>, scope: string): Record<string, string> {
  if (account.type === 'authorized_user') {
    const { client_id, client_secret, refresh_token } = account
    return { grant_type: 'refresh_token', client_id, client_secret, refresh_token }
  }

  const iat = Math.floor(Date.now() / 1000)
  const claims = { iss: account.client_email, scope, aud: account.token_uri, iat, exp: iat + 3600 }
  const text = [{ alg: 'RS256', typ: 'JWT' }, claims]
    .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
    .join('.')
  const signature = sign('sha256', Buffer.from(text), account.private_key).toString('base64url')
  return { grant_type: 'urn:ietf:params:oauth:grant-type:jwt-bearer', assertion: `${text}.${signature}` }
}

/** Exchanges the token of another issuer, such as a CI service, for one of Google. */
async function exchange(account: ExternalAccount, scope: string, access: IssuerAccess): Promise<Issued> {
  const { service_account_impersonation_url: url, workforce_pool_user_project: userProject } = account
  const grant = {
    grant_type: 'urn:ietf:params:oauth:grant-type:token-exchange',
    requested_token_type: 'urn:ietf:params:oauth:token-type:access_token',
    audience: account.audience,
    scope: url === undefined ? scope : PLATFORM_SCOPE,
    subject_token_type: account.subject_token_type,
    subject_token: await subjectToken(account.credential_source, access),
    ...(userProject !== undefined && { options: JSON.stringify({ userProject }) }),
  }
  const federated = await redeem(account.token_url, grant, access, 'check the audience, and the conditions of its pool')
  if (url === undefined) return federated

  const seconds = account.service_account_impersonation?.token_lifetime_seconds ?? 3600
  return await impersonate(url, federated, { scope: [scope], lifetime: `${seconds}s` }, access)
}

/** Gets a token of the service account that `url` names. */
async function impersonate(url: string, source: Issued, wanted: object, access: IssuerAccess): Promise<Issued> {
  const body = JSON.stringify(wanted)
  const headers = { 'content-type': 'application/json', authorization: `Bearer ${source.token}` }
  const answer = await askIssuer({ url, method: 'POST', headers, body }, access)

  const given = impersonationAnswer.safeParse(parse(String(answer.body))).data
  if (given === undefined) {
    throw refusal(
      answer.status,
      `${url} answered with ${answer.status}: allow this identity to act as that service account`,
    )
  }
  return { token: given.accessToken, expiresAt: Date.parse(given.expireTime) }
}

async function subjectToken(source: ExternalAccount['credential_source'], access: IssuerAccess): Promise<string> {
  const text = await readSource(source, access)
  if (source.format?.type !== 'json') return text.trim()

  const field = source.format.subject_token_field_name
  const token = z.object({ [field]: z.string() }).safeParse(parse(text)).data?.[field]
  if (token === undefined) throw new Error(`its credential_source gave no JSON with the field "${field}"`)
  return token
}

async function readSource(source: ExternalAccount['credential_source'], access: IssuerAccess): Promise<string> {
  const { file, url, headers, environment_id } = source
  if (file !== undefined) return readTextSync(file)
  if (url === undefined || environment_id !== undefined) {
    const kind = environment_id === undefined ? 'an executable or a certificate' : 'AWS'
    throw new Error(
      `an external_account can't take its token from ${kind}. Use a credential_source with a file or a URL, or an HMAC key`,
    )
  }

  // A service without TLS is on this host or its link, where no proxy can reach it.
  const { origin, protocol } = new URL(url)
  const { status, body } = await askIssuer({ url, method: 'GET', headers }, protocol === 'https:' ? access : {})
  if (status !== 200)
    throw refusal(status, `its credential_source at ${origin} answered with ${status}: create the file anew`)
  return String(body)
}
