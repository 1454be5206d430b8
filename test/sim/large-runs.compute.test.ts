/** Runs of many members: what a message costs the leader, what a heartbeat tells, and how few stand for election. */

import { expect, it } from 'vitest'
import { barrierLimits, type Message } from '../../src/barrier/mod.ts'
import { barrierSpec, planOf } from '../barrier/plans.ts'
import type { Proc } from './proc.ts'
import { Rehearsal } from './rehearsal.ts'
import { BYTES_PER_MS, takeoverOf } from './scale.ts'

function running(count: number, lostAfterMs?: number) {
  const show = new Rehearsal({ count, stageMs: (host) => (host < 'g' ? 1000 : 3_600_000) })
  const barrier = barrierSpec('all_or_nothing', { timeoutRule: 'never', lostAfterMs })
  const leader = show.start(planOf({ submission: 'p', stages: 1, barrier, agents: count }))
  return { show, cluster: show.cluster, leader }
}

it.each([
  { successors: 0, ending: 'kill' },
  { successors: barrierLimits.successors, ending: 'kill' },
  { successors: barrierLimits.successors, ending: 'power' },
] as const)(
  'one of 100 members stands after the $ending of the leader and $successors successors',
  ({ successors, ending }) => {
    const takeover = takeoverOf(100, successors, ending)

    expect(takeover).toMatchObject({ elections: 1, excluded: 1 + successors })
    // Members notice a silent leader at different times, so the second in line may be a little ahead of the first.
    expect(takeover.candidates).toBeLessThanOrEqual(ending === 'kill' ? 1 : 2)
  },
)

it('the pings of a running stage make the leader walk no list of members', () => {
  const { cluster, leader } = running(100, 60_000)
  cluster.run(cluster.now + 10_000)
  const { members, plan } = cluster.statusOf(leader)
  const from = members.at(-1)?.peer === leader.member.peer ? members[0] : members.at(-1)
  let reads = 0
  for (const member of members) {
    const { peer } = member
    const count = (): string => {
      reads += 1
      return peer
    }
    Object.defineProperty(member, 'peer', { get: count })
  }
  const now = leader.clock.at(cluster.now)
  leader.core.step({ type: 'tick' }, now, 0.5)
  const readsOfWalk = reads

  const ping: Message = { type: 'ping', sentAt: 0, plan, sequence: 1, planMax: 1 }
  const input = { type: 'message', from: from?.peer ?? '', incarnation: '1', message: ping } as const
  reads = 0
  const outputs = leader.core.step(input, now, 0.5)

  expect(outputs).toMatchObject([{ type: 'send', message: { type: 'pong' } }])
  expect(readsOfWalk).toBeGreaterThan(100)
  expect(reads).toBeLessThan(10)
})

it('members read from packed heartbeats who is ready and who is silent', () => {
  const { show, cluster, leader } = running(40, 60_000)
  const others = show.others(leader)
  // They fall silent one after the other, so their times differ.
  for (const proc of others.slice(-12)) {
    cluster.crash(proc, 'power')
    cluster.run(cluster.now + 700)
  }
  cluster.run(cluster.now + 10_000)

  const digestOf = ({ host }: Proc) =>
    show.seen.findLast((one) => one.host === host && one.output.type === 'progress')?.output
  const [told, heard] = [leader, others[0] as Proc]
    .map(digestOf)
    .map((output) => (output?.type === 'progress' ? output.digest : null))
  expect(told?.ready.length).toBeGreaterThan(0)
  expect(told?.silent).toHaveLength(12)
  expect(heard).toMatchObject({ ready: told?.ready, waiting: told?.waiting, dead: told?.dead })
  for (const [at, { peer, forMs }] of (told?.silent ?? []).entries()) {
    expect(heard?.silent?.[at]?.peer).toBe(peer)
    expect(heard?.silent?.[at]?.forMs).toBeGreaterThanOrEqual(forMs)
    expect(heard?.silent?.[at]?.forMs).toBeLessThanOrEqual(forMs + barrierLimits.packedStepMaxMs)
  }
})

/** One barrier of 60 members with 15 MB of results, while they can't reach each other for `cutMs`, or for ever. */
function copiesOfLeader(cutMs: number | null) {
  const [count, allChars] = [60, 15_000_000]
  const show = new Rehearsal({ count, stageMs: () => 2000, chars: allChars / count, charsPerMs: BYTES_PER_MS })
  const leader = show.start(planOf({ submission: 'p', stages: 2, barrier: barrierSpec('majority'), agents: count }))
  const others = show.others(leader)
  const copies = { all: 0, underWay: 0, mostChars: 0 }
  show.cluster.watchers.push({
    booted: () => undefined,
    fed: (proc, input) => {
      if (
        proc === leader &&
        input.type === 'message' &&
        input.message.type === 'accept' &&
        input.message.sequence === 1
      )
        copies.underWay = Math.max(0, copies.underWay - 1)
    },
    carried: (proc, output) => {
      if (proc !== leader || output.type !== 'send' || !('decision' in output.message)) return
      copies.all += 1
      copies.underWay += 1
      copies.mostChars = Math.max(copies.mostChars, copies.underWay * allChars)
    },
  })
  if (cutMs === null) show.cut(others, others)
  else {
    show.separate(others, others, 'hold', 2000 + cutMs)
    show.until(10_000, () => copies.all > 0)
    show.cluster.run(show.cluster.now + cutMs)
    show.cluster.heal()
  }
  show.until(60_000, () => show.cluster.live().every(({ stage }) => stage?.sequence === 2))
  expect(show.exclusions()).toEqual([])
  return copies
}

it('a leader waits for members that need seconds to connect, instead of sending their copies itself', () => {
  expect(copiesOfLeader(3000).all).toBeLessThanOrEqual(6)
})

it('a leader that must send all copies itself sends a few at a time', () => {
  const { all, mostChars } = copiesOfLeader(null)

  expect(all).toBe(59)
  expect(mostChars).toBeLessThanOrEqual(barrierLimits.crowdDirectCharsMax)
})

it('twice the members send their leader no more pings in a second, from 256 on', { timeout: 240_000 }, () => {
  const rates = [256, 512].map((count) => {
    const { cluster } = running(count)
    cluster.run(cluster.now + 15_000)
    cluster.sent.clear()
    cluster.run(cluster.now + 10_000)
    return (cluster.sent.get('ping') ?? 0) / 10
  })

  for (const rate of rates) expect(rate / 256).toBeCloseTo(1, 1)
})
