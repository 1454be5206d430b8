/** What the error responses of the storage say about a failure. Pure. */

import type { StageSummary } from '../../criteria/mod.ts'
import type { Reply } from '../../shared/io-errors.ts'
import type { StageResult } from '../../work/types.ts'

type Result = Pick<StageResult, 'status' | 'code' | 'cause' | 'reply' | 'failures'>

interface Refusal {
  readonly code?: string | undefined
  readonly reply?: Reply | undefined
}

/** Returns the field `reply` of an agent that has failed: the response that belongs to its `cause`. */
export function replyIn({ status, cause, reply, failures }: Result): { reply?: Reply } {
  const own = reply ?? (cause === undefined ? failures[0]?.reply : undefined)
  return status === 'ok' || own === undefined ? {} : { reply: own }
}

const EXPIRED = ['ExpiredToken', 'TokenRefreshRequired']
/** Azure has one code for all credentials that it doesn't accept, and Google has the status 401. */
const REJECTED = ['InvalidToken', 'InvalidTokenId', 'AuthenticationFailed']

function isExpiry({ code, reply }: Refusal): boolean {
  return code === 'EKEYEXPIRED' || EXPIRED.includes(reply?.code ?? '')
}

/** The credentials may have expired, or the storage has wrongly rejected valid ones. */
function isRejection({ reply }: Refusal): boolean {
  return reply?.status === 401 || REJECTED.includes(reply?.code ?? '')
}

/** The response to a HEAD has no code. */
function mayBeExpiry({ reply }: Refusal): boolean {
  return reply?.code === '' && [400, 403].includes(reply.status)
}

/** Says whether credentials explain all failures of these processes: they have expired, or were rejected without a reason. Empty otherwise. */
export function faultOfCredentials(
  processes: readonly { readonly result: Result; readonly partial: boolean }[],
): Pick<StageSummary, 'hasExpired' | 'wasRejected'> {
  // A lane that hangs has no error to show.
  if (processes.some(({ result }) => result.code === 'LANE_LOST')) return {}

  const refusals = processes.flatMap(({ result, partial }): readonly Refusal[] => {
    const { status, code, cause = code, reply, failures } = result
    // An agent may fail before its first operation, as in a listing.
    return status === 'failed' && !partial && failures.length === 0 ? [{ code: cause, reply }] : failures
  })
  if (!refusals.every((one) => isExpiry(one) || isRejection(one) || mayBeExpiry(one))) return {}
  if (refusals.some(isExpiry)) return { hasExpired: true }
  return refusals.some(isRejection) ? { wasRejected: true } : {}
}
