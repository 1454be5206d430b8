/** `paceline status --until-all-back`. */

import { expect, it } from 'vitest'
import type { PeerStatus } from '../../../src/agent/control/client-protocol.ts'
import type { CoreStatus } from '../../../src/barrier/mod.ts'
import { whyNotAllBack } from '../../../src/cli/commands/status.ts'

const memberOf = (name: string) => ({ peer: name, name, incarnation: '1' })

function rowOf(name: string, more: Partial<CoreStatus> = {}, seconds?: number) {
  const plan = { plan: { number: 1, uid: '1' }, sequence: 1, members: [...'abc'].map(memberOf), unilateral: false }
  const role = name === 'a' ? 'leader' : 'follower'
  const core = { self: memberOf(name), role, term: 1, leader: memberOf('a'), ready: [], ...plan, ...more }
  const work = seconds === undefined ? undefined : { sequence: 1, progress: { seconds } }
  return { status: { core, work } as unknown as PeerStatus }
}

it.each([
  [null, [rowOf('a'), rowOf('b'), rowOf('c')]],
  // Its host has lost power, and the leader hasn't noticed that yet.
  ['the plan lacks c', [rowOf('a'), rowOf('b'), { status: null }]],
  ['the plan lacks c', [rowOf('a'), rowOf('b'), rowOf('c', { plan: null })]],
  ['the plan lacks d', [rowOf('a', { vacant: ['d'] }), rowOf('b'), rowOf('c')]],
  ["the load of c hasn't begun", [rowOf('a', {}, 9), rowOf('b', {}, 9), rowOf('c', {}, 0)]],
  [null, [rowOf('a', {}, 9), rowOf('b', {}, 9), rowOf('c', { ready: ['c'] }, 0)]],
  ['the plan has no leader', [rowOf('b'), rowOf('c')]],
  ['no plan is running', [rowOf('a', { plan: null })]],
])('says: %s', (why, rows) => {
  expect(whyNotAllBack(rows)).toBe(why)
})
