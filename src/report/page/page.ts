/** The report page: its sections, and links to them. */

import { sum } from '../../shared/numbers.ts'
import type { ReportData } from '../types.ts'
import { agentsSection } from './agents.ts'
import { topBar } from './charts/bar.ts'
import { curveChart } from './charts/curve-chart.ts'
import { distributionSection } from './charts/distribution.ts'
import { focusChart, overTimeSection } from './charts/over-time.ts'
import { runCharts } from './charts/run-charts.ts'
import { isMeasured } from './charts/series-lines.ts'
import { sweepCharts } from './charts/sweep-chart.ts'
import { diagnosisSection } from './diagnosis.ts'
import { type Child, h } from './dom.ts'
import { eventsPart } from './events.ts'
import { answerSection, headSection, recordSection, warningsSection } from './head.ts'
import { hostsSection } from './hosts.ts'
import { leadsWithMachines, machinesSection } from './machines.ts'
import { planSection } from './plan.ts'
import { iterationsSection } from './results.ts'
import { stagesSection } from './stages.ts'
import { themeButton } from './theme.ts'
import { timelineSection } from './timeline.ts'
import { firstOf } from './view.ts'
import { zoomBar, zoomOf } from './zoom.ts'

const LINKS: Readonly<Record<string, string>> = {
  machines: 'Machines',
  hosts: 'By agent',
  results: 'Results',
  'over-time': 'Over time',
  distribution: 'Latency',
  timeline: 'Timeline',
  agents: 'Agents',
  plan: 'Plan',
}

/** Further charts are shown on request, so that the page stays quick. */
const CHARTS_SHOWN = 6
/** The first screen has room for this many lines above the timeline. A headline counts as two. */
const ANSWER_LINES_MAX = 9
/** A line of the page has about this many characters. */
const LINE_CHARS = 130

/**
 * Draws the whole report page, and sets the document's title. `now`: the section of the live page. `data` is null there before the first
 * plan.
 */
export function reportPage(data: ReportData | null, now: Child = null): Child {
  if (data === null) return [topBar(), h('main', {}, null, now)]
  const { overview, hasSlowHosts } = data
  document.title = `${overview.title}: ${overview.verdict.word}`
  document.documentElement.dataset.name = overview.title
  // Before the charts, which need the colours of its theme.
  const theme = themeButton()
  const hosts = overview.diagnosis === undefined && hostsSection(data)
  // The section of the live page has the course of a running plan.
  const isRunning = data.status === 'running' && now !== null
  const course = !isRunning && [leadsWithMachines(data) && machinesSection(data), courseSection(data)]
  const charts = chartsSection(data)
  const timeline = timelineSection(data)
  const top = [diagnosisSection(overview), answerSection(data)]
  if (data.hadMeshTrouble) top.splice(hasShortAnswer(data) ? top.length : 0, 0, timeline)
  const first = [
    // While the plan runs, it has no verdict to begin with.
    isRunning ? [now, headSection(data)] : [headSection(data), now],
    top,
    isEventful(data) ? [course, hasSlowHosts && hosts, charts] : [hasSlowHosts && hosts, charts, course],
  ]
  const results = [warningsSection(data), recordSection(data), stagesSection(data), iterationsSection(overview)]
  const main = h(
    'main',
    {},
    first,
    results,
    !hasSlowHosts && hosts,
    // The clients alone are a detail.
    !leadsWithMachines(data) && machinesSection(data),
    [overTimeSection(data), distributionSection(data), !data.hadMeshTrouble && timeline],
    [agentsSection(data), planSection(data)],
  )
  const links = [...main.children].map(({ id }) => id in LINKS && h('li', {}, h('a', { href: `#${id}` }, LINKS[id])))
  return [topBar(h('nav', { 'aria-label': 'Sections' }, h('ul', {}, links)), theme), main, zoomBar(data)]
}

/** Tells whether the answer leaves room for the timeline below it, on a screen that is 800 pixels high. */
function hasShortAnswer({ overview: { headlines, findings, reasons, diagnosis } }: ReportData): boolean {
  const texts = [...headlines.flatMap(({ notes }) => notes), ...findings, ...reasons]
  const lines = 2 * headlines.length + sum(texts, ({ text }) => Math.ceil(text.length / LINE_CHARS))
  return diagnosis === undefined && lines <= ANSWER_LINES_MAX
}

/** Tells whether the course of the run says more than the charts of its answers: it had events or trends, and isn't a sweep. */
function isEventful({ overview, stages, sweeps }: ReportData): boolean {
  return sweeps.length === 0 && (overview.events.count > 0 || stages.some(({ rateChanges }) => rateChanges))
}

/** Draws the rate and the latency of the measured stages over time, and the run's events. Nothing if there are neither. */
function courseSection(data: ReportData): Child {
  // The reader may have zoomed to an event of a prepare.
  const stages = data.series.filter((stage) => isMeasured(stage, data) || zoomOf(data) !== null)
  const content = [stages.length > 0 && !leadsWithMachines(data) && runCharts(data, stages), eventsPart(data)]
  return content.some(Boolean) && h('section', { id: 'course', 'aria-label': 'Course of the run' }, content)
}

/** The charts that answer what the plan asks: broken limits over time, then sweeps and repeats. */
function chartsSection(data: ReportData): Child {
  // A saved picture of one run has no groups that would say what was tested.
  const [sweeps, phases] = sweepCharts(data.sweeps, sourceOf(data))
  const all = [
    ...data.focus.map((focus) => () => focusChart(data, focus)),
    ...sweeps,
    ...data.overview.answers.flatMap(({ chart }, at) =>
      chart === null ? [] : () => curveChart(chart, `answer-${at}`),
    ),
  ]
  const [shown, more] = firstOf('charts', all, CHARTS_SHOWN, `${all.length} charts`)
  const charts = shown.map((draw) => draw())
  return all.length > 0 && h('section', { id: 'charts', 'aria-label': 'Charts' }, phases, charts, more)
}

/** "before: s3://bench/ (doubtful)", without the subfolder that only this run had. */
function sourceOf({ label, run, tested, overview: { verdict } }: ReportData): string {
  const targets = (tested[0] ?? '')
    .split(`/paceline-${run}/`)
    .map((part, at) => (at === 0 ? part : part.replace(/^[^\s,]*/, '')))
    .join('/')
  const doubt = verdict.tone === 'good' ? '' : ` (${verdict.word.toLowerCase()})`
  return (label === undefined ? targets : `${label}: ${targets}`) + doubt
}
