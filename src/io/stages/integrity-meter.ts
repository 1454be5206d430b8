/** Measures the operations of an integrity stage, which run on the main thread, with the counters that lanes use. */

import { newBoard, newCounts, OPS, openBoard, Recorder } from '../lanes/board.ts'
import { ErrorCounter, joinErrors, joinFailures } from '../lanes/errors.ts'
import { diagnostic, withDiagnostics } from '../shared/diagnostics.ts'
import { PROGRESS_INTERVAL_MS } from '../shared/limits.ts'
import type { Activity } from '../shared/pauses.ts'
import { plainResult } from '../shared/result.ts'
import { StallMeter } from '../shared/stalls.ts'
import type { RunOptions, StageResult } from '../shared/types.ts'
import { ObjectRef } from '../stores/types.ts'
import { now } from '../system/clock.ts'
import { collectStats, latenciesOf, totalsOf } from './gauge.ts'
import { PauseWatch } from './pause-watch.ts'
import { IntervalGauge, PerfLog } from './samples.ts'

type Op = 'read' | 'write'

/** Boards count whole objects as gets and puts. Results call them reads and writes on every kind of storage. */
const ON_BOARD = { read: OPS.indexOf('get'), write: OPS.indexOf('put') } as const
const SLOTS = 2

const renamed = <T extends { readonly op: string }>(one: T): T => ({ ...one, op: one.op === 'get' ? 'read' : 'write' })

export interface MeterOptions extends Pick<RunOptions, 'onProgress'> {
  readonly startedAt: number
  readonly folder: string
  readonly size: number
  readonly lanes: number
  readonly agents: number
  /** 0..1. */
  readonly done: () => number
}

export class IntegrityMeter {
  readonly #options: MeterOptions
  readonly #board = openBoard({ board: newBoard(SLOTS), counts: newCounts(SLOTS) }, SLOTS)
  readonly #recorder = new Recorder(this.#board, SLOTS)
  readonly #gauge = new IntervalGauge([this.#board])
  readonly #errors = new ErrorCounter(() => {})
  readonly #counts = { read: { succeeded: 0, failed: 0 }, write: { succeeded: 0, failed: 0 } }
  readonly #running = new Set<{ readonly ops: readonly Op[]; readonly since: number }>()
  readonly #perf: PerfLog
  readonly #pauses: PauseWatch
  readonly #stalls: StallMeter
  readonly #timer: ReturnType<typeof setInterval>
  #reportedAt: number
  #sampler: ReturnType<typeof setTimeout> | undefined

  /** Reports progress until `finish`. */
  constructor(options: MeterOptions) {
    const { startedAt, agents } = options
    this.#options = options
    this.#perf = new PerfLog([this.#board], { agents, intervalSeconds: 1, warmupSeconds: 0 })
    this.#pauses = new PauseWatch(startedAt, () => [this.#activityOf('write'), this.#activityOf('read')])
    this.#stalls = new StallMeter(startedAt)
    this.#reportedAt = startedAt
    this.#timer = setInterval(() => this.#report(), PROGRESS_INTERVAL_MS)
    this.#sampleAt(1)
  }

  #sampleAt(due: number): void {
    const second = (): number => (now() - this.#options.startedAt) / 1000
    const sample = (): void => {
      // Timers may fire a little early.
      const at = Math.max(due, second())
      this.#perf.tick(at)
      this.#sampleAt(this.#perf.next(at))
    }
    this.#sampler = setTimeout(sample, Math.max(0, due - second()) * 1000)
  }

  /** A `check` is a read. While it hangs or fails, so does the write that waits for it. */
  readonly measure = async <T>(kind: Op | 'check', name: string, perform: () => Promise<T>): Promise<T> => {
    const { size, folder } = this.#options
    const op = kind === 'write' ? 'write' : 'read'
    const running = { ops: kind === 'check' ? (['read', 'write'] as const) : [kind], since: now() }
    this.#running.add(running)
    try {
      const answer = await perform()
      this.#counts[op].succeeded++
      this.#recorder.success(ON_BOARD[op], size, (now() - running.since) * 1e6)
      return answer
    } catch (error) {
      for (const one of running.ops) this.#counts[one].failed++
      this.#recorder.failure(ON_BOARD[op], size)
      this.#errors.add(op, error, { describe: () => folder + name }, new ObjectRef())
      throw error
    } finally {
      this.#running.delete(running)
    }
  }

  #activityOf(op: Op): Activity {
    const starts = [...this.#running].flatMap(({ ops, since }) => (ops.includes(op) ? since : []))
    const oldestAt = starts.length === 0 ? 0 : Math.min(...starts)
    return { op, ...this.#counts[op], bytes: 0, waiting: starts.length, oldestAt }
  }

  #report(): void {
    const { startedAt, onProgress, done } = this.#options
    const at = now()
    const [seconds, elapsed] = [(at - startedAt) / 1000, (at - this.#reportedAt) / 1000]
    this.#reportedAt = at
    this.#stalls.tick(at)
    const { ops, bytes, p99Ns } = this.#gauge.take()
    onProgress?.({
      seconds,
      ...totalsOf([this.#board]),
      opsPerSecond: ops / elapsed,
      bytesPerSecond: bytes / elapsed,
      p99Ns,
      done: done(),
      failure: joinFailures([this.#errors.totals()])[0]?.reason ?? '',
      latencies: latenciesOf([this.#board]).map(renamed),
      waiting: this.#pauses.waiting(),
    })
  }

  finish(): StageResult {
    clearInterval(this.#timer)
    clearTimeout(this.#sampler)
    const { startedAt, lanes } = this.#options
    const endedAt = now()
    this.#stalls.tick(endedAt)
    const plain = plainResult({ startedAt, endedAt })
    const errors = [this.#errors.totals()]
    const stalledMs = this.#stalls.totalMs
    const result = {
      ...plain,
      stats: collectStats([this.#board]).map(renamed),
      perf: this.#perf.finish(plain.seconds),
      measuring: { ...plain.measuring, lanes, stalledMs },
      errorSamples: joinErrors(errors),
      failures: joinFailures(errors),
      pauses: this.#pauses.finish(),
    }
    const seconds = Number((stalledMs / 1000).toFixed(1))
    return withDiagnostics(result, [stalledMs > 0 ? diagnostic('STALLED', { seconds }) : null])
  }
}
