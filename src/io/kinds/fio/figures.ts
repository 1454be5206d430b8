/** Converts fio's output to the results of a stage. Pure. */

import { errnoName } from '../../../shared/errno.ts'
import { classOf, type ErrorClass } from '../../../shared/io-errors.ts'
import { datalessEngine } from '../../../work/kinds/fio/engines.ts'
import { meanBucket } from '../../../work/objects/sizes.ts'
import { GROUPS, type MeasuredOp, OPERATIONS } from '../../../work/operations.ts'
import { type AgentCause, causeOf } from '../../../work/results/causes.ts'
import { countsOf, encodeRounded, HISTOGRAM_MAX_NS, histogramIndex } from '../../../work/results/histogram.ts'
import { binsByOp } from '../../../work/results/latency-bins.ts'
import { addReading, type CounterReading, emptyReading, intervalOf } from '../../../work/results/measuring.ts'
import type { Span } from '../../../work/results/spans.ts'
import type { LatencyBins, OpStats, PerfSample } from '../../../work/types.ts'
import type { FioDocument, FioJobFigures, FioLatency } from './output.ts'

const TRANSFERS = ['read', 'write', 'trim'] as const

interface OpFigures {
  readonly op: MeasuredOp
  readonly count: number
  readonly bytes: number
  readonly runtimeMs: number
  readonly latency: FioLatency
}

const NO_LATENCY: FioLatency = { min: 0, max: 0, mean: 0, N: 0, bins: {} }

/** Returns the count, bytes, runtime and latencies of each kind of operation that a fio job has done so far, also during its ramp time. */
export function opsOf(job: FioJobFigures): OpFigures[] {
  const { ioengine, verify_only } = job['job options']
  const engine = datalessEngine(ioengine)
  // With verify_only, fio counts the writes that it only pretends to do.
  const performed = TRANSFERS.filter((op) => op !== 'write' || verify_only !== '1')
  const transfers = performed.map((op): OpFigures => {
    const { total_ios: count, io_bytes: bytes, runtime: runtimeMs, lat_ns: latency } = job[op]
    if (engine === undefined) return { op, count, bytes, runtimeMs, latency }
    if (engine.hasNoOps) return { op, count: 0, bytes: 0, runtimeMs, latency: NO_LATENCY }
    const real = op === 'trim' && engine.on === undefined ? op : (engine.op ?? op)
    return { op: real, count: engine.on === undefined ? count : latency.N, bytes: 0, runtimeMs, latency }
  })
  const runtimeMs = Math.max(...transfers.map((one) => one.runtimeMs))
  const { lat_ns: latency } = job.sync
  return [...transfers, { op: 'sync', count: latency.N, bytes: 0, runtimeMs, latency }]
}

const hasRamp = (job: FioJobFigures): boolean => !/^0\D*$/.test(job['job options'].ramp_time ?? '0')

/** fio counts the operations of a ramp time until it ends, but records no latencies. */
const isInRamp = (job: FioJobFigures): boolean =>
  hasRamp(job) && TRANSFERS.every((op) => job[op].lat_ns.N === 0) && TRANSFERS.some((op) => job[op].total_ios > 0)

/**
 * Returns the count, bytes, runtime and latencies of each kind of operation, like `opsOf`. But a job that is still in its ramp time counts
 * as having done nothing.
 */
export function measuredOpsOf(job: FioJobFigures): OpFigures[] {
  return isInRamp(job) ? opsOf(job).map((one) => ({ ...one, count: 0, bytes: 0, runtimeMs: 0 })) : opsOf(job)
}

/** Returns how long a section was measured, in ms. fio times its verify pass separately, unless its first pass reads too. */
export function runtimeOf(job: FioJobFigures): number {
  const ops = measuredOpsOf(job).filter(({ count }) => count > 0)
  const longestOf = (own: readonly OpFigures[]): number => Math.max(0, ...own.map(({ runtimeMs }) => runtimeMs))
  if (job['job options'].verify_pass !== 'all') return longestOf(ops)

  const { read = [], write = [] } = Object.groupBy(ops, ({ op }) => (op === 'read' ? 'read' : 'write'))
  return longestOf(write.filter(({ op }) => op !== 'sync')) + longestOf(read)
}

/**
 * Converts fio's figures of one section to the result's statistics: an entry for each operation that did something or failed. `span`: its
 * measured time, if known. `bits`: see `encodeRounded`.
 */
export function statsOf(job: FioJobFigures, span?: Span, bits = 0): OpStats[] {
  const ops = measuredOpsOf(job)
  // Threads that start one after another take longer than fio says.
  const laterMs = span === undefined ? 0 : span.ms - runtimeOf(job)
  const failed = job.error === 0 ? undefined : failedOf(job, ops)

  return ops.flatMap((figures): OpStats[] => {
    const { op, runtimeMs, latency } = figures
    const errors = figures === failed ? Math.max(1, job.total_err ?? 1) : 0
    if (figures.count === 0 && errors === 0) return []

    // fio counts a read with wrong data as done.
    const count = classOfJob(job) === 'wrong_data' ? Math.max(0, figures.count - errors) : figures.count
    const share = count === figures.count ? 1 : count / figures.count
    const bytes = Math.round(share * figures.bytes)

    const pass = span && passOf(job, op, span, laterMs)
    const times = {
      seconds: (pass === undefined ? runtimeMs + laterMs : (span?.ms ?? 0)) / 1000,
      ...(pass && { pass }),
      totalNs: share * latency.mean * latency.N,
      minNs: latency.min,
      maxNs: latency.max,
    }
    const histogram = encodeRounded(binsOf(latency), bits)
    return [{ op, job: job.jobname, ...meanBucket(count, bytes), count, bytes, errors, ...times, histogram }]
  })
}

