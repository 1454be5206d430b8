/** Turns the results of a plan, finished or running, into what a report shows. Pure. */

import { describeRelease, someOf } from '../barrier/mod.ts'
import { LATENCY_METRICS, metricOf, PERCENTILE_METRICS, rowOf, trendInWords } from '../criteria/mod.ts'
import { medianRate } from '../results/checks/hosts/rates.ts'
import type { LogComparison, RunSummary, StageSummary } from '../results/mod.ts'
import { formatDate, formatSeconds, listed, plural, withoutZeros } from '../shared/format.ts'
import { describeComparedLogs } from './compared-logs.ts'
import { AGENT_CURVES_MAX, curvesOf } from './curves.ts'
import { focusOf } from './focus.ts'
import type { PageFolder } from './machines/read.ts'
import { overviewInMarkdown } from './markdown.ts'
import { overviewOf } from './overview.ts'
import { whatWasTested } from './record/tested.ts'
import type { Overview, TonedText } from './shown.ts'
import { shownSweeps } from './study/chart-figures.ts'
import { loadsInWords, sweepsOfRun } from './study/sweeps.ts'
import { agentsOf } from './timeline/agent-rows.ts'
import { eventsOf } from './timeline/event-log.ts'
import { withFewerAgents } from './timeline/fewer-agents.ts'
import { heatMapOf } from './timeline/heat-map.ts'
import { leadersOf } from './timeline/leaders.ts'
import { machinesOverTime } from './timeline/machine-series.ts'
import { hadMeshTrouble } from './timeline/mesh-changes.ts'
import { type Moments, momentsOf } from './timeline/moments.ts'
import { shownRanges } from './timeline/rate-ranges.ts'
import { releaseIn } from './timeline/releases.ts'
import { seriesOf } from './timeline/series.ts'
import type { ReportAgent, ReportData, ReportStage, StageSeries } from './types.ts'
import { describeUnconfirmed } from './unconfirmed.ts'

export interface ReportOptions {
  /** Version of this program. */
  readonly madeBy: string
  /** Names of the files beside the page. */
  readonly files?: readonly string[]
  /** The report is for the live page, so a run without an end is still running. */
  readonly isLive?: boolean
}

/** Turns the contents of a result folder, finished or still running, into all the data that the report page shows. */
export function reportOf(folder: PageFolder, { madeBy, files = [], isLive = false }: ReportOptions): ReportData {
  const { summary, decisions, latencies, plan, comparedLogs } = folder
  const moments = momentsOf(folder)
  const lacking = new Set(
    summary.stages.flatMap(({ sequence, missing }) => missing.map((name) => `${sequence} ${name}`)),
  )
  const curves = curvesOf(latencies, ({ sequence, agent }) => !lacking.has(`${sequence} ${agent}`))
  const measured = new Set(summary.answers.flatMap(({ points }) => points.flatMap(({ sequences }) => sequences)))
  const stages = summary.stages.map((stage) => stageOf(stage, moments, measured.has(stage.sequence)))
  const agents = agentsOf(folder, moments)
  const leaders = leadersOf(decisions, moments)
  const series = seriesOf(stages, folder)
  const heatMap = heatMapOf(folder.heatRows ?? folder.totals, series)
  const machines = folder.machines && machinesOverTime(folder.machines, series, moments.origin)
  const overview = overviewOf(summary, isLive, folder.shownMachines)
  const seconds = lastMoment(stages, agents)
  const tested = testedOf(summary)
  const versions = [...new Set(summary.machines.map(({ version }) => version))].join(', ') || madeBy
  const named = summary.outline.name === '' ? [] : [`${summary.run} plan ${summary.plan}`]
  const about = [...named, ...tested, formatDate(moments.origin), `Paceline ${versions}`].join(' · ')
  // Nobody knows when the page is read, so it has the sentences that were true at the end of the run.
  const unconfirmed = describeUnconfirmed(summary.mayStillWork ?? [], moments.origin + 1000 * seconds)
  const thinned = withFewerAgents(stages)
  const notes = notesOf(moments, series, latencies.length)
  if (thinned !== null)
    notes.push(
      'In a run this large, the results by agent only have the slowest and those that failed. summary.json has all.',
    )

  return {
    format: 1,
    ...(summary.label !== undefined && { label: summary.label }),
    ...(summary.line !== undefined && { line: summary.line }),
    id: decisions[0]?.id ?? '',
    madeBy,
    files,
    run: summary.run,
    plan: summary.plan,
    hash: summary.hash,
    status: summary.status,
    reason: summary.reason,
    unilateral: summary.unilateral,
    overview: withMarksOnOneClock(overview, moments),
    markdown: `${overviewInMarkdown(overview, about)}\nPlan SHA-256: ${summary.hash}\n`,
    origin: moments.origin,
    seconds,
    agents,
    storage: summary.storage,
    stages: thinned ?? stages,
    planned: summary.outline.stages.flatMap(({ iterations }) => iterations.map(({ name }) => name)),
    tested,
    record: whatWasTested(summary, moments.origin, seconds),
    focus: focusOf(summary).filter((one) => series.some(({ sequence }) => sequence === one.sequence)),
    sweeps: shownSweeps(sweepsOfRun(summary)),
    loads: Object.fromEntries([...loadsInWords(summary)].filter(([sequence]) => measured.has(sequence))),
    hasSlowHosts: summary.answers.some(({ points }) =>
      points.some(({ isChosen, slow }) => isChosen && slow !== undefined),
    ),
    open: null,
    leaders,
    hadMeshTrouble: hadMeshTrouble(summary, folder.observed),
    ...(comparedLogs && { agreement: agreementOf(comparedLogs, summary) }),
    events: eventsOf(summary, { stages, agents, leaders }),
    series,
    ranges: shownRanges(folder.totals.filter(({ sequence }) => measured.has(sequence))),
    ...(heatMap && { heatMap }),
    ...(machines && { machines }),
    curves,
    latencies: LATENCY_METRICS.map(latencyColumnOf),
    yaml: plan,
    ...(unconfirmed.length > 0 && { unconfirmed }),
    ...(summary.resumed !== undefined && { resumes: summary.resumed.length }),
    notes: [...notes, ...overview.facts.map((line) => `${line}.`)],
  }
}

