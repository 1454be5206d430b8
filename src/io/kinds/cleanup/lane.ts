/**
 * One lane of a cleanup. It only deletes objects that prepare stages and puts of this run created. On S3, a request deletes up to a
 * thousand objects with all their versions. hidden-objects.ts removes what listings don't show.
 */

import { HEAD } from '../../lanes/counters/board.ts'
import type { Job } from '../../lanes/jobs.ts'
import {
  endLane,
  forEachDeleted,
  isMissing,
  isStopped,
  type LaneContext,
  logOperation,
  type Next,
  recordFailure,
  type Script,
  storesOf,
  takeNext,
} from '../../lanes/lane.ts'
import { urisOf } from '../../lanes/lane-plan.ts'
import { type LoadEntry, newEntry } from '../../lanes/load/load.ts'
import { type CollectionStores, loadParts, TAKEN_AT_ONCE } from '../../lanes/load/parts.ts'
import { codeOf, describeOpError, messageOf } from '../../shared/errors.ts'
import { collectionsIn } from '../../shared/objects/collections.ts'
import { isIn, objectsIn, type Share } from '../../shared/objects/shares.ts'
import { deletionOf, type TreeShare } from '../../shared/objects/subtrees.ts'
import { OPS } from '../../shared/operations.ts'
import { causeOf } from '../../shared/results/causes.ts'
import type { CleanupWork } from '../../shared/types.ts'
import { isRemote } from '../../shared/uri.ts'
import { isHarmlessRmdirError } from '../../stores/file.ts'
import { Operation } from '../../stores/operation.ts'
import type { Store } from '../../stores/types.ts'
import { sleep } from '../../system/clock.ts'
import { noteFound, objectsOf } from './listing.ts'
import { preparedShareOf } from './prepared-share.ts'
import { type PutPlace, type PutRange, PutShare } from './put-share.ts'

/** Objects that a lane takes at once if JavaScript chooses them. */
const CHOSEN_AT_ONCE = 64
/** Objects that one request deletes. */
const BATCH = 1000
/** Names of leftover objects in one warning. */
const NAMED_MAX = 10
/** How often a lane on S3 checks whether the other lanes have caught up, ms. */
const MEET_MS = 5

const DELETE = OPS.indexOf('delete')
const LIST = OPS.indexOf('list')

/** The prepared objects, except for subtrees. Those are scripted like the run's puts, because their folders must follow their files. */
export function describeCleanup({ context }: Job, work: CleanupWork): LoadEntry[] {
  const collections = collectionsIn(work, context)
  const parts = loadParts(collections, deletionOf(work.sharing, collections, context).shares, false)
  return [newEntry({ name: 'delete', op: DELETE, step: 'delete', order: 'once', batch: TAKEN_AT_ONCE, parts })]
}

/** What the agent deletes. It may have thousands of parts, so the lanes of a thread share it. */
interface Deletes {
  /** `collection`: its index. */
  readonly parts: readonly (Share & { readonly collection: number })[]
  readonly trees: readonly TreeShare[]
  readonly places: readonly PutPlace[]
  /** When a lane of this thread last deleted an object, by the thread's clock, ms. */
  deletedAt: number
}

const deletesByJob = new WeakMap<Job, Deletes>()

function deletesOf(job: Job, work: CleanupWork): Deletes {
  const known = deletesByJob.get(job)
  if (known !== undefined) return known

  const { sections, trees } = preparedShareOf(work, job)
  const parts = sections.flatMap((own, collection) =>
    own.flatMap(({ shares }) => shares.map((share) => ({ ...share, collection }))),
  )
  const deletes = { parts, trees, places: new PutShare(work, job.context).places, deletedAt: 0 }
  deletesByJob.set(job, deletes)
  return deletes
}

export class CleanupLane implements Script {
  readonly #lane: LaneContext
  readonly #work: CleanupWork
  readonly #stores: readonly CollectionStores[]
  readonly #deletes: Deletes
  /** Number of objects that JavaScript has to choose from its parts. */
  #count: number
  /** Number of collections that belong to this agent or are shared. The ones after them belonged to lost agents. */
  readonly #ownCollections: number
  readonly #steps: Iterator<Next>
  /** What `#steps` fills in, and whether all earlier operations have ended. */
  #op = new Operation()
  #isAlone = true
  /** Null if objects are deleted one by one. */
  readonly #batches: Map<Store, string[]> | null
  /** The first objects that couldn't be deleted, and the number of all. */
  readonly #left: string[] = []
  #leftCount = 0
  /** Time spent removing folders, ms. */
  #foldersMs = 0
  readonly resumeAt = 0
  readonly deadline = Number.POSITIVE_INFINITY
  wait: Promise<unknown> | null = null

