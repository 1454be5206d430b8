/** The page that compares runs: the verdict, what became better or worse, and the load curves. */

import type { ShownComparison } from '../shown.ts'
import { topBar } from './charts/bar.ts'
import { curveChart } from './charts/curve-chart.ts'
import { type Child, h, list, section } from './dom.ts'
import { withData } from './embedded-data.ts'
import { badge } from './results.ts'
import { resultsTable } from './table.ts'
import { show } from './view.ts'

function comparisonPage({ verdict, judged, runs, warnings, changes, table, charts }: ShownComparison): Child {
  const title = h('div', { class: 'title' }, h('h1', {}, 'Run comparison'), verdict && badge(verdict))
  const found = judged.map(({ title, items }) => h('div', { class: 'judged' }, h('p', {}, title), list('notes', items)))
  const doubts = section('warnings', "These runs aren't directly comparable", list('notes', warnings))
  doubts.className = 'warnings warning'
  const results = h('div', { class: 'overview compared' }, charts.map(curveChart), resultsTable(table, Infinity))
  const sections = [
    h('header', {}, title, found, list('runs muted', runs)),
    warnings.length > 0 && doubts,
    changes.length > 0 && section('changes', 'Changes of the plan', list('notes', changes)),
    table.rows.length > 0 && section('results', 'Results', results),
  ]
  return [topBar(), h('main', {}, sections)]
}

withData<ShownComparison>((data) => show(() => comparisonPage(data)))
