/** Merges statistics of lanes, agents and stages exactly, and computes rates and percentiles from them. Pure. */

import { sum } from '../../shared/numbers.ts'
import { MEASURED_OPS } from '../operations.ts'
import type { EndpointTotals, FirstByte, OpStats, Times } from '../types.ts'
import { addHistogram, type Counts, encodeHistogram, readPercentiles, scratchCounts } from './histogram.ts'
import { endOf } from './spans.ts'

/**
 * Adds up statistics of the same op, size bucket, `job` and `load`, so that percentiles cover all latencies. Sorted by op, then bucket. Throws
 * IoError BAD_RESULT for a damaged histogram.
 */
export function mergeStats(lists: readonly (readonly OpStats[])[]): OpStats[] {
  const groups = Map.groupBy(
    lists.flat(),
    ({ op, bucketIndex, job = '', load = '' }) => `${op} ${bucketIndex} ${load.length} ${load}${job}`,
  )
  return [...groups.values()].map(mergeGroup).sort(byOpAndBucket)
}

function mergeGroup(group: readonly OpStats[]): OpStats {
  const [first, ...rest] = group
  if (first === undefined) throw new RangeError('Nothing to merge')
  if (rest.length === 0) return first
  const total = (key: 'count' | 'bytes' | 'errors' | 'unanswered'): number => sum(group, (one) => one[key] ?? 0)
  const { names: _, pass: __, ...labels } = first
  return {
    ...labels,
    ...namesIn(group),
    count: total('count'),
    bytes: total('bytes'),
    errors: total('errors'),
    ...unansweredIn(total('unanswered')),
    ...addTimes(group),
    ...extremesOf(group),
    ...passOf(group),
  }
}

/** From the first start to the last end, because agents may read back at different times. Missing unless all have a pass. */
function passOf(group: readonly OpStats[]): Pick<OpStats, 'pass'> {
  const passes = group.flatMap(({ pass }) => pass ?? [])
  if (passes.length < group.length) return {}

  const fromMs = Math.min(...passes.map((one) => one.fromMs))
  return { pass: { fromMs, ms: Math.max(...passes.map(endOf)) - fromMs } }
}

/** Missing unless all successes are listings with known names. A sum over fewer would give too few names per listing. */
function namesIn(group: readonly OpStats[]): Pick<OpStats, 'names'> {
  const done = group.filter(({ count }) => count > 0)
  if (done.length === 0 || done.some(({ names }) => names === undefined)) return {}
  return { names: done.reduce((sum, { names = 0 }) => sum + names, 0) }
}

/** Returns the field `unanswered` to spread into statistics, or no field if the count is 0. */
export function unansweredIn(unanswered = 0): { unanswered?: number } {
  return unanswered === 0 ? {} : { unanswered }
}

/** How many operations have a latency: the successes, and those that waited without an answer. */
export function timedIn({
  count,
  unanswered = 0,
}: {
  readonly count: number
  readonly unanswered?: number | undefined
}): number {
  return count + unanswered
}

/** Exact minimum and maximum if every part has them; the longest time. */
function extremesOf(group: readonly OpStats[]): Pick<OpStats, 'minNs' | 'maxNs' | 'seconds'> {
  const known = group.filter((one) => timedIn(one) > 0)
  const minima = known.flatMap(({ minNs }) => minNs ?? [])
  const maxima = known.flatMap(({ maxNs }) => maxNs ?? [])
  const times = group.flatMap(({ seconds }) => seconds ?? [])
  return {
    ...(minima.length > 0 && minima.length === known.length ? { minNs: Math.min(...minima) } : {}),
    ...(maxima.length > 0 && maxima.length === known.length ? { maxNs: Math.max(...maxima) } : {}),
    ...(times.length > 0 ? { seconds: Math.max(...times) } : {}),
  }
}

/** Adds a histogram's counters to those of `into`. */
export function addCounts(into: Float64Array, counts: Counts): void {
  for (let i = 0; i < into.length; i++) {
    const more = counts[i]
    if (more !== undefined && more !== 0) into[i] = (into[i] ?? 0) + more
  }
}

/** Compares statistics for sorting: by the order of operations in results, and then by size bucket. */
export function byOpAndBucket(a: OpStats, b: OpStats): number {
  return MEASURED_OPS.indexOf(a.op) - MEASURED_OPS.indexOf(b.op) || a.bucketIndex - b.bucketIndex
}