  constructor(lane: LaneContext, work: CleanupWork) {
    this.#lane = lane
    this.#work = work
    const { context } = lane.job
    this.#ownCollections = collectionsIn(work, { agent: context.agent }).length
    this.#deletes = deletesOf(lane.job, work)
    this.#stores = storesOf(lane)
    this.#count = objectsIn(this.#deletes.parts)
    // A strict cleanup looks at each object, so batches would gain nothing.
    this.#batches = work.mode !== 'strict' && urisOf(work).every(isRemote) ? new Map() : null
    this.#steps = this.#plan()
  }

  get measuredFrom(): number {
    return this.#lane.timing.startAt
  }

  begin(): void {}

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

  /** Yields after it has filled in an operation, or if it has to wait. */
  *#plan(): Generator<Next> {
    yield* this.#removePrepared()
    yield* this.#removeTrees()

    const { job, seat } = this.#lane
    for (const { puts, ranges } of this.#deletes.places) {
      const own = ranges.filter(({ group }) => group % job.threads === seat.index % job.threads)
      for (const same of Map.groupBy(own, ({ kind }) => kind).values()) {
        // Lanes begin at different ranges, so that these are listed at the same time. Then they help with the others.
        const first = Math.floor((seat.index * same.length) / job.lanes)
        for (const range of [...same.slice(first), ...same.slice(0, first)]) yield* this.#removePuts(puts, range)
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
    const batch = this.#batches.get(store) ?? []
    this.#batches.set(store, batch)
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

  *#removePrepared(): Generator<Next> {
    const take = () => takeNext(this.#lane, this.#count, this.#batches === null ? CHOSEN_AT_ONCE : BATCH)
    let taken = take()
    let before = 0

    for (const { collection, first, step, count } of this.#deletes.parts) {
      while (taken !== null && taken.first < before + count) {
        yield* this.#removeNumber(collection, first + (taken.first - before) * step)
        if (++taken.first === taken.end) taken = take()
      }
      before += count
    }
    yield* this.#flush()
  }

  *#removeNumber(collection: number, number: number): Generator<Next> {
    const from = this.#stores[collection]
    if (from === undefined) return

    this.#op.ref.point(from.collection, from.index, number)
    this.#op.store = from.stores[from.collection.baseOf(number)] ?? null
    yield* this.#remove()
  }

  /** Deletes one subtree after another, each with its folders. */
  *#removeTrees(): Generator<Next> {
    for (let next = this.#nextSubtree(); next !== null; next = this.#nextSubtree()) {
      const { subtrees, collection: at } = next.tree
      const from = this.#stores[at]
      if (from === undefined) continue
      for (let turn = 0; turn < subtrees.objects; turn++) {
        yield* this.#removeNumber(at, subtrees.numberOf(next.index, turn))
      }
      for (const dir of subtrees.folders(next.index))
        for (const store of from.stores) yield* this.#removeFolder(store, dir)
    }
    yield* this.#flush()
  }

