/** The default barrier waits a minute for a silent member: when it does, and what ends the wait sooner. */

import { describe, expect, it } from 'vitest'
import { type BarrierSpec, type Decision, describeEnding, type Policy } from '../../src/barrier/mod.ts'
import { barrierSpec, planOf } from '../barrier/plans.ts'
import { Prng } from './prng.ts'
import type { Proc } from './proc.ts'
import { Rehearsal, type RehearsalOptions } from './rehearsal.ts'

const MINUTE = 60_000
const DEFAULTS = { lostAfterMs: MINUTE, barrierTimeoutMs: 2 * MINUTE, timeoutRule: 'unless_working' } as const
const seeds = Array.from({ length: 40 }, (_, index) => index + 1)

interface Options extends Partial<RehearsalOptions> {
  readonly policy?: Policy
  readonly barrier?: Partial<BarrierSpec>
  readonly stages?: number
}

/** A running plan, by default of five members and one stage of ten minutes. */
class Story extends Rehearsal {
  constructor({ policy = 'all_or_nothing', barrier, stages = 1, ...options }: Options = {}) {
    super({ count: 5, stageMs: () => 10 * MINUTE, ...options })
    const spec = barrierSpec(policy, { ...DEFAULTS, ...barrier })
    this.start(planOf({ submission: 'p', stages, barrier: spec, agents: options.count ?? 5 }))
  }

  get follower(): Proc {
    return this.others(this.leader()).at(-1) as Proc
  }

  wait(ms: number): void {
    this.cluster.run(this.cluster.now + ms)
  }

  isolate(proc: Proc, lastsMs: number): void {
    this.separate([proc], this.others(proc), 'drop', lastsMs)
  }

  outage(proc: Proc, ms: number): void {
    this.isolate(proc, ms)
    this.wait(ms)
    this.cluster.heal()
  }

  decisions(): Exclude<Decision, { kind: 'start' }>[] {
    const all = this.seen.flatMap(({ output }) => (output.type === 'decided' ? output.decision : []))
    return [...new Map(all.map((one) => [one.sequence, one])).values()].filter((one) => one.kind !== 'start')
  }

  /** Returns how long it took, and the reason. */
  untilAborted(): { readonly afterMs: number; readonly reason: string } {
    const from = this.cluster.now
    const abort = () => this.decisions().find((one) => one.kind === 'abort')
    this.until(5 * MINUTE, () => abort() !== undefined)
    return { afterMs: this.cluster.now - from, reason: describeEnding(abort()?.ending ?? null) }
  }

  expectAllComplete(about = ''): void {
    this.until(15 * MINUTE, () => this.cluster.hosts.every((host) => this.endings()[host] !== undefined))
    expect(new Set(Object.values(this.endings())), about).toEqual(new Set(['completed']))
    expect(this.exclusions(), about).toEqual([])
  }

  startsOf(sequence: number): number[] {
    return this.seen.flatMap(({ host, output }) => {
      if (output.type !== 'start_load' || output.sequence !== sequence) return []
      return this.cluster.procOn(host)?.clock.when(output.startAt) ?? []
    })
  }
}

describe.each(['all_or_nothing', 'best_effort'] as const)('%s', (policy) => {
  it('loses nobody in an outage of up to 50 s, whoever has it and whenever', () => {
    for (const seed of seeds) {
      const prng = new Prng(seed)
      const count = prng.pick([2, 3, 5])
      const story = new Story({ policy, seed, count, stages: 4, stageMs: () => prng.between(1000, 7000) })
      story.wait(prng.between(0, 4000))
      story.outage(prng.chance(0.5) ? story.leader() : story.follower, prng.between(1000, 50_000))
      story.expectAllComplete(`seed ${seed}`)
    }
  })
})

