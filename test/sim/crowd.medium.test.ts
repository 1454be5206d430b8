/** Many peers on one host know of each other at once, but their messages take seconds. Each candidate costs a handshake with every peer. */

import { expect, it } from 'vitest'
import type { PlanSpec } from '../../src/barrier/mod.ts'
import { barrierSpec, planOf } from '../barrier/plans.ts'
import { Checker } from './checker.ts'
import { Cluster } from './cluster.ts'
import { Prng } from './prng.ts'
import type { ClusterOptions } from './proc.ts'
import { hostName } from './scenario.ts'

const HOSTS = Array.from({ length: 40 }, (_, at) => hostName(at))
const CONNECT_MS = 16_000
/** The clocks of simulated hosts begin at this time. */
const EPOCH = 1_000_000
const SEEDS = [1, 2, 3, 4, 5]

/** `near`: the peers that share a host. */
function crowded(seed: number, near = HOSTS, more: Partial<ClusterOptions> = {}) {
  const cluster = new Cluster({
    prng: new Prng(seed),
    hosts: HOSTS,
    stage: () => ({ durationMs: 20_000, status: 'ok' }),
    trace: null,
    clockOffsetMs: 0,
    clockDrift: 0,
    copyMessages: false,
    ...more,
  })
  const candidates = new Set<string>()
  const completed = new Set<string>()
  cluster.watchers.push(new Checker({ now: () => cluster.now, calm: false, clocksJump: false }), {
    booted: () => undefined,
    fed: () => undefined,
    carried: ({ host }, output) => {
      if (output.type === 'send' && output.message.type === 'prevote') candidates.add(host)
      if (output.type === 'plan_finished' && output.status === 'completed') completed.add(host)
    },
  })
  for (const host of HOSTS) {
    const proc = cluster.boot(host)
    if (near.includes(host)) cluster.feed(proc, { type: 'crowd', crowd: { peers: near, connectMs: CONNECT_MS } })
  }
  cluster.run(300)
  const slowDown = () => {
    cluster.network.weather = { ...cluster.network.weather, delayMinMs: 1000, delayMaxMs: 2500 }
  }
  const submit = (more: Partial<PlanSpec> = {}) => {
    const barrier = barrierSpec('majority', { stragglerGraceMs: 600_000, barrierTimeoutMs: 600_000 })
    const plan = planOf({ submission: 's', stages: 3, barrier, agents: HOSTS.length })
    for (const leader of cluster.leaders()) cluster.submit(leader, { ...plan, agentReadyTimeoutMs: 120_000, ...more })
  }
  return { cluster, candidates, completed, slowDown, submit }
}

it.each(SEEDS)(
  'one peer stands at the start, and one after the leader and five others were killed (seed %i)',
  (seed) => {
    const { cluster, candidates, completed, slowDown, submit } = crowded(seed)
    slowDown()
    cluster.run(60_000)
    expect(candidates.size).toBe(1)
    submit()
    expect(cluster.run(200_000, () => cluster.live().every((proc) => cluster.statusOf(proc).sequence === 2))).toBe(true)
    for (const proc of [...cluster.leaders(), ...cluster.live().slice(10, 15)]) cluster.crash(proc, 'kill')
    cluster.run(cluster.now + 200_000)
    expect(completed.size).toBe(HOSTS.length - 6)
    expect(candidates.size).toBe(2)
  },
)

it('the next peer stands if the first in line is suspended', () => {
  const { cluster } = crowded(1)
  cluster.run(10_000)
  const [leader, first, next] = cluster.live().sort((a, b) => (a.member.peer < b.member.peer ? -1 : 1))
  if (leader === undefined || first === undefined) throw new Error('Peers are missing')
  cluster.pause(first)
  cluster.crash(leader, 'kill')
  cluster.run(cluster.now + CONNECT_MS + 1000)
  expect(cluster.leaders().map(({ host }) => host)).toEqual([next?.host])
})

it("a peer doesn't wait for the turns of others that die after the leader", () => {
  const { cluster } = crowded(1)
  cluster.run(10_000)
  const [leader, ...line] = cluster.live().sort((a, b) => (a.member.peer < b.member.peer ? -1 : 1))
  for (const proc of line.slice(0, 10)) cluster.pause(proc)
  if (leader !== undefined) cluster.crash(leader, 'kill')
  cluster.run(11_000)
  for (const proc of line.slice(0, 10)) cluster.crash(proc, 'kill')
  cluster.run(12_000)
  expect(cluster.leaders().map(({ host }) => host)).toEqual([line[10]?.host])
})

