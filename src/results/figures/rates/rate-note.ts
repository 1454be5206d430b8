/** The notes about a rate or a latency that doesn't hold. They are made with the figures, because the samples are dropped after that. Pure. */

import { type Cause, causeOf, type IterationOutline, isLarge } from '../../../criteria/mod.ts'
import { sum } from '../../../shared/numbers.ts'
import { NEIGHBOUR_NAME } from '../../../work/lanes/neighbour.ts'
import { countOf, type FineHistogram, percentileOf } from '../../../work/results/fine-histogram.ts'
import type { Row } from '../../../work/results/rows.ts'
import { sumOfWork } from '../../../work/results/work-sum.ts'
import { figuredProcesses, type StageRecord } from '../../reports/plan-record.ts'
import { isBelowRate } from '../step-load.ts'
import { evenLoadsIn, type Facts, hasEvenLoad, sampledIn } from './even-loads.ts'
import { type Interval, type Series, seriesIn, type Time } from './intervals.ts'
import { withoutPassingDips } from './passing.ts'
import { type Change, changeIn, exceedsCounting, LATENCY, levelsOf, RATE, TAIL_LATENCY } from './rate-change.ts'

/** Operations and bytes must both change by this factor. Otherwise the load has only come to objects of another size. */
const BOTH_FACTOR = 1.1
/** If the size of the operations changes by this factor along with their latency, it explains that. */
const SIZE_FACTOR = 1.25
/** A change counts as sudden if it takes at most this many intervals, or this share of the time before it. */
const SUDDEN = { intervals: 2, share: 0.05 }
/** An agent that stood still for a while only explains a level that is at most this many times as long. */
const STALL_FACTOR = 3
/** A sudden change belongs to a command if it comes within this many intervals of its start. */
const COMMAND_INTERVALS = 3
/** A change that ends after this second gets the time of day. */
const CLOCK_SECONDS = 120
/** The first of these that has changed is told. `ops`: how many operations a percentile needs. */
const PERCENTILES = [
  { percent: 50, ops: 8, scale: LATENCY },
  { percent: 99, ops: 500, scale: TAIL_LATENCY },
]

/** What else may explain a change. */
interface Circumstances {
  /** When the load began, as Unix time on the leader's clock, ms. */
  readonly startAt: number
  /** The seconds at which commands began. */
  readonly commands: readonly number[]
  /** An agent was lost before this time began. */
  readonly followsLoss: boolean
  /** The longest time for which one agent stood still. */
  readonly stalledSeconds: number
}

/** A change in some intervals of a series. */
interface Trend {
  readonly change: Change
  readonly intervals: readonly Time[]
  readonly isWorse: boolean
}

/**
 * Returns the causes RATE_CHANGED and LATENCY_CHANGED for each load of an iteration whose rate or latency fell or rose for good, although
 * the agents asked for the same. Each only states the first change. `type`: the kind of the stage.
 */
export function trendsIn(
  stage: StageRecord,
  facts: Facts,
  type: string,
  planned: IterationOutline | undefined,
): Cause[] {
  if (!hasEvenLoad(stage, facts, type, planned)) return []

  const stalls = figuredProcesses(stage).map(({ result }) =>
    (result.diagnostics ?? []).filter(({ code }) => code === 'STALLED' || code === 'WAITED_FOR_LEASE'),
  )
  const stalledSeconds = Math.max(0, ...stalls.map((own) => sum(own, ({ values }) => Number(values.seconds))))
  const commands = (planned?.actions ?? []).map(({ atMs }) => atMs / 1000)

  const periods = evenLoadsIn(stage, planned).map((load) => ({
    agents: load.processes.length,
    given: { ...load, commands, stalledSeconds },
    loads: seriesIn(sampledIn(load)),
  }))
  const within = periods.flatMap(({ loads, given }) =>
    loads.flatMap((series) =>
      causesIn(series, series.name === undefined ? isLarge([facts]) : movesMuch(series), given),
    ),
  )
  const causes = [...within, ...risesAcross(periods)].filter((cause) => !isOfBacklog(cause, stage))
  return [...Map.groupBy(causes, ({ code, values }) => `${code} ${values.load}`).values()].flatMap((own) =>
    own.slice(0, 1),
  )
}

