/**
 * Operations of a fixed rate that were due, and that no lane has taken. They count as unanswered, with the time that they had waited.
 * Otherwise a storage that stands still for the second half of a stage would show one slow operation for each lane, and a good p99.
 */

import { isWorkload } from '../../../work/lanes/lane-plan.ts'
import { OPS } from '../../../work/operations.ts'
import { mix32 } from '../../../work/random.ts'
import { mergeStats, timedIn } from '../../../work/results/stats.ts'
import type { OpStats, WorkloadOp } from '../../../work/types.ts'
import { takenBy } from '../../lanes/counters/allowances.ts'
import { HEAD } from '../../lanes/counters/board.ts'
import type { LaneAssignment, LogPart } from '../../lanes/jobs.ts'
import type { Launched } from '../../lanes/launched.ts'
import { stoppedAt } from '../../lanes/stop-time.ts'
import { BACKLOG_STEPS, type Due, Schedule } from '../../system/schedule.ts'
import { firstBucketOf, totalsOf, unansweredRow, warmupOf } from './gauge.ts'

type Lanes = Pick<Launched, 'job' | 'assignments' | 'boards'>
type WeightedOp = Pick<WorkloadOp, 'op' | 'name' | 'weight' | 'batch'>

/** The unsent operations of one entry. They have waited until `untilMs`, which counts from the start of the stage. */
export interface Unsent {
  readonly entry: Omit<WeightedOp, 'weight'>
  readonly due: readonly Due[]
  readonly untilMs: number
  /** Only in a stage with several loads. */
  readonly load?: string | undefined
}

/**
 * Returns the operations of a fixed rate that were due but that no lane had taken at `at` (the engine's clock, ms), or at the end of the
 * stage's time or at its stop if that is earlier. It changes nothing.
 */
export function unsentOf(lanes: Lanes, at: number): Unsent[] {
  const { job, assignments, boards } = lanes
  const { work } = job
  if (!isWorkload(work)) return []

  const [startAt = at] = new Float64Array(job.clock)
  const endMs = work.warmupMs + (work.durationMs ?? Number.POSITIVE_INFINITY)
  const untilMs = Math.min(endMs, Math.min(at, stoppedAt(job)) - startAt)
  if (untilMs <= work.warmupMs) return []

  const withWork = assignments.filter(({ index }) => boards[index]?.head[HEAD.RAN_OUT] === 0)
  const groups = new Map(withWork.map((assignment) => [assignment.schedule, assignment]))
  // Schedules with the same allowance share what is left of it.
  const lefts = new Map<LaneAssignment['allowance'], number>()
  return [...groups.values()].flatMap((assignment) => {
    const { schedule, ops, allowance } = assignment
    if (schedule === undefined) return []
    if (job.logPart !== null) {
      const taken = Atomics.load(new Int32Array(job.cursors), 0)
      return unsentOfLog(job.logPart, taken, work.loggedOps?.speed ?? 1, untilMs)
    }

    const left = lefts.get(allowance) ?? workLeft(lanes, assignment)
    const due = new Schedule(schedule).backlog(untilMs, left)
    lefts.set(allowance, left - countOf(due))
    const entries = ops.flatMap((position) => work.ops[position] ?? [])
    const load = assignment.loads?.[assignment.load ?? 0]
    return dealOut(due, entries, untilMs).map((unsent) => ({ ...unsent, load }))
  })
}

/** Returns the number of operations in a backlog. */
export function countOf(due: readonly Due[]): number {
  return due.reduce((sum, [, count]) => sum + count, 0)
}

/** No more operations can be due than the lane's group, or its epoch, still has to do. */
function workLeft({ job, boards }: Lanes, { allowance }: LaneAssignment): number {
  if (allowance !== undefined) return Math.max(0, allowance.most - takenBy([{ allowance }]))
  if (job.epochLength === undefined) return Number.POSITIVE_INFINITY

  const ended = [totalsOf(boards), warmupOf(boards)].reduce((sum, { ops, errors }) => sum + ops + errors, 0)
  // If there is a backlog, each lane has one more.
  return Math.max(0, job.epochLength - ended - boards.length)
}

/**
 * Divides a backlog of due operations among a workload's entries. No lane has chosen what these operations are, so each entry gets the
 * share of its weight, from old and young ones alike.
 */
export function dealOut(due: readonly Due[], entries: readonly WeightedOp[], untilMs: number): Unsent[] {
  const rest = due.map(([dueMs, count]) => ({ dueMs, count }))
  return entries.map((entry, position) => {
    const share = entry.weight / entries.slice(position).reduce((sum, { weight }) => sum + weight, 0)
    const own: Due[] = []
    let owed = 0.5
    for (const one of rest) {
      owed += share * one.count
      const count = Math.min(one.count, Math.floor(owed))
      owed -= count
      one.count -= count
      if (count > 0) own.push([one.dueMs, count])
    }
    return { entry, due: own, untilMs }
  })
}

/** In a long backlog, one operation stands for each slice. */
function unsentOfLog({ log, own, count: all }: LogPart, begun: number, speed: number, untilMs: number): Unsent[] {
  const positions = new Uint32Array(own)
  const copies = all / positions.length
  const taken = Math.ceil(begun / copies)
  const starts = new Float64Array(log.starts)
  const kinds = new Uint8Array(log.ops)
  const dueAt = (item: number): number => (starts[positions[item] ?? 0] ?? 0) / speed

  let end = taken
  for (let step = 2 ** 31; step >= 1; step /= 2) {
    if (end + step <= positions.length && dueAt(end + step - 1) < untilMs) end += step
  }

  const found = OPS.map((op) => ({ entry: { op }, due: [] as Due[], untilMs }))
  const slice = Math.ceil((end - taken) / BACKLOG_STEPS)
  for (let first = taken; first < end; first += slice) {
    const count = Math.min(slice, end - first)
    // Always the same place in a slice would find only the gets of a log that alternates between gets and puts.
    const item = first + (mix32(first) % count)
    found[kinds[positions[item] ?? 0] ?? 0]?.due.push([dueAt(item), Math.round(count * copies)])
  }
  return found
}

/**
 * Returns the statistics with the operations that were due but never sent added as unanswered, with their waits as latencies. Their sizes
 * are unknown, so they join the size bucket in which their entry has most operations.
 */
export function withUnsent(stats: readonly OpStats[], unsent: readonly Unsent[]): OpStats[] {
  const added = unsent.flatMap(({ entry, due, untilMs, load }): OpStats[] => {
    if (due.length === 0) return []
    const { op, name, batch = 1 } = entry
    const [usual] = stats
      .filter((one) => one.op === op && one.job === name && one.load === load)
      .sort((a, b) => timedIn(b) - timedIn(a))
    const waits = due.map(([dueMs, count]) => [Math.max(0, untilMs - dueMs) * 1e6, count * batch] as const)
    return [unansweredRow(usual ?? firstBucketOf(op, load, name), waits)]
  })
  return mergeStats([stats, added])
}
