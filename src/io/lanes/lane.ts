/** What all lanes have in common. */

import { codeOf, type IoErrorCode } from '../../shared/io-errors.ts'
import { collectionsIn } from '../../work/objects/collections.ts'
import { takenAtOnce } from '../../work/objects/shares.ts'
import type { Random } from '../../work/random.ts'
import type { AgentCause } from '../../work/results/causes.ts'
import type { Failure, OpName } from '../../work/types.ts'
import type { ContentPools } from '../contents/content.ts'
import type { Operation, Purpose } from '../stores/operation.ts'
import type { Store } from '../stores/types.ts'
import { type Board, CONTROL, FINISH, HEAD } from './counters/board.ts'
import type { EndpointCounts, FirstBytes } from './counters/details.ts'
import type { ErrorCounter } from './counters/error-counts.ts'
import type { OpRows } from './counters/op-rows.ts'
import type { Recorder } from './counters/recorder.ts'
import type { Job, LaneAssignment, PutNotes, Timing } from './jobs.ts'
import type { LoadEntry } from './load/load.ts'
import type { CollectionStores } from './load/parts.ts'
import type { SharedWalks } from './shared-walk.ts'

/** Whether a lane has another operation: one is `ready`, others must end before (`later`), or there are no more (`over`). */
export type Next = 'ready' | 'later' | 'over'

/** What the C module knows about a lane when its load has ended. */
export interface LoadEnd {
  /** Items of each entry's stretch. */
  readonly made: readonly number[]
  /** The new objects of each entry that the lane's own deletes have taken. */
  readonly removed: readonly number[]
  readonly ranOut: readonly LoadEntry[]
}

/**
 * What a lane does: its driver (file-lane.ts or object-lane.ts) asks `next` for operations, and hands each to `end` afterwards. On files
 * it asks ahead of time, so that no JavaScript runs between two operations. The order is `begin`, `endLoad`, `next` and `end`, `last`,
 * `finish`, `tidy`.
 */
export interface Script {
  /** Called once the stage's start is known. */
  begin?(): void
  /** Fills in the next operation. `isAlone`: all earlier ones of this lane have ended. */
  next(op: Operation, isAlone: boolean): Next
  /** Records an operation. Returns when to do it again, ms; 0 if that isn't wanted. */
  end(op: Operation): number
  /** The C module has run the lane's load, so that `next` only has to give what the load doesn't describe. */
  endLoad(ended: LoadEnd): void
  /** Fills in an operation that follows all others, even after the deadline. False if there is none, or none any more. */
  last?(op: Operation): boolean
  /** Puts things in order after all lanes of the thread have ended. Not measured. */
  tidy?(): void
  /** The time was up before this operation could begin. */
  drop?(op: Operation): void
  /** `at`: when the last operation ended, by the thread's clock, ms. */
  finish(at: number): void
  /** After an error: no operation may begin before this time, ms. */
  readonly resumeAt: number
  /** An operation only begins if it is due, and the lane is free, before this time, ms. */
  readonly deadline: number
  /** The measurement begins at this time, after the warm-up, ms. */
  readonly measuredFrom: number
  /** Operations that were planned for the warm-up belong to it if they begin before this time, ms. Default: `measuredFrom`. */
  readonly warmUntil?: number
  /** After `later`: the time for which the lane waits, ms. 0: it waits for something else. */
  readonly heldUntil?: number
  /** Whether `next` only gives an operation after the one before has ended. */
  readonly takesOne?: boolean
  /** What to wait for after `later`; null: operations of other lanes. */
  readonly wait: Promise<unknown> | null
}

/** What a script gets: its own lane's state, and what it shares with the other lanes. */
export interface LaneContext {
  readonly job: Job
  readonly assignment: LaneAssignment
  /** The load of the stage on this agent. */
  readonly entries: readonly LoadEntry[]
  readonly board: Board
  readonly recorder: Recorder
  readonly control: Int32Array
  readonly cursors: Int32Array
  readonly errors: ErrorCounter
  readonly random: Random
  readonly pools: ContentPools
  /** Listings that the lanes of this thread share. */
  readonly walks: SharedWalks
  /** Null if operations aren't logged. */
  readonly rows: OpRows | null
  /** Null if there is only one endpoint. */
  readonly endpoints: EndpointCounts | null
  /** Null if there are only files. */
  readonly firstBytes: FirstBytes | null
  readonly timing: Timing
  /** Of all lanes of this thread. */
  readonly putNotes: PutNotes
  openStore(base: string): Store
  /** Stores that show the same objects through other hosts, and the store itself. Complete when the lane is set up. */
  alternativesTo(store: Store): readonly Store[]
  warn(found: AgentCause): void
  /** Makes the stage fail, with the first reason given. `stop` also ends the work of all lanes. */
  fail(code: IoErrorCode, message: string, stop: boolean): void
}

/**
 * Claims the next of `total` objects for one lane from a counter that all lanes share, and returns their positions, from `first` to before
 * `end`. Null if none is left. It takes up to `most`, and fewer towards the end, so that all lanes finish at about the same time.
 */
