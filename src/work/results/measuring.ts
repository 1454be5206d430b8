/** Makes the samples of a stage from its counters, and keeps their number bounded. Pure. */

import { sum } from '../../shared/numbers.ts'
import { PERF_SAMPLES_ALL_MAX, PERF_SAMPLES_MAX } from '../limits.ts'
import { GROUPS } from '../operations.ts'
import { CELLS, cellOf, type FineHistogram, trimmed } from './fine-histogram.ts'
import { COARSE_LENGTH, highestAt, lowestAt, totalOf, valueAtPercentile } from './histogram.ts'
import { BIN_BOUNDS_NS } from './latency-bins.ts'
import { histogramOfLoads, type LoadSample, loadSampleOf } from './load-samples.ts'
import { type GroupSample, joinSamples, NO_OPERATIONS, type PerfSample, stoodStill, tellMore } from './rows.ts'

/** What the operations of one group have done so far. `counts`: a coarse histogram. */
export interface GroupCounts {
  ops: number
  bytes: number
  ns: number
  /** The failed operations that are known to be of this group. */
  errors: number
  readonly counts: Float64Array
}

/** Gets, puts and the others, in this order. */
export type CounterReading = readonly GroupCounts[]

/** Returns counters at zero for gets, puts and the other operations. */
export function emptyReading(): CounterReading {
  return GROUPS.map(() => ({ ops: 0, bytes: 0, ns: 0, errors: 0, counts: new Float64Array(COARSE_LENGTH) }))
}

/**
 * Adds `factor` times another reading to `sum`, and returns `sum`. Nothing falls below 0. The histograms of groups without operations
 * are skipped: most stages use only one.
 */
export function addReading(sum: CounterReading, more: CounterReading, factor: number): CounterReading {
  for (const [group, to] of sum.entries()) {
    const from = more[group]
    if (from === undefined) continue
    for (const key of ['ops', 'bytes', 'ns', 'errors'] as const) to[key] = Math.max(0, to[key] + from[key] * factor)
    if (from.ops > 0) addTimes(to.counts, from.counts, factor)
  }
  return sum
}

function addTimes(to: Float64Array, from: Float64Array, factor: number): void {
  for (let at = 0; at < to.length; at++) to[at] = Math.max(0, (to[at] ?? 0) + (from[at] ?? 0) * factor)
}

export type Interval = Omit<PerfSample, 'second' | 'cpu' | 'warm'>

/** What one load has counted. `name` is empty if the stage has only one. `errors` includes those of its groups. */
export interface LoadCounts {
  readonly name: string
  readonly groups: CounterReading
  readonly errors: number
}

/** Computes the totals and percentiles of one sample. `counted` has only what has happened within its interval. */
export function intervalOf(counted: readonly LoadCounts[]): Interval {
  const [only, other] = counted
  const reading =
    only && !other ? only.groups : counted.reduce((all, one) => addReading(all, one.groups, 1), emptyReading())
  const [get, put, meta] = [sampleOf(reading[0]), sampleOf(reading[1]), sampleOf(reading[2])]
  const [first = get, second] = [get, put, meta].filter(({ ops }) => ops > 0)
  // Most stages use only one group, and a short interval has ten samples a second.
  const { p50Ns, p99Ns } = second === undefined ? first : sampleOf(sumOfGroups(reading))
  const loads = counted.flatMap(loadSamplesOf)
  const histogram = histogramOfLoads(loads)
  return {
    ops: get.ops + put.ops + meta.ops,
    bytes: get.bytes + put.bytes + meta.bytes,
    errors: sum(counted, ({ errors }) => errors),
    p50Ns,
    p99Ns,
    ...(histogram && { maxNs: Math.max(...loads.map(({ maxNs }) => maxNs)), histogram }),
    ...(tellMore(loads) && { loads }),
    get,
    put,
    meta,
  }
}

/** Returns a sample for each kind of operation that a load has done. Errors of an unknown kind get one too, unless there is only one kind. */
function loadSamplesOf({ name, groups, errors }: LoadCounts): LoadSample[] {
  const kinds = groups.flatMap((group, at) => {
    const [ops, bytes] = [Math.round(group.ops), Math.round(group.bytes)]
    // A lane may count a latency between the readings of its operations and of its histogram.
    const histogram = histogramOfCoarse(group.counts)
    if (ops + group.errors === 0 && histogram === undefined) return []

    const maxNs = histogram === undefined ? 0 : highestAt(lastUsedIn(group.counts) * 8 + 7)
    const meanNs = ops === 0 ? 0 : group.ns / group.ops
    return loadSampleOf(name, GROUPS[at], { ops, bytes, errors: group.errors, meanNs, maxNs, histogram })
  })

  const [only, other] = kinds
  if (only && !other) return [{ ...only, errors }]
  const rest = errors - sum(kinds, (one) => one.errors)
  return rest > 0 ? [...kinds, loadSampleOf(name, undefined, { ops: 0, bytes: 0, errors: rest })] : kinds
}

function sumOfGroups(reading: CounterReading): GroupCounts {
  const all = { ops: 0, bytes: 0, ns: 0, errors: 0, counts: new Float64Array(COARSE_LENGTH) }
  for (const group of reading) addReading([all], [group], 1)
  return all
}

/** The cell of a fine histogram for each counter of a coarse one. */
const CELL_OF_COARSE = Uint16Array.from({ length: COARSE_LENGTH }, (_, at) => cellOf(lowestAt(8 * at)))

