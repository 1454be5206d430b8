/** One lane of a workload. Until the time is up, it chooses an op by weight and an object, and records what came of it. */

import { diagnostic } from '../shared/diagnostics.ts'
import { codeOf, describeOpError, IoError } from '../shared/errors.ts'
import type { ExecuteWork } from '../shared/types.ts'
import type { Operation, Purpose } from '../stores/operation.ts'
import { Accelerators } from './accelerators.ts'
import { buildActions, type LaneAction } from './actions.ts'
import { CONTROL, type Ended, HEAD, OPS } from './board.ts'
import { ErrorLimits } from './error-limits.ts'
import {
  endLane,
  forEachDeleted,
  isStopped,
  type LaneContext,
  logOperation,
  type Next,
  recordFailure,
  type Script,
} from './lane.ts'
import { Pacer } from './pacer.ts'
import { ReplayScript } from './replay.ts'
import { retryPause } from './retries.ts'

const GET = OPS.indexOf('get')
const PUT = OPS.indexOf('put')
const DELETE = OPS.indexOf('delete')

/** No operation of a series takes longer, see native/lanes.c. */
const SERIES_LATENCY_MAX_MS = 2000

/** An operation that ends this long after the stage's time is worth a note: ms, and a share of that time. */
const LATE_MS_MIN = 1000
const LATE_SHARE_MIN = 0.1

export class ExecuteLane implements Script {
  readonly #lane: LaneContext
  readonly #work: ExecuteWork
  readonly #actions: LaneAction[]
  /** Null if operations are chosen by weight. */
  readonly #replay: ReplayScript | null
  readonly #accelerators: Accelerators | null
  /** Something waits for several operations together, so a lane must not take one that another lane could begin sooner. */
  readonly #takesOne: boolean
  #weights = 0
  /** An operation that was chosen and waits for other lanes. */
  #held: LaneAction | null = null
  #pacer: { next(op: Operation): number } | null = null
  #limits: ErrorLimits | null = null
  #measuredFrom = Number.NaN
  #deadline = Number.NaN
  #isMeasuring = false
  /** Whether there is only one kind of operation, without anything that has to be decided or noted for each of them. */
  #isEven = false
  /** When the last chosen operation should start, and when the last finished one ended. */
  #lastStart = 0
  #lastEnd = 0
  /** The part (0..1) of the last operation that was after the stage's time. */
  #lateShare = 0
  resumeAt = 0
  readonly wait = null

  constructor(lane: LaneContext, work: ExecuteWork) {
    this.#lane = lane
    this.#work = work
    const { replay, accelerators } = lane.job
    const { pace } = work
    this.#accelerators = accelerators === null || pace === undefined ? null : new Accelerators(accelerators, pace, work)
    this.#replay = replay === null ? null : new ReplayScript(lane, replay, work)
    this.#takesOne = this.#accelerators !== null || this.#replay?.isScripted === true
    this.#actions = this.#replay === null ? buildActions(lane, work) : [...this.#replay.actions]
    this.#weigh()
  }

  begin(): void {
    const { timing, control } = this.#lane
    const { warmupMs, durationMs, errorLimits } = this.#work
    this.#measuredFrom = timing.startAt + warmupMs
    this.#deadline = durationMs === null ? Number.POSITIVE_INFINITY : this.#measuredFrom + durationMs
    this.#pacer = this.#createPacer()
    this.#isEven =
      this.#actions.length === 1 &&
      this.#replay === null &&
      this.#accelerators === null &&
      this.#pacer === null &&
      this.#work.opsMax === null &&
      this.#lane.endpoints === null &&
      this.#work.opTimeoutMs >= SERIES_LATENCY_MAX_MS
    this.#limits = errorLimits == null ? null : new ErrorLimits(errorLimits, control, timing.startAt)
  }

  #createPacer(): { next(op: Operation): number } | null {
    const { job, seat, timing, random } = this.#lane
    const { opsPerSecond, arrivals } = this.#work.rate
    if (opsPerSecond === null) return null
    if (this.#replay !== null) return this.#replay
    return new Pacer({ opsPerSecond, arrivals }, job.lanes, seat.index / job.lanes, timing.startAt, random)
  }

