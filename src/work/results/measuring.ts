/** The samples that show how a stage went over time. Pure. */

import { sum } from '../../shared/numbers.ts'
import { PERF_SAMPLES_ALL_MAX, PERF_SAMPLES_MAX } from '../limits.ts'
import { joinMachineSamples } from '../machines/join.ts'
import type { MachineSample } from '../machines/sample.ts'
import { GROUPS } from '../operations.ts'
import { CELLS, cellOf, type FineHistogram, percentileOf, sumOfHistograms, trimmed } from './fine-histogram.ts'
import { COARSE_LENGTH, highestAt, lowestAt, totalOf, valueAtPercentile } from './histogram.ts'
import { BIN_BOUNDS_NS, type Bins, binsOfHistogram } from './latency-bins.ts'
import { type LoadSample, sumOfLoads } from './load-samples.ts'

/** Operations of one kind in one interval. */
export interface GroupSample {
  readonly ops: number
  readonly bytes: number
  readonly meanNs: number
  readonly p50Ns: number
  readonly p90Ns: number
  readonly p99Ns: number
}

/** One row per second (or `perfLogIntervalMs`), including the warm-up. */
export interface PerfSample {
  /** End of the interval, in seconds since the start of the stage. */
  readonly second: number
  readonly ops: number
  readonly bytes: number
  readonly errors: number
  /** Within 3.2 % of the percentiles of the interval's operations. Up to format 10, a joined sample has the highest of its parts. */
  readonly p50Ns: number
  readonly p99Ns: number
  /** The highest latency of the operations that succeeded in the interval, up to 0.8 % too high. Missing without latencies, and up to format 9. */
  readonly maxNs?: number
  /** A coarse histogram of the same latencies: see `BIN_BOUNDS_NS`. Missing if `maxNs` is. */
  readonly bins?: Bins
  /** A fine histogram of the same latencies. Missing if `maxNs` is, and up to format 10. */
  readonly histogram?: FineHistogram
  /** Only if the stage has several loads: those that this agent works on. They add up to the sample. */
  readonly loads?: readonly LoadSample[]
  /** If a joined sample has several kinds of operations, the percentiles of each kind are the highest of its parts. */
  readonly get: GroupSample
  readonly put: GroupSample
  /** Stat, list, delete. */
  readonly meta: GroupSample
  /** True if the interval belongs to the warm-up. */
  readonly warm: boolean
  /** Shares of the host's CPU time in this interval, 0..1. Null if the system doesn't report them. */
  readonly cpu: { readonly user: number; readonly system: number; readonly iowait: number } | null
  /** What the agent's host did. Missing in a total, for a time without samples, and up to format 10. */
  readonly machine?: MachineSample | undefined
}

/** What the operations of one group have done so far. `counts`: a coarse histogram. */
export interface GroupCounts {
  ops: number
  bytes: number
  ns: number
  readonly counts: Float64Array
}

/** Gets, puts and the others, in this order. */
export type CounterReading = readonly GroupCounts[]

/** Returns counters at zero for gets, puts and the other operations. */
export function emptyReading(): CounterReading {
  return GROUPS.map(() => ({ ops: 0, bytes: 0, ns: 0, counts: new Float64Array(COARSE_LENGTH) }))
}

/**
 * Adds `factor` times another reading to `sum`, and returns `sum`. Nothing falls below 0. Groups without operations are skipped: most
 * stages use only one.
 */
export function addReading(sum: CounterReading, more: CounterReading, factor: number): CounterReading {
  for (const [group, to] of sum.entries()) {
    const from = more[group]
    if (from === undefined || from.ops === 0) continue
    for (const key of ['ops', 'bytes', 'ns'] as const) to[key] = Math.max(0, to[key] + from[key] * factor)
    addTimes(to.counts, from.counts, factor)
  }
  return sum
}

function addTimes(to: Float64Array, from: Float64Array, factor: number): void {
  for (let at = 0; at < to.length; at++) to[at] = Math.max(0, (to[at] ?? 0) + (from[at] ?? 0) * factor)
}

