/** How long a peer without a majority waits, and what it keeps, on the virtual clock. */

import { describe, expect, it } from 'vitest'
import type { Output, Policy } from '../../src/barrier/mod.ts'
import { barrierSpec, planOf } from '../barrier/plans.ts'
import { tellEnd } from './ends.ts'
import type { Proc } from './proc.ts'
import { Rehearsal } from './rehearsal.ts'

const HOUR = 3_600_000
const POLICIES = ['all_or_nothing', 'majority', 'best_effort'] as const

interface Setting {
  readonly policy: Policy
  readonly count?: number
  readonly victim?: 'leader' | 'follower'
  /** The survivor waits at the barrier, while the victim works. */
  readonly isWaiting?: boolean
}

/** One stage of an hour with editions, 3 s after its start. The barrier's timeout is two minutes, and it waits ten for a return. */
class Story extends Rehearsal {
  readonly victim: Proc
  readonly survivor: Proc
  #faultAt: number

  constructor({ policy, count = 2, victim = 'follower', isWaiting = true }: Setting) {
    let worker = ''
    super({ count, areHostsApart: true, stageMs: (host) => (isWaiting && host !== worker ? 1000 : HOUR) })
    this.keepEditions({ everyMs: 1000, hostsOf: () => this.cluster.hosts, stopMs: () => 20 })
    this.cluster.watchers.unshift({
      booted: () => undefined,
      fed: ({ host }, { type }) => {
        if (type !== 'armed' || worker !== '') return
        const leader = this.leader()
        worker = (victim === 'leader' ? leader : this.others(leader)[0])?.host ?? host
      },
      carried: () => undefined,
    })
    const barrier = barrierSpec(policy, {
      barrierTimeoutMs: 120_000,
      ...(policy !== 'all_or_nothing' && { rejoinMs: 600_000 }),
    })
    this.start(planOf({ submission: 'p', stages: 1, barrier, agents: count }))
    this.wait(3000)
    this.victim = this.cluster.procOn(worker) as Proc
    this.survivor = this.others(this.victim).at(-1) as Proc
    this.#faultAt = this.cluster.now
  }

  wait(ms: number): void {
    this.cluster.run(this.cluster.now + ms)
  }

  /** `toldMs`: when a launcher says so. */
  kill(proc: Proc, how: 'kill' | 'power', toldMs?: number): void {
    this.#faultAt = this.cluster.now
    this.cluster.crash(proc, how)
    if (toldMs !== undefined) tellEnd(this.cluster, proc, toldMs)
  }

  /** Lets the victim's firewall reject for this long. */
  reject(ms: number): void {
    this.separate([this.victim], [this.survivor], 'reject', ms)
    this.cluster.reject(this.victim)
    this.wait(ms)
    this.cluster.heal()
  }

  /** Returns the time from the last kill to the end of the survivor's plan. */
  untilEnd(): number {
    this.until(HOUR / 2, () => this.last('plan_finished') !== undefined)
    return this.cluster.now - this.#faultAt
  }

  last<T extends Output['type']>(type: T): Extract<Output, { type: T }> | undefined {
    const found = this.seen.findLast((one) => one.host === this.survivor.host && one.output.type === type)
    return found?.output as Extract<Output, { type: T }> | undefined
  }
}

function expectBetween(ms: number, from: number, to: number): void {
  expect(ms).toBeGreaterThanOrEqual(from)
  expect(ms).toBeLessThan(to)
}

describe.each(POLICIES)('under %s', (policy) => {
  const end = policy === 'best_effort' ? { status: 'completed', unilateral: true } : { status: 'quorum_lost' }

  describe.each(['leader', 'follower'] as const)('without the %s of two, the other', (victim) => {
    it.each([
      ['refusals alone', 'kill', undefined, 20_000],
      ["the launcher's word", 'kill', 100, 1000],
      ["the launcher's word, while the connection looks open", 'power', 100, 1000],
      ['a proof that comes late', 'power', 45_000, 45_000],
    ] as const)('stops waiting after %s', (_, how, toldMs, dueMs) => {
      const story = new Story({ policy, victim })
      story.kill(story.victim, how, toldMs)
      expectBetween(story.untilEnd(), dueMs, dueMs + 1500)
      expect(story.last('plan_finished')).toMatchObject(end)
    })

    it('waits for a host that is only silent', () => {
      const story = new Story({ policy, victim })
      story.kill(story.victim, 'power')
      expect(story.untilEnd()).toBeGreaterThan(policy === 'all_or_nothing' ? 115_000 : 600_000)
    })

    it('finds it again behind a firewall that rejects again and again', () => {
      const story = new Story({ policy, victim, isWaiting: false })
      for (let round = 0; round < 4; round += 1) {
        story.reject(10_000)
        story.wait(2500)
      }
      expect(story.endings()).toEqual({})
      expect(story.cluster.statusOf(story.survivor).leaderless).toBeNull()
    })
  })

  it('two of four stop waiting for the other two', () => {
    const story = new Story({ policy, count: 4 })
    const other = story.others(story.victim)[0] as Proc
    for (const proc of [story.victim, other]) story.kill(proc, 'kill', 100)
    expect(story.untilEnd()).toBeLessThan(2500)
    expect(story.last('plan_finished')).toMatchObject(end)
  })

  it('a stage that still runs ends at once, unless its member may go on alone', () => {
    const story = new Story({ policy, isWaiting: false })
    story.kill(story.victim, 'kill', 100)
    story.wait(1500)
    expect(story.endings()).toEqual(policy === 'best_effort' ? {} : { [story.survivor.host]: 'quorum_lost' })
  })
})