export interface Summary {
  readonly count: number
  readonly bytes: number
  readonly errors: number
  /** Operations without an answer. The latencies have the time that they waited. Missing if there are none. */
  readonly unanswered?: number
  readonly opsPerSecond: number
  readonly mibPerSecond: number
  /** Only if the rates refer to a pass: its share of the measured time. */
  readonly timeShare?: number
  /** Only of listings, and missing if it is unknown. */
  readonly names?: number
  readonly namesPerSecond?: number
  readonly namesPerListing?: number
  /** Exact mean in microseconds. The other latencies have the three significant digits of the histogram. */
  readonly meanUs: number
  readonly minUs: number
  readonly p50Us: number
  readonly p90Us: number
  readonly p95Us: number
  readonly p99Us: number
  readonly p999Us: number
  readonly maxUs: number
}

/**
 * Computes the rates and the latency percentiles of one op's statistics. `seconds` is the measured time; if it is 0, so are the rates.
 * Throws IoError BAD_RESULT for a damaged histogram.
 */
export function summarize(stats: OpStats, seconds: number): Summary {
  const values = readPercentiles(stats.histogram)
  const at = (percent: number): number => values.at(percent) / 1000
  const ownSeconds = stats.pass === undefined ? seconds : Math.min(seconds, stats.pass.ms / 1000)
  const rate = (amount: number): number => (ownSeconds > 0 ? amount / ownSeconds : 0)
  const { names } = namesIn([stats])
  return {
    count: stats.count,
    bytes: stats.bytes,
    errors: stats.errors,
    ...unansweredIn(stats.unanswered),
    opsPerSecond: rate(stats.count),
    mibPerSecond: rate(stats.bytes) / 1048576,
    ...(ownSeconds < seconds && { timeShare: ownSeconds / seconds }),
    ...(names !== undefined && { names, namesPerSecond: rate(names), namesPerListing: names / stats.count }),
    meanUs: timedIn(stats) === 0 ? 0 : stats.totalNs / timedIn(stats) / 1000,
    minUs: (stats.minNs ?? values.lowest) / 1000,
    p50Us: at(50),
    p90Us: at(90),
    p95Us: at(95),
    p99Us: at(99),
    p999Us: at(99.9),
    maxUs: (stats.maxNs ?? values.highest) / 1000,
  }
}

type EndpointCounts = Omit<EndpointTotals, 'times'>

/** Groups totals by their endpoint, address and kind of request. */
export function byEndpoint<One extends EndpointCounts>(all: readonly One[]): One[][] {
  return [...Map.groupBy(all, ({ uri, address, request }) => `${uri} ${address} ${request}`).values()]
}

/** Adds up the totals of one endpoint, without their latencies. `group` must not be empty. */
export function addEndpointCounts(group: readonly EndpointCounts[]): EndpointCounts {
  const { times: _, ...first } = group[0] as EndpointTotals
  const total = (key: 'ops' | 'bytes' | 'errors' | 'retries'): number => sum(group, (one) => one[key] ?? 0)
  const retries = total('retries')
  return {
    ...first,
    ops: total('ops'),
    bytes: total('bytes'),
    errors: total('errors'),
    ...(retries > 0 && { retries }),
  }
}

/** Adds up totals, endpoint by endpoint. */
export function addEndpoints(all: readonly (readonly EndpointTotals[])[]): EndpointTotals[] {
  return byEndpoint(all.flat()).map((group) => {
    const times = group.flatMap((one) => one.times ?? [])
    return { ...addEndpointCounts(group), ...(times.length > 0 && { times: addTimes(times) }) }
  })
}

/** Merges the times to the first byte into one histogram for gets and one for puts. */
export function addFirstBytes(all: readonly FirstByte[]): FirstByte[] {
  const sums = [...Map.groupBy(all, ({ op }) => op)].map(([op, group]) => ({ op, ...addTimes(group) }))
  return sums.sort((a, b) => MEASURED_OPS.indexOf(a.op) - MEASURED_OPS.indexOf(b.op))
}

function addTimes(all: readonly Times[]): Times {
  const counts = scratchCounts()
  for (const { histogram } of all) addHistogram(counts, histogram)
  return { totalNs: all.reduce((sum, { totalNs }) => sum + totalNs, 0), histogram: encodeHistogram(counts) }
}

/** Computes the mean, percentiles and maximum of encoded latencies, in microseconds. */
export function summarizeTimes({
  totalNs,
  histogram,
}: Times): Pick<Summary, 'meanUs' | 'p50Us' | 'p90Us' | 'p99Us' | 'maxUs'> {
  const values = readPercentiles(histogram)
  const at = (percent: number): number => values.at(percent) / 1000
  return {
    meanUs: totalNs / Math.max(1, values.total) / 1000,
    p50Us: at(50),
    p90Us: at(90),
    p99Us: at(99),
    maxUs: at(100),
  }
}
