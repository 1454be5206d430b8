/** Watches the lanes of a running stage (start, progress, cancellation, lanes that hang) and builds the result. */

import { type Board, CONTROL, GIVE_UP, HEAD } from '../lanes/board.ts'
import { joinErrors, joinFailures } from '../lanes/errors.ts'
import type { ErrorCount, LaneWork } from '../lanes/jobs.ts'
import { isOwnOp, isPaced, isWorkload, urisOf } from '../lanes/lane-plan.ts'
import { epochLength } from '../lanes/workload-load.ts'
import { collectionsIn } from '../shared/collections.ts'
import { type Diagnostic, diagnostic, withDiagnostics } from '../shared/diagnostics.ts'
import { codeOf, IoError, type IoErrorCode, messageOf } from '../shared/errors.ts'
import { ABORT_GRACE_MS, PROGRESS_INTERVAL_MS, QUIET_AFTER_START_MS } from '../shared/limits.ts'
import { failResult, plainResult } from '../shared/result.ts'
import { creationShares, objectsIn } from '../shared/shares.ts'
import { StallMeter } from '../shared/stalls.ts'
import { addEndpoints, addFirstBytes } from '../shared/stats.ts'
import { deletionOf } from '../shared/subtrees.ts'
import type { EndpointTotals, FirstByte, RunOptions, StageContext, StageResult, WorkloadOp } from '../shared/types.ts'
import { now, sleep } from '../system/clock.ts'
import { clockReadNs } from '../system/clock-cost.ts'
import type { Device } from './devices.ts'
import { activityOf, collectStats, headSum, latenciesOf, loadOf, measuredSeconds, totalsOf, warmupOf } from './gauge.ts'
import { untilHanging } from './hang-watch.ts'
import { describeLate } from './late-ops.ts'
import type { Launched } from './launched.ts'
import { PauseWatch } from './pause-watch.ts'
import { IntervalGauge, PerfLog } from './samples.ts'
import { measureTraffic } from './traffic.ts'
import { engineWarnings, errorShareFault } from './warnings.ts'

/** At the end of a stage, running operations get this long in addition to their timeout, ms. */
const LATE_GRACE_MS = 1000

/** How long a thread may take to give up lanes that hang, ms. */
const GIVE_UP_MS = 200
const PLACES_NAMED_MAX = 3

interface LaneFailure {
  readonly code: string
  readonly message: string
}

export class LaneWatch {
  readonly #work: LaneWork
  readonly #context: StageContext
  readonly #launched: Launched
  readonly #boards: readonly Board[]
  readonly #diagnostics: Diagnostic[]
  /** Errors by thread. While a thread is running: the first error of each kind, by lane. */
  readonly #errors = new Map<string, readonly ErrorCount[]>()
  readonly #firstBytes: FirstByte[] = []
  readonly #endpoints: (readonly EndpointTotals[])[] = []
  readonly #gauge: IntervalGauge
  readonly #perf: PerfLog
  #failure: LaneFailure | null = null
  #given = 0
  /** Operations of an epoch or a replay. */
  #length: number | null = null
  #startSeen = false
  #startTold = false
  #stalls = new StallMeter(0)
  #pauses: PauseWatch | null = null
  readonly #devices: readonly Device[] | null
  #traffic: ReturnType<typeof measureTraffic>

