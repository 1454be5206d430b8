/**
 * Counts objects in shared memory, for each entry of a workload or each set of a prepare. Results can't tell: entries without names share a
 * row. An entry counts the objects that it has put or deleted, with those of the warm-up, or its measured listings that were empty. A set
 * counts the objects that existed already: only the others have contents that this run has written.
 */

import type { Purpose } from '../../stores/operation.ts'
import type { Job } from '../jobs.ts'

type Counting = Pick<Job, 'entryTotals'>

/** Allocates a counter for each entry or set. */
export function newEntryTotals(entries: number): BigInt64Array {
  return new BigInt64Array(new SharedArrayBuffer(8 * entries))
}

/** Adds `objects` to the total of the workload's entry at `position`. Does nothing if the stage keeps no such totals. */
export function addToEntry({ entryTotals }: Counting, { position }: Purpose, objects: number): void {
  if (entryTotals !== undefined && position !== undefined) Atomics.add(entryTotals, position, BigInt(objects))
}

/**
 * Returns how many objects the entry at `position` has put or deleted, or how many of its listings were empty. 0 if there are no totals.
 */
export function entryTotalOf({ entryTotals }: Counting, position: number): number {
  return Number(entryTotals?.[position] ?? 0)
}

/** Counts existing objects that a prepare has kept instead of writing them. `set`: a position in `setsIn`. */
export function addKept({ keptCounts }: Job, set: number, count = 1): void {
  if (keptCounts !== undefined) Atomics.add(keptCounts, set, BigInt(count))
}
