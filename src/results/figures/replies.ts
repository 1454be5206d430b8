/** What the error responses of the storage say about a failure. Pure. */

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

/** How S3 and Azure say it. Azure has one code for all credentials that it doesn't accept, and Google has the status 401. */
const EXPIRED = ['ExpiredToken', 'InvalidToken', 'InvalidTokenId', 'TokenRefreshRequired', 'AuthenticationFailed']

function isExpiry({ code, reply }: Refusal): boolean {
  return code === 'EKEYEXPIRED' || reply?.status === 401 || EXPIRED.includes(reply?.code ?? '')
}

/** The response to a HEAD has no code. */
function mayBeExpiry({ reply }: Refusal): boolean {
  return reply?.code === '' && [400, 403].includes(reply.status)
}

/** Tells whether these processes have failures, and all of them come from expired credentials. */
export function haveOnlyExpired(processes: readonly { readonly result: Result; readonly partial: boolean }[]): boolean {
  // A lane that hangs has no error to show.
  if (processes.some(({ result }) => result.code === 'LANE_LOST')) return false

  const refusals = processes.flatMap(({ result, partial }): readonly Refusal[] => {
    const { status, code, cause = code, reply, failures } = result
    // An agent may fail before its first operation, as in a listing.
    return status === 'failed' && !partial && failures.length === 0 ? [{ code: cause, reply }] : failures
  })
  return refusals.some(isExpiry) && refusals.every((one) => isExpiry(one) || mayBeExpiry(one))
}
