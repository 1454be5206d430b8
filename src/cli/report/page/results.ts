/** The first thing on the page: the answer of each measured stage, then its tables and charts. */

import { formatCount, plural } from '../../shared/format.ts'
import type { Badge, Line, Overview, ShownAnswer } from '../shown.ts'
import { curveChart } from './charts/curve-chart.ts'
import { type Child, h, list, muted, section, withUnit } from './dom.ts'
import { resultsTable, toned } from './table.ts'
import { firstOf, folded } from './view.ts'

/** Further answers are shown on request, so that the page stays quick. */
const ANSWERS_SHOWN = 12
/** Longer lists are folded. */
const LINES_SHOWN = 5

/** The answers, the stages that ran once, and what was expected. */
export function resultsPart({ statements, answers, stages, tables, incomplete, setUp }: Overview): HTMLElement {
  const [shown, more] = firstOf('answers', answers, ANSWERS_SHOWN, plural(answers.length, 'answer'))
  const prepared = setUp.map(({ name, time, description }) => [
    h('b', {}, name),
    ` ${time}`,
    description && `: ${description}`,
  ])
  const setUpList = folded(
    'set-up',
    plural(setUp.length, 'set-up stage'),
    () => list('notes muted', prepared),
    setUp.length <= LINES_SHOWN,
  )
  return h(
    'div',
    { class: 'overview' },
    statements.map(({ name, text, tone }) =>
      h('div', { class: `answer statement ${tone}` }, h('h3', {}, name), h('p', {}, text)),
    ),
    h('div', { class: 'answers' }, shown.map(answerCard)),
    more,
    lineList('incomplete', incomplete),
    [stages, ...tables].map((table) => resultsTable(table)),
    setUp.length > 0 && h('div', { class: 'set-up' }, setUpList),
  )
}

/** The chart and the table of each stage that ran several times. */
export function iterationsSection(overview: Overview): Child {
  const answers = overview.answers.filter(({ table }) => table !== null)
  const [shown, more] = firstOf('iterations', answers, ANSWERS_SHOWN, plural(answers.length, 'answer'))
  const parts = shown.map(({ chart, table }) => [chart && curveChart(chart), table && resultsTable(table)])
  return answers.length > 0 && section('iterations', 'Steps and repeats', h('div', { class: 'overview' }, parts, more))
}

function answerCard({ name, description, tone, figures: [headline, ...others], sentences }: ShownAnswer): HTMLElement {
  const mark = { good: '', warning: '! ', bad: '✗ ' }[tone]
  return h(
    'div',
    { class: `answer ${tone}` },
    h('h3', {}, mark, name),
    h('p', { class: 'headline' }, h('b', {}, withUnit(headline?.value ?? '-')), ' ', headline?.label ?? 'no result'),
    h('p', { class: 'others' }, others.map(({ text }) => text).join(' · ')),
    lineList(`answer ${name}`, sentences),
    description !== '' && muted(description),
  )
}

export function lineList(key: string, lines: readonly Line[]): Child {
  const more = lines.slice(LINES_SHOWN).map(toned)
  const rest = more.length > 0 && folded(key, `${formatCount(more.length)} more`, () => list('notes', more))
  return lines.length > 0 && h('div', {}, list('notes', lines.slice(0, LINES_SHOWN).map(toned)), rest)
}

export function badge({ text, mark, tone }: Badge): HTMLElement {
  return h('span', { class: `badge ${tone}`, id: 'verdict' }, h('span', { 'aria-hidden': 'true' }, mark), ` ${text}`)
}
