/** The ops of a workload, as one lane performs them. Each takes its objects from prepare stages, a listing, or the lane's own puts. */

import { type Collection, laneTag } from '../shared/collections.ts'
import { patternsOf } from '../shared/glob.ts'
import { type SelectionRule, seatAmong } from '../shared/shares.ts'
import type { DataSpec, ExecuteWork, OpName, WorkloadOp } from '../shared/types.ts'
import type { Operation, Purpose } from '../stores/operation.ts'
import type { ObjectRef, Store } from '../stores/types.ts'
import { LeastConnections } from './balance.ts'
import { OPS } from './board.ts'
import {
  type Chooser,
  CollectionChooser,
  type CollectionStores,
  ConsumingChooser,
  FolderChooser,
  FreshChooser,
  GrowingChooser,
  ListingChooser,
  SizeDrawer,
} from './choosers.ts'
import { EpochChooser } from './epoch.ts'
import { Gate } from './gate.ts'
import { type LaneContext, storesOf } from './lane.ts'
import { type Choose, specialChoice } from './object-ops.ts'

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

export class Action implements LaneAction {
  readonly name: OpName
  readonly op: number
  readonly weight: number
  readonly gate: Gate | null
  readonly #spec: WorkloadOp
  readonly #range: number
  readonly #chooser: Chooser
  readonly #special: Choose | null
  readonly #lane: LaneContext
  readonly #sizes: SizeDrawer | null
  readonly #verifies: boolean
  readonly #forms: readonly DataSpec[]
  /** Whether all operations do the same with different objects. */
  readonly #isEven: boolean
  readonly #balance: LeastConnections | null

  constructor(spec: WorkloadOp, position: number, chooser: Chooser, lane: LaneContext, work: ExecuteWork) {
    const op = OPS.indexOf(spec.op)
    // Strings that came in a message are compared character by character, this constant isn't.
    this.name = OPS[op] ?? spec.op
    this.op = op
    this.weight = spec.weight
    const isLimited = spec.concurrency !== null && spec.concurrency < lane.job.lanes
    this.gate = isLimited ? new Gate(lane.cursors, work.ops.length + position, spec.concurrency) : null
    this.#spec = spec
    this.#range = spec.op === 'get' ? (spec.rangeBytes ?? 0) : 0
    this.#chooser = chooser
    this.#special = specialChoice(spec, chooser, lane, lane.seat.index * work.ops.length + position)
    this.#lane = lane
    this.#sizes = spec.op === 'put' && spec.size !== null ? new SizeDrawer(spec.size, lane.random) : null
    const isBalanced = work.endpointStrategy === 'least_connections' && spec.uris.length > 1 && spec.op !== 'copy'
    this.#balance = isBalanced ? new LeastConnections(lane) : null
    this.#verifies = work.verify && spec.op === 'get'
    this.#forms = lane.job.forms?.[position] ?? [spec.data]
    this.#isEven = this.gate === null && !isBalanced && (spec.size === null || spec.size.kind === 'fixed')
  }

  get refills(): boolean {
    return this.#chooser.refills === true
  }

