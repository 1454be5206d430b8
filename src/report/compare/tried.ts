/** Tells the runs that tried to measure from those that a comparison leaves out. If the reason for an end is unclear, the run counts. Pure. */

import type { RunSummary, StageSummary } from '../../criteria/mod.ts'
import { firstUnreleased } from '../../results/mod.ts'

/** An agent that fails with one of these says nothing about the storage. */
const NOT_OF_STORAGE: readonly string[] = [
  'NOT_ALLOWED',
  'NOT_MOUNTED',
  'BAD_URI',
  'BAD_WORK',
  'BAD_JOB',
  'BAD_LOG',
  'OTHER_ENDPOINT',
  'OTHER_VERSION',
  'SAME_OBJECTS',
  'IN_USE',
  'NO_CREDENTIALS',
  'CANCELLED',
  'CLOSED',
]

/**
 * Returns why a comparison leaves the run out: its plan has no measured stage, or it didn't reach the first one and the storage had shown
 * no fault. Null if the run is compared.
 */
export function whyUntried(summary: RunSummary): string | null {
  const { outline, status, verdict, stages } = summary
  if (outline.stages.length === 0) return null

  const measured = outline.stages.filter(({ metrics }) => metrics.length > 0)
  if (measured.length === 0) return 'its run had no measured stage'

  const first = measured[0]?.iterations[0]?.sequence ?? 0
  const isReached = status === 'completed' || firstUnreleased(summary) >= first
  if (isReached || verdict === 'data_lost' || verdict === 'not_met' || stages.some(mayBlameStorage)) return null

  const how = status === 'running' ? "hasn't reached" : 'ended before'
  return `its run ${how} its first measured stage, and the storage had shown no fault`
}

function mayBlameStorage(stage: StageSummary): boolean {
  if (stage.hasExpired) return false

  // People press Ctrl-C if the storage hangs, and a slow storage makes stragglers.
  const isStalled = stage.pauses.length > 0 || stage.excluded.some(({ reason }) => reason === 'straggler')
  const hasFailed = stage.agents.some(
    ({ status, code = '', retries = 0 }) => retries > 0 || (status === 'failed' && !NOT_OF_STORAGE.includes(code)),
  )
  return isStalled || hasFailed || stage.failures.length > 0
}