  constructor(options: {
    readonly work: LaneWork
    readonly context: StageContext
    readonly launched: Launched
    readonly warnings: readonly Diagnostic[]
    /** Null if they aren't known. */
    readonly devices: readonly Device[] | null
  }) {
    this.#work = options.work
    this.#context = options.context
    this.#launched = options.launched
    this.#boards = options.launched.openBoards()
    this.#diagnostics = [...options.warnings]
    this.#devices = options.devices
    this.#traffic = measureTraffic(options.devices)
    this.#gauge = new IntervalGauge(this.#boards)
    const { work, context } = options
    const isTimed = 'perfLogIntervalMs' in work
    this.#perf = new PerfLog(this.#boards, {
      agents: context.agents.length,
      intervalSeconds: isTimed ? Math.max(100, work.perfLogIntervalMs) / 1000 : 1,
      warmupSeconds: isTimed ? work.warmupMs / 1000 : 0,
    })
  }

  async run(options: RunOptions): Promise<StageResult> {
    const launched = this.#launched
    const { signal } = options
    launched.onError = (lane, error) => {
      const key = `lane ${lane}`
      this.#errors.set(key, [...(this.#errors.get(key) ?? []), error])
    }
    const onAbort = (): void => launched.stop()
    signal.addEventListener('abort', onAbort, { once: true })
    const startAt = Math.max(options.startAt, now())
    launched.start(startAt)
    this.#stalls = new StallMeter(startAt)
    if (isWorkload(this.#work)) this.#pauses = new PauseWatch(startAt, () => activityOf(this.#boards))
    let pauses: StageResult['pauses']
    const endWatch = this.#watch(startAt, options)
    try {
      await this.#finish(startAt, signal)
    } finally {
      endWatch()
      pauses = this.#pauses?.finish()
      this.#tellStart(options, true)
      this.#stalls.tick(now())
      signal.removeEventListener('abort', onAbort)
    }
    const traffic = this.#traffic()
    const result = { ...this.#result(startAt, signal), ...(pauses === undefined ? {} : { pauses }) }
    await this.#pauseAfterPrepare(result, signal)
    return traffic === undefined ? result : { ...result, traffic }
  }

  /** Reports the start, progress every 200 ms, and samples, until the returned function is called. */
  #watch(startAt: number, options: RunOptions): () => void {
    let nextSample = startAt + this.#perf.next(0) * 1000
    const sample = (): void => {
      const at = now()
      const second = (at - startAt) / 1000
      // If this thread was stalled, take one long sample instead of several wrong ones.
      if (at >= nextSample) {
        this.#perf.tick(second)
        nextSample = startAt + this.#perf.next(second) * 1000
      }
      sampler = setTimeout(sample, until(nextSample))
    }
    // Runtimes warn about negative timeouts.
    const until = (at: number): number => Math.max(0, at - now())
    let sampler = setTimeout(sample, until(nextSample))
    const { warmupMs = 0 } = 'warmupMs' in this.#work ? this.#work : {}
    const measureAgain = (): void => {
      this.#traffic = measureTraffic(this.#devices, { since: startAt + warmupMs })
    }
    const warm = warmupMs > 0 ? setTimeout(measureAgain, until(startAt + warmupMs)) : undefined
    const teller = setTimeout(() => this.#tellStart(options), until(startAt + QUIET_AFTER_START_MS))
    let last = startAt
    const reporter = setInterval(() => {
      const at = now()
      if (at < startAt) return
      this.#tellStart(options)
      this.#stalls.tick(at)
      this.#report(at, (at - last) / 1000, startAt, options)
      last = at
    }, PROGRESS_INTERVAL_MS)
    return () => {
      clearTimeout(warm)
      clearTimeout(teller)
      clearInterval(reporter)
      clearTimeout(sampler)
    }
  }

  /** Reports the start once. Lanes send no message for it, because that would wake this thread while they need all cores. */
  #tellStart(options: RunOptions, isOver = false): void {
    const starts = this.#boards.map(({ head }) => head[HEAD.STARTED_AT] ?? 0).filter((at) => at > 0)
    if (this.#startTold || starts.length === 0) return
    // Lanes note their starts one after another, so the earliest one may be missing at the first look.
    const isCertain = isOver || this.#startSeen || starts.length === this.#boards.length
    this.#startSeen = true
    if (!isCertain) return
    this.#startTold = true
    options.onStarted?.(Math.min(...starts))
  }

  #report(at: number, elapsed: number, startAt: number, options: RunOptions): void {
    const { ops, bytes, errors } = totalsOf(this.#boards)
    const warm = warmupOf(this.#boards)
    const interval = this.#gauge.take()
    options.onProgress?.({
      seconds: (at - startAt) / 1000,
      ops: ops + warm.ops,
      bytes: bytes + warm.bytes,
      errors: errors + warm.errors,
      opsPerSecond: elapsed > 0 ? interval.ops / elapsed : 0,
      bytesPerSecond: elapsed > 0 ? interval.bytes / elapsed : 0,
      p99Ns: interval.p99Ns,
      done: this.#doneShare((at - startAt) / 1000),
      failure: joinFailures(this.#errors.values())[0]?.reason ?? '',
      latencies: latenciesOf(this.#boards),
      waiting: this.#pauses?.waiting(),
    })
  }

  #doneShare(seconds: number): number | null {
    const work = this.#work
    if (work.type === 'prepare' || work.type === 'cleanup') {
      const collections = collectionsIn(work, this.#context)
      const count =
        work.type === 'prepare'
          ? objectsIn(creationShares(work.sharing, collections, this.#context))
          : deletionOf(work.sharing, collections, this.#context).count
      const heads = [HEAD.CREATED, HEAD.EXISTED, HEAD.DELETED, HEAD.MISSING]
      const done = heads.reduce((sum, position) => sum + headSum(this.#boards, position), 0)
      return count === 0 ? 1 : Math.min(1, done / count)
    }
    const { job } = this.#launched
    if (job.replay !== null || work.isEpoch === true) {
      const { ops, errors } = totalsOf(this.#boards)
      this.#length ??= job.replay === null ? epochLength(job, work) : job.replay.own.byteLength / 4
      return this.#length === 0 ? 1 : Math.min(1, (ops + errors) / this.#length)
    }
    const { durationMs, warmupMs, opsMax } = work
    const byTime = durationMs === null ? 0 : (seconds * 1000) / (durationMs + warmupMs)
    const byOps = opsMax === null ? 0 : Atomics.load(this.#launched.control, CONTROL.TAKEN) / opsMax
    return durationMs === null && opsMax === null ? null : Math.min(1, Math.max(byTime, byOps))
  }

  /** Resolves when all lanes have ended or were abandoned. */
  async #finish(startAt: number, signal: AbortSignal): Promise<void> {
    const ended = this.#launched.done.map((done, i) => this.#collect(done, i))
    const all = Promise.all(ended).then(() => 'ended' as const)
    const patience = new AbortController()
    const late = this.#tooLate(startAt, signal, patience.signal).catch(() => 'ended' as const)
    const outcome = await Promise.race([all, late])
    patience.abort()
    if (outcome === 'late') await this.#giveUp(all)
  }

  async #collect(done: Launched['done'][number], thread: number): Promise<void> {
    try {
      const { errors, diagnostics, endpoints, firstByte, failure } = await done
      for (const key of this.#errors.keys()) {
        const lane = /^lane (\d+)$/.exec(key)?.[1]
        if (lane !== undefined && Number(lane) % this.#launched.threads.length === thread) this.#errors.delete(key)
      }
      this.#errors.set(`thread ${thread}`, errors)
      this.#diagnostics.push(...diagnostics)
      this.#endpoints.push(endpoints)
      this.#firstBytes.push(...firstByte)
      if (failure !== null) this.#failure ??= failure
    } catch (error) {
      // The lane is lost, but its results aren't. The stage has failed, so the other lanes can stop.
      this.#failure ??= { code: codeOf(error), message: messageOf(error) }
      this.#launched.stop()
    }
  }

  /** Resolves some time after a cancellation or the end of the stage, when lanes should have ended long ago. */
  async #tooLate(startAt: number, signal: AbortSignal, patience: AbortSignal): Promise<'late'> {
    const aborted = new Promise<number>((resolve) => {
      const grace = (): void => resolve(now() + ABORT_GRACE_MS)
      if (signal.aborted) grace()
      else signal.addEventListener('abort', grace, { once: true })
      patience.addEventListener('abort', () => signal.removeEventListener('abort', grace), { once: true })
    })
    const candidates = [aborted.then((at) => sleep(at - now(), patience))]
    const work = this.#work
    const { job, control } = this.#launched
    if (isWorkload(work) && work.durationMs !== null) {
      const last = startAt + work.warmupMs + work.durationMs + work.opTimeoutMs + LATE_GRACE_MS
      candidates.push(sleep(last - now(), patience))
    } else if (job.usesRows && work.opTimeoutMs !== undefined) {
      const [beats, ms] = [job.remote === null ? control : null, work.opTimeoutMs + LATE_GRACE_MS]
      candidates.push(sleep(startAt - now(), patience).then(() => untilHanging(this.#boards, beats, ms, patience)))
    }
    await Promise.race(candidates)
    return 'late'
  }

  /** Ends the stage without the lanes that hang in the kernel. Their threads end as soon as the storage answers. */
  async #giveUp(all: Promise<unknown>): Promise<void> {
    const { threads, control } = this.#launched
    for (const { head } of this.#boards) {
      if (head[HEAD.ENDED_AT] !== 0) continue
      this.#given++
      head[HEAD.ENDED_AT] = now()
    }
    if (this.#given > 0) {
      this.#diagnostics.push(diagnostic('LANES_ABANDONED', { count: this.#given }))
    }
    const places = [...new Set(urisOf(this.#work))].slice(0, PLACES_NAMED_MAX).join(', ')
    const lost = { code: 'LANE_LOST', message: `A lane hangs in an operation: the storage does not answer (${places})` }
    if (this.#given > 0) this.#failure ??= lost
    Atomics.store(control, CONTROL.STOP, GIVE_UP)
    const isOver = await Promise.race([all.then(() => true), sleep(GIVE_UP_MS).then(() => false)])
    if (isOver) return
    this.#failure ??= lost
    for (const thread of threads) thread.abandon()
  }

  #result(startAt: number, signal: AbortSignal): StageResult {
    const boards = this.#boards
    const at = (position: number): number[] => boards.map(({ head }) => head[position] ?? 0).filter((time) => time > 0)
    const endedAt = Math.max(startAt, ...at(HEAD.ENDED_AT))
    const startedAt = Math.min(endedAt, ...at(HEAD.STARTED_AT))
    const measuredAt = Math.min(endedAt, ...at(HEAD.MEASURED_AT))
    const ends = at(HEAD.ENDED_AT).map((end) => Math.max(0, end - measuredAt) / 1000)
    const seconds = measuredSeconds(boards)
    const stats = collectStats(boards).map((one) => (one.job === undefined ? one : { ...one, seconds }))
    const sum = (position: number): number => headSum(boards, position)
    const result: StageResult = {
      ...plainResult({ startedAt, endedAt }),
      seconds,
      stats,
      warmup: warmupOf(boards),
      perf: this.#perf.finish((endedAt - startAt) / 1000),
      objects: {
        created: sum(HEAD.CREATED),
        existed: sum(HEAD.EXISTED),
        deleted: sum(HEAD.DELETED),
        missing: sum(HEAD.MISSING),
      },
      repeated: sum(HEAD.REPEATED),
      measuring: {
        latencyFrom: isPaced(this.#work) ? 'intended_start' : 'start',
        threads: this.#launched.job.remote !== null || sum(HEAD.IN_RING) > 0 ? 'shared' : 'own',
        clockReadNs: clockReadNs(),
        stalledMs: this.#stalls.totalMs,
        ...loadOf(boards, seconds),
      },
      firstLaneDoneSeconds: ends.length === 0 ? 0 : Math.min(...ends),
      lastLaneDoneSeconds: ends.length === 0 ? 0 : Math.max(...ends),
      errorSamples: joinErrors(this.#errors.values()),
      failures: joinFailures(this.#errors.values()),
      ...(verifies(this.#work, this.#context)
        ? { verified: { reads: sum(HEAD.VERIFIED), bytes: sum(HEAD.VERIFIED_BYTES) } }
        : {}),
      ...(this.#firstBytes.length === 0 ? {} : { firstByte: addFirstBytes(this.#firstBytes) }),
      ...(this.#endpoints.flat().length === 0 ? {} : { endpoints: addEndpoints(this.#endpoints) }),
    }
    // Lanes plan ahead, so a stage that was cancelled has planned operations that were never due.
    const [throttled, planned] = [sum(HEAD.THROTTLED), signal.aborted ? 0 : sum(HEAD.PLANNED)]
    const paced = totalsOf(boards.filter((_, lane) => this.#launched.seats[lane]?.rate.opsPerSecond !== null))
    const found = engineWarnings(this.#work, result, throttled, planned, describeLate(boards), paced.ops + paced.errors)
    return this.#judge(withDiagnostics(result, [...this.#diagnostics, ...found]), signal)
  }

  #judge(result: StageResult, signal: AbortSignal): StageResult {
    if (signal.aborted)
      return failResult(result, new IoError('CANCELLED', `The stage was cancelled${reasonOf(signal)}`))
    const failure = this.#failure
    if (failure !== null) return failResult(result, new IoError(failure.code as IoErrorCode, failure.message))
    const { errors } = totalsOf(this.#boards)
    const [first] = result.errorSamples
    if (this.#work.type === 'prepare' && errors > 0) {
      const reason = `${errors} objects could not be created: ${first?.message ?? 'unknown reasons'}`
      return failResult(result, new IoError('PREPARE_INCOMPLETE', reason))
    }
    const tooMany = 'errorShareMax' in this.#work ? errorShareFault(result, this.#work.errorShareMax) : null
    return tooMany === null ? result : failResult(result, new IoError('TOO_MANY_ERRORS', tooMany))
  }

  /** Gives storage time to show new objects. This pause isn't included in the results. */
  async #pauseAfterPrepare(result: StageResult, signal: AbortSignal): Promise<void> {
    const work = this.#work
    if (work.type !== 'prepare' || result.status === 'failed' || result.objects.created === 0) return
    await sleep(work.postDelayMs, signal).catch(() => {})
  }
}

function verifies(work: LaneWork, context: StageContext): boolean {
  const reads = (entry: WorkloadOp): boolean => isOwnOp(entry, context) && (entry.op === 'get' || entry.op === 'read')
  return isWorkload(work) && work.verify && work.ops.some(reads)
}

function reasonOf(signal: AbortSignal): string {
  const reason = messageOf(signal.reason)
  return signal.reason instanceof DOMException || reason === '' ? '' : `: ${reason}`
}
