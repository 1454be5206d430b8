/** Says what one agent can have in flight for each load of an iteration. Pure. */

import { type Depth, joinedDepths } from '../criteria/mod.ts'
import type { EarlierPuts } from './kinds/earlier-puts.ts'
import { kinds, type Shares, type StageType } from './kinds/mod.ts'

/** Returns the most that any of these agents can have in flight, for each load. Empty if their `concurrency` says it all. */
export function depthsIn(
  type: StageType,
  shares: Shares,
  members: readonly string[],
  earlierPuts: EarlierPuts,
): Depth[] {
  const depths = shares.flatMap(({ work, names: [agent = ''] }) => {
    return kinds[type].depths?.(work, { agent, agents: members }, earlierPuts) ?? []
  })
  const isPlain = ({ load, ops, requests }: Depth): boolean =>
    load === undefined &&
    requests === ops &&
    shares.every(({ work }) => 'concurrency' in work && work.concurrency === ops)
  return depths.every(isPlain) ? [] : joinedDepths(depths)
}
