/** One lane of a workload. It decides what becomes of single operations, and chooses them unless the C module runs the load. */

import { codeOf, describeOpError, IoError } from '../../../shared/io-errors.ts'
import { listsNames, movesData, OPS } from '../../../work/operations.ts'
import { patienceOf, type TimeLimits } from '../../../work/progress.ts'
import { causeOf } from '../../../work/results/causes.ts'
import type { ExecuteWork } from '../../../work/types.ts'
import { wrongSizeError } from '../../lanes/compare-contents.ts'
import { take } from '../../lanes/counters/allowances.ts'
import { HEAD } from '../../lanes/counters/board.ts'
import { addToEntry } from '../../lanes/counters/entry-totals.ts'
import { noteAcknowledged, noteEndOfPuts, noteFailedPut, noteUnsentPut } from '../../lanes/counters/put-progress.ts'
import { noteFailedWrite, noteWritten } from '../../lanes/counters/write-progress.ts'
import {
  beat,
  endLane,
  forEachDeleted,
  isFinishing,
  isStopped,
  type LaneAction,
  type LaneContext,
  type LoadEnd,
  logOperation,
  type Next,
  recordFailure,
  type Script,
} from '../../lanes/lane.ts'
import { blockUntilLeased } from '../../lanes/lane-lease.ts'
import { basesOf } from '../../lanes/load/load.ts'
import { Picker } from '../../lanes/load/picker.ts'
import { FileStore } from '../../stores/file.ts'
import { Operation, type Purpose } from '../../stores/operation.ts'
import { Accelerators } from '../accelerators/pace.ts'
import { CapturedScript } from '../replay/captured/lane.ts'
import { type LogScript, ReplayScript } from '../replay/lane.ts'
import { ErrorLimits, retryPause } from './error-limits.ts'
import { LanePace } from './lane-pace.ts'
import { LastLook } from './last-look.ts'
import { buildActions } from './op-actions.ts'
import { hasWrongData, noteSuspect, originOf, ownTooLongError } from './origins.ts'

const DELETE = OPS.indexOf('delete')

/**
 * An operation that was planned for the warm-up belongs to it, even if it begins a little late: by up to this many ms, and this share of
 * the stage's time. Otherwise a lane that lags more and more would measure nothing.
 */
const WARM_LATE_MS_MAX = 250
const WARM_LATE_SHARE_MAX = 0.1

/** An operation that ends this long after the stage's time is worth a note: ms, and a share of that time. */
const LATE_MS_MIN = 1000
const LATE_SHARE_MIN = 0.1

/**
 * The lane calls `begin`, then `next` and `end` for each operation, then `last` for those after the load, and at last `finish` and `tidy`.
 * Times are by the thread's clock, ms: the warm-up lasts until `measuredFrom`, and the measured time from there to `deadline`.
 */
export class ExecuteLane implements Script {
  readonly #lane: LaneContext
  readonly #work: ExecuteWork
  /** The ops that the lane can still choose. An op leaves the list when its objects run out. */
  readonly #actions: LaneAction[]
  /** The log or script that gives the operations. Null if they are chosen by weight. */
  readonly #replay: LogScript | null
  /** The simulated accelerators that consume what the lane reads. Null if the workload has none. */
  readonly #accelerators: Accelerators | null
  /** The due times of the operations. Null without a fixed rate. */
  readonly #pace: LanePace | null
  /**
   * Whether the lane only chooses an operation after the one before has ended. An operation that has a time, or that a step or a script
   * waits for, isn't taken ahead: another lane may be free sooner.
   */
  readonly takesOne: boolean
  readonly wait = null
  heldUntil = 0
  readonly #picker: Picker
  /** The failed operations to repeat after the load. Null unless the work asks for that. */
  readonly #lastLook: LastLook | null
  /** How many operations the lane takes from its allowance at once: all versions of an object, so that none is left half done. */
  readonly #takesAtOnce: number
  /** The operations that it has taken and not begun. */
  #allowanceLeft = 0
  #totalWeight = 0
  /** An operation that was chosen and waits for other lanes. */
  #blocked: { readonly action: LaneAction; readonly op: Operation } | null = null
  /** The limits on errors. Null if there are none, and before `begin`. */
  #limits: ErrorLimits | null = null
  measuredFrom = Number.NaN
  warmUntil = Number.NaN
  deadline = Number.NaN
  /** How long the last operation of the warm-up has reached into the measured time, ms. */
  #warmOverMs = 0
  /** Whether the lane has begun to close its files. */
  #isClosed = false
  /** When the sync at the end of the load ended; 0 without one. */
  #syncedAt = 0
  /** The part (0..1) of the last operation that was after the stage's time. */
  #lateShare = 0
  resumeAt = 0

