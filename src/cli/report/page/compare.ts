/** The page that compares runs: what changed and since when, the charts, and then all figures. */

import { plural } from '../../shared/format.ts'
import type { ShownComparison } from '../shown.ts'
import { topBar } from './charts/bar.ts'
import { curveChart } from './charts/curve-chart.ts'
import { type Child, h, list, section } from './dom.ts'
import { withData } from './embedded-data.ts'
import { lineList } from './results.ts'
import { resultsTable } from './table.ts'
import { firstOf, folded, show } from './view.ts'

/** Further charts are shown on request, and more runs are folded. */
const CHARTS_SHOWN = 12
const RUNS_SHOWN = 8

function comparisonPage(comparison: ShownComparison): Child {
  const { sentence, verdict, judged, runs, warnings, changes, headlines, table, charts } = comparison
  const badge =
    verdict && h('span', { class: `badge ${verdict.tone}`, id: 'verdict' }, `${verdict.mark} ${verdict.text}`)
  const title = h('div', { class: 'title' }, h('h1', {}, `Comparison of ${plural(runs.length, 'run')}`), badge)
  const found = judged.map(({ title, items }) => h('div', { class: 'judged' }, h('p', {}, title), list('notes', items)))
  const [shown, more] = firstOf('charts', charts, CHARTS_SHOWN, plural(charts.length, 'chart'))
  const doubts = warnings.map((text) => ({ text }))
  const sections = [
    h('header', {}, sentence && h('p', { class: `sentence ${sentence.tone ?? ''}` }, sentence.text), title, found),
    charts.length > 0 && h('section', { id: 'charts', 'aria-label': 'Charts' }, shown.map(curveChart), more),
    warnings.length > 0 && section('warnings', "These runs aren't directly comparable", lineList('warnings', doubts)),
    changes.length > 0 && section('changes', 'Changes of the plan', list('notes', changes)),
    table.rows.length > 0 &&
      section(
        'results',
        'Results',
        h(
          'div',
          { class: 'overview' },
          resultsTable(headlines),
          h('div', { class: 'compared' }, resultsTable(table, Infinity)),
        ),
      ),
    section(
      'runs',
      'Runs',
      folded('runs', plural(runs.length, 'run'), () => list('runs muted', runs), runs.length <= RUNS_SHOWN),
    ),
  ]
  return [topBar(), h('main', {}, sections)]
}

withData<ShownComparison>((data) => show(() => comparisonPage(data)))
