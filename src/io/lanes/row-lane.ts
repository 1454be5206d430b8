/**
 * Lets a thread of native/lanes.c perform the operations of one lane. JavaScript writes them some milliseconds ahead, and records them
 * afterwards.
 */

import { codeOf } from '../shared/errors.ts'
import { FileStore } from '../stores/file.ts'
import { Operation, type RowStore, type Series } from '../stores/operation.ts'
import type { Store } from '../stores/types.ts'
import type { RowQueue } from '../system/queue.ts'
import { HALT, RESULT, ROW, ROW_WORD } from '../system/rows.ts'
import { CONTROL, HEAD } from './board.ts'
import { isStopped, type LaneContext, type Script, startLane } from './lane.ts'
import { errorOf } from './row-errors.ts'
import { hasOtherContents } from './verify.ts'

/** How far ahead operations are chosen, ms: enough for a busy host to give this thread its turn. */
const AHEAD_MS = 8
const AHEAD_MIN = 2
/** The same for series. They need no decisions, and each turn of this thread takes CPU time from the lanes. */
const SERIES_AHEAD_MS = 48
/** Longest time between two turns for single operations, ms. */
const TURN_MS_MAX = 5
/** Parts in which a lane gets the operations of series: while it does one, the others wait. */
const SERIES_AHEAD = 6

export class RowLane {
  readonly lane: LaneContext
  readonly #script: Script
  readonly #queue: RowQueue
  /** By their rows. */
  readonly #ops: Operation[] = []
  /** Those that have ended are used again: creating one for each row would delay the start of many lanes. */
  readonly #idle: Operation[] = []
  /** The one to write next. If it has to wait, it stays here. */
  #next = new Operation()
  // Numbers of rows: they wrap at 2 ** 32 like those of the queue.
  #written = 0
  #read = 0
  /** Operations under way, and how many there should be. */
  #underWay = 0
  #ahead = AHEAD_MIN
  readonly #aheadMax: number
  /** What series have left, because they took long or one of their operations was special. */
  readonly #rests: Operation[] = []
  /** Latencies of series that were read. */
  #noted = 0
  readonly #hasSeries: boolean
  /** The operation that is being repeated. */
  #again: Operation | null = null
  /** Why it is being repeated. */
  #cause: unknown
  #hasBegun = false
  #isOver = false
  /** The next operation waits for one of another lane. */
  isHeld = false
  #lastEnd = 0
  /** Time in which the lane does half of what was written ahead, ms. */
  halfMs = 1

  constructor(lane: LaneContext, script: Script, queue: RowQueue) {
    this.lane = lane
    this.#script = script
    this.#queue = queue
    // Each operation has its own line in a log.
    this.#hasSeries = queue.latencies !== null && lane.rows === null && lane.job.kept.shared === 0
    // One more part than wanted may be under way, and all their latencies must fit.
    const partMax = Math.floor((queue.latencies?.length ?? 0) / (SERIES_AHEAD + 1))
    this.#aheadMax = this.#hasSeries ? SERIES_AHEAD * partMax : queue.extra
  }

  begin(): void {
    this.#script.begin()
    this.#write()
    this.#queue.begin(this.lane.timing.startAt, this.#script.deadline)
  }

