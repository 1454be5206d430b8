/** Reads the lanes' counters on a timer while a stage runs: for progress reports, for samples, and to find pauses, outages and stalls. */

import { PROGRESS_INTERVAL_MS, QUIET_AFTER_START_MS, READING_MS } from '../../../work/limits.ts'
import { causeOf, withCauses } from '../../../work/results/causes.ts'
import { withSoFar } from '../../../work/results/editions.ts'
import { type Failing, FailureLog } from '../../../work/results/failing.ts'
import { type Activity, PauseDetector } from '../../../work/results/pauses.ts'
import type { OpStats, RunOptions, StageResult } from '../../../work/types.ts'
import { type Board, HEAD } from '../../lanes/counters/board.ts'
import { joinErrors, joinFailures } from '../../lanes/counters/error-counts.ts'
import type { ErrorCount } from '../../lanes/jobs.ts'
import { now } from '../../system/clock.ts'
import { measureCpu } from '../../system/cpu.ts'
import { StallMeter } from '../../system/stalls.ts'
import { ByteRate } from './byte-rate.ts'
import { headSum, latenciesOf, totalsOf, unfinishedBytesOf, warmupOf } from './gauge.ts'
import { HostMeter, type Target } from './host.ts'
import { PerfLog, type PerfLogOptions } from './samples.ts'
import { engineWarnings } from './warnings.ts'

/** During a pause or a hang, readings follow more closely, to find its end. */
const CLOSE_READING_MS = 20

export type Reporting = Pick<RunOptions, 'onProgress' | 'progressIntervalMs' | 'onSample'>

export interface MeterOptions extends PerfLogOptions {
  readonly boards: readonly Board[]
  readonly target?: Target | undefined
  errors(): readonly (readonly ErrorCount[])[]
  /** The share of the stage that is done, 0..1. Null if that is unknown. */
  done(seconds: number): number | null
  /** Names that the lanes have listed so far. */
  listed?(): number
  /** Null if the stage doesn't look for pauses. */
  readonly activity: (() => readonly Activity[]) | null
}

export class StageMeter {
  readonly #options: MeterOptions
  readonly #host: HostMeter
  readonly #perf: PerfLog
  readonly #cpu = measureCpu()
  readonly #byteRate = new ByteRate()
  readonly #failures = new FailureLog()
  readonly #failuresByOp = new Map<string, FailureLog>()
  /** Has the requests that were throttled and retried. */
  readonly #throttled = new FailureLog()
  readonly #timers = new Set<NodeJS.Timeout>()
  #startAt = 0
  /** The CPU time of the load, if lanes worked on after it. */
  #cpuOfLoad: StageResult['cpu'] | null = null
  #lastReport = { seconds: 0, ops: 0, bytes: 0 }
  #stalls = new StallMeter(0)
  #pauses = new PauseDetector(0, READING_MS)

  constructor(options: MeterOptions) {
    this.#options = options
    this.#host = new HostMeter(options.target)
    this.#perf = new PerfLog(options.boards, options, this.#host)
  }

