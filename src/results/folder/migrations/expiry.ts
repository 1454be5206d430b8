/** Marks the iterations that failed because credentials expired, in results up to format 11. Those have only the words of errors. Pure. */

import type { RunSummary, StageSummary } from '../../../criteria/mod.ts'

/** Returns the summary with `hasExpired` in these iterations. */
export function withExpiry(summary: RunSummary): RunSummary {
  if (summary.format > 11) return summary

  const stages = summary.stages.map(
    (stage): StageSummary => (hasOnlyExpiryFailures(stage) ? { ...stage, hasExpired: true } : stage),
  )
  return { ...summary, stages }
}

/** How S3, Azure, Google and Kerberos say it. Azure and Google have one answer for all credentials that they don't accept. */
const EXPIRED =
  /\((\d+ (ExpiredToken|InvalidToken|InvalidTokenId|TokenRefreshRequired|AuthenticationFailed)|401( \w+)?|EKEYEXPIRED)\)/
/** The answer to a HEAD has no code. */
const WITHOUT_CODE = /\(40[03]\)/

/** Tells whether an iteration has failures, and all of them come from expired credentials. */
function hasOnlyExpiryFailures({ failures, agents }: StageSummary): boolean {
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
