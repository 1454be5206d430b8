/** A dip that passes is an event, and says nothing about a trend. This finds the intervals of such dips. Pure. */

import { medianOf } from '../../../shared/numbers.ts'

/** The series is cut into this many blocks. Shorter series, with under two values in a block, stay as they are. */
const BLOCKS = 24
/** The level of a block is the median of this many blocks on each side and itself. So a dip may last for an eighth of the series. */
const NEIGHBOURS = 3
/** A value is in a dip if it is below this share of the level. */
const LOW_SHARE = 0.75
/** A dip has at least this many values in a row. Single ones are noise, and the test of a trend has to see it. */
const LENGTH_MIN = 2

/** Returns the items without those in passing dips. `speedOf`: higher is better. A dip at the start or at the end stays. */
export function withoutPassingDips<Item>(items: readonly Item[], speedOf: (one: Item) => number): readonly Item[] {
  if (items.length < 2 * BLOCKS) return items

  const speeds = items.map(speedOf)
  const blockOf = (at: number): number => Math.floor((at * BLOCKS) / items.length)
  const medians = [...Map.groupBy(speeds, (_, at) => blockOf(at)).values()].map(medianOf)
  const levels = medians.map((_, block) => {
    const radius = Math.min(NEIGHBOURS, block, BLOCKS - 1 - block)
    return medianOf(medians.slice(block - radius, block + radius + 1))
  })
  // The level may change within a block, so the lowest one nearby counts.
  const limits = levels.map((_, block) => LOW_SHARE * Math.min(...levels.slice(Math.max(0, block - 1), block + 2)))

  const kept: Item[] = []
  let low: Item[] = []
  for (const [at, item] of items.entries()) {
    if ((speeds[at] ?? 0) < (limits[blockOf(at)] ?? 0)) {
      low.push(item)
      continue
    }
    if (low.length < LENGTH_MIN || kept.length === 0) kept.push(...low)
    kept.push(item)
    low = []
  }
  return [...kept, ...low]
}
