/** Work that takes minutes, on the virtual clock: which limits end a wait, and how loads start together after a long arming. */

import { describe, expect, it } from 'vitest'
import type { BarrierSpec, Policy } from '../../src/barrier/mod.ts'
import { barrierSpec, planOf } from '../barrier/plans.ts'
import { Prng } from './prng.ts'
import type { Proc } from './proc.ts'
import { Rehearsal, type RehearsalOptions } from './rehearsal.ts'

const MINUTE = 60_000
const policies: readonly Policy[] = ['all_or_nothing', 'majority', 'best_effort']
const unlessWorking = { timeoutRule: 'unless_working', graceRule: 'unless_working' } as const
const allCompleted = { a: 'completed', b: 'completed', c: 'completed' }

/** A running plan, by default of three members and one stage, with a timeout of a minute and a grace of 10 s. */
class Story extends Rehearsal {
  readonly beganAt: number

  constructor(policy: Policy, limits: Partial<BarrierSpec>, options: Partial<RehearsalOptions>, stages = 1) {
    super({ count: 3, ...options })
    this.start(planOf({ submission: 'p', stages, barrier: barrierSpec(policy, limits), agents: options.count ?? 3 }))
    this.beganAt = this.cluster.now
  }

  wait(ms: number): void {
    this.cluster.run(this.cluster.now + ms)
  }

  on(host: string): Proc {
    return this.cluster.procs.findLast((proc) => proc.host === host) as Proc
  }

  outage(ms: number): void {
    this.separate(this.cluster.live(), this.cluster.live(), 'drop', ms)
    this.wait(ms)
    this.cluster.heal()
  }

  /** When each host was told to start that load, in ms of true time since the plan began. */
  starts(sequence = 1): Record<string, number> {
    const starts: Record<string, number> = {}
    for (const { host, output } of this.seen) {
      if (output.type !== 'start_load' || output.sequence !== sequence) continue
      starts[host] = this.on(host).clock.when(output.startAt) - this.beganAt
    }
    return starts
  }

  expectCommonStart(hosts: readonly string[], from: number, to: number, sequence = 1): void {
    const times = hosts.map((host) => this.starts(sequence)[host] ?? Number.NaN)
    expect(Math.min(...times)).toBeGreaterThan(from)
    expect(Math.max(...times)).toBeLessThan(to)
    expect(Math.max(...times) - Math.min(...times)).toBeLessThan(5)
  }
}

/** One host needs five minutes, and the others a second. */
const slow = (name: string) => (host: string) => (host === name ? 5 * MINUTE : 1000)

describe.each(policies)('%s', (policy) => {
  it.each(['a', 'b', 'c'])('waits for a member that shows work: %s', (name) => {
    const story = new Story(policy, unlessWorking, { stageMs: slow(name), showsWorkMs: slow(name) })
    story.wait(5 * MINUTE - 1000)
    expect(story.endings()).toEqual({})
    story.wait(3000)
    expect(story.endings()).toEqual(allCompleted)
  })

  it("counts its limit from a member's last work", () => {
    const story = new Story(policy, unlessWorking, { stageMs: slow('c'), showsWorkMs: () => 2 * MINUTE })
    story.wait(2 * MINUTE + (policy === 'majority' ? 10_000 : MINUTE) - 2000)
    expect(story.endings()).toEqual({})
    story.wait(5000)
    expect(story.endings().a).toBe(policy === 'all_or_nothing' ? 'aborted' : 'completed')
  })

  it('applies a written timeout to a member that works, without the grace', () => {
    const story = new Story(policy, { graceRule: 'never' }, { stageMs: slow('c'), showsWorkMs: slow('c') })
    story.wait(MINUTE)
    expect(story.endings()).toEqual({})
    story.wait(3000)
    expect(story.endings().a).toBe(policy === 'all_or_nothing' ? 'aborted' : 'completed')
  })

  it.each([{ untimed: true }, unlessWorking])('survives an outage late in a long wait: %j', (limits) => {
    const story = new Story(policy, limits, { stageMs: slow('c'), showsWorkMs: slow('c') })
    story.wait(3 * MINUTE)
    story.outage(30_000)
    story.wait(2 * MINUTE)
    expect(story.endings()).toEqual(allCompleted)
    expect(story.exclusions()).toEqual([])
  })

  it('starts the loads together when the last member is armed, also after an outage', () => {
    const story = new Story(policy, {}, { loadArmMs: slow('c') })
    story.wait(3 * MINUTE)
    story.outage(30_000)
    story.wait(2 * MINUTE)
    story.expectCommonStart(['a', 'b', 'c'], 5 * MINUTE, 5 * MINUTE + 200)
    expect(story.endings()).toEqual(allCompleted)
  })

  it('ends the wait for a start if the majority stays away', () => {
    const story = new Story(policy, {}, { loadArmMs: slow('c') })
    story.wait(5000)
    story.cluster.crash(story.on('b'), 'power')
    story.cluster.crash(story.on('c'), 'power')
    story.wait(3 * MINUTE)
    expect(Object.keys(story.starts())).toEqual(policy === 'best_effort' ? ['a'] : [])
    expect(story.endings()).toEqual({ a: policy === 'best_effort' ? 'completed' : 'quorum_lost' })
  })
})

