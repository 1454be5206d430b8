/** Says what one agent can have in flight for each load of an iteration. Pure. */

import { type Depth, joinedDepths } from '../criteria/mod.ts'
import { sum } from '../shared/numbers.ts'
import type { EarlierPuts } from './kinds/earlier-puts.ts'
import { kinds, type Shares, type StageType } from './kinds/mod.ts'

/** Returns the most that any of these agents can have in flight, for each load. Empty if their `concurrency` says it all. */
export function depthsIn(
  type: StageType,
  shares: Shares,
  members: readonly string[],
  earlierPuts: EarlierPuts,
): Depth[] {
  const roles = shares.flatMap(({ work, names }) => kinds[type].depths?.(work, { names, members }, earlierPuts) ?? [])
  const isPlain = ({ load, ops, requests }: Depth): boolean =>
    load === undefined &&
    requests === ops &&
    shares.every(({ work }) => 'concurrency' in work && work.concurrency === ops)
  if (roles.flat().every(isPlain)) return []

  const totalOf = (role: readonly Depth[]): number => sum(role, ({ ops }) => ops)
  const [deepest = []] = roles.toSorted((a, b) => totalOf(b) - totalOf(a))
  return joinedDepths(roles.flat()).map((depth) =>
    deepest.some(({ load }) => load === depth.load) ? depth : { ...depth, isElsewhere: true },
  )
}
