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
import { CopiedNames, Rounds } from './rounds.ts'

/** Copies of one operation are spread over the time until the log's next one, but over no more than this, ms. */
const SPREAD_MS_MAX = 1000

/** The two counters of each object. A write waits for all earlier operations on it, and a read only for the writes. */
const ALL_ENDED = 0
const WRITES_ENDED = 1

/** Gives one lane its operations from a log. Their positions in the log are in `Operation.item`. */
export interface LogScript {
  /** One for each kind of operation, as in OPS. */
  readonly actions: readonly LaneAction[]
  /** Whether the stage has chosen these operations itself, on objects that the plan has put. */
  readonly isScripted: boolean
  /** Takes the next operation; undefined if none is left. */
  take(op: Operation): LaneAction | undefined
  /** When the operation should start, by the lane's clock, ms. */
  next(op: Operation): number
  /** Call it after the operation's last attempt. */
  noteEnd(op: Operation): void
}

/** Takes the operations of a log in order of time, and holds each back until the earlier ones on its object have ended. */
export class ReplayScript implements LogScript {
  /** Requests may be written ahead: once the earlier operations on its object have ended, nothing delays an operation. */
  readonly isAhead = true
  readonly actions: readonly LaneAction[]
  readonly #work: ExecuteWork
  readonly #data: DataSpec
  readonly #lane: LaneContext
  // These arrays are views of the shared memory that `LogPart` and `ReplayLog` describe.
  readonly #own: Uint32Array
  readonly #after: Uint32Array
  readonly #ended: Int32Array
  readonly #speed: number
  readonly #names: ListedNames
  /** The names with the folders of their copies. Null if the log has none. */
  readonly #copied: CopiedNames | null
  readonly #rounds: Rounds
  readonly #shares: Uint32Array
  readonly #unsure: Uint8Array | null
  readonly #stores: readonly Store[]
  readonly #ops: Uint8Array
  readonly #nameOf: Uint32Array
  readonly #bytes: Float64Array
  readonly #starts: Float64Array
  readonly #sizes: Float64Array
  readonly #times: Float64Array | null

  constructor(lane: LaneContext, { log, own, copies, ended, times }: LogPart, work: ExecuteWork) {
    const { loggedOps, ops } = work
    this.#times = times === null ? null : new Float64Array(times)
    this.#lane = lane
    this.#own = new Uint32Array(own)
    this.#after = new Uint32Array(log.after)
    this.#ended = new Int32Array(ended)
    this.#speed = loggedOps?.speed ?? 1
    this.#names = new ListedNames(log.names)
    this.#copied = copies === undefined ? null : new CopiedNames(log.names)
    this.#rounds = new Rounds(copies ?? { count: 1, agentIndex: 0, agents: 1 }, log.names.count)
    this.#shares = new Uint32Array(log.shares)
    this.#unsure = copies === undefined ? null : new Uint8Array(copies.unsure)
    this.#stores = log.names.bases.map((base) => lane.openStore(base))
    this.#ops = new Uint8Array(log.ops)
    this.#nameOf = new Uint32Array(log.nameOf)
    this.#bytes = new Float64Array(log.bytes)
    this.#starts = new Float64Array(log.starts)
    this.#sizes = new Float64Array(log.sizes)
    this.#work = work
    this.#data = ops[0]?.data ?? { fill: 'random', dedupFactor: 1, compressFactor: 1 }
    this.actions = OPS.map((name, row) => {
      const next = (op: Operation): boolean => this.#fillIn(op, action)
      const action: LaneAction = { name, op: row, row, weight: 1, gate: this, refills: false, next }
      return action
    })
  }

