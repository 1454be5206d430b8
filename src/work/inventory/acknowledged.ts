/** Names the objects whose puts one agent has seen succeed. A lane numbers its puts, so a few numbers describe any amount of them. Pure. */

import { putNames, putPath } from '../objects/collections.ts'
import { patternsOf } from '../objects/glob.ts'
import { putSizeOf, sizeSeedOf } from '../objects/put-sizes.ts'
import { hashNumbers } from '../random.ts'
import type { DataSpec, StageContext, WorkloadOp } from '../types.ts'

/** The successful puts of one lane, for one entry of one stage: the numbers from `first` to before `end`, without `failed`. */
export interface LanePuts {
  readonly op: WorkloadOp
  readonly sequence: number
  /** The lane's number and its `laneTag`, which are in the names. */
  readonly lane: number
  readonly tag: string
  /** The credentials of the lane; null for the agent's usual ones. */
  readonly profile: string | null
  /** With `least_connections`, nobody knows which of the entry's endpoints has taken a put. */
  readonly hasMoved: boolean
  /** The lane itself may have deleted the numbers before this one. */
  readonly first: number
  readonly end: number
  readonly failed: readonly number[]
  /** The lane has sent no put with this number, or a higher one. */
  readonly triedEnd: number
  /** A workload that may delete them has read a sample first. */
  readonly wasSampled?: true
  /** That workload's listing has shown them all, so a later listing only lacks those that are deleted. */
  readonly wasListed?: true
}

/** The same, with what later stages may have done to them. */
export interface CheckedPuts extends LanePuts {
  /** A delete may have taken any of them, so a missing one proves nothing. */
  readonly mayBeDeleted: boolean
  /** Writes of blocks may have changed their contents. */
  readonly mayBeRewritten: boolean
}

/** A lane of a process that can't tell how far it has come: it was lost, or ran an earlier attempt. It may not have put at all. */
export type OrphanLane = Pick<LanePuts, 'op' | 'lane' | 'tag' | 'profile'>

/** What one agent can check. Plain data, for threads. */
export interface Acknowledged {
  readonly context: Pick<StageContext, 'run' | 'agent' | 'seed'>
  readonly lanes: readonly CheckedPuts[]
  /** See work/contents/variants.ts. */
  readonly variant: number
}

/** One object that the storage has acknowledged, and how its writer reaches it. */
export interface WrittenObject {
  /** The folder through which it was written. Several, if it may have been any of them. */
  readonly folders: readonly string[]
  readonly path: string
  readonly profile: string | null
  readonly size: number
  /** Null if only its size is known. */
  readonly contents: { readonly data: DataSpec; readonly variant: number } | null
  readonly mayBeDeleted: boolean
}

export interface Address {
  readonly folder: string
  readonly path: string
}

/** One put: its lane, and the last number in its name. */
export interface NumberedPut {
  readonly lane: CheckedPuts
  readonly number: number
}

/**
 * Cuts `total` positions into up to `most` stretches for a sample, and draws an offset in each. Equal steps could miss a fault that comes
 * at regular intervals.
 */
export function stretchesOf(total: number, most: number): { first: number; count: number; drawn: number }[] {
  const length = Math.min(most, total)
  const startOf = (stretch: number): number => Math.floor((stretch * total) / length)
  return Array.from({ length }, (_, at) => {
    const count = startOf(at + 1) - startOf(at)
    return { first: startOf(at), count, drawn: hashNumbers(total, at) % count }
  })
}

/** Returns the folder and the path of a lane's put. */
export function addressOf({ op, lane, tag }: OrphanLane, number: number): Address {
  const places = patternsOf(op)
  const { folder = '', prefix = '' } = places[(lane + number) % places.length] ?? {}
  return { folder, path: putPath(prefix + tag, number, op) }
}

/** Splits the path or URI of a put into its lane's tag and its number. `start` begins the tag. Null for any other name. */
export function parsePutName(path: string, start: string): { tag: string; number: number } | null {
  const cut = path.lastIndexOf('_') + 1
  const number = Number(path.slice(cut))
  return cut < path.length && Number.isInteger(number)
    ? { tag: path.slice(path.lastIndexOf(start), cut), number }
    : null
}

/** Tells whether the storage has acknowledged a put, and its lane hasn't deleted it. */
export function hasSucceeded({ lane, number }: NumberedPut): boolean {
  return number >= lane.first && number < lane.end && !lane.failed.includes(number)
}

/** Finds an agent's successful puts by their names, and computes their places, sizes and contents. */
export class OwnPuts {
  readonly agentTag: string
  /** The lanes whose objects must all exist. */
  readonly sure: readonly CheckedPuts[]
  readonly lanes: readonly CheckedPuts[]
  readonly #all: Acknowledged
  readonly #byTag: ReadonlyMap<string, CheckedPuts>

  constructor(all: Acknowledged) {
    this.#all = all
    this.agentTag = putNames(all.context, all.context.agent).agentTag
    this.lanes = all.lanes
    this.sure = all.lanes.filter(({ mayBeDeleted }) => !mayBeDeleted)
    this.#byTag = new Map(all.lanes.map((lane) => [lane.tag, lane]))
  }

  /** Returns the successful put that has this path or URI; null for any other name. */
  find(path: string): NumberedPut | null {
    const put = this.findTried(path)
    return put !== null && hasSucceeded(put) ? put : null
  }

  /** The same for a put that may have failed. */
  findTried(path: string): NumberedPut | null {
    const { tag = '', number = 0 } = parsePutName(path, this.agentTag) ?? {}
    const lane = this.#byTag.get(tag)
    return lane !== undefined && number >= lane.first && number < lane.triedEnd ? { lane, number } : null
  }

  sizeOf({ lane: { op, tag }, number }: NumberedPut): number {
    if (op.size === null) return 0
    return op.size.kind === 'fixed' ? op.size.bytes : putSizeOf(op.size, sizeSeedOf(this.#all.context, tag), number)
  }

  objectOf(put: NumberedPut): WrittenObject {
    const { op, profile, hasMoved, mayBeDeleted, mayBeRewritten } = put.lane
    const { folder, path } = addressOf(put.lane, put.number)
    const others = hasMoved ? patternsOf(op).map((place) => place.folder) : []

    return {
      folders: [...new Set([folder, ...others])],
      path,
      profile,
      size: this.sizeOf(put),
      contents: mayBeRewritten ? null : { data: op.data, variant: this.#all.variant },
      mayBeDeleted: mayBeDeleted || !hasSucceeded(put),
    }
  }

  /** Returns up to `most` of the objects that must exist, from all over the lanes and their time. */
  sample(most: number): WrittenObject[] {
    const total = this.sure.reduce((sum, { first, end }) => sum + end - first, 0)
    const positions = stretchesOf(total, most).map(({ first, drawn }) => first + drawn)

    const objects: WrittenObject[] = []
    let before = 0
    for (const lane of this.sure) {
      const after = before + lane.end - lane.first
      for (const position of positions.filter((one) => one >= before && one < after)) {
        const number = lane.first + position - before
        if (!lane.failed.includes(number)) objects.push(this.objectOf({ lane, number }))
      }
      before = after
    }
    return objects
  }
}
