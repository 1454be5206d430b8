/** Released names and forms of `paceline/cli` that Paceline itself no longer uses. */

import * as plan from './plan/mod.ts'
import type { PerfRow, readForReport } from './results/mod.ts'

/** @deprecated Use `PerfRow`. */
export type PerfPoint = Pick<
  PerfRow,
  'agent' | 'at' | 'second' | 'stage' | 'errors' | 'ops' | 'bytes' | 'p50Us' | 'p99Us'
>

/** @deprecated Use `ResultFolder`. */
export type ReportFolder = Awaited<ReturnType<typeof readForReport>>

/** Flags that leave stages out of a plan. */
export interface Skipped extends Partial<plan.Skipped> {
  readonly prepareOnly: boolean
  /** @deprecated Use `skipPrepare`. */
  readonly prepare?: boolean
  /** @deprecated Use `noCleanup`. */
  readonly cleanup?: boolean
  /** @deprecated Use `cleanupRun`. */
  readonly cleanupOnly?: boolean
}

/** @deprecated Write `skip` in the plan. */
export function skippedTypes(flags: Skipped): ReturnType<typeof plan.skippedTypes> {
  return plan.skippedTypes({
    prepareOnly: flags.prepareOnly,
    skipPrepare: flags.skipPrepare ?? flags.prepare ?? false,
    noCleanup: flags.noCleanup ?? flags.cleanup ?? false,
    cleanupRun: flags.cleanupRun ?? (flags.cleanupOnly === true ? '' : null),
  })
}

/**
 * The last argument is the number of lanes (null: the default), or whether a cleanup stage follows.
 *
 * @deprecated Write a plan with a `replay` stage.
 */
export function planOfLog(
  log: string,
  settings: Readonly<Record<string, string | number | null>>,
  lanesOrCleans: number | boolean | null = false,
): string {
  if (typeof lanesOrCleans === 'number') return plan.planOfLog(log, { ...settings, concurrency: lanesOrCleans })
  return plan.planOfLog(log, settings, lanesOrCleans === true)
}
