/**
 * Looks after one lane on files, whose requests a thread of native/lane.c performs. The lane goes through three phases:
 *
 * 1. The thread runs the lane's load alone, if there is one, and reports only the requests that JavaScript must see (`#readLoad`).
 * 2. It performs the operations of the script, which JavaScript writes some milliseconds ahead (`#write`, `#recordAll`).
 * 3. It performs the script's last operations, one at a time and without a deadline (`#writeLast`).
 *
 * After a failure, the thread halts. `#record` lets it go on, with the next request or with a repeat in the queue's extra slot.
 */

import { codeOf } from '../../shared/io-errors.ts'
import { FileStore } from '../stores/file.ts'
import { Operation, type QueueStore } from '../stores/operation.ts'
import type { RequestQueue } from '../system/queue.ts'
import { HALT, MARK, MARK_TIME, REQUEST, RESULT } from '../system/queue-layout.ts'
import { hasOtherContents } from './compare-contents.ts'
import { HEAD } from './counters/board.ts'
import { isFinishing, isStopped, type LaneContext, type Script, startLane } from './lane.ts'
import { lacksLease, leaseEnd } from './lane-lease.ts'
import { clearProgress, showFileProgress } from './lane-progress.ts'
import { LoadReader, type RunningLoad } from './load/running-load.ts'
import { errorOf } from './request-errors.ts'

/** How far ahead requests are written, ms: enough for a busy host to run this thread again. */
const AHEAD_MS = 8
const AHEAD_MIN = 2
/** At a fixed rate, a lane gets at most its share of this time, ms. That is enough to stand in for lanes that hang. */
const PACED_AHEAD_MS = 250
/** Longest time between two polls for scripted requests, ms. */
const POLL_MS_MAX = 5
/** At a fixed rate, most polls would find nothing new. */
const PACED_POLL_MS_MAX = 20

/** Drives one lane on files from JavaScript: it fills the request queue of the lane's thread, records the results, and retries failures. */
export class FileLane {
  readonly lane: LaneContext
  readonly #script: Script
  readonly #queue: RequestQueue
  /** Null without a load, and after its end. */
  #reader: LoadReader | null
  /** By the slots of their requests in the queue. */
  readonly #ops: Operation[] = []
  /** Those that have ended are used again: creating one for each request would delay the start of many lanes. */
  readonly #spareOps: Operation[] = []
  /** The one to write next. If it has to wait, it stays here. */
  #nextOp = new Operation()
  // Counts of the script's requests, and of those that the load has reported. `| 0` wraps them at 2 ** 32 like those of the queue.
  #written = 0
  #read = 0
  #readOfLoad = 0
  /** How many requests should be waiting or in progress. */
  #ahead = AHEAD_MIN
  /** The operation that is being repeated, and its last error. */
  #repeating: Operation | null = null
  #errorBeforeRepeat: unknown
  #hasBegun = false
  /** The script has no more operations, or their time is up. */
  #hasNoMore = false
  /** The script's last operations have begun, which are in no measured time. */
  #isAfterEnd = false
  /** The next operation waits for one of another lane. */
  isHeld = false
  #lastEnd = 0
  /** The time until the next poll, ms: that in which the lane does half of what was written ahead. */
  #pollMs: number

  constructor(lane: LaneContext, script: Script, queue: RequestQueue, load: RunningLoad | null) {
    this.lane = lane
    this.#script = script
    this.#queue = queue
    this.#reader = load === null ? null : new LoadReader(lane, queue, load)
    this.#pollMs = load === null ? 1 : Number.POSITIVE_INFINITY
  }

  /** How soon the lane needs its next poll, ms. A thread that has finished all its requests calls by itself. */
  get pollInMs(): number {
    const { heldUntil = 0, takesOne = false } = this.#script
    if (this.isHeld && heldUntil > 0) return Math.max(0, heldUntil - performance.now())
    return takesOne && !this.isHeld ? Number.POSITIVE_INFINITY : this.#pollMs
  }

