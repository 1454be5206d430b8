/** The objects that an agent works on: its shares of collections, and the names of listings. */

import type { Collection, ObjectPath } from '../../../work/objects/collections.ts'
import { allBelow, numberAt, type Selection, type SetShare } from '../../../work/objects/selection.ts'
import { hashNumbers } from '../../../work/random.ts'
import type { StageContext } from '../../../work/types.ts'
import type { Names, ObjectRef, Store } from '../../stores/types.ts'
import { decodeName } from '../../system/names.ts'
import type { Listing } from '../jobs.ts'
import { type LoadPart, newPart } from './load.ts'

export interface CollectionStores {
  readonly collection: Collection
  readonly index: number
  /** One per base. */
  readonly stores: readonly Store[]
}

/** The objects of a collection that an agent creates or deletes. */
export type OwnPart = CollectionStores & Selection

/**
 * Returns each of the agent's shares (the objects of one set that it creates or deletes) together with that set's collection and stores.
 */
export function ownParts(stores: readonly CollectionStores[], shares: readonly SetShare[]): OwnPart[] {
  return shares.map((share) => ({ ...(stores[share.index] as CollectionStores), table: null, ...share }))
}

/**
 * Points `ref` to object number `item` of the agent's shares, counted through all parts, and returns its store. Null beyond the last
 * object.
 */
export function pointIn(parts: readonly OwnPart[], item: number, ref: ObjectRef): Store | null {
  let left = item
  for (const part of parts) {
    const { collection, index, stores, count } = part
    if (left < count) {
      const number = numberAt(part, left)
      ref.point(collection, index, number)
      ref.size = collection.sizeOf(number)
      return stores[collection.baseOf(number)] ?? null
    }
    left -= count
  }
  return null
}

/** Most objects that a lane of a prepare or cleanup takes at once: lanes in different folders don't wait for each other. */
export const TAKEN_AT_ONCE = 1024

/** Converts each of the agent's shares (its objects of one prepared set) into a LoadPart, from which lanes choose their objects. */
export function loadParts(collections: readonly Collection[], shares: readonly SetShare[]): LoadPart[] {
  return shares.map(({ index, table = null, ...share }) => {
    const collection = collections[index] as Collection
    const naming = { kind: 'numbered', collection, index, isSized: true } as const
    const { data, isSparse } = collection
    if (table === null) return newPart(naming, [data], share, { isSparse })
    return newPart(naming, [data], allBelow(share.count), { isSparse, numbers: { ...share, table } })
  })
}

/** Looks up the path, base and size of a listed object by its number, in the listing's shared memory. */
export class ListedNames implements Names {
  readonly #text: Buffer
  readonly #offsets: Uint32Array
  readonly #baseOf: Uint16Array
  readonly #sizes: Float64Array | null

  constructor({ text, offsets, baseOf, sizes }: Listing) {
    this.#sizes = sizes === undefined ? null : new Float64Array(sizes)
    this.#text = Buffer.from(text)
    this.#offsets = new Uint32Array(offsets)
    this.#baseOf = new Uint16Array(baseOf)
  }

  /** Index of an object's base. */
  baseOf(number: number): number {
    return this.#baseOf[number] ?? 0
  }

  /** Returns an object's size in bytes, or -1 if it isn't known. */
  sizeOf(number: number): number {
    return this.#sizes?.[number] ?? -1
  }

  /** Returns an object's path below its base. */
  pathOf(number: number): string {
    return decodeName(this.#text, this.#offsets[number], this.#offsets[number + 1])
  }

  locate(number: number, into: ObjectPath): void {
    const path = this.pathOf(number)
    const cut = path.lastIndexOf('/') + 1
    into.dir = path.slice(0, cut)
    into.name = path.slice(cut)
  }
}

/** The seed of one lane. Each lane, agent and stage has its own, and it is the same if the run is repeated. */
export function laneSeed({ seed, sequence, agentIndex }: StageContext, lane: number): number {
  return hashNumbers(seed, sequence, agentIndex, lane)
}
