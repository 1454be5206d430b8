/** How often the storage answered "busy" in an iteration. Pure. */

import type { StageSummary } from '../../model/mod.ts'
import { sum } from '../../shared/numbers.ts'

/** A cloud refuses a request now and then at any load. */
const BUSY_SHARE_MIN = 0.01

/** Also true without failures. A timeout isn't an answer. */
export function areBusyAnswers(failures: StageSummary['failures']): boolean {
  return failures.every(({ classes }) => classes.every((one) => one === 'busy'))
}

/** Whether the storage refused a part of the load, and nothing else failed. Attempts that were repeated count too. */
export function wasThrottled({ failures, ops, causes }: StageSummary): boolean {
  if (!areBusyAnswers(failures)) return false

  const repeated = sum(causes, ({ code, values, agents }) =>
    code === 'RETRIED_WHEN_BUSY' ? Number(values.busy) * Math.max(1, agents.length) : 0,
  )
  const refused = repeated + sum(ops, ({ errors }) => errors)
  return refused > BUSY_SHARE_MIN * (refused + sum(ops, ({ count }) => count))
}
