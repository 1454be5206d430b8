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
  /** A workload that may delete them has read a sample first. */
  readonly wasSampled?: true
}

/** The same, with what later stages may have done to them. */
export interface CheckedPuts extends LanePuts {
  /** A delete may have taken any of them, so a missing one proves nothing. */
  readonly mayBeDeleted: boolean
  /** Writes of blocks may have changed their contents. */
  readonly mayBeRewritten: boolean
}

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

/** Finds an agent's successful puts by their names, and computes their places, sizes and contents. */
export class OwnPuts {
  readonly agentTag: string
  /** The lanes whose objects must all exist. */
  readonly sure: readonly CheckedPuts[]
  readonly #all: Acknowledged
  readonly #byTag: ReadonlyMap<string, CheckedPuts>

  constructor(all: Acknowledged) {
    this.#all = all
    this.agentTag = putNames(all.context, all.context.agent).agentTag
    this.sure = all.lanes.filter(({ mayBeDeleted }) => !mayBeDeleted)
    this.#byTag = new Map(all.lanes.map((lane) => [lane.tag, lane]))
  }

  /** Returns the successful put that has this path or URI; null for any other name. */
  find(path: string): NumberedPut | null {
    const cut = path.lastIndexOf('_') + 1
    const lane = this.#byTag.get(path.slice(path.lastIndexOf(this.agentTag), cut))
    if (lane === undefined || cut === path.length) return null

    const number = Number(path.slice(cut))
    return number >= lane.first && number < lane.end && !lane.failed.includes(number) ? { lane, number } : null
  }

  sizeOf({ lane: { op, tag }, number }: NumberedPut): number {
    if (op.size === null) return 0
    return op.size.kind === 'fixed' ? op.size.bytes : putSizeOf(op.size, sizeSeedOf(this.#all.context, tag), number)
  }

  objectOf(put: NumberedPut): WrittenObject {
    const { op, lane, tag, profile, hasMoved, mayBeDeleted, mayBeRewritten } = put.lane
    const places = patternsOf(op)
    const own = places[(lane + put.number) % places.length]
    const folders = [own, ...(hasMoved ? places : [])].flatMap((place) => place?.folder ?? [])

    return {
      folders: [...new Set(folders)],
      path: putPath((own?.prefix ?? '') + tag, put.number, op),
      profile,
      size: this.sizeOf(put),
      contents: mayBeRewritten ? null : { data: op.data, variant: this.#all.variant },
      mayBeDeleted,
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