  /** Records what has ended and writes more. False once the lane is done. */
  serve(): boolean {
    if (!this.#hasBegun) this.#noteBegin()
    this.#recordAll()
    this.#noteActivity()
    if (Atomics.load(this.lane.control, CONTROL.DONE) !== 0) this.lane.recorder.noteFirstDone()
    if (isStopped(this.lane)) this.#queue.stop()
    if (!this.#isOver || this.#rests.length > 0) this.#write()
    if (!this.#isOver || this.#read !== this.#written || this.#again !== null) return true
    if (!this.#hasBegun) this.#noteBegin()
    this.lane.recorder.set(HEAD.TURN_MS, this.#queue.waitedMs)
    this.#script.finish(Math.max(this.#lastEnd, this.#queue.begun))
    return false
  }

  #noteBegin(): void {
    const at = this.#queue.begun
    if (at === 0) return
    this.#hasBegun = true
    startLane(this.lane, at, this.#script.measuredFrom)
  }

  #recordAll(): void {
    const { times, mask } = this.#queue
    const finished = this.#queue.finished
    const from = this.#queue.at(this.#read & mask)
    const before = this.#underWay
    let began = 0
    let ended = 0
    let areSeries = true
    while (this.#read !== finished) {
      const slot = this.#read & mask
      const op = this.#ops[slot] as Operation
      const at = this.#queue.at(slot)
      // A series that can't be done has no start.
      op.begunAt = (op.series === null ? 0 : (times[at + ROW.START] as number)) || (times[at + ROW.BEGUN] as number)
      if (at === from) began = op.begunAt
      ended = times[at + ROW.ENDED] as number
      this.#read = (this.#read + 1) | 0
      this.#underWay -= op.series?.count ?? 1
      areSeries &&= op.series !== null
      if (op.series === null) this.#record(op, at)
      else this.#recordSeries(op, op.series, at)
      if (this.#again !== op) this.#idle.push(op)
    }
    if (before > this.#underWay) this.#adapt(before - this.#underWay, ended - began, areSeries)
    if (this.#again !== null && this.#queue.isHalted) {
      const op = this.#again
      this.#again = null
      this.#record(op, this.#queue.at(this.#queue.extra))
      if (this.#again !== op) this.#idle.push(op)
    }
  }

  /** Chooses how many operations to write ahead, from the time that the last ones took. */
  #adapt(count: number, tookMs: number, areSeries: boolean): void {
    const ms = tookMs / count
    // A lane that had to wait seems slower than it is.
    const isDry = this.#read === this.#written
    const wanted = isDry
      ? 2 * this.#ahead
      : Math.ceil((areSeries ? SERIES_AHEAD_MS : AHEAD_MS) / Math.max(ms, Number.EPSILON))
    this.#ahead = Math.max(AHEAD_MIN, Math.min(this.#aheadMax, wanted))
    this.halfMs = Math.min(areSeries ? SERIES_AHEAD_MS : TURN_MS_MAX, (this.#ahead * ms) / 2)
  }

  #record(op: Operation, at: number): void {
    const { times } = this.#queue
    const result = times[at + ROW.RESULT] as number
    op.endedAt = times[at + ROW.ENDED] as number
    if (result >= 0) {
      op.answer = result
      op.error = undefined
      this.#lastEnd = op.endedAt
      this.#script.end(op)
      this.#release(op)
    } else if (result === RESULT.NOT_DONE && op.attempt > 1) {
      // It has failed, and there was no time to repeat it.
      op.attempt--
      op.isCalledOff = true
      op.error = this.#cause
      this.#script.end(op)
      this.#release(op)
      this.#queue.resume(HALT.RUNS, 0)
    } else if (result === RESULT.NOT_DONE) {
      this.#isOver = true
      this.#lastEnd = Math.max(this.#lastEnd, op.endedAt)
      this.#script.drop(op)
      this.#release(op)
    } else if (result === RESULT.KEPT) {
      op.isKept = true
      this.#script.end(op)
      this.#release(op)
    } else if (result === RESULT.CORRUPT && this.#hasOtherContents(op, at)) {
      op.answer = op.range > 0 ? (times[at + ROW.LENGTH] as number) : Math.max(op.ref.size, 0)
      this.#lastEnd = op.endedAt
      this.#script.end(op)
      this.#release(op)
      this.#queue.resume(HALT.RUNS, 0)
    } else this.#decide(op, at, result)
  }

  /** Records what was done of a series. Its last operation may be special, and others may be left. */
  #recordSeries(op: Operation, series: Series, at: number): void {
    const { times, words, latencies } = this.#queue
    const word = 2 * at
    const count = words[word + ROW_WORD.DONE] as number
    const kept = (words[word + ROW_WORD.KEPT] as number) & 0xffff
    op.endedAt = times[at + ROW.ENDED] as number
    this.#lastEnd = op.endedAt
    if (latencies !== null && count + kept > 0)
      this.#script.endSeries(op, { latencies, from: this.#noted, count, kept })
    this.#noted = (this.#noted + count) | 0
    const result = times[at + ROW.RESULT] as number
    const isSpecial = count + kept < series.count && result !== RESULT.REST && result !== RESULT.NOT_DONE
    const done = count + kept + (isSpecial ? 1 : 0)
    if (done < series.count && result !== RESULT.NOT_DONE) this.#keepRest(op, series, done)
    op.series = null
    if (isSpecial) {
      op.ref.renumber(words[word + ROW_WORD.NUMBER] as number, series.digits)
      op.begunAt = times[at + ROW.BEGUN] as number
    }
    if (isSpecial || result === RESULT.NOT_DONE) this.#record(op, at)
    else this.#release(op)
  }

  #keepRest(op: Operation, series: Series, done: number): void {
    const rest = this.#idle.pop() ?? new Operation()
    const first = series.choices > 0 ? series.first : series.first + done * series.stride
    rest.continue(op, { ...series, first, count: series.count - done })
    this.#rests.push(rest)
  }

  #hasOtherContents(op: Operation, at: number): boolean {
    const { store, ref, range } = op
    if (!(store instanceof FileStore)) return false
    const { times } = this.#queue
    const [from, length] =
      range > 0 ? [times[at + ROW.OFFSET] ?? 0, times[at + ROW.LENGTH] ?? 0] : [0, Number.POSITIVE_INFINITY]
    return hasOtherContents(op, this.lane.pools, from, store.read(ref, from, length))
  }

  /** The oldest row that hasn't ended is in progress, unless it waits for its start. */
  #noteActivity(): void {
    const { recorder, timing } = this.lane
    const op = this.#again ?? (this.#read === this.#written ? undefined : this.#ops[this.#read & this.#queue.mask])
    const since = Math.max(op?.startAt ?? 0, this.#lastEnd, this.#script.resumeAt, timing.startAt)
    const isBusy = op !== undefined && since <= performance.now()
    recorder.begin(op?.action?.op ?? -1, isBusy ? since + timing.toEngineClock : 0)
  }

  #release(op: Operation): void {
    if (op.folder !== null) (op.store as RowStore).end?.(op)
  }

  /** After a failure the lane waits until it knows whether to repeat the operation. */
  #decide(op: Operation, at: number, result: number): void {
    const queue = this.#queue
    // Rows that JavaScript has refused have their error already.
    op.error ??= errorOf(op, result, queue.times[at + ROW.DETAIL] as number)
    this.#lastEnd = op.endedAt
    if (op.range > 0) queue.forgetFile(queue.words[2 * at + ROW_WORD.FILE] as number)
    const isMissingFolder = op.step === 'put' && op.attempt === 1 && codeOf(op.error) === 'ENOENT'
    this.#release(op)
    if (isMissingFolder && op.store instanceof FileStore) op.store.forgetFolder(op)
    const again = isMissingFolder ? op.endedAt : this.#script.end(op)
    if (again > 0) {
      op.attempt++
      this.#cause = op.error
      op.error = undefined
      this.#again = op
      this.#writeOne(op, queue.extra, true)
      queue.times[queue.at(queue.extra) + ROW.START] = again
      queue.resume(HALT.AGAIN, this.#script.resumeAt)
    } else queue.resume(HALT.RUNS, this.#script.resumeAt)
  }

  #write(): void {
    const { mask } = this.#queue
    let isOpen = true
    this.isHeld = false
    while (isOpen && this.#underWay < this.#ahead && ((this.#written - this.#read) | 0) <= mask) {
      const rest = this.#rests.pop()
      if (rest === undefined && this.#isOver) break
      const op = rest ?? this.#next
      op.seriesMax = this.#hasSeries ? Math.ceil(this.#ahead / SERIES_AHEAD) : 0
      const isAlone = this.#written === this.#read && this.#again === null
      const next = rest === undefined ? this.#script.next(op, isAlone) : 'ready'
      if (next === 'ready') {
        if (rest === undefined) this.#next = this.#idle.pop() ?? new Operation()
        this.#writeOne(op, this.#written & mask, false)
        this.#written = (this.#written + 1) | 0
      } else {
        isOpen = false
        this.isHeld = next === 'later'
        if (next === 'over' || this.#isLate()) this.#isOver = true
      }
    }
    this.#queue.offer(this.#written)
  }

  /** Whether an operation that waits for others can't begin any more. */
  #isLate(): boolean {
    const at = performance.now()
    if (!isStopped(this.lane) && at < this.#script.deadline) return false
    this.#lastEnd = at
    return true
  }

  #writeOne(op: Operation, slot: number, isAgain: boolean): void {
    const queue = this.#queue
    queue.times[queue.at(slot) + ROW.START] = op.startAt
    queue.words[2 * queue.at(slot) + ROW_WORD.COUNT] = 0
    if (!isAgain) {
      this.#ops[slot] = op
      this.#underWay += op.series?.count ?? 1
    }
    try {
      ;(op.store as Store & RowStore).write(op, queue, slot, isAgain)
      if (op.series !== null) queue.repeat(slot, op.series, this.lane.random.next())
    } catch (error) {
      op.error = error
      queue.refuse(slot, op.series?.first)
    }
  }
}
