/**
 * One lane of a cleanup. It only deletes objects that prepare stages and puts of this run created, and the data sets that it names.
 * On S3, a request deletes up to a thousand objects with all their versions. hidden-objects.ts removes what listings don't show.
 */

import { codeOf, describeOpError, messageOf } from '../../../shared/io-errors.ts'
import { isRemote } from '../../../shared/uri.ts'
import type { Leftovers } from '../../../work/inventory/sources.ts'
import { urisOf } from '../../../work/lanes/lane-plan.ts'
import { collectionsIn } from '../../../work/objects/collections.ts'
import { allBelow, has, intersection, union } from '../../../work/objects/selection.ts'
import { objectsIn, type Share } from '../../../work/objects/shares.ts'
import type { TreeShare } from '../../../work/objects/subtrees.ts'
import { OPS } from '../../../work/operations.ts'
import { causeOf } from '../../../work/results/causes.ts'
import type { CleanupWork } from '../../../work/types.ts'
import { isOfThread } from '../../lanes/bulk-work.ts'
import { HEAD } from '../../lanes/counters/board.ts'
import type { Job } from '../../lanes/jobs.ts'
import {
  beat,
  endLane,
  forEachDeleted,
  isStopped,
  type LaneContext,
  logOperation,
  type Next,
  recordFailure,
  type Script,
  storesOf,
  takeNext,
} from '../../lanes/lane.ts'
import { type LoadEntry, newEntry, newPart } from '../../lanes/load/load.ts'
import { type CollectionStores, TAKEN_AT_ONCE } from '../../lanes/load/parts.ts'
import { isHarmlessRmdirError, isNotEmpty } from '../../stores/file.ts'
import { Operation } from '../../stores/operation.ts'
import type { Store } from '../../stores/types.ts'
import { sleep } from '../../system/clock.ts'
import { noteFound, SUBTREES_TAKEN } from './cursors.ts'
import { LaneFolders } from './lane-folders.ts'
import { keptObjects, putsIn, wasRemoved } from './listing.ts'
import { type PreparedShare, preparedShareOf } from './prepared-share.ts'
import { type PutPlace, type PutRange, PutShare } from './put-share.ts'
import { rollOf } from './roll.ts'
import { unsureObjects } from './unsure-objects.ts'

/** Objects that a lane takes at once if JavaScript chooses them. */
const CHOSEN_AT_ONCE = 64
/** Objects that one request deletes. */
const BATCH = 1000
/** A lane takes at most this many numbers for each object that it deletes. */
const SPACING_MAX = 1000
/** After passing over this many numbers, a lane lets its thread read the answers of the other lanes. */
const SKIPPED_AT_ONCE = 65_536
/** Names of leftover objects in one warning. */
const NAMED_MAX = 10
/** How often a lane on S3 checks whether the other lanes have caught up, ms. */
const MEET_MS = 5

const DELETE = OPS.indexOf('delete')
const LIST = OPS.indexOf('list')

/**
 * Describes the deletes of this agent's prepared files as a load that the C module can run. It leaves out object storage and subtrees.
 * Subtrees are scripted like the run's puts, because their folders must be deleted after their files.
 */
export function describeCleanup(job: Job, work: CleanupWork): LoadEntry[] {
  const { sections } = preparedShareOf(work, job)
  const parts = collectionsIn(work, job.context).flatMap((collection, index) => {
    const share = sections[index]?.[0]?.shares[0]
    if (share === undefined || collection.bases.some(isRemote)) return []

    const { there, unsure } = job.leftovers[index] as Leftovers
    const numbers = intersection({ ...share, table: null }, union(there, unsure))
    const naming = { kind: 'numbered', collection, index, isSized: false } as const
    return numbers.count === 0 ? [] : newPart(naming, [collection.data], allBelow(numbers.count), { numbers })
  })
  return [newEntry({ name: 'delete', op: DELETE, step: 'delete', order: 'once', batch: TAKEN_AT_ONCE, parts })]
}

