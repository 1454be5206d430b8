/** The agents and peers of the live page. If there are many, it shows those that need attention. */

import { formatChange, formatCount, formatMicroseconds, formatRate, formatThroughput } from '../../shared/format.ts'
import type { PeerNow, RunNow } from '../now.ts'
import type { OpenAgent } from '../types.ts'
import { fill, h } from './dom.ts'

type Compared = OpenAgent & { readonly difference: number }

const SHOWN = 16
/** An agent that is below the median by this share is marked. */
const NOTABLE = 0.2
/** The operations of one second vary by chance: by up to this many standard deviations. */
const NOISE = 4
/** Fewer agents are easy to compare, and their median varies too much from second to second. */
const COMPARED_MIN = 9

const STATES: Record<OpenAgent['state'], readonly [sign: string, text: string]> = {
  working: ['▶', 'running'],
  ready: ['✓', 'done, waiting'],
  failed: ['!', 'stage failed'],
  dead: ['✕', 'lost'],
  excluded: ['⊘', 'excluded'],
}

export function agentsNow(): {
  elements: HTMLElement[]
  update(now: RunNow, hasEnded: boolean): void
} {
  const counts = h('p', { class: 'agent-counts', hidden: true })
  const agents = h('ul', { class: 'agents-now', 'aria-label': 'Agents' })
  const peers = h('ul', { class: 'peers', 'aria-label': 'Peers of the run' })
  const more = h('button', { type: 'button', class: 'all-agents', hidden: true, onclick: () => toggle() })
  let shown: RunNow | null = null
  let isWhole = false
  const toggle = () => {
    isWhole = !isWhole
    if (shown !== null) draw(shown)
  }
  const draw = (now: RunNow) => {
    const all = compared(now.plan?.open.agents ?? [], now.plan?.open.isUneven === true)
    counts.hidden = all.length <= SHOWN
    counts.textContent = countsOf(all)
    fill(agents, (isWhole ? all : notableAgents(all)).map(agentRow))
    fill(
      peers,
      (isWhole ? now.peers : notablePeers(now)).map((peer) => peerChip(peer, now)),
    )
    const most = Math.max(all.length, now.peers.length)
    more.hidden = most <= SHOWN || peers.hidden
    more.textContent = isWhole ? 'Show fewer' : `Show all ${formatCount(most)}`
  }
  return {
    elements: [counts, agents, peers, more],
    update(now: RunNow, hasEnded: boolean) {
      shown = now
      // Peers of `run` end with their plan.
      peers.hidden = hasEnded && now.peers.every(({ name, connected }) => name === now.node || !connected)
      draw(now)
    },
  }
}

/** Adds how far each running agent is below the median, as a negative share of it. */
function compared(agents: readonly OpenAgent[], isUneven: boolean): Compared[] {
  const rateOf = ({ state, progress }: OpenAgent) => (state === 'working' ? progress?.opsPerSecond : undefined)
  const rates = agents.flatMap((agent) => rateOf(agent) ?? []).sort((a, b) => a - b)
  const median = rates.length < COMPARED_MIN || isUneven ? 0 : (rates[Math.floor(rates.length / 2)] ?? 0)
  return agents.map((agent) => {
    const lag = median - (rateOf(agent) ?? median)
    return { ...agent, difference: lag > NOISE * Math.sqrt(median) ? -lag / median : 0 }
  })
}

function isSlow({ difference }: Compared): boolean {
  return difference <= -NOTABLE
}

function countsOf(agents: readonly Compared[]): string {
  const slow = agents.filter(isSlow).length
  const parts = Object.entries(STATES).flatMap(([key, [, text]]) => {
    const number = agents.filter(({ state }) => state === key).length
    return number === 0
      ? []
      : `${formatCount(number)} ${text}${key === 'working' && slow > 0 ? ` (${formatCount(slow)} slow)` : ''}`
  })
  return parts.join(' · ')
}

/** The slowest first. Lost agents get only a few rows, so that they don't hide those that everybody waits for. */
function notableAgents(agents: readonly Compared[]): readonly Compared[] {
  if (agents.length <= SHOWN) return agents
  const inState = (wanted: string) => agents.filter(({ state }) => state === wanted)
  const slow = agents.filter(isSlow).sort((a, b) => a.difference - b.difference)
  const out = ['failed', 'dead', 'excluded'].flatMap(inState).slice(0, SHOWN / 4)
  return [...new Set([...slow.slice(0, SHOWN - out.length), ...out, ...inState('working'), ...agents])].slice(0, SHOWN)
}

function notablePeers({ peers, leader, node }: RunNow): readonly PeerNow[] {
  if (peers.length <= SHOWN) return peers
  const named = peers.filter(({ name }) => name === leader || name === node)
  return [...new Set([...named, ...peers.filter(({ connected }) => !connected)])].slice(0, SHOWN / 2)
}

function agentRow(agent: Compared): HTMLElement {
  const { name, state, progress, difference } = agent
  const [sign, text] = isSlow(agent) ? ['▼', `slow, ${formatChange(difference)}`] : STATES[state]
  const done = state === 'ready' ? 1 : (progress?.done ?? null)
  const figures =
    progress === null
      ? ''
      : `${formatRate(progress.opsPerSecond)} IOPS · ${formatThroughput(progress.mibPerSecond)} · p99 ${formatMicroseconds(progress.p99Us)}`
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

function peerChip({ name, runtime, connected }: PeerNow, { leader, node }: RunNow): HTMLElement {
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
