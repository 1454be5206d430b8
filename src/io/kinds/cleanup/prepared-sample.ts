/**
 * Chooses the prepared objects that an agent reads before a cleanup deletes them. The agents don't wait for each other, so each one only
 * takes objects that it has written and will delete itself. Pure.
 */

import { stretchesOf, type WrittenObject } from '../../../work/inventory/acknowledged.ts'
import { preparedBeforeCleanup } from '../../../work/inventory/checkable.ts'
import type { Inventory } from '../../../work/inventory/inventory.ts'
import { type Collection, collectionsIn } from '../../../work/objects/collections.ts'
import { has, NO_NUMBERS, type Selection } from '../../../work/objects/selection.ts'
import type { Share } from '../../../work/objects/shares.ts'
import type { TreeShare } from '../../../work/objects/subtrees.ts'
import type { CleanupWork } from '../../../work/types.ts'
import { SAMPLED } from '../../engine/listings/read-back.ts'
import type { Job } from '../../lanes/jobs.ts'
import { preparedShareOf } from './prepared-share.ts'

/** The agents have written the objects in turn, and workloads have deleted some. So a draw tries one turn, and this many more. */
const MORE_TRIES = 256

/** Some objects of a collection that only this agent deletes, if they are in `there`. */
interface Part {
  readonly collection: Collection
  readonly there: Selection
  readonly count: number
  numberAt(position: number): number
}

/** Returns up to SAMPLED objects, from all over this agent's share of the cleanup. */
export function preparedSampleOf(
  work: CleanupWork,
  job: Pick<Job, 'context' | 'leftovers'>,
  inventory: Inventory,
): WrittenObject[] {
  const { context } = job
  const parts = partsOf(work, job)

  const objectAt = (position: number): WrittenObject | null => {
    let left = position
    for (const { collection, there, count, numberAt } of parts) {
      if (left < count) {
        const number = numberAt(left)
        return has(there, number) ? preparedBeforeCleanup(collection, number, inventory, work, context) : null
      }
      left -= count
    }
    return null
  }

  const total = parts.reduce((sum, { count }) => sum + count, 0)
  return stretchesOf(total, SAMPLED).flatMap(({ first, count, drawn }) => {
    for (let step = 0; step < Math.min(count, context.agents.length + MORE_TRIES); step++) {
      const object = objectAt(first + ((drawn + step) % count))
      if (object !== null) return object
    }
    return []
  })
}

function partsOf(work: CleanupWork, job: Pick<Job, 'context' | 'leftovers'>): Part[] {
  const { sections, trees } = preparedShareOf(work, job)

  return collectionsIn(work, job.context).flatMap((collection, at) => {
    const there = job.leftovers[at]?.there ?? NO_NUMBERS
    if (there.count === 0) return []

    const shares = sections[at]?.flatMap((section) => section.shares) ?? []
    const own = [...shares.map(ofShare), ...trees.filter((tree) => tree.collection === at).map(ofSubtrees)]
    return own.map((numbers) => ({ collection, there, ...numbers }))
  })
}

function ofShare({ first, step, count }: Share): Pick<Part, 'count' | 'numberAt'> {
  return { count, numberAt: (position) => first + position * step }
}

function ofSubtrees({ subtrees, first, step, count }: TreeShare): Pick<Part, 'count' | 'numberAt'> {
  const { objects } = subtrees
  return {
    count: count * objects,
    numberAt: (position) => subtrees.numberOf(first + Math.floor(position / objects) * step, position % objects),
  }
}