/** What the agent deletes. It may have thousands of parts, so the lanes of a thread share it. */
interface Deletes extends PreparedShare {
  /** `collection`: its index. */
  readonly parts: readonly (Share & { readonly collection: number })[]
  readonly places: readonly PutPlace[]
  readonly laneFolders: Map<PutRange, LaneFolders>
  /** When a lane of this thread last deleted an object, by the thread's clock, ms. */
  deletedAt: number
}

const deletesByJob = new WeakMap<Job, Deletes>()

function deletesOf(job: Job, work: CleanupWork): Deletes {
  const prepared = preparedShareOf(work, job)
  const parts = prepared.sections.flatMap((own, collection) =>
    own.flatMap(({ shares }) => shares.map((share) => ({ ...share, collection }))),
  )
  const { places } = new PutShare(work, job.context)
  return { ...prepared, parts, places, laneFolders: new Map(), deletedAt: 0 }
}

/**
 * Chooses the deletes of one lane of a cleanup, and records their outcomes. `#plan` is one generator, which each call of `next` resumes.
 * It yields `ready` when it has filled in `#op`, and `later` if the lane must wait. The lane performs the operation, and calls `end`.
 */
export class CleanupLane implements Script {
  readonly #lane: LaneContext
  readonly #work: CleanupWork
  readonly #stores: readonly CollectionStores[]
  readonly #deletes: Deletes
  /** Number of objects that JavaScript has to choose from its parts. */
  #count: number
  readonly #steps: Iterator<Next>
  /** The arguments of the current call of `next`: the operation to fill in, and whether all earlier ones have ended. */
  #op = new Operation()
  #isAlone = true
  /** The paths that wait for a bulk delete. Null if objects are deleted one by one. */
  readonly #batches: Map<Store, string[]> | null
  /** The first objects that couldn't be deleted, and the number of all. */
  readonly #left: string[] = []
  #leftCount = 0
  #skipped = 0
  /** Time spent removing the folders of trees, ms. */
  #foldersMs = 0
  /** The operations under way that remove folders of mkdirs. */
  readonly #pendingRmdirs = new Set<Operation>()
  /** Folders of mkdirs that weren't empty. They may contain puts of the run. */
  readonly #filledFolders: string[] = []
  readonly resumeAt = 0
  readonly deadline = Number.POSITIVE_INFINITY
  wait: Promise<unknown> | null = null

  constructor(lane: LaneContext, work: CleanupWork) {
    this.#lane = lane
    this.#work = work
    this.#deletes = deletesByJob.getOrInsertComputed(lane.job, (job) => deletesOf(job, work))
    this.#stores = storesOf(lane)
    this.#count = objectsIn(this.#deletes.parts)
    // A strict cleanup looks at each object, so batches would gain nothing.
    this.#batches = work.mode !== 'strict' && urisOf(work).every(isRemote) ? new Map() : null
    this.#steps = this.#plan()
  }

  get measuredFrom(): number {
    return this.#lane.timing.startAt
  }