/** Turns the coarse histogram in which lanes count into the fine histogram of a row. Undefined if it is empty. */
function histogramOfCoarse(coarse: Float64Array): FineHistogram | undefined {
  if (coarse.length === 0) return undefined

  const cells = new Array<number>(CELLS).fill(0)
  addToCells(cells, coarse)
  const used = trimmed(cells)
  // The counts of fio's first measured interval are scaled.
  return used && trimmed(used.counts.map(Math.round), used.first)
}

function addToCells(cells: number[], coarse: Float64Array): void {
  for (let at = 0; at < coarse.length; at++) {
    const count = coarse[at] as number
    if (count === 0) continue
    const cell = CELL_OF_COARSE[at] as number
    cells[cell] = (cells[cell] as number) + count
  }
}

/** -1 if no counter has an operation. */
function lastUsedIn(counts: Float64Array): number {
  let at = counts.length - 1
  while (at >= 0 && (counts[at] as number) < 0.5) at--
  return at
}

function sampleOf(group: GroupCounts | undefined): GroupSample {
  if (group === undefined || group.ops === 0) return NO_OPERATIONS
  const { ops, bytes, ns, counts } = group
  const total = totalOf(counts)
  const at = (percent: number): number => valueAtPercentile(counts, percent, total, 8)
  return {
    ops: Math.round(ops),
    bytes: Math.round(bytes),
    meanNs: Math.round(ns / ops),
    p50Ns: at(50),
    p90Ns: at(90),
    p99Ns: at(99),
  }
}

/** Keeps up to `max` samples. Whenever it is full, each sample gets twice as many intervals. */
export class SampleList {
  readonly #max: number
  #samples: PerfSample[] = []
  #every = 1
  /** Intervals that the last sample still takes. */
  #room = 0

  constructor(max: number) {
    this.#max = max
  }

  /** The second at which the last sample ends. */
  get until(): number {
    return this.#samples.at(-1)?.second ?? 0
  }

  all(): PerfSample[] {
    return [...this.#samples]
  }

  add(sample: PerfSample): void {
    const last = this.#samples.at(-1)
    if (this.#room > 0 && last?.warm === sample.warm) {
      this.#room--
      this.#samples.splice(-1, 1, joinSamples(last, sample))
      return
    }

    if (this.#samples.length >= this.#max) {
      this.#every *= 2
      this.#samples = joinSamplePairs(this.#samples)
    }
    this.#room = this.#every - 1
    this.#samples.push(sample)
  }
}

/** If more than this share of the samples are stalls, they are joined too, because the samples must become fewer. */
const STALLS_SHARE_MAX = 0.1

/**
 * Joins neighbouring samples in pairs, but never one of the warm-up with a measured one. A stall stays alone, because all work of a joined
 * one would seem to have ended at one moment.
 */
export function joinSamplePairs(samples: readonly PerfSample[]): PerfSample[] {
  const secondsAt = (at: number): number => (samples[at]?.second ?? 0) - (samples[at - 1]?.second ?? 0)
  const stalls = samples.filter((sample, at) => stoodStill(sample, secondsAt(at), secondsAt(at - 1)))
  const alone = new Set(stalls.length > STALLS_SHARE_MAX * samples.length ? [] : stalls)

  const joined: PerfSample[] = []
  for (let at = 0; at < samples.length; at++) {
    const [a, b] = [samples[at], samples[at + 1]]
    if (a === undefined) break
    if (b === undefined || a.warm !== b.warm || alone.has(a) || alone.has(b)) joined.push(a)
    else {
      joined.push(joinSamples(a, b))
      at++
    }
  }
  return joined
}

/**
 * Checks a sample in the JSON of formats 1 to 9. Later formats have samples as cells, which are checked as they are read, so a `histogram`,
 * `loads` or `machine` in JSON is refused. A long stage has thousands of samples, for which a schema takes too long.
 */
export function isPerfSample(value: unknown): value is PerfSample {
  return (
    isRecord(value) &&
    [value.ops, value.bytes, value.errors].every(isCount) &&
    [value.second, value.p50Ns, value.p99Ns].every(isAmount) &&
    [value.get, value.put, value.meta].every(isGroup) &&
    (value.maxNs === undefined ? value.bins === undefined : isAmount(value.maxNs) && isBins(value.bins)) &&
    value.histogram === undefined &&
    value.loads === undefined &&
    value.machine === undefined &&
    typeof value.warm === 'boolean' &&
    (value.cpu === null || isCpu(value.cpu))
  )
}

function isGroup(value: unknown): boolean {
  return (
    isRecord(value) &&
    [value.ops, value.bytes].every(isCount) &&
    [value.meanNs, value.p50Ns, value.p90Ns, value.p99Ns].every(isAmount)
  )
}

function isBins(value: unknown): boolean {
  if (!isRecord(value) || !isCount(value.first) || !Array.isArray(value.counts)) return false
  const { length } = value.counts
  return length > 0 && Number(value.first) + length <= BIN_BOUNDS_NS.length + 1 && value.counts.every(isCount)
}

function isCpu(value: unknown): boolean {
  return (
    isRecord(value) && [value.user, value.system, value.iowait].every((share) => isAmount(share) && Number(share) <= 1)
  )
}

function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null
}

function isAmount(value: unknown): boolean {
  return typeof value === 'number' && value >= 0 && Number.isFinite(value)
}

/** A count has no upper limit: the bytes of a week on many hosts pass 2^53. */
function isCount(value: unknown): boolean {
  return Number.isInteger(value) && Number(value) >= 0
}

/** Returns how many samples of its time series each agent may keep: its share of 40,000 as an even number, from 2 to 3,600. */
export function samplesMax(agents: number): number {
  const pairs = Math.floor(PERF_SAMPLES_ALL_MAX / agents / 2)
  return Math.min(PERF_SAMPLES_MAX, Math.max(2, 2 * pairs))
}
