import { expect, it } from 'vitest'
import { TurnedAwayList } from '../../../src/agent/control/turned-away.ts'
import { type Answer, describeMissing } from '../../../src/cli/session/missing-agents.ts'
import type { PeerInfo } from '../../../src/mesh/mod.ts'

const addressOf = (number: number): string => `/ip4/10.0.${number >> 8}.${number & 255}/tcp/4001`

function agent(number: number, more: Partial<PeerInfo> = {}): PeerInfo {
  const own = { peerId: `id${number}`, name: `n${number}`, addrs: [addressOf(number)] }
  return { ...own, incarnation: '', role: 'agent', version: '', runtime: '', connected: true, ...more }
}

/** n1 leads, and is connected to the agents with these numbers. */
function explained(numbers: readonly number[], answers: readonly Answer[], wanted: string[] | null = null): string {
  const leader = { peer: 'id1', name: 'n1', incarnation: '' }
  return describeMissing({ leader, peers: numbers.map((number) => `id${number}`) }, answers, wanted).join('. ')
}

const [n1, n2, n3] = [agent(1), agent(2), agent(3)]

it('names the pair that cannot connect, with the reason of either side', () => {
  const witness = { peers: [n2, n1, n3] }
  const text =
    'Missing: n3. It runs, but has no connection to the leader, n1 (no answer). Open the TCP port of --listen'
  const silentAt = (number: number) => [{ address: addressOf(number), reason: 'no answer', kind: 'no_answer' as const }]

  expect(explained([1, 2], [{ peers: [n1, n2], unreached: silentAt(3) }, witness])).toContain(text)
  expect(explained([1, 2], [{ peers: [n1, n2] }, witness, { peers: [n3, n2], unreached: silentAt(1) }])).toContain(text)
})

it('names that agent even if only one witness answers, and says that the others did not', () => {
  const text = explained([1, 2], [{ peers: [n2, n1, n3] }])
  expect(text).toContain('Missing: n3. It runs, but has no connection to the leader, n1.')
  expect(text).toContain("1 of 2 connected agents didn't say")
})

it('only advises to open a port if the failure points to one', () => {
  const witness = { peers: [n2, n1, n3] }
  const failing = (kind: 'large_packets' | 'name_not_found') => [
    { peers: [n1, n2], unreached: [{ address: addressOf(3), reason: 'why', kind }] },
    witness,
  ]

  expect(explained([1, 2], failing('large_packets'))).toMatch(/\)\. Give the hosts .* same MTU$/)
  expect(explained([1, 2], failing('name_not_found'))).not.toMatch(/port|secret/)
  expect(explained([1, 2], [{ peers: [n1, n2] }, witness])).not.toMatch(/port|secret/)
})

it('tells an agent that has gone from one that came too late', () => {
  const text = explained([1], [{ peers: [n1, agent(2, { connected: false }), n3] }])
  expect(text).toContain('Missing: n2. It was connected earlier')
  expect(text).toContain(
    'Missing: n3. It connected too late. To wait longer, add --set distributed.agent_ready_timeout',
  )
})

it('leaves out a process that a restart has replaced, and agents that the plan does not name', () => {
  const former = agent(7, { name: 'n1', connected: false })
  const text = explained([1], [{ peers: [n1, former, n3] }], ['n1', 'n2'])
  expect(text).not.toContain('Missing')
  expect(text).toContain('check their --name, --run-id and --join')
})

it('adds nothing if all names are there, and one is taken twice', () => {
  const twin = agent(2, { name: 'n1' })
  expect(explained([1, 2], [{ peers: [n1, twin] }, { peers: [twin, n1] }], ['n1'])).toBe('')
})

it('names an address at which nobody was met', () => {
  const unreached = [{ address: addressOf(9), reason: 'connection refused', kind: 'refused' as const }]
  expect(explained([1], [{ peers: [n1], unreached }])).toContain(
    "10.0.0.9:4001. It can't be reached (connection refused)",
  )
})

it('stays short with 1,000 missing agents and many reasons', () => {
  const others = Array.from({ length: 1000 }, (_, at) => agent(at + 3))
  const turnedAway = Array.from(
    { length: 32 },
    (_, at) => ({ who: `old${at}`, why: 'run', got: `run r${at}` }) as const,
  )

  expect(explained([1, 2], [{ peers: [n1, n2] }, { peers: [n2, n1, ...others] }])).toContain(
    'n26 and 976 more. Each runs',
  )
  const text = explained([1, 2], [{ peers: [n2, n1, ...others], turnedAway }])
  expect(text).toMatch(/Missing for other reasons: old6, .* and 1002 more/)
  expect(text.length).toBeLessThan(1500)
})

it('a node forgets a rejected process once it has joined or stopped trying, and remembers only the latest', () => {
  const list = new TurnedAwayList()
  const refusal = {
    type: 'refused',
    reason: 'hello',
    from: 'id',
    expected: 'Paceline 2',
    got: 'Paceline 1',
    isOtherRelease: true,
  } as const
  list.note({ ...refusal, agent: 'n2' }, 0)
  list.note({ ...refusal, reason: 'handshake', from: '/ip4/10.0.0.3' }, 0)
  // A client has no name as an agent.
  list.note(refusal, 0)
  expect(explained([1], [{ peers: [n1], turnedAway: list.recent(1) }])).toBe(
    'Missing: n2. It was rejected, because it runs Paceline 1. Install the same version everywhere. ' +
      'Missing: a process on 10.0.0.3. It failed the handshake, probably with another secret. Start all nodes with the same --secret-file',
  )
  expect(list.recent(60_000)).toEqual([])

  for (const peer of [n2, n3]) list.note({ type: 'peer_joined', peer }, 2)
  expect(list.recent(3)).toEqual([])

  for (let at = 0; at < 1000; at += 1) list.note({ ...refusal, agent: `a${at}` }, 4)
  expect(list.recent(5)).toHaveLength(32)
})