  constructor(lane: LaneContext, work: ExecuteWork) {
    this.#lane = lane
    this.#work = work
    const { logPart, accelerators } = lane.job
    const { pace } = work
    this.#accelerators = accelerators === null || pace === undefined ? null : new Accelerators(accelerators, pace, work)
    const Script = logPart?.log.calls === undefined ? ReplayScript : CapturedScript
    this.#replay = logPart === null ? null : new Script(lane, logPart, work)
    this.#pace = lane.assignment.schedule === undefined ? null : new LanePace(lane, work, this, this.#replay)
    this.takesOne = this.#isStepped || keepsOrder(lane) || this.#pace?.choosesAhead === false
    this.#picker = new Picker(lane)
    this.#lastLook = work.takesLastLook === true ? new LastLook(lane, work) : null
    this.#actions = this.#replay === null ? buildActions(lane, work, this.#picker) : [...this.#replay.actions]
    this.#sumWeights()
    const [position = -1, ...others] = lane.assignment.ops
    this.#takesAtOnce = others.length === 0 ? (work.ops[position]?.versions ?? 1) : 1
  }

  begin(): void {
    const { timing, control } = this.#lane
    const { warmupMs, durationMs, errorLimits } = this.#work
    this.measuredFrom = timing.startAt + warmupMs
    this.deadline = this.measuredFrom + (durationMs ?? Number.POSITIVE_INFINITY)
    this.warmUntil = this.measuredFrom + Math.min(WARM_LATE_MS_MAX, WARM_LATE_SHARE_MAX * (durationMs ?? 0))
    this.#limits = errorLimits == null ? null : new ErrorLimits(errorLimits, control, timing.startAt)
  }

