/** The page that compares runs: the answer, the charts, and then all figures. */

import { formatRate, formatValue, plural } from '../../shared/format.ts'
import type { Chart, ShownCell, ShownComparison } from '../shown.ts'
import { topBar } from './charts/bar.ts'
import { barChart } from './charts/bar-chart.ts'
import { curveChart } from './charts/curve-chart.ts'
import { type Child, h, list, section } from './dom.ts'
import { withData } from './embedded-data.ts'
import { lineList } from './results.ts'
import { csvButton } from './share.ts'
import { cell, detailsTable, resultsTable, toned } from './table.ts'
import { firstOf, folded, show } from './view.ts'

/** Further charts are shown on request, and more runs are folded. */
const CHARTS_SHOWN = 8
const RUNS_SHOWN = 8

function comparisonPage(comparison: ShownComparison): Child {
  const { runs, warnings, settings, notes, headlines, grid, bars, charts } = comparison
  const [shownBars, moreBars] = firstOf('bars', bars, CHARTS_SHOWN, plural(bars.length, 'chart'))
  const [shownCharts, moreCharts] = firstOf('charts', charts, CHARTS_SHOWN, plural(charts.length, 'chart'))
  const doubts = warnings.map((text) => ({ text }))

  const sections = [
    headOf(comparison),
    bars.length > 0 && h('section', { id: 'bars', 'aria-label': 'Side by side' }, shownBars.map(barChart), moreBars),
    charts.length > 0 &&
      h('section', { id: 'charts', 'aria-label': 'Charts' }, shownCharts.map(chartWithTable), moreCharts),
    warnings.length > 0 && section('warnings', 'Before you trust this', lineList('warnings', doubts)),
    grid.rows.length > 0 &&
      section('results', 'Results', resultsTable(headlines), gridTable(comparison), list('notes', notes)),
    settings.length > 0 && section('changes', 'Settings that differ, by column', list('notes', settings)),
    section(
      'runs',
      'Runs',
      folded('runs', plural(runs.length, 'run'), () => list('runs muted', runs), runs.length <= RUNS_SHOWN),
    ),
  ]
  return [topBar(), h('main', {}, sections)]
}

function headOf({ sentence, verdict, judged, runs }: ShownComparison): HTMLElement {
  const badge =
    verdict && h('span', { class: `badge ${verdict.tone}`, id: 'verdict' }, `${verdict.mark} ${verdict.text}`)

  return h(
    'header',
    {},
    sentence && h('p', { class: `sentence ${sentence.tone ?? ''}` }, sentence.text),
    h('div', { class: 'title' }, h('h1', {}, `Comparison of ${plural(runs.length, 'run')}`), badge),
    judged.map(({ title, items }) => h('div', { class: 'judged' }, h('p', {}, title), list('notes', items))),
  )
}

function chartWithTable(chart: Chart): Child {
  const { title, x, y, lines } = chart
  const points = lines.flatMap(({ label, points: own }) => own.map((point) => ({ ...point, label })))

  const table = (): Child =>
    detailsTable(title, points, [
      ['line', ({ label }) => label],
      [x.title, (point) => x.labels?.[point.x] ?? cell(point.x, formatRate)],
      ['value', (point) => cell(point.y, (value) => formatValue(value, y.unit)), { unit: y.unit }],
    ])
  return [curveChart(chart), folded(title, 'Show as table', table)]
}

function gridTable({ grid: { columns, rows }, numbers }: ShownComparison): HTMLElement {
  const title = 'Changes from the baseline, with 95 % intervals'
  const heads = [
    ...['stage', 'operation', 'figure'].map((text) => h('th', { scope: 'col' }, text)),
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
    csvButton('Comparison', () => numbers),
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
