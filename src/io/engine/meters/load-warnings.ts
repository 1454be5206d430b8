/** Warnings for a load that didn't run as planned: it missed its fixed rate, waited for lanes, or ended late. Pure. */

import type { ByteRate } from '../../../shared/quantities.ts'
import { isPaced, isWorkload, laneGroups } from '../../../work/lanes/lane-plan.ts'
import { OPS } from '../../../work/operations.ts'
import { missedOps, missedThroughput, RATE_SHARE_MIN } from '../../../work/rates.ts'
import { type AgentCause, causeOf } from '../../../work/results/causes.ts'
import { isUnderWay } from '../../../work/results/editions.ts'
import { JUDGED_SECONDS_MIN } from '../../../work/results/evidence.ts'
import type { StageResult } from '../../../work/types.ts'
import { type Board, HEAD } from '../../lanes/counters/board.ts'
import type { LaneAssignment } from '../../lanes/jobs.ts'
import type { Launched } from '../../lanes/launched.ts'
import { type Halfway, progressIn, rateBehind, waitWarning } from './backlog.ts'
import { busyNs, headSum, totalsOf } from './gauge.ts'
import { countOf, unsentOf } from './unsent.ts'

/** An operation held up the end of its stage if it took at least this many times as long as the others. */
const LATE_FACTOR_MIN = 10
/** A running stage only reports a missed rate once an operation has started this late, ms. Otherwise an early hiccup would be enough. */
const CAUGHT_UP_MS = 1000

const LAGGED_CODES = ['RATE_LAGGED', 'BYTE_RATE_LAGGED']
const MISSED_CODES = ['RATE_NOT_REACHED', 'BYTE_RATE_NOT_REACHED', 'NEIGHBOUR_BELOW_RATE', ...LAGGED_CODES]

/**
 * Returns a workload's warnings about operations that ended long after the stage's time, a fixed rate that wasn't reached, and waits for a
 * free lane. `halves`: the progress at half time of each of `pacedGroups`.
 */
export function loadWarnings(launched: Launched, result: StageResult, halves: readonly Halfway[]): AgentCause[] {
  const { boards, job } = launched
  const late = describeLate(boards)
  const hasSlowOps = late !== ''
  const found = hasSlowOps ? [causeOf('SLOW_OPERATIONS', { operations: late })] : []
  if (!isPaced(job.work)) return found

  // A stage that was cancelled may have been about to catch up.
  const mayCatchUp = result.code === 'CANCELLED' || isOnlyBehind(result)
  const rate = (mayCatchUp ? [] : pacedGroups(launched)).flatMap((group, at) => {
    // The second half of a stage can only be judged when it is over.
    const half = isUnderWay(result) ? undefined : halves[at]
    const shortfall = shortfallOf(launched, group, result, half)
    return shortfall === null ? [] : rateWarning(launched, group, result, shortfall, hasSlowOps)
  })
  // A warning about lag already says that operations waited for lanes.
  const namesLanes = rate.some(({ code }) => LAGGED_CODES.includes(code))
  return [...found, ...rate, ...(namesLanes ? [] : waitWarnings(launched, result.endedAt))]
}

/** Whether a load at a fixed rate may still catch up: its stage is running, and no operation has started a second or more late. */
export function isOnlyBehind(result: StageResult): boolean {
  return isUnderWay(result) && result.measuring.lagMs < CAUGHT_UP_MS
}

/** Warns about the first schedule whose operations waited for a free lane. A neighbour's waits aren't in the main load's latencies. */
function waitWarnings(launched: Launched, at: number): AgentCause[] {
  for (const { assignments, boards } of pacedGroups(launched).filter(({ isNeighbour }) => !isNeighbour)) {
    const warning = waitWarning(boards, unsentOf({ ...launched, assignments }, at), onlyOpOf(launched, assignments))
    if (warning !== null) return [warning]
  }
  return []
}

