/**
 * Keeps, for each lane and each entry that puts, which numbers in the names of its objects the storage has acknowledged. A lane ends its
 * puts in the order of their numbers, so their count and the failed numbers tell it.
 */

import type { LanePuts } from '../../../work/inventory/acknowledged.ts'
import type { ExecuteWork } from '../../../work/types.ts'

/** The failures that a lane notes for an entry. Its puts after the last of them are only counted. */
const FAILED_MAX = 60

/** Positions in the numbers of one lane and entry. `FAILED_END` follows its last failed put. The failed numbers come last. */
const AT = { SUCCEEDED: 0, REMOVED: 1, HAS_ENDED: 2, FAILED_END: 3, FAILURES: 4, FAILED: 5 } as const
const LENGTH = AT.FAILED + FAILED_MAX

export interface PutProgress {
  /** For each entry of the workload: its position among those that put; -1 for the others. */
  readonly slots: readonly number[]
  readonly slotsPerLane: number
  /** In shared memory. Only the thread of a lane writes its numbers. */
  readonly numbers: Float64Array
}

interface Lane {
  readonly job: { readonly putProgress?: PutProgress | undefined }
  readonly assignment: { readonly index: number }
}

/** Allocates the memory for the puts of a workload. Undefined if it has none. */
export function newPutProgress({ ops }: Pick<ExecuteWork, 'ops'>, lanes: number): PutProgress | undefined {
  let slotsPerLane = 0
  const slots = ops.map(({ op }) => (op === 'put' ? slotsPerLane++ : -1))
  if (slotsPerLane === 0) return undefined

  return { slots, slotsPerLane, numbers: new Float64Array(new SharedArrayBuffer(8 * LENGTH * slotsPerLane * lanes)) }
}

/** Counts successful puts of the entry at `position`. */
export function noteAcknowledged(lane: Lane, position: number | undefined, count: number): void {
  const numbers = lane.job.putProgress?.numbers
  const start = startOf(lane, position)
  if (numbers !== undefined && start >= 0) numbers[start + AT.SUCCEEDED] = (numbers[start + AT.SUCCEEDED] ?? 0) + count
}

/** Notes that the put with this name has failed. The storage may have its object all the same. */
export function noteFailedPut(lane: Lane, position: number | undefined, name: string): void {
  const own = numbersOf(lane, position)
  if (own === null) return

  own[AT.FAILED_END] = numberIn(name) + 1
  noteUnsentPut(lane, position, name)
}

/** Notes that the number in this name is used up without a success. */
export function noteUnsentPut(lane: Lane, position: number | undefined, name: string): void {
  const own = numbersOf(lane, position)
  if (own === null) return

  const failures = own[AT.FAILURES] ?? 0
  if (failures < FAILED_MAX) own[AT.FAILED + failures] = numberIn(name)
  own[AT.FAILURES] = failures + 1
}

function numberIn(name: string): number {
  return Number(name.slice(name.lastIndexOf('_') + 1))
}

/** Notes that the lane has ended, and how many of its first objects of this entry its own deletes have taken. */
export function noteEndOfPuts(lane: Lane, position: number, removed: number): void {
  const own = numbersOf(lane, position)
  if (own === null) return

  own[AT.REMOVED] = removed
  own[AT.HAS_ENDED] = 1
}

/**
 * Returns the numbers of an entry's objects that must exist, and of those that may. Null if there are none. `versions`: the puts of each
 * object.
 */
export function acknowledgedBy(
  lane: Lane,
  position: number,
  versions = 1,
): Pick<LanePuts, 'first' | 'end' | 'failed' | 'triedEnd'> | null {
  const own = numbersOf(lane, position)
  if (own === null) return null

  const succeeded = own[AT.SUCCEEDED] ?? 0
  const failures = own[AT.FAILURES] ?? 0
  const usedUp = Math.ceil((succeeded + failures) / versions)
  // An abandoned lane hangs in one more put, and hasn't told which of its objects it has deleted.
  if (own[AT.HAS_ENDED] !== 1) return { first: 0, end: 0, failed: [], triedEnd: usedUp + 1 }

  const first = own[AT.REMOVED] ?? 0
  const failed = [...new Set(own.subarray(AT.FAILED, AT.FAILED + Math.min(failures, FAILED_MAX)))].sort((a, b) => a - b)

  // Each failure before the last success has used up a number. With versions, a failure may have used up only a part of one.
  let end = Math.floor(succeeded / versions)
  for (const number of failed) if (number < end) end = versions > 1 ? number : end + 1
  if (failures >= FAILED_MAX) end = Math.min(end, failed.at(-1) ?? 0)

  const isExact = versions === 1 && failures < FAILED_MAX
  const triedEnd = isExact ? Math.max(end, own[AT.FAILED_END] ?? 0) : usedUp
  if (triedEnd <= first) return null

  return { first, end: Math.max(first, end), failed: failed.filter((number) => number < end), triedEnd }
}

/** Tells whether the lane's own deletes have taken some objects of an entry. */
export function hasRemovedOwn(lane: Lane, position: number): boolean {
  return (numbersOf(lane, position)?.[AT.REMOVED] ?? 0) > 0
}

/** -1 if the entry doesn't put. */
function startOf({ job: { putProgress }, assignment }: Lane, position: number | undefined): number {
  if (putProgress === undefined || position === undefined) return -1

  const slot = putProgress.slots[position] ?? -1
  return slot < 0 ? -1 : (assignment.index * putProgress.slotsPerLane + slot) * LENGTH
}

function numbersOf(lane: Lane, position: number | undefined): Float64Array | null {
  const start = startOf(lane, position)
  return start < 0 ? null : (lane.job.putProgress?.numbers.subarray(start, start + LENGTH) ?? null)
}
