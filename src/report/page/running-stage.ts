/** The part of the live page that shows the running stage, its agents, the peers and the leader. */

import {
  formatCount,
  formatMicroseconds,
  formatPercent,
  formatRate,
  formatSeconds,
  formatShort,
  formatThroughput,
  withoutZeros,
} from '../../shared/format.ts'
import type { PlanNow, RunNow } from '../now.ts'
import type { ReportData } from '../types.ts'
import { agentsNow } from './agents-now.ts'
import { type Child, h, percent, withUnit } from './dom.ts'

const ENDS = {
  running: 'Now',
  completed: 'Run finished',
  aborted: 'Run aborted',
  quorum_lost: 'Quorum lost',
  excluded: 'This agent was excluded',
}

export type Connection = 'connecting' | 'live' | 'lost'

const CONNECTIONS = {
  connecting: { tone: '', text: 'Connecting…' },
  live: { tone: 'good', text: '● live' },
  lost: { tone: 'bad', text: '○ connection lost, reconnecting' },
  ended: { tone: '', text: 'The node has ended' },
}

export function nowSection(now: RunNow | null, report: ReportData | null, connection: Connection): HTMLElement {
  const hasEnded = now?.plan === null && report !== null && report.status !== 'running'
  const title = now !== null && report === null ? `Run ${now.run}` : hasEnded ? ENDS[report.status] : 'Now'
  // After the end, the page has all results, so a missing node doesn't matter.
  const { tone, text } = CONNECTIONS[hasEnded && connection === 'lost' ? 'ended' : connection]
  const canSave = hasEnded && connection === 'live'
  const badge = !canSave && h('span', { class: `badge ${tone}`, id: 'connection' }, text)
  return h(
    'section',
    { id: 'now', 'aria-labelledby': 'now-title' },
    h('div', { class: 'title' }, h('h2', { id: 'now-title' }, title), badge),
    h('p', { role: 'status', class: 'stage-now' }, now && sentence(now, report)),
    canSave && h('a', { href: 'report.html', download: 'report.html', class: 'save-report' }, 'Save report'),
    now?.plan && progressOf(now.plan),
    now && agentsNow(now, hasEnded),
  )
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

function progressOf({ open, seconds, notice, totals }: PlanNow): Child {
  if (totals === undefined) return null
  const { done, secondsLeft, p99Us } = totals
  // More than seven digits don't fit.
  const total = (value: number) => (value < 1e7 ? formatCount(value) : formatShort(value))
  const time = (value: number) => withoutZeros(formatSeconds(Math.round(value)))
  const figures = Object.entries({
    IOPS: formatRate(totals.opsPerSecond),
    Throughput: totals.mibPerSecond === 0 && totals.opsPerSecond > 0 ? '–' : formatThroughput(totals.mibPerSecond),
    'Highest p99': p99Us === 0 ? '–' : formatMicroseconds(p99Us),
    Operations: total(totals.ops),
    Errors: total(totals.errors),
    Done: done === null ? '–' : formatPercent(done),
    Elapsed: time(seconds - open.from),
    Remaining: secondsLeft === null ? '–' : time(secondsLeft),
  }).map(([term, value]) => h('div', {}, h('dt', {}, term), h('dd', {}, withUnit(value))))
  const bar = {
    role: 'progressbar',
    'aria-label': 'Progress of this stage',
    'aria-valuenow': done && Math.round(100 * done),
  }
  return [
    h('div', { class: 'meter', ...bar }, h('i', { style: { width: percent(done ?? 0) } })),
    notice && h('p', { class: 'reason', id: 'notice' }, notice),
    h('dl', { class: 'figures now' }, figures),
  ]
}
