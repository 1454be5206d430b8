/** Measures the operations of an integrity stage, which run on the main thread, with the counters that lanes use. */

import { collectStats } from '../../engine/meters/gauge.ts'
import { type Reporting, StageMeter } from '../../engine/meters/meter.ts'
import { newBoard, newCounts, openBoard, Recorder } from '../../lanes/counters/board.ts'
import { ErrorCounter } from '../../lanes/counters/error-counts.ts'
import { OPS } from '../../shared/operations.ts'
import { hashText } from '../../shared/random.ts'
import { keyOf, OutageTracker } from '../../shared/results/outages.ts'
import type { Activity } from '../../shared/results/pauses.ts'
import type { StageResult } from '../../shared/types.ts'
import { ObjectRef } from '../../stores/types.ts'
import { resultSince } from '../../system/begin.ts'
import { now } from '../../system/clock.ts'

type Op = 'read' | 'write'

/** Boards count whole objects as gets and puts. Results call them reads and writes on every kind of storage. */
const ON_BOARD = { read: OPS.indexOf('get'), write: OPS.indexOf('put') } as const
/** Writes, reads, and reads that found no object. */
const SLOTS = 3

const renamed = <T extends { readonly op: string }>(one: T): T => ({ ...one, op: one.op === 'get' ? 'read' : 'write' })

export interface MeterOptions extends Reporting {
  readonly startedAt: number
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
  readonly #errors = new ErrorCounter(() => {})
  readonly #counts = { read: { succeeded: 0, failed: 0 }, write: { succeeded: 0, failed: 0 } }
  readonly #running = new Set<{ readonly ops: readonly Op[]; readonly since: number }>()
  readonly #outages = new OutageTracker((op) => this.#counts[op as Op].succeeded)
  readonly #meter: StageMeter

  /** Reports progress until `finish`. */
  constructor(options: MeterOptions) {
    const { startedAt, agents, done, onProgress } = options
    this.#options = options
    this.#meter = new StageMeter({
      boards: [this.#board],
      agents,
      intervalSeconds: 1,
      warmupSeconds: 0,
      errors: () => [this.#errors.totals()],
      done,
      failing: () => this.#outages.finish(now() - startedAt),
      activity: () => [this.#activityOf('write'), this.#activityOf('read')],
    })
    this.#meter.start(startedAt, {
      ...options,
      onProgress: (progress) => onProgress?.({ ...progress, latencies: progress.latencies?.map(renamed) }),
    })
  }

  /** A `check` is a read. While it hangs or fails, so does the write that waits for it. `cold` writes aren't part of the rate. */
  readonly measure = async <T>(
    kind: Op | 'check' | 'cold',
    name: string,
    perform: () => Promise<T>,
    folder: string,
  ): Promise<T> => {
    const { size, startedAt } = this.#options
    const op: Op = kind === 'write' || kind === 'cold' ? 'write' : 'read'
    const running = { ops: kind === 'check' ? (['read', 'write'] as const) : [op], since: now() }
    this.#running.add(running)
    try {
      const answer = await perform()
      this.#counts[op].succeeded++
      const bytes = op === 'read' && answer === null ? 0 : size
      if (kind !== 'cold') this.#recorder.success(ON_BOARD[op], bytes, (now() - running.since) * 1e6)
      if (this.#outages.isWatching) this.#outages.succeeded(keyOf(ON_BOARD[op], hashText(name)), now() - startedAt)
      return answer
    } catch (error) {
      for (const one of running.ops) this.#counts[one].failed++
      this.#recorder.failure(ON_BOARD[op], size)
      this.#errors.add(op, error, { describe: () => folder + name }, new ObjectRef())
      this.#outages.failed(op, keyOf(ON_BOARD[op], hashText(name)), running.since - startedAt, now() - startedAt)
      throw error
    } finally {
      this.#running.delete(running)
    }
  }

  /** Writes count as waiting until `needed` has settled. */
  async beforeWrites(needed: Promise<void>): Promise<void> {
    const running = { ops: ['write'] as const, since: now() }
    this.#running.add(running)
    await needed.finally(() => this.#running.delete(running))
  }

  #activityOf(op: Op): Activity {
    const starts = [...this.#running].flatMap(({ ops, since }) => (ops.includes(op) ? since : []))
    const oldestAt = starts.length === 0 ? 0 : Math.min(...starts)
    return { op, ...this.#counts[op], bytes: 0, waiting: starts.length, oldestAt }
  }

  finish(): StageResult {
    return this.#meter.finish(() => {
      const plain = resultSince(this.#options.startedAt)
      const measuring = { ...plain.measuring, lanes: this.#options.lanes }
      return { ...plain, measuring, stats: collectStats([this.#board]).map(renamed) }
    })
  }
}
