/** What the headline of a failover test says about pauses and outages. Pure. */

import { PAUSE_MS_MIN } from '../work/results/spans.ts'
import { roundedSeconds } from './pause-fields.ts'
import { backInTime, type CommonStage, lacksBeginning } from './stage-schema.ts'
import { lacksWork } from './timeline-fields.ts'

/**
 * Returns the longest pause or outage of an iteration, in ms. That is the metric `pause`, or its lower bound if it is unknown. The field
 * `longestPauseMs` lacks the outages, so people never see it.
 */
export function feltPauseMs({ longestPauseMs, longestOutageMs = 0 }: CommonStage): number {
  return Math.max(longestPauseMs, longestOutageMs)
}

/**
 * Says how long the longest pause or outage was: "Longest pause 8.1 s" or "No pause". If one may have gone unseen, it says "at least" or
 * "unknown". `loads`: the iterations that should have looked for pauses.
 */
export function describePauses(loads: readonly CommonStage[]): string {
  const ms = Math.max(0, ...loads.map(feltPauseMs))
  const isUnknown = loads.length === 0 || !loads.every(isWatchedInFull)
  if (ms === 0) return isUnknown ? 'Longest pause unknown' : 'No pause'

  return `Longest pause ${isUnknown ? 'at least ' : ''}${roundedSeconds(ms)} s`
}

/**
 * Tells whether the longest pause of the storage in an iteration is known for sure. False if pauses weren't measured, or if a failed or
 * lost agent may have seen a longer one that it never reported.
 */
export function isWatchedInFull(stage: CommonStage): boolean {
  const { metrics, missing, partial, killed = [], agents, unseen } = stage
  const excused = [...killed, ...backInTime(stage)]
  const failed = agents.filter((one) => one.status === 'failed' && !one.partial).map(({ name }) => name)
  const lacking = unseen === undefined ? [...missing, ...partial, ...failed] : failed
  const isWhole = lacking.every((name) => excused.includes(name)) && !unseen?.some(lacksWork)
  return isWhole && !mayHidePause(stage) && metrics.some(({ name, op }) => name === 'pause' && op === null)
}

function mayHidePause(stage: CommonStage): boolean {
  const { replaced } = stage
  if (replaced === undefined) return stage.unseen === undefined && lacksBeginning(stage)
  return replaced.mayHideMs === null || replaced.mayHideMs > feltPauseMs(stage) + PAUSE_MS_MIN
}
