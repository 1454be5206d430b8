/**
 * The limit of operations of a hybrid stage. Lane groups divide it by their weights, so that a fast target doesn't take the operations
 * of a slow one: of 200, two groups with equal weights get 100 each.
 */

import { sum } from '../../../shared/numbers.ts'
import type { WorkloadOp } from '../../../work/types.ts'

/** The lanes of one `lane_group` have the same. */
export interface Allowance {
  /** Its only element counts the operations that they have begun after the warm-up. That may be above 2³¹. */
  readonly taken: BigInt64Array
  readonly most: number
}

/**
 * Divides a limit of `opsMax` operations among the lane groups by their weights, and returns the allowances by `laneGroup`. `entries`: the
 * workload's entries that this agent performs.
 */
export function newAllowances(entries: readonly WorkloadOp[], opsMax: number): Map<string | undefined, Allowance> {
  const weightOf = (some: readonly WorkloadOp[]): number => sum(some, ({ weight }) => weight)
  const allowances = new Map<string | undefined, Allowance>()
  let [opsLeft, entriesLeft] = [opsMax, entries]

  for (const [name, own] of Map.groupBy(entries, ({ laneGroup }) => laneGroup)) {
    const most = Math.round(opsLeft * (weightOf(own) / weightOf(entriesLeft)))
    allowances.set(name, { taken: new BigInt64Array(new SharedArrayBuffer(BigInt64Array.BYTES_PER_ELEMENT)), most })
    opsLeft -= most
    entriesLeft = entriesLeft.filter(({ laneGroup }) => laneGroup !== name)
  }
  return allowances
}

/** Counts `wanted` more operations against the allowance, or as many as it has left. Returns how many it has counted. */
export function take({ taken, most }: Allowance, wanted: number): number {
  const before = Number(Atomics.add(taken, 0, BigInt(wanted)))
  const granted = Math.min(wanted, Math.max(0, most - before))
  if (granted < wanted) Atomics.sub(taken, 0, BigInt(wanted - granted))
  return granted
}

/** Returns how many operations these lanes together have counted against their allowances. */
export function takenBy(assignments: readonly { readonly allowance?: Allowance | undefined }[]): number {
  const all = new Set(assignments.flatMap(({ allowance }) => allowance ?? []))
  return sum([...all], ({ taken }) => Number(Atomics.load(taken, 0)))
}