export type Interval = Omit<PerfSample, 'second' | 'cpu' | 'warm'>

/** Computes the totals and percentiles of one sample. `reading` has only what has happened within its interval. */
export function intervalOf(reading: CounterReading, errors: number): Interval {
  const [get, put, meta] = [sampleOf(reading[0]), sampleOf(reading[1]), sampleOf(reading[2])]
  const [first = get, second] = [get, put, meta].filter(({ ops }) => ops > 0)
  // Most stages use only one group, and a short interval has ten samples a second.
  const { p50Ns, p99Ns } = second === undefined ? first : sampleOf(sumOfGroups(reading))
  return {
    ops: get.ops + put.ops + meta.ops,
    bytes: get.bytes + put.bytes + meta.bytes,
    errors,
    p50Ns,
    p99Ns,
    ...tailOf(reading),
    get,
    put,
    meta,
  }
}

function sumOfGroups(reading: CounterReading): GroupCounts {
  const all = { ops: 0, bytes: 0, ns: 0, counts: new Float64Array(COARSE_LENGTH) }
  for (const group of reading) addReading([all], [group], 1)
  return all
}

export type Tail = Pick<PerfSample, 'maxNs' | 'bins' | 'histogram'>

/** Returns the fields of a sample that show how these latencies are distributed. Empty without latencies. */
export function tailOfHistogram(histogram: FineHistogram | undefined, maxNs: number): Tail {
  return histogram === undefined ? {} : { maxNs, bins: binsOfHistogram(histogram), histogram }
}

/** The cell of a fine histogram for each counter of a coarse one. */
const CELL_OF_COARSE = Uint16Array.from({ length: COARSE_LENGTH }, (_, at) => cellOf(lowestAt(8 * at)))

/** A lane may count a latency between the readings of its operations and of its histogram. So groups without operations count too. */
function tailOf(reading: CounterReading): Tail {
  const highest = Math.max(0, ...reading.map(({ counts }) => lastUsedIn(counts)))
  return tailOfHistogram(histogramOfCoarse(reading.map(({ counts }) => counts)), highestAt(highest * 8 + 7))
}

