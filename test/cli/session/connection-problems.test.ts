/** What `status` says about peers that cannot reach each other. */

import { expect, it } from 'vitest'
import { describeConnections, type Witness } from '../../../src/cli/session/connection-problems.ts'
import type { PeerInfo } from '../../../src/mesh/mod.ts'

function peer(name: string, more: Partial<PeerInfo> = {}): PeerInfo {
  const fixed = { incarnation: '1', role: 'agent', version: '0.1.0', runtime: 'node 26.0.0', addrs: [] } as const
  return { peerId: `id-${name}`, name, ...fixed, connected: true, ...more }
}

function witness(name: string, peers: readonly PeerInfo[]): Witness {
  return { name, peerId: `id-${name}`, peers }
}

it('there are no problems if all peers are connected', () => {
  const all = ['a', 'b', 'c'].map((name) => peer(name))
  expect(describeConnections(['a', 'b', 'c'].map((name) => witness(name, all)))).toEqual([])
})

it('two peers that do not see each other are named, even if only one of them notices', () => {
  const a = witness('a', [peer('a'), peer('b', { connected: false }), peer('c')])
  const b = witness('b', [peer('b'), peer('a'), peer('c')])
  const c = witness('c', [peer('c'), peer('a'), peer('b')])
  expect(describeConnections([a, b, c])).toEqual(['! a is not connected to b'])
})

it('a connection that keeps failing is listed once, with both peers', () => {
  const a = witness('a', [peer('a'), peer('b', { dropouts: 3 })])
  const b = witness('b', [peer('b'), peer('a', { dropouts: 2 })])
  expect(describeConnections([b, a])).toEqual(['! the connection between a and b failed 3 times in the last 5 minutes'])
})

it('an address that fails is listed once, with the reason and the peers that tried it', () => {
  const unreachable = [{ address: '/ip4/10.0.0.7/tcp/4001/p2p/id-c', reason: 'no answer', kind: 'no_answer' as const }]
  const c = peer('c', { unreachable })
  const witnesses = ['b', 'a'].map((name) => witness(name, [peer('a'), peer('b'), c]))
  expect(describeConnections(witnesses)).toEqual(['! c cannot be reached at 10.0.0.7:4001 (no answer) from a, b'])
})

it('the address of a lost process is listed until its successor is connected', () => {
  const unreachable = [
    { address: '/ip4/10.0.0.7/tcp/4001/p2p/former', reason: 'no answer', kind: 'no_answer' as const },
  ]
  const lost = peer('c', { peerId: 'former', connected: false, unreachable })
  expect(describeConnections([witness('a', [peer('a'), lost])])).toHaveLength(1)
  expect(describeConnections([witness('a', [peer('a'), lost, peer('c')])])).toEqual([])
})
