/** Which results of the trial between the hosts keep a plan from starting. */

import { describe, expect, it } from 'vitest'
import {
  type HostTrials,
  networkProblems,
  tryNetwork,
  untriedHosts,
} from '../../../../src/cli/launch/remote/try-network.ts'
import type { Mesh, PathTrial } from '../../../../src/mesh/mod.ts'

type Found = 'passed' | 'unknown' | 'no_answer' | 'no_route' | 'large_packets'

function trialOf(peer: string, found: Found): PathTrial {
  if (found === 'passed' || found === 'unknown') return { peer, result: found }
  return { peer, result: 'failed', problem: found, address: `/dns/${peer}/tcp/4001` }
}

function host(target: string, found: Record<string, Found>): HostTrials {
  const trials = new Map(Object.entries(found).map(([peer, one]) => [peer, trialOf(peer, one)]))
  return { target, peer: target, trials }
}

it.each<Record<string, Found>>([{ a: 'passed' }, { a: 'unknown' }, {}])(
  'a closed port is not refused if its host may connect the other way: %o',
  (found) => {
    expect(networkProblems([host('a', { b: 'no_answer' }), host('b', found)], 4001)).toEqual([])
  },
)

it('one host is enough to show that large packets are lost', () => {
  const rows = networkProblems([host('a', { b: 'large_packets' }), host('b', {})], 4001)
  expect(rows).toEqual([['b', expect.stringContaining('MTU')]])
})

it('each host gets one row for each cause, with a cure', () => {
  const hosts = [
    host('a', { b: 'no_answer', c: 'no_answer' }),
    host('b', { a: 'no_route', c: 'passed' }),
    host('c', { a: 'no_route', b: 'passed' }),
  ]
  expect(networkProblems(hosts, 4001)).toEqual([
    ['a', expect.stringMatching(/^b, c cannot reach it at a:4001: a firewall rejects.*open TCP port 4001/)],
    ['b', expect.stringMatching(/^a cannot reach it at b:4001: .* drops/)],
    ['c', expect.stringMatching(/^a cannot reach it at c:4001: .* drops/)],
  ])
})

describe('with 1,000 hosts', () => {
  const planned = Array.from({ length: 1000 }, (_, at) => ({ target: `h${at + 1}`, name: `h${at + 1}` }))
  const peers = planned.map(({ name }) => ({ peerId: name, name, role: 'agent', addrs: [], connected: true }))

  /** Resolves to the number of paths that the agents were asked to try. */
  async function tryWith(found: (from: string, to: string) => Found): Promise<number> {
    let asked = 0
    const openClient = async (from: string) => {
      const documents: object[] = []
      const send = async (request: { readonly peers: readonly { readonly peer: string }[] }): Promise<void> => {
        asked += request.peers.length
        documents.push({ type: 'paths', trials: request.peers.map(({ peer }) => trialOf(peer, found(from, peer))) })
      }
      return { documents, send, close: async () => {} }
    }
    const mesh = { peerId: 'client', peers: () => peers, openClient, close: async () => {} }
    await tryNetwork(mesh as unknown as Mesh, planned, 4001, new AbortController().signal)
    return asked
  }

  it('each tries a handful of paths', async () => {
    // The five hosts that all join, and three witnesses, unless they are among these.
    expect(await tryWith(() => 'passed')).toBe(8 * 1000 - 20)
  })

  it('a host that only accepts connections passes', async () => {
    expect(await tryWith((from) => (from === 'h700' ? 'no_answer' : 'passed'))).toBe(8 * 1000 - 15)
  })

  it('a host that is cut off is named', async () => {
    const trying = tryWith((...pair) => (pair.includes('h700') ? 'no_answer' : 'passed'))
    await expect(trying).rejects.toThrow(/^h700 +the hosts that have tried cannot reach it/m)
  })

  it('pairs that nobody has tried need no note, but a host without an answer does', () => {
    const hosts = planned.map(({ name }) =>
      host(name, name === 'h9' ? {} : { [name === 'h1' ? 'h2' : 'h1']: 'passed' }),
    )
    expect(untriedHosts(hosts)).toEqual(['h9'])
  })
})
