/** Who may work while members are cut off or dead, on the virtual clock. LoadRule watches each story too. */

import { describe, expect, it } from 'vitest'
import type { BarrierSpec, Output, Policy, StageSpec } from '../../src/barrier/mod.ts'
import { barrierSpec, planOf } from '../barrier/plans.ts'
import { stopWith } from '../barrier/stops.ts'
import type { Proc } from './proc.ts'
import { Rehearsal, type RehearsalOptions } from './rehearsal.ts'

const MINUTE = 60_000
const DAY = 24 * 60 * MINUTE
const leased = { isLeased: true }

interface Setting extends Partial<RehearsalOptions> {
  readonly policy?: Policy
  readonly limits?: Partial<BarrierSpec>
  readonly stage?: Partial<StageSpec>
}

/** One stage, 2 s after its start. By default three members work for a day, and the barrier's timeout of a minute isn't written. */
class Story extends Rehearsal {
  readonly first: Proc
  readonly faultAt: number

  constructor({ policy = 'majority', limits = { untimed: true }, stage, count = 3, ...options }: Setting) {
    super({ count, stageMs: () => DAY, ...options })
    const spec = planOf({ submission: 'p', stages: 1, barrier: barrierSpec(policy, limits), agents: count })
    this.first = this.start({ ...spec, stages: spec.stages.map((one) => ({ ...one, ...stage })) })
    this.wait(2000)
    this.faultAt = this.cluster.now
  }

  wait(ms: number): void {
    this.cluster.run(this.cluster.now + ms)
  }

  on(host: string): Proc {
    return this.cluster.procs.findLast((proc) => proc.host === host) as Proc
  }

  cutOff(...some: Proc[]): void {
    const rest = this.cluster.live().filter((proc) => !some.includes(proc))
    this.separate(some, rest, 'drop', DAY)
  }

  last<T extends Output['type']>(type: T, { host }: Proc): Extract<Output, { type: T }> | undefined {
    const found = this.seen.findLast((one) => one.host === host && one.output.type === type)
    return found?.output as Extract<Output, { type: T }> | undefined
  }

  /** In ms after the fault, like `endMs`. */
  leaseEndMs(proc: Proc): number {
    return proc.clock.when(this.last('lease', proc)?.until ?? Number.NaN) - this.faultAt
  }

  /** When the plan ended for the first member. */
  endMs(): number {
    return (this.seen.find(({ output }) => output.type === 'plan_finished')?.at ?? Number.NaN) - this.faultAt
  }
}

function expectBetween(ms: number, from: number, to: number): void {
  expect(ms).toBeGreaterThanOrEqual(from)
  expect(ms).toBeLessThan(to)
}

describe.each(['a', 'b', 'c'])('member %s', (name) => {
  const stageMs = (host: string): number => (host === name ? DAY : 1000)

  it('has a lease for about 10 s after it is cut off, and the others wait for its end', () => {
    const story = new Story({ stage: leased, stageMs })
    story.cutOff(story.on(name))
    story.wait(20_000)

    const leaseEndMs = story.leaseEndMs(story.on(name))
    expectBetween(leaseEndMs, 8900, 11_100)
    expectBetween(story.endMs(), leaseEndMs, story.first.host === name ? 16_000 : 11_000)
    expect(story.exclusions()).toEqual([`${name} at 1: dead`])
  })

  it('is only replaced by a process on another host when its lease is over', () => {
    const story = new Story({ stage: leased, limits: { untimed: true, rejoinMs: MINUTE } })
    const former = story.on(name)
    story.cutOff(former)
    story.separate([former], [story.cluster.boot('spare', false, name)], 'drop', DAY)
    story.wait(20_000)

    const admitted = story.seen.find(({ output }) => output.type === 'members_changed')
    expectBetween((admitted?.at ?? Number.NaN) - story.faultAt, story.leaseEndMs(former), 17_000)
  })

  it('holds nobody up if it is killed', () => {
    const story = new Story({ stage: leased, stageMs })
    story.cluster.crash(story.on(name), 'kill')
    story.wait(1000)
    expectBetween(story.endMs(), 0, 200)
  })

  it('is cut off in its turn: the barrier waits for the common end', () => {
    const story = new Story({ stage: { loadMs: 30_000 }, stageMs, loadArmMs: () => 10 })
    story.cutOff(story.on(name))
    story.wait(MINUTE)
    expectBetween(story.endMs(), 28_000, 29_000)
  })

  it("is cut off while it arms, and gets the others' start when it returns", () => {
    const story = new Story({ loadArmMs: (host) => (host === name ? 2500 : 10) })
    story.cutOff(story.on(name))
    story.wait(15_000)
    story.cluster.heal()
    story.wait(5000)

    const starts = story.cluster
      .live()
      .map((proc) => proc.clock.when(story.last('start_load', proc)?.startAt ?? Number.NaN))
    expectBetween(Math.max(...starts) - Math.min(...starts), 0, 10)
  })
})

it('a minority with the leader gets no longer leases', () => {
  const story = new Story({ stage: leased, count: 5 })
  const minority = [story.first, ...story.others(story.first).slice(0, 1)]
  story.cutOff(...minority)
  story.wait(20_000)
  for (const proc of minority) expectBetween(story.leaseEndMs(proc), 8900, 11_100)
})

it('leased work stands still in an outage of the whole mesh, and completes afterwards', () => {
  const story = new Story({ stage: leased, stageMs: () => 20_000 })
  for (const proc of story.cluster.live()) story.cutOff(proc)
  story.wait(5 * MINUTE)
  for (const proc of story.cluster.live()) expectBetween(story.leaseEndMs(proc), 8900, 11_100)

  story.cluster.heal()
  story.wait(10_000)
  expect(story.endings()).toEqual({ a: 'completed', b: 'completed', c: 'completed' })
})

it.each([
  ['30 minutes', { untimed: true }, 30 * MINUTE],
  ['a written timeout', {}, MINUTE],
  ['rejoin', { rejoinMs: 3 * MINUTE }, 3 * MINUTE],
])('a member gives up without a lease after %s', (_, limits, ms) => {
  const story = new Story({ stage: leased, limits, count: 2 })
  story.cutOff(story.first)
  story.wait(ms + 15_000)
  expectBetween(story.endMs(), ms + 8000, ms + 15_000)
  expect(story.endings()).toEqual({ a: 'quorum_lost', b: 'quorum_lost' })
})

describe.each(['all_or_nothing', 'majority', 'best_effort'] as const)('one of two members under %s', (policy) => {
  it.each(['a', 'b'])('stops 3 s after an abort, and decides nothing: %s', (name) => {
    const story = new Story({ policy, count: 2 })
    const proc = story.on(name)
    story.cutOff(proc)
    story.cluster.abort(proc, 'enough')
    story.wait(10_000)

    expectBetween(story.endMs(), 3000, 3010)
    expect(story.last('plan_finished', proc)).toMatchObject({
      status: 'aborted',
      ending: stopWith('enough'),
      unilateral: true,
    })
    expect(story.last('decided', proc)?.decision.kind).toBe('start')
  })

  it.each(['kill', 'power'] as const)('only ends its load if the plan is known to be doomed: %s', (ending) => {
    const story = new Story({ areHostsApart: true, policy, count: 2 })
    story.cluster.crash(story.on('b'), ending)
    story.wait(19_000)
    expect(story.endings()).toEqual({})

    story.wait(ending === 'kill' ? 3000 : MINUTE)
    expect(story.endings()).toEqual(ending === 'kill' && policy !== 'best_effort' ? { a: 'quorum_lost' } : {})
  })
})
