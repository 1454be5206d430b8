/**
 * Divides the copies of a log among the agents. One agent does all operations with the same share in a copy, and the next agent does them in
 * the next copy. So an agent meets each share in several rounds: agent 0 of 3 has share 0 in the copies 0, 3, 6, and share 1 in 2, 5, 8. Pure.
 */

import type { ObjectPath } from '../../../work/objects/collections.ts'
import type { Copies, Listing } from '../../lanes/jobs.ts'
import { ListedNames } from '../../lanes/load/parts.ts'
import type { Names, ObjectRef } from '../../stores/types.ts'

export type Division = Pick<Copies, 'count' | 'agentIndex' | 'agents'>

/** Says which copies one agent has of each share. */
export class Rounds {
  /** The most copies that it has of one share. */
  readonly count: number
  readonly copies: number
  readonly #agentIndex: number
  readonly #agents: number
  readonly #names: number

  /** `names`: the number of objects in one copy. */
  constructor({ count, agentIndex, agents }: Division, names: number) {
    this.count = Math.ceil(count / agents)
    this.copies = count
    this.#agentIndex = agentIndex
    this.#agents = agents
    this.#names = names
  }

  /** Returns the copy, from 0, in which the agent has this share in this round; -1 if there is none. */
  copyOf(share: number, round: number): number {
    const agents = this.#agents
    const copy = ((this.#agentIndex + agents - (share % agents)) % agents) + round * agents
    return copy < this.copies ? copy : -1
  }

  /** Returns the number of copies in which the agent has this share. */
  copiesOf(share: number): number {
    return this.copyOf(share, this.count - 1) < 0 ? this.count - 1 : this.count
  }

  /** Returns the place of an object in arrays that have one for each round and object. */
  placeOf(name: number, round: number): number {
    return round * this.#names + name
  }
}

/** Returns the folder of a copy, below that of its step. */
export const folderOfCopy = (copy: number): string => `copy-${copy + 1}/`

/** The names of a log in all its copies. They take no more memory than those of one. */
export class CopiedNames implements Names {
  readonly #names: ListedNames
  readonly #count: number

  constructor(listing: Listing) {
    this.#names = new ListedNames(listing)
    this.#count = listing.count
  }

  point(ref: ObjectRef, copy: number, name: number): void {
    ref.pointToListed(this, 0, copy * this.#count + name)
  }

  locate(number: number, into: ObjectPath): void {
    this.#names.locate(number % this.#count, into)
    into.dir = folderOfCopy(Math.floor(number / this.#count)) + into.dir
  }
}
