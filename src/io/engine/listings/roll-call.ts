/** Finds the puts of an agent that a listing lacks, without keeping any names. */

import {
  type CheckedPuts,
  hasSucceeded,
  type NumberedPut,
  type OwnPuts,
  type WrittenObject,
} from '../../../work/inventory/acknowledged.ts'

/** Puts that get a bit, which takes 8 MiB. Further ones are only counted. */
const BITS_MAX = 2 ** 26
/** The first word of the memory counts the agent's names. The bits follow. */
const LISTED = 0
const FIRST_WORD = 1

/** The objects that must exist and weren't listed. */
export interface Absent {
  readonly count: number
  readonly examples: readonly WrittenObject[]
}

/** Ticks off the names of a listing. The threads that share its `memory` may each list a part. */
export class RollCall {
  readonly memory: Int32Array
  readonly #puts: OwnPuts
  /** The bit of each lane's first put. */
  readonly #starts = new Map<CheckedPuts, number>()

  /** `memory`: that of another roll call of the same puts. Default: a new one. */
  constructor(puts: OwnPuts, memory?: Int32Array) {
    let bits = 0
    const unseen = puts.lanes.filter(({ mayBeDeleted, wasListed }) => mayBeDeleted && wasListed !== true)
    for (const lane of [...puts.sure, ...unseen]) {
      this.#starts.set(lane, bits)
      bits += lane.triedEnd - lane.first
    }

    const words = FIRST_WORD + Math.ceil(Math.min(bits, BITS_MAX) / 32)
    this.memory = memory ?? new Int32Array(new SharedArrayBuffer(4 * words))
    this.#puts = puts
  }

  /** How many names of this agent were listed. Failed puts count too, and so does an object that two endpoints have shown. */
  get listed(): number {
    return Atomics.load(this.memory, LISTED) >>> 0
  }

  /** Notes that a listing has this path. Returns its put, or null if it isn't one of the successful ones. */
  note(path: string): NumberedPut | null {
    if (!path.includes(this.#puts.agentTag)) return null
    Atomics.add(this.memory, LISTED, 1)

    const put = this.#puts.findTried(path)
    const bit = put === null ? BITS_MAX : this.#bitOf(put.lane, put.number)
    if (bit < BITS_MAX) Atomics.or(this.memory, FIRST_WORD + (bit >>> 5), 1 << (bit & 31))
    return put !== null && hasSucceeded(put) ? put : null
  }

  /** Returns the number of objects that must exist and weren't listed, and up to `most` of them, spread over all. */
  absent(most: number): Absent {
    let count = 0
    for (const _ of this.#absent()) count++
    if (count === 0 || most === 0) return { count, examples: [] }

    const examples: WrittenObject[] = []
    let seen = 0
    for (const put of this.#absent()) {
      if (seen++ >= (examples.length * count) / most) examples.push(this.#puts.objectOf(put))
    }
    return { count, examples }
  }

  /** Yields the puts that weren't listed although they may exist. That includes failed ones, and some that a workload may have deleted. */
  *unlisted(): Generator<NumberedPut> {
    for (const [lane, start] of this.#starts) {
      const end = Math.min(start + lane.triedEnd - lane.first, BITS_MAX)
      for (let bit = start; bit < end; bit++) {
        const word = this.memory[FIRST_WORD + (bit >>> 5)] ?? 0
        if ((word & (1 << (bit & 31))) === 0) yield { lane, number: lane.first + bit - start }
      }
    }
  }

  #absent(): Iterable<NumberedPut> {
    return this.unlisted().filter((put) => !put.lane.mayBeDeleted && hasSucceeded(put))
  }

  #bitOf(lane: CheckedPuts, number: number): number {
    return (this.#starts.get(lane) ?? BITS_MAX) + number - lane.first
  }
}
