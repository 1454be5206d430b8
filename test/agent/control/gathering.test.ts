/** What a submitter shows while its plan waits for agents. */

import { expect, it } from 'vitest'
import { describeGathering, gatheringOf } from '../../../src/agent/control/gathering.ts'
import type { PeerInfo } from '../../../src/mesh/mod.ts'

const mesh = {
  peers: (): PeerInfo[] =>
    ['b', 'a', 'gone', 'client'].map((name) => ({
      peerId: name,
      name,
      incarnation: '1',
      role: name === 'client' ? 'client' : 'agent',
      version: '0.1.0',
      runtime: 'node 26.0.0',
      addrs: [],
      connected: name !== 'gone',
    })),
  networkProblems: () => [],
}

const textFor = (wanted: Parameters<typeof gatheringOf>[0]['wanted']) =>
  describeGathering(gatheringOf({ wanted }, mesh))

it('agents that the plan names are listed if they are missing', () => {
  expect(textFor({ kind: 'names', names: ['a', 'c', 'gone'] })).toBe('waiting for c, gone (connected: a, b)')
})

it('if the plan only gives a number, it says how many more are needed', () => {
  expect(textFor({ kind: 'count', count: 3 })).toBe('waiting for 1 more agent (connected: a, b)')
  expect(textFor({ kind: 'count', count: 5 })).toBe('waiting for 3 more agents (connected: a, b)')
  const started = describeGathering(gatheringOf({ wanted: { kind: 'count', count: 3 } }, mesh), ['a', 'b', 'c'])
  expect(started).toBe('waiting for c (connected: a, b)')
})

it('nothing is shown if nobody is missing', () => {
  expect(textFor({ kind: 'count', count: 2 })).toBeNull()
  expect(textFor({ kind: 'names', names: ['b'] })).toBeNull()
  expect(textFor({ kind: 'all' })).toBeNull()
})
