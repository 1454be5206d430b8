/** Counts the objects that a prepare has kept, for each of its sets. Only the others have contents that this run has written. */

import type { Job } from '../jobs.ts'

/** Allocates a counter in shared memory for each set of a prepare, for the objects that existed and weren't written again. */
export function newKeptCounts(sets: number): BigInt64Array {
  return new BigInt64Array(new SharedArrayBuffer(BigInt64Array.BYTES_PER_ELEMENT * sets))
}

/** Counts existing objects that a prepare has kept instead of writing them. `set`: a position in `setsIn`. */
export function addKept({ keptCounts }: Job, set: number, count = 1): void {
  if (keptCounts !== undefined) Atomics.add(keptCounts, set, BigInt(count))
}
