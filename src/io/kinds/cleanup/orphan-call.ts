/** Notes what a cleanup's listing shows of lanes whose process can't tell how many objects it has put. */

import { sum } from '../../../shared/numbers.ts'
import { type OrphanLane, parsePutName } from '../../../work/inventory/acknowledged.ts'

/** The numbers of each lane in the memory: how many names were listed, the highest of their numbers plus 1, and how many were found by name. */
const AT = { COUNT: 0, END: 1, BY_NAME: 2, LENGTH: 3 } as const

/** What the listing had of one lane. */
export interface ListedOrphans {
  readonly lane: OrphanLane
  /** No listed name has this number, or a higher one. */
  readonly end: number
  /** Some lower numbers weren't listed. */
  readonly hasGaps: boolean
}

/** The threads that share its `memory` may each list a part. */
export class OrphanCall {
  readonly memory: Int32Array
  readonly #lanes: readonly OrphanLane[]
  readonly #runTag: string
  /** By the tag of a lane: where its numbers are in the memory. */
  readonly #starts: ReadonlyMap<string, number>

  /** `memory`: that of another call of the same lanes. Default: a new one. */
  constructor(lanes: readonly OrphanLane[], runTag: string, memory?: Int32Array) {
    this.memory = memory ?? new Int32Array(new SharedArrayBuffer(4 * AT.LENGTH * lanes.length))
    this.#lanes = lanes
    this.#runTag = runTag
    this.#starts = new Map(lanes.map(({ tag }, at) => [tag, at * AT.LENGTH]))
  }

  /** Notes that a listing has this path. */
  note(path: string): void {
    if (this.#lanes.length === 0) return

    const { tag = '', number = 0 } = parsePutName(path, this.#runTag) ?? {}
    const start = this.#starts.get(tag)
    if (start === undefined) return

    Atomics.add(this.memory, start + AT.COUNT, 1)
    // Another thread may raise it at the same time.
    let end = 0
    while (end <= number) {
      const found = Atomics.compareExchange(this.memory, start + AT.END, end, number + 1)
      end = found === end ? number + 1 : found
    }
  }

  /** Notes that a request has found a put of this lane that no listing had. */
  noteByName({ tag }: OrphanLane): void {
    Atomics.add(this.memory, (this.#starts.get(tag) ?? 0) + AT.BY_NAME, 1)
  }

  /** Returns how many puts of the agent with this tag were found. Call it after the lanes have ended. */
  foundOf(agentTag: string): number {
    const starts = [...this.#starts].flatMap(([tag, start]) => (tag.startsWith(agentTag) ? start : []))
    return sum(starts, (start) => (this.memory[start + AT.COUNT] ?? 0) + (this.memory[start + AT.BY_NAME] ?? 0))
  }

  /** Call it after all listings have ended. */
  listed(): ListedOrphans[] {
    return this.#lanes.map((lane, at) => {
      const count = this.memory[at * AT.LENGTH + AT.COUNT] ?? 0
      const end = this.memory[at * AT.LENGTH + AT.END] ?? 0
      // Several endpoints may each show an object, which would hide a gap.
      return { lane, end, hasGaps: count !== end || lane.op.uris.length > 1 }
    })
  }
}
