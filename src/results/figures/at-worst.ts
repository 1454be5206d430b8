/**
 * A fixed rate or count bounds the operations that nobody saw. This gives the figures of a stage if each of them failed, or never ended. Pure.
 *
 * Example: 840 gets are known, and a silent agent can have sent 60 more. The median of all 900 is at most the 450th of the known ones, and at
 * most 6.7 % have failed. The p95 may be any value, because it may be one of the 60.
 */

import { METRICS, type Metric, type StageSummary } from '../../criteria/mod.ts'
import { sum } from '../../shared/numbers.ts'
import { countsInTotals } from '../../work/operations.ts'
import { isCapped, readPercentiles } from '../../work/results/histogram.ts'
import type { OpStats } from '../../work/results/result-schema.ts'
import type { Quota } from '../../work/results/so-far.ts'
import { type AgentStage, figuredAgents, type StageRecord } from '../reports/plan-record.ts'
import { byOp, jobsIn, mergeIgnoringBucket } from './by-op.ts'
import { mergedStats } from './merged.ts'

/** Random gaps exceed their mean number by this many standard deviations and operations less than once in a million times. */
const DEVIATIONS = 5

/** A process that may have done more than its report has. */
export interface OpenEnd {
  readonly agent: string
  /** Its last edition, if it has left one. */
  readonly known: AgentStage | undefined
  /** Undefined if nothing bounds its operations. */
  readonly quota: Quota | undefined
  /** How long it can have worked on. Infinite without a duration. */
  readonly seconds: number
}

type Row = NonNullable<StageSummary['atWorst']>[number]
type Scope = Pick<Row, 'entry' | 'op'>

const WHOLE: Scope = { op: null }

/**
 * Returns an upper bound for the number of a lost process's operations whose outcome nobody saw: those in flight at its last report, and
 * those that it can have begun later. Infinite if nothing bounds them.
 */
export function unseenOpsOf(end: OpenEnd): number {
  return furtherOps(end, WHOLE) + waitingOps(end, WHOLE)
}

/**
 * Returns the field `atWorst`: the error shares and percentiles of an iteration if every unreported operation of the processes in `ends`
 * failed, or never ended. The field is missing unless at least one figure is bounded.
 */
export function atWorstIn(stage: StageRecord, ends: readonly OpenEnd[]): Pick<StageSummary, 'atWorst'> {
  if (ends.length === 0) return {}

  const stats = mergedStats(stage)
  const together = mergeIgnoringBucket(byOp(stats).filter(({ op }) => countsInTotals(op)))
  const ofAgents = figuredAgents(stage).flatMap(({ agent, result }) => {
    const own = ends.filter((end) => end.agent === agent)
    return own.length === 0 ? [] : byOp(result.stats).flatMap((one) => rowOf(one, own, { agent, op: one.op }))
  })

  const atWorst = [
    ...(together === undefined ? [] : rowOf(together, ends, WHOLE)),
    ...byOp(stats).flatMap((one) => rowOf(one, ends, { op: one.op })),
    ...jobsIn(stats).flatMap((job) =>
      byOp(job.stats).flatMap((one) => rowOf(one, ends, { entry: job.name, op: one.op })),
    ),
    ...ofAgents,
  ]
  return atWorst.length === 0 ? {} : { atWorst }
}

function rowOf(stats: OpStats, ends: readonly OpenEnd[], scope: Omit<Row, 'values'>): Row[] {
  const further = sum(ends, (end) => furtherOps(end, scope))
  const waiting = sum(ends, (end) => waitingOps(end, scope))
  const failed = stats.errors + waiting + further
  if (!Number.isFinite(further) || stats.count + failed === 0) return []

  const values: Record<string, number> = { errors: (100 * failed) / (stats.count + failed) }
  const latencies = readPercentiles(stats.histogram)
  for (const [name, { tail, ofOp }] of Object.entries<Metric>(METRICS)) {
    // One operation that never ends is enough for any mean.
    if (tail === undefined || ofOp === undefined || name === 'mean') continue

    // The waiting operations are in the histogram with their times so far, and may be its lowest values.
    const all = latencies.total + further
    const rank = all - Math.floor(tail * all) + waiting
    if (rank === 0 || rank > latencies.total) continue

    const ns = latencies.at((100 * rank) / latencies.total)
    // The histogram's last counter also has all longer latencies.
    if (!isCapped(ns)) values[name] = ns / 1000
  }
  return [{ ...scope, values }]
}

/** Those that were in flight in its last edition, or due and not sent. The entry of one in flight is only a guess, so all entries count. */
function waitingOps({ known }: OpenEnd, { op }: Scope): number {
  const rows = known?.result.stats.filter((row) => op === null || row.op === op) ?? []
  return sum(rows, ({ unanswered = 0 }) => unanswered)
}

/** The most operations that it can have begun after its last edition. */
function furtherOps({ known, quota, seconds }: OpenEnd, scope: Scope): number {
  const { groups, tasks = Number.POSITIVE_INFINITY, share = Number.POSITIVE_INFINITY } = quota ?? {}
  const done = sum(known?.result.stats ?? [], ({ count, errors }) => count + errors)
  const byCount = Math.max(0, Math.min(tasks, share) - done)
  if (groups === undefined) return byCount

  const concerned = groups.filter(
    ({ ops, entries = [] }) =>
      (scope.op === null || ops.includes(scope.op)) && (scope.entry === undefined || entries.includes(scope.entry)),
  )
  const byRate = sum(concerned, ({ perSecond, isRandom }) => {
    if (perSecond === undefined) return Number.POSITIVE_INFINITY
    const mean = perSecond * seconds
    return 1 + Math.ceil(isRandom ? mean + DEVIATIONS * Math.sqrt(mean) + DEVIATIONS : mean)
  })
  return Math.min(byCount, byRate)
}
