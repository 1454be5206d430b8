/**
 * Counts the objects that each entry has put or deleted, with those of the warm-up, or its measured listings that were empty. Results
 * can't tell: entries without names share a row.
 */

import type { Purpose } from '../../stores/operation.ts'
import type { Job } from '../jobs.ts'

type Counting = Pick<Job, 'entryTotals'>

export function newEntryTotals(entries: number): BigInt64Array {
  return new BigInt64Array(new SharedArrayBuffer(8 * entries))
}

export function addToEntry({ entryTotals }: Counting, { position }: Purpose, objects: number): void {
  if (entryTotals !== undefined && position !== undefined) Atomics.add(entryTotals, position, BigInt(objects))
}

export function entryTotalOf({ entryTotals }: Counting, position: number): number {
  return Number(entryTotals?.[position] ?? 0)
}
