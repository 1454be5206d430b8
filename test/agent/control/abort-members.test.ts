/** How the answers to an abort are understood. The peers are simulated. */

import { expect, it } from 'vitest'
import { askMembers } from '../../../src/agent/control/abort-members.ts'
import type { NodeDocument, PeerStatus } from '../../../src/agent/control/client-protocol.ts'
import type { ClientChannel, PeerInfo } from '../../../src/mesh/mod.ts'

const PLAN = { number: 1, uid: 'made-up' }
const MEMBER = { peer: 'peer-a', name: 'a', incarnation: '1' }
const INFO: PeerInfo = {
  peerId: 'peer-a',
  name: 'a',
  incarnation: '1',
  role: 'agent',
  version: '0.1.0',
  runtime: 'node',
  addrs: [],
  connected: true,
}
const AT_WORK: PeerStatus = {
  core: {
    self: MEMBER,
    role: 'leader',
    term: 1,
    leader: { peer: 'peer-a', name: 'a' },
    plan: PLAN,
    sequence: 1,
    stage: 'read',
    members: [MEMBER],
    ready: [],
    submissions: [],
    unilateral: false,
    leaderless: null,
    peers: [],
    clock: null,
    rejected: {},
  },
  peers: [INFO],
  version: '0.1.0',
  runtime: 'node',
  plan: null,
}

/** A peer with a running plan, and its answer to the abort. */
async function abort(...answers: readonly NodeDocument[]) {
  const scripts: (readonly NodeDocument[])[] = [[{ type: 'status', status: AT_WORK }], answers]
  const openClient = (): Promise<ClientChannel> => {
    const script = scripts.shift() ?? []
    async function* documents(): AsyncGenerator<unknown> {
      yield* script
    }
    const done = () => Promise.resolve()
    return Promise.resolve({ peer: 'peer-a', send: done, documents: documents(), close: done })
  }
  return await askMembers({ peerId: 'client', peers: () => [INFO], openClient, crowdedMs: () => 0 }, 'enough')
}

it('reports no running plan if it ended before the abort arrived', async () => {
  expect(await abort({ type: 'no_plan' })).toEqual({ kind: 'idle' })
})

it('a peer that closes the stream without an answer has not aborted the plan', async () => {
  expect(await abort({ type: 'aborting', plan: PLAN })).toEqual({ kind: 'unknown', silent: [] })
})

const B = { peer: 'peer-b', name: 'b', incarnation: '1' }
const DECIDED = {
  type: 'finished',
  plan: PLAN,
  status: 'aborted',
  ending: { code: 'stopped', by: 'abort', text: 'enough' },
  unilateral: false,
} as const
const B_UNKNOWN = [{ peer: 'peer-b', name: 'b', state: 'unknown' }] as const

/** A plan of a and b. The first `failures` connections to b fail. */
async function abortTwo(ofA: NodeDocument, ofB: NodeDocument, failures: number) {
  const status = { ...AT_WORK, core: { ...AT_WORK.core, members: [MEMBER, B] } }
  const scripts: Record<string, NodeDocument[]> = { 'peer-a': [{ type: 'status', status }, ofA], 'peer-b': [ofB] }
  let failed = 0
  const openClient = async (peer: string): Promise<ClientChannel> => {
    if (peer === 'peer-b' && failed++ < failures) throw new Error('no handshake')
    async function* documents(): AsyncGenerator<unknown> {
      yield scripts[peer]?.shift()
    }
    return { peer, send: async () => {}, documents: documents(), close: async () => {} }
  }
  return await askMembers({ peerId: 'client', peers: () => [INFO], openClient, crowdedMs: () => 0 }, 'enough')
}

it('goes on asking a member that was starved, after the one in reach has stopped alone', async () => {
  const alone = { ...DECIDED, unilateral: true, stillWorking: B_UNKNOWN }
  expect(await abortTwo(alone, { ...DECIDED, stillWorking: [] }, 1)).toEqual({
    kind: 'ended',
    plan: 1,
    status: 'aborted',
    reason: 'enough',
  })
})

it("takes a member's own answer as the confirmation that the decision lacks", async () => {
  const decided = { ...DECIDED, stillWorking: B_UNKNOWN }
  expect(await abortTwo(decided, { ...DECIDED, unilateral: true }, 0)).not.toHaveProperty('mayStillWork')
})