  /** Whether all requests that were written have ended, with their repeats. */
  get #isDrained(): boolean {
    return this.#read === this.#written && this.#repeating === null
  }

  begin(): void {
    const script = this.#script
    script.begin?.()
    if (this.#reader === null) this.#write()
    const until = leaseEnd(this.lane)
    if (isFinishing(this.lane)) this.#queue.stop()
    this.#queue.begin(this.lane.timing.startAt, script, until)
  }

  /** Records what has ended and writes more. False once the lane is done. */
  serve(): boolean {
    this.#renew()
    if (!this.#hasBegun) this.#noteBegin()
    if (this.#reader !== null) this.#readLoad(this.#reader)
    this.#recordAll()
    this.#recordRepeat()
    this.#noteActivity()
    if (isStopped(this.lane)) this.#stop()
    if (this.#reader !== null) return true
    if (!this.#hasNoMore) this.#write()
    const isAllDone = this.#hasNoMore && this.#isDrained
    if (!isAllDone || this.#writeLast()) return true

    if (!this.#hasBegun) this.#noteBegin()
    this.noteThreadTimes()
    this.lane.recorder.begin(-1, 0)
    clearProgress(this.lane)
    this.#script.finish(Math.max(this.#lastEnd, this.#queue.time(MARK_TIME.BEGUN)))
    return false
  }

  /** Copies the lease to the lane's thread, and the end of a load that finishes early. */
  #renew(): void {
    const until = leaseEnd(this.lane)
    // The lease for free space ends with the load, so the thread must learn of the end first.
    if (isFinishing(this.lane) && !this.#isAfterEnd) this.#queue.times[MARK_TIME.DEADLINE] = 0
    this.#queue.renew(until)
  }

  #stop(): void {
    // The lease may have ended with the stop.
    this.#renew()
    // A stop wakes a thread that waits for its next operation, but would cancel a large one in flight.
    if (!isFinishing(this.lane) || this.#queue.time(MARK_TIME.BUSY) === 0) this.#queue.stop()
  }

  /** Copies the idle and busy times of the lane's thread to its board. Only results need them, so this isn't done at each poll. */
  noteThreadTimes(): void {
    this.lane.recorder.set(HEAD.IDLE_MS, this.#queue.time(MARK_TIME.WAITED))
    this.lane.recorder.set(HEAD.THREAD_BUSY, this.#queue.time(MARK_TIME.OCCUPIED))
    this.lane.recorder.set(HEAD.RING_HELD_UP, this.#queue.time(MARK_TIME.UNAIDED))
  }

  #noteBegin(): void {
    const at = this.#queue.time(MARK_TIME.BEGUN)
    if (at === 0) return
    this.#hasBegun = true
    startLane(this.lane, at, this.#script.measuredFrom)
  }

  #readLoad(reader: LoadReader): void {
    const queue = this.#queue
    const hasEnded = queue.mark(MARK.LOADING) === 0
    const reported = queue.mark(MARK.TOLD)
    // The lane may have begun only just now, and its first operations may change when it began to measure.
    if (!this.#hasBegun) this.#noteBegin()
    reader.collect()
    for (; this.#readOfLoad !== reported; this.#readOfLoad = (this.#readOfLoad + 1) | 0) {
      const op = this.#spareOps.pop() ?? new Operation()
      const at = queue.at(this.#readOfLoad & queue.mask)
      reader.recall(op, at)
      this.#record(op, at, false)
    }
    queue.acknowledge(reported)
    if (!hasEnded) return
    this.#reader = null
    this.#pollMs = 1
    this.#lastEnd = queue.time(MARK_TIME.ENDED)
    this.#script.endLoad(reader.end())
  }

  #recordAll(): void {
    const queue = this.#queue
    const { times, mask, finished } = queue
    const count = (finished - this.#read) | 0
    const began = times[queue.at(this.#read & mask) + REQUEST.BEGUN] as number
    for (; this.#read !== finished; this.#read = (this.#read + 1) | 0) {
      const op = this.#ops[this.#read & mask] as Operation
      const at = queue.at(this.#read & mask)
      op.startAt = times[at + REQUEST.START] as number
      op.begunAt = times[at + REQUEST.BEGUN] as number
      this.#record(op, at, false)
    }
    if (count <= 0) return

    const ended = times[queue.at((finished - 1) & mask) + REQUEST.ENDED] as number
    this.#adapt((ended - began) / count)
  }

  #recordRepeat(): void {
    const queue = this.#queue
    const op = this.#repeating
    if (op === null || !queue.isHalted) return
    this.#repeating = null
    const at = queue.at(queue.extra)
    if (op.attempt === 1) op.begunAt = queue.times[at + REQUEST.BEGUN] as number
    this.#record(op, at, true)
  }

  /** Chooses how many requests to write ahead. `ms`: the time that each of the last ones took. */
  #adapt(ms: number): void {
    // At a fixed rate, the lane also sleeps between its requests.
    const { schedule, peers } = this.lane.assignment
    const gapMs = schedule === undefined ? 0 : (1000 * peers.count) / schedule.perSecond
    const enough = Math.ceil(Math.min(AHEAD_MS / Math.max(ms, Number.EPSILON), PACED_AHEAD_MS / gapMs))
    // A lane that had to wait seems slower than it is.
    const wanted = this.#read === this.#written ? 2 * this.#ahead : enough
    this.#ahead = Math.max(AHEAD_MIN, Math.min(this.#queue.extra, wanted))
    const mostMs = schedule === undefined || this.#script.takesOne === true ? POLL_MS_MAX : PACED_POLL_MS_MAX
    this.#pollMs = Math.min(mostMs, (this.#ahead * Math.max(ms, gapMs)) / 2)
  }

  /** Hands the ended request at `at` to the script. The thread halts after a failure and after a repeat, so this lets it go on. */
  #record(op: Operation, at: number, wasRepeat: boolean): void {
    const { times } = this.#queue
    const result = times[at + REQUEST.RESULT] as number
    const hasFailed = result < 0 && result > RESULT.NOT_DONE
    op.endedAt = times[at + REQUEST.ENDED] as number
    op.movingMs += times[at + REQUEST.MOVING] as number
    if (!this.#isAfterEnd) this.#lastEnd = Math.max(this.#lastEnd, op.endedAt)
    if (op.folder !== null) (op.store as QueueStore).end?.(op)
    let repeatAt = 0
    if (result === RESULT.NOT_DONE) this.#callOff(op)
    else if (result === RESULT.NO_FOLDER) repeatAt = op.endedAt
    else if (hasFailed) repeatAt = this.#handleFailure(op, at, result)
    else {
      op.isKept = result === RESULT.KEPT
      op.answer = Math.max(0, result)
      this.#script.end(op)
    }
    if (repeatAt > 0) this.#repeat(op, repeatAt)
    else this.#spareOps.push(op)
    if (hasFailed || wasRepeat) this.#queue.resume(repeatAt > 0 ? HALT.AGAIN : HALT.RUNS, this.#script.resumeAt)
  }

  /** The time was up before the operation, or its next attempt, could begin. */
  #callOff(op: Operation): void {
    if (op.attempt === 1) {
      this.#hasNoMore = true
      this.#script.drop?.(op)
      return
    }
    op.attempt--
    op.isCalledOff = true
    op.error = this.#errorBeforeRepeat
    this.#script.end(op)
  }

  /** Returns when to repeat a failed operation; 0 if that isn't wanted. */
  #handleFailure(op: Operation, at: number, result: number): number {
    const { times } = this.#queue
    if (result === RESULT.CORRUPT && this.#hasOtherContents(op, at)) {
      op.answer = op.range > 0 ? (times[at + REQUEST.LENGTH] as number) : Math.max(op.ref.size, 0)
      return this.#script.end(op)
    }
    // Requests that JavaScript has refused have their error already.
    op.error ??= errorOf(op, result, times[at + REQUEST.DETAIL] as number, times[at + REQUEST.OFFSET])
    if (op.store instanceof FileStore) op.store.forgetFolders(op)
    // Somebody has removed the folder that was held open. It is created again.
    if ((op.step === 'put' || op.step === 'mkdir') && !op.hasNewFolder && codeOf(op.error) === 'ENOENT') {
      op.hasNewFolder = true
      return op.endedAt
    }
    const repeatAt = this.#script.end(op)
    if (repeatAt > 0) op.attempt++
    return repeatAt
  }

  /** Reads data that didn't match once more, and tells whether it has another of the contents that the object may have. */
  #hasOtherContents(op: Operation, at: number): boolean {
    const { store, ref, range } = op
    if (!(store instanceof FileStore) || op.region !== null) return false
    const { times } = this.#queue
    const [from, length] =
      range > 0 ? [times[at + REQUEST.OFFSET] ?? 0, times[at + REQUEST.LENGTH] ?? 0] : [0, Number.POSITIVE_INFINITY]
    return hasOtherContents(op, this.lane.pools, from, store.read(ref, from, length))
  }

  #repeat(op: Operation, at: number): void {
    this.#errorBeforeRepeat = op.error
    op.error = undefined
    this.#repeating = op
    // This thread may hang while it creates the folder, which is a pause.
    this.#noteActivity()
    this.#writeOne(op, this.#queue.extra, at)
  }

  /** Shows the operation in progress on the board. One that is being repeated counts from its first attempt, unless it waits for a lease. */
  #noteActivity(): void {
    const { recorder, timing } = this.lane
    const queue = this.#queue
    const busy = queue.time(MARK_TIME.BUSY)
    const since = this.#repeating === null || lacksLease(this.lane) ? busy : this.#repeating.begunAt
    const dueAt = this.#repeating?.startAt ?? queue.time(MARK_TIME.DUE)
    recorder.begin(
      this.#repeating?.action?.op ?? queue.mark(MARK.BUSY_OP),
      since > 0 ? since + timing.toEngineClock : 0,
      dueAt > 0 ? dueAt + timing.toEngineClock : 0,
    )
    recorder.set(HEAD.IS_REPEAT, Number(this.#repeating !== null && this.#repeating.attempt > 1))
    showFileProgress(this.lane, queue)
  }

  #write(): void {
    this.isHeld = false
    while (((this.#written - this.#read) | 0) < this.#ahead) {
      const isAlone = this.#isDrained
      if (this.#script.takesOne === true && !isAlone) break
      const next = this.#script.next(this.#nextOp, isAlone)
      if (next !== 'ready') {
        this.isHeld = next === 'later'
        if (next === 'over' || this.#isLate()) this.#hasNoMore = true
        break
      }
      this.#writeNext()
    }
    this.#queue.offer(this.#written)
  }

  /** False if the script has no operation for after its end. */
  #writeLast(): boolean {
    if (this.#script.last?.(this.#nextOp) !== true) return false
    this.#isAfterEnd = true
    this.#queue.times[MARK_TIME.DEADLINE] = Number.POSITIVE_INFINITY
    this.#writeNext()
    this.#queue.offer(this.#written)
    return true
  }

  #writeNext(): void {
    const op = this.#nextOp
    const slot = this.#written & this.#queue.mask
    this.#nextOp = this.#spareOps.pop() ?? new Operation()
    this.#ops[slot] = op
    // This thread may hang while it opens the first folder, which is a pause too.
    const { recorder, timing } = this.lane
    if (this.#written === 0 && !this.#hasBegun)
      recorder.begin(op.action?.op ?? -1, timing.startAt + timing.toEngineClock)
    this.#writeOne(op, slot, op.startAt)
    this.#written = (this.#written + 1) | 0
  }

  /** Whether an operation that waits for others can't begin any more. */
  #isLate(): boolean {
    const at = performance.now()
    if (!isStopped(this.lane) && at < this.#script.deadline) return false
    this.#lastEnd = at
    return true
  }

  #writeOne(op: Operation, slot: number, startAt: number): void {
    const queue = this.#queue
    queue.clear(slot, startAt, op.action?.op ?? -1)
    try {
      ;(op.store as QueueStore).write(op, queue, slot)
    } catch (error) {
      op.error = error
      queue.refuse(slot)
    }
  }
}