/** Returns the operation of these lanes as a noun that takes an s. Undefined for a mix or a replay. */
function onlyOpOf({ job: { work } }: Launched, assignments: readonly LaneAssignment[]): string | undefined {
  if (!isWorkload(work) || work.loggedOps != null) return undefined

  const [op, ...others] = new Set(assignments.flatMap(({ ops }) => ops.map((position) => work.ops[position]?.op)))
  return others.length > 0 ? undefined : nounOf(op)
}

function nounOf(op: string | undefined): string | undefined {
  return op === 'copy' || op === 'versions' ? `${op} operation` : op
}

/** The lanes of one schedule. Each is judged by itself: an entry with 10 of 20 ops/s would vanish beside one with 1,000. */
interface PacedGroup {
  readonly assignments: readonly LaneAssignment[]
  readonly boards: readonly Board[]
  /** Null for a rate in bytes, and for a replay. */
  readonly opsPerSecond: number | null
  /** Only for a rate in bytes. */
  readonly throughput: ByteRate | undefined
  /** A background load beside the one that is measured. */
  readonly isNeighbour: boolean
}

/** Groups the lanes that run at a fixed rate by their schedule, and returns each group with its boards and its planned rate. */
export function pacedGroups({ job: { work, context }, boards, assignments }: Launched): PacedGroup[] {
  const groups = laneGroups(work, context)
  const paced = assignments.filter(({ schedule }) => schedule !== undefined)
  return [...Map.groupBy(paced, ({ schedule }) => schedule).values()].map((own) => {
    const { throughput, opsPerSecond = null } = groups.find(({ ops }) => ops[0] === own[0]?.ops[0])?.rate ?? {}
    const isNeighbour = isWorkload(work) && work.ops[own[0]?.ops[0] ?? -1]?.isNeighbour === true
    const ownBoards = own.flatMap(({ index }) => boards[index] ?? [])
    return { assignments: own, boards: ownBoards, opsPerSecond, throughput, isNeighbour }
  })
}

/** Such as "5 gets took 20 s". Empty if no operation held up the end. */
function describeLate(boards: readonly Board[]): string {
  const late = boards.map(({ head }) => ({ ms: head[HEAD.LATE_MS] ?? 0, op: OPS[head[HEAD.LATE_OP] ?? 0] }))
  const lateMs = late.reduce((sum, { ms }) => sum + ms, 0)
  const others = totalsOf(boards).ops - late.filter(({ ms }) => ms > 0).length
  const othersMs = Math.max(0, busyNs(boards) / 1e6 - lateMs) / Math.max(1, others)
  const slow = late.filter(({ ms }) => ms > 0 && ms >= LATE_FACTOR_MIN * othersMs)
  const groups = [...Map.groupBy(slow, ({ op }) => op)].map(([op, group]) => {
    const seconds = group.map(({ ms }) => Math.round(ms / 1000))
    const [least, most] = [Math.min(...seconds), Math.max(...seconds)]
    const noun = nounOf(op)
    return `${group.length} ${noun}${group.length > 1 ? 's' : ''} took ${least < most ? `${least} to ` : ''}${most} s`
  })
  return groups.join(', ')
}

/** The operations of these lanes that were due in the measured time, until `at`. */
function plannedFor(
  launched: Launched,
  { assignments, boards }: Pick<PacedGroup, 'assignments' | 'boards'>,
  at: number,
): number {
  const { work } = launched.job
  const warmupMs = isWorkload(work) ? work.warmupMs : 0
  const unsent = unsentOf({ ...launched, assignments }, at).flatMap(({ due }) => due)
  return headSum(boards, HEAD.PLANNED) + countOf(unsent.filter(([dueMs]) => dueMs >= warmupMs))
}

/** How the lanes of one schedule have missed their rate. */
interface Shortfall {
  readonly opsPerSecond: number
  readonly bytesPerSecond: number
  /** Operations were due but never began, because all lanes were busy. */
  readonly lackedLanes: boolean
}

/**
 * Returns what a group has reached if it missed its rate; null otherwise. There are three ways to miss it:
 *
 * - Too few operations began. Gaps are random by default, so this compares with the number that was due, and not with the plan's rate.
 * - The rate is in bytes, and all objects were empty. They take none of that rate's time, so no backlog would show it.
 * - Enough operations began, but their backlog grew in the second half of the stage. That needs the reading `half`.
 */
