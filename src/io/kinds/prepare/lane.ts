/** One lane of a prepare. It takes objects from the agent's share and creates those that don't exist. */

import { codeOf, describeOpError } from '../../../shared/io-errors.ts'
import { assumesObjects } from '../../../work/kinds/prepare/effects.ts'
import { type Collection, collectionsIn } from '../../../work/objects/collections.ts'
import { Permutation } from '../../../work/objects/permutation.ts'
import type { SetShare } from '../../../work/objects/selection.ts'
import { objectsIn } from '../../../work/objects/shares.ts'
import { OPS } from '../../../work/operations.ts'
import type { PrepareWork } from '../../../work/types.ts'
import { HEAD } from '../../lanes/counters/board.ts'
import { addKept } from '../../lanes/counters/entry-totals.ts'
import type { Job } from '../../lanes/jobs.ts'
import {
  beat,
  endLane,
  isStopped,
  type LaneContext,
  logOperation,
  type Next,
  recordFailure,
  type Script,
  storesOf,
  takeNext,
} from '../../lanes/lane.ts'
import { type LoadEntry, newEntry } from '../../lanes/load/load.ts'
import { loadParts, type OwnPart, ownParts, pointIn, TAKEN_AT_ONCE } from '../../lanes/load/parts.ts'
import { FileStore } from '../../stores/file.ts'
import type { Operation } from '../../stores/operation.ts'
import { isLarge, LargeFiles } from './large-files.ts'
import { Survey } from './survey.ts'

