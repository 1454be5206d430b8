/** What the headline of a failover test says about pauses. Pure. */

import { tenths } from './pause-fields.ts'
import type { CommonStage } from './stage-schema.ts'

/** "Longest pause 8.1 s". `loads`: the iterations that should have looked for pauses. */
export function describePauses(loads: readonly CommonStage[]): string {
  const longest = Math.max(0, ...loads.map(({ longestPauseMs }) => longestPauseMs))
  const isUnknown = loads.length === 0 || !loads.every(isWatchedInFull)
  if (longest === 0) return isUnknown ? 'Longest pause unknown' : 'No pause'
  return `Longest pause ${isUnknown ? 'at least ' : ''}${tenths(longest)} s`
}

/** An agent whose work is missing may have seen the longest pause. */
function isWatchedInFull({ metrics, missing, partial, killed = [], agents }: CommonStage): boolean {
  const failed = agents.filter(({ status }) => status === 'failed').map(({ name }) => name)
  const isWhole = [...missing, ...partial, ...failed].every((name) => killed.includes(name))
  return isWhole && metrics.some(({ name, op }) => name === 'pause' && op === null)
}
