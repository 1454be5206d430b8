/** The page of an acceptance record: the verdict, the rows, what couldn't be checked, and what was tested. */

import type { ShownRecord } from '../shown.ts'
import { topBar } from './charts/bar.ts'
import { type Child, h, list, section } from './dom.ts'
import { withData } from './embedded-data.ts'
import { testedList, verdictOf } from './head.ts'
import { resultsTable, toned } from './table.ts'
import { show } from './view.ts'

function recordPage(record: ShownRecord): Child {
  const { verdict, table, curves, notes, runs } = record
  const title = h('div', { class: 'title' }, verdictOf(verdict))
  const steps = curves.map((curve) => resultsTable(curve, Infinity))
  const tested = runs.map((run) => h('article', {}, h('h3', {}, run.name), testedList(run.tested)))

  const sections = [
    h('header', { class: 'head' }, title, h('h1', {}, 'Acceptance record'), subjectOf(record)),
    h('section', { id: 'rows', 'aria-label': table.title }, resultsTable(table, Infinity)),
    notes.length > 0 && section('unchecked', "Reasons, and what wasn't checked", list('notes', notes.map(toned))),
    steps.length > 0 && section('steps', 'Load curves', steps),
    section('tested', 'What was tested', tested),
    signatureOf(record),
  ]
  return [topBar(), h('main', {}, sections)]
}

function subjectOf({ storage, date }: ShownRecord): Child {
  return list('subject', [...storage.map((line) => `Storage: ${line}`), ...(date === '' ? [] : [`Tested: ${date}`])])
}

/** It may be alone on the last sheet, so it repeats what is signed. */
function signatureOf(record: ShownRecord): Child {
  const { mark, word, text, tone } = record.verdict
  const verdict = h('p', {}, toned({ text: `${mark} ${word}`, tone: tone === 'good' ? tone : 'bad' }), ` ${text}`)
  return h('footer', { id: 'signed' }, verdict, subjectOf(record), list('signature', ['Name', 'Date', 'Signature']))
}

withData<ShownRecord>((data) => show(() => recordPage(data)))