/** Objects that a lane takes at once if JavaScript chooses them. */
const CHOSEN_AT_ONCE = 16
/** Attempts for one object, because some errors are temporary. */
const ATTEMPTS = 3
/** On object storage, the pause between them, ms. */
const PAUSE_MS = 100
/** After passing over this many objects that exist, a lane lets its thread read the answers of the other lanes. */
const SKIPPED_AT_ONCE = 16_384
/** Errors that won't go away: the stage ends at once. */
const HOPELESS = new Set([
  'ENOSPC',
  'EDQUOT',
  'EROFS',
  'EACCES',
  'EPERM',
  'ENOTSUP',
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

/** The shares that lanes take whole objects from, and those whose files all lanes write together. */
function sharesOf(job: Job, work: PrepareWork): { collections: Collection[]; whole: SetShare[]; large: SetShare[] } {
  const { shares = [] } = job
  const collections = collectionsIn(work, job.context)
  const maySplit = job.remote === null && !assumesObjects(work) && job.writesInOrder !== true
  const isSplit = ({ index, count }: SetShare): boolean =>
    maySplit && isLarge({ collection: collections[index] as Collection, count }, job.lanes)
  return { collections, whole: shares.filter((share) => !isSplit(share)), large: shares.filter(isSplit) }
}

const SHUFFLE_SEED = 0

/**
 * Describes this agent's puts of a prepare as a load that the C module can run, without the large files that lanes write together. Empty if
 * the objects are assumed to exist, or if the script chooses them because it decides about their syncs.
 */
export function describePrepare(job: Job, work: PrepareWork): LoadEntry[] {
  if (assumesObjects(work) || job.syncsFiles === true) return []
  const { collections, whole } = sharesOf(job, work)
  const parts = loadParts(collections, whole)
  const order = {
    order: 'once',
    batch: TAKEN_AT_ONCE,
    shuffle: work.strategy === 'parallel' ? SHUFFLE_SEED : -1,
  } as const
  return [newEntry({ name: 'put', op: PUT, step: 'put', parts, keepsExisting: !work.forceOverwrite, ...order })]
}

/** The lanes of a thread share these. */
const largeFilesOf = new WeakMap<Job, LargeFiles>()
const surveyOf = new WeakMap<Job, Survey>()

/** Chooses the puts of one lane, retries those that fail, and records the outcomes. */
export class PrepareLane implements Script {
  readonly #lane: LaneContext
  readonly #work: PrepareWork
  readonly #parts: readonly OwnPart[]
  /** Number of objects that JavaScript has to choose from `#parts`, and how many the lane takes at once. */
  #count: number
  readonly #takesAtOnce: number
  readonly #shuffle: Permutation | null
  readonly #large: LargeFiles
  /** The lane has taken the items from `#item` up to `#itemsEnd`, and not yet chosen them. */
  #item = 0
  #itemsEnd = 0
  /** Null if the lane needn't know beforehand what exists. */
  readonly #survey: Survey | null
  #awaitsSurvey: boolean
  #failuresInARow = 0
  /** Objects that the lane had created at its last failure. */
  #createdBefore = 0
  readonly takesOne: boolean
  readonly resumeAt = 0
  readonly deadline = Number.POSITIVE_INFINITY
  wait: Promise<void> | null = null

  constructor(lane: LaneContext, work: PrepareWork) {
    this.#lane = lane
    this.#work = work
    const { job } = lane
    const stores = storesOf(lane)
    const { whole, large } = sharesOf(job, work)
    this.#parts = ownParts(stores, whole)
    this.#count = objectsIn(whole)
    this.#large = largeFilesOf.getOrInsertComputed(
      job,
      () => new LargeFiles(ownParts(stores, large), !work.forceOverwrite, job),
    )
    const isRemote = lane.job.remote !== null
    // Requests take long: with several objects at once, some lanes would end long before others.
    this.#takesAtOnce = isRemote ? 1 : CHOSEN_AT_ONCE
    // Otherwise a few files would wait in the queues of some lanes, while other lanes are idle.
    this.takesOne = job.syncsFiles === true
    this.#awaitsSurvey = isRemote && !work.forceOverwrite && !work.skipVerification
    this.#survey = this.#awaitsSurvey ? surveyOf.getOrInsertComputed(job, () => new Survey(lane, this.#parts)) : null
    this.#shuffle = work.strategy === 'parallel' ? new Permutation(this.#count, SHUFFLE_SEED) : null
  }

  get measuredFrom(): number {
    return this.#lane.timing.startAt
  }

  next(op: Operation): Next {
    if (this.#awaitsSurvey) {
      this.wait = this.#runSurvey()
      return 'later'
    }

    for (let skipped = 0; !isStopped(this.#lane); skipped++) {
      if (skipped === SKIPPED_AT_ONCE && this.#survey !== null) {
        beat(this.#lane)
        return 'later'
      }

      const item = this.#nextItem()
      if (item === null) return this.#large.next(op)

      // The item decides about the object, in order or shuffled.
      const position = this.#shuffle === null ? item : this.#shuffle.at(item)
      if (this.#survey?.has(position) === true) continue

      op.renew()
      op.store = pointIn(this.#parts, position, op.ref)
      if (op.store === null) continue
      if (assumesObjects(this.#work)) {
        this.#lane.recorder.add(HEAD.EXISTED, 1)
        continue
      }
      op.step = 'put'
      op.size = op.ref.size
      op.data = op.ref.collection?.data ?? null
      op.keeps = !this.#work.forceOverwrite
      op.variant = this.#lane.job.variant ?? 0
      op.item = item
      op.range = 0
      if (op.ref.collection?.isSparse === true) op.sparseBytes = op.size
      op.syncs = this.#lane.job.syncsFiles === true && op.size > 0 && op.sparseBytes < 0
      return 'ready'
    }
    return 'over'
  }

  /** Waits for the survey, and starts the measured time after it, so that it doesn't lower the rate of puts. */
  async #runSurvey(): Promise<void> {
    await this.#survey?.complete()

    const { recorder, timing } = this.#lane
    recorder.set(HEAD.MEASURED_AT, performance.now() + timing.toEngineClock)
    this.#awaitsSurvey = false
    this.wait = null
  }

  #nextItem(): number | null {
    if (this.#item < this.#itemsEnd) return this.#item++

    const taken = takeNext(this.#lane, this.#count, this.#takesAtOnce)
    if (taken === null) return null

    this.#item = taken.first + 1
    this.#itemsEnd = taken.end
    return taken.first
  }

  endLoad(): void {
    this.#count = 0
  }

  /**
   * Deletes the large files that weren't completed, which would be read as good ones later. But if this agent was stopped by its exclusion,
   * they stay, because other agents may have made them whole.
   */
  tidy(): void {
    if (this.#lane.assignment.index > 0) return

    const mayBeMadeUp = this.#lane.job.context.mayFallBehind === true && this.#work.sharing !== 'isolated'
    for (const { store, ref, error } of this.#large.incomplete) {
      const hasFailed = error !== undefined && codeOf(error) !== 'CANCELLED'
      if (store instanceof FileStore && (hasFailed || !mayBeMadeUp)) store.discard(ref)
    }
  }

  end(op: Operation): number {
    const isHopeless = HOPELESS.has(codeOf(op.error))
    if (op.error !== undefined && !isHopeless && op.attempt < ATTEMPTS && !isStopped(this.#lane)) {
      return op.endedAt + (this.#lane.job.remote === null ? 0 : PAUSE_MS)
    }
    const put = op.isPiece ? this.#endPiece(op) : op
    if (put !== null) this.#record(put, isHopeless)
    return 0
  }

  #endPiece(op: Operation): Operation | null {
    const before = this.#large.writtenBytes
    const put = this.#large.end(op)
    this.#lane.recorder.add(HEAD.IN_PIECES, this.#large.writtenBytes - before)
    return put
  }

  #record(op: Operation, isHopeless: boolean): void {
    const { recorder } = this.#lane
    if (op.isKept) {
      recorder.add(HEAD.EXISTED, 1)
      addKept(this.#lane.job, op.ref.collectionIndex)
      return
    }
    if (op.error === undefined) {
      recorder.success(PUT, op.answer, (op.endedAt - op.begunAt) * 1e6)
      this.#lane.firstBytes?.add(op)
      recorder.add(HEAD.CREATED, 1)
    } else this.#giveUp(op, isHopeless)
    logOperation(this.#lane, op, 'put', op.begunAt, false)
  }

  #giveUp(op: Operation, isHopeless: boolean): void {
    const failed = { op: PUT, name: 'put', bytes: op.size, measured: true }
    recordFailure(this.#lane, failed, op)
    const created = this.#lane.board.head[HEAD.CREATED] ?? 0
    this.#failuresInARow = created === this.#createdBefore ? this.#failuresInARow + 1 : 1
    this.#createdBefore = created
    if (isHopeless || this.#failuresInARow >= FAILURES_MAX) {
      const code = codeOf(op.error) === 'NOT_ALLOWED' ? 'NOT_ALLOWED' : 'PREPARE_INCOMPLETE'
      this.#lane.fail(code, describeOpError('put', op.at.describe(op.ref), op.error), true)
    }
  }

  finish(at: number): void {
    endLane(this.#lane, at)
  }
}
