/** One lane at a fixed rate: when it may take an operation, when that is due, and what it counts if it never sends it. */

import { movesData } from '../../../work/operations.ts'
import type { ExecuteWork } from '../../../work/types.ts'
import { LaneWaits } from '../../lanes/counters/lane-waits.ts'
import type { LaneContext } from '../../lanes/lane.ts'
import { stoppedAt } from '../../lanes/stop-time.ts'
import type { Operation } from '../../stores/operation.ts'
import { native } from '../../system/native.ts'
import { WHEN_DUE } from '../../system/queue-layout.ts'
import { Schedule } from '../../system/schedule.ts'
import type { LogScript } from '../replay/lane.ts'

/** By the lane's clock, ms, like all times here. */
interface Window {
  readonly measuredFrom: number
  readonly deadline: number
}

/**
 * Gives the operations of one lane their due times, at a fixed rate or from a log. It records their waits, and those that were never sent.
 */
export class LanePace {
  /** Whether operations may be chosen ahead, because the lane's worker takes their times when it is free. */
  readonly choosesAhead: boolean
  /** The current operation has waited for the `concurrency` of its entry. */
  wasHeld = false
  readonly #lane: LaneContext
  readonly #window: Window
  /** A replay has the times of its log instead. */
  readonly #schedule: Schedule | null
  readonly #replay: LogScript | null
  readonly #waits: LaneWaits
  /** Null until this class has given a time. It never does if the C module runs the load, which then counts the waits. */
  #lastDue: number | null = null
  /** What the current operation has taken of a rate in bytes. */
  #takenBytes = 0

  constructor(lane: LaneContext, work: ExecuteWork, window: Window, replay: LogScript | null) {
    const { job, assignment, entries } = lane
    this.#lane = lane
    this.#window = window
    this.#replay = replay
    this.#schedule = assignment.schedule === undefined || replay !== null ? null : new Schedule(assignment.schedule)
    this.#waits = new LaneWaits(lane.recorder)

    // If the work is limited, a slow lane would keep its last operations from the free lanes.
    const isEndless = work.opsMax === null && work.isEpoch !== true
    const isIndependent = assignment.ops.every((at) => entries[at]?.order !== 'once' && entries[at]?.limit === 0)
    const hasWorker = job.remote === null && native() === null
    // A rate in bytes must learn what each operation has moved before the next one.
    this.choosesAhead =
      this.#schedule?.isInBytes === false && hasWorker && isEndless && isIndependent && assignment.inJob.depth === 1
  }

  /** When the first operation that no lane has taken is due. In a replay: not before this time. */
  get nextDue(): number {
    return this.#schedule === null ? (this.#lastDue ?? 0) : this.#lane.timing.startAt + this.#schedule.nextMs
  }

  /** No operation becomes due from this time on. */
  get endsAt(): number {
    return Math.min(this.#window.deadline, stoppedAt(this.#lane.job) - this.#lane.timing.toEngineClock)
  }

  /** Returns when an operation that the lane has just chosen is due. */
  take(op: Operation): number {
    this.wasHeld = false
    if (this.choosesAhead) this.#lastDue = WHEN_DUE
    else if (this.#schedule === null) this.#lastDue = this.#replay?.next(op) ?? 0
    else {
      this.#takenBytes = this.#bytesOf(op, this.#schedule)
      this.#lastDue = this.#lane.timing.startAt + this.#schedule.take(this.#takenBytes)
    }
    return this.#lastDue
  }

  /** As `bytes_of` in native/lane.c. */
  #bytesOf({ action, size, range }: Operation, schedule: Schedule): number {
    if (action === null || !movesData(action.name)) return 0
    if (size < 0) return range > 0 ? range : schedule.guessedBytes
    return range > 0 ? Math.min(range, size) : size
  }

  /** Notes that the current operation of a replay still waits for an earlier one on its object. */
  noteBlocked(): void {
    this.#waits.blockedUntil = performance.now()
  }

  /** Records how long an operation waited, and corrects a rate in bytes by what it has moved. Call it after the last attempt. */
  noteEnded(op: Operation): void {
    if (this.#lastDue === null) return
    this.#waits.note(op, this.#window.measuredFrom, this.wasHeld)

    // An operation that has failed keeps its bytes. Otherwise errors would speed up the load.
    const hasMoved = op.error === undefined && op.action !== null && movesData(op.action.name)
    if (hasMoved && this.#schedule?.isInBytes) this.#schedule.settle(this.#takenBytes, op.answer)
  }

  /**
   * Counts an operation as unanswered if the lane has taken it, and the stage ended before it could begin. engine/meters/unsent.ts counts
   * those that no lane took.
   */
  noteUnsent({ action, startAt, range, size, step, paths }: Operation): void {
    const { endsAt } = this
    const { measuredFrom } = this.#window
    const isDue = startAt !== WHEN_DUE && startAt < endsAt && Number.isFinite(endsAt)
    if (action === null || !isDue || endsAt <= measuredFrom) return

    const { recorder } = this.#lane
    const bytes = movesData(action.name) ? range || Math.max(0, size) : 0
    const objects = step === 'bulk' ? paths.length : 1
    for (let left = objects; left > 0; left--) recorder.unanswered(action.row, bytes, (endsAt - startAt) * 1e6)
    this.#waits.note({ startAt, begunAt: endsAt, endedAt: endsAt }, measuredFrom, true)
  }
}