function shortfallOf(
  launched: Launched,
  group: PacedGroup,
  result: StageResult,
  half: Halfway | undefined,
): Shortfall | null {
  const { assignments, boards, throughput } = group
  const { work } = launched.job
  const totals = totalsOf(boards)
  // The rate counts a delete of many objects once, and the totals count each object.
  const hasBatches = isWorkload(work) && work.ops.some(({ batch }) => batch !== undefined)
  const ops = hasBatches ? headSum(boards, HEAD.PLANNED) : totals.ops + totals.errors
  if (result.seconds < JUDGED_SECONDS_MIN || ops === 0) return null

  const planned = plannedFor(launched, group, result.endedAt)
  // A queue of one operation for each lane at the end of the stage may be chance.
  const beganTooFew = ops + assignments.length < planned && ops < planned * RATE_SHARE_MIN
  const hasOnlyEmptyObjects = throughput !== undefined && totals.bytes === 0 && totals.errors === 0

  let opsPerSecond: number | null = null
  if (beganTooFew || hasOnlyEmptyObjects) opsPerSecond = ops / result.seconds
  else if (half !== undefined) opsPerSecond = rateBehind(half, progressIn(boards), planned, durationMsOf(launched))
  if (opsPerSecond === null) return null

  const bytesPerSecond = (opsPerSecond * totals.bytes) / ops
  return { opsPerSecond, bytesPerSecond, lackedLanes: beganTooFew && !hasOnlyEmptyObjects }
}

/** Returns the warning for a missed rate. It names the delay of the starts if lanes were lacking, unless slow operations explain that. */
function rateWarning(
  launched: Launched,
  group: PacedGroup,
  result: StageResult,
  shortfall: Shortfall,
  hasSlowOps: boolean,
): AgentCause {
  const { opsPerSecond: rateOfPlan, throughput, isNeighbour } = group
  const reached = shortfall.opsPerSecond
  const seconds = Math.min(result.seconds, durationMsOf(launched) / 1000)
  const dueRate = plannedFor(launched, group, result.endedAt) / seconds
  // By chance, more may be due than the plan's rate. The sentence only has that number if the plan's own was reached.
  const wanted = rateOfPlan !== null && reached < rateOfPlan ? rateOfPlan : dueRate
  // Before a fault, results only have the rate of all schedules together. They compare it with this, so it isn't rounded.
  const plannedOfAll = plannedFor(launched, launched, result.endedAt) / seconds
  const rates = { ...missedOps(reached, wanted), plannedOfAll }

  const { lagMs } = result.measuring
  const namesLag = shortfall.lackedLanes && lagMs >= 1 && !hasSlowOps
  const lag = { lagMs: Math.round(lagMs) }
  if (throughput === undefined) {
    if (isNeighbour)
      return causeOf('NEIGHBOUR_BELOW_RATE', { ...rates, moved: rates.reached, wanted: rates.planned, unit: 'ops/s' })
    return namesLag ? causeOf('RATE_LAGGED', { ...rates, ...lag }) : causeOf('RATE_NOT_REACHED', rates)
  }

  const values = { ...rates, ...missedThroughput(throughput, shortfall.bytesPerSecond) }
  if (isNeighbour) return causeOf('NEIGHBOUR_BELOW_RATE', values)
  return namesLag ? causeOf('BYTE_RATE_LAGGED', { ...values, ...lag }) : causeOf('BYTE_RATE_NOT_REACHED', values)
}

function durationMsOf({ job: { work } }: Launched): number {
  return (isWorkload(work) ? work.durationMs : null) ?? Number.POSITIVE_INFINITY
}

/** Returns the longest delay of an operation after its planned start, ms. Null unless all lanes had a fixed rate and reached it. */
export function waitOfLanes({ assignments }: Launched, { diagnostics = [], measuring }: StageResult): number | null {
  const isReached = !diagnostics.some(({ code }) => MISSED_CODES.includes(code))
  return isReached && assignments.every(({ schedule }) => schedule !== undefined) ? measuring.lagMs : null
}