  #weigh(): void {
    this.#weights = this.#actions.reduce((sum, { weight }) => sum + weight, 0)
  }

  #chooseAction(op: Operation): LaneAction | undefined {
    if (this.#replay !== null) return this.#replay.take(op)
    const actions = this.#actions
    if (actions.length === 1) return actions[0]
    let left = this.#lane.random.fraction() * this.#weights
    for (const action of actions) {
      left -= action.weight
      if (left < 0) return action
    }
    return actions[actions.length - 1]
  }

  next(op: Operation, isAlone: boolean): Next {
    if (this.#takesOne && !isAlone) return 'later'
    const action = this.#held ?? this.#choose(op)
    if (action === null) return 'over'
    const { gate } = action
    if (gate !== null && !((isAlone || gate.isAhead) && gate.tryEnter(op))) {
      this.#held = action
      return 'later'
    }
    if (this.#accelerators !== null && !this.#enterStep(this.#accelerators, op)) {
      gate?.leave(op)
      this.#held = action
      return 'later'
    }
    this.#held = null
    return 'ready'
  }

  #enterStep(accelerators: Accelerators, op: Operation): boolean {
    const sample = accelerators.take()
    if (sample === null) return false
    op.turn = sample.step
    op.startAt = this.#lane.timing.startAt + sample.at
    return true
  }

  #choose(op: Operation): LaneAction | null {
    const { opsMax } = this.#work
    const { control } = this.#lane
    for (;;) {
      if (opsMax !== null && Atomics.add(control, CONTROL.TAKEN, 1) >= opsMax) break
      const action = this.#chooseAction(op)
      if (action === undefined) break
      op.renew()
      if (!this.#isEven) op.seriesMax = 0
      if (action.next(op)) {
        if (this.#pacer !== null) {
          op.startAt = this.#pacer.next(op)
          this.#lastStart = op.startAt
          if (op.startAt >= this.#measuredFrom && op.startAt < this.#deadline) this.#lane.recorder.add(HEAD.PLANNED, 1)
        }
        return action
      }
      if (opsMax !== null) Atomics.sub(control, CONTROL.TAKEN, 1)
      if (this.#work.isEpoch === true) break
      if (!action.refills) this.#exhaust(action)
      else if (isStopped(this.#lane)) break
    }
    return null
  }

  drop(op: Operation): void {
    op.action?.gate?.leave(op)
    if (this.#work.opsMax !== null) Atomics.sub(this.#lane.control, CONTROL.TAKEN, 1)
  }

  endSeries(op: Operation, ended: Ended): void {
    const { recorder } = this.#lane
    const { action, begunAt, endedAt, ref, range, size } = op
    if (action === null) throw new TypeError('An operation without an action has ended')
    this.#lastEnd = endedAt
    const got = range > 0 ? Math.min(range, ref.size) : ref.size
    const bytes = action.op === GET ? got : action.op === PUT ? size : 0
    if (begunAt >= this.#measuredFrom) {
      recorder.successes(action.op, bytes, ended)
      if (op.verifies) recorder.verified(ended.count, ended.count * bytes)
    } else {
      recorder.warmSeries(action.op, bytes, ended)
      this.#delayMeasuring(op)
    }
    if (action.op === DELETE) recorder.add(HEAD.DELETED, ended.count)
  }

  end(op: Operation): number {
    const { recorder } = this.#lane
    const { action, begunAt, endedAt } = op
    if (action === null) throw new TypeError('An operation without an action has ended')
    const isPaced = this.#pacer !== null
    if (op.attempt > 1 && !op.isCalledOff) recorder.add(HEAD.REPEATED, 1)
    else if (isPaced && !op.isCalledOff) this.#noteDelay(op)
    this.#lastEnd = endedAt
    const from = isPaced ? op.startAt : begunAt
    if (op.error === undefined && endedAt - begunAt > this.#work.opTimeoutMs) {
      op.error = timedOut(endedAt - begunAt, this.#work.opTimeoutMs)
    }
    const again = op.error === undefined ? 0 : this.#repeatAt(op)
    if (again > 0) return again
    if (endedAt > this.#deadline && begunAt >= this.#measuredFrom && !isStopped(this.#lane)) this.#noteLate(op, action)
    if (op.step === 'bulk') this.#recordEach(op, action, from)
    else this.#record(op, action, from)
    this.#accelerators?.arrive(op.turn, endedAt - this.#lane.timing.startAt)
    action.gate?.leave(op)
    return 0
  }

  #recordEach(op: Operation, action: Purpose, from: number): void {
    forEachDeleted(op, () => this.#record(op, action, from))
  }

  /** `from`: when its latency begins. */
  #record(op: Operation, action: Purpose, from: number): void {
    const { recorder, endpoints, firstBytes } = this.#lane
    const { begunAt, endedAt } = op
    if (op.error !== undefined) this.#fail(op, action)
    else {
      const bytes = action.op === GET || action.op === PUT ? op.answer : 0
      if (begunAt >= this.#measuredFrom) {
        recorder.success(action.op, bytes, (endedAt - from) * 1e6)
        if (op.verifies) recorder.verified(1, bytes)
        endpoints?.success(op.at, bytes, endedAt - from)
        firstBytes?.add(op)
      } else {
        recorder.warm(action.op, bytes, (endedAt - from) * 1e6)
        this.#delayMeasuring(op)
      }
      if (action.op === DELETE) recorder.add(HEAD.DELETED, 1)
      this.#replay?.noteSuccess(op)
    }
    logOperation(this.#lane, op, action.name, from, begunAt < this.#measuredFrom)
    if (this.#limits !== null && op.error !== undefined && !isStopped(this.#lane)) this.#heed(this.#limits, op, action)
  }

  /** At a fixed rate: how late the operation has begun, and when the lane began to measure. */
  #noteDelay({ startAt, begunAt }: Operation): void {
    const { recorder, timing } = this.#lane
    recorder.raise(HEAD.LAG_MS, begunAt - startAt)
    if (this.#isMeasuring || begunAt < this.#measuredFrom) return
    this.#isMeasuring = true
    // If the lane has waited for this start, an operation of the warm-up hasn't delayed it.
    if (startAt >= this.#lastEnd) recorder.set(HEAD.MEASURED_AT, this.#measuredFrom + timing.toEngineClock)
  }

  /** After an operation of the warm-up: it isn't counted, so the lane's measured time can't begin before its end. */
  #delayMeasuring({ endedAt }: Operation): void {
    const { recorder, timing } = this.#lane
    recorder.set(HEAD.MEASURED_AT, Math.max(endedAt, this.#measuredFrom) + timing.toEngineClock)
  }

  #noteLate({ begunAt, endedAt }: Operation, { op }: Purpose): void {
    const { recorder } = this.#lane
    this.#lateShare = (endedAt - this.#deadline) / (endedAt - begunAt)
    const stageMs = this.#deadline - this.#measuredFrom
    if (endedAt - this.#deadline < Math.max(LATE_MS_MIN, LATE_SHARE_MIN * stageMs)) return
    recorder.set(HEAD.LATE_MS, endedAt - begunAt)
    recorder.set(HEAD.LATE_OP, op)
  }

  #fail(op: Operation, { op: index, name }: Purpose): void {
    op.answer = 0
    const measured = op.begunAt >= this.#measuredFrom
    if (!measured) this.#delayMeasuring(op)
    else if (codeOf(op.error) !== 'CANCELLED') this.#lane.endpoints?.failure(op.at)
    const failed = { op: index, name, bytes: index === GET ? op.ref.size : 0, measured }
    recordFailure(this.#lane, failed, op.error, op.at, op.ref)
  }

  /** After an error: ends the stage if there were too many, or lets the lane pause. */
  #heed(limits: ErrorLimits, op: Operation, { name }: Purpose): void {
    const pauseMs = limits.count(op.endedAt)
    if (pauseMs !== 'stop') {
      this.resumeAt = op.endedAt + pauseMs
      return
    }
    const message = describeOpError(name, op.at.describe(op.ref), op.error)
    const reason = `Stopped after ${this.#work.errorLimits?.total} errors (max_total_errors). The last one: ${message}`
    this.#lane.fail('TOO_MANY_ERRORS', reason, true)
  }

  /** When to repeat a failed operation; 0 if there are no more attempts, or if there is no time for one. */
  #repeatAt(op: Operation): number {
    const { retries, opTimeoutMs } = this.#work
    if (retries == null || op.isCalledOff || isStopped(this.#lane)) return 0
    const pause = retryPause(retries, op.attempt, this.#lane.random)
    const at = op.endedAt + (pause ?? 0)
    if (pause === null || at >= Math.min(this.#deadline, op.begunAt + opTimeoutMs)) return 0
    return at
  }

  #exhaust(action: LaneAction): void {
    this.#actions.splice(this.#actions.indexOf(action), 1)
    this.#weigh()
    this.#lane.warn(diagnostic('OBJECTS_RAN_OUT', { op: action.name }))
  }

  finish(at: number): void {
    const { recorder, timing } = this.#lane
    // Such a lane may have waited long for its first operation.
    if (this.#takesOne) recorder.set(HEAD.MEASURED_AT, this.#measuredFrom + timing.toEngineClock)
    // A lane that was too slow has never chosen its last operations.
    if (this.#pacer instanceof Pacer && at >= this.#deadline) {
      recorder.add(HEAD.PLANNED, this.#pacer.countUntil(this.#deadline))
    }
    if (at >= this.#deadline || isStopped(this.#lane)) {
      // At a fixed rate, the lane may have waited for its next start, which would be after the end.
      const isWaiting = this.#pacer !== null && !isStopped(this.#lane) && this.#lastStart >= this.#deadline
      const isCut = this.#lateShare > 0 && !isWaiting
      if (isCut) recorder.set(HEAD.LATE_SHARE, this.#lateShare)
      recorder.set(HEAD.MEASURED_UNTIL, (isWaiting || isCut ? this.#deadline : at) + timing.toEngineClock)
    }
    endLane(this.#lane, at)
  }

  get deadline(): number {
    return this.#deadline
  }

  get measuredFrom(): number {
    return this.#measuredFrom
  }
}

/** `ms`: without waiting for the intended start, which isn't the storage's fault. */
function timedOut(ms: number, allowedMs: number): IoError {
  return new IoError('TIMED_OUT', `took ${Math.round(ms)} ms, the limit is ${allowedMs} ms`)
}
