/** What the headline of a failover test says about pauses, outages and recovery. Pure. */

import { tenths } from './pause-fields.ts'
import type { CommonStage } from './stage-schema.ts'

/** "Longest pause 8.1 s. Recovery took 12 s". `loads`: the iterations that should have looked for pauses. */
export function describePauses(loads: readonly CommonStage[]): string {
  const pauseMs = Math.max(0, ...loads.map(({ longestPauseMs }) => longestPauseMs))
  const outageMs = Math.max(0, ...loads.map(({ longestOutageMs = 0 }) => longestOutageMs))
  const isUnknown = loads.length === 0 || !loads.every(isWatchedInFull)
  const length = (ms: number, isOpen: boolean): string => `${isOpen ? 'at least ' : ''}${tenths(ms)} s`
  const said = [
    ...(pauseMs === 0 ? [] : [`Longest pause ${length(pauseMs, isUnknown)}`]),
    ...(outageMs === 0 ? [] : [`Some objects were out of reach for ${length(outageMs, isUnknown)}`]),
  ]
  if (said.length === 0) said.push(isUnknown ? 'Longest pause unknown' : 'No pause')
  const recoveries = loads.flatMap((one) => one.recoveries ?? [])
  const recoveryMs = Math.max(0, ...recoveries.map(({ ms }) => ms ?? 0))
  const isOpen = recoveries.some((one) => one.isOpen || one.ms === null)
  if (recoveryMs > 0) said.push(`Recovery took ${length(recoveryMs, isOpen)}`)
  return said.join('. ')
}

/** An agent whose work is missing may have seen the longest pause. */
function isWatchedInFull({ metrics, missing, partial, killed = [], agents }: CommonStage): boolean {
  const failed = agents.filter(({ status }) => status === 'failed').map(({ name }) => name)
  const isWhole = [...missing, ...partial, ...failed].every((name) => killed.includes(name))
  return isWhole && metrics.some(({ name, op }) => name === 'pause' && op === null)
}
