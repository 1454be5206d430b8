/** The top of the page: which run it was, how it ended, and what it tested. */

import { formatSeconds, plural } from '../../shared/format.ts'
import type { ReportData } from '../types.ts'
import { fill, h, type Part, section } from './dom.ts'
import { copyButton } from './share.ts'
import { markdownOf } from './summary.ts'

const VERDICTS = {
  running: ['●', 'running'],
  clean: ['✓', 'completed'],
  degraded: ['!', 'completed with problems'],
  failed: ['✕', 'failed'],
}

const TITLES = {
  running: 'Problems so far',
  clean: 'Before you trust these numbers',
  degraded: 'Problems',
  failed: 'This run failed',
}

/** Further warnings are folded. */
const WARNINGS_SHOWN = 5

export function headSection(): Part<ReportData> {
  const element = h('header', { class: 'head' })
  let shown: ReportData | null = null
  const copy = copyButton('Copy summary', () => (shown === null ? '' : markdownOf(shown)))
  return {
    element,
    update(data: ReportData) {
      shown = data
      const { run, plan, tested, verdict, reason } = data
      const title = h('div', { class: 'title' }, h('h1', {}, run, h('small', {}, `plan ${plan}`)), badge(data), copy)
      fill(
        element,
        title,
        tested.length > 0 &&
          h(
            'p',
            { class: 'tested' },
            tested.map((part) => h('span', {}, part)),
          ),
        h('p', { class: 'facts' }, facts(data)),
        verdict === 'failed' && reason !== '' && h('p', { class: 'reason' }, reason),
      )
    },
  }
}

function badge({ verdict, status }: ReportData): HTMLElement {
  const [sign = '', word = ''] = VERDICTS[verdict]
  const text = verdict === 'failed' ? status.replace('_', ' ') : word
  return h('span', { class: `badge ${verdict}`, id: 'verdict' }, h('span', { 'aria-hidden': 'true' }, sign), ` ${text}`)
}

function facts(data: ReportData): HTMLElement[] {
  const done = data.stages.length
  const planned = Math.max(done, data.planned.length)
  const started = new Date(data.origin)
  return [
    h('time', { datetime: started.toISOString() }, `${started.toISOString().slice(0, 19).replace('T', ' ')} UTC`),
    data.status === 'running' ? `${formatSeconds(data.seconds)} so far` : `took ${formatSeconds(data.seconds)}`,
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

export function warningsSection(): Part<ReportData> {
  const list = h('div')
  const element = section('warnings', '', list)
  const title = element.firstElementChild
  return {
    element,
    update({ warnings, verdict }: ReportData) {
      element.hidden = warnings.length === 0
      element.className = `warnings ${verdict}`
      if (title !== null) title.textContent = TITLES[verdict]
      const items = warnings.map((text) => h('li', {}, text))
      const more = items.slice(WARNINGS_SHOWN)
      fill(
        list,
        h('ul', {}, items.slice(0, WARNINGS_SHOWN)),
        more.length > 0 && h('details', {}, h('summary', {}, `${more.length} more`), h('ul', {}, more)),
      )
    },
  }
}
