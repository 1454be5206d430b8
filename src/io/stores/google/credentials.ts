/** HMAC keys and accounts, from the places that Google's own tools use. */

import { IoError, messageOf, orElse } from '../../../shared/io-errors.ts'
import { readTextSync } from '../../../shared/system/text-files.ts'
import type { IssuerAccess } from '../http/issuer.ts'
import type { Variables } from '../http/variables.ts'
import { vmIdentityHint } from '../http/vm-identity.ts'
import type { S3Credentials } from '../s3/credentials.ts'
import { sectionsIn } from '../s3/profile.ts'
import { type Token, tokenOfAccount } from './tokens.ts'

/**
 * Finds an HMAC key, or fetches an access token, from the places that Google's own tools use. Variables have priority over files in the
 * home folder. Throws IoError NO_CREDENTIALS.
 */
export async function findGoogleCredentials(env: Variables, access: IssuerAccess): Promise<S3Credentials | Token> {
  const own = keyOf(env.get('GS_ACCESS_KEY_ID'), env.get('GS_SECRET_ACCESS_KEY'))
  if (own !== null) return own
  const named = env.get('GOOGLE_APPLICATION_CREDENTIALS')
  if (named !== null) return await tokenFor(named, env, access)
  const boto = sectionsIn(textIn(env.get('BOTO_CONFIG') ?? `${env.get('HOME')}/.boto`)).get('Credentials')
  const ofGsutil = keyOf(boto?.get('gs_access_key_id'), boto?.get('gs_secret_access_key'))
  if (ofGsutil !== null) return { ...ofGsutil, isFromFile: true }
  if (env.get('STORAGE_EMULATOR_HOST') !== null) return { token: '', project: 'test', expiresAt: null }
  const login = `${env.get('HOME')}/.config/gcloud/application_default_credentials.json`
  if (textIn(login) !== '') return await tokenFor(login, env, access)
  // Users of S3 tools keep Google's keys in these.
  const ofAws = keyOf(env.get('AWS_ACCESS_KEY_ID'), env.get('AWS_SECRET_ACCESS_KEY'))
  if (ofAws !== null) return ofAws
  const advice =
    'set GS_ACCESS_KEY_ID and GS_SECRET_ACCESS_KEY to an HMAC key, or GOOGLE_APPLICATION_CREDENTIALS to the file of a service account'
  throw new IoError('NO_CREDENTIALS', `There are no Google credentials: ${advice}. ${vmIdentityHint('Google')}`)
}

function keyOf(accessKeyId?: string | null, secretAccessKey?: string | null): S3Credentials | null {
  return accessKeyId == null || secretAccessKey == null
    ? null
    : { accessKeyId, secretAccessKey, sessionToken: null, expiresAt: null }
}

/** Empty if the file can't be read. */
const textIn = (file: string): string => orElse(() => readTextSync(file).trim(), '')

async function tokenFor(file: string, env: Variables, access: IssuerAccess): Promise<Token> {
  try {
    const found = await tokenOfAccount(textIn(file), access)
    return { ...found, project: env.get('GOOGLE_CLOUD_PROJECT') ?? found.project }
  } catch (error) {
    const message = `Cannot get a Google token with ${file}: ${messageOf(error)}. ${vmIdentityHint('Google')}`
    throw new IoError('NO_CREDENTIALS', message, { cause: error })
  }
}