  take(op: Operation): LaneAction | undefined {
    const rounds = this.#rounds.count
    do {
      // The lanes share one count, which goes through all rounds of an operation (rounds.ts), and then to the next operation.
      const next = Atomics.add(this.#lane.cursors, 0, 1)
      if (next >= this.#own.length * rounds) return undefined
      op.item = this.#own[Math.floor(next / rounds)] ?? 0
      op.round = next % rounds
    } while (this.#copyOf(op) < 0)
    return this.actions[this.#ops[op.item] ?? 0]
  }

  #copyOf({ item, round }: Operation): number {
    return this.#rounds.copyOf(this.#shares[item] ?? 0, round)
  }

  #placeOf({ item, round }: Operation): number {
    return this.#rounds.placeOf(this.#nameOf[item] ?? 0, round)
  }

  /** Whether the operations have ended that must come before this one. */
  tryEnter(op: Operation): boolean {
    const counter = 2 * this.#placeOf(op) + (isWriting(this.#ops[op.item] ?? 0) ? ALL_ENDED : WRITES_ENDED)
    return Atomics.load(this.#ended, counter) >= (this.#after[op.item] ?? 0)
  }

  /** Counts an operation as ended, so that later ones on its object may begin. */
  leave(op: Operation): void {
    const counters = 2 * this.#placeOf(op)
    Atomics.add(this.#ended, counters + ALL_ENDED, 1)
    if (isWriting(this.#ops[op.item] ?? 0)) Atomics.add(this.#ended, counters + WRITES_ENDED, 1)
  }

  get isScripted(): boolean {
    return this.#times !== null
  }

  /** Keeps the times of a success, how long an operation without an answer has waited, and which changes have failed. */
  noteEnd(op: Operation): void {
    const { item, step, begunAt, endedAt, error } = op
    if (error !== undefined && this.#unsure !== null && isWriting(this.#ops[item] ?? 0))
      this.#unsure[this.#placeOf(op)] = 1

    if (this.#times === null || (error !== undefined && !isUnanswered(error))) return
    const { startAt } = this.#lane.timing
    // The latency of a put leaves out the time for making its contents, in which the storage keeps working.
    const end = step === 'put' ? performance.now() : endedAt
    this.#times.set([begunAt - startAt, Math.max(0, end - startAt), Number(error === undefined)], NOTED_LENGTH * item)
  }

  next(op: Operation): number {
    const start = this.#starts[op.item] ?? 0
    // Independent copies wouldn't send their requests at the same moment.
    const gap = Math.min(SPREAD_MS_MAX, (this.#starts[op.item + 1] ?? start) - start)
    return this.#lane.timing.startAt + (start + (gap * this.#copyOf(op)) / this.#rounds.copies) / this.#speed
  }

  #fillIn(op: Operation, action: LaneAction): boolean {
    const { job, random } = this.#lane
    const object = this.#nameOf[op.item] ?? 0
    const bytes = this.#bytes[op.item] ?? 0
    const store = this.#stores[this.#names.baseOf(object)]
    if (store === undefined) throw new RangeError(`Object ${object} of the log has no store`)
    if (this.#copied === null) op.ref.pointToListed(this.#names, 0, object)
    else this.#copied.point(op.ref, this.#copyOf(op), object)
    op.ref.size = -1
    op.store = store
    op.action = action
    op.step = action.name
    op.data = this.#data
    op.size = this.#sizes[op.item] ?? -1
    op.range = 0
    op.verifies = false
    op.partBytes = null
    op.syncs = this.#work.syncsScripted === true
    if (action.name === 'get' && this.isScripted && bytes >= op.size) {
      op.ref.size = bytes
      op.verifies = this.#work.verify
      op.forms = [this.#data]
      op.variant = job.variant ?? UNKNOWN_VARIANT
    } else if (action.name === 'get' && op.size >= 0 && bytes >= op.size) {
      op.ref.size = op.size
    } else if (action.name === 'get') {
      op.range = bytes
      // The log says how many bytes were read, but not from where.
      op.pick = random.fraction()
    } else if (action.name === 'put') {
      op.size = bytes
      op.variant = job.variant ?? anyVariant()
    }
    return true
  }
}