it.each(['leader', 'follower'] as const)(
  'gives up a minute after the last sign of life of a %s without power',
  (role) => {
    const story = new Story()
    story.wait(5000)
    const victim = role === 'leader' ? story.leader() : story.follower
    story.cluster.crash(victim, 'power')

    const { afterMs, reason } = story.untilAborted()
    expect(reason).toBe(`all_or_nothing: ${victim.host} was lost (no answer for 60 s)`)
    expect(afterMs).toBeGreaterThan(MINUTE - 1100)
    expect(afterMs).toBeLessThan(MINUTE + 1500)
  },
)

it('a new leader continues the count', () => {
  const story = new Story()
  story.wait(5000)
  story.cluster.crash(story.follower, 'power')
  story.wait(30_000)
  const first = story.leader()
  story.outage(first, 6000)
  story.wait(3000)
  expect(story.leader()).not.toBe(first)

  const { afterMs } = story.untilAborted()
  expect(39_000 + afterMs).toBeGreaterThan(MINUTE - 1100)
  expect(39_000 + afterMs).toBeLessThan(MINUTE + 1500)
})

it('waits a whole minute for the last member after the network has failed for everybody', () => {
  const story = new Story()
  const last = story.follower
  story.separate(story.cluster.live(), story.cluster.live(), 'drop', 90_000)
  story.wait(90_000)
  story.cluster.heal()
  story.outage(last, 45_000)
  story.expectAllComplete()
})

it('acts at once on a killed member', () => {
  const story = new Story()
  const victim = story.follower
  story.cluster.crash(victim, 'kill')

  const { afterMs, reason } = story.untilAborted()
  expect(reason).toBe(`all_or_nothing: ${victim.host} was lost (its process ended)`)
  expect(afterMs).toBeLessThan(500)
})

it("ends the wait when a launcher has seen the silent member's process end", () => {
  const story = new Story()
  const victim = story.follower
  story.cluster.crash(victim, 'power')
  story.wait(10_000)
  story.cluster.arrive(story.leader(), { type: 'evidence', ...victim.member, evidence: { kind: 'gone' } })

  const { afterMs, reason } = story.untilAborted()
  expect(reason).toContain('its process ended')
  expect(afterMs).toBeLessThan(1500)
})

it('keeps a written timeout, although the late member is silent', () => {
  const barrier = { barrierTimeoutMs: 10_000, timeoutRule: 'always' } as const
  const story = new Story({ barrier, stageMs: () => 5000 })
  story.isolate(story.follower, MINUTE)

  const { afterMs, reason } = story.untilAborted()
  expect(reason).toContain('agent_barrier_timeout (10 s) passed')
  expect(afterMs).toBeLessThan(16_000)
})

it("doesn't wait under majority, whose leases depend on the heartbeats", () => {
  const story = new Story({ policy: 'majority', stageMs: () => 2000 })
  story.cluster.crash(story.follower, 'power')
  story.until(6500, () => story.exclusions().length > 0)
})

it('holds a barrier for a member that is ready, but silent', () => {
  let slow = ''
  const story = new Story({ stages: 3, stageMs: (host, sequence) => (sequence === 2 && host === slow ? 10_000 : 1000) })
  slow = story.leader().host
  story.wait(3000)
  story.isolate(story.follower, 30_000)
  story.wait(30_000)
  expect(story.decisions()).toHaveLength(1)

  story.cluster.heal()
  story.expectAllComplete()
})

it('releases the last barrier without waiting for a member that is ready, and stays until that member knows', () => {
  let slow = ''
  const story = new Story({ stages: 2, stageMs: (host, sequence) => (sequence === 2 && host === slow ? 10_000 : 1000) })
  const [leader, silent] = [story.leader(), story.follower]
  slow = leader.host
  story.wait(3000)
  story.isolate(silent, 45_000)
  story.until(10_000, () => story.decisions().length === 2)
  story.wait(100)
  for (const proc of story.others(silent)) story.cluster.arrive(proc, { type: 'leave', isPatient: true })

  story.wait(35_000)
  expect(story.cluster.live()).toEqual(story.cluster.procs.filter((one) => one === leader || one === silent))
  story.cluster.heal()
  story.expectAllComplete()
  story.until(2000, () => leader.state === 'gone')
})

