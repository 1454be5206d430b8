/** A stage only begins with a lease, and its result says how long it had none. */

import { causeOf, withCauses } from '../../../work/results/causes.ts'
import type { Run, StageResult } from '../../../work/types.ts'
import type { Lease } from '../../system/lease.ts'
import { withAmendedEditions } from './editor.ts'

/** The first lease of a plan may take this long, ms. */
const UNTOLD_MS = 250

/**
 * Wraps a stage so that it only begins once this agent has a lease. Its result gets a warning if the agent had to wait for one, before or
 * during the stage.
 */
export function withLease(run: Run, lease: Lease): Run {
  return async (options) => {
    const before = lease.lapsedMs
    const withWait = (result: StageResult): StageResult => {
      const waitedMs = lease.lapsedMs - before
      if (waitedMs <= UNTOLD_MS) return result

      return withCauses(result, [causeOf('WAITED_FOR_LEASE', { seconds: Math.round(waitedMs / 100) / 10 })])
    }

    if (lease.hasLapsed) await lease.untilValid(options.signal)
    return withWait(await run(withAmendedEditions(options, withWait)))
  }
}
