/** Times reads and writes that run on the main thread, with the counters that lanes use. It reports progress, and builds the stage's result. */

import { IoError } from '../../../shared/io-errors.ts'
import { localPath } from '../../../shared/schemes.ts'
import { resolveWithoutServers } from '../../../shared/system/paths.ts'
import { OPS } from '../../../work/operations.ts'
import type { AgentCause } from '../../../work/results/causes.ts'
import { editionBits, withSoFar } from '../../../work/results/editions.ts'
import { coarsenedShare } from '../../../work/results/histogram.ts'
import type { Activity } from '../../../work/results/pauses.ts'
import { failResult } from '../../../work/results/result.ts'
import { HUNG_MS_MIN, PAUSE_MS_MIN } from '../../../work/results/spans.ts'
import type { StageResult } from '../../../work/types.ts'
import { HEAD, newBoard, newCounts, openBoard } from '../../lanes/counters/board.ts'
import { ErrorCounter } from '../../lanes/counters/error-counts.ts'
import { Recorder } from '../../lanes/counters/recorder.ts'
import { isUnanswered } from '../../lanes/lane.ts'
import { ObjectRef } from '../../stores/types.ts'
import { resultSince } from '../../system/begin.ts'
import { now } from '../../system/clock.ts'
import { waitWarning } from './backlog.ts'
import { devicesOf } from './devices.ts'
import { collectStats, inFlightOf, totalsOf, type Waiting, withWaiting } from './gauge.ts'
import type { Target } from './host.ts'
import { type Reporting, StageMeter } from './meter.ts'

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
  /** Where the calls go. */
  readonly uris?: readonly string[]
  /** A call that fails after this long had no answer, whatever its error says. */
  readonly timeoutMs?: number
  /** 0..1. Null if that is unknown. */
  readonly done: (seconds: number) => number | null
}

/** These stages test servers that may hang, so this thread must not touch their mounts. */
function targetOf(uris: readonly string[]): Target {
  const paths = uris.flatMap((uri) => localPath(uri) ?? [])
  return { devices: paths.length === uris.length ? devicesOf(paths, resolveWithoutServers) : null }
}

/** The answer of a call that shows neither that the storage works nor that it fails. */
export const UNCOUNTED: unique symbol = Symbol('uncounted')

/** Takes time that a call spent on the agent's own work, such as making contents, out of the call's latency. */
export type LeaveOut = (ms: number) => void

/** Timers may fire this much too early, ms. */
const EARLY_MS = 2

/** Something that is being waited for. */
interface Running {
  /** What it counts as. Missing if it isn't a call to the storage. */
  readonly call?: Op
  /** The kinds of operations that it holds up. */
  readonly ops: readonly Op[]
  readonly since: number
  /** At a fixed rate: how long it had waited for a free lane before that. Its latency includes this, and no pause does. */
  readonly waitedMs?: number
  /** It began after the load, for example to finish a round. */
  readonly isAfterLoad?: boolean
}

export class CallMeter {
  /** Progress tells commands that the load has begun, so there is none before that. */
  isReporting = true
  readonly #options: MeterOptions
  readonly #board = openBoard({ board: newBoard(SLOTS), counts: newCounts(SLOTS) }, SLOTS)
  readonly #recorder = new Recorder(this.#board, SLOTS)
  readonly #errors = new ErrorCounter(() => {})
  readonly #counts = { read: { succeeded: 0, failed: 0 }, write: { succeeded: 0, failed: 0, heldUp: 0 } }
  readonly #running = new Set<Running>()
  readonly #succeededAt = { read: 0, write: 0 }
  /** The time and the successes of the load. Null until `endLoad`. */
  #endedLoad: { readonly seconds: number; readonly ops: number } | null = null
  #meter: StageMeter
  #startedAt: number

  /** Reports progress until `finish`. */
  constructor(options: MeterOptions) {
    this.#options = options
    this.#startedAt = options.startedAt
    this.#meter = this.#start()
  }

  /** Samples, pauses and the result count from here. */
  get startedAt(): number {
    return this.#startedAt
  }

