/** The first thing on the page: the answer of each measured stage, then its tables and charts. */

import { formatCount, plural } from '../../shared/format.ts'
import type { Badge, Line, Overview, ShownAnswer, Table } from '../shown.ts'
import type { ReportData } from '../types.ts'
import { curveChart } from './curve-chart.ts'
import { type Child, fill, folded, h, type Part, section, withUnit } from './dom.ts'
import { csvButton } from './share.ts'

/** Further answers and rows are shown on request, so that the page stays quick. */
const ANSWERS_SHOWN = 12
const ROWS_SHOWN = 40
/** Longer lists are folded. */
const LINES_SHOWN = 5

/** The answers, the stages that ran once, and what was expected. */
export function resultsPart(): Part<Overview> {
  return limitedPart(({ statements, stages, tables, incomplete, setUp }, answers, more) => [
    ...statements.map(({ name, text, tone }) =>
      h('div', { class: `answer statement ${tone}` }, h('h3', {}, name), h('p', {}, text)),
    ),
    h('div', { class: 'answers' }, answers.map(answerCard)),
    more,
    lineList(incomplete),
    ...[stages, ...tables].map((table) => tableBlock(table)),
    setUp.length > 0 && h('div', { class: 'set-up' }, setUpList(setUp)),
  ])
}

/** The chart and the table of each stage that ran several times. */
export function iterationsSection(): Part<ReportData> {
  const part = limitedPart((_, answers, more) => [
    ...answers.flatMap(({ chart, table }) => [chart && curveChart(chart), table && tableBlock(table)]),
    more,
  ])
  const element = section('iterations', 'Steps and repeats', part.element)
  return {
    element,
    update({ overview }) {
      const answers = overview.answers.filter(({ table }) => table !== null)
      element.hidden = answers.length === 0
      part.update({ ...overview, answers })
    },
  }
}

/** `draw` gets the first answers, and a button that draws all of them. */
function limitedPart(
  draw: (overview: Overview, answers: readonly ShownAnswer[], more: Child) => Child[],
): Part<Overview> {
  const element = h('div', { class: 'overview' })
  let [drawn, most] = ['', ANSWERS_SHOWN]
  const show = (overview: Overview): void => {
    const { answers } = overview
    const onclick = (): void => {
      most = Number.POSITIVE_INFINITY
      show(overview)
    }
    const more =
      answers.length > most && h('button', { type: 'button', onclick }, `Show all ${plural(answers.length, 'answer')}`)
    fill(element, draw(overview, answers.slice(0, most), more))
  }
  return {
    element,
    update(overview) {
      // The live page updates every second. Drawing the same again would close what the reader has opened.
      const fresh = JSON.stringify(overview)
      if (fresh !== drawn) show(overview)
      drawn = fresh
    },
  }
}

function answerCard({ name, description, tone, figures: [headline, ...others], sentences }: ShownAnswer): HTMLElement {
  const mark = { good: '', warning: '! ', bad: '✗ ' }[tone]
  return h(
    'div',
    { class: `answer ${tone}` },
    h('h3', {}, mark, name),
    h('p', { class: 'headline' }, h('b', {}, withUnit(headline?.value ?? '-')), ' ', headline?.label ?? 'no result'),
    h('p', { class: 'others' }, others.map(({ text }) => text).join(' · ')),
    lineList(sentences),
    description !== '' && h('p', { class: 'muted' }, description),
  )
}

export function lineList(lines: readonly Line[]): HTMLElement | null {
  if (lines.length === 0) return null
  const list = (some: readonly Line[]): HTMLElement =>
    h(
      'ul',
      { class: 'notes' },
      some.map((line) => h('li', {}, toned(line))),
    )
  const more = lines.slice(LINES_SHOWN)
  return h(
    'div',
    {},
    list(lines.slice(0, LINES_SHOWN)),
    more.length > 0 && folded(`${formatCount(more.length)} more`, list(more)),
  )
}

function toned({ text, tone }: Line): HTMLElement | string {
  return tone === undefined ? text : h('strong', { class: tone }, text)
}

export function tableBlock({ title, columns, rows }: Table, most = ROWS_SHOWN): HTMLElement | null {
  if (rows.length === 0) return null
  const align = (at: number): string | null => (columns[at]?.isText ? null : 'number')
  const rowsOf = (some: Table['rows']): HTMLElement[] =>
    some.map(({ cells, isPart }) =>
      h(
        'tr',
        { class: isPart ? 'part' : null },
        cells.map((cell, at) =>
          h('td', { class: align(at) }, toned(cell), cell.trend !== undefined && trend(cell.trend)),
        ),
      ),
    )
  const body = h('tbody', {}, rowsOf(rows.slice(0, most)))
  const showAll = (): void => {
    fill(body, rowsOf(rows))
    more.hidden = true
  }
  const more = h(
    'button',
    { type: 'button', hidden: rows.length <= most, onclick: showAll },
    `Show all ${plural(rows.length, 'row')}`,
  )
  const heads = columns.map((column, at) =>
    column.title === '' ? h('td') : h('th', { scope: 'col', class: align(at) }, column.title),
  )
  const csv = csvButton(title, () => [
    columns.map(({ title: head, unit }) => (unit === undefined || unit === head ? head : `${head} (${unit})`)),
    ...rows.map(({ cells }) => cells.map(({ text, value }) => value ?? (text === '-' ? null : text))),
  ])
  const table = h('table', { class: 'results' }, h('caption', {}, title, csv), h('thead', {}, h('tr', {}, heads)), body)
  // Focusable, so that the keyboard can scroll wide tables.
  return h('div', { class: 'scroll', tabindex: 0, role: 'region', 'aria-label': title }, table, more)
}

function setUpList(stages: Overview['setUp']): HTMLElement {
  const items = stages.map(({ name, time, description }) =>
    h('li', {}, h('b', {}, name), ` ${time}`, description !== '' && `: ${description}`),
  )
  const list = folded(plural(stages.length, 'set-up stage'), h('ul', { class: 'notes plain' }, items))
  list.toggleAttribute('open', stages.length <= LINES_SHOWN)
  return list
}

/** A small bar for each run. */
function trend(values: readonly (number | null)[]): HTMLElement {
  const highest = Math.max(1e-9, ...values.map((value) => value ?? 0))
  const bars = values.map((value) => h('i', { style: { height: `${((100 * (value ?? 0)) / highest).toFixed(1)}%` } }))
  return h('span', { class: 'trend', 'aria-hidden': 'true' }, bars)
}

export function badge({ text, mark, tone }: Badge): HTMLElement {
  return h('span', { class: `badge ${tone}`, id: 'verdict' }, h('span', { 'aria-hidden': 'true' }, mark), ` ${text}`)
}
