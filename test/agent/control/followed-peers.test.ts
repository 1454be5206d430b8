import { expect, it } from 'vitest'
import type { NodeDocument } from '../../../src/agent/control/client-protocol.ts'
import { FollowedPeers } from '../../../src/agent/control/followed-peers.ts'
import { parsePlan } from '../../../src/plan/mod.ts'
import { planOf } from '../../results/runs.ts'

const without = (reason: string) => ({ type: 'alive', leaderless: { missing: [{ name: 'b', reason }] } })
const CUT_OFF = without('not answering')
const LED = { type: 'alive', leaderless: null }
const WORKS = { type: 'progress', peer: 'a', sequence: 1, progress: {} }

it.each([
  ['the others are a majority', 'abc', 'majority', [CUT_OFF, WORKS], false],
  ['the others are too few', 'ab', 'majority', [], true],
  ['one of two others has said goodbye', 'abc', 'majority', [without('left')], true],
  ['the others need its report, and lack it', 'abc', 'all_or_nothing', [CUT_OFF, WORKS], true],
  ['the others may have its report', 'abc', 'all_or_nothing', [WORKS, CUT_OFF], false],
  ['it had a leader again after its work', 'abc', 'all_or_nothing', [CUT_OFF, WORKS, LED, CUT_OFF], false],
])('one agent loses the quorum, and %s', (_, names, policy, heard, isFinal) => {
  const yaml = planOf('type: execute').replace('stages:', `barrier_sync: { type: ${policy} }, stages:`)
  const peers = new FollowedPeers()
  const start = {
    type: 'decision',
    decision: { sequence: 0, members: [...names].map((name) => ({ peer: name, name })) },
  }

  for (const one of [start, ...heard, { type: 'finished', status: 'quorum_lost' }]) peers.take(one as NodeDocument, 'a')
  expect(peers.isLostForAll(parsePlan(yaml))).toBe(isFinal)
})

it.each([
  ['too few members answer', 2, [], { members: 2, agents: [{ name: 'b', reason: 'dead' }], more: 0 }],
  ['the others are a majority', 3, [], undefined],
  ['the peer has a leader again', 2, [LED], undefined],
])('only names the missing members if there is no majority: %s', (_, members, later, why) => {
  const peers = new FollowedPeers()
  const first = { type: 'alive', leaderless: { members, missing: [{ name: 'b', reason: 'dead' }] } }

  for (const one of [first, ...later]) peers.take(one as NodeDocument, 'a')
  expect(peers.tooFew()).toEqual(why)
})
