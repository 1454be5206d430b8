/** What the clouds share for `--vm-identity`: its messages, and requests for the token of a machine or pod. */

import { z } from 'zod'
import { codeOf, IoError, messageOf } from '../../../shared/io-errors.ts'
import { askIssuer, type IssuerAccess, type IssuerRequest } from './issuer.ts'
import { PATIENCE_MS, PassingError, refusal } from './passing-errors.ts'
import { parse } from './xml.ts'

/** For one answer, ms. */
const ANSWER_MS = 10_000
const REASON_CHARS_MAX = 200

/** Azure sends its numbers as texts. */
const seconds = z.coerce.number().nonnegative().optional().catch(undefined)
const tokenAnswer = z.object({ access_token: z.string().regex(/^[!-~]+$/), expires_on: seconds, expires_in: seconds })
const refusalAnswer = z.object({ error_description: z.string() })

export interface VmToken {
  readonly token: string
  /** Ms since the epoch. */
  readonly expiresAt: number
}

/** Returns the sentence that suggests `--vm-identity`. It ends each message about missing credentials. */
export function vmIdentityHint(cloud: string): string {
  return `On a machine or pod at ${cloud}, --vm-identity uses its own identity`
}

/** Returns the IoError NO_CREDENTIALS for when `--vm-identity` got no credentials from a cloud. */
export function noVmIdentity(cloud: string, cause: unknown, advice: string): IoError {
  const reason = messageOf(cause).replace(/\.$/, '')
  const message = `--vm-identity got no credentials from ${cloud}: ${reason}. ${advice}, or use keys without --vm-identity`
  return new IoError('NO_CREDENTIALS', message, { cause })
}

/**
 * Requests an access token from a metadata or identity service, and returns it with its expiry. By default the request is direct, because
 * no proxy can reach a metadata service. `notFoundMs`: see `askService`.
 */
export async function askForToken(
  request: IssuerRequest,
  access: IssuerAccess = {},
  notFoundMs?: number,
): Promise<VmToken> {
  const given = tokenAnswer.safeParse(parse(await askService(request, access, notFoundMs))).data
  if (given === undefined) throw new Error(`the answer of ${new URL(request.url).origin} has no token`)

  // For a cached token, `expires_in` may count from when it was issued. So the earlier end counts.
  const { access_token: token, expires_on: end = Number.POSITIVE_INFINITY, expires_in: left = 3600 } = given
  return { token, expiresAt: Math.min(1000 * end, Date.now() + 1000 * left) }
}

/**
 * Sends one request to a metadata or identity service, and returns the text of a successful answer. Otherwise it throws: a PassingError if
 * a retry may help. `notFoundMs`: for how long a status of 404 is worth retrying.
 */
export async function askService(
  request: IssuerRequest,
  access: IssuerAccess = {},
  notFoundMs: number = PATIENCE_MS.unreached,
): Promise<string> {
  const { status, body } = await askIssuer({ ...request, answerMs: ANSWER_MS }, access).catch((error: unknown) => {
    throw new PassingError(messageOf(error), codeOf(error) === 'TIMED_OUT' ? PATIENCE_MS.busy : PATIENCE_MS.unreached)
  })
  if (status === 200) return String(body)

  const told = refusalAnswer.safeParse(parse(String(body))).data?.error_description
  const details = told === undefined ? '' : ` (${told.replace(/[^!-~]+/g, ' ').slice(0, REASON_CHARS_MAX)})`
  const message = `${new URL(request.url).origin} answered with ${status}${details}`
  throw status === 404 ? new PassingError(message, notFoundMs) : refusal(status, message)
}
