/** How often the storage answered "busy" in an iteration. Pure. */

import { type Cause, causeOf, type StageSummary } from '../../criteria/mod.ts'
import { sum } from '../../shared/numbers.ts'
import type { StageResult } from '../../work/types.ts'

/** A cloud refuses a request now and then at any load. */
const BUSY_SHARE_MIN = 0.01

/** Tells whether all failures were "busy" answers of the storage. Also true without failures. A timeout isn't an answer. */
export function areBusyAnswers(failures: StageSummary['failures']): boolean {
  return failures.every(({ classes }) => classes.every((one) => one === 'busy'))
}

/**
 * Tells whether the storage refused over 1 % of an iteration's requests as "busy", and nothing else failed. Refused attempts that were
 * retried count too.
 */
export function wasThrottled({ failures, ops, causes }: StageSummary): boolean {
  if (!areBusyAnswers(failures)) return false

  const repeated = sum(causes, ({ code, values, agents }) =>
    code === 'RETRIED_WHEN_BUSY' ? Number(values.busy) * Math.max(1, agents.length) : 0,
  )
  const refused = repeated + sum(ops, ({ errors }) => errors)
  return refused > BUSY_SHARE_MIN * (refused + sum(ops, ({ count }) => count))
}

/**
 * Returns the causes that say how many requests of a load with `measure_throttling` were throttled, and whether none succeeded. All
 * processes count together, because a rate limit may leave one of them without a success.
 */
export function throttlingCauses(results: readonly Pick<StageResult, 'requests' | 'stats' | 'status'>[]): Cause[] {
  const requests = results.flatMap((result) => result.requests ?? [])
  if (requests.length === 0) return []

  const causes: Cause[] = []
  const throttled = sum(requests, (one) => one.throttled)
  const answered = sum(requests, (one) => one.answered)
  if (throttled > 0) causes.push(causeOf('THROTTLED_SHARE', { throttled, answered }), causeOf('STORAGE_THROTTLED', {}))

  // A load that has failed or was stopped says so itself.
  const hasEnded = results.every(({ status }) => status === 'ok')
  const stats = results.flatMap((result) => result.stats)
  const wasRefused = throttled > 0 || stats.some(({ errors }) => errors > 0)
  if (hasEnded && wasRefused && stats.every(({ count }) => count === 0)) causes.push(causeOf('NONE_SUCCEEDED', {}))

  return causes
}
