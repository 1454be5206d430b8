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
  // With verify_only, fio counts the writes that it only pretends to do.
  const performed = TRANSFERS.filter((op) => op !== 'write' || verify_only !== '1')
  const transfers = performed.map((op): OpFigures => {
    const { total_ios: count, io_bytes: bytes, runtime: runtimeMs, lat_ns: latency } = job[op]
    return correctedForEngine({ op, count, bytes, runtimeMs, latency }, ioengine)
  })
  const runtimeMs = Math.max(...transfers.map((one) => one.runtimeMs))
  const { lat_ns: latency } = job.sync
  return [...transfers, { op: 'sync', count: latency.N, bytes: 0, runtimeMs, latency }]
}

/** Corrects the figures of an engine that moves no data, such as `filestat`. fio reports its work as transfers of blocks. */
function correctedForEngine(reported: OpFigures, ioengine: string | undefined): OpFigures {
  const dataless = datalessEngine(ioengine)
  if (dataless === undefined) return reported
  if (dataless.hasNoOps) return { ...reported, count: 0, bytes: 0, latency: NO_LATENCY }

  const op = dataless.op ?? reported.op
  // For an operation on a whole file or folder, fio counts many blocks, but only one latency.
  const isOnWholeFiles = dataless.on !== undefined
  if (isOnWholeFiles) return { ...reported, op, count: reported.latency.N, bytes: 0 }
  return { ...reported, op: reported.op === 'trim' ? 'trim' : op, bytes: 0 }
}

/** `0`, `0s` and `0ms` mean no ramp time. */
const hasRamp = (job: FioJobFigures): boolean => !/^0\D*$/.test(job['job options'].ramp_time ?? '0')

/** fio counts the operations of a ramp time until it ends, but records no latencies. */
const isInRamp = (job: FioJobFigures): boolean =>
  hasRamp(job) && TRANSFERS.every((op) => job[op].lat_ns.N === 0) && TRANSFERS.some((op) => job[op].total_ios > 0)

/** Like `opsOf`, but a job that is still in its ramp time counts as having done nothing. */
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

/** Returns an entry for each operation of a section that ran or failed. `span`: its measured time, if known. `bits`: see `encodeRounded`. */
export function statsOf(job: FioJobFigures, span?: Span, bits = 0): OpStats[] {
  const ops = measuredOpsOf(job)
  const failed = job.error === 0 ? undefined : failedOf(job, ops)

  return ops.flatMap((figures): OpStats[] => {
    const { op, latency } = figures
    const errors = figures === failed ? Math.max(1, job.total_err ?? 1) : 0
    if (figures.count === 0 && errors === 0) return []

    // fio counts a read with wrong data as done.
    const count = classOfJob(job) === 'wrong_data' ? Math.max(0, figures.count - errors) : figures.count
    const share = count === figures.count ? 1 : count / figures.count
    const bytes = Math.round(share * figures.bytes)

    const times = {
      ...durationOf(job, figures, span),
      totalNs: share * latency.mean * latency.N,
      minNs: latency.min,
      maxNs: latency.max,
    }
    const histogram = encodeRounded(binsOf(latency), bits)
    return [{ op, job: job.jobname, ...meanBucket(count, bytes), count, bytes, errors, ...times, histogram }]
  })
}

/** Returns the time by which the rate of one kind of operation is computed. `span`: the time of its section, as Paceline has measured it. */
function durationOf(job: FioJobFigures, { op, runtimeMs }: OpFigures, span?: Span): Pick<OpStats, 'seconds' | 'pass'> {
  if (span === undefined) return { seconds: runtimeMs / 1000 }

  // Threads that start one after another take this much longer than fio says.
  const staggerMs = span.ms - runtimeOf(job)
  const pass = passOf(job, op, span, staggerMs)
  return pass === undefined ? { seconds: (runtimeMs + staggerMs) / 1000 } : { seconds: span.ms / 1000, pass }
}

/** If a section writes its blocks and then verifies them, returns the part of its time that an operation took: the start, or the end. */
function passOf(job: FioJobFigures, op: MeasuredOp, section: Span, staggerMs: number): Span | undefined {
  const hasPass = (job['job options'].verify_pass ?? 'none') !== 'none' && job.read.total_ios > 0
  const runtimeMs = job[op === 'read' || op === 'trim' ? op : 'write'].runtime
  if (!hasPass || runtimeMs === 0) return undefined

  const ms = Math.min(section.ms, runtimeMs + staggerMs)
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

/** Warns of percentiles that are cut off, engines that move no data, and jobs that ended in their ramp time. Ignore null entries. */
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

/** One counter of a reading's coarse histogram covers this many of a full one. */
const COARSE_WIDTH = 8

function readingOf(job: FioJobFigures): CounterReading {
  const groups = emptyReading()
  for (const { op, count, bytes, latency } of opsOf(job)) {
    const group = groups[GROUPS.indexOf(OPERATIONS[op].group)]
    if (group === undefined) continue
    group.ops += count
    group.bytes += bytes
    group.ns += latency.mean * latency.N
    for (const [ns, times] of Object.entries(latency.bins)) {
      const at = Math.floor(histogramIndex(Math.min(Number(ns), HISTOGRAM_MAX_NS)) / COARSE_WIDTH)
      group.counts[at] = (group.counts[at] ?? 0) + times
    }
  }
  return groups
}

/** A report without new operations gets no sample if it comes this soon after the one before, as fio's last report does. */
const SHORT_SECONDS = 0.4

/** Measured time of a job so far, in seconds. fio records no latencies during a ramp time. */
function measuredSeconds(job: FioJobFigures): number {
  const measured = TRANSFERS.filter((op) => job[op].lat_ns.N > 0)
  return Math.max(0, ...measured.map((op) => job[op].runtime)) / 1000
}

/** Makes a sample for the timeline from the difference between two reports. fio's counters only grow, but restart after a ramp time. */
export class FioSamples {
  #before: readonly CounterReading[] = []
  #second = 0
  #errors = 0
  /** Positions of jobs whose ramp time is over. */
  readonly #ramped = new Set<number>()

  /** Returns the sample since the previous report, or null: see SHORT_SECONDS. `second`: time since the start of the stage. */
  next(document: FioDocument, second: number): PerfSample | null {
    const sum = emptyReading()
    const readings = document.jobs.map(readingOf)
    let warm = false
    for (const [at, job] of document.jobs.entries()) {
      const [now, before] = [readings[at], this.#before[at]]
      if (now === undefined) continue
      const isRamping = hasRamp(job) && !this.#ramped.has(at)
      const secondsAfterRamp = isRamping ? measuredSeconds(job) : 0
      if (secondsAfterRamp > 0) {
        // The ramp time has just ended, and fio has reset its counters. They are scaled up to the whole interval: times 4 after 0.25 of 1 s.
        const scale = Math.max(1, (second - this.#second) / secondsAfterRamp)
        this.#ramped.add(at)
        addReading(sum, now, scale)
      } else {
        // Adds `now` minus `before`.
        addReading(sum, now, 1)
        if (before !== undefined) addReading(sum, before, -1)
      }
      warm ||= isRamping
    }
    const { errors } = totalsOf(document)
    const interval = intervalOf([{ name: '', groups: sum, errors: Math.max(0, errors - this.#errors) }])
    this.#before = readings
    this.#errors = errors
    if (interval.ops === 0 && interval.errors === 0 && second - this.#second < SHORT_SECONDS) return null
    this.#second = second
    return { second: Math.round(second * 10_000) / 10_000, ...interval, warm, cpu: null }
  }
}