  /** Watches from `startAt` (the engine's clock, ms) until `finish`. */
  start(startAt: number, reporting: Reporting): void {
    this.#startAt = startAt
    this.#stalls = new StallMeter(startAt)
    this.#pauses = new PauseDetector(startAt, READING_MS)
    if (reporting.onSample !== undefined) this.#perf.keepAll(reporting.onSample)

    const waitMs = startAt - 1000 * this.#host.latest.atSeconds
    if (waitMs > QUIET_AFTER_START_MS) this.callAt(startAt + QUIET_AFTER_START_MS, () => this.#perf.skipWait())
    this.#keepSampling(startAt + this.#perf.next(0) * 1000)
    this.#keepReading(reporting)
  }

  /** Calls `act` at a time, unless the meter is stopped before. `act` gets the actual time. */
  callAt(at: number, act: (at: number) => void): void {
    const fire = (): void => {
      this.#timers.delete(timer)
      act(now())
    }
    // Runtimes warn about negative timeouts.
    const timer = setTimeout(fire, Math.max(0, at - now()))
    this.#timers.add(timer)
  }

  #keepSampling(dueAt: number): void {
    this.callAt(dueAt, (at) => {
      // Timers may fire a little early. If this thread was stalled, take one long sample instead of several wrong ones.
      if (at < dueAt) return this.#keepSampling(dueAt)
      if (this.#isOnlyRepeating) return

      const second = (at - this.#startAt) / 1000
      this.#perf.tick(second)
      this.#keepSampling(this.#startAt + this.#perf.next(second) * 1000)
    })
  }

  /** Looks for pauses, and reports progress. One timer serves both: waking this thread costs more than a reading. */
  #keepReading({ onProgress, progressIntervalMs = PROGRESS_INTERVAL_MS }: Reporting): void {
    const usualMs = this.#options.activity === null ? PROGRESS_INTERVAL_MS : READING_MS
    let reportAt = this.#startAt + PROGRESS_INTERVAL_MS

    const look = (at: number): void => {
      if (this.#isOnlyRepeating) {
        this.#cpuOfLoad ??= this.#readLast()
        // The other agents only wait for this one as long as it reports progress.
        this.#report(at, onProgress)
        return this.callAt(at + progressIntervalMs, look)
      }

      this.#read(at)
      if (at > reportAt - CLOSE_READING_MS / 2) {
        this.#report(at, onProgress)
        // At whole seconds, a report has the same row as the log.
        reportAt = this.#nextMultiple(at, progressIntervalMs)
      }
      this.callAt(this.#nextMultiple(at, this.#pauses.needsCloseReadings ? CLOSE_READING_MS : usualMs), look)
    }
    this.callAt(this.#startAt + usualMs, look)
  }

  /** The load is over, and lanes repeat failed operations. That time is in no figure. */
  get #isOnlyRepeating(): boolean {
    const { boards } = this.#options
    const repeats = ({ head }: Board): boolean => head[HEAD.REPEATS] === 1
    return boards.every((one) => repeats(one) || one.head[HEAD.ENDED_AT] !== 0) && boards.some(repeats)
  }

  #readLast(): StageResult['cpu'] {
    this.#read(now())
    return this.#cpu()
  }

  #read(at: number): void {
    this.#stalls.tick(at)
    this.#throttled.read(at - this.#startAt, [{ succeeded: 0, failed: headSum(this.#options.boards, HEAD.THROTTLED) }])
    const activities = this.#options.activity?.()
    if (activities === undefined) return
    this.#pauses.read(at, activities)
    this.#failures.read(at - this.#startAt, activities)
    for (const one of activities) {
      this.#failuresByOp.getOrInsertComputed(one.op, () => new FailureLog()).read(at - this.#startAt, [one])
    }
  }

