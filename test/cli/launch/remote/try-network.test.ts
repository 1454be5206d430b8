/** Which results of the trial between the hosts keep a plan from starting. */

import { expect, it } from 'vitest'
import { type HostTrials, networkProblems } from '../../../../src/cli/launch/remote/try-network.ts'
import type { PathTrial } from '../../../../src/mesh/mod.ts'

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
