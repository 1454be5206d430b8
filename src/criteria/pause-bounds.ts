/** The two bounds of an iteration's longest pause, and what the headline of a failover test says about them. Pure. */

import { formatTenths, listed } from '../shared/format.ts'
import { TOLERANCE_MS } from '../work/results/spans.ts'
import { atLeast, type Bounds, describeBounds, exactly, highestOf, type LimitCause } from './bounds.ts'
import { roundedSeconds } from './pause-fields.ts'
import { backInTime, type CommonStage, lacksBeginning } from './stage-schema.ts'
import { lacksWork } from './timeline-fields.ts'

/** An iteration before its metrics are read. */
type Stage = Omit<CommonStage, 'metrics'>

const OPEN = Number.POSITIVE_INFINITY

/** Returns an iteration's pauses and outages: those of the operation `op`, or all of them if it is null. */
export function interruptionsOf(
  { pauses, partialOutages = [] }: Pick<Stage, 'pauses' | 'partialOutages'>,
  op: string | null = null,
): Stage['pauses'] {
  return [...pauses, ...partialOutages].filter((one) => op === null || one.op === op)
}

/** Whether the stage ended while operations still failed or hung. Then nobody knows how long the storage needs to recover. */
export function endsDisturbed({ disturbances = [] }: Pick<Stage, 'disturbances'>): boolean {
  return disturbances.some(({ kind, isOpen }) => isOpen && kind !== 'slow')
}

/**
 * Returns the bounds of the longest pause of the operation `op`, or of any if it is null, in seconds. The lower one was measured. Failures,
 * stalls of an agent, gaps in its load and lost processes only raise the upper one. Null if the iteration doesn't look for pauses.
 */
export function pauseBounds(stage: Stage, op: string | null): Bounds | null {
  if (!stage.watchesPauses) return null

  const lower = Math.max(0, ...interruptionsOf(stage, op).map(({ ms }) => ms)) / 1000
  const upTo = (ms: number, widenedBy: LimitCause): Bounds[] =>
    ms > 1000 * lower + TOLERANCE_MS ? [{ lower, upper: ms / 1000, widenedBy }] : []
  const isOfOp = (one: { op?: string | undefined }): boolean => op === null || (one.op ?? op) === op

  const leftOpen = (stage.unseen ?? []).filter((one) => (one.why === 'waiting' || one.why === 'failing') && isOfOp(one))
  const ofLosses = leftOpen.flatMap(({ why, fromMs, atMostMs = OPEN }) => {
    const missing = listed([...new Set(leftOpen.filter((one) => one.why === why).map(({ agent }) => agent))])
    return upTo(atMostMs, { code: 'LIMIT_LEFT_OPEN', values: { missing, from: roundedSeconds(fromMs) } })
  })

  const ofEnd = endsDisturbed(stage) ? [atLeast(lower, { code: 'LIMIT_STILL_FAILING' })] : []

  const possible = (stage.possiblePauses ?? []).filter(isOfOp).flatMap(({ ms, isOpen, why }) => {
    if (why !== 'failures') return upTo(isOpen ? OPEN : ms, { code: 'LIMIT_NOT_MEASURED', values: { why } })
    return upTo(isOpen ? OPEN : ms, { code: 'LIMIT_OUTAGE_UNSURE' })
  })

  const bounds = highestOf([exactly(lower), ...ofLosses, ...ofEnd, ...possible])

  // An agent only says how long it saw no success, if no operation of a kind has ever ended, or if fio ran while it stood still.
  const isLonger = ({ code, values }: Stage['causes'][number]): boolean =>
    code === 'PAUSE_UNSURE' && Number(values.seconds) > bounds.upper + TOLERANCE_MS / 1000
  return stage.causes.some(isLonger) ? atLeast(lower, { code: 'LIMIT_STILL_OPEN' }) : bounds
}

/**
 * Says how long the longest pause or outage was: "Longest pause 8.1 s", "Longest pause 2 to 15 s" or "No pause". If one may have gone
 * unseen, it says "at least" or "unknown". `loads`: the iterations that should have looked for pauses.
 */
export function describePauses(loads: readonly CommonStage[]): string {
  const all = loads.map((load) => {
    const bounds = pauseBounds(load, null) ?? atLeast(0)
    return isWatchedInFull(load) ? bounds : atLeast(bounds.lower)
  })
  const bounds = all.length === 0 ? atLeast(0) : highestOf(all)

  if (bounds.upper === 0) return 'No pause'
  if (bounds.lower === 0 && bounds.upper === OPEN) return 'Longest pause unknown'
  return `Longest pause ${describeBounds(bounds, formatTenths)}`
}

/** Tells whether all agents of an iteration have reported what they saw. A failed or lost one may have seen a longer pause. */
export function isWatchedInFull(stage: CommonStage): boolean {
  const { missing, partial, killed = [], agents, unseen, replaced } = stage
  const excused = [...killed, ...backInTime(stage)]
  const failed = agents.filter((one) => one.status === 'failed' && !one.partial).map(({ name }) => name)
  if (unseen !== undefined) return failed.every((name) => excused.includes(name)) && !unseen.some(lacksWork)

  // Results up to format 5 don't list what nobody saw.
  const mayHide = replaced === undefined ? lacksBeginning(stage) : replaced.mayHideMs !== 0
  return [...missing, ...partial, ...failed].every((name) => excused.includes(name)) && !mayHide
}
