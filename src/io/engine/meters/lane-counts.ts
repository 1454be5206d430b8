/** Reads the counters of lanes, and says what they have done between two readings. */

import { sum } from '../../../shared/numbers.ts'
import { BUCKETS } from '../../../work/objects/sizes.ts'
import { GROUPS } from '../../../work/operations.ts'
import { COARSE_LENGTH } from '../../../work/results/histogram.ts'
import { type GroupCounts, type Interval, intervalOf, type LoadCounts } from '../../../work/results/measuring.ts'
import { addCounts } from '../../../work/results/stats.ts'
import { type Board, GROUP_OF, onePerThread, SUM, WARM } from '../../lanes/counters/board.ts'
import { warmupOf } from './gauge.ts'

const NO_COUNTS = new Float64Array(0)

/** What each load has counted so far. */
export type LaneCounts = readonly LoadCounts[]

/** Adds up what the lanes have counted so far, including the warm-up, by load and by gets, puts and other operations. */
export function readLanes(boards: readonly Board[]): LaneCounts {
  const names = boards[0]?.loads ?? []
  if (names.length === 0) return [readLoad('', boards)]

  const boardsOfLoad = Map.groupBy(boards, ({ load }) => load)
  return names.map((name, load) => readLoad(name, boardsOfLoad.get(load) ?? []))
}

/** `boards`: all that belong to one load. */
function readLoad(name: string, boards: readonly Board[]): LoadCounts {
  const groups = GROUPS.map(() => ({ ops: 0, bytes: 0, ns: 0, errors: 0, counts: NO_COUNTS }))
  const keys = new Set<number>()
  for (const { slotOf } of onePerThread(boards)) {
    for (let key = 0; key < slotOf.length; key++) if (slotOf[key] !== 0) keys.add(key)
  }
  for (const board of boards) {
    for (const key of keys) {
      const slot = board.slotOf[key] ?? 0
      const group = slot === 0 ? undefined : groups[groupOfKey(board, key)]
      if (group === undefined) continue
      const at = (slot - 1) * SUM.LENGTH
      group.ops += board.sums[at + SUM.COUNT] ?? 0
      group.bytes += board.sums[at + SUM.BYTES] ?? 0
      group.ns += board.sums[at + SUM.NS] ?? 0
      group.errors += board.sums[at + SUM.ERRORS] ?? 0
    }
    for (const [at, group] of groups.entries()) {
      group.ops += board.warm[at * WARM.LENGTH + WARM.OPS] ?? 0
      group.bytes += board.warm[at * WARM.LENGTH + WARM.BYTES] ?? 0
      group.ns += board.warm[at * WARM.LENGTH + WARM.NS] ?? 0
    }
  }
  // Most stages use only one group.
  for (const [at, group] of groups.entries()) {
    if (group.ops === 0) continue
    group.counts = new Float64Array(COARSE_LENGTH)
    for (const { coarse } of onePerThread(boards)) addCounts(group.counts, coarse.subarray(at * COARSE_LENGTH))
  }
  // Errors of the warm-up are in no group.
  return { name, groups, errors: sum(groups, ({ errors }) => errors) + warmupOf(boards).errors }
}

/** Returns the position in GROUPS of what a key counts. A board has one key for each size bucket of each row. */
function groupOfKey({ rows }: Board, key: number): number {
  const row = rows[Math.floor(key / BUCKETS)]
  return GROUP_OF[row?.op ?? 0] ?? 0
}

/** Returns what the lanes have done between two readings. */
export function workBetween(before: LaneCounts, now: LaneCounts): Interval {
  return intervalOf(
    now.map(({ name, groups, errors }, load) => ({
      name,
      groups: groups.map((group, at) => increaseOf(group, before[load]?.groups[at])),
      errors: errors - (before[load]?.errors ?? 0),
    })),
  )
}

/** Counters only grow. */
function increaseOf(now: GroupCounts, before: GroupCounts | undefined): GroupCounts {
  if (before === undefined) return now
  const errors = now.errors - before.errors
  if (before.ops === 0) return { ...now, errors }

  const counts = new Float64Array(COARSE_LENGTH)
  for (let at = 0; at < COARSE_LENGTH; at++) counts[at] = (now.counts[at] as number) - (before.counts[at] as number)
  return { ops: now.ops - before.ops, bytes: now.bytes - before.bytes, ns: now.ns - before.ns, errors, counts }
}
