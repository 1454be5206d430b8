import { expect, it } from 'vitest'
import type { AskedMesh } from '../../../src/agent/control/ask-peers.ts'
import { lostHostNotice } from '../../../src/cli/session/lost-host.ts'
import type { PeerInfo } from '../../../src/mesh/mod.ts'
import { parsePlan } from '../../../src/plan/mod.ts'
import type { Origin } from '../../../src/results/mod.ts'

const workload = [{ op: 'put', path: 'data/', size: 1024 }]

function planOf(keys: object) {
  return parsePlan(JSON.stringify({ target: 'null://test/', ...keys }))
}

/** A client that is connected to one agent at each of these IP addresses. */
function meshOf(...hosts: string[]): AskedMesh {
  const peers = hosts.map((host, at): PeerInfo => {
    const addrs = [`/ip4/127.0.0.1/tcp/${4000 + at}`, `/ip4/${host}/tcp/${4000 + at}`]
    return {
      peerId: `id${at}`,
      name: `n${at}`,
      incarnation: '',
      role: 'agent',
      version: '',
      runtime: '',
      addrs,
      connected: true,
    }
  })
  return { peerId: 'client', peers: () => peers, openClient: () => Promise.reject(new Error('busy')) }
}

function onHosts(agents: number, keys: object, origin: Partial<Origin> = {}): Promise<string | null> {
  return lostHostNotice({
    mesh: meshOf(),
    plan: planOf(keys),
    agents,
    origin: { version: '', agentsOn: 'hosts', ...origin },
  })
}

const long = { duration: '1h', workload }

it('advises majority for three hosts, and says nothing once the plan has it', async () => {
  expect(await onHosts(3, long)).toBe(
    'The loss of one host would end this run. To go on without it, add --set barrier.type=majority',
  )
  expect(await onHosts(3, { ...long, barrier: { type: 'majority' } })).toBeNull()
})

it('advises best_effort for two hosts, also if the plan has majority', async () => {
  expect(await onHosts(2, long)).toContain('--set barrier.type=best_effort')
  expect(await onHosts(2, { ...long, barrier: { type: 'majority' } })).toContain('--set barrier.type=best_effort')
  expect(await onHosts(2, { ...long, barrier: { type: 'best_effort' } })).toBeNull()
})

it('says nothing about a short plan, one host, or agents on this machine', async () => {
  expect(await onHosts(3, { ...long, duration: '59m' })).toBeNull()
  expect(await onHosts(1, long)).toBeNull()
  expect(await onHosts(3, long, { agentsOn: 'this machine' })).toBeNull()
})

it("adds up the stages, and names the key that wins over a stage's own barrier", async () => {
  const stage = { type: 'execute', duration: '30m', workload }
  const stages = [
    { ...stage, name: 'first' },
    { ...stage, name: 'second', barrier: { type: 'all_or_nothing' } },
  ]
  expect(await onHosts(3, { stages })).toContain("--set barrier.type=majority --set 'stages.*.barrier.type=majority'")
})

it('offers --set only to commands that take it', async () => {
  expect(await onHosts(3, { ...long, made_by: 'load' }, { isGenerated: true })).toContain('--set barrier.type=majority')
  expect(await onHosts(3, { ...long, name: 'load', made_by: 'check' }, { isGenerated: true })).not.toContain('--set')
})

it.each([
  ['one host', ['10.0.0.1', '10.0.0.1', '10.0.0.1'], null, undefined],
  ['three hosts', ['10.0.0.1', '10.0.0.2', '10.0.0.3'], null, 'majority'],
  ['a host with most of the agents', ['10.0.0.1', '10.0.0.1', '10.0.0.2'], null, 'best_effort'],
  ['hosts that are still to come', ['10.0.0.1'], 3, 'majority'],
])('finds the hosts of nodes by their addresses: %s', async (_, hosts, agents, policy) => {
  const notice = await lostHostNotice({ mesh: meshOf(...hosts), plan: planOf(long), agents, origin: { version: '' } })
  expect(notice?.split('=')[1]).toBe(policy)
})
