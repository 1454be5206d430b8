/**
 * Repeats the operations of a log. The lanes take those of their agent in turn. An operation on an object that changes waits for
 * earlier ones, so that the storage sees the same objects as before.
 */

import { UNKNOWN_VARIANT } from '../../../work/contents/variants.ts'
import { isWriting, OPS } from '../../../work/operations.ts'
import type { DataSpec, ExecuteWork } from '../../../work/types.ts'
import { anyVariant } from '../../contents/content.ts'
import { NOTED_LENGTH } from '../../lanes/counters/script-times.ts'
import type { LogPart } from '../../lanes/jobs.ts'
import { isUnanswered, type LaneAction, type LaneContext } from '../../lanes/lane.ts'
import { ListedNames } from '../../lanes/load/parts.ts'
import type { Operation } from '../../stores/operation.ts'
import type { Store } from '../../stores/types.ts'

/**
 * Gives one lane the next operations of a log, and holds each back until the earlier ones on its object have ended. Their positions in the
 * log are in `Operation.item`.
 */
export class ReplayScript {
  /** Requests may be written ahead: once the earlier operations on its object have ended, nothing delays an operation. */
  readonly isAhead = true
  /** One for each kind of operation, as in OPS. */
  readonly actions: readonly LaneAction[]
  readonly #work: ExecuteWork
  readonly #data: DataSpec
  readonly #lane: LaneContext
  readonly #own: Uint32Array
  readonly #after: Uint32Array
  readonly #ended: Int32Array
  readonly #speed: number
  readonly #names: ListedNames
  readonly #stores: readonly Store[]
  readonly #ops: Uint8Array
  readonly #nameOf: Uint32Array
  readonly #bytes: Float64Array
  readonly #starts: Float64Array
  /** Of each object that this replay has put; -1 if unknown. Lanes on all threads share them. */
  readonly #sizes: Float64Array
  readonly #times: Float64Array | null

  constructor(lane: LaneContext, { log, own, sizes, ended, times }: LogPart, work: ExecuteWork) {
    const { loggedOps, ops } = work
    this.#times = times === null ? null : new Float64Array(times)
    this.#lane = lane
    this.#own = new Uint32Array(own)
    this.#after = new Uint32Array(log.after)
    this.#ended = new Int32Array(ended)
    this.#speed = loggedOps?.speed ?? 1
    this.#names = new ListedNames(log.names)
    this.#stores = log.names.bases.map((base) => lane.openStore(base))
    this.#ops = new Uint8Array(log.ops)
    this.#nameOf = new Uint32Array(log.nameOf)
    this.#bytes = new Float64Array(log.bytes)
    this.#starts = new Float64Array(log.starts)
    this.#sizes = new Float64Array(sizes)
    this.#work = work
    this.#data = ops[0]?.data ?? { fill: 'random', dedupFactor: 1, compressFactor: 1 }
    this.actions = OPS.map((name, row) => {
      const next = (op: Operation): boolean => this.#fillIn(op, action)
      const action: LaneAction = { name, op: row, row, weight: 1, gate: this, refills: false, next }
      return action
    })
  }

  /** Takes the next operation; undefined if none is left. */
  take(op: Operation): LaneAction | undefined {
    const next = Atomics.add(this.#lane.cursors, 0, 1)
    if (next >= this.#own.length) return undefined
    op.item = this.#own[next] ?? 0
    return this.actions[this.#ops[op.item] ?? 0]
  }

  /** Whether the operations have ended that must come before this one. */
  tryEnter({ item }: Operation): boolean {
    const counter = 2 * (this.#nameOf[item] ?? 0) + (isWriting(this.#ops[item] ?? 0) ? 0 : 1)
    return Atomics.load(this.#ended, counter) >= (this.#after[item] ?? 0)
  }

  /** Counts an operation as ended, so that later ones on its object may begin. */
  leave({ item }: Operation): void {
    const all = 2 * (this.#nameOf[item] ?? 0)
    Atomics.add(this.#ended, all, 1)
    if (isWriting(this.#ops[item] ?? 0)) Atomics.add(this.#ended, all + 1, 1)
  }

  /** Whether the stage has chosen these operations itself, on objects that the plan has put. */
  get isScripted(): boolean {
    return this.#times !== null
  }

  /** Keeps the times of a success, and how long an operation without an answer has waited. */
  noteEnd({ item, step, begunAt, endedAt, error }: Operation): void {
    if (this.#times === null || (error !== undefined && !isUnanswered(error))) return
    const { startAt } = this.#lane.timing
    // The latency of a put leaves out the time for making its contents, in which the storage keeps working.
    const end = step === 'put' ? performance.now() : endedAt
    this.#times.set([begunAt - startAt, Math.max(0, end - startAt), Number(error === undefined)], NOTED_LENGTH * item)
  }

  /** When the operation should start, by the lane's clock, ms. */
  next({ item }: Operation): number {
    return this.#lane.timing.startAt + (this.#starts[item] ?? 0) / this.#speed
  }

  #fillIn(op: Operation, action: LaneAction): boolean {
    const { job, random } = this.#lane
    const object = this.#nameOf[op.item] ?? 0
    const bytes = this.#bytes[op.item] ?? 0
    const store = this.#stores[this.#names.baseOf(object)]
    if (store === undefined) throw new RangeError(`Object ${object} of the log has no store`)
    op.ref.pointToListed(this.#names, 0, object)
    op.ref.size = -1
    op.store = store
    op.action = action
    op.step = action.name
    op.data = this.#data
    op.size = this.#sizes[object] ?? -1
    op.range = 0
    op.verifies = false
    op.partBytes = null
    op.syncs = this.#work.syncsScripted === true
    if (action.name === 'get' && this.isScripted && bytes >= op.size) {
      op.ref.size = bytes
      op.verifies = this.#work.verify
      op.forms = [this.#data]
      op.variant = job.variant ?? UNKNOWN_VARIANT
    } else if (action.name === 'get') {
      op.range = bytes
      // The log says how many bytes were read, but not from where.
      op.pick = random.fraction()
    } else if (action.name === 'put') {
      op.size = bytes
      op.variant = job.variant ?? anyVariant()
      this.#sizes[object] = bytes
    } else if (action.name === 'delete') this.#sizes[object] = -1
    return true
  }
}
