/** The page that compares runs: the answer, the charts, and then all figures. */

import { plural } from '../../shared/format.ts'
import type { ShownCell, ShownComparison } from '../shown.ts'
import { topBar } from './charts/bar.ts'
import { barChart } from './charts/bar-chart.ts'
import { curveChart } from './charts/curve-chart.ts'
import { chosenChart, sweepCharts } from './charts/sweep-chart.ts'
import { type Child, h, list, section } from './dom.ts'
import { withData } from './embedded-data.ts'
import { lineList } from './results.ts'
import { csvButton } from './share.ts'
import { resultsTable, toned } from './table.ts'
import { dropDown, firstOf, folded, show } from './view.ts'

/** Further charts are shown on request, and more runs are folded. */
const CHARTS_SHOWN = 8
const RUNS_SHOWN = 8
const CHANGES = 'Changes from the baseline, with 95 % intervals'

function comparisonPage(comparison: ShownComparison): Child {
  const { runs, lines, warnings, settings, notes, headlines, grid, bars, sweeps, machines } = comparison
  const [shownBars, moreBars] = firstOf('bars', bars, CHARTS_SHOWN, plural(bars.length, 'chart'))
  const sideBySide =
    bars.length > 0 && h('section', { id: 'bars', 'aria-label': 'Side by side' }, shownBars.map(barChart), moreBars)
  const doubts = warnings.map((text) => ({ text }))
  const typed = (): Child => lines.map((line) => h('p', { class: 'typed' }, h('code', {}, line)))

  const sections = [
    headOf(comparison),
    // A sweep has the bars of all its loads in one picture.
    sweeps.length > 0 ? [curvesSection(comparison), sideBySide] : [sideBySide, curvesSection(comparison)],
    loadsSection(comparison),
    warnings.length > 0 && section('warnings', 'Before you trust this', lineList('warnings', doubts)),
    grid.rows.length > 0 &&
      section(
        'results',
        'Results',
        resultsTable(headlines),
        gridTable(comparison, CHANGES, 'Comparison'),
        list('notes', notes),
      ),
    machines !== null &&
      section(
        'machines',
        'Machines',
        gridTable(machines, machines.title, 'Machines'),
        list('notes', [...machines.lacks, ...machines.notes]),
      ),
    settings.length > 0 && section('changes', 'Settings that differ, by column', list('notes', settings)),
    section(
      'runs',
      'Runs',
      folded(
        'runs',
        plural(runs.length, 'run'),
        () => list('runs muted', runs.map(runLine)),
        runs.length <= RUNS_SHOWN,
      ),
      lines.length > 0 && folded('lines', plural(lines.length, 'typed line'), typed, lines.length <= RUNS_SHOWN),
    ),
  ]
  return [topBar(), h('main', {}, sections)]
}

function runLine({ text, report }: ShownComparison['runs'][number]): Child {
  return report === undefined ? text : h('a', { href: report }, text)
}

function headOf({ title, sentence, verdict, judged }: ShownComparison): HTMLElement {
  const badge =
    verdict && h('span', { class: `badge ${verdict.tone}`, id: 'verdict' }, `${verdict.mark} ${verdict.text}`)

  return h(
    'header',
    {},
    h('p', { class: `sentence ${sentence.tone ?? ''}` }, sentence.text),
    h('div', { class: 'title' }, h('h1', {}, title), badge),
    judged.map((one) => h('div', { class: 'judged' }, h('p', {}, one.title), list('notes', one.items))),
  )
}

/** Trends come first, because the first sentence is about them. */
function curvesSection({ sweeps, charts: trends }: ShownComparison): Child {
  const [ofSweeps, phases] = sweepCharts(sweeps)
  const all = [...trends.map((chart, at) => () => curveChart(chart, `trend-${at}`)), ...ofSweeps]
  const [shown, more] = firstOf('charts', all, CHARTS_SHOWN, plural(all.length, 'chart'))
  const charts = shown.map((draw) => draw())
  return all.length > 0 && h('section', { id: 'charts', 'aria-label': 'Charts' }, phases, charts, more)
}

/** One load at a time: its rate over time, and its latency by percentile. */
function loadsSection({ overTime, percentiles }: ShownComparison): Child {
  const [sweep, sweepControl] = oneOf('over-time-load', overTime, ({ phase }) => phase)
  const [chart, chartControl] = oneOf('percentiles-load', percentiles, ({ title }) => title.replace(/: [^:]*$/, ''))
  const charts = [
    sweep && chosenChart(sweep, `over-time-${sweep.figures.length}`, { before: sweepControl }),
    chart && curveChart(chart, 'percentiles', chartControl),
  ]
  return charts.some(Boolean) && h('section', { id: 'loads', 'aria-label': 'Over time and by percentile' }, charts)
}

function oneOf<T>(id: string, all: readonly T[], nameOf: (one: T) => string): [T | undefined, Child] {
  const names = all.map((one, at) => [`${at}`, nameOf(one)] as const)
  const [chosen, control] = dropDown<string>(id, 'Load', names, '0')
  return [all[Number(chosen)], all.length > 1 && control]
}

/** `name`: that of its CSV file. */
function gridTable(
  { grid, numbers }: Pick<ShownComparison, 'grid' | 'numbers'>,
  title: string,
  name: string,
): HTMLElement {
  const { columns, rows, isUnjudged } = grid
  const heads = [
    ...['stage', isUnjudged ? 'machines' : 'operation', 'figure'].map((text) => h('th', { scope: 'col' }, text)),
    ...columns.map((name) => h('th', { scope: 'col', class: 'number' }, name)),
  ]

  const body = rows.map(({ stage, op, figure, cells }, at) => {
    const isPart = rows[at - 1]?.stage === stage && rows[at - 1]?.op === op
    return h(
      'tr',
      { class: isPart && 'part' },
      [stage, op, figure].map((text) => h('td', {}, text)),
      cells.map(gridCell),
    )
  })

  const caption = h(
    'caption',
    {},
    title,
    csvButton(name, () => numbers),
  )
  const table = h('table', {}, caption, h('thead', {}, h('tr', {}, heads)), h('tbody', {}, body))
  return h('div', { class: 'scroll compared', tabindex: 0, role: 'region', 'aria-label': title }, table)
}

function gridCell({ value, change, interval, answer, tone }: ShownCell): HTMLElement {
  const difference = toned({ text: `${change} ${answer}`.trim(), tone })
  return h(
    'td',
    { class: 'number' },
    h('div', {}, value),
    h('div', { class: 'against' }, difference),
    h('small', {}, interval),
  )
}

withData<ShownComparison>((data) => show(() => comparisonPage(data)))
