/** The top of the page: which run it was, how it ended, and what it tested. */

import { formatDate, formatSeconds, plural } from '../../shared/format.ts'
import type { ReportData } from '../types.ts'
import { type Child, h, section } from './dom.ts'
import { badge, lineList } from './results.ts'
import { copyButton } from './share.ts'

const TITLES = {
  running: 'Problems so far',
  good: 'Before you trust these numbers',
  warning: 'Problems',
  bad: 'Problems',
}

export function headSection(data: ReportData): HTMLElement {
  const { run, plan, tested, reason, overview, markdown } = data
  const which = overview.title !== `${run} plan ${plan}` && h('small', {}, `${run} plan ${plan}`)
  const title = [h('h1', {}, overview.title, which), badge(overview.verdict), copyButton('Copy summary', markdown)]
  const parts = tested.map((part) => h('span', {}, part))
  return h(
    'header',
    { class: 'head' },
    h('div', { class: 'title' }, title),
    h('p', { class: 'tested' }, parts),
    h('p', { class: 'facts' }, facts(data)),
    reason !== '' && h('p', { class: 'reason' }, reason),
  )
}

function facts(data: ReportData): HTMLElement[] {
  const done = data.stages.length
  const planned = Math.max(done, data.planned.length)
  const started = new Date(data.origin)
  return [
    h('time', { datetime: started.toISOString() }, formatDate(data.origin)),
    data.overview.verdict.tone === 'running'
      ? `${formatSeconds(data.seconds)} so far`
      : `took ${formatSeconds(data.seconds)}`,
    done === planned ? plural(planned, 'stage') : `${done} of ${plural(planned, 'stage')}`,
    ...losses(data),
    data.leaders.length > 1 && `${data.leaders.length} leaders`,
  ].flatMap((fact) => (fact === false ? [] : [h('span', {}, fact)]))
}

/** "1 agent lost", "2 agents excluded". */
function losses({ agents }: ReportData): HTMLElement[] {
  const fates = ['lost', 'excluded', 'failed'] as const
  return fates.flatMap((fate) => {
    const number = agents.filter((agent) => agent.fate === fate).length
    return number === 0 ? [] : [h('strong', { class: 'warning' }, `${plural(number, 'agent')} ${fate}`)]
  })
}

export function warningsSection({ overview: { warnings, verdict } }: ReportData): Child {
  const lines = warnings.map((text) => ({ text }))
  const element = section('warnings', TITLES[verdict.tone], lineList('warnings', lines))
  element.className = `warnings ${verdict.tone}`
  return warnings.length > 0 && element
}
