/** Tells whether an iteration has failed because its credentials expired, which is no fault of the storage. Pure. */

import type { Cause, StageSummary } from '../../criteria/mod.ts'

/** How S3, Azure, Google and Kerberos say it. Azure and Google have one answer for all credentials that they don't accept. */
const EXPIRED =
  /\((\d+ (ExpiredToken|InvalidToken|InvalidTokenId|TokenRefreshRequired|AuthenticationFailed)|401( \w+)?|EKEYEXPIRED)\)/
/** The answer to a HEAD has no code. */
const WITHOUT_CODE = /\(40[03]\)/

/** Tells whether an iteration has failures, and all of them come from expired credentials. */
export function hasOnlyExpiryFailures({ failures, agents }: StageSummary): boolean {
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

/**
 * Tells whether expired credentials could explain a cause: errors, or a pause that never ends. A pause that had ended before was the
 * storage's.
 */
export function isOfExpiry({ check, values }: Cause): boolean {
  return check === 'no_errors' || (check === 'no_pause' && Boolean(values.isOpen))
}

/**
 * Tells whether expired credentials could explain a missed limit: always for `errors`, and for `pause` if each pause and outage that ended
 * was shorter than `limit` seconds. Never for other metrics, so slow operations that had succeeded still count.
 */
export function excusesLimit(metric: string, limit: number, { pauses, partialOutages = [] }: StageSummary): boolean {
  if (metric === 'errors') return true
  return metric === 'pause' && [...pauses, ...partialOutages].every(({ isOpen, ms }) => isOpen || ms / 1000 < limit)
}
