/** Counts the puts of each entry, for the inventory. Results can't tell: entries without names share a row. */

import type { PutTotal } from '../../shared/results/result-schema.ts'
import type { Purpose } from '../../stores/operation.ts'
import type { Job } from '../jobs.ts'

type Counting = Pick<Job, 'putTotals'>

export function newPutTotals(entries: number): BigInt64Array {
  return new BigInt64Array(new SharedArrayBuffer(8 * 2 * entries))
}

export function countPuts({ putTotals }: Counting, { position }: Purpose, count: number, bytes: number): void {
  if (putTotals === undefined || position === undefined) return

  Atomics.add(putTotals, 2 * position, BigInt(count))
  Atomics.add(putTotals, 2 * position + 1, BigInt(bytes))
}

export function putTotalOf({ putTotals }: Counting, position: number): PutTotal {
  return { count: Number(putTotals?.[2 * position] ?? 0), bytes: Number(putTotals?.[2 * position + 1] ?? 0) }
}
