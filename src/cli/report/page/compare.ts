/** The page that compares runs: the verdict, what became better or worse, and the load curves. */

import type { ShownComparison } from '../shown.ts'
import { topBar } from './bar.ts'
import { curveChart } from './curve-chart.ts'
import { withData } from './data.ts'
import { h, section } from './dom.ts'
import { badge, tableBlock } from './results.ts'

function show({ verdict, judged, runs, warnings, changes, table, charts }: ShownComparison): void {
  const title = h('div', { class: 'title' }, h('h1', {}, 'Run comparison'), verdict && badge(verdict))
  const found = judged.map(({ title: text, items }) => h('div', { class: 'judged' }, h('p', {}, text), listOf(items)))
  const doubts = section('warnings', "These runs aren't directly comparable", listOf(warnings))
  doubts.className = 'warnings'
  document.body.append(
    topBar(),
    h(
      'main',
      {},
      h(
        'header',
        {},
        title,
        found,
        h(
          'ol',
          { class: 'runs muted' },
          runs.map((text) => h('li', {}, text)),
        ),
      ),
      warnings.length > 0 && doubts,
      changes.length > 0 && section('changes', 'Changes of the plan', listOf(changes)),
      table.rows.length > 0 &&
        section(
          'results',
          'Results',
          h('div', { class: 'overview compared' }, charts.map(curveChart), tableBlock(table, table.rows.length)),
        ),
    ),
  )
}

function listOf(texts: readonly string[]): HTMLElement | false {
  return (
    texts.length > 0 &&
    h(
      'ul',
      { class: 'notes' },
      texts.map((text) => h('li', {}, text)),
    )
  )
}

withData(show)
