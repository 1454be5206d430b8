/** How long the commands of `before` wait for a run that has no leader. Pure. */

import type { StageSpec } from '../../barrier/mod.ts'

/** Returns the longest time for which this barrier waits for a missing agent, ms. After that, a leader is no longer worth waiting for. */
export function leaderlessMaxMs(barrier: StageSpec['barrier'] | undefined): number {
  const { barrierTimeoutMs = 0, lostAfterMs = 0, rejoinMs = 0 } = barrier ?? {}
  return Math.max(barrierTimeoutMs, lostAfterMs, rejoinMs)
}