it('hears of work before the grace ends, however rare the heartbeats are', () => {
  const limits = { ...unlessWorking, heartbeatIntervalMs: 30_000 }
  const story = new Story('majority', limits, { stageMs: slow('c'), showsWorkMs: slow('c') }, 2)
  story.wait(11 * MINUTE)
  expect(story.endings()).toEqual(allCompleted)
})

it('starts no load if the loss of an arming member aborts the plan', () => {
  const story = new Story('all_or_nothing', {}, { loadArmMs: slow('c') })
  story.wait(5000)
  story.cluster.crash(story.on('c'), 'kill')
  story.wait(5000)
  expect(story.endings()).toEqual({ a: 'aborted', b: 'aborted' })
  expect(story.starts()).toEqual({})
})

it("doesn't hold a load for a member that best_effort has left behind", () => {
  const story = new Story('best_effort', {}, { stageMs: slow('c'), loadArmMs: () => 0 }, 2)
  story.wait(11 * MINUTE)
  story.expectCommonStart(['a', 'b'], MINUTE, MINUTE + 3000, 2)
  expect(story.endings()).toEqual(allCompleted)
})

it.each([
  ['before', 10_000],
  ['after', 40_000],
])('tells the common start to a process that is admitted %s it', (_, afterMs) => {
  const loadArmMs = (host: string) => (host === 'b' ? 30_000 : 1000)
  const story = new Story('majority', { rejoinMs: MINUTE }, { loadArmMs, stageMs: () => MINUTE })
  story.cluster.crash(story.on('c'), 'kill')
  story.wait(afterMs)
  story.cluster.boot('c')
  story.wait(2 * MINUTE)
  story.expectCommonStart(['a', 'b', 'c'], 30_000, 30_200)
})

it('keeps one start if the leader dies while it announces it', () => {
  for (let seed = 1; seed <= 40; seed++) {
    const prng = new Prng(seed)
    const story = new Story('majority', {}, { count: 5, seed, loadArmMs: () => 5000, stageMs: () => 10_000 })
    const leader = story.leader()
    const told = prng.pick(story.others(leader))
    story.wait(4900)
    story.cut([leader], story.others(told))
    story.until(1000, () => told.host in story.starts())
    story.cluster.crash(leader, prng.pick(['kill', 'power'] as const))
    story.wait(30_000)
    const survivors = story.cluster.live().map(({ host }) => host)
    story.expectCommonStart(survivors, 5000, 5200)
  }
})

it('starts every load after all survivors are armed, whoever dies and whatever messages are lost', () => {
  for (let seed = 1; seed <= 60; seed++) {
    const prng = new Prng(seed)
    const armMs = new Map([...'abcde'].map((host) => [host, prng.between(0, 20_000)]))
    const loadArmMs = (host: string) => armMs.get(host) ?? 0
    const story = new Story('majority', { untimed: true }, { count: 5, seed, loadArmMs })
    Object.assign(story.cluster.network.weather, { loss: 0.03, duplication: 0.1, reordering: 0.1, reorderMs: 300 })
    story.wait(prng.between(0, 20_000))
    story.cluster.crash(prng.pick(story.cluster.live()), prng.pick(['kill', 'power'] as const))
    story.wait(MINUTE)

    const survivors = story.cluster.live().map(({ host }) => host)
    for (const host of survivors) {
      expect(story.starts()[host], `seed ${seed}`).toBeGreaterThan(Math.max(...survivors.map(loadArmMs)))
      expect(story.endings()[host], `seed ${seed}`).toBe('completed')
    }
  }
})

it('keeps the start if all members are replaced before any successor is armed', () => {
  const story = new Story('majority', { rejoinMs: MINUTE }, { loadArmMs: () => 30_000, stageMs: () => 2 * MINUTE })
  story.wait(40_000)
  for (const host of 'abc') {
    story.cluster.crash(story.on(host), 'kill')
    const successor = story.cluster.boot(host)
    story.until(10_000, () => successor.stage !== null)
  }
  story.wait(MINUTE)
  expect(story.seen.filter(({ output }) => output.type === 'start_load')).toHaveLength(6)
  story.expectCommonStart(['a', 'b', 'c'], 30_000, 30_200)
})