/** Adds up the coarse histograms in which lanes count, as the fine histogram of a row. Undefined if they are empty. */
export function histogramOfCoarse(all: readonly Float64Array[]): FineHistogram | undefined {
  const cells = new Array<number>(CELLS).fill(0)
  for (const coarse of all) addToCells(cells, coarse)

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

/** Computes what one load has done. `reading` has only what has happened within the interval. */
export function loadSampleOf(name: string, reading: CounterReading, errors: number): LoadSample {
  const { maxNs = 0, histogram } = tailOf(reading)
  const [ops, bytes] = [sum(reading, (group) => group.ops), sum(reading, (group) => group.bytes)]
  const meanNs = ops === 0 ? 0 : Math.round(sum(reading, ({ ns }) => ns) / ops)
  return { name, ops, bytes, errors, meanNs, maxNs, histogram }
}

/** -1 if no counter has an operation. */
function lastUsedIn(counts: Float64Array): number {
  let at = counts.length - 1
  while (at >= 0 && (counts[at] as number) < 0.5) at--
  return at
}

const NO_OPERATIONS: GroupSample = { ops: 0, bytes: 0, meanNs: 0, p50Ns: 0, p90Ns: 0, p99Ns: 0 }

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

/** Joins neighbouring samples in pairs, but never one of the warm-up with a measured one. */
export function joinSamplePairs(samples: readonly PerfSample[]): PerfSample[] {
  const joined: PerfSample[] = []
  for (let at = 0; at < samples.length; at++) {
    const [a, b] = [samples[at], samples[at + 1]]
    if (a === undefined) break
    if (b === undefined || a.warm !== b.warm) joined.push(a)
    else {
      joined.push(joinSamples(a, b))
      at++
    }
  }
  return joined
}

/** Joins two samples into one that ends with `b`. */
export function joinSamples(a: PerfSample, b: PerfSample): PerfSample {
  return sumOfSamples([a, b])
}

/** Whether a sample has latencies, but no fine histogram of them, as up to format 10. */
export function hasOnlyPercentiles({ histogram, p99Ns, bins }: PerfSample): boolean {
  return histogram === undefined && (p99Ns > 0 || bins !== undefined)
}

/**
 * Adds up at least one sample, of consecutive intervals or of several agents. The sum ends with the last one, and has its `cpu`. Counts,
 * the maximum and the histograms stay exact, and the percentiles come from the histogram. If a sample `hasOnlyPercentiles`, they are the
 * highest of the parts instead, which is an upper limit. It has a `machine` if all parts have one, so those of several agents must have none.
 */
export function sumOfSamples(parts: readonly PerfSample[]): PerfSample {
  const first = parts[0] as PerfSample
  const last = parts.at(-1) as PerfSample
  if (parts.length === 1) return first

  const loads = sumOfLoads(parts.map((part) => part.loads))
  const machines = parts.map(({ machine }) => machine)
  return withTruePercentiles({
    second: last.second,
    ops: sum(parts, ({ ops }) => ops),
    bytes: sum(parts, ({ bytes }) => bytes),
    errors: sum(parts, ({ errors }) => errors),
    p50Ns: highestOf(parts, ({ p50Ns }) => p50Ns),
    p99Ns: highestOf(parts, ({ p99Ns }) => p99Ns),
    get: sumOfGroupSamples(parts.map(({ get }) => get)),
    put: sumOfGroupSamples(parts.map(({ put }) => put)),
    meta: sumOfGroupSamples(parts.map(({ meta }) => meta)),
    warm: first.warm,
    cpu: last.cpu,
    ...sumOfTails(parts),
    ...(loads && { loads }),
    ...(machines.every((one) => one !== undefined) && { machine: joinMachineSamples(machines) }),
  })
}

function sumOfTails(parts: readonly PerfSample[]): Tail {
  const maxNs = highestOf(parts, (part) => part.maxNs ?? 0)
  if (!parts.some(hasOnlyPercentiles)) return tailOfHistogram(sumOfHistograms(parts.map((one) => one.histogram)), maxNs)

  const bins = sumOfHistograms(parts.map((part) => part.bins))
  return bins === undefined ? {} : { maxNs, bins }
}

function sumOfGroupSamples(parts: readonly GroupSample[]): GroupSample {
  const [ops, bytes] = [sum(parts, (part) => part.ops), sum(parts, (part) => part.bytes)]
  if (ops === 0 && bytes === 0) return NO_OPERATIONS
  return {
    ops,
    bytes,
    meanNs: ops === 0 ? 0 : Math.round(sum(parts, (part) => part.meanNs * part.ops) / ops),
    p50Ns: highestOf(parts, ({ p50Ns }) => p50Ns),
    p90Ns: highestOf(parts, ({ p90Ns }) => p90Ns),
    p99Ns: highestOf(parts, ({ p99Ns }) => p99Ns),
  }
}

function highestOf<T>(items: readonly T[], of: (item: T) => number): number {
  return items.reduce((highest, item) => Math.max(highest, of(item)), 0)
}

/**
 * Returns a sample with the percentiles of its histogram, if it has one. If all its operations are of one kind, that kind gets them too.
 */
export function withTruePercentiles(sample: PerfSample): PerfSample {
  const { histogram, maxNs } = sample
  if (histogram === undefined) return sample

  const [p50Ns, p99Ns] = [percentileOf(histogram, 50, maxNs), percentileOf(histogram, 99, maxNs)]
  const ofGroups = sample.get.ops + sample.put.ops + sample.meta.ops
  const groupOf = (group: GroupSample): GroupSample => {
    if (group.ops === 0 || group.ops < ofGroups) return group
    const { ops, bytes, meanNs } = group
    return { ops, bytes, meanNs, p50Ns, p90Ns: percentileOf(histogram, 90, maxNs), p99Ns }
  }
  return { ...sample, p50Ns, p99Ns, get: groupOf(sample.get), put: groupOf(sample.put), meta: groupOf(sample.meta) }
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