/** A load that misses its fixed rate falls further and further behind. Its latencies include that wait, whatever the storage does. */
function isOfBacklog({ code, values }: Cause, stage: StageRecord): boolean {
  const isOfNeighbour = values.load === NEIGHBOUR_NAME
  const own = figuredProcesses(stage)
    .flatMap(({ result }) => result.diagnostics ?? [])
    .filter((one) => (one.code === 'NEIGHBOUR_BELOW_RATE') === isOfNeighbour)
  return code === 'LATENCY_CHANGED' && Number(values.afterUs) > Number(values.beforeUs) && isBelowRate(own)
}

/** A time in which the same agents worked. */
interface Period {
  readonly agents: number
  readonly given: Circumstances
  readonly loads: readonly Series[]
}

/**
 * Returns the causes for latencies that rose while agents came or went. Each period by itself may only have a part of such a rise. Fewer
 * agents ask for less, so only periods with more agents than the first one are left out: those would explain it.
 */
function risesAcross(periods: readonly Period[]): Cause[] {
  const [first, ...later] = periods.filter(({ agents }) => agents <= (periods[0]?.agents ?? 0))
  if (first === undefined || later.length === 0) return []

  return first.loads.flatMap((series) => {
    const more = later.flatMap(({ loads }) => loads.find(({ name }) => name === series.name)?.intervals ?? [])
    const whole = { ...series, intervals: [...series.intervals, ...more] }
    return named([firstLatencyCause(whole, { ...first.given, followsLoss: true })], series)
  })
}

export interface RowsSoFar {
  /** When the load began, as Unix time in ms. */
  readonly startAt: number
  /** The total of all agents, while they asked for the same load. */
  readonly rows: readonly Row[]
  /** The mean number of operations that run at once. */
  readonly inFlight?: number
}

/** Returns the same causes as `trendsIn`, for a stage that is still running. */
export function trendsSoFar({ startAt, rows, inFlight = 0 }: RowsSoFar): Cause[] {
  const time = { from: rows[0]?.from ?? 0, until: rows.at(-1)?.second ?? 0 }
  const given = { startAt, commands: [], followsLoss: false, stalledSeconds: 0 }

  return seriesIn({ ...time, tracks: [{ start: 0, samples: rows }], waits: [], inFlight }).flatMap((series) =>
    causesIn(series, movesMuch(series), given),
  )
}

function movesMuch({ intervals }: Series): boolean {
  const total = { op: 'get', count: sum(intervals, ({ ops }) => ops), bytes: sum(intervals, ({ bytes }) => bytes) }
  return isLarge([{ ops: [total] }])
}

function causesIn(series: Series, hasLargeOps: boolean, given: Circumstances): Cause[] {
  return named([rateCause(series, hasLargeOps ? 'bytes' : 'ops', given), firstLatencyCause(series, given)], series)
}

/** Returns the causes that were found, with the name of their load. */
function named(causes: readonly (Cause | undefined)[], { name }: Series): Cause[] {
  const load: Cause['values'] = name === undefined ? {} : { load: name }
  return causes.flatMap((cause) => (cause ? { ...cause, values: { ...cause.values, ...load } } : []))
}

function firstLatencyCause(series: Series, given: Circumstances): Cause | undefined {
  return PERCENTILES.values()
    .map((percentile) => latencyCause(series, percentile, given))
    .find((cause) => cause !== undefined)
}

function rateCause(series: Series, measure: 'ops' | 'bytes', given: Circumstances): Cause | undefined {
  const intervals = withoutPassingDips(series.intervals, (one) => one[measure])
  const counts = { ops: intervals.map(({ ops }) => ops), bytes: intervals.map(({ bytes }) => bytes) }
  const change = changeIn(counts[measure], RATE)
  if (change === undefined || !exceedsCounting(counts.ops, change, series.inFlight)) return undefined

  const [before, after] = levelsOf(counts[measure], change)
  const trend = { change, intervals, isWorse: after < before }
  if (!Object.values(counts).every((own) => goesAlong(own, change, trend.isWorse))) return undefined
  if (isExplained(trend, given)) return undefined

  const rateOf = (count: number): number => rounded(count / lengthOf(trend) / (measure === 'bytes' ? 2 ** 20 : 1))
  const unit = measure === 'bytes' ? 'MiB/s' : 'ops/s'
  return causeOf('RATE_CHANGED', { before: rateOf(before), after: rateOf(after), unit, ...timesOf(trend, given) })
}

/** True for the bytes of a load that moves none. */
function goesAlong(counts: readonly number[], change: Change, isFall: boolean): boolean {
  const [before, after] = levelsOf(counts, change)
  return isFall ? before >= BOTH_FACTOR * after : after >= BOTH_FACTOR * before
}