/** The time of one kind of operation in a section that has read its blocks back: writes begin it, and reads end it. */
function passOf(job: FioJobFigures, op: MeasuredOp, section: Span, laterMs: number): Span | undefined {
  const hasPass = (job['job options'].verify_pass ?? 'none') !== 'none' && job.read.total_ios > 0
  const runtimeMs = job[op === 'read' || op === 'trim' ? op : 'write'].runtime
  if (!hasPass || runtimeMs === 0) return undefined

  const ms = Math.min(section.ms, runtimeMs + laterMs)
  return { fromMs: section.fromMs + (op === 'read' ? section.ms - ms : 0), ms }
}

/** Returns the class of a fio job's error. fio tells only the first one. EILSEQ is its code for a block that fails its `verify`. */
export function classOfJob(job: FioJobFigures | undefined): ErrorClass {
  const code = errnoName(job?.error ?? 0)
  return code === 'EILSEQ' ? 'wrong_data' : classOf({ code })
}

/** fio reports that a job failed, but not in which operation. Only a read can have wrong data. Otherwise it was probably a write, if there is one. */
function failedOf(job: FioJobFigures, ops: readonly OpFigures[]): OpFigures | undefined {
  if (classOfJob(job) === 'wrong_data') return ops.find(({ op }) => op === 'read')
  return ops.findLast(({ op, count }) => op !== 'sync' && count > 0) ?? ops[0]
}

/** Each bin is represented by its middle, which fio also prints as a percentile. */
const binsOf = ({ bins }: FioLatency): Float64Array => countsOf(Object.entries(bins))

/** fio counts all longer latencies in the bin that ends here. */
const LAST_BIN_END_NS = 2 ** 34

/**
 * Returns the warnings about fio's figures: percentiles that are cut off, engines that move no data, and jobs that ended in their ramp
 * time. Null entries mean nothing.
 */
export function notesOf(document: FioDocument): (AgentCause | null)[] {
  const ofJobs = document.jobs.flatMap((figures) => {
    const { ioengine: engine = '' } = figures['job options']
    const job = figures.jobname
    return [
      datalessEngine(engine) === undefined ? null : causeOf('FIO_MOVES_NO_DATA', { job, engine }),
      isInRamp(figures) && figures.error === 0 ? causeOf('FIO_ENDED_IN_RAMP', { job }) : null,
    ]
  })
  return [percentileNote(document), ...ofJobs.filter((note) => note !== null).slice(0, NOTES_MAX)]
}

const NOTES_MAX = 10

/** Returns a warning if latencies went beyond fio's last histogram bin (17 s), so that the percentiles may be too low. Else null. */
export function percentileNote({ jobs }: FioDocument): AgentCause | null {
  const cut = jobs
    .flatMap(opsOf)
    .map(({ latency }) => latency)
    .filter(({ max, bins }) => max >= LAST_BIN_END_NS && Object.keys(bins).every((ns) => Number(ns) < LAST_BIN_END_NS))
  if (cut.length === 0) return null
  return causeOf('FIO_PERCENTILES_END', { seconds: (Math.max(...cut.map(({ max }) => max)) / 1e9).toFixed(1) })
}

/** Returns the latencies of a fio report as a histogram for each kind of operation, over all jobs. */
export function latenciesOf({ jobs }: FioDocument): LatencyBins[] {
  const ops = jobs.flatMap(opsOf).filter(({ latency }) => latency.N > 0)
  return binsByOp(ops.map(({ op, latency }) => ({ op, totalNs: latency.mean * latency.N, counts: binsOf(latency) })))
}

/** Adds up the operations, bytes and errors of all jobs in a fio report. */
export function totalsOf({ jobs }: FioDocument): { ops: number; bytes: number; errors: number } {
  const ops = jobs.flatMap(opsOf)
  return {
    ops: ops.reduce((sum, { count }) => sum + count, 0),
    bytes: ops.reduce((sum, { bytes }) => sum + bytes, 0),
    errors: jobs.reduce((sum, job) => sum + (job.error === 0 ? 0 : Math.max(1, job.total_err ?? 1)), 0),
  }
}

/** Returns the seconds that fio expects its slowest job still to take; null if it doesn't know yet. */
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

/**
 * Turns fio's reports into samples for the timeline. fio's counters only grow, so a sample is the difference between two reports. They
 * start again after a ramp time.
 */
export class FioSamples {
  #before: readonly CounterReading[] = []
  #second = 0
  #errors = 0
  /** Positions of jobs whose ramp time is over. */
  readonly #ramped = new Set<number>()

  /**
   * Returns the sample since the previous report; null if that was just now, and nothing has happened since. `second`: time since the start
   * of the stage.
   */
  next(document: FioDocument, second: number): PerfSample | null {
    const sum = emptyReading()
    const readings = document.jobs.map(readingOf)
    let warm = false
    for (const [at, job] of document.jobs.entries()) {
      const [now, before] = [readings[at], this.#before[at]]
      if (now === undefined) continue
      const isRamping = hasRamp(job) && !this.#ramped.has(at)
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
    const interval = intervalOf([{ name: '', groups: sum, errors: Math.max(0, errors - this.#errors) }])
    this.#before = readings
    this.#errors = errors
    // fio's last report follows soon after the one before.
    if (interval.ops === 0 && interval.errors === 0 && second - this.#second < SHORT_SECONDS) return null
    this.#second = second
    return { second: Math.round(second * 10_000) / 10_000, ...interval, warm, cpu: null }
  }
}