it.each(['silent', 'deaf'])('holds the common start for a member that is armed, but has just become %s', (how) => {
  let slow = ''
  const story = new Story({ stages: 2, stageMs: () => 1000, loadArmMs: (host) => (host === slow ? 5000 : 10) })
  slow = story.leader().host
  story.until(10_000, () => story.decisions().length === 1)
  story.wait(4500)
  if (how === 'silent') story.isolate(story.follower, 20_000)
  else story.cut(story.others(story.follower), [story.follower])
  story.wait(20_000)
  story.cluster.heal()
  const healedAt = story.cluster.now
  story.expectAllComplete()

  const starts = story.startsOf(2)
  expect(starts).toHaveLength(5)
  expect(Math.min(...starts)).toBeGreaterThan(healedAt)
  expect(Math.max(...starts) - Math.min(...starts)).toBeLessThan(5)
})

it('announces the common start early enough on links that have just become slow', () => {
  const story = new Story({ stages: 2, stageMs: () => 1000, loadArmMs: () => 5000 })
  story.until(10_000, () => story.decisions().length === 1)
  story.wait(1000)
  Object.assign(story.cluster.network.weather, { delayMinMs: 600, delayMaxMs: 700 })
  story.expectAllComplete()

  const told = story.seen.filter(({ output }) => output.type === 'start_load' && output.sequence === 2)
  expect(told).toHaveLength(5)
  const starts = story.startsOf(2)
  expect(Math.max(...told.map(({ at }) => at))).toBeLessThan(Math.min(...starts))
  // The delays differ by up to 100 ms, and so may the clocks' offsets.
  expect(Math.max(...starts) - Math.min(...starts)).toBeLessThan(100)
})

it("a member that is cut off doesn't give up while the others wait for it", () => {
  const story = new Story({ barrier: { lostAfterMs: 5 * MINUTE }, stageMs: () => 5000 })
  story.outage(story.follower, 4 * MINUTE)
  story.expectAllComplete()
})

it('lists each silence of over 5 s, also those that a former leader has seen', () => {
  const story = new Story({ stageMs: () => 3 * MINUTE })
  const leader = story.leader()
  const [first, second] = story.others(leader) as [Proc, Proc]
  const outages = [
    [first, 2000],
    [first, 12_000],
    [second, 8000],
    [leader, 20_000],
  ] as const
  for (const [proc, ms] of outages) {
    story.wait(10_000)
    story.outage(proc, ms)
  }
  story.expectAllComplete()

  // A member hears no digest of its own silence. Its report tells of that one.
  const { silences = [], leader: releaser } = story.decisions()[0] ?? {}
  const long = outages.filter(([{ host }, ms]) => ms > 5000 && host !== releaser)
  expect(silences.map(({ name }) => name)).toEqual(long.map(([{ host }]) => host))
  for (const [at, [, ms]] of long.entries()) {
    const { from = 0, until = 0 } = silences[at] ?? {}
    expect(until - from).toBeGreaterThan(ms - 1000)
    expect(until - from).toBeLessThan(ms + 4000)
  }
})

it('tells the members who is silent, and how much longer the barrier waits', () => {
  const story = new Story()
  const silent = story.follower
  story.isolate(silent, MINUTE)
  story.wait(20_000)

  const digests = story.seen.flatMap(({ output }) => (output.type === 'progress' ? output.digest : []))
  const [{ peer = '', forMs = 0, lostInMs = 0 } = {}] = digests.at(-1)?.silent ?? []
  expect(peer).toBe(silent.member.peer)
  expect(Math.abs(forMs - 20_000)).toBeLessThan(1500)
  expect(Math.abs(forMs + lostInMs - MINUTE)).toBeLessThan(5)
})
