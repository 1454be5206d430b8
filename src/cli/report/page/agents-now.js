/** The agents and peers of the live page. If there are many, it shows those that need attention. */

import { fill, h } from './dom.js'
import { bandwidth, count, latency, rate, signed } from './format.js'
import { NOISE, NOTABLE } from './hosts.js'

/** @import { PeerNow, RunNow } from '../now.ts' */
/** @import { OpenAgent } from '../types.ts' */

/** @typedef {OpenAgent & { readonly difference: number }} Compared */

const SHOWN = 16
/** Fewer agents are easy to compare, and their median varies too much from second to second. */
const COMPARED_MIN = 9

/** @type {Record<OpenAgent['state'], readonly [sign: string, text: string]>} */
const STATES = {
  working: ['▶', 'running'],
  ready: ['✓', 'done, waiting'],
  failed: ['!', 'stage failed'],
  dead: ['✕', 'lost'],
  excluded: ['⊘', 'excluded'],
}

export function agentsNow() {
  const counts = h('p', { class: 'agent-counts', hidden: true })
  const agents = h('ul', { class: 'agents-now', 'aria-label': 'Agents' })
  const peers = h('ul', { class: 'peers', 'aria-label': 'Peers of the run' })
  const more = h('button', { type: 'button', class: 'all-agents', hidden: true, onclick: () => toggle() })
  /** @type {RunNow | null} */
  let shown = null
  let isWhole = false
  const toggle = () => {
    isWhole = !isWhole
    if (shown !== null) draw(shown)
  }
  /** @param {RunNow} now */
  const draw = (now) => {
    const all = compared(now.plan?.open.agents ?? [], now.plan?.open.type ?? '')
    counts.hidden = all.length <= SHOWN
    counts.textContent = countsOf(all)
    fill(agents, (isWhole ? all : notableAgents(all)).map(agentRow))
    fill(
      peers,
      (isWhole ? now.peers : notablePeers(now)).map((peer) => peerChip(peer, now)),
    )
    const most = Math.max(all.length, now.peers.length)
    more.hidden = most <= SHOWN || peers.hidden
    more.textContent = isWhole ? 'Show fewer' : `Show all ${count(most)}`
  }
  return {
    elements: [counts, agents, peers, more],
    /**
     * @param {RunNow} now
     * @param {boolean} hasEnded
     */
    update(now, hasEnded) {
      shown = now
      // Peers of `run` end with their plan.
      peers.hidden = hasEnded && now.peers.every(({ name, connected }) => name === now.node || !connected)
      draw(now)
    },
  }
}

/**
 * Adds how far each running agent is below the median, as a negative share of it.
 * @param {readonly OpenAgent[]} agents
 * @param {string} type of the stage; in a checkpoint some agents get more work than others
 * @returns {Compared[]}
 */
function compared(agents, type) {
  const rateOf = (/** @type {OpenAgent} */ { state, progress }) =>
    state === 'working' ? progress?.opsPerSecond : undefined
  const rates = agents.flatMap((agent) => rateOf(agent) ?? []).sort((a, b) => a - b)
  const median = rates.length < COMPARED_MIN || type === 'checkpoint' ? 0 : (rates[Math.floor(rates.length / 2)] ?? 0)
  return agents.map((agent) => {
    const lag = median - (rateOf(agent) ?? median)
    return { ...agent, difference: lag > NOISE * Math.sqrt(median) ? -lag / median : 0 }
  })
}

/** @param {Compared} agent */
function isSlow({ difference }) {
  return difference <= -NOTABLE
}

/** @param {readonly Compared[]} agents */
function countsOf(agents) {
  const slow = agents.filter(isSlow).length
  const parts = Object.entries(STATES).flatMap(([key, [, text]]) => {
    const number = agents.filter(({ state }) => state === key).length
    return number === 0
      ? []
      : `${count(number)} ${text}${key === 'working' && slow > 0 ? ` (${count(slow)} slow)` : ''}`
  })
  return parts.join(' · ')
}

/**
 * The slowest first. Lost agents get only a few rows, so that they don't hide those that everybody waits for.
 * @param {readonly Compared[]} agents
 */
function notableAgents(agents) {
  if (agents.length <= SHOWN) return agents
  const inState = (/** @type {string} */ wanted) => agents.filter(({ state }) => state === wanted)
  const slow = agents.filter(isSlow).sort((a, b) => a.difference - b.difference)
  const out = ['failed', 'dead', 'excluded'].flatMap(inState).slice(0, SHOWN / 4)
  return [...new Set([...slow.slice(0, SHOWN - out.length), ...out, ...inState('working'), ...agents])].slice(0, SHOWN)
}

/** @param {RunNow} now */
function notablePeers({ peers, leader, node }) {
  if (peers.length <= SHOWN) return peers
  const named = peers.filter(({ name }) => name === leader || name === node)
  return [...new Set([...named, ...peers.filter(({ connected }) => !connected)])].slice(0, SHOWN / 2)
}

/** @param {Compared} agent */
function agentRow(agent) {
  const { name, state, progress, difference } = agent
  const [sign, text] = isSlow(agent) ? ['▼', `slow, ${signed(difference)}`] : STATES[state]
  const done = state === 'ready' ? 1 : (progress?.done ?? null)
  const figures =
    progress === null
      ? ''
      : `${rate(progress.opsPerSecond)} IOPS · ${bandwidth(progress.mibPerSecond)} · p99 ${latency(progress.p99Us)}`
  return h(
    'li',
    { class: `agent-now ${state}${isSlow(agent) ? ' slow' : ''}` },
    h('span', { class: 'name', title: name }, name),
    h('span', { class: 'state' }, h('span', { 'aria-hidden': 'true' }, sign), ` ${text}`),
    h(
      'span',
      { class: 'meter', 'aria-hidden': 'true' },
      h('i', { style: { width: `${((done ?? 0) * 100).toFixed(1)}%` } }),
    ),
    h('span', { class: 'muted' }, state === 'working' ? figures : ''),
  )
}

/**
 * @param {PeerNow} peer
 * @param {RunNow} now
 */
function peerChip({ name, runtime, connected }, { leader, node }) {
  const notes = [leader === name ? 'leader' : '', node === name ? 'this node' : '', connected ? '' : 'not connected']
  const text = notes.filter((note) => note !== '').join(', ')
  return h(
    'li',
    { class: `peer${connected ? '' : ' gone'}${leader === name ? ' leading' : ''}` },
    h('b', {}, name),
    h('span', { class: 'muted' }, runtime),
    text === '' ? null : h('span', { class: 'note' }, text),
  )
}