  /** Whether accelerators or a script decide when the operations run. */
  get #isStepped(): boolean {
    return this.#accelerators !== null || this.#replay?.isScripted === true
  }

  /** Tells whether an operation belongs to the warm-up. With `opsMax`, `#admit` has decided that. */
  #isWarm({ begunAt, startAt, isWarm }: Operation): boolean {
    return this.#work.opsMax === null ? this.#isInWarmup(startAt, begunAt) : isWarm
  }

  #isInWarmup(dueAt: number, begunAt: number): boolean {
    if (this.#work.warmupMs === 0) return false
    if (this.#pace === null) return begunAt < this.measuredFrom
    return dueAt < this.measuredFrom && begunAt < this.warmUntil
  }

  #sumWeights(): void {
    this.#totalWeight = this.#actions.reduce((sum, { weight }) => sum + weight, 0)
  }

  /** Returns the next op of the log, or draws one by weight. Undefined if none is left. */
  #chooseAction(op: Operation): LaneAction | undefined {
    if (this.#replay !== null) return this.#replay.take(op)
    const actions = this.#actions
    if (actions.length === 1) return actions[0]
    let left = this.#lane.random.fraction() * this.#totalWeight
    for (const action of actions) {
      left -= action.weight
      if (left < 0) return action
    }
    return actions[actions.length - 1]
  }

  next(op: Operation, isAlone: boolean): Next {
    if (this.#actions.length === 0) return 'over'
    if (this.takesOne && !isAlone) return 'later'
    this.heldUntil = this.#blocked === null ? this.#restsUntil() : 0
    if (this.heldUntil > 0) return 'later'

    const action = this.#blocked?.action ?? this.#choose(op)
    if (action === null) return 'over'
    this.#blocked = this.#enter(action, op, isAlone) ? null : { action, op }
    return this.#blocked === null ? 'ready' : 'later'
  }

  /** Returns until when a lane with a fixed rate takes no operation; 0 if it takes one now. */
  #restsUntil(): number {
    if (this.#pace === null || this.#pace.choosesAhead) return 0
    const at = performance.now()
    // It would take an object that another stage may need.
    if (Math.max(at, this.#pace.nextDue) >= this.deadline) return this.deadline
    return this.resumeAt > at ? Math.min(this.resumeAt, this.deadline) : 0
  }

  /** Takes what a chosen operation needs to begin: its place at the op's gate, and a sample of the accelerators. False if it must wait. */
  #enter({ gate }: LaneAction, op: Operation, isAlone: boolean): boolean {
    // Only set if the lane has a fixed rate, and the op has a `concurrency` of its own.
    const limitedPace = gate?.isAhead === false ? this.#pace : null
    // An operation that isn't due yet would take the place of one that is.
    if (limitedPace !== null && op.startAt > performance.now()) {
      this.heldUntil = Math.min(op.startAt, this.deadline)
      return false
    }
    if (gate !== null && !((isAlone || gate.isAhead) && gate.tryEnter(op))) {
      if (limitedPace !== null) limitedPace.wasHeld = true
      else this.#pace?.noteBlocked()
      return false
    }
    if (this.#accelerators === null || this.#enterStep(this.#accelerators, op)) return true
    gate?.leave(op)
    return false
  }

  /** Gives the operation its step of the accelerators, and its start time. False if earlier samples must arrive first. */
  #enterStep(accelerators: Accelerators, op: Operation): boolean {
    const sample = accelerators.take()
    if (sample === null) return false
    op.item = sample.step
    op.startAt = this.#lane.timing.startAt + sample.at
    return true
  }

  /** Fills in the next operation with its object and due time, and returns its op. Null if the lane has nothing left to do. */
  #choose(op: Operation): LaneAction | null {
    while (this.#actions.length > 0) {
      op.renew()
      if (!this.#admit(op)) break
      const action = this.#chooseAction(op)
      if (action === undefined) break
      if (action.next(op)) {
        if (this.#pace === null) return action

        // The time comes after the object: a lane that has no object left would take a time with it.
        op.startAt = this.#pace.take(op)
        // A lane of another thread may have taken the last time of the warm-up meanwhile.
        return !op.isWarm || this.#admit(op, op.startAt) ? action : null
      }
      this.#giveBack(op)
      if (!action.refills) this.#exhaust(action)
      else if (isStopped(this.#lane)) break
    }
    return null
  }

  /** Counts an operation against `opsMax`, unless it belongs to the warm-up. False if no more are allowed. */
  #admit(op: Operation, dueAt?: number): boolean {
    const { allowance } = this.#lane.assignment
    if (allowance === undefined) return true

    op.isWarm = this.#isInWarmup(dueAt ?? this.#pace?.nextDue ?? 0, performance.now())
    if (op.isWarm) return true

    if (this.#allowanceLeft === 0) this.#allowanceLeft = take(allowance, this.#takesAtOnce)
    if (this.#allowanceLeft === 0) return false
    this.#allowanceLeft--
    return true
  }

  /** Undoes `#admit` for an operation that isn't performed. */
  #giveBack({ isWarm }: Operation): void {
    const { allowance } = this.#lane.assignment
    if (allowance !== undefined && !isWarm) Atomics.sub(allowance.taken, 0, 1n)
  }

  drop(op: Operation): void {
    op.action?.gate?.leave(op)
    this.#pace?.noteUnsent(op)
    if (op.step === 'put') noteUnsentPut(this.#lane, op.action?.position, op.ref.file)
    // Other lanes of its job may have written later blocks.
    if (op.step === 'write' && this.#lane.assignment.inJob.depth > 1)
      noteFailedWrite(this.#lane, op.action?.position, op.item)
    this.#giveBack(op)
  }

  endLoad(ended: LoadEnd): void {
    this.#picker.noteLoad(ended)
    for (const entry of ended.ranOut) this.#warnRanOut(entry)
    this.#actions.length = 0
  }

  /** Fills in an operation after the load: the close of the lane's files, then the repeats of failed operations. False if none is left. */
  last(op: Operation): boolean {
    if (this.#blocked !== null) this.#pace?.noteUnsent(this.#blocked.op)
    this.#blocked = null
    return this.#close(op) || this.#lastLook?.next(op, this.deadline) === true
  }

  /**
   * Fills in the operation that closes the files which the lane has written to; false if none is needed. On network file systems, only then
   * do other hosts see the data. A job also closes those that it has read: it may have thousands, and NFS can't delete an open file in the
   * next stage.
   */
  #close(op: Operation): boolean {
    const { entries, assignment } = this.#lane
    const own = entries.filter((_, position) => assignment.ops.includes(position))
    const writes = own.filter(({ step }) => step === 'write')
    const read = this.#work.jobs === undefined ? undefined : own[0]
    const entry = writes.find(({ spec }) => spec?.syncs === 'end') ?? writes[0] ?? read
    const [base] = entry?.parts.flatMap(({ naming }) => basesOf(naming)) ?? []
    if (this.#isClosed || entry === undefined || base === undefined) return false
    this.#isClosed = true
    // After a fault, only the sync may show that the storage isn't back.
    if (this.#lastLook === null) this.#lane.recorder.set(HEAD.IS_CLOSING, 1)
    op.renew()
    op.ref.name('', '')
    op.step = 'close'
    op.action = entry
    op.store = this.#lane.openStore(base)
    op.syncs = entry.spec?.syncs ?? false
    return true
  }

  /** Records a failed close, and the time of its sync. Returns 0, because a close is never retried. */
  #endClose(op: Operation, action: Purpose): number {
    if (op.error !== undefined) this.#fail(op, action)
    if (op.syncs !== 'end') return 0
    this.#syncedAt = op.endedAt
    // One lane syncs for all lanes of its job.
    this.#lane.recorder.set(HEAD.SYNC_MS, (op.endedAt - op.begunAt) * this.#lane.assignment.inJob.depth)
    return 0
  }

  /** Gives renamed files their names back. */
  tidy(): void {
    for (const op of this.#picker.renamed(new Operation())) {
      // After a stop it goes on without a lease, because no other agent knows the former names.
      blockUntilLeased(this.#lane)
      beat(this.#lane)
      try {
        if (op.store instanceof FileStore) op.store.renameBack(op)
      } catch (error) {
        const reason = describeOpError('rename', op.at.describe(op.ref), error)
        this.#lane.fail('FAILED', `A file or folder could not get its name back after the stage: ${reason}`, false)
      }
    }
  }

  /** Records an attempt that has ended. Returns when to retry the operation, or 0 if it is finished. */
  end(op: Operation): number {
    const { recorder } = this.#lane
    const { action, begunAt, endedAt } = op
    // Only the repeats after the load have no action.
    if (action === null) {
      this.#lastLook?.end(op)
      return 0
    }
    if (op.step === 'close') return this.#endClose(op, action)
    if (op.attempt > 1 && !op.isCalledOff) recorder.add(HEAD.REPEATED, 1)
    const from = this.#pace === null ? begunAt : op.startAt
    // A write that has only taken too long has reached its block.
    const isPerformed = op.error === undefined
    op.error ??= wrongSizeError(op)
    if (op.answer > op.ref.size && op.ref.size >= 0) op.error ??= ownTooLongError(op, this.#lane.job)
    if (op.error === undefined && op.isOverdue(this.#work)) op.error = timedOut(op, this.#work)
    const retryAt = op.error === undefined ? 0 : this.#retryAt(op)
    if (retryAt > 0) return retryAt

    if (op.step === 'write' && isPerformed) noteWritten(this.#lane, action.position, 1)
    else if (op.step === 'write') noteFailedWrite(this.#lane, action.position, op.item)
    this.#pace?.noteEnded(op)
    if (endedAt > this.deadline && !this.#isWarm(op) && !isStopped(this.#lane)) this.#noteLate(op, action)
    if (op.step === 'bulk') this.#recordEachDeleted(op, action, from)
    else this.#record(op, action, from)
    this.#accelerators?.arrive(op.item, endedAt - this.#lane.timing.startAt)
    action.gate?.leave(op)
    return 0
  }

  #recordEachDeleted(op: Operation, action: Purpose, from: number): void {
    forEachDeleted(op, () => this.#record(op, action, from))
  }

  /** Counts a finished operation on the board, logs it, and applies the limits on errors. `from`: when its latency begins. */
  #record(op: Operation, action: Purpose, from: number): void {
    const { recorder, endpoints, firstBytes } = this.#lane
    const { endedAt } = op
    const isWarm = this.#isWarm(op)
    const isAfter = endedAt > this.deadline
    if (isAfter && !isWarm) recorder.add(op.error === undefined ? HEAD.SUCCEEDED_AFTER : HEAD.FAILED_AFTER, 1)
    if (!isWarm) endpoints?.retried(op.at, op.retries + op.attempt - 1)
    if (op.error !== undefined) this.#fail(op, action, from)
    else {
      const bytes = movesData(action.name) ? op.answer : 0
      if (!isWarm) {
        recorder.success(action.row, bytes, (endedAt - from) * 1e6)
        if (op.verifies) recorder.verified(1, bytes)
        if (listsNames(action.name)) this.#countNames(op, action)
        endpoints?.success(op.at, bytes, endedAt - op.begunAt)
        firstBytes?.add(op)
      } else {
        recorder.warm(action.row, bytes, (endedAt - from) * 1e6)
        if (endedAt > this.measuredFrom && !isAfter) recorder.add(HEAD.CARRIED_IN, 1)
        this.#delayMeasuring(op)
      }
      if (action.op === DELETE) recorder.add(HEAD.DELETED, 1)
      if (op.step === 'put') noteAcknowledged(this.#lane, action.position, 1)
      if (action.op === DELETE || op.step === 'put' || op.step === 'copy') addToEntry(this.#lane.job, action, 1)
    }
    this.#replay?.noteEnd(op)
    logOperation(this.#lane, op, action.name, from, isWarm)
    if (this.#limits !== null && op.error !== undefined && !isStopped(this.#lane))
      this.#applyErrorLimits(this.#limits, op, action)
  }

  /** Counts the names that a listing has returned, and the listings without any. */
  #countNames({ answer }: Operation, action: Purpose): void {
    this.#lane.recorder.addNames(action.row, answer)
    if (answer === 0) addToEntry(this.#lane.job, action, 1)
  }

  /** Moves the start of the lane's measured time to the end of an operation of the warm-up, because that operation isn't counted. */
  #delayMeasuring({ endedAt }: Operation): void {
    const { recorder, timing } = this.#lane
    this.#warmOverMs = Math.max(0, endedAt - this.measuredFrom)
    recorder.set(HEAD.MEASURED_AT, this.measuredFrom + this.#warmOverMs + timing.toEngineClock)
  }

  /** Notes which part of an operation came after the deadline, and its duration if it ended far too late. */
  #noteLate({ begunAt, endedAt, movingMs }: Operation, { op }: Purpose): void {
    const { recorder } = this.#lane
    if (begunAt < this.deadline) this.#lateShare = (endedAt - this.deadline) / (endedAt - begunAt)
    const stageMs = this.deadline - this.measuredFrom
    if (endedAt - this.deadline < Math.max(LATE_MS_MIN, LATE_SHARE_MIN * stageMs)) return
    // It has moved data for most of its time, so it was large, and didn't hang.
    if (movingMs > (endedAt - begunAt) / 2) return

    recorder.set(HEAD.LATE_MS, endedAt - begunAt)
    recorder.set(HEAD.LATE_OP, op)
  }

  /** Records a failed operation, and keeps it for a repeat after the load unless its data was wrong. `from`: when its latency begins. */
  #fail(op: Operation, action: Purpose, from = op.begunAt): void {
    const { row, name } = action
    if (!hasWrongData(op)) this.#lastLook?.keep(op, action)
    if (op.step === 'put') noteFailedPut(this.#lane, action.position, op.ref.file)
    if (op.step === 'get') noteSuspect(this.#lane, op)
    op.answer = 0
    const measured = !this.#isWarm(op)
    if (!measured) this.#delayMeasuring(op)
    else if (codeOf(op.error) !== 'CANCELLED') this.#lane.endpoints?.failure(op.at)
    const failed = { op: row, name, bytes: name === 'get' ? op.ref.size : op.range, measured }
    const origin = hasWrongData(op) ? originOf(op, this.#lane.job) : undefined
    recordFailure(this.#lane, failed, op, from, origin)
  }

  /** Counts an error against the limits: it ends the stage if there were too many, or lets the lane pause. */
  #applyErrorLimits(limits: ErrorLimits, op: Operation, { name }: Purpose): void {
    const pauseMs = limits.count(op.endedAt)
    if (pauseMs !== 'stop') {
      this.resumeAt = op.endedAt + pauseMs
      return
    }
    const message = describeOpError(name, op.at.describe(op.ref), op.error)
    const reason = `Stopped at error ${this.#work.errorLimits?.total} (max_total_errors): ${message}`
    this.#lane.fail('TOO_MANY_ERRORS', reason, true)
  }

  /** Returns when to retry a failed operation; 0 if there are no more attempts, or if there is no time for one. */
  #retryAt(op: Operation): number {
    const { retries } = this.#work
    // A second read that is right would hide the wrong one.
    if (retries == null || hasWrongData(op) || op.isCalledOff || isStopped(this.#lane)) return 0
    const pause = retryPause(retries, op.attempt, this.#lane.random)
    const at = op.endedAt + (pause ?? 0)
    const allowedMs = this.#work.opTimeoutMs ?? op.movingMs + patienceOf(this.#work).silenceMs
    if (pause === null || at >= Math.min(this.deadline, op.begunAt + allowedMs)) return 0
    return at
  }

  /** Stops choosing an op whose objects have run out. */
  #exhaust(action: LaneAction): void {
    this.#actions.splice(this.#actions.indexOf(action), 1)
    this.#sumWeights()
    this.#warnRanOut(action)
  }

  #warnRanOut({ name }: Purpose): void {
    if (this.#work.isEpoch !== true) this.#lane.warn(causeOf('OBJECTS_RAN_OUT', { op: name }))
  }

  /** Writes the start and the end of the lane's measured time to the board, and ends the lane. `lastEnd`: when its last operation ended. */
  finish(lastEnd: number): void {
    const { recorder, timing } = this.#lane
    const at = Math.max(lastEnd, this.#syncedAt)
    for (const position of this.#lane.assignment.ops)
      noteEndOfPuts(this.#lane, position, this.#picker.removedOf(position))
    // At a fixed rate, a slow operation only costs work if the lanes haven't caught up by the end.
    const behindMs =
      this.#pace === null ? Number.POSITIVE_INFINITY : Math.max(0, Math.min(at, this.#pace.endsAt) - this.#pace.nextDue)
    // The measured time begins later by what the last operation of the warm-up has cost.
    const lostMs = this.#isStepped ? 0 : Math.min(this.#warmOverMs, behindMs)
    recorder.set(HEAD.MEASURED_AT, this.measuredFrom + lostMs + timing.toEngineClock)

    if (lastEnd < this.deadline && !isStopped(this.#lane)) recorder.set(HEAD.RAN_OUT, 1)
    else if (this.#syncedAt > 0 || isStopped(this.#lane)) {
      // A lane without an end counts until the last one has ended, which may still sync this lane's writes.
      const isCancelled = isStopped(this.#lane) && !isFinishing(this.#lane)
      const awaitsSync = this.#syncedAt > 0 && this.#work.jobs !== undefined && !isCancelled
      if (!awaitsSync) recorder.set(HEAD.MEASURED_UNTIL, at + timing.toEngineClock)
    } else {
      if (behindMs > 0) recorder.set(HEAD.LATE_SHARE, this.#lateShare)
      recorder.set(HEAD.MEASURED_UNTIL, this.deadline + timing.toEngineClock)
    }
    endLane(this.#lane, at)
  }
}

/** Tells whether the lane must take its blocks one at a time. If the lanes of a job took them ahead, they would send them out of order. */
function keepsOrder({ assignment, entries }: LaneContext): boolean {
  return assignment.inJob.depth > 1 && entries.some(({ order }) => order === 'stretch')
}

/** Returns the error for a success that took too long. The wait for its due time doesn't count, because it isn't the storage's fault. */
function timedOut({ begunAt, endedAt, movingMs }: Operation, limits: TimeLimits): IoError {
  const { opTimeoutMs } = limits
  const ms = endedAt - begunAt
  if (opTimeoutMs !== undefined)
    return new IoError('TIMED_OUT', `took ${Math.round(ms)} ms, the limit is ${opTimeoutMs} ms`)

  const seconds = Math.round((ms - movingMs) / 1000)
  return new IoError('TIMED_OUT', `no progress for ${seconds} s: check the storage, or raise op_timeout`)
}
