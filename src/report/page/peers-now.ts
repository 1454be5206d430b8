/** The peers of the live page while no plan runs. If there are many, it shows those that need attention. */

import { formatCount } from '../../shared/format.ts'
import type { PeerNow, RunNow } from '../now.ts'
import { type Child, h } from './dom.ts'
import { choice } from './view.ts'

const SHOWN = 16

/**
 * Draws the list of peers for the live page while no plan runs. Of many, it first shows only the leader, this node and disconnected peers.
 */
export function peersNow(now: RunNow): Child {
  const [isWhole, choose] = choice('all peers now', false)
  const peers = (isWhole ? now.peers : notablePeers(now)).map((peer) => peerChip(peer, now))
  const label = isWhole ? 'Show fewer' : `Show all ${formatCount(now.peers.length)}`
  return [
    h('ul', { class: 'peers', 'aria-label': 'Peers of the run' }, peers),
    now.peers.length > SHOWN &&
      h('button', { type: 'button', class: 'all-agents', onclick: () => choose(!isWhole) }, label),
  ]
}

function notablePeers({ peers, leader, node }: RunNow): readonly PeerNow[] {
  if (peers.length <= SHOWN) return peers
  const named = peers.filter(({ name }) => name === leader || name === node)
  return [...new Set([...named, ...peers.filter(({ connected }) => !connected)])].slice(0, SHOWN / 2)
}

function peerChip({ name, runtime, connected }: PeerNow, { leader, node }: RunNow): HTMLElement {
  const notes = [
    leader === name ? 'leader' : '',
    node === name ? 'source of this page' : '',
    connected ? '' : 'not connected',
  ]
  const text = notes.filter((note) => note !== '').join(', ')
  return h(
    'li',
    { class: `peer${connected ? '' : ' gone'}${leader === name ? ' leading' : ''}` },
    h('b', {}, name),
    h('span', { class: 'muted' }, runtime),
    text === '' ? null : h('span', { class: 'note' }, text),
  )
}
