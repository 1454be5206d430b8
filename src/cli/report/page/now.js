/** The part of the live page that shows the running stage, its agents, the peers and the leader. */

import { agentsNow } from './agents-now.js'
import { fill, h, withUnit } from './dom.js'
import { bandwidth, count, latency, percent, plain, rate, seconds } from './format.js'

/** @import { PlanNow, RunNow } from '../now.ts' */
/** @import { ReportData } from '../types.ts' */

const ENDS = {
  running: 'Now',
  completed: 'Run finished',
  aborted: 'Run aborted',
  quorum_lost: 'Quorum lost',
  excluded: 'This agent was excluded',
}

export function nowSection() {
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
  const agents = agentsNow()
  const title = h('h2', { id: 'now-title' }, 'Now')
  const element = h(
    'section',
    { id: 'now', 'aria-labelledby': 'now-title' },
    h('div', { class: 'title' }, title, badge),
    status,
    save,
    bar,
    figures,
    ...agents.elements,
  )
  let hasEnded = false
  let isLive = false
  let wasLive = false
  const drawConnection = () => {
    // After the end, the page has all results, so a missing node doesn't matter.
    badge.hidden = hasEnded && isLive
    badge.className = `badge ${isLive ? 'clean' : hasEnded || !wasLive ? '' : 'failed'}`
    const lost = hasEnded ? 'The node has ended' : '○ connection lost, reconnecting'
    setText(badge, isLive ? '● live' : wasLive ? lost : 'Connecting…')
    save.hidden = !hasEnded || !isLive
  }
  drawConnection()
  return {
    element,
    /** @param {boolean} isConnected */
    connected(isConnected) {
      isLive = isConnected
      wasLive ||= isConnected
      drawConnection()
    },
    /**
     * @param {RunNow} now
     * @param {ReportData | null} report
     */
    update(now, report) {
      const { plan } = now
      hasEnded = plan === null && report !== null && report.status !== 'running'
      drawConnection()
      setText(title, report === null ? `Run ${now.run}` : hasEnded ? ENDS[report.status] : 'Now')
      setText(status, sentence(now, report))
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

/**
 * Only writes a text that changed, because screen readers announce each write.
 * @param {Element} element
 * @param {string} text
 */
function setText(element, text) {
  if (element.textContent !== text) element.textContent = text
}

/**
 * @param {RunNow} now
 * @param {ReportData | null} report
 */
function sentence({ plan, leader, node }, report) {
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
 * @param {PlanNow} plan
 */
function doneOf({ open: { agents, expectedSeconds, from }, seconds: at }) {
  const byTime = expectedSeconds === null || expectedSeconds <= 0 ? null : Math.min(1, (at - from) / expectedSeconds)
  const present = agents.filter(({ state }) => state === 'working' || state === 'ready')
  const shares = present.map(({ state, progress }) => (state === 'ready' ? 1 : (progress?.done ?? byTime)))
  if (shares.every((share) => share === null)) return null
  return shares.reduce((/** @type {number} */ sum, share) => sum + (share ?? 0), 0) / shares.length
}

/**
 * @param {HTMLElement} bar
 * @param {PlanNow} plan
 */
function drawBar(bar, plan) {
  const done = doneOf(plan)
  if (done === null) bar.removeAttribute('aria-valuenow')
  else bar.setAttribute('aria-valuenow', (done * 100).toFixed(0))
  fill(bar, h('i', { style: { width: `${((done ?? 0) * 100).toFixed(1)}%` } }))
}

/** @param {PlanNow} plan */
function figuresOf(plan) {
  const { open, seconds: at } = plan
  const working = open.agents.flatMap(({ state, progress }) =>
    progress === null || state !== 'working' ? [] : [progress],
  )
  const all = open.agents.flatMap(({ progress }) => (progress === null ? [] : [progress]))
  const sum = (/** @type {readonly number[]} */ values) => values.reduce((total, value) => total + value, 0)
  const p99 = Math.max(0, ...working.map(({ p99Us }) => p99Us))
  const elapsed = at - open.from
  const left = open.expectedSeconds === null ? null : Math.max(0, open.expectedSeconds - elapsed)
  const done = doneOf(plan)
  // More than seven digits don't fit.
  const total = (/** @type {number} */ value) => (value < 1e7 ? count(value) : rate(value))
  /** @type {[string, string][]} */
  const items = [
    ['IOPS', rate(sum(working.map(({ opsPerSecond }) => opsPerSecond)))],
    ['Throughput', bandwidth(sum(working.map(({ mibPerSecond }) => mibPerSecond)))],
    ['Highest p99', p99 === 0 ? '–' : latency(p99)],
    ['Operations', total(sum(all.map(({ ops }) => ops)))],
    ['Errors', total(sum(all.map(({ errors }) => errors)))],
    ['Done', done === null ? '–' : percent(done)],
    ['Elapsed', plain(seconds(Math.round(elapsed)))],
    ['Remaining', left === null ? '–' : plain(seconds(Math.round(left)))],
  ]
  return items.map(([term, value]) => h('div', { class: 'large' }, h('dt', {}, term), h('dd', {}, ...withUnit(value))))
}