  /** The age of the oldest operation that has no answer yet. */
  get waitingMs(): number {
    return Math.max(0, ...[...this.#running].map(({ since }) => now() - since))
  }

  /** Counts from now. Failed operations stay counted. */
  restart(): void {
    this.#meter.stop()
    this.#startedAt = now()
    this.#meter = this.#start()
  }

  /** Notes that no operation begins from now on. One that hung while others succeeded stays an outage, and starts no pause. */
  endLoad(): void {
    this.#endedLoad ??= { seconds: (now() - this.#startedAt) / 1000, ops: totalsOf([this.#board]).ops }
  }

  get #isOver(): boolean {
    return this.#endedLoad !== null
  }

  /**
   * Lanes that wait for one slow last answer don't lower the rate, as in `measuredSeconds` of gauge.ts. If 1,000 operations succeed in a
   * load of 10 s, and 4 more up to 2 s later, the measured time is 10.04 s instead of 12 s.
   */
  #measuredSeconds(wholeSeconds: number): number {
    if (this.#endedLoad === null || this.#endedLoad.ops === 0) return wholeSeconds
    return Math.min(wholeSeconds, (this.#endedLoad.seconds * totalsOf([this.#board]).ops) / this.#endedLoad.ops)
  }

  #start(): StageMeter {
    const { agents, done, onProgress } = this.#options
    const startedAt = this.#startedAt
    const meter = new StageMeter({
      boards: [this.#board],
      target: targetOf(this.#options.uris ?? []),
      agents,
      intervalSeconds: 1,
      warmupSeconds: 0,
      errors: () => [this.#errors.totals()],
      done,
      activity: () => [this.#activityOf('write'), this.#activityOf('read')],
    })
    meter.start(startedAt, {
      ...this.#options,
      onProgress: (progress) => {
        if (this.isReporting) onProgress?.({ ...progress, latencies: progress.latencies?.map(renamed) })
      },
    })
    return meter
  }

  /**
   * Runs `perform`, and counts its latency or its failure. `waitedMs`: its wait for a free lane, which its latency includes. Beside `read`
   * and `write`, there are two special kinds:
   *
   * - `check`: a read that a write waits for. While it hangs or fails, that write counts as hanging or failing too.
   * - `cold`: a write whose success is in neither the rate nor the latencies.
   */
  readonly measure = async <T>(
    kind: Op | 'check' | 'cold',
    name: string,
    perform: (leaveOut: LeaveOut) => Promise<T>,
    folder: string,
    waitedMs = 0,
  ): Promise<T> => {
    const { size, timeoutMs = Number.POSITIVE_INFINITY } = this.#options
    const op: Op = kind === 'write' || kind === 'cold' ? 'write' : 'read'
    const ops: Op[] = kind === 'check' ? ['read', 'write'] : [op]
    const running = { call: op, ops, since: now(), waitedMs, isAfterLoad: this.#isOver }
    if (kind !== 'cold') this.#noteWait(waitedMs)
    this.#running.add(running)
    let ownMs = 0
    try {
      const answer = await perform((ms) => {
        ownMs += ms
      })
      if (answer === UNCOUNTED) return answer
      this.#counts[op].succeeded++
      if (!this.#isOver) this.#succeededAt[op] = now()
      const bytes = op === 'read' && answer === null ? 0 : size
      const ms = Math.max(0, now() - running.since - ownMs)
      if (kind !== 'cold') this.#recorder.success(ON_BOARD[op], bytes, (waitedMs + ms) * 1e6)
      return answer
    } catch (error) {
      for (const one of running.ops) this.#counts[one].failed++
      if (kind === 'check') this.#counts.write.heldUp++
      this.#recorder.failure(ON_BOARD[op], size)
      const ms = now() - running.since
      const hadNoAnswer = isUnanswered(error) || ms >= timeoutMs - EARLY_MS
      if (hadNoAnswer) this.#recorder.unanswered(ON_BOARD[op], size, (waitedMs + ms) * 1e6)
      this.#errors.add(op, error, { describe: () => folder + name }, new ObjectRef())
      throw error
    } finally {
      this.#running.delete(running)
    }
  }

  #noteWait(waitedMs: number): void {
    this.#recorder.add(HEAD.PLANNED, 1)
    if (waitedMs === 0) return
    this.#recorder.add(HEAD.QUEUED, 1)
    this.#recorder.add(HEAD.QUEUED_MS, waitedMs)
    this.#recorder.raise(HEAD.LAG_MS, waitedMs)
  }

  get waitWarning(): AgentCause | null {
    return waitWarning([this.#board])
  }

  /** Waits for `needed`, and counts writes as waiting until it has settled. */
  async beforeWrites<T>(needed: Promise<T>): Promise<T> {
    const running = { ops: ['write'] as const, since: now() }
    this.#running.add(running)
    return await needed.finally(() => this.#running.delete(running))
  }

  /** Returns the counts of one kind of operation, from which pauses are found. */
  #activityOf(op: Op): Activity {
    // After the load, nothing else succeeds beside a slow call. So an answer after 3 s would look like a pause of the whole storage.
    const watched = [...this.#running].filter(({ isAfterLoad, since }) => !isAfterLoad || now() - since >= HUNG_MS_MIN)
    const starts = watched.flatMap(({ ops, since }) => (ops.includes(op) ? since : []))
    const oldestAt = starts.length === 0 ? 0 : Math.max(this.#startedAt, Math.min(...starts))
    // A call that hung while others still succeeded is an outage, so it must not start a pause after the load.
    const waiting = this.#isOver ? starts.filter((since) => this.#succeededAt[op] - since <= PAUSE_MS_MIN) : starts
    return { op, ...this.#counts[op], bytes: 0, waiting: waiting.length, oldestAt }
  }

  finish(): StageResult {
    return this.#meter.finish(() => this.#result(0))
  }

  /** What `finish` would give now. */
  soFar(): StageResult {
    const bits = editionBits(SLOTS)
    const inFlight = inFlightOf(this.#waiting()).map(renamed)
    return withSoFar(this.#meter.soFar(this.#result(bits)), { inFlight, roundedShare: coarsenedShare(bits) })
  }

  #waiting(): Waiting[] {
    return [...this.#running].flatMap(({ call, since, waitedMs = 0 }) =>
      call === undefined
        ? []
        : { op: call === 'read' ? ('get' as const) : ('put' as const), ms: waitedMs + now() - since },
    )
  }

  #result(bits: number): StageResult {
    const plain = resultSince(this.#startedAt)
    const measuring = { ...plain.measuring, lanes: this.#options.lanes, lagMs: this.#board.head[HEAD.LAG_MS] ?? 0 }
    return {
      ...plain,
      seconds: this.#measuredSeconds(plain.seconds),
      measuring,
      stats: withWaiting(collectStats([this.#board], bits), this.#waiting()).map(renamed),
    }
  }
}

/** Fails the result of a stage that tests nothing without writes, and says why they have failed. */
export function failForNoWrite(result: StageResult): StageResult {
  const why = result.errorSamples[0]?.message ?? 'the storage did not answer'
  return failResult(result, new IoError('NOT_WRITABLE', `No write was acknowledged, so nothing was tested: ${why}`))
}
