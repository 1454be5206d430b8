/** A member that has accepted the start, and is cut off before it hears that the start is decided. The others begin, and wait for it. */

import { expect, it } from 'vitest'
import type { BarrierSpec, Output, Policy } from '../../src/barrier/mod.ts'
import { barrierSpec, planOf } from '../barrier/plans.ts'
import { tellEnd } from './ends.ts'
import type { Proc } from './proc.ts'
import { Rehearsal } from './rehearsal.ts'

const MINUTE = 60_000
const DEFAULTS = { lostAfterMs: MINUTE, barrierTimeoutMs: 2 * MINUTE, timeoutRule: 'unless_working' } as const
const REJOIN = { rejoinMs: 10 * MINUTE }

class Story extends Rehearsal {
  readonly victim: Proc

  /** Ends when the start is decided. The victim hears nothing after its accept, and now nobody hears it. */
  constructor(count: number, policy: Policy, changes: Partial<BarrierSpec> = {}) {
    super({ count, stageMs: () => 2000 })
    const barrier = barrierSpec(policy, { ...DEFAULTS, ...changes })
    this.submit(planOf({ submission: 'p', stages: 2, barrier, agents: count }))
    const victim = this.others(this.leader()).at(-1) as Proc
    this.victim = victim
    this.cluster.watchers.push({
      booted: () => undefined,
      fed: () => undefined,
      carried: (proc, output) => {
        const isAccept = output.type === 'send' && output.message.type === 'accept'
        if (proc === victim && isAccept && this.hostsWith('decided').length === 0)
          this.cut(this.others(victim), [victim])
      },
    })

    this.until(5000, () => this.hostsWith('decided').length > 0)
    this.separate([victim], this.others(victim), 'drop', 20 * MINUTE)
  }

  hostsWith(type: Output['type']): string[] {
    return this.seen.flatMap(({ host, output }) => (output.type === type ? host : []))
  }

  /** Returns how long it took until the victim gave the plan up. */
  untilWithdrawn(): number {
    const from = this.cluster.now
    this.until(20 * MINUTE, () => this.hostsWith('plan_withdrawn').includes(this.victim.host))
    return this.cluster.now - from
  }
}

it.each([
  ['all_or_nothing', 2, 55_000, {}],
  ['all_or_nothing', 3, 55_000, {}],
  ['all_or_nothing', 5, 55_000, { timeoutRule: 'always' }],
  ['best_effort', 3, 55_000, {}],
  ['majority', 3, 9 * MINUTE, REJOIN],
] as const)('under %s with %i members, it stays in the plan for %i ms', (policy, count, outageMs, changes) => {
  const story = new Story(count, policy, changes)
  story.cluster.run(story.cluster.now + outageMs)
  expect(story.hostsWith('decided')).not.toContain(story.victim.host)

  story.cluster.heal()
  story.until(MINUTE, () => Object.keys(story.endings()).length === count)
  expect(new Set(Object.values(story.endings()))).toEqual(new Set(['completed']))
  expect(story.exclusions()).toEqual([])
})

it.each([
  ['all_or_nothing', MINUTE],
  ['majority', 30_000],
] as const)('under %s, it is free again after %i ms', (policy, ms) => {
  const waitedMs = new Story(3, policy).untilWithdrawn()
  expect(waitedMs).toBeGreaterThan(ms - 1000)
  expect(waitedMs).toBeLessThan(ms + 5000)
})

it("doesn't wait for members that have provably ended, even with rejoin", () => {
  const story = new Story(3, 'majority', REJOIN)
  for (const proc of story.others(story.victim)) {
    story.cluster.crash(proc, 'power')
    tellEnd(story.cluster, proc, 100)
  }
  expect(story.untilWithdrawn()).toBeLessThan(5000)
})

it.each(['leader', 'follower'] as const)('loses nobody if the %s is cut off at any step of the start', (role) => {
  const begun = new Set<boolean>()
  for (const count of [2, 3, 5]) {
    for (let afterMs = 0; afterMs < 4; afterMs += 0.25) {
      const show = new Rehearsal({ count })
      show.submit(
        planOf({ submission: 'p', stages: 2, barrier: barrierSpec('all_or_nothing', DEFAULTS), agents: count }),
      )
      const victim = role === 'leader' ? show.leader() : (show.others(show.leader()).at(-1) as Proc)
      show.cluster.run(show.cluster.now + afterMs)
      show.separate([victim], show.others(victim), 'drop', 50_000)
      show.cluster.run(show.cluster.now + 50_000)
      show.cluster.heal()
      show.cluster.run(show.cluster.now + 15_000)

      // If the outage came too early, the plan is refused, and nobody has done anything.
      const hasBegun = show.seen.some(({ output }) => output.type === 'run_stage')
      const endings = Array.from({ length: hasBegun ? count : 0 }, () => 'completed')
      expect.soft(Object.values(show.endings()), `${count} members, after ${afterMs} ms`).toEqual(endings)
      begun.add(hasBegun)
    }
  }
  expect(begun.size).toBe(2)
})
