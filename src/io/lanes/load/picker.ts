/**
 * Chooses the objects of one lane from its load, as native/choose.c does. It also names those that the C module has chosen.
 *
 * A choice has two calls. `next` takes an item by the entry's order, and goes from that item to a position in a part, to an object's number,
 * and to its name (load.ts has an example). `complete` then fills in the operation from that last choice.
 */

import { UNKNOWN_VARIANT } from '../../../work/contents/variants.ts'
import { blockAt } from '../../../work/inventory/blocks/block-runs.ts'
import { laneTag, putFolder, renameTag } from '../../../work/objects/collections.ts'
import { Permutation } from '../../../work/objects/permutation.ts'
import { putSizeOf, sizeSeedOf } from '../../../work/objects/put-sizes.ts'
import { numberAt } from '../../../work/objects/selection.ts'
import { type Share, selectIn } from '../../../work/objects/shares.ts'
import { drawRank, scatter } from '../../../work/objects/skew.ts'
import type { SizeSpec } from '../../../work/types.ts'
import type { Operation } from '../../stores/operation.ts'
import type { ObjectRef, Store } from '../../stores/types.ts'
import { noteStretch } from '../counters/write-progress.ts'
import type { LaneContext, LoadEnd } from '../lane.ts'
import {
  basesOf,
  fileIndexOf,
  itemsOf,
  type LoadEntry,
  type LoadPart,
  partOf,
  regionOf,
  sharedCursorOf,
} from './load.ts'
import { ListedNames } from './parts.ts'
import { Piles, pileCounts } from './piles.ts'
import { type Rewrites, rewritesOf, variantAt } from './rewrites.ts'

/** One entry in one lane. */
interface Progress {
  readonly entry: LoadEntry
  readonly items: number
  readonly stretch: Share
  /** Counts the items of all lanes that have this stretch. Null if no other lane has it. */
  readonly cursor: Int32Array | null
  /** Null if items stay in order. */
  readonly order: Permutation | null
  /** Null unless a part has piles. */
  readonly piles: Piles | null
  readonly rewrites: Rewrites
  /** Items taken so far: new names, or steps through the stretch. */
  made: number
  /** How many of its first new objects the lane has deleted again. */
  removed: number
  /** Writes so far, which choose the variant of the contents. */
  written: number
}

interface OpenPart {
  readonly stores: readonly Store[]
  readonly listed: ListedNames | null
  readonly order: Permutation | null
}

/** Chooses the next object or block for one lane in JavaScript, and fills in the operation on it. */
export class Picker {
  readonly #lane: LaneContext
  /** By the position of its entry. A lane only has those that it uses: with many lane groups, they are few. */
  readonly #progress: (Progress | undefined)[] = []
  readonly #open = new Map<LoadPart, OpenPart>()
  readonly #tags: string[] = []
  // The last choice.
  #part: LoadPart | null = null
  #number = 0
  /** Of a block, -1 if it isn't chosen yet. Of a rename: its item. */
  #offset = -1
  /** The rename gives a file its own name back. */
  #isBack = false

  constructor(lane: LaneContext) {
    this.#lane = lane
    for (const position of lane.assignment.ops) {
      const entry = lane.entries[position]
      if (entry === undefined) continue

      noteStretch(lane, position, this.#progressOf(position).stretch)
      for (const part of entry.parts) this.#opened(part)
    }
  }

  #opened(part: LoadPart): OpenPart {
    let open = this.#open.get(part)
    if (open === undefined) {
      const { naming, shuffle, all } = part
      open = {
        stores: basesOf(naming).map((base) => this.#lane.openStore(base)),
        listed: naming.kind === 'listed' ? new ListedNames(naming.listing) : null,
        order: shuffle < 0 ? null : new Permutation(all, shuffle),
      }
      this.#open.set(part, open)
    }
    return open
  }

  #progressOf(position: number): Progress {
    this.#progress[position] ??= this.#newProgress(position)
    return this.#progress[position]
  }

  #newProgress(position: number): Progress {
    const lane = this.#lane
    const entry = lane.entries[position]
    if (entry === undefined) throw new RangeError(`LoadEntry ${position} is missing`)