  /** The next multiple of `ms` after the start, at least half of it away. Lanes update their counters just before: see lanes/counters/news.ts. */
  #nextMultiple(at: number, ms: number): number {
    return this.#startAt + (Math.round((at - this.#startAt) / ms) + 1) * ms
  }

  #report(at: number, onProgress: RunOptions['onProgress']): void {
    const { boards, errors, done } = this.#options
    const measured = totalsOf(boards)
    const warm = warmupOf(boards)
    const last = this.#lastReport
    const seconds = (at - this.#startAt) / 1000
    const ops = measured.ops + warm.ops
    const bytes = measured.bytes + warm.bytes
    const listed = this.#options.listed?.() ?? 0
    this.#lastReport = { seconds, ops, bytes }
    const unfinishedBytes = unfinishedBytesOf(boards)
    const waiting = this.#pauses.waiting()
    const row = this.#perf.recent(seconds)
    const isMoving = unfinishedBytes > 0 && waiting === undefined

    onProgress?.({
      ...this.#lastReport,
      ...(unfinishedBytes > 0 && { unfinishedBytes }),
      errors: measured.errors + warm.errors,
      opsPerSecond: (ops - last.ops) / (seconds - last.seconds),
      bytesPerSecond: this.#byteRate.read(seconds, bytes + unfinishedBytes, isMoving),
      p99Ns: row.p99Ns,
      row,
      done: done(seconds),
      ...(listed > 0 && { listed }),
      failure: joinFailures(errors())[0]?.reason ?? '',
      latencies: latenciesOf(boards),
      waiting,
      host: this.#host.recent(),
    })
  }

  stop(): void {
    for (const timer of this.#timers) clearTimeout(timer)
  }

  /** Stops watching, and adds what it has seen to the result. `build` may take a while, so it is only called then. */
  finish(build: () => StageResult): StageResult {
    this.stop()
    const cpu = this.#cpuOfLoad ?? this.#readLast()
    const built = build()
    return this.#withObservations({ ...built, cpu, perf: this.#perf.finish((built.endedAt - this.#startAt) / 1000) })
  }

  /** Adds what it has seen so far to an unfinished result, for an edition. The meter goes on as if nobody had asked. */
  soFar(built: StageResult): StageResult {
    const at = now()
    const perf = this.#perf.soFar((built.endedAt - this.#startAt) / 1000)
    const waits = (this.#options.activity?.() ?? []).map(({ oldestAt }) => at - (oldestAt || at))
    const waitingMs = Math.round(Math.max(this.#pauses.gapMs, ...waits))

    return withSoFar(this.#withObservations({ ...built, cpu: this.#cpuOfLoad ?? this.#cpu(), perf }), { waitingMs })
  }

  #withObservations(built: StageResult): StageResult {
    const { boards, errors, activity } = this.#options
    const failed = this.#failing()
    const hangs = activity === null ? null : this.#pauses.hangs(largestIn(built.stats))
    const stalls = this.#pauses.stalls()
    const throttling = this.#throttled
      .failing()
      ?.bursts.map(({ fromMs, ms, failed }) => ({ fromMs, ms, count: failed }))
    const spansLeftOut = this.#pauses.leftOut(largestIn(built.stats)) + this.#failures.joinedBursts
    const result = {
      ...built,
      measuring: { ...built.measuring, stalledMs: this.#stalls.totalMs },
      errorSamples: joinErrors(errors()),
      failures: joinFailures(errors()),
      ...(failed && { failing: failed }),
      ...(throttling && { throttling }),
      ...(spansLeftOut > 0 && { spansLeftOut }),
      ...(hangs && { pauses: this.#pauses.pauses(), partialOutages: hangs }),
      ...(stalls.length > 0 && { stalls }),
    }
    // The time in which a pause may have gone unnoticed. It is compared with the longest pause, so it keeps its milliseconds.
    const seconds = Math.round(this.#pauses.unsureMs) / 1000
    const unsure = seconds === 0 ? null : causeOf('PAUSE_UNSURE', { seconds })
    return withCauses(result, [...engineWarnings(result, headSum(boards, HEAD.THROTTLED)), unsure])
  }

  #failing(): Failing | undefined {
    const { boards } = this.#options
    const again = { succeeded: headSum(boards, HEAD.SUCCEEDED_AGAIN), failed: headSum(boards, HEAD.FAILED_AGAIN) }
    const failing = this.#failures.failing(again)
    return failing && { ...failing, byOp: [...this.#failuresByOp].flatMap(([op, log]) => log.burstsOf(op)) }
  }
}

/** Gives the bytes of the largest operations of a kind. */
function largestIn(stats: readonly OpStats[]): (op: string) => number {
  return (op) => Math.max(0, ...stats.map((one) => (one.op === op && one.count > 0 ? one.bytes / one.count : 0)))
}
