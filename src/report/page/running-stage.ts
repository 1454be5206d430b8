/** The first screen of the live page: how fast the run is, since when and for how long, and how each agent is doing. */

import {
  formatCount,
  formatMicroseconds,
  formatPercent,
  formatRate,
  formatSeconds,
  formatShort,
  formatThroughput,
  listed,
  plural,
  withoutZeros,
} from '../../shared/format.ts'
import type { PlanNow, RunNow } from '../now.ts'
import { isUnheard, type ReportData } from '../types.ts'
import { agentsNow } from './agents-now.ts'
import { runCharts } from './charts/run-charts.ts'
import { dayAndTime, dayOf, timeOfDay } from './clock.ts'
import { type Child, h, list, muted, percent, section, withUnit } from './dom.ts'
import { eventsPart } from './events.ts'
import { leadsWithMachines, machinesSection } from './machines.ts'
import { peersNow } from './peers-now.ts'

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

/**
 * Draws the first screen of the live page: the state of the connection, the progress and rates of the running stage, its charts, its
 * agents and the events so far. `report` must have the running stage.
 */
export function nowSection(now: RunNow | null, report: ReportData | null, connection: Connection): HTMLElement {
  if (now?.startFailure !== undefined) return failureSection(now.startFailure)

  const hasEnded = now?.plan === null && report !== null && report.status !== 'running'
  const title = hasEnded ? ENDS[report.status] : (report?.overview.title ?? (now === null ? 'Now' : `Run ${now.run}`))
  // After the end, the page has all results, so a missing node doesn't matter.
  const { tone, text } = CONNECTIONS[hasEnded && connection === 'lost' ? 'ended' : connection]
  const canSave = hasEnded && connection === 'live'
  const badge = !canSave && h('span', { class: `badge ${tone}`, id: 'connection' }, text)
  const plan = report !== null && now?.plan?.plan === report.plan ? now.plan : null
  // Peers of `run` end with their plan.
  const hasPeers =
    now?.plan === null && !(hasEnded && now.peers.every(({ name, connected }) => name === now.node || !connected))
  return h(
    'section',
    { id: 'now', 'aria-labelledby': 'now-title', class: connection === 'lost' && !hasEnded && 'stale' },
    h(
      'div',
      { class: 'title' },
      h('h2', { id: 'now-title' }, title),
      h('p', { role: 'status', class: 'stage-now' }, now && sentence(now, report)),
      badge,
      canSave && h('a', { href: 'report.html', download: 'report.html', class: 'save-report' }, 'Save report'),
    ),
    hasEnded &&
      now.results !== undefined &&
      h('p', { id: 'result-folder' }, 'Result folder: ', h('code', {}, now.results)),
    h('div', {}, report && plan && progressOf(plan, report)),
    h('div', {}, report?.status === 'running' && courseOf(report, plan)),
    plan && agentsNow(plan),
    report?.status === 'running' && eventsPart(report),
    hasPeers && peersNow(now),
  )
}

/** A command ends after such a failure, so the state of the connection would only distract from it. */
function failureSection(text: string): HTMLElement {
  return section(
    'now',
    "The plan didn't start",
    h('p', { role: 'alert', id: 'failure' }, h('strong', { class: 'bad' }, text)),
  )
}

/** Draws the charts of the whole plan so far, how the running stage has changed, and which part of its past is missing. */
function courseOf(report: ReportData, plan: PlanNow | null): Child {
  if (report.series.length === 0) return plan && muted('The charts begin with the first second of load.')

  const { trends = [], averagedUntil, averagedAgents = 0 } = plan ?? {}
  const whose = `The past of ${plural(averagedAgents, 'agent')} hasn't arrived`
  return [
    list('trends', trends),
    leadsWithMachines(report) ? machinesSection(report) : runCharts(report, report.series),
    averagedUntil !== undefined &&
      muted(
        `${whose}. Up to ${dayAndTime(report.origin, averagedUntil)} UTC, the charts have at best the average rate for that part, and trends are unknown.`,
      ),
  ]
}

