/** The first thing on the page: the main results of each measured stage. */

import { formatCount, formatSeconds, plural } from '../../shared/format.ts'
import type { OpFigures, ReportData, ReportStage, StageTotal } from '../types.ts'
import { type Child, fill, folded, h, type Part, withUnit } from './dom.ts'
import { figuresOf, HEADS } from './summary.ts'

const OUTCOMES = {
  complete: ['✓', 'complete'],
  degraded: ['!', 'degraded'],
  failed: ['✕', 'failed'],
  aborted: ['✕', 'aborted'],
}

/** Further stages are shown on request. */
const STAGES_SHOWN = 12

export function resultsTable(): Part<ReportData> {
  const body = h('tbody', { role: 'rowgroup' })
  const heads = HEADS.map((text) => h('th', { scope: 'col', role: 'columnheader' }, text))
  const head = h('thead', { role: 'rowgroup' }, h('tr', { role: 'row' }, heads))
  // On narrow screens rows become blocks, which takes the roles of a table away unless they are set.
  const table = h('table', { class: 'results', role: 'table', 'aria-label': 'Results' }, head, body)
  const more = h('button', { type: 'button', onclick: () => showAll() })
  const setUp = h('div', { class: 'set-up' })
  let isWhole = false
  let measured: readonly ReportStage[] = []
  const draw = () => {
    const shown = isWhole ? measured : measured.slice(0, STAGES_SHOWN)
    fill(body, shown.flatMap(rowsOf))
    more.hidden = shown.length === measured.length
    more.textContent = `Show all ${formatCount(measured.length)} stages`
  }
  const showAll = () => {
    isWhole = true
    draw()
  }
  return {
    element: h('div', {}, table, more, setUp),
    update({ stages }: ReportData) {
      measured = stages.filter(({ isMeasured }) => isMeasured)
      table.hidden = measured.length === 0
      draw()
      fill(setUp, setUpLine(stages.filter(({ isMeasured, skipped }) => !isMeasured && skipped === '')))
    },
  }
}

function rowsOf(stage: ReportStage): HTMLElement[] {
  const { total, ops, counted, partial, members, outcome, name, sequence } = stage
  if (total === null) return []
  const isMixed = ops.length > 1
  const only = isMixed ? '' : (ops[0]?.op ?? '')
  const title = [h('b', {}, name), ' ', h('small', {}, only), outcome === 'complete' ? null : outcomeBadge(outcome)]
  const began = members.length + stage.absent.length
  const hosts = `${counted.length + partial.length} of ${began}`
  const hasAll = counted.length === began
  const first = h(
    'tr',
    { role: 'row', class: `stage ${outcome}` },
    h('th', { scope: 'row', role: 'rowheader', title: `Stage ${sequence}` }, title),
    ...cellsOf(total),
    cell('Hosts', hasAll ? hosts : h('strong', { class: 'warning' }, hosts)),
  )
  const each = isMixed ? ops.map((figures) => opRow(figures.op, figures)) : []
  // A fio job with one section has the same results as its stage.
  const jobs = stage.jobs.length < 2 ? [] : stage.jobs
  const byJob = jobs.flatMap((job) => job.ops.map((figures) => opRow(`${job.name}: ${figures.op}`, figures)))
  return [first, ...each, ...byJob]
}

function opRow(title: string, figures: OpFigures): HTMLElement {
  return h(
    'tr',
    { role: 'row', class: 'op' },
    h('th', { scope: 'row', role: 'rowheader' }, title),
    ...cellsOf(figures),
    cell('Hosts', ''),
  )
}

function cellsOf(figures: StageTotal): HTMLElement[] {
  const texts = figuresOf(figures)
  const errors = texts.pop() ?? ''
  return [
    ...texts.map((text, at) => cell(HEADS[at + 1] ?? '', withUnit(text))),
    figures.errors === 0 ? cell('Errors', errors, 'none') : cell('Errors', h('strong', { class: 'bad' }, errors)),
  ]
}

/** `label`: shown beside the value on narrow screens. */
function cell(label: string, content: Child | Child[], kind: string | null = null): HTMLElement {
  return h('td', { role: 'cell', 'data-label': label, class: kind }, ...[content].flat())
}

export function outcomeBadge(outcome: ReportStage['outcome']): HTMLElement {
  const [sign = '', word = ''] = OUTCOMES[outcome]
  return h('span', { class: `badge ${outcome}` }, h('span', { 'aria-hidden': 'true' }, sign), ` ${word}`)
}

/** Stages that only prepare or clean up, in one folded line. */
function setUpLine(stages: readonly ReportStage[]): HTMLElement | null {
  if (stages.length === 0) return null
  const length = stages.reduce((sum, stage) => sum + stage.seconds, 0)
  const troubled = stages.filter(({ outcome }) => outcome !== 'complete')
  const names = stages.length > 6 ? '' : `: ${stages.map(({ name }) => name).join(', ')}`
  const problems = troubled.length === 0 ? '' : `, ${plural(troubled.length, 'problem')}`
  const items = stages.map((stage) => {
    const made =
      stage.total === null
        ? ''
        : `, ${formatCount(stage.total.count)} ${stage.ops.map(({ op }) => `${op}s`).join(', ')}`
    const failed = stage.outcome === 'complete' ? null : outcomeBadge(stage.outcome)
    return h('li', {}, h('b', {}, stage.name), ` ${formatSeconds(stage.seconds)}${made} `, failed)
  })
  return folded(
    `${plural(stages.length, 'set-up stage')}${names} (${formatSeconds(length)}${problems})`,
    h('ul', { class: 'notes plain' }, items),
  )
}
