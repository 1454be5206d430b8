/** Converts fio's output to the results of a stage. Pure. */

import { meanBucket } from '../../shared/objects/sizes.ts'
import { GROUPS, OPERATIONS } from '../../shared/operations.ts'
import { type Diagnostic, diagnostic } from '../../shared/results/diagnostics.ts'
import { countsOf, encodeHistogram, HISTOGRAM_MAX_NS, histogramIndex } from '../../shared/results/histogram.ts'
import { binsByOp } from '../../shared/results/latency-bins.ts'
import { addReading, type CounterReading, emptyReading, intervalOf } from '../../shared/results/measuring.ts'
import type { LatencyBins, OpStats, PerfSample } from '../../shared/types.ts'
import type { FioDocument, FioJobFigures, FioLatency } from './output.ts'

const TRANSFERS = ['read', 'write', 'trim'] as const
export type FioOp = (typeof TRANSFERS)[number] | 'sync'

interface OpFigures {
  readonly op: FioOp
  readonly count: number
  readonly bytes: number
  readonly runtimeMs: number
  readonly latency: FioLatency
}

export function opsOf(job: FioJobFigures): OpFigures[] {
  const transfers = TRANSFERS.map((op): OpFigures => {
    const { total_ios: count, io_bytes: bytes, runtime: runtimeMs, lat_ns: latency } = job[op]
    return { op, count, bytes, runtimeMs, latency }
  })
  const runtimeMs = Math.max(...transfers.map((one) => one.runtimeMs))
  const { lat_ns: latency } = job.sync
  return [...transfers, { op: 'sync', count: latency.N, bytes: 0, runtimeMs, latency }]
}

/** One entry for each job section and operation that did something or failed. */
export function statsOf({ jobs }: FioDocument): OpStats[] {
  return jobs.flatMap((job) => {
    const failedOp = job.error === 0 ? null : failedOpOf(job)
    return opsOf(job).flatMap((figures): OpStats[] => {
      const { op, count, bytes, runtimeMs, latency } = figures
      const errors = op === failedOp ? Math.max(1, job.total_err ?? 1) : 0
      if (count === 0 && errors === 0) return []
      const times = {
        seconds: runtimeMs / 1000,
        totalNs: latency.mean * latency.N,
        minNs: latency.min,
        maxNs: latency.max,
      }
      const histogram = encodeHistogram(binsOf(latency))
      return [{ op, job: job.jobname, ...meanBucket(count, bytes), count, bytes, errors, ...times, histogram }]
    })
  })
}

/** fio reports that a job failed, but not in which operation. In a job that writes, it was probably a write. */
function failedOpOf(job: FioJobFigures): FioOp {
  return TRANSFERS.findLast((op) => job[op].total_ios > 0) ?? 'read'
}

/** Each bin is represented by its middle, which fio also prints as a percentile. */
const binsOf = ({ bins }: FioLatency): Float64Array => countsOf(Object.entries(bins))

/** fio counts all longer latencies in the bin that ends here. */
const LAST_BIN_END_NS = 2 ** 34

export function percentileNote({ jobs }: FioDocument): Diagnostic | null {
  const cut = jobs
    .flatMap(opsOf)
    .map(({ latency }) => latency)
    .filter(({ max, bins }) => max >= LAST_BIN_END_NS && Object.keys(bins).every((ns) => Number(ns) < LAST_BIN_END_NS))
  if (cut.length === 0) return null
  return diagnostic('FIO_PERCENTILES_END', { seconds: (Math.max(...cut.map(({ max }) => max)) / 1e9).toFixed(1) })
}

export function latenciesOf({ jobs }: FioDocument): LatencyBins[] {
  const ops = jobs.flatMap(opsOf).filter(({ latency }) => latency.N > 0)
  return binsByOp(ops.map(({ op, latency }) => ({ op, totalNs: latency.mean * latency.N, counts: binsOf(latency) })))
}

/** The longest measured time of any operation, in seconds. */
export function secondsOf({ jobs }: FioDocument): number {
  return Math.max(0, ...jobs.flatMap(opsOf).map(({ runtimeMs }) => runtimeMs)) / 1000
}

export function totalsOf({ jobs }: FioDocument): { ops: number; bytes: number; errors: number } {
  const ops = jobs.flatMap(opsOf)
  return {
    ops: ops.reduce((sum, { count }) => sum + count, 0),
    bytes: ops.reduce((sum, { bytes }) => sum + bytes, 0),
    errors: jobs.reduce((sum, job) => sum + (job.error === 0 ? 0 : Math.max(1, job.total_err ?? 1)), 0),
  }
}

/** Expected duration according to fio, in seconds; null if it doesn't know yet. */
export function etaOf({ jobs }: FioDocument): number | null {
  const longest = Math.max(0, ...jobs.map(({ eta }) => eta ?? 0))
  const isKnown = longest < 30 * 86_400
  return isKnown ? longest : null
}

function readingOf(job: FioJobFigures): CounterReading {
  const groups = emptyReading()
  for (const { op, count, bytes, latency } of opsOf(job)) {
    const group = groups[GROUPS.indexOf(OPERATIONS[op].group)]
    if (group === undefined) continue
    group.ops += count
    group.bytes += bytes
    group.ns += latency.mean * latency.N
    for (const [ns, times] of Object.entries(latency.bins)) {
      const at = histogramIndex(Math.min(Number(ns), HISTOGRAM_MAX_NS)) >> 3
      group.counts[at] = (group.counts[at] ?? 0) + times
    }
  }
  return groups
}

const SHORT_SECONDS = 0.4

/** Measured time of a job so far, in seconds. fio records no latencies during a ramp time. */
function measuredSeconds(job: FioJobFigures): number {
  const measured = TRANSFERS.filter((op) => job[op].lat_ns.N > 0)
  return Math.max(0, ...measured.map((op) => job[op].runtime)) / 1000
}

/** fio's counters only grow, so a sample is the difference between two documents. They start again after a ramp time. */
export class FioSamples {
  #before: readonly CounterReading[] = []
  #second = 0
  #errors = 0
  /** Positions of jobs whose ramp time is over. */
  readonly #ramped = new Set<number>()

  /** `second`: time since the start of the stage. */
  next(document: FioDocument, second: number): PerfSample | null {
    const sum = emptyReading()
    const readings = document.jobs.map(readingOf)
    let warm = false
    for (const [at, job] of document.jobs.entries()) {
      const [now, before] = [readings[at], this.#before[at]]
      if (now === undefined) continue
      const { ramp_time: ramp = '0' } = { ...document['global options'], ...job['job options'] }
      const isRamping = !/^0\D*$/.test(ramp) && !this.#ramped.has(at)
      const measured = isRamping ? measuredSeconds(job) : 0
      if (measured > 0) {
        // What the job did between the last document and the end of its ramp time is unknown, so the rest stands for it.
        this.#ramped.add(at)
        addReading(sum, now, Math.max(1, (second - this.#second) / measured))
      } else {
        addReading(sum, now, 1)
        if (before !== undefined) addReading(sum, before, -1)
      }
      warm ||= isRamping
    }
    const { errors } = totalsOf(document)
    const interval = intervalOf(sum, Math.max(0, errors - this.#errors))
    this.#before = readings
    this.#errors = errors
    // fio's last report follows soon after the one before.
    if (interval.ops === 0 && interval.errors === 0 && second - this.#second < SHORT_SECONDS) return null
    this.#second = second
    return { second: Math.round(second * 10_000) / 10_000, ...interval, warm, cpu: null }
  }
}