function sentence({ plan, leader, node }: RunNow, report: ReportData | null): string {
  const leads = `${leader === null ? 'No leader at the moment' : `Leader: ${leader}`}. Connected to ${node}.`
  const who = report?.agents.length === 1 ? '' : leads
  if (plan !== null) {
    const stages = report?.planned.length ?? plan.open.sequence
    return `Stage ${plan.open.sequence} of ${Math.max(stages, plan.open.sequence)}: ${plan.open.name}. ${who}`
  }
  if (report === null) return `Waiting for a plan. ${who}`
  if (report.status === 'running') return `Plan ${report.plan} is between two stages. ${who}`
  return `Plan ${report.plan} ${report.status === 'completed' ? 'is complete' : 'has ended'}. The results are below.`
}

function progressOf({ seconds, notice, totals, latency, open }: PlanNow, { origin }: ReportData): Child {
  if (totals === undefined) return null
  const { done, errors } = totals
  const { p50Us, p99Us } = latency ?? {}
  // More than seven digits don't fit.
  const total = (value: number) => (value < 1e7 ? formatCount(value) : formatShort(value))
  const working = open.agents.filter(({ state }) => state === 'working')
  const isUnknown =
    working.length > 0 && working.every(({ progress, trouble }) => progress === null || isUnheard(trouble))
  const hasBytes = totals.mibPerSecond > 0 || totals.opsPerSecond === 0

  // The browser's clock may differ from that of the charts.
  const now = origin + 1000 * seconds
  const figures = [
    figure('IOPS', isUnknown ? '–' : formatRate(totals.opsPerSecond), `${total(totals.ops)} in this stage`),
    figure('Throughput', isUnknown || !hasBytes ? '–' : formatThroughput(totals.mibPerSecond)),
    figure('p99', p99Us ? formatMicroseconds(p99Us) : '–', p50Us ? `p50 ${formatMicroseconds(p50Us)}` : ''),
    figure('Errors', total(errors), '', errors > 0),
    figure('Elapsed', timeOf(seconds), `since ${clockTimeOf(origin, now)}`),
    remaining(totals, now),
  ]
  const bar = {
    role: 'progressbar',
    'aria-label': 'Progress of this stage',
    'aria-valuenow': done && Math.round(100 * done),
  }
  const left = totals.secondsLeft === null ? '' : `, ${timeOf(totals.secondsLeft)} left`
  return [
    h('dl', { class: 'figures now' }, figures),
    h(
      'div',
      { class: 'stage-progress' },
      h('div', { class: 'meter', ...bar }, h('i', { style: { width: percent(done ?? 0) } })),
      done !== null && h('span', { class: 'muted' }, `${formatPercent(done)} of this stage${left}`),
    ),
    notice && h('p', { class: 'reason', id: 'notice' }, notice),
  ]
}

function remaining({ planLeft }: NonNullable<PlanNow['totals']>, now: number): HTMLElement {
  if (planLeft == null) return figure('Remaining', '–', 'not known yet')

  const { seconds, isAtMost, untimed } = planLeft
  const more = untimed.length === 0 ? '' : `, then ${listed(untimed, 1)}`
  return figure(
    isAtMost ? 'Remaining, at most' : 'Remaining',
    timeOf(seconds),
    `until ${clockTimeOf(now + 1000 * seconds, now)}${more}`,
  )
}

function figure(term: string, value: string, note = '', isBad = false): HTMLElement {
  // "7h 58m" has no unit after its space.
  const shown = /\s\d/.test(value) ? value : withUnit(value)
  return h('div', { class: isBad && 'bad' }, h('dt', {}, term), h('dd', {}, shown), h('dd', { class: 'remark' }, note))
}

function timeOf(seconds: number): string {
  return withoutZeros(formatSeconds(Math.round(seconds)))
}

/** In UTC, like the charts. With the day, unless that is the day of `now`. */
function clockTimeOf(ms: number, now: number): string {
  const day = dayOf(ms, 0) === dayOf(now, 0) ? '' : `${dayOf(ms, 0)} `
  return `${day}${timeOfDay(ms, 0).slice(0, 5)} UTC`
}
