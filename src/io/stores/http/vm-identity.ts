/** What the clouds share for `--vm-identity`: its messages, and requests for the token of a machine or pod. */

import { z } from 'zod'
import { IoError, messageOf } from '../../shared/errors.ts'
import { sleep } from '../../system/clock.ts'
import { askIssuer, type IssuerAccess, type IssuerRequest } from './issuer.ts'
import { parse } from './xml.ts'

/** Between attempts, ms. Azure's service takes five requests a second, and that of a new pod may not be ready yet. */
const PAUSES_MS = [250, 500, 1000, 2000, 4000]
/** For one answer. No attempt follows after this time either: outside a cloud, the address is often silent. */
const PATIENCE_MS = 10_000
/** Azure answers 404 and 410 while it updates the service. */
const PASSING_STATUSES = [404, 408, 410, 429, 500, 502, 503, 504]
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

/** The last sentence of each message about missing credentials. */
export function vmIdentityHint(cloud: string): string {
  return `On a machine or pod at ${cloud}, --vm-identity uses its own identity`
}

export function noVmIdentity(cloud: string, cause: unknown, advice: string): IoError {
  const reason = messageOf(cause).replace(/\.$/, '')
  const message = `--vm-identity got no credentials from ${cloud}: ${reason}. ${advice}, or use keys without --vm-identity`
  return new IoError('NO_CREDENTIALS', message, { cause })
}

/** By default the request is direct, because no proxy can reach a metadata service. */
export async function askForToken(request: IssuerRequest, access: IssuerAccess = {}): Promise<VmToken> {
  const given = tokenAnswer.safeParse(parse(await askPatiently(request, access))).data
  if (given === undefined) throw new Error(`the answer of ${new URL(request.url).origin} has no token`)

  // For a cached token, `expires_in` may count from when it was issued. So the earlier end counts.
  const { access_token: token, expires_on: end = Number.POSITIVE_INFINITY, expires_in: left = 3600 } = given
  return { token, expiresAt: Math.min(1000 * end, Date.now() + 1000 * left) }
}

/** Returns the text of a successful answer. */
export function askPatiently(request: IssuerRequest, access: IssuerAccess = {}): Promise<string> {
  return patiently(async () => {
    const { status, body } = await askIssuer({ ...request, answerMs: PATIENCE_MS }, access)
    if (status === 200) return String(body)

    const told = refusalAnswer.safeParse(parse(String(body))).data?.error_description
    const details = told === undefined ? '' : ` (${told.replace(/[^!-~]+/g, ' ').slice(0, REASON_CHARS_MAX)})`
    const { origin } = new URL(request.url)
    throw new RefusedRequest(`${origin} answered with ${status}${details}`, PASSING_STATUSES.includes(status))
  })
}

export class RefusedRequest extends Error {
  /** Another attempt may succeed. */
  readonly mayPass: boolean

  constructor(message: string, mayPass: boolean) {
    super(message)
    this.mayPass = mayPass
  }
}

/** Retries a request for an identity. Each stage asks again, so one failed attempt must not end a long run. */
export async function patiently<T>(ask: () => Promise<T>): Promise<T> {
  const deadline = performance.now() + PATIENCE_MS

  for (const pauseMs of PAUSES_MS) {
    try {
      return await ask()
    } catch (error) {
      const isFinal = error instanceof RefusedRequest && !error.mayPass
      if (isFinal || performance.now() >= deadline) throw error
    }
    await sleep((pauseMs * (1 + Math.random())) / 2)
  }
  return await ask()
}
