/** The top of the page, and the first sheet of its print: the verdict, a line for each stage, the reasons, and what was tested. */

import { KILLED } from '../../shared/deeds.ts'
import { formatDate, formatSeconds, plural } from '../../shared/format.ts'
import type { Headline, Overview, ShownCheck, ShownFinding, Tested } from '../shown.ts'
import type { ReportData } from '../types.ts'
import { type Child, h, list, section } from './dom.ts'
import { lineList } from './results.ts'
import { copyButton } from './share.ts'
import { toned } from './table.ts'
import { firstOf, folded } from './view.ts'

/** Further stages are shown on request. */
const HEADLINES_SHOWN = 24

/** Draws the head of a report: the verdict, the title, what was tested and when, and the button that copies the summary. */
export function headSection(data: ReportData): HTMLElement {
  const { run, plan, tested, overview, markdown } = data
  const which = overview.title !== `${run} plan ${plan}` && h('small', {}, ` ${run} plan ${plan}`)
  const parts = tested.map((part) => h('span', {}, part))
  return h(
    'header',
    { class: 'head of-run' },
    verdictOf(overview.verdict),
    h(
      'div',
      { class: 'run' },
      h('h1', {}, overview.title, which),
      h('p', { class: 'facts' }, h('span', { class: 'tested' }, parts), facts(data)),
    ),
    copyButton('Copy summary', markdown),
    data.line !== undefined && h('p', { class: 'typed' }, h('code', {}, data.line)),
    data.unconfirmed?.map((text) => h('p', { class: 'unconfirmed' }, h('strong', { class: 'warning' }, text))),
  )
}

/** Draws the verdict: its mark and word in large letters, and the text beside them. */
export function verdictOf({ word, text, mark, tone }: Overview['verdict']): HTMLElement {
  const large = h('b', {}, h('span', { 'aria-hidden': 'true' }, `${mark} `), word)
  return h('p', { class: `verdict ${tone}`, id: 'verdict' }, large, text !== word.toLowerCase() && ` ${text}`)
}

function facts(data: ReportData): HTMLElement[] {
  const time = formatSeconds(data.seconds)
  return [
    ...(data.label === undefined ? [] : [h('strong', {}, `label: ${data.label}`)]),
    h('time', { datetime: new Date(data.origin).toISOString() }, formatDate(data.origin)),
    h('span', {}, data.overview.verdict.tone === 'running' ? `${time} so far` : `took ${time}`),
    ...resumed(data),
    ...kills(data),
    ...losses(data),
  ]
}

function resumed({ resumes = 0 }: ReportData): HTMLElement[] {
  return resumes === 0 ? [] : [h('strong', {}, `resumed after ${plural(resumes, 'interruption')}`)]
}

/** "1 agent killed by --kill", also if it came back. That was asked for, so it isn't a warning. */
function kills({ stages }: ReportData): HTMLElement[] {
  const { size } = new Set(stages.flatMap(({ killed = [] }) => killed))
  return size === 0 ? [] : [h('strong', {}, `${plural(size, 'agent')} ${KILLED}`)]
}

/** "1 agent lost", "2 agents excluded". */
function losses({ agents }: ReportData): HTMLElement[] {
  const fates = ['lost', 'excluded', 'failed'] as const
  return fates.flatMap((fate) => {
    const number = agents.filter((agent) => agent.fate === fate).length
    return number === 0 ? [] : [h('strong', { class: 'warning' }, `${plural(number, 'agent')} ${fate}`)]
  })
}

/** Draws the headline of each stage, what limited them, and the reasons for the verdict, the weightiest first. Nothing without any. */
export function answerSection({ overview: { checks, reasons, headlines, findings } }: ReportData): Child {
  const [shown, button] = firstOf('headlines', headlines, HEADLINES_SHOWN, plural(headlines.length, 'stage'))
  const hasMore = reasons.some(({ isRest }) => isRest) || checks.length > reasons.length
  const all = (): Child => h('ul', { class: 'checks' }, checks.toReversed().map(checkItem))
  return (
    checks.length + headlines.length + findings.length > 0 &&
    h(
      'section',
      { id: 'answer', 'aria-label': 'Figures and checks' },
      list('headlines', shown.map(headlineItem)),
      button,
      findings.length > 0 && h('ul', { class: 'findings' }, findings.map(findingItem)),
      reasons.length > 0 && h('ul', { class: 'checks reasons' }, reasons.map(checkItem)),
      hasMore && folded('checks', `All ${plural(checks.length, 'check')}`, all),
    )
  )
}

function findingItem({ text, isKnown }: ShownFinding): HTMLElement {
  return h('li', { class: isKnown ? 'known' : 'muted' }, text)
}

function checkItem({ mark, result, text, tone, isEnd }: ShownCheck): HTMLElement {
  const classes = [result, tone, isEnd && 'reason'].filter(Boolean).join(' ')
  return h('li', { class: classes }, h('b', { role: 'img', 'aria-label': result }, mark), h('span', {}, text))
}

function headlineItem({ name, load, figure, rate, p99, notes }: Headline): Child {
  const others = [rate, p99 === '' || figure?.text === `p99 ${p99}` ? '' : `p99 ${p99}`].filter(Boolean)
  return [
    h('span', { class: 'stage' }, h('b', {}, name), ' ', h('small', {}, load)),
    h('span', { class: 'headline' }, figure?.text ?? 'no result'),
    h('span', { class: 'others' }, others.join(' · ')),
    list('said', notes.map(toned)),
  ]
}

/** Draws the section "What was tested": the load, storage, hosts, times and versions. */
export function recordSection({ record }: ReportData): HTMLElement {
  return section('record', 'What was tested', testedList(record))
}

/** Draws the facts about what was tested as a list of titles with their lines. */
export function testedList(tested: readonly Tested[]): HTMLElement {
  const entries = tested.map(({ title, lines }) =>
    h(
      'div',
      {},
      h('dt', {}, title),
      lines.map((line) => h('dd', {}, line)),
    ),
  )
  return h('dl', { class: 'record' }, entries)
}

/** Draws the section of the warnings that aren't a reason for the verdict. Nothing if there are none. */
export function warningsSection({ overview: { remarks } }: ReportData): Child {
  const lines = remarks.map((text) => ({ text }))
  return remarks.length > 0 && section('warnings', 'Before you trust these numbers', lineList('warnings', lines))
}