  next(op: Operation, isAlone: boolean): Next {
    if (isStopped(this.#lane)) return 'over'
    op.renew()
    op.step = 'delete'
    op.looksFirst = this.#work.mode === 'strict'
    this.#op = op
    this.#isAlone = isAlone
    this.wait = null
    const { done, value } = this.#steps.next()
    return done === true ? 'over' : value
  }

  *#plan(): Generator<Next> {
    yield* this.#removePrepared()
    yield* this.#removeTrees()
    yield* this.#removeUnsure()
    yield* this.#removeDataSets()

    for (const { puts, ranges } of this.#deletes.places) {
      const own = ranges.filter(({ group }) => isOfThread(this.#lane, group))
      for (const same of Map.groupBy(own, ({ kind }) => kind).values()) {
        for (const range of this.#fromOwnStart(same)) yield* this.#removePuts(puts, range)
      }
      if (this.#deletes.places.length > 1) yield* this.#meetOthers(puts.folder + puts.prefix)
    }
  }

  /** Deletes the object that `#op` points to, at once or with others. */
  *#remove(): Generator<Next> {
    const { store, ref } = this.#op
    if (store === null) return
    if (this.#batches === null) {
      yield 'ready'
      return
    }
    const batch = this.#batches.getOrInsert(store, [])
    batch.push(ref.dir + ref.file)
    if (batch.length === BATCH) yield* this.#flush()
  }

  *#flush(): Generator<Next> {
    for (const [store, paths] of this.#batches ?? []) {
      this.#batches?.delete(store)
      this.#op.store = store
      this.#op.step = 'bulk'
      this.#op.paths = paths
      yield 'ready'
    }
  }

  /** Deletes this agent's prepared objects. Lanes take ranges of positions, which count through all parts. */
  *#removePrepared(): Generator<Next> {
    // If only every third number is this agent's, a lane takes 3,000 for one batch. Its names then stay close to each other.
    const spacing = Math.max(1, Math.min(SPACING_MAX, Math.floor(this.#count / Math.max(1, this.#deletes.count))))
    const take = () => takeNext(this.#lane, this.#count, spacing * (this.#batches === null ? CHOSEN_AT_ONCE : BATCH))
    let taken = take()
    let partStart = 0

    for (const { collection, first, step, count } of this.#deletes.parts) {
      while (taken !== null && taken.first < partStart + count) {
        yield* this.#removeNumber(collection, first + (taken.first - partStart) * step)
        if (++taken.first < taken.end) continue
        if (spacing > 1) yield* this.#flush()
        taken = take()
      }
      partStart += count
    }
    yield* this.#flush()
  }

  *#removeNumber(collection: number, number: number): Generator<Next> {
    const from = this.#stores[collection]
    const store = from?.stores[from.collection.baseOf(number)]
    if (from === undefined || store === undefined) return

    const { there, unsure } = this.#lane.job.leftovers[collection] as Leftovers
    if (has(there, number) || (has(unsure, number) && !isRemote(store.base))) {
      this.#op.ref.point(from.collection, from.index, number)
      this.#op.store = store
      yield* this.#remove()
    } else if (++this.#skipped % SKIPPED_AT_ONCE === 0) {
      beat(this.#lane)
      yield 'later'
    }
  }

  /** Lists and deletes the prepared objects on object storage that may or may not exist. Threads take different sections. */
  *#removeUnsure(): Generator<Next> {
    for (const from of this.#stores) {
      const leftovers = this.#lane.job.leftovers[from.index] as Leftovers
      const sections = leftovers.unsure.count === 0 ? [] : (this.#deletes.sections[from.index] ?? [])
      const own = sections.filter((_, at) => isOfThread(this.#lane, at))

      for (const section of this.#fromOwnStart(own)) {
        for (const [at, store] of from.stores.entries()) {
          const list = () => unsureObjects(this.#lane, from, at, section, leftovers)
          if (isRemote(store.base)) yield* this.#removeListed(store, [from.index, at, section.start], list)
        }
      }
    }
  }

  /** Threads take different sets. */
  *#removeDataSets(): Generator<Next> {
    const lane = this.#lane
    const own = (this.#work.dataSets ?? []).filter((_, at) => isOfThread(this.#lane, at))

    for (const folder of this.#fromOwnStart(own)) {
      const store = lane.openStore(folder)
      yield* this.#removeListed(store, [folder], () => keptObjects(lane, store))
    }
  }

  /** Lanes begin at different ranges, so that these are listed at the same time. Then they help with the others. */
  #fromOwnStart<Range>(ranges: readonly Range[]): Range[] {
    const first = Math.floor((this.#lane.assignment.index * ranges.length) / this.#lane.job.lanes)
    return [...ranges.slice(first), ...ranges.slice(0, first)]
  }

  /** Deletes one subtree after another, each with its folders. */
  *#removeTrees(): Generator<Next> {
    for (let next = this.#nextSubtree(); next !== null; next = this.#nextSubtree()) {
      const { subtrees, collection: at } = next.tree
      const from = this.#stores[at]
      if (from === undefined) continue
      for (let item = 0; item < subtrees.objects; item++) {
        yield* this.#removeNumber(at, subtrees.numberOf(next.index, item))
      }
      for (const dir of subtrees.folders(next.index))
        for (const store of from.stores) yield* this.#removeFolder(store, dir)
    }
    yield* this.#flush()
  }

  #nextSubtree(): { readonly tree: TreeShare; readonly index: number } | null {
    if (this.#deletes.trees.length === 0) return null
    let left = Atomics.add(this.#lane.cursors, SUBTREES_TAKEN, 1)
    for (const tree of this.#deletes.trees) {
      if (left < tree.count) return { tree, index: tree.first + left * tree.step }
      left -= tree.count
    }
    return null
  }

  *#removeFolder(store: Store, dir: string): Generator<Next> {
    if (store.hasFolders !== true) return
    this.#op.store = store
    this.#op.ref.name(dir, '')
    this.#op.step = 'rmdir'
    yield 'ready'
  }

  /** Removes the folder of a mkdir that `#op` points to. */
  *#removeMadeFolder(): Generator<Next> {
    this.#op.step = 'rmdir'
    this.#pendingRmdirs.add(this.#op)
    yield 'ready'
  }

  *#removePuts(puts: PutPlace['puts'], range: PutRange): Generator<Next> {
    const lane = this.#lane
    const store = lane.openStore(puts.folder)
    const laneFolders = this.#deletes.laneFolders.getOrInsertComputed(range, () => new LaneFolders())
    const listing = { puts, range: { ...range, onBatch: rollOf(lane)?.note }, laneFolders }

    for (const dir of this.#foldersToRead(laneFolders)) {
      if (isStopped(lane)) break
      const identity = [puts.folder, puts.prefix, range.start, dir]
      if (yield* this.#removeListed(store, identity, () => putsIn(lane, store, listing, dir))) noteFound(lane, range)

      while (this.#pendingRmdirs.size > 0) yield 'later'
      for (const filled of this.#filledFolders.splice(0)) laneFolders.add(filled)
    }
  }

  *#foldersToRead(laneFolders: LaneFolders): Iterable<string> {
    yield ''
    yield* laneFolders.forOneLane()
  }

  /** Takes this lane's share of a listing, so that no list has to be kept. Returns whether it got any names. */
  *#removeListed(
    store: Store,
    identity: readonly unknown[],
    list: () => ReturnType<Store['walk']>,
  ): Generator<Next, boolean> {
    const { walks } = this.#lane
    const key = JSON.stringify(identity)
    let hasFound = false
    for (;;) {
      let names: ReturnType<typeof walks.next>
      const from = performance.now()
      try {
        names = walks.next(key, list)
      } catch (error) {
        if (!wasRemoved(error, store.base)) this.#failToList(store, from, error)
        break
      }
      if (names === null) break
      if (names instanceof Promise) {
        this.wait = names
        yield 'later'
        continue
      }
      hasFound = true
      for (const path of names) {
        this.#op.store = store
        this.#op.ref.path(path)
        yield* store.hasFolders === true && this.#op.ref.file === '' ? this.#removeMadeFolder() : this.#remove()
      }
    }
    yield* this.#flush()
    return hasFound
  }

  #failToList(store: Store, from: number, error: unknown): void {
    const op = new Operation()
    Object.assign(op, { store, error, begunAt: from, endedAt: performance.now() })
    op.ref.name('', '')
    logOperation(this.#lane, op, 'list', from, false)
    this.#reportFailure('list', op)
  }

  /** Waits for the other lanes: the next place may show the same objects through another host, so they must be deleted by then. */
  *#meetOthers(key: string): Generator<Next> {
    const { walks, job } = this.#lane
    while (!this.#isAlone) yield 'later'
    walks.end(key)
    while (walks.endedBy(key) < job.assignments.length) {
      if (job.remote !== null) this.wait = sleep(MEET_MS)
      yield 'later'
    }
  }

  endLoad(): void {
    this.#count = 0
  }

  end(op: Operation): number {
    if (op.step === 'rmdir') this.#endFolder(op)
    else if (op.step !== 'bulk') this.#endDelete(op)
    else forEachDeleted(op, () => this.#endDelete(op))
    return 0
  }

  #endFolder(op: Operation): void {
    const { at: store, ref, begunAt, endedAt, error } = op
    const isOfMkdir = this.#pendingRmdirs.delete(op)
    if (!isOfMkdir) this.#foldersMs += endedAt - begunAt
    else if (isNotEmpty(error)) this.#filledFolders.push(ref.dir)

    if (error === undefined || isHarmlessRmdirError(error)) return
    this.#lane.warn(causeOf('FOLDER_NOT_REMOVED', { folder: store.describe(ref), reason: messageOf(error) }))
  }

  #endDelete(op: Operation): void {
    const { recorder } = this.#lane
    const { begunAt, endedAt, error } = op
    logOperation(this.#lane, op, 'delete', begunAt, false)
    if (error === undefined) {
      recorder.success(DELETE, 0, (endedAt - begunAt) * 1e6)
      recorder.add(HEAD.DELETED, 1)
      this.#deletes.deletedAt = endedAt
    } else if (wasRemoved(error, op.at.base + op.ref.dir) && (this.#work.mode !== 'strict' || this.#mayBeMissing(op)))
      recorder.add(HEAD.MISSING, 1)
    else this.#reportFailure('delete', op)
  }

  #mayBeMissing({ ref: { collection, collectionIndex, number } }: Operation): boolean {
    const known = collection === null ? undefined : this.#lane.job.leftovers[collectionIndex]
    return known !== undefined && has(known.unsure, number)
  }

  #reportFailure(name: 'delete' | 'list', op: Operation): void {
    const { at: store, ref, error } = op
    const failed = { op: name === 'list' ? LIST : DELETE, name, bytes: 0, measured: true }
    recordFailure(this.#lane, failed, op)
    // The stage was stopped, and already has its reason.
    if (codeOf(error) === 'CANCELLED') return

    if (this.#batches !== null && name === 'delete' && this.#leftCount++ < NAMED_MAX)
      this.#left.push(store.describe(ref))

    if (this.#work.mode !== 'best_effort') {
      // If only deletes hang, the listings between them look like progress, and each batch would wait for its own timeout.
      const hangs = codeOf(error) === 'TIMED_OUT' && this.#deletes.deletedAt < (op.begunAt + op.endedAt) / 2
      this.#lane.fail('CLEANUP_INCOMPLETE', describeOpError(name, store.describe(ref), error), hangs)
    }
  }

  #warnOfLeft(): void {
    const more = this.#leftCount - NAMED_MAX
    if (this.#left.length === 0) return
    const rest = more > 0 ? ` and ${more} more` : ''
    this.#lane.warn(causeOf('OBJECTS_NOT_DELETED', { objects: this.#left.join(', ') + rest }))
  }

  finish(at: number): void {
    const { recorder, timing } = this.#lane
    this.#warnOfLeft()
    // Folders aren't counted, so the time for those of trees must not lower the rate of deletes. Those of mkdirs may be all the work.
    if (this.#foldersMs > 0) recorder.set(HEAD.MEASURED_UNTIL, at - this.#foldersMs + timing.toEngineClock)
    endLane(this.#lane, at)
  }
}
