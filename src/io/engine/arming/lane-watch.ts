/** Starts the launched lanes of a stage, reports their progress, and builds this agent's result. */

import { IoError, type IoErrorCode, messageOf } from '../../../shared/io-errors.ts'
import { isPaced, spreadsEvenly, UNTIMED } from '../../../work/lanes/lane-plan.ts'
import { LAST_LOOK_MS, QUIET_AFTER_START_MS, READING_MS } from '../../../work/limits.ts'
import { OPS } from '../../../work/operations.ts'
import { type AgentCause, causeOf, withCauses } from '../../../work/results/causes.ts'
import { editionBits, withSoFar } from '../../../work/results/editions.ts'
import { type CpuRoom, distinctTls } from '../../../work/results/evidence.ts'
import { coarsenedShare } from '../../../work/results/histogram.ts'
import { failResult, plainResult } from '../../../work/results/result.ts'
import type { ExecuteWork, OpName, OpStats, RunOptions, StageResult } from '../../../work/types.ts'
import { type Board, CONTROL, HEAD } from '../../lanes/counters/board.ts'
import { hasLargeTransfers } from '../../lanes/huge-pages.ts'
import type { Launched } from '../../lanes/launched.ts'
import { now } from '../../system/clock.ts'
import { measureRoom } from '../../system/cpu.ts'
import type { CacheEvidenceWatch } from '../meters/cache-evidence.ts'
import type { Device } from '../meters/devices.ts'
import {
  activityOf,
  collectStats,
  headSum,
  inFlightOf,
  laneUsageOf,
  measuredSeconds,
  slotsUsed,
  stoppedAt,
  type Waiting,
  warmupOf,
  withWaiting,
} from '../meters/gauge.ts'
import type { Target } from '../meters/host.ts'
import { setupOf } from '../meters/lane-setup.ts'
import { StageMeter } from '../meters/meter.ts'
import { FactsOfThreads } from '../meters/thread-facts.ts'
import { measureTraffic } from '../meters/traffic.ts'
import { unsentOf, withUnsent } from '../meters/unsent.ts'
import { type BusyThread, cpuLimits, threadLimits } from '../meters/warnings.ts'
import { AFTER_SAMPLE_MS, cacheReading } from '../running/editor.ts'
import { LaneEnds } from './lane-ends.ts'

/** What the kind of stage says about its lanes. */
export interface WatchRules {
  /** Returns the share of the stage that is done after `seconds`, 0..1. Null if that is unknown. */
  done(seconds: number): number | null
  /** The times of a stage that measures the storage. Only then are pauses looked for. */
  readonly load?: Pick<ExecuteWork, 'warmupMs' | 'durationMs' | 'perfLogIntervalMs' | 'takesLastLook'>
  /** The operation that a lane is taken to do if its board names none. Default: put. */
  readonly usualOp?: OpName
  /** Called in the middle of the measured time, with the time that is left. */
  readonly onHalfway?: (leftMs: number) => void
  /** Adds what may have kept the load from the storage: see `watchCacheEvidence`. */
  readonly cacheEvidence?: CacheEvidenceWatch | undefined
}

export class LaneWatch {
  readonly #launched: Launched
  readonly #boards: readonly Board[]
  readonly #target: Target
  readonly #rules: WatchRules
  readonly #load: NonNullable<WatchRules['load']>
  readonly #meter: StageMeter
  readonly #facts: FactsOfThreads
  readonly #ends: LaneEnds
  /** The reported start time; null until then. The result keeps it, even if a lane that had no core later notes an earlier one. */
  #startedAt: number | null = null

