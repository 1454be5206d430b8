/** Decides whether dividing objects among the agents is worth a task in another thread. */

import type { Inventory } from '../../../work/inventory/inventory.ts'
import type { LaneWork } from '../../../work/lanes/lane-plan.ts'
import { collectionOf, setsIn } from '../../../work/objects/collections.ts'

/** Up to this many objects are divided on the calling thread, which takes less time than asking another one. The answer is the same. */
const FEW_OBJECTS = 20_000

/** Tells whether the inventory and the work together have at most FEW_OBJECTS prepared objects. */
export function areFew(inventory: Inventory, work: LaneWork | undefined): boolean {
  const known = inventory.ranges.map(({ set }) => set)
  const named = work === undefined ? [] : setsIn(work)
  const count = [...known, ...named].reduce((sum, set) => sum + collectionOf(set).count, 0)
  return count <= FEW_OBJECTS
}
