/**
 * After a load with faults, a lane repeats the operations that have failed. An object that is broken for good may be chosen too
 * seldom to fail again by itself. The repeats are in no figure.
 */

import { codeOf } from '../../../shared/io-errors.ts'
import { LAST_LOOK_MS } from '../../../work/limits.ts'
import { effectOf, OPERATIONS } from '../../../work/operations.ts'
import type { ExecuteWork } from '../../../work/types.ts'
import { HEAD } from '../../lanes/counters/board.ts'
import { isMissing, isStopped, type LaneContext } from '../../lanes/lane.ts'
import { Operation, type Purpose } from '../../stores/operation.ts'

/** A lane keeps this many of its latest failures. */
const KEPT = 64
/** Errors that come at random only show in many repeats, so a lane goes round until it has made this many. */
const REPEATS = 256

/** Keeps a lane's latest failed operations, and repeats them after the load to count whether they still fail. */
export class LastLook {
  readonly #lane: LaneContext
  readonly #work: ExecuteWork
  /** If the workload removes names, a missing object proves nothing. */
  readonly #removes: boolean
  readonly #failed: Operation[] = []
  #left = REPEATS
  #until: number | null = null

  constructor(lane: LaneContext, work: ExecuteWork) {
    this.#lane = lane
    this.#work = work
    this.#removes = work.ops.some((op) => ['remove', 'rename'].includes(effectOf(op)))
  }

  /** Keeps a copy of a failed read or put. These can be repeated any number of times; a delete or a rename can't. */
  keep(op: Operation, { name }: Purpose): void {
    if ((OPERATIONS[name].does !== 'read' && name !== 'put') || !this.#isFault(op.error)) return
    const kept = (this.#failed.length < KEPT ? undefined : this.#failed.shift()) ?? new Operation()
    kept.copyFrom(op)
    this.#failed.push(kept)
  }

  /** Fills in the next repeat, the latest failure first. False if there is none. `deadline`: the end of the load. */
  next(op: Operation, deadline: number): boolean {
    // A load may end before its deadline, or have none.
    this.#until ??= Math.min(deadline, performance.now()) + LAST_LOOK_MS
    const isOver = this.#left === 0 || isStopped(this.#lane) || performance.now() > this.#until
    const kept = isOver ? undefined : this.#failed.pop()
    if (kept === undefined) return false
    this.#failed.unshift(kept)
    this.#left--
    this.#lane.recorder.set(HEAD.REPEATS, 1)
    op.copyFrom(kept)
    Object.assign(op, {
      action: null,
      verifies: false,
      startAt: 0,
      attempt: 1,
      movingMs: 0,
      isCalledOff: false,
      error: undefined,
    })
    return true
  }

  /** Counts the outcome of a repeat. The first one that fails ends the repeats. */
  end(op: Operation): void {
    const { error } = op
    if (this.#isFault(error) || op.isOverdue(this.#work)) {
      this.#lane.recorder.add(HEAD.FAILED_AGAIN, 1)
      this.#left = 0
    } else if (error === undefined) this.#lane.recorder.add(HEAD.SUCCEEDED_AGAIN, 1)
  }

  #isFault(error: unknown): boolean {
    return error !== undefined && codeOf(error) !== 'CANCELLED' && !(this.#removes && isMissing(error))
  }
}