    const { inJob } = lane.assignment
    const [items, stretch] = [itemsOf(entry), entry.stretchOf(inJob.index, inJob.count)]
    const shared = sharedCursorOf(entry, inJob)
    return {
      entry,
      items,
      stretch,
      cursor: shared === null ? null : pileCounts(lane, position).subarray(shared),
      order: entry.shuffle < 0 ? null : new Permutation(stretch.count || items, entry.shuffle),
      piles: pilesOf(lane, entry, position),
      rewrites: rewritesOf(entry, lane.job, lane.assignment),
      made: 0,
      removed: 0,
      written: 0,
    }
  }

  /** Whether this lane creates more objects for the entry. */
  refills(position: number): boolean {
    return this.#progressOf(position).entry.makers.some((maker) => this.#lane.assignment.ops.includes(maker))
  }

  /** Points `ref` to the next object of an entry and returns its store, or null if none is left. */
  next(position: number, ref: ObjectRef): Store | null {
    const own = this.#progressOf(position)
    this.#offset = -1
    this.#isBack = false
    switch (own.entry.order) {
      case 'random':
        return this.#nextAny(own, ref)
      case 'skewed':
        return this.#nextSkewed(own, ref)
      case 'once':
        return this.#nextOnce(own, position, ref)
      case 'stretch':
        return this.#nextInStretch(own, ref)
      case 'drawn':
        return this.#nextDrawn(own, ref)
      case 'fresh':
        return this.#pointToNew(own, own.made++, ref)
    }
  }

  /** Draws from the entry's items, and from the new objects that this lane has made for it. */
  #nextAny({ entry, items }: Progress, ref: ObjectRef): Store | null {
    const { random } = this.#lane
    let all = items
    for (const maker of entry.makers) all += unremoved(this.#progressOf(maker))
    // This draw only chooses a part or a new object. The part's partition then draws the position.
    const hasOneSource = entry.parts.length === 1 && all === items
    let item = hasOneSource ? 0 : random.below(all)
    for (const maker of entry.makers) {
      const made = this.#progressOf(maker)
      if (item < unremoved(made)) return this.#pointToNew(made, made.removed + item, ref)
      item -= unremoved(made)
    }
    const [part] = partOf(entry, item)
    return part === undefined ? null : this.#pointToPosition(part, selectIn(part, random), ref)
  }

  #nextSkewed({ entry }: Progress, ref: ObjectRef): Store | null {
    const { skew } = entry
    return skew === null ? null : this.#pointToItem(entry, scatter(skew, drawRank(skew, this.#lane.random)), ref)
  }

  /** Takes the next item from the cursor that all lanes share. After the last one, it takes this lane's oldest new object. */
  #nextOnce({ entry, items, order, piles }: Progress, position: number, ref: ObjectRef): Store | null {
    const { cursors } = this.#lane
    if (Atomics.load(cursors, position) < items) {
      const item = Atomics.add(cursors, position, 1)
      if (item < items) return this.#pointToItem(entry, exchangeItem(entry, piles, order?.at(item) ?? item), ref)
    }
    const made = entry.makers.map((maker) => this.#progressOf(maker)).find((maker) => unremoved(maker) > 0)
    return made === undefined ? null : this.#pointToNew(made, made.removed++, ref)
  }

  #nextDrawn({ entry, stretch: { first, count } }: Progress, ref: ObjectRef): Store | null {
    return count === 0 ? null : this.#pointToItem(entry, first + this.#lane.random.below(count), ref)
  }

  #nextInStretch(own: Progress, ref: ObjectRef): Store | null {
    const { entry, stretch, cursor } = own
    if (cursor !== null) {
      // The shared count takes the place of the lane's own. `>>> 0` reads it without a sign.
      own.made = Atomics.add(cursor, 0, 1) >>> 0
      own.written = own.made
    }
    if (stretch.count === 0 || (entry.isEpoch && own.made >= stretch.count)) return null

    const visits = visitsOf(entry)
    const made = own.made++
    this.#isBack = made % visits === 1
    return this.#pointToItem(entry, itemInStretch(own, Math.floor(made / visits)), ref)
  }

  #pointToItem(entry: LoadEntry, item: number, ref: ObjectRef): Store | null {
    const [part, within] = partOf(entry, item)
    if (part === undefined) return null
    if (part.written !== undefined) {
      const { position, block } = blockAt(part.written, within)
      this.#offset = block * entry.block
      return this.#pointToPosition(part, position, ref)
    }
    if (entry.step === 'rename') this.#offset = item

    let index = within
    if (part.starts !== null || part.blocks > 0) {
      index = fileIndexOf(part, within)
      this.#offset = (within - (part.starts?.[index] ?? index * part.blocks)) * entry.block
    }
    const position = part.first + index * part.step
    return this.#pointToPosition(part, this.#opened(part).order?.at(position) ?? position, ref)
  }

  #pointToPosition(part: LoadPart, position: number, ref: ObjectRef): Store | null {
    return this.#point(part, part.numbers === null ? position : numberAt(part.numbers, position), ref)
  }

  #pointToNew({ entry }: Progress, number: number, ref: ObjectRef): Store | null {
    const [part] = entry.parts
    return part === undefined ? null : this.#point(part, number, ref)
  }

  #point(part: LoadPart, number: number, ref: ObjectRef): Store | null {
    const { naming } = part
    const { stores, listed } = this.#opened(part)
    this.#part = part
    this.#number = number
    ref.size = -1
    if (naming.kind === 'numbered') {
      ref.point(naming.collection, naming.index, number)
      if (naming.isSized) ref.size = naming.collection.sizeOf(number)
      return stores[naming.collection.baseOf(number)] ?? null
    }
    if (naming.kind === 'listed') {
      if (listed === null) return null
      ref.pointToListed(listed, naming.index, number)
      ref.size = listed.sizeOf(number)
      return stores[listed.baseOf(number)] ?? null
    }
    if (naming.kind === 'folders') {
      ref.name('', '')
      return stores[(this.#lane.assignment.index + number) % stores.length] ?? null
    }
    const base = (this.laneNumber(naming.maker) + number) % stores.length
    const start = (naming.places[base]?.prefix ?? '') + this.#tagOf(naming.maker)
    ref.name(putFolder(start, number, naming.shards, naming.hasLaneFolders), start + number)
    return stores[base] ?? null
  }

  /** Returns a number that is unique to this lane and the entry at `position`, so that the names of new objects differ. */
  laneNumber(position: number): number {
    return this.#lane.assignment.index * this.#lane.entries.length + position
  }

  #tagOf(position: number): string {
    this.#tags[position] ??= laneTag(this.#lane.job.context, this.laneNumber(position))
    return this.#tags[position]
  }

  /** Saves the last choice, and returns a function that restores it after other entries have chosen. */
  remember(): () => void {
    const part = this.#part
    const number = this.#number
    return () => {
      this.#part = part
      this.#number = number
      this.#offset = -1
    }
  }

  /** The size that a put gives the object that was chosen last. If it replaces a file, it draws a new size each time. */
  putSize(spec: SizeSpec): number {
    if (spec.kind === 'fixed') return spec.bytes

    const { random, job } = this.#lane
    const naming = this.#part?.naming
    if (naming?.kind !== 'new') return putSizeOf(spec, 0, random.next())
    return putSizeOf(spec, sizeSeedOf(job.context, this.#tagOf(naming.maker)), this.#number)
  }

  #possibleSizes(): LoadPart['possibleSizes'] {
    const sizes = this.#part?.possibleSizes
    if (this.#part?.naming.kind !== 'new') return sizes
    return sizes?.map((spec) => ({ kind: 'fixed', bytes: this.putSize(spec) }))
  }

  /** A get of the lane's own put must find its size. */
  #expectSize(ref: ObjectRef): void {
    const spec = this.#part?.possibleSizes?.[0]
    if (spec !== undefined) ref.size = this.putSize(spec)
  }

  /** Fills in what to do with the object that was chosen last. */
  complete(position: number, op: Operation): void {
    const own = this.#progressOf(position)
    const { entry } = own
    const { spec, step } = entry
    op.step = step
    op.action = spec === null ? null : entry
    op.size = op.ref.size
    op.range = entry.block
    op.offset = this.#offset
    if (own.cursor !== null) op.item = own.made - 1
    op.region = regionOf(this.#part?.naming)
    op.verifies = entry.verifies
    op.forms = this.#part?.forms ?? []
    op.possibleSizes = entry.verifies && entry.block === 0 ? this.#possibleSizes() : undefined
    if (step === 'get' && entry.block === 0 && !entry.verifies && this.#part?.naming.kind === 'new')
      this.#expectSize(op.ref)
    op.data = op.forms[0] ?? null
    op.variant = entry.verifies ? (this.#part?.variant ?? UNKNOWN_VARIANT) : variantAt(own.rewrites, own.written++)
    op.keeps = entry.keepsExisting
    op.sparseBytes = this.#part?.isSparse === true ? op.size : -1
    op.syncs = spec?.syncs ?? false
    op.callBytes = spec?.callBytes ?? 0
    op.options = spec?.options
    op.partBytes = spec?.partBytes ?? null
    op.renaming = step === 'rename' ? { other: this.#otherName(position), isBack: this.#isBack } : null
  }

  #otherName(position: number): string {
    return `${renameTag(this.#lane.job.context)}${position}_${this.#offset}`
  }

  /**
   * Fills in an operation that the C module has chosen. For a rename, `offset` is its item, and `pick` is 1 on the way back. If lanes share
   * a stretch, `pick` counts the blocks that they have taken before.
   */
  recall(op: Operation, chosen: { entry: number; part: LoadPart; number: number; offset: number; pick: number }): void {
    op.renew()
    op.store = this.#point(chosen.part, chosen.number, op.ref)
    const isRename = this.#progressOf(chosen.entry).entry.step === 'rename'
    this.#offset = isRename || op.ref.size >= 0 ? chosen.offset - (regionOf(chosen.part.naming)?.offset ?? 0) : -1
    this.#isBack = chosen.pick === 1
    this.complete(chosen.entry, op)
    op.pick = chosen.pick
    if (this.#progressOf(chosen.entry).cursor !== null) op.item = chosen.pick
  }

  /** Notes how far the C module has come in each entry. */
  noteLoad({ made, removed }: LoadEnd): void {
    for (const [position, count] of made.entries()) if (count > 0) this.#progressOf(position).made = count
    for (const [position, count] of removed.entries()) if (count > 0) this.#progressOf(position).removed = count
  }

  /** Returns how many of the lane's first new objects of an entry its deletes have taken. */
  removedOf(position: number): number {
    return this.#progress[position]?.removed ?? 0
  }

  /** Points `op` to each file that a rename may have left with its other name. */
  *renamed(op: Operation): Iterable<Operation> {
    for (const [position, own] of this.#progress.entries()) {
      if (own === undefined) continue
      if (own.entry.step !== 'rename') continue
      for (const item of own.piles?.takenFromOwn() ?? this.#renamedInStretch(own)) {
        op.store = this.#pointToItem(own.entry, item, op.ref)
        this.complete(position, op)
        if (op.store !== null) yield op
      }
    }
  }

  /** Yields the items that may still have their other name: all of an epoch, or else the last ones, as many as the queue holds. */
  *#renamedInStretch(own: Progress): Iterable<number> {
    const visits = Math.ceil(own.made / visitsOf(own.entry))
    const unsure = own.entry.isEpoch ? visits : Math.min(visits, own.stretch.count, this.#lane.job.kept.queueLength)
    for (let visit = visits - unsure; visit < visits; visit++) yield itemInStretch(own, visit)
  }
}

function itemInStretch({ stretch, order }: Progress, visit: number): number {
  const index = visit % stretch.count
  return stretch.first + stretch.step * (order?.at(index) ?? index)
}

function pilesOf(lane: LaneContext, entry: LoadEntry, position: number): Piles | null {
  const part = entry.parts.find(({ hasPiles }) => hasPiles)
  if (part === undefined || !lane.assignment.ops.includes(position)) return null
  return new Piles(pileCounts(lane, position), lane.assignment.peers, part.items, entry.shuffle)
}

/** Exchanges an item of the cursor for one from the piles, if its part has them. */
function exchangeItem(entry: LoadEntry, piles: Piles | null, item: number): number {
  if (piles === null) return item

  const [part, within] = partOf(entry, item)
  return part?.hasPiles === true ? item - within + piles.take() : item
}

const unremoved = ({ made, removed }: Progress): number => made - removed

/** Returns the operations in a row on one item. Outside of epochs, each file is renamed and at once renamed back. */
const visitsOf = ({ step, isEpoch }: LoadEntry): number => (step === 'rename' && !isEpoch ? 2 : 1)