it('the leader proposes a plan only after it has heard all of its members', () => {
  const { cluster, completed, submit } = crowded(1)
  const [slow] = cluster.live().slice(20)
  if (slow === undefined) throw new Error('A peer is missing')
  cluster.pause(slow)
  cluster.run(3500)
  submit()
  cluster.run(5000)
  expect(cluster.sent.get('propose')).toBeUndefined()
  cluster.resume(slow)
  cluster.run(100_000)
  expect(completed.size).toBe(HOSTS.length)
})

it.each([
  { where: 'the same host rarely', near: HOSTS, pauseMs: CONNECT_MS },
  { where: 'another host as often as it expects', near: HOSTS.slice(1), pauseMs: 1000 },
])('peers ping a leader on $where', ({ near, pauseMs }) => {
  const { cluster } = crowded(1, near)
  // The first election of so many takes its time.
  cluster.run(30_000)
  cluster.sent.clear()
  cluster.run(cluster.now + 10 * pauseMs)
  expect((cluster.sent.get('ping') ?? 0) / (HOSTS.length - 1)).toBeCloseTo(10, 0)
})

it.each([
  { where: 'all share its host', near: HOSTS, isPassedOn: false },
  { where: 'one is elsewhere', near: HOSTS.slice(0, -1), isPassedOn: true },
])('members pass large results on: $isPassedOn if $where', ({ near, isPassedOn }) => {
  const stage = () => ({ durationMs: 1000, status: 'ok', chars: 5000 }) as const
  const { cluster, completed, submit } = crowded(1, near, { stage })
  cluster.run(10_000)
  submit()
  cluster.run(100_000)
  expect(completed.size).toBe(HOSTS.length)
  expect(cluster.sent.has('relay')).toBe(isPassedOn)
})

it('a new leader sends large results itself, although others already hold them', () => {
  const stage = () => ({ durationMs: 1000, status: 'ok', chars: 5000 }) as const
  const { cluster, completed, submit } = crowded(1, HOSTS, { stage, charsPerMs: 2000 })
  cluster.run(10_000)
  // The first in line isn't the first member.
  submit({ wanted: { kind: 'names', names: HOSTS.toReversed() } })
  cluster.run(200_000, () => cluster.live().every((proc) => cluster.statusOf(proc).sequence === 1))
  const [leader] = cluster.leaders()
  if (leader === undefined) throw new Error('There is no leader')
  for (const host of HOSTS.slice(-10)) cluster.cut(leader.host, host, 'drop')
  cluster.sent.clear()
  expect(cluster.run(200_000, () => cluster.sent.get('accept') === 10)).toBe(true)
  cluster.crash(leader, 'kill')
  cluster.heal()
  cluster.run(cluster.now + 200_000)
  expect(completed.size).toBe(HOSTS.length - 1)
  expect(cluster.sent.has('pass')).toBe(false)
})

it('members start together although large results reach some of them late', () => {
  const stage = () => ({ durationMs: 1000, status: 'ok', chars: 5000 }) as const
  const { cluster, completed, submit } = crowded(1, HOSTS, { stage, charsPerMs: 2000 })
  const lateMs: number[] = []
  cluster.watchers.push({
    booted: () => undefined,
    fed: () => undefined,
    carried: (_, output) => {
      if (output.type === 'run_stage' && output.sequence > 1) lateMs.push(cluster.now - output.startAt + EPOCH)
    },
  })
  cluster.run(10_000)
  submit()
  cluster.run(200_000)
  expect(completed.size).toBe(HOSTS.length)
  expect(Math.max(...lateMs)).toBeLessThanOrEqual(0)
})

it('a plan starts only when all members have prepared, although that takes longer than on other hosts', () => {
  const { cluster, completed, submit } = crowded(1, HOSTS, { armMs: () => 30_000 })
  cluster.run(10_000)
  submit()
  cluster.run(39_000)
  expect(cluster.sent.has('accept')).toBe(false)
  cluster.run(200_000)
  expect(completed.size).toBe(HOSTS.length)
})

it('a probe without an answer is repeated as soon as on any other host', () => {
  const { cluster, submit } = crowded(1)
  cluster.run(10_000)
  submit()
  cluster.run(15_000)
  const [leader] = cluster.leaders()
  const other = cluster.live().find((proc) => proc !== leader)
  if (leader === undefined || other === undefined) throw new Error('Peers are missing')
  let probes = 0
  cluster.watchers.push({
    booted: () => undefined,
    fed: () => undefined,
    carried: (proc, { type }) => {
      if (proc === leader && type === 'probe') probes += 1
    },
  })
  cluster.crash(other, 'power')
  cluster.feed(leader, { type: 'peer_down', peer: other.member.peer })
  cluster.run(cluster.now + CONNECT_MS - 1000)
  expect(probes).toBeGreaterThan(1)
})
