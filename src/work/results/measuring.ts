/** The samples that show how a stage went over time. Pure. */

import { PERF_SAMPLES_ALL_MAX, PERF_SAMPLES_MAX } from '../limits.ts'
import { GROUPS } from '../operations.ts'
import { COARSE_LENGTH, highestAt, totalOf, valueAtPercentile } from './histogram.ts'
import { addBins, BIN_BOUNDS_NS, type Bins, binsOfCoarse } from './latency-bins.ts'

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
  readonly p50Ns: number
  readonly p99Ns: number
  /** The highest latency of the operations that succeeded in the interval, up to 0.8 % too high. Missing without latencies, and up to format 9. */
  readonly maxNs?: number
  /** A coarse histogram of the same latencies: see `BIN_BOUNDS_NS`. Missing if `maxNs` is. */
  readonly bins?: Bins
  readonly get: GroupSample
  readonly put: GroupSample
  /** Stat, list, delete. */
  readonly meta: GroupSample
  /** True if the interval belongs to the warm-up. */
  readonly warm: boolean
  /** Shares of the host's CPU time in this interval, 0..1. Null if the system doesn't report them. */
  readonly cpu: { readonly user: number; readonly system: number; readonly iowait: number } | null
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

type Tail = Pick<PerfSample, 'maxNs' | 'bins'>

/** A lane may count a latency between the readings of its operations and of its histogram. So groups without operations count too. */
function tailOf(reading: CounterReading): Tail {
  const bins = binsOfCoarse(reading.map(({ counts }) => counts))
  if (bins === undefined) return {}

  const highest = Math.max(...reading.map(({ counts }) => lastUsedIn(counts)))
  return { maxNs: highestAt(Math.max(0, highest) * 8 + 7), bins }
}

/** -1 if no counter has an operation. */
function lastUsedIn(counts: Float64Array): number {
  let at = counts.length - 1
  while (at >= 0 && (counts[at] as number) < 0.5) at--
  return at
}

function joinTails(a: Tail, b: Tail): Tail {
  const bins = addBins(a.bins, b.bins)
  return bins === undefined ? {} : { maxNs: Math.max(a.maxNs ?? 0, b.maxNs ?? 0), bins }
}

function sampleOf(group: GroupCounts | undefined): GroupSample {
  if (group === undefined || group.ops === 0) return { ops: 0, bytes: 0, meanNs: 0, p50Ns: 0, p90Ns: 0, p99Ns: 0 }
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

/**
 * Joins two consecutive samples into one that ends with `b`. The maximum and the histogram stay exact. Exact percentiles of both intervals
 * together can't be computed from theirs, so it takes the higher one, which is an upper limit.
 */
export function joinSamples(a: PerfSample, b: PerfSample): PerfSample {
  return {
    second: b.second,
    ops: a.ops + b.ops,
    bytes: a.bytes + b.bytes,
    errors: a.errors + b.errors,
    p50Ns: Math.max(a.p50Ns, b.p50Ns),
    p99Ns: Math.max(a.p99Ns, b.p99Ns),
    ...joinTails(a, b),
    get: joinGroups(a.get, b.get),
    put: joinGroups(a.put, b.put),
    meta: joinGroups(a.meta, b.meta),
    warm: a.warm,
    cpu: b.cpu,
  }
}

function joinGroups(a: GroupSample, b: GroupSample): GroupSample {
  const ops = a.ops + b.ops
  return {
    ops,
    bytes: a.bytes + b.bytes,
    meanNs: ops === 0 ? 0 : Math.round((a.meanNs * a.ops + b.meanNs * b.ops) / ops),
    p50Ns: Math.max(a.p50Ns, b.p50Ns),
    p90Ns: Math.max(a.p90Ns, b.p90Ns),
    p99Ns: Math.max(a.p99Ns, b.p99Ns),
  }
}

/** Checks a sample of another agent; later versions may add fields. A long stage has thousands, for which a schema takes too long. */
export function isPerfSample(value: unknown): value is PerfSample {
  return (
    isRecord(value) &&
    [value.ops, value.bytes, value.errors].every(isCount) &&
    [value.second, value.p50Ns, value.p99Ns].every(isAmount) &&
    [value.get, value.put, value.meta].every(isGroup) &&
    (value.maxNs === undefined ? value.bins === undefined : isAmount(value.maxNs) && isBins(value.bins)) &&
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
  return typeof value === 'number' && value >= 0 && value <= Number.MAX_SAFE_INTEGER
}

function isCount(value: unknown): boolean {
  return Number.isSafeInteger(value) && Number(value) >= 0
}

/** Returns how many samples of its time series each agent may keep: its share of 40,000 as an even number, from 2 to 3,600. */
export function samplesMax(agents: number): number {
  const pairs = Math.floor(PERF_SAMPLES_ALL_MAX / agents / 2)
  return Math.min(PERF_SAMPLES_MAX, Math.max(2, 2 * pairs))
}
