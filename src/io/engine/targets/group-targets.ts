/** A plan without a target may have one place for each lane group, as `paceline load` with several targets has. Pure. */

import { placesOf } from '../../../work/objects/glob.ts'
import type { StageWork } from '../../../work/types.ts'

/**
 * Returns the URIs that stand for the storage of each lane group in these works: those of its first op, without repetitions. Ops without a
 * `laneGroup` are left out.
 */
export function targetsOfGroups(works: readonly StageWork[]): string[] {
  const ops = works.flatMap((work) =>
    'ops' in work ? work.ops.filter(({ laneGroup }) => laneGroup !== undefined) : [],
  )
  const byGroup = Map.groupBy(ops, ({ laneGroup }) => laneGroup)
  return [...new Set([...byGroup.values()].flatMap((own) => own.slice(0, 1).flatMap(placesOf)))]
}