  next(op: Operation): boolean {
    const { ref } = op
    const many = op.seriesMax > 0 && this.#isEven ? this.#chooser.nextSeries?.(ref, op.seriesMax) : null
    if (many == null) op.seriesMax = 0
    else op.series = many.series
    const store = many?.store ?? (this.#special === null ? this.#chooser.next(ref) : this.#special(op))
    if (store === null) return false
    op.store = this.#balance === null ? store : this.#balance.choose(store)
    op.action = this
    op.step = this.#spec.batch === undefined ? this.name : 'bulk'
    op.options = this.#spec.options
    op.size = this.#sizes === null ? ref.size : this.#sizes.next()
    op.range = this.#range
    if (this.#range > 0) op.pick = this.#lane.random.fraction()
    op.verifies = this.#verifies
    if (this.#verifies) op.forms = ref.collection !== null && ref.size >= 0 ? [ref.collection.data] : this.#forms
    op.data = this.#verifies ? (op.forms[0] ?? null) : this.#spec.data
    op.partBytes = this.#spec.partBytes
    op.syncs = this.#spec.syncs === true
    return true
  }
}

const DEFAULT_OVERLAP = 0.3

export function buildActions(lane: LaneContext, work: ExecuteWork): Action[] {
  const stores = storesOf(lane)
  const fresh = new Map<number, FreshChooser>()
  return lane.seat.ops.flatMap((position) => {
    const op = work.ops[position]
    if (op === undefined || op.weight <= 0) return []
    const chooser = buildChooser(lane, work, stores, position, op, fresh)
    return [new Action(op, position, chooser, lane, work)]
  })
}

function buildChooser(
  lane: LaneContext,
  work: ExecuteWork,
  stores: readonly CollectionStores[],
  position: number,
  op: WorkloadOp,
  fresh: Map<number, FreshChooser>,
): Chooser {
  if (work.isEpoch === true) return new EpochChooser(lane)
  const { job, random, cursors } = lane
  const source = job.sources[position]
  const ruleOf = (collection: Collection): SelectionRule => ruleFor(lane, work, collection)
  const open = (base: string): Store => lane.openStore(base)
  const grow = (known: CollectionChooser | ListingChooser): Chooser => {
    const own = work.dynamicPutPool === true && op.op !== 'put' ? ownPutsFor(op, lane, work, fresh) : []
    return own.length === 0 ? known : new GrowingChooser(known, own, random)
  }
  if (op.op === 'put' && source?.kind !== 'collections') return freshOf(lane, work, position, fresh)
  if (source?.kind === 'collections') {
    const { parts, mixed, sized } = source
    if (op.op !== 'delete') return grow(new CollectionChooser({ parts, stores, ruleOf, mixed, random, sized }))
    const skip = job.consumed[consumedKey(source.parts, stores)] ?? 0
    const consuming = new ConsumingChooser({ parts, stores, ruleOf, mixed, cursors, cursor: position, skip })
    return new ChainedChooser(consuming, ownPutsFor(op, lane, work, fresh))
  }
  if (source?.kind === 'listing') {
    const listing = job.listings[source.listing]
    if (listing === undefined) throw new RangeError(`Listing ${source.listing} is missing`)
    const take = op.op === 'delete' ? { cursors, cursor: position } : null
    const listed = new ListingChooser(source.listing, listing, listing.bases.map(open), random, take)
    return take === null ? grow(listed) : new ChainedChooser(listed, ownPutsFor(op, lane, work, fresh))
  }
  return new FolderChooser(op, open, lane.seat.index)
}

function consumedKey(parts: readonly { collection: number }[], stores: readonly CollectionStores[]): string {
  return parts.map(({ collection }) => stores[collection]?.collection.id ?? '').join('\n')
}

function freshOf(
  lane: LaneContext,
  work: ExecuteWork,
  position: number,
  fresh: Map<number, FreshChooser>,
): FreshChooser {
  const known = fresh.get(position)
  if (known !== undefined) return known
  const op = work.ops[position]
  if (op === undefined) throw new RangeError(`Op ${position} is missing`)
  // Each op gets its own lane number, so that two puts into one folder use different names.
  const laneNumber = lane.seat.index * work.ops.length + position
  const tag = laneTag(lane.job.context, laneNumber)
  const made = new FreshChooser(op, (base) => lane.openStore(base), tag, laneNumber)
  fresh.set(position, made)
  return made
}

/** Puts of this lane whose objects match an op's pattern: the op can use these objects. */
function ownPutsFor(
  op: WorkloadOp,
  lane: LaneContext,
  work: ExecuteWork,
  fresh: Map<number, FreshChooser>,
): FreshChooser[] {
  const patterns = patternsOf(op)
  return lane.seat.ops.flatMap((position) => {
    const put = work.ops[position]
    if (put === undefined || put.op !== 'put' || lane.job.sources[position]?.kind === 'collections') return []
    const covered = patternsOf(put).some((place) => {
      const example = `${place.folder}${place.prefix}obj_0`
      return patterns.some(({ folder, rest }) => example.startsWith(folder) && rest.test(example.slice(folder.length)))
    })
    return covered ? [freshOf(lane, work, position, fresh)] : []
  })
}

/** Takes the existing objects first, then those that the lane itself has put. */
class ChainedChooser implements Chooser {
  readonly refills: boolean
  readonly #first: Chooser
  readonly #own: readonly FreshChooser[]

  constructor(first: Chooser, own: readonly FreshChooser[]) {
    this.#first = first
    this.#own = own
    this.refills = own.length > 0
  }

  next(ref: ObjectRef): Store | null {
    const store = this.#first.next(ref)
    if (store !== null) return store
    for (const own of this.#own) {
      const made = own.nextToRemove(ref)
      if (made !== null) return made
    }
    return null
  }
}

function ruleFor(lane: LaneContext, work: ExecuteWork, { sharers }: Collection): SelectionRule {
  const seat = work.sharing === 'isolated' ? { agentIndex: 0, agents: 1 } : seatAmong(sharers, lane.job.context)
  return { selection: work.pathSelection, overlap: work.partitionOverlap ?? DEFAULT_OVERLAP, ...seat }
}
