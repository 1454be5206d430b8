/** Says before a run if its rows over time will be wider than the user may expect. Pure. */

import { formatSeconds, plural, withoutZeros } from '../shared/format.ts'
import { samplesMax } from '../work/results/measuring.ts'
import type { Shares } from './kinds/mod.ts'
import type { Plan } from './types.ts'
import { wantedAgents } from './wanted.ts'
import { sharesOf } from './work-shares.ts'

/** Stages that aren't workloads have rows of this many ms. */
const USUAL_MS = 1000

/**
 * Returns at most one notice about coarse time series. Without `perf_log.interval`, it warns if a long stage or many agents give less than
 * one row a second. With an interval under a second, it warns of a stage that ignores it. `iterations`: the work of all agents in each.
 * `isOfLine`: `paceline load` has made the plan, and has a flag for the interval.
 */
export function wideRowNotices(plan: Plan, iterations: readonly Shares[], isOfLine = false): string[] {
  const rows = rowsOf(plan, iterations)
  if (plan.keptIntervalMs === undefined) {
    const widest = widestOf(rows)
    if (widest === undefined) return []
    return [
      `${describeWidth(widest)}. For one a second, add ${isOfLine ? '--interval 1s' : '--set perf_log.interval=1s'}`,
    ]
  }

  const fixed = rows.find(({ isFixed }) => isFixed)
  if (fixed === undefined || plan.keptIntervalMs >= USUAL_MS) return []
  return [`perf_log.interval only applies to workloads: stage "${fixed.name}" has one row a second`]
}

/**
 * Returns a notice that the time series will be coarser than `perf_log.interval`, for a command that fetches no files from the agents. Null
 * if the plan doesn't set that key, or if the results will have all rows. `agents`: as for `describePlan`.
 */
export function unfetchedRowsNotice(plan: Plan, agents: number | null): string | null {
  if (plan.keptIntervalMs === undefined) return null
  const widest = widestOf(rowsOf(plan, sharesOf(plan, wantedAgents(plan, agents))))
  if (widest === undefined) return null

  return `${describeWidth(widest)}. Each node keeps all of its own: "paceline report --join" adds them from the nodes' result folders`
}

interface Rows {
  readonly name: string
  readonly agents: number
  /** The interval, and the length of a row in the agents' reports. */
  readonly intervalMs: number
  readonly reportedMs: number
  /** The stage measures, but `perf_log.interval` doesn't apply to it. */
  readonly isFixed: boolean
}

/** Only of iterations whose duration is known. */
function rowsOf({ stages, outline }: Plan, iterations: readonly Shares[]): Rows[] {
  const measuring = outline.stages.filter(({ metrics }) => metrics.length > 0)
  const measured = new Set(measuring.flatMap((stage) => stage.iterations.map(({ sequence }) => sequence)))

  return stages.flatMap(({ spec, expectedSeconds }, at) => {
    const shares = iterations[at] ?? []
    const work = shares[0]?.work
    if (expectedSeconds === null || work === undefined || !measured.has(at + 1)) return []

    const agents = shares.reduce((sum, share) => sum + share.agents, 0)
    const hasInterval = 'perfLogIntervalMs' in work
    const intervalMs = hasInterval ? work.perfLogIntervalMs : USUAL_MS
    let reportedMs = intervalMs
    while (expectedSeconds * 1000 >= samplesMax(agents) * reportedMs) reportedMs *= 2
    return { name: spec.name, agents, intervalMs, reportedMs, isFixed: !hasInterval }
  })
}

/** Undefined if no rows are joined. */
function widestOf(all: readonly Rows[]): Rows | undefined {
  return all.filter((one) => one.reportedMs > one.intervalMs).sort((a, b) => b.reportedMs - a.reportedMs)[0]
}

/** Rows with wide histograms or several loads may be joined further, to fit their bytes. */
function describeWidth({ name, agents, reportedMs }: Rows): string {
  const width = withoutZeros(formatSeconds(reportedMs / 1000))
  return `with ${plural(agents, 'agent')}, each row over time of stage "${name}" will cover at least ${width}`
}
