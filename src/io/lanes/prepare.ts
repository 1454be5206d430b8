/** One lane of a prepare. It takes objects from the agent's share and creates those that don't exist. */

import { codeOf, describeOpError } from '../shared/errors.ts'
import { creationShares, objectsIn, Shuffle } from '../shared/shares.ts'
import type { PrepareWork } from '../shared/types.ts'
import type { Operation } from '../stores/operation.ts'
import { type Ended, HEAD, OPS } from './board.ts'
import { type OwnPart, ownParts, pointIn } from './choosers.ts'
import {
  endLane,
  isStopped,
  type LaneContext,
  logOperation,
  type Next,
  recordFailure,
  type Script,
  storesOf,
  takeNext,
} from './lane.ts'

/** Maximum number of objects that a lane takes at once. */
const TAKEN_AT_ONCE = 16
/** Attempts for one object, because some errors are temporary. */
const ATTEMPTS = 3
/** Errors that won't go away: the stage ends at once. */
const HOPELESS = new Set([
  'ENOSPC',
  'EDQUOT',
  'EROFS',
  'EACCES',
  'EPERM',
  'ENOTDIR',
  'EINVAL',
  'NOT_ALLOWED',
  'BAD_URI',
  'FORBIDDEN',
  'NO_SPACE',
  // For a put, this means that the bucket is missing.
  'NOT_FOUND',
])
/** The stage ends after this many failed objects in a row. */
const FAILURES_MAX = 50

const PUT = OPS.indexOf('put')
const STAT = OPS.indexOf('stat')

export class PrepareLane implements Script {
  readonly #lane: LaneContext
  readonly #work: PrepareWork
  readonly #parts: readonly OwnPart[]
  /** Number of objects in `#parts`, and how many the lane takes at once. */
  readonly #count: number
  readonly #taken: number
  /** Whether the objects differ only in their numbers. */
  readonly #isEven: boolean
  readonly #shuffle: Shuffle | null
  /** The objects that the lane has taken and not yet chosen. */
  #turn = 0
  #end = 0
  /** On object storage: turns of the objects that must be created, once all were looked at. */
  readonly #missing: number[] = []
  #isLooking: boolean
  #failuresInARow = 0
  readonly resumeAt = 0
  readonly deadline = Number.POSITIVE_INFINITY
  readonly wait = null

  constructor(lane: LaneContext, work: PrepareWork) {
    this.#lane = lane
    this.#work = work
    const stores = storesOf(lane)
    const collections = stores.map(({ collection }) => collection)
    const shares = creationShares(work.sharing, collections, lane.job.context)
    this.#parts = ownParts(stores, shares)
    this.#count = objectsIn(shares)
    const isRemote = lane.job.remote !== null
    // Requests take long: with several objects at once, some lanes would end long before others.
    this.#taken = isRemote ? 1 : TAKEN_AT_ONCE
    // There, looking for an object takes about as long as a small put, so it mustn't be part of the rate of puts.
    this.#isLooking = isRemote && !work.forceOverwrite && !work.skipVerification
    this.#shuffle = work.strategy === 'parallel' ? new Shuffle(this.#count) : null
    this.#isEven = this.#parts.length === 1 && this.#shuffle === null
  }

  get measuredFrom(): number {
    return this.#lane.timing.startAt
  }

  begin(): void {}

  next(op: Operation): Next {
    while (!isStopped(this.#lane)) {
      const turn = this.#nextTurn(Math.max(this.#taken, op.seriesMax))
      if (turn === null) return 'over'
      op.renew()
      // The turn decides about the object, in order or shuffled.
      op.store = pointIn(this.#parts, this.#shuffle === null ? turn : this.#shuffle.at(turn), op.ref)
      if (op.store === null) continue
      if (this.#work.skipVerification && !this.#work.forceOverwrite) {
        this.#lane.recorder.add(HEAD.EXISTED, 1)
        continue
      }
      op.step = this.#isLooking ? 'look' : 'put'
      op.size = op.ref.size
      op.data = op.ref.collection?.data ?? null
      op.keeps = !this.#work.forceOverwrite
      op.turn = turn
      if (this.#isEven && op.seriesMax > 1) this.#extend(op)
      return 'ready'
    }
    return 'over'
  }

  /** Makes a series of the objects that the lane has taken. */
  #extend(op: Operation): void {
    const { ref, seriesMax } = op
    const [part] = this.#parts
    const digits = ref.collection?.digits ?? null
    const count = Math.min(seriesMax, this.#end - this.#turn + 1)
    if (part === undefined || digits === null || count === 1) return
    op.series = { count, first: ref.number, stride: part.step, choices: 0, digits }
    this.#turn += count - 1
  }

  #nextTurn(most: number): number | null {
    if (this.#turn < this.#end) return this.#turn++
    const { recorder, timing } = this.#lane
    const taken = takeNext(this.#lane, this.#count, most)
    if (taken !== null) {
      this.#turn = taken.first + 1
      this.#end = taken.end
      return taken.first
    }
    if (this.#isLooking) {
      this.#isLooking = false
      recorder.set(HEAD.MEASURED_AT, performance.now() + timing.toEngineClock)
    }
    return this.#missing.shift() ?? null
  }

  drop(): void {}

  endSeries({ size }: Operation, ended: Ended): void {
    const { recorder } = this.#lane
    recorder.successes(PUT, size, ended)
    recorder.add(HEAD.CREATED, ended.count)
    recorder.add(HEAD.EXISTED, ended.kept)
    if (ended.count > 0) this.#failuresInARow = 0
  }

  end(op: Operation): number {
    const { recorder } = this.#lane
    if (op.step === 'look') {
      recorder.warm(STAT, 0, (op.endedAt - op.begunAt) * 1e6)
      // Any other problem than a missing object will make the put fail too, which reports it.
      if (op.error === undefined && op.answer === op.ref.size) recorder.add(HEAD.EXISTED, 1)
      else this.#missing.push(op.turn)
      return 0
    }
    if (op.isKept) {
      recorder.add(HEAD.EXISTED, 1)
      return 0
    }
    if (op.error === undefined) {
      recorder.success(PUT, op.answer, (op.endedAt - op.begunAt) * 1e6)
      this.#lane.firstBytes?.add(op)
      recorder.add(HEAD.CREATED, 1)
      this.#failuresInARow = 0
    } else {
      const isHopeless = HOPELESS.has(codeOf(op.error))
      if (!isHopeless && op.attempt < ATTEMPTS && !isStopped(this.#lane)) return op.endedAt
      this.#giveUp(op, isHopeless)
    }
    logOperation(this.#lane, op, 'put', op.begunAt, false)
    return 0
  }

  #giveUp(op: Operation, isHopeless: boolean): void {
    const failed = { op: PUT, name: 'put', bytes: op.size, measured: true }
    recordFailure(this.#lane, failed, op.error, op.at, op.ref)
    if (isHopeless || ++this.#failuresInARow >= FAILURES_MAX) {
      const code = codeOf(op.error) === 'NOT_ALLOWED' ? 'NOT_ALLOWED' : 'PREPARE_INCOMPLETE'
      this.#lane.fail(code, describeOpError('put', op.at.describe(op.ref), op.error), true)
    }
  }

  finish(at: number): void {
    endLane(this.#lane, at)
  }
}