function agreementOf(comparison: LogComparison, { agents }: RunSummary): TonedText {
  const text = describeComparedLogs(comparison, agents.length)
  return comparison.decisions.disagreement === null ? { text } : { text, tone: 'bad' }
}

/** An event has the time of the leader that began its stage. The charts have that of the first leader. */
function withMarksOnOneClock(overview: Overview, { origin, decided }: Moments): Overview {
  const marks = overview.events.marks.map((mark) => ({
    ...mark,
    at: origin + 1000 * decided(mark.sequence - 1, mark.at),
  }))
  return { ...overview, events: { ...overview.events, marks } }
}

function latencyColumnOf(metric: string): ReportData['latencies'][number] {
  const title = metricOf(metric)?.title ?? metric
  return {
    title: PERCENTILE_METRICS.includes(metric) ? title : title.charAt(0).toUpperCase() + title.slice(1),
    key: `${metric}Us` as ReportData['latencies'][number]['key'],
  }
}

/** "file:///mnt/bench/ on ext4", "3 agents on 1 host". */
function testedOf({ outline, storage, agents, machines }: RunSummary): string[] {
  const targets = listed(outline.targets ?? storage.map(({ uri }) => uri))
  const systems = [...new Set(storage.map(({ fileSystem }) => fileSystem))].filter((name) => name !== '')
  const hosts = new Set(machines.map(({ host }) => host)).size
  const where = hosts === 0 ? '' : ` on ${plural(hosts, 'host')}`
  const who = hosts === agents.length ? plural(hosts, 'host') : `${plural(agents.length, 'agent')}${where}`
  return targets === '' ? [who] : [systems.length === 0 ? targets : `${targets} on ${listed(systems)}`, who]
}

function stageOf(stage: StageSummary, moments: Moments, isMeasured: boolean): ReportStage {
  const { sequence } = stage
  const release = releaseIn(stage, moments)
  const agents = stage.agents.map(({ startedAt: _, endedAt: __, offsetMs: ___, ...agent }) => {
    const { from, to } = moments.workOf(sequence, agent.name) ?? { from: 0, to: 0 }
    return { ...agent, from, to }
  })
  const rateChanges = stage.causes
    .filter(({ code }) => rowOf(code)?.shown === 'with_figures')
    .map((cause) => {
      const { subject, change } = trendInWords(cause)
      return { from: Number(cause.values.from), until: Number(cause.values.until), text: `${subject} ${change}` }
    })
  return {
    ...stage,
    ...(rateChanges.length > 0 && { rateChanges }),
    isMeasured,
    release: release && describeRelease(release),
    medianRate: medianRate(stage),
    from: moments.startOf(sequence),
    to: moments.endOf(sequence),
    agents,
  }
}

function lastMoment(stages: readonly ReportStage[], agents: readonly ReportAgent[]): number {
  const ends = [...stages, ...agents.flatMap(({ spans }) => spans)].map(({ to }) => to)
  return ends.reduce((last, to) => Math.max(last, to), 0)
}

function notesOf(clock: Moments, series: readonly StageSeries[], histograms: number): string[] {
  const notes = [
    `All times use ${clock.reference}'s clock, as it was set at the start of the plan; the other hosts' clock offsets are corrected.`,
    "Rates are based on the slowest agent's run time, with its absences. Time spent waiting at barriers isn't counted.",
    'Percentiles cover all operations of all agents (merged histograms, not averages).',
  ]
  if (clock.unknown.length > 0) {
    notes.push(`Clock offset unknown for ${someOf(clock.unknown)}: their times are uncorrected.`)
  }
  if (series.length > 0) {
    const step = series.reduce((longest, one) => Math.max(longest, one.step), 0)
    const interval = step === 1 ? 'second' : withoutZeros(formatSeconds(step))
    const percentiles = series.some(({ hasUpperLimits }) => hasUpperLimits)
      ? 'upper limits of the percentiles'
      : 'the percentiles of its operations'
    const some = series.some((one) => one.step < step) ? ', or less in some stages' : ''
    notes.push(`Charts show one point per ${interval}${some}: the average rate, and ${percentiles}.`)
  }
  if (clock.observed.some(({ work }) => work !== undefined)) {
    notes.push(
      "The agents' lines also show the work of lost processes, as far as it was heard. No total or limit contains it.",
    )
  }
  if (histograms > AGENT_CURVES_MAX)
    notes.push('With this many agents, latency percentiles are shown for all together.')
  return notes
}
