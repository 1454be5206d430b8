/** Turns the results of a plan, finished or running, into what a report shows. Pure. */

import { someOf } from '../../barrier/mod.ts'
import { readablePlan } from '../plan/mod.ts'
import type { ResultFolder, RunSummary, StageSummary } from '../results/mod.ts'
import { medianRate } from '../results/slow-agents.ts'
import { expectedOf, repeatsOf } from './answers.ts'
import { AGENT_CURVES_MAX, curvesOf } from './curves.ts'
import { eventsOf, reachedLines, warningsOf } from './events.ts'
import { findingsOf } from './findings.ts'
import { agentsOf } from './lanes.ts'
import { leadersOf } from './leaders.ts'
import { loadCurvesOf } from './load-curves.ts'
import { type Moments, momentsOf } from './moments.ts'
import { samplesOf } from './samples.ts'
import { seriesOf } from './series.ts'
import { barrierWaitMs, measuredStages, totalOf } from './stage.ts'
import { testedOf } from './tested.ts'
import { threadsNote } from './threads.ts'
import type { ReportAgent, ReportData, ReportStage, StageSeries } from './types.ts'

export { readablePlan }

export interface ReportOptions {
  /** Version of this program. */
  readonly madeBy: string
  /** Names of the files beside the page. */
  readonly files?: readonly string[]
}

export function reportOf(folder: ResultFolder, { madeBy, files = [] }: ReportOptions): ReportData {
  const { summary, decisions, perf, latencies, plan } = folder
  const moments = momentsOf(folder)
  const parsed = readablePlan(plan)
  const planned = parsed?.stages ?? []
  const lacking = new Set(
    summary.stages.flatMap(({ sequence, missing }) => missing.map((name) => `${sequence} ${name}`)),
  )
  const { curves, percentiles } = curvesOf(latencies, ({ sequence, agent }) => !lacking.has(`${sequence} ${agent}`))
  const measured = measuredStages(summary, planned)
  const stages = summary.stages.map((stage) => ({
    ...stageOf(stage, moments, planned),
    isMeasured: measured.has(stage.sequence),
    total: totalOf(stage, percentiles.get(stage.sequence)),
    barrierWaitMs: barrierWaitMs(stage),
    medianRate: medianRate(stage),
  }))
  const agents = agentsOf(folder, moments)
  const leaders = leadersOf(decisions, moments)
  const series = seriesOf(stages, samplesOf(summary.stages, perf))
  const hosts = new Set(summary.machines.map(({ host }) => host)).size
  return {
    format: 1,
    madeBy,
    files,
    run: summary.run,
    plan: summary.plan,
    hash: summary.hash,
    status: summary.status,
    reason: summary.reason,
    unilateral: summary.unilateral,
    verdict: verdictOf(summary),
    origin: moments.origin,
    seconds: lastMoment(stages, agents),
    agents,
    storage: summary.storage,
    stages,
    planned: planned.map(({ name }) => name),
    tested: parsed === null ? [] : testedOf(parsed, { agents: summary.agents, hosts, storage: summary.storage }),
    open: null,
    leaders,
    events: eventsOf({ folder, moments, stages, agents, leaders }),
    loadCurves: loadCurvesOf(stages, planned),
    repeats: repeatsOf(summary.stages, planned),
    findings: findingsOf(summary.stages, planned),
    expected: expectedOf(summary.stages, planned),
    series,
    curves,
    yaml: plan,
    warnings: warningsOf(folder),
    notes: [
      ...notesOf(
        moments,
        series,
        latencies.length,
        threadsNote(summary.stages.filter(({ sequence }) => measured.has(sequence))),
      ),
      ...reachedLines(summary, measured).map((line) => `${line}.`),
    ],
  }
}

function stageOf(
  stage: StageSummary,
  moments: Moments,
  planned: readonly { readonly type: string }[],
): Omit<ReportStage, 'isMeasured' | 'total' | 'barrierWaitMs' | 'medianRate'> {
  const { sequence } = stage
  const agents = stage.agents.map(({ startedAt: _, endedAt: __, offsetMs: ___, ...agent }) => {
    const { from, to } = moments.workOf(sequence, agent.name) ?? { from: 0, to: 0 }
    return { ...agent, from, to }
  })
  return {
    ...stage,
    type: planned[sequence - 1]?.type ?? '',
    from: moments.startOf(sequence),
    to: moments.endOf(sequence),
    agents,
  }
}

function verdictOf({ status, stages, unilateral }: RunSummary): ReportData['verdict'] {
  if (status === 'running') return 'running'
  if (status !== 'completed') return 'failed'
  return unilateral || stages.some(({ outcome }) => outcome !== 'complete') ? 'degraded' : 'clean'
}

function lastMoment(stages: readonly ReportStage[], agents: readonly ReportAgent[]): number {
  const ends = [...stages, ...agents.flatMap(({ spans }) => spans)].map(({ to }) => to)
  return ends.reduce((last, to) => Math.max(last, to), 0)
}

function notesOf({ clock }: Moments, series: readonly StageSeries[], histograms: number, threads: string): string[] {
  const step = series[0]?.step
  const notes = [
    `All times use ${clock.reference}'s clock; the other hosts' clock offsets are corrected.`,
    "Rates are based on the slowest agent's run time. Time spent waiting at barriers isn't counted.",
    'Percentiles cover all operations of all agents (merged histograms, not averages).',
  ]
  if (clock.unknown.length > 0) {
    notes.push(`Clock offset unknown for ${someOf(clock.unknown)}: their times are uncorrected.`)
  }
  if (step !== undefined) {
    const interval = step === 1 ? 'second' : `${Number(step.toFixed(1))} s`
    notes.push(`Charts show one point per ${interval}: average rate, worst percentile.`)
  }
  if (histograms > AGENT_CURVES_MAX)
    notes.push('With this many agents, latency percentiles are shown for all together.')
  if (threads !== '') notes.push(threads)
  return notes
}
