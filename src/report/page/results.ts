/** The tables of the results, and what else the measured stages found. */

import { formatCount, plural } from '../../shared/format.ts'
import type { Overview, ShownAnswer, TonedText } from '../shown.ts'
import { type Child, h, list, section } from './dom.ts'
import { resultsTable, toned } from './table.ts'
import { firstOf, folded } from './view.ts'

/** Further answers are shown on request, so that the page stays quick. */
const ANSWERS_SHOWN = 12
/** Longer lists are folded. */
const LINES_SHOWN = 5

/** Draws the results: the table of the stages that ran once, what else the stages found, and the stages that only set up. */
export function resultsPart({ headlines, answers, stages, tables, incomplete, setUp }: Overview): HTMLElement {
  const [shown, more] = firstOf('answers', answers, ANSWERS_SHOWN, plural(answers.length, 'answer'))
  const said = (name: string): string[] =>
    headlines.find((one) => (one.answers ?? one.name) === name)?.notes.map(({ text }) => text) ?? []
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
    resultsTable(stages),
    lineList('incomplete', incomplete),
    shown.map((answer) => answerPart(answer, said(answer.name))),
    more,
    tables.map((table) => resultsTable(table)),
    setUp.length > 0 && h('div', { class: 'set-up' }, setUpList),
  )
}

/** Draws the section "Steps and repeats", with the table of each stage that ran several times. Nothing if there is no such stage. */
export function iterationsSection(overview: Overview): Child {
  const answers = overview.answers.filter(({ table }) => table !== null)
  const [shown, more] = firstOf('iterations', answers, ANSWERS_SHOWN, plural(answers.length, 'answer'))
  const parts = shown.map(({ table }) => table && resultsTable(table))
  return answers.length > 0 && section('iterations', 'Steps and repeats', h('div', { class: 'overview' }, parts, more))
}

/**
 * Draws the figures and sentences of one stage's answer, unless its row and headline say everything. `said`: the sentences that the top of
 * the page has already.
 */
function answerPart({ name, figures, sentences, isPlain }: ShownAnswer, said: readonly string[]): Child {
  const others = sentences.filter(({ text }) => !said.includes(text))
  const title = h('p', {}, h('b', {}, name), `: ${figures.map(({ text }) => text).join(', ') || 'no result'}`)
  return !isPlain && h('div', { class: 'answer' }, title, lineList(`answer ${name}`, others))
}

/**
 * Draws a list of sentences in their tones, and folds those after the first few. `key` must be unique on the page. Nothing without lines.
 */
export function lineList(key: string, lines: readonly TonedText[]): Child {
  const more = lines.slice(LINES_SHOWN).map(toned)
  const rest = more.length > 0 && folded(key, `${formatCount(more.length)} more`, () => list('notes', more))
  return lines.length > 0 && h('div', {}, list('notes', lines.slice(0, LINES_SHOWN).map(toned)), rest)
}
