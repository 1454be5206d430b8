/** Tells whether an iteration has failed because its credentials expired, which is no fault of the storage. Pure. */

import type { Cause, StageSummary } from '../../criteria/mod.ts'

/** How S3, Azure, Google and Kerberos say it. Azure and Google have one answer for all credentials that they don't accept. */
const EXPIRED =
  /\((\d+ (ExpiredToken|InvalidToken|InvalidTokenId|TokenRefreshRequired|AuthenticationFailed)|401( \w+)?|EKEYEXPIRED)\)/
/** The answer to a HEAD has no code. */
const WITHOUT_CODE = /\(40[03]\)/

/** False if anything else has failed too. */
export function hasOnlyExpired({ failures, agents }: StageSummary): boolean {
  // A lane that hangs has no error to show.
  if (agents.some(({ code }) => code === 'LANE_LOST')) return false

  const ofOperations = agents.flatMap(({ errors }) => errors.map(({ message }) => message))
  // An agent may fail before its first operation, as in a listing.
  const ofAgents = agents.filter(
    ({ status, partial, errors }) => status === 'failed' && !partial && errors.length === 0,
  )
  const reasons = [...failures.flatMap((one) => one.reasons), ...ofOperations, ...ofAgents.map(({ reason }) => reason)]

  return reasons.some((one) => EXPIRED.test(one)) && reasons.every((one) => EXPIRED.test(one) || WITHOUT_CODE.test(one))
}

/** Expired credentials cause errors, and a pause that never ends. One that had ended before was the storage's. */
export function isOfExpiry({ check, values }: Cause): boolean {
  return check === 'no_errors' || (check === 'no_pause' && Boolean(values.isOpen))
}

/** The same for a limit. Slow operations that had succeeded still count. `limit`: in the unit of its metric. */
export function excusesLimit(metric: string, limit: number, { pauses, partialOutages = [] }: StageSummary): boolean {
  if (metric === 'errors') return true
  return metric === 'pause' && [...pauses, ...partialOutages].every(({ isOpen, ms }) => isOpen || ms / 1000 < limit)
}
