/** The note about a rate that doesn't hold. It is made with the figures, because the samples are dropped after that. Pure. */

import {
  type Cause,
  causeOf,
  FINDINGS,
  type IterationOutline,
  isLarge,
  isMeasurement,
  type KindValues,
  type StageSummary,
} from '../../../criteria/mod.ts'
import { sum } from '../../../shared/numbers.ts'
import { figuredProcesses, type StageRecord } from '../../reports/plan-record.ts'
import { type EvenLoad, evenLoadsIn } from './even-loads.ts'
import { type Change, changeIn, levelsOf } from './rate-change.ts'

/** Operations and bytes must both change by this factor. Otherwise the load has only come to objects of another size. */
const BOTH_FACTOR = 1.1
/** A change counts as sudden if it takes at most this many intervals, or this share of the time before it. */
const SUDDEN = { intervals: 2, share: 0.05 }
/** An agent that stood still for a while only explains a level that is at most this many times as long. */
const STALL_FACTOR = 3

/**
 * Returns the cause RATE_CHANGED if an iteration's rate fell or rose for good under a constant load. It only states the first change.
 * `type`: the kind of the stage.
 */
export function changedRateIn(
  stage: StageRecord,
  facts: KindValues & Pick<StageSummary, 'ops'>,
  type: string,
  planned: IterationOutline | undefined,
): Cause[] {
  // Older formats don't say when a lost agent has worked.
  if (stage.isBeforeEditions || planned?.role === 'setup' || !isMeasurement(facts)) return []
  if (FINDINGS.some((kind) => kind.setsOwnPace?.(facts, type))) return []

  const reported = figuredProcesses(stage).map(({ result }) => result.diagnostics ?? [])
  // From then on, the load is another one.
  if (reported.flat().some(({ code }) => code === 'OBJECTS_RAN_OUT')) return []

  const stalls = reported.map((own) => own.filter(({ code }) => code === 'STALLED' || code === 'WAITED_FOR_LEASE'))
  const stalledSeconds = Math.max(0, ...stalls.map((own) => sum(own, ({ values }) => Number(values.seconds))))
  const measure = isLarge([facts]) ? 'bytes' : 'ops'

  return evenLoadsIn(stage, planned)
    .flatMap((load) => causeIn(load, measure, stalledSeconds) ?? [])
    .slice(0, 1)
}

function causeIn(load: EvenLoad, measure: 'ops' | 'bytes', stalledSeconds: number): Cause | undefined {
  const { intervals, inFlight, followsLoss } = load
  const counts = { ops: intervals.map(({ ops }) => ops), bytes: intervals.map(({ bytes }) => bytes) }
  const change = changeIn(counts[measure], counts.ops, inFlight)
  const [first] = intervals
  if (change === undefined || first === undefined) return undefined

  const [before, after] = levelsOf(counts[measure], change)
  const isFall = after < before
  // A storage that has lost a host with the agent gets faster when it has recovered.
  if (followsLoss && !isFall) return undefined
  if (!Object.values(counts).every((own) => goesAlong(own, change, isFall))) return undefined

  const seconds = first.until - first.from
  const middle = (change.from + change.until) / 2
  const slowSeconds = seconds * (isFall ? intervals.length - middle : middle)
  if (slowSeconds <= STALL_FACTOR * stalledSeconds) return undefined

  const rateOf = (count: number): number => rounded(count / seconds / (measure === 'bytes' ? 2 ** 20 : 1))
  const unit = measure === 'bytes' ? 'MiB/s' : 'ops/s'
  return causeOf('RATE_CHANGED', { before: rateOf(before), after: rateOf(after), unit, ...timesOf(change, load) })
}

/** True for the bytes of a load that moves none. */
function goesAlong(counts: readonly number[], change: Change, isFall: boolean): boolean {
  const [before, after] = levelsOf(counts, change)
  return isFall ? before >= BOTH_FACTOR * after : after >= BOTH_FACTOR * before
}

/** In whole seconds after the start of the load. */
function timesOf(change: Change, { intervals }: EvenLoad): { from: number; until: number } {
  const secondOf = (at: number): number => intervals[at]?.from ?? intervals.at(-1)?.until ?? 0
  const [from, until] = [secondOf(change.from), secondOf(change.until)]
  const isSudden = change.until - change.from <= SUDDEN.intervals || until - from <= SUDDEN.share * from
  if (!isSudden) return { from: Math.round(from), until: Math.round(until) }

  const middle = Math.max(1, Math.round(secondOf(Math.floor((change.from + change.until) / 2))))
  return { from: middle, until: middle }
}

/** The levels are estimates, so they keep two digits below 100 and three above. */
function rounded(rate: number): number {
  return Number(rate.toPrecision(rate < 100 ? 2 : 3))
}
