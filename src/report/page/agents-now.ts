/** The agents and peers of the live page. If there are many, it shows those that need attention. */

import { formatChange, formatCount, formatMicroseconds, formatRate, formatThroughput } from '../../shared/format.ts'
import type { PeerNow, RunNow } from '../now.ts'
import type { OpenAgent } from '../types.ts'
import { type Child, h, percent } from './dom.ts'
import { choice } from './view.ts'

/** `difference`: from the median, as a negative share of it; 0 unless the agent is slow. */
type Compared = OpenAgent & { readonly difference: number }

const SHOWN = 16

const STATES: Record<OpenAgent['state'], readonly [sign: string, text: string]> = {
  working: ['▶', 'running'],
  ready: ['✓', 'done, waiting'],
  failed: ['!', 'stage failed'],
  dead: ['✕', 'lost'],
  excluded: ['⊘', 'excluded'],
}

export function agentsNow(now: RunNow, hasEnded: boolean): Child {
  const [isWhole, choose] = choice('all agents now', false)
  const slow = new Map(now.plan?.slow?.map(({ name, percent }) => [name, -percent / 100]))
  const all = (now.plan?.open.agents ?? []).map((agent) => ({ ...agent, difference: slow.get(agent.name) ?? 0 }))
  // Peers of `run` end with their plan.
  if (hasEnded && now.peers.every(({ name, connected }) => name === now.node || !connected)) return null
  const peers = (isWhole ? now.peers : notablePeers(now)).map((peer) => peerChip(peer, now))
  const most = Math.max(all.length, now.peers.length)
  const label = isWhole ? 'Show fewer' : `Show all ${formatCount(most)}`
  return [
    all.length > SHOWN && h('p', { class: 'agent-counts' }, countsOf(all)),
    h('ul', { class: 'agents-now', 'aria-label': 'Agents' }, (isWhole ? all : notableAgents(all)).map(agentRow)),
    h('ul', { class: 'peers', 'aria-label': 'Peers of the run' }, peers),
    most > SHOWN && h('button', { type: 'button', class: 'all-agents', onclick: () => choose(!isWhole) }, label),
  ]
}

function isSlow({ difference }: Compared): boolean {
  return difference < 0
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
      : `${formatRate(progress.opsPerSecond)} IOPS · ${progress.mibPerSecond === 0 ? '' : `${formatThroughput(progress.mibPerSecond)} · `}p99 ${formatMicroseconds(progress.p99Us)}`
  return h(
    'li',
    { class: `agent-now ${state}${isSlow(agent) ? ' slow' : ''}` },
    h('span', { class: 'name', title: name }, name),
    h('span', { class: 'state' }, h('span', { 'aria-hidden': 'true' }, sign), ` ${text}`),
    h('span', { class: 'meter', 'aria-hidden': 'true' }, h('i', { style: { width: percent(done ?? 0) } })),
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