it('a member that goes on alone has the newest edition of the lost one, and knows that it ended with it', () => {
  const story = new Story({ policy: 'best_effort' })
  story.kill(story.victim, 'kill', 100)
  story.untilEnd()

  const { peer } = story.victim.member
  const decision = story.last('decided')?.decision
  expect(decision).toMatchObject({ reports: expect.arrayContaining([expect.objectContaining({ peer, serial: 2 })]) })
  expect(decision).toHaveProperty('excluded', [
    { peer, name: peer, reason: 'dead', hasEnded: true, heardForMs: expect.any(Number) },
  ])
})

it('a member that goes on alone after refusals does not say that the other one has ended', () => {
  const story = new Story({ policy: 'best_effort' })
  story.kill(story.victim, 'kill')
  story.untilEnd()

  const { peer } = story.victim.member
  expect(story.last('decided')?.decision).toHaveProperty('excluded', [{ peer, name: peer, reason: 'unreachable' }])
})

it('says that connections are refused, and how long that may go on', () => {
  const story = new Story({ policy: 'majority' })
  story.kill(story.victim, 'kill')
  story.wait(5000)
  expect(story.cluster.statusOf(story.survivor).leaderless).toMatchObject({
    missing: [{ name: story.victim.host, reason: 'refusing connections' }],
    givesUpInMs: expect.closeTo(15_000, -2),
  })
})

it('a refusal that no firewall can cause is proof at once', () => {
  const story = new Story({ policy: 'majority' })
  story.kill(story.victim, 'kill')
  story.wait(3000)
  story.cluster.arrive(story.survivor, { type: 'unreachable', peer: story.victim.member.peer, isProven: true })
  expect(story.untilEnd()).toBeLessThan(3100)
})

it('a silence between refusals begins the count again', () => {
  const story = new Story({ policy: 'majority' })
  const { victim, survivor, cluster } = story
  story.reject(10_000)
  story.separate([victim], [survivor], 'drop', 25_000)
  story.wait(15_000)
  cluster.reject(victim)
  cluster.arrive(survivor, { type: 'unreachable', peer: victim.member.peer })
  story.wait(10_000)
  expect(story.endings()).toEqual({})
})

it("the launcher's word holds if it overtakes the last message of the process", () => {
  const story = new Story({ policy: 'majority' })
  const { peer, incarnation } = story.victim.member
  story.kill(story.victim, 'power', 0)
  story.wait(100)
  story.cluster.arrive(story.survivor, {
    type: 'message',
    from: peer,
    incarnation,
    message: { type: 'query', nonce: 1 },
  })
  expect(story.untilEnd()).toBeLessThan(1500)
})

it("a member doesn't go on alone after the other one has stopped alone", () => {
  const story = new Story({ policy: 'best_effort' })
  const { victim, survivor, cluster } = story
  story.separate([victim], [survivor], 'drop', 4000)
  cluster.abort(victim, 'enough')
  story.until(HOUR, () => victim.host in story.endings())
  cluster.heal()
  story.untilEnd()
  expect(story.last('plan_finished')).toMatchObject({ status: 'quorum_lost', unilateral: false })
})

it('a member that was suspended tells the other one when', () => {
  const story = new Story({ policy: 'majority', victim: 'leader' })
  story.cluster.pause(story.victim)
  story.wait(4500)
  story.cluster.resume(story.victim)
  story.wait(100)

  const [other] = story.cluster.statusOf(story.survivor).peers
  expectBetween(other?.pause?.fromMs ?? 0, 3500, 4700)
  expectBetween(other?.pause?.untilMs ?? -1, 0, 101)
})
