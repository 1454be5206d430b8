/** The part of the live page that shows the running stage, its agents, the peers and the leader. */

import {
  formatCount,
  formatMicroseconds,
  formatPercent,
  formatRate,
  formatSeconds,
  formatThroughput,
  withoutZeros,
} from '../../shared/format.ts'
import type { PlanNow, RunNow } from '../now.ts'
import type { ReportData } from '../types.ts'
import { agentsNow } from './agents-now.ts'
import { fill, h, withUnit } from './dom.ts'

const ENDS = {
  running: 'Now',
  completed: 'Run finished',
  aborted: 'Run aborted',
  quorum_lost: 'Quorum lost',
  excluded: 'This agent was excluded',
}

export function nowSection(): {
  element: HTMLElement
  connected(isConnected: boolean): void
  update(now: RunNow, report: ReportData | null): void
} {
  const badge = h('span', { class: 'badge', id: 'connection' }, 'Connecting…')
  const status = h('p', { role: 'status', class: 'stage-now' })
  const bar = h('div', {
    class: 'meter',
    role: 'progressbar',
    'aria-label': 'Progress of this stage',
    'aria-valuemin': 0,
    'aria-valuemax': 100,
  })
  const save = h('a', { href: 'report.html', download: 'report.html', class: 'save-report' }, 'Save report')
  const figures = h('dl', { class: 'figures now' })
  const notice = h('p', { class: 'reason', id: 'notice' })
  const agents = agentsNow()
  const title = h('h2', { id: 'now-title' }, 'Now')
  const element = h(
    'section',
    { id: 'now', 'aria-labelledby': 'now-title' },
    h('div', { class: 'title' }, title, badge),
    status,
    save,
    bar,
    notice,
    figures,
    ...agents.elements,
  )
  let hasEnded = false
  let isLive = false
  let wasLive = false
  const drawConnection = () => {
    // After the end, the page has all results, so a missing node doesn't matter.
    badge.hidden = hasEnded && isLive
    badge.className = `badge ${isLive ? 'good' : hasEnded || !wasLive ? '' : 'bad'}`
    const lost = hasEnded ? 'The node has ended' : '○ connection lost, reconnecting'
    setText(badge, isLive ? '● live' : wasLive ? lost : 'Connecting…')
    save.hidden = !hasEnded || !isLive
  }
  drawConnection()
  return {
    element,
    connected(isConnected: boolean) {
      isLive = isConnected
      wasLive ||= isConnected
      drawConnection()
    },
    update(now: RunNow, report: ReportData | null) {
      const { plan } = now
      hasEnded = plan === null && report !== null && report.status !== 'running'
      drawConnection()
      setText(title, report === null ? `Run ${now.run}` : hasEnded ? ENDS[report.status] : 'Now')
      setText(status, sentence(now, report))
      setText(notice, plan?.notice ?? '')
      notice.hidden = notice.textContent === ''
      bar.hidden = plan === null
      figures.hidden = plan === null
      if (plan !== null) {
        drawBar(bar, plan)
        fill(figures, figuresOf(plan))
      }
      agents.update(now, hasEnded)
    },
  }
}

/** Only writes a text that changed, because screen readers announce each write. */
function setText(element: Element, text: string): void {
  if (element.textContent !== text) element.textContent = text
}

function sentence({ plan, leader, node }: RunNow, report: ReportData | null): string {
  const who = `${leader === null ? 'No leader at the moment' : `Leader: ${leader}`}. Connected to ${node}.`
  if (plan !== null) {
    const stages = report?.planned.length ?? plan.open.sequence
    return `Stage ${plan.open.sequence} of ${Math.max(stages, plan.open.sequence)}: ${plan.open.name}. ${who}`
  }
  if (report === null) return `Waiting for a plan. ${who}`
  if (report.status === 'running') return `Plan ${report.plan} is between two stages. ${who}`
  return `Plan ${report.plan} ${report.status === 'completed' ? 'is complete' : 'has ended'}. The results are below.`
}

/**
 * Average over the agents that are running or done. An agent that reports no progress is estimated from the expected
 * time. Null while nothing is known.
 */
function doneOf({ open: { agents, expectedSeconds, from }, seconds: at }: PlanNow): number | null {
  const byTime = expectedSeconds === null || expectedSeconds <= 0 ? null : Math.min(1, (at - from) / expectedSeconds)
  const present = agents.filter(({ state }) => state === 'working' || state === 'ready')
  const shares = present.map(({ state, progress }) => (state === 'ready' ? 1 : (progress?.done ?? byTime)))
  if (shares.every((share) => share === null)) return null
  return shares.reduce((sum: number, share) => sum + (share ?? 0), 0) / shares.length
}

function drawBar(bar: HTMLElement, plan: PlanNow): void {
  const done = doneOf(plan)
  if (done === null) bar.removeAttribute('aria-valuenow')
  else bar.setAttribute('aria-valuenow', (done * 100).toFixed(0))
  fill(bar, h('i', { style: { width: `${((done ?? 0) * 100).toFixed(1)}%` } }))
}

function figuresOf(plan: PlanNow): HTMLElement[] {
  const { open, seconds: at } = plan
  const working = open.agents.flatMap(({ state, progress }) =>
    progress === null || state !== 'working' ? [] : [progress],
  )
  const all = open.agents.flatMap(({ progress }) => (progress === null ? [] : [progress]))
  const sum = (values: readonly number[]) => values.reduce((total, value) => total + value, 0)
  const p99 = Math.max(0, ...working.map(({ p99Us }) => p99Us))
  const elapsed = at - open.from
  const left = open.expectedSeconds === null ? null : Math.max(0, open.expectedSeconds - elapsed)
  const done = doneOf(plan)
  // More than seven digits don't fit.
  const total = (value: number) => (value < 1e7 ? formatCount(value) : formatRate(value))
  const items: [string, string][] = [
    ['IOPS', formatRate(sum(working.map(({ opsPerSecond }) => opsPerSecond)))],
    ['Throughput', formatThroughput(sum(working.map(({ mibPerSecond }) => mibPerSecond)))],
    ['Highest p99', p99 === 0 ? '–' : formatMicroseconds(p99)],
    ['Operations', total(sum(all.map(({ ops }) => ops)))],
    ['Errors', total(sum(all.map(({ errors }) => errors)))],
    ['Done', done === null ? '–' : formatPercent(done)],
    ['Elapsed', withoutZeros(formatSeconds(Math.round(elapsed)))],
    ['Remaining', left === null ? '–' : withoutZeros(formatSeconds(Math.round(left)))],
  ]
  return items.map(([term, value]) => h('div', { class: 'large' }, h('dt', {}, term), h('dd', {}, ...withUnit(value))))
}