  #nextSubtree(): { readonly tree: TreeShare; readonly index: number } | null {
    if (this.#deletes.trees.length === 0) return null
    let left = Atomics.add(this.#lane.cursors, 1, 1)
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

  /** Lists a range, and takes this lane's share of the names, so that no list has to be kept. */
  *#removePuts({ folder, prefix }: PutPlace['puts'], range: PutRange): Generator<Next> {
    const { walks } = this.#lane
    const store = this.#lane.openStore(folder)
    const key = JSON.stringify([folder, prefix, range.start])
    for (;;) {
      let names: ReturnType<typeof walks.next>
      const from = performance.now()
      try {
        names = walks.next(key, () => objectsOf(this.#lane, store, range))
      } catch (error) {
        if (!isMissing(error)) this.#failToList(store, from, error)
        break
      }
      if (names === null) break
      if (names instanceof Promise) {
        this.wait = names
        yield 'later'
        continue
      }
      noteFound(this.#lane, range)
      for (const path of names) {
        const cut = path.lastIndexOf('/') + 1
        this.#op.store = store
        this.#op.ref.name(path.slice(0, cut), path.slice(cut))
        yield* this.#remove()
      }
    }
    yield* this.#flush()
  }

  #failToList(store: Store, from: number, error: unknown): void {
    const op = new Operation()
    Object.assign(op, { store, error, begunAt: from, endedAt: performance.now() })
    op.ref.name('', '')
    logOperation(this.#lane, op, 'list', from, false)
    this.#report('list', op)
  }

  /** Waits for the other lanes: the next place may show the same objects through another host, so they must be deleted by then. */
  *#meetOthers(key: string): Generator<Next> {
    const { walks, job } = this.#lane
    while (!this.#isAlone) yield 'later'
    walks.end(key)
    while (walks.endedBy(key) < job.seats.length) {
      if (job.remote !== null) this.wait = sleep(MEET_MS)
      yield 'later'
    }
  }

  drop(): void {}

  endLoad(): void {
    this.#count = 0
  }

  end(op: Operation): number {
    if (op.step === 'rmdir') this.#endFolder(op)
    else if (op.step !== 'bulk') this.#endOne(op)
    else forEachDeleted(op, () => this.#endOne(op))
    return 0
  }

  #endFolder({ at: store, ref, begunAt, endedAt, error }: Operation): void {
    this.#foldersMs += endedAt - begunAt
    if (error === undefined || isHarmlessRmdirError(error)) return
    this.#lane.warn(causeOf('FOLDER_NOT_REMOVED', { folder: store.describe(ref), reason: messageOf(error) }))
  }

  #endOne(op: Operation): void {
    const { recorder } = this.#lane
    const { begunAt, endedAt, error } = op
    logOperation(this.#lane, op, 'delete', begunAt, false)
    if (error === undefined) {
      recorder.success(DELETE, 0, (endedAt - begunAt) * 1e6)
      recorder.add(HEAD.DELETED, 1)
      this.#deletes.deletedAt = endedAt
    } else if (isMissing(error) && (this.#work.mode !== 'strict' || this.#mayBeMissing(op)))
      recorder.add(HEAD.MISSING, 1)
    else this.#report('delete', op)
  }

  /** Lost, late and failed agents may not have created everything, or in places that this host can't see. */
  #mayBeMissing({ ref: { collection, collectionIndex, number } }: Operation): boolean {
    if (collection === null) return false
    const unmade = this.#lane.job.unmade[collectionIndex] ?? []
    return collectionIndex >= this.#ownCollections || unmade.some((share) => isIn(share, number))
  }

  #report(name: 'delete' | 'list', op: Operation): void {
    const { at: store, ref, error } = op
    const failed = { op: name === 'list' ? LIST : DELETE, name, bytes: 0, measured: true }
    recordFailure(this.#lane, failed, op)
    if (this.#batches !== null && name === 'delete' && this.#leftCount++ < NAMED_MAX)
      this.#left.push(store.describe(ref))
    // Whoever has stopped the stage gives the reason.
    if (codeOf(error) === 'CANCELLED') return

    if (this.#work.mode !== 'best_effort') {
      // If only deletes hang, the listings between them look like progress, and each batch would wait for its own timeout.
      const hangs = codeOf(error) === 'TIMED_OUT' && this.#deletes.deletedAt < (op.begunAt + op.endedAt) / 2
      this.#lane.fail('CLEANUP_INCOMPLETE', describeOpError(name, store.describe(ref), error), hangs)
    }
  }

  #tellLeft(): void {
    const more = this.#leftCount - NAMED_MAX
    if (this.#left.length === 0) return
    const rest = more > 0 ? ` and ${more} more` : ''
    this.#lane.warn(causeOf('OBJECTS_NOT_DELETED', { objects: this.#left.join(', ') + rest }))
  }

  finish(at: number): void {
    const { recorder, timing } = this.#lane
    this.#tellLeft()
    // Folders aren't counted, so their time must not lower the rate of deletes.
    if (this.#foldersMs > 0) recorder.set(HEAD.MEASURED_UNTIL, at - this.#foldersMs + timing.toEngineClock)
    endLane(this.#lane, at)
  }
}