  /** `devices`: null if they aren't known. */
  constructor(launched: Launched, devices: readonly Device[] | null, rules: WatchRules) {
    const { done, load } = rules
    const { boards, threads, job } = launched
    this.#launched = launched
    this.#boards = boards
    const connections = job.remote === null ? undefined : () => this.#facts.all.flatMap((facts) => facts.connections)
    this.#target = { devices, connections }
    this.#load = load ?? UNTIMED
    this.#rules = rules
    this.#facts = new FactsOfThreads(threads.length)
    this.#ends = new LaneEnds(launched, this.#facts)
    this.#meter = new StageMeter({
      boards,
      target: this.#target,
      agents: job.context.agents.length,
      intervalSeconds: Math.max(100, this.#load.perfLogIntervalMs) / 1000,
      warmupSeconds: this.#load.warmupMs / 1000,
      errors: () => this.#facts.all.map(({ errors }) => errors),
      done,
      listed: () => Atomics.load(launched.control, CONTROL.LISTED) >>> 0,
      activity: load === undefined ? null : () => activityOf(boards),
    })
  }

  /** Starts the lanes at `options.startAt`, and waits until they end or are given up. A failure or cancellation is part of the result. */
  async run(options: RunOptions): Promise<StageResult> {
    const launched = this.#launched
    const meter = this.#meter
    const { signal, draft } = options
    launched.onError = (thread, error) => {
      this.#facts.hearError(thread, error)
      if (error.class === 'wrong_data') draft?.urge()
    }
    launched.onNews = (thread, facts) => this.#facts.hear(thread, facts, now())
    const { devices, connections } = this.#target
    let readTraffic = measureTraffic(devices, { connections })
    let readRoom = measureRoom()

    const startAt = Math.max(options.startAt, now())
    launched.start(startAt)
    meter.start(startAt, options)
    this.#lookForStart(startAt + QUIET_AFTER_START_MS, options)

    const { warmupMs, durationMs, takesLastLook } = this.#load
    const measuredFrom = startAt + warmupMs
    // The counters of the host begin anew after the warm-up.
    if (warmupMs > 0) {
      meter.callAt(measuredFrom, () => {
        readTraffic = measureTraffic(devices, { since: measuredFrom, connections })
      })
    }
    // The CPUs are idle until the start, which would hide that they are saturated afterwards.
    meter.callAt(Math.max(measuredFrom, startAt + QUIET_AFTER_START_MS), () => {
      readRoom = measureRoom()
    })
    if (durationMs !== null) {
      // Lanes on files bring their counters up to date just before each reading.
      const halfwayAt = measuredFrom + Math.round(durationMs / 2 / READING_MS) * READING_MS
      meter.callAt(halfwayAt, (at) => this.#rules.onHalfway?.(measuredFrom + durationMs - at))
    }

    const evidence = (cpus: CpuRoom): Partial<StageResult> => {
      const seesThreads = this.#facts.all.every(({ busy }) => busy !== null)
      const tls = distinctTls(this.#facts.all.flatMap((facts) => facts.tls))
      return {
        room: { ...cpus, ...(seesThreads ? {} : { seesThreads }) },
        ...readTraffic(),
        ...(tls.length > 0 && { tls }),
      }
    }
    // While the lanes run, `draft` publishes editions: the result so far, in case this agent dies.
    const roomSoFar = cacheReading(() => readRoom(), measuredFrom)
    const asEdition = (result: StageResult): StageResult =>
      this.#withLimits(this.#rules.cacheEvidence?.soFar(result) ?? result)
    const soFar = (): StageResult =>
      this.#withFailure(meter.soFar({ ...this.#soFar(startAt), ...evidence(roomSoFar()) }), signal)
    draft?.show(() => asEdition(soFar()), startAt + AFTER_SAMPLE_MS)

    const lastLookMs = takesLastLook === true ? LAST_LOOK_MS : 0
    await this.#ends.wait(durationMs === null ? null : measuredFrom + durationMs + lastLookMs, options)
    this.#reportStart(options)
    const measured = meter.finish(() => ({ ...evidence(readRoom()), ...this.#result(startAt, this.#boards, 0) }))
    const result = this.#withFailure(measured, signal)
    draft?.show(() => asEdition(withSoFar(result, { isOver: true })))
    return this.#withLimits((await this.#rules.cacheEvidence?.finish(result)) ?? result)
  }

  /** Returns the result so far: what `#result` would give if all lanes were given up now. */
  #soFar(startAt: number): StageResult {
    const at = now()
    const boards = stoppedAt(this.#boards, at)
    const roundingBits = editionBits(slotsUsed(boards) + this.#facts.histograms)
    const result = this.#result(startAt, boards, roundingBits)

    // Lanes in the middle of long operations would look idle.
    const { measuring, seconds } = result
    const waiting = this.#waiting(boards, startAt, [])
    const waitedMs = waiting.reduce((sum, { ms }) => sum + ms, 0)
    const busyShare = seconds === 0 ? 0 : Math.min(1, measuring.busyShare + waitedMs / 1000 / seconds / boards.length)

    const ageMs = Math.round(Math.max(0, at - Math.max(startAt, this.#facts.knownUntil)))
    return withSoFar(
      { ...result, measuring: { ...measuring, busyShare } },
      { ageMs, inFlight: inFlightOf(waiting), roundedShare: coarsenedShare(roundingBits) },
    )
  }

  /** Adds the warnings of the lanes to a result, and warnings about threads or CPUs that have limited the load. */
  #withLimits(result: StageResult): StageResult {
    const ofThreads = this.#facts.all.flatMap(({ diagnostics }) => diagnostics)
    const limits = [...threadLimits(this.#threads, result), ...cpuLimits(result), this.#noMoreThreadsWarning()]
    return withCauses(result, [...this.#ends.warnings, ...ofThreads, ...limits])
  }

  /** Marks a result as failed if the stage was cancelled or a lane has failed. */
  #withFailure(result: StageResult, signal: AbortSignal): StageResult {
    if (signal.aborted)
      return failResult(result, new IoError('CANCELLED', `The stage was cancelled${reasonOf(signal)}`))
    const failure = this.#ends.failure ?? this.#facts.all.find((facts) => facts.failure !== null)?.failure ?? null
    return failure === null ? result : failResult(result, new IoError(failure.code as IoErrorCode, failure.message))
  }

  /** How busy each thread was: the JavaScript threads that send requests, and the threads of the C module. */
  get #threads(): BusyThread[] {
    const { lanes, threads } = this.#launched.job
    // Lanes are dealt to the threads in turn, so thread `at` has a second lane if there is a lane `at + threads`.
    const ofRequests = this.#facts.all.map(({ busy }, at) => ({ busy: busy ?? 0, isShared: at + threads < lanes }))
    const ofFiles = this.#boards
      .filter(({ head }) => head[HEAD.THREAD_BUSY] !== 0)
      .map(({ head }) => ({ busy: head[HEAD.THREAD_BUSY] ?? 0, isShared: head[HEAD.IN_RING] === 1 }))
    return [...ofRequests, ...ofFiles]
  }

  /** Returns a warning if lanes that share a thread were held up because no further thread could be started; null otherwise. */
  #noMoreThreadsWarning(): AgentCause | null {
    const count = headSum(this.#boards, HEAD.RING_HELD_UP)
    return count > 0 ? causeOf('NO_MORE_THREADS', { count }) : null
  }

  /** Looks at the boards until the start is known. Lanes send no message for it, because that would wake this thread while they need all cores. */
  #lookForStart(lookAt: number, options: RunOptions, wasSeen = false): void {
    this.#meter.callAt(lookAt, (at) => {
      // Lanes note their starts one after another, so the earliest one may be missing at the first look.
      const started = timesAt(this.#boards, HEAD.STARTED_AT).length
      if (wasSeen || started === this.#boards.length) this.#reportStart(options)
      else this.#lookForStart(at + QUIET_AFTER_START_MS, options, started > 0)
    })
  }

  /** Reports the earliest start of a lane, once. */
  #reportStart({ onStarted }: RunOptions): void {
    const starts = timesAt(this.#boards, HEAD.STARTED_AT)
    if (this.#startedAt !== null || starts.length === 0) return

    this.#startedAt = Math.min(...starts)
    onStarted?.(this.#startedAt)
  }

  /** The operations in flight when their lanes ended, with their waits in the measured time. Each gets the likeliest of `rows`. */
  #waiting(boards: readonly Board[], startAt: number, rows: readonly OpStats[]): Waiting[] {
    const { assignments, job } = this.#launched
    const entries = 'ops' in job.work ? job.work.ops : []
    const byCount = rows.toSorted((a, b) => b.count - a.count)
    const countsFromDue = isPaced(job.work)

    return boards.flatMap(({ head, loads, load: position }, lane) => {
      const [busySince = 0, until = 0] = [head[HEAD.BUSY_SINCE], head[HEAD.ENDED_AT]]
      const from = countsFromDue ? Math.min(busySince, head[HEAD.BUSY_DUE] || busySince) : busySince
      const ms = until - Math.max(from, startAt + this.#load.warmupMs)
      if (busySince === 0 || ms <= 0) return []

      const op = OPS[head[HEAD.BUSY_OP] ?? -1] ?? this.#rules.usualOp ?? 'put'
      const names = assignments[lane]?.ops.flatMap((at) => (entries[at]?.op === op ? [entries[at].name] : [])) ?? []
      const load = loads[position]
      const ofLoad = byCount.filter((row) => row.op === op && row.load === load)
      return { op, ms, load, row: ofLoad.find((row) => names.length === 0 || names.includes(row.job)) }
    })
  }

  /**
   * The measured time of a named row's lane groups; null if it has none. In an epoch, a fast drive ends long before a slow one. A row without
   * a name has the time of its load.
   */
  #secondsOfRow({ op, job: name, load }: OpStats, boards: readonly Board[]): number | null {
    if (name === undefined) {
      const ofLoad = boards.filter((board) => board.loads[board.load] === load)
      return measuredSeconds(ofLoad, this.#load.durationMs)
    }

    const { assignments, job } = this.#launched
    const entries = 'ops' in job.work ? job.work.ops : []
    const isOfRow = entries.map((entry) => entry.op === op && entry.name === name)
    if (!entries.some(({ laneGroup }, at) => isOfRow[at] && laneGroup !== undefined)) return null

    const own = boards.filter((_, lane) => assignments[lane]?.ops.some((at) => isOfRow[at]))
    return measuredSeconds(own, this.#load.durationMs)
  }

  /** Builds the result from the lanes' boards. `roundingBits`: how much an edition's histograms are rounded; see `encodeRounded`. */
  #result(startAt: number, boards: readonly Board[], roundingBits: number): StageResult {
    const counted = collectStats(boards, roundingBits)
    const isEdition = roundingBits > 0
    // Every edition has operations in flight. They must not add a row for an unknown size to a healthy load.
    const waiting = this.#waiting(boards, startAt, isEdition ? counted : [])
    const ends = timesAt(boards, HEAD.ENDED_AT)
    const endedAt = Math.max(startAt, ...ends)
    const startedAt = Math.min(endedAt, this.#startedAt ?? endedAt)
    const measuredAt = Math.min(endedAt, ...timesAt(boards, HEAD.MEASURED_AT))
    const doneSeconds = ends.map((end) => Math.max(0, end - measuredAt) / 1000)
    const seconds = measuredSeconds(boards, this.#load.durationMs)
    const all = withWaiting(counted, waiting)
    const stats = withUnsent(all, unsentOf(this.#launched, endedAt)).map((one) =>
      one.job === undefined && one.load === undefined
        ? one
        : { ...one, seconds: this.#secondsOfRow(one, boards) ?? seconds },
    )
    const sum = (position: number): number => headSum(boards, position)
    return {
      ...plainResult({ startedAt, endedAt }),
      seconds,
      stats,
      warmup: warmupOf(boards),
      objects: {
        created: sum(HEAD.CREATED),
        existed: sum(HEAD.EXISTED),
        deleted: sum(HEAD.DELETED),
        missing: sum(HEAD.MISSING),
      },
      repeated: sum(HEAD.REPEATED),
      measuring: { ...setupOf(this.#launched), stalledMs: 0, ...laneUsageOf(boards, seconds) },
      firstLaneDoneSeconds: ends.length === 0 ? 0 : Math.min(...doneSeconds),
      lastLaneDoneSeconds: Math.max(0, ...doneSeconds),
      ...this.#facts.details(roundingBits),
      ...(this.#facts.all.some((facts) => facts.hasHugeBuffers) && hasLargeTransfers(stats) && { hadHugePages: true }),
      ...(spreadsEvenly(this.#launched.job.work) && { hasEndpointsAlike: true }),
    }
  }
}

/** Returns ": " and the reason of a cancellation, or '' if none was given. */
function reasonOf(signal: AbortSignal): string {
  const reason = messageOf(signal.reason)
  return signal.reason instanceof DOMException || reason === '' ? '' : `: ${reason}`
}

/** Returns the times that lanes have noted at a position of HEAD. Lanes that have noted none yet are left out. */
function timesAt(boards: readonly Board[], position: number): number[] {
  return boards.map(({ head }) => head[position] ?? 0).filter((time) => time > 0)
}