export function takeNext(
  { cursors, job }: LaneContext,
  total: number,
  most: number,
): { first: number; end: number } | null {
  const wanted = takenAtOnce(total - Atomics.load(cursors, 0), job.lanes, most)
  const first = Atomics.add(cursors, 0, wanted)
  return first < total ? { first, end: Math.min(total, first + wanted) } : null
}

/** Tells the engine that this thread doesn't hang. */
export function beat({ control }: Pick<LaneContext, 'control'>): void {
  Atomics.add(control, CONTROL.BEAT, 1)
}

/** Tells whether the stage was stopped, in any way. */
export function isStopped(lane: LaneContext): boolean {
  return Atomics.load(lane.control, CONTROL.STOP) !== 0
}

/** Tells whether the stage was stopped in a way that lets the operations in flight end. */
export function isFinishing(lane: LaneContext): boolean {
  return Atomics.load(lane.control, CONTROL.STOP) === FINISH
}

/** Notes when the lane has started, and from when it measures (the thread's clock, ms). The latter is the same for a late lane. */
export function startLane({ recorder, timing }: LaneContext, at: number, measuredFrom: number): void {
  recorder.set(HEAD.STARTED_AT, at + timing.toEngineClock)
  recorder.set(HEAD.MEASURED_AT, measuredFrom + timing.toEngineClock)
}

/** Notes on the board that the lane has ended at `at` (by the thread's clock, ms), and tells the other lanes that a lane is done. */
export function endLane({ recorder, control, timing }: LaneContext, at: number): void {
  recorder.set(HEAD.ENDED_AT, at + timing.toEngineClock)
  Atomics.store(control, CONTROL.DONE, 1)
  recorder.noteFirstDone()
}

/** Opens and returns the stores of each collection of objects in the lane's work, one for each endpoint. */
export function storesOf(lane: LaneContext): CollectionStores[] {
  const { work, context } = lane.job
  return collectionsIn(work, context).map((collection, index) => ({
    collection,
    index,
    stores: collection.bases.map((base) => lane.openStore(base)),
  }))
}

/** Tells whether the error says that a file or object doesn't exist. */
export function isMissing(error: unknown): boolean {
  const code = codeOf(error)
  return code === 'ENOENT' || code === 'NOT_FOUND'
}

/** Calls `record` for each object of a bulk delete that has ended. Before each call, it sets `op.ref` and `op.error` to that object's. */
export function forEachDeleted(op: Operation, record: () => void): void {
  const { error, paths } = op
  for (const path of paths) {
    op.ref.path(path)
    op.error = error ?? op.failures.get(path)
    record()
  }
}

/** Adds an operation to the log, if there is one. `name`: what it counts as. */
export function logOperation(lane: LaneContext, op: Operation, name: OpName, from: number, warm: boolean): void {
  const { rows, assignment } = lane
  if (rows === null) return
  const { ref, endedAt: to, firstByteAt, error } = op
  rows.add({
    lane: assignment.index,
    op: name,
    store: op.at,
    ref,
    from,
    to,
    firstByteAt,
    answer: op.answer,
    error,
    warm,
  })
}

/** Whether an operation timed out, or still waited when its stage was stopped. */
export function isUnanswered(error: unknown): boolean {
  return ['TIMED_OUT', 'ETIMEDOUT', 'CANCELLED'].includes(codeOf(error))
}

/**
 * Counts a failed operation as an error, and a measured one that timed out also as unanswered. A cancelled one is no error: it only counts
 * as unanswered, if it was measured. `bytes`: what it would have transferred. `from`: when its latency begins.
 */
export function recordFailure(
  lane: LaneContext,
  failed: { readonly op: number; readonly name: string; readonly bytes: number; readonly measured: boolean },
  { error, at: store, ref, begunAt, endedAt }: Operation,
  from = begunAt,
  origin?: Failure['origin'],
): void {
  if (failed.measured && isUnanswered(error)) {
    const ms = Math.max(0, endedAt - from)
    lane.recorder.unanswered(failed.op, Math.max(0, failed.bytes), ms * 1e6)
    lane.endpoints?.unanswered(store, endedAt - begunAt)
  }
  // The stage was stopped; the storage didn't fail.
  if (codeOf(error) === 'CANCELLED') return
  if (failed.measured) lane.recorder.failure(failed.op, Math.max(0, failed.bytes))
  else lane.recorder.warmFailure(failed.op)
  if (isMissing(error)) lane.recorder.add(HEAD.MISSING, 1)
  if (failed.measured && codeOf(error) === 'TIMED_OUT') lane.recorder.add(HEAD.TIMED_OUT, 1)
  lane.errors.add(failed.name, error, store, ref, origin)
}

/** An op as a lane of a workload uses it: chosen from weights, or repeated from a log. */
export interface LaneAction extends Purpose {
  readonly weight: number
  /** Null if all lanes may perform this op at the same time. */
  readonly gate: { tryEnter(op: Operation): boolean; leave(op: Operation): void; readonly isAhead: boolean } | null
  /** True if there may be more objects later. */
  readonly refills: boolean
  /** Chooses the next object, and what to do with it. False if there are no more. */
  next(op: Operation): boolean
}