function latencyCause(series: Series, wanted: (typeof PERCENTILES)[number], given: Circumstances): Cause | undefined {
  const { percent, ops, scale } = wanted
  const all = timedIntervalsOf(series.intervals, ops).map((one) => ({
    ...one,
    ns: percentileOf(one.histogram, percent),
  }))
  const intervals = withoutPassingDips(all, ({ ns }) => 1 / ns)
  const change = changeIn(
    intervals.map(({ ns }) => Math.max(1, ns)),
    scale,
  )
  if (change === undefined) return undefined

  const before = joined(intervals.slice(0, change.first))
  const after = joined(intervals.slice(-change.last))
  const [beforeUs, afterUs] = [
    percentileOf(before.histogram, percent) / 1000,
    percentileOf(after.histogram, percent) / 1000,
  ]
  // The percentile of a whole level may differ from the mean of those of its intervals.
  if (afterUs >= scale.fallMax * beforeUs && afterUs <= scale.riseMin * beforeUs) return undefined

  const trend = { change, intervals, isWorse: afterUs > beforeUs }
  const growth = after.bytes / after.ops / (before.bytes / before.ops)
  const isOfSize = trend.isWorse ? growth > SIZE_FACTOR : growth < 1 / SIZE_FACTOR
  if (isOfSize || isExplained(trend, given)) return undefined

  const levels = { beforeUs: Number(beforeUs.toPrecision(2)), afterUs: Number(afterUs.toPrecision(2)) }
  return causeOf('LATENCY_CHANGED', { percent, ...levels, ...timesOf(trend, given) })
}

type TimedInterval = Interval & { readonly histogram: FineHistogram }

/** Joins equally many intervals, so that each has about `ops` latencies or more. It leaves out those without any. */
function timedIntervalsOf(intervals: readonly Interval[], ops: number): TimedInterval[] {
  const timed = sum(intervals, ({ histogram }) => (histogram === undefined ? 0 : countOf(histogram)))
  const together = Math.ceil((ops * intervals.length) / timed)

  return Array.from({ length: Math.floor(intervals.length / together) }, (_, at) =>
    joined(intervals.slice(at * together, (at + 1) * together)),
  ).filter((one): one is TimedInterval => one.histogram !== undefined)
}

function joined<One extends Interval>(parts: readonly One[]): One {
  return { ...sumOfWork(parts), from: parts[0]?.from ?? 0, until: parts.at(-1)?.until ?? 0 } as One
}

/** The seconds of one interval. */
function lengthOf({ intervals: [first] }: Trend): number {
  return first === undefined ? 0 : first.until - first.from
}

/** Tells whether a change follows from a loss, a command, or an agent that stood still. The events tell those. */
function isExplained(trend: Trend, given: Circumstances): boolean {
  const { change, intervals, isWorse } = trend
  const { from, until } = timesOf(trend, given)
  // A storage that has lost a host or a disk gets faster when it has recovered.
  if (!isWorse && (given.followsLoss || given.commands.some((second) => second <= until))) return true

  const nearSeconds = COMMAND_INTERVALS * lengthOf(trend)
  if (from === until && given.commands.some((second) => Math.abs(from - second) <= nearSeconds)) return true

  const middle = (change.from + change.until) / 2
  return lengthOf(trend) * (isWorse ? intervals.length - middle : middle) <= STALL_FACTOR * given.stalledSeconds
}

/** In whole seconds after the start of the load. Late times also get `startAt`. */
function timesOf(
  { change, intervals }: Trend,
  { startAt }: Circumstances,
): { from: number; until: number; startAt?: number } {
  const secondOf = (at: number): number => intervals[at]?.from ?? intervals.at(-1)?.until ?? 0
  const [from, until] = [secondOf(change.from), secondOf(change.until)]
  const clock = until > CLOCK_SECONDS && { startAt: Math.round(startAt) }
  const isSudden = change.until - change.from <= SUDDEN.intervals || until - from <= SUDDEN.share * from
  if (!isSudden) return { from: Math.round(from), until: Math.round(until), ...clock }

  const middle = Math.max(1, Math.round(secondOf(Math.floor((change.from + change.until) / 2))))
  return { from: middle, until: middle, ...clock }
}

/** The levels are estimates, so they keep two digits below 100 and three above. */
function rounded(rate: number): number {
  return Number(rate.toPrecision(rate < 100 ? 2 : 3))
}
