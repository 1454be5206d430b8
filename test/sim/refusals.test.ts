/** A refused connection is no death: what a majority does with a member whose host refuses, on the virtual clock. */

import { describe, expect, it } from 'vitest'
import type { AbortDecision, Policy, ReleaseDecision } from '../../src/barrier/mod.ts'
import { barrierSpec, planOf } from '../barrier/plans.ts'
import { tellEnd } from './ends.ts'
import type { Proc } from './proc.ts'
import { Rehearsal } from './rehearsal.ts'
import type { Witnesses } from './witnesses.ts'

interface Setting {
  readonly policy?: Policy
  readonly count?: number
  readonly victim?: 'leader' | 'follower'
  /** The others have finished, and the victim needs a lease for its work. */
  readonly isLeased?: boolean
}

/** Two stages of 30 s on hosts that don't see each other's processes, 3 s after the start. */
class Story extends Rehearsal {
  readonly victim: Proc
  readonly faultAt: number
  readonly witnesses: Witnesses

  constructor({ policy = 'all_or_nothing', count = 3, victim = 'follower', isLeased = false }: Setting) {
    let worker = ''
    super({ count, areHostsApart: true, stageMs: (host) => (isLeased && host !== worker ? 1000 : 30_000) })
    this.witnesses = this.keepEditions({ everyMs: 1000, hostsOf: () => this.cluster.hosts, stopMs: () => 20 })
    const choose = (): Proc => (victim === 'leader' ? this.leader() : (this.others(this.leader())[0] as Proc))
    this.cluster.watchers.unshift({
      booted: () => undefined,
      fed: (_, { type }) => {
        if (type === 'armed' && worker === '') worker = choose().host
      },
      carried: () => undefined,
    })

    const barrier = barrierSpec(policy, {
      barrierTimeoutMs: 120_000,
      stragglerGraceMs: 120_000,
      ...(policy === 'all_or_nothing' && { lostAfterMs: 60_000 }),
    })
    const spec = planOf({ submission: 'p', stages: 2, barrier, agents: count })
    this.start({ ...spec, stages: spec.stages.map((stage) => ({ ...stage, ...(isLeased && { isLeased }) })) })
    this.cluster.run(this.cluster.now + 3000)
    this.victim = this.cluster.procOn(worker) as Proc
    this.faultAt = this.cluster.now
  }

  reject(ms: number): void {
    this.separate([this.victim], this.others(this.victim), 'reject', ms)
    this.cluster.reject(this.victim)
    this.cluster.after(ms, () => this.cluster.heal())
  }

  /** Returns the decision of the first barrier, and how long after the fault it came. */
  untilDecided(): { decision: ReleaseDecision | AbortDecision; afterMs: number } {
    const find = () =>
      this.seen.flatMap(({ at, output }) =>
        output.type === 'decided' && output.decision.kind !== 'start'
          ? { decision: output.decision, afterMs: at - this.faultAt }
          : [],
      )[0]
    this.until(200_000, () => find() !== undefined)
    return find() ?? expect.fail('no decision')
  }
}

describe.each(['leader', 'follower'] as const)('under all_or_nothing, the %s', (victim) => {
  it.each([2, 3, 4, 5])('of %i is not lost if its firewall rejects for 10 s', (count) => {
    const story = new Story({ count, victim })
    story.reject(10_000)
    story.until(200_000, () => Object.keys(story.endings()).length === count)
    expect(Object.values(story.endings())).toEqual(Array(count).fill('completed'))
  })

  it('is lost after 20 s of refusals, and may still be working', () => {
    const story = new Story({ victim })
    story.cluster.crash(story.victim, 'kill')
    const { decision, afterMs } = story.untilDecided()

    const { peer } = story.victim.member
    expect(afterMs).toBeGreaterThan(20_000)
    expect(afterMs).toBeLessThan(23_000)
    expect(decision).toMatchObject({
      excluded: [{ peer, isRefusing: true, isSilent: true }],
      unreported: [{ peer, state: 'unknown' }],
    })
    expect(decision.excluded[0]?.hasEnded).toBeUndefined()
  })

  it.each([0, 300, 5500])('is lost as soon as a launcher has seen its end after %i ms', (toldMs) => {
    const story = new Story({ victim })
    story.cluster.crash(story.victim, 'kill')
    tellEnd(story.cluster, story.victim, toldMs)

    const { decision, afterMs } = story.untilDecided()
    expect(decision).toMatchObject({ kind: 'abort', excluded: [{ hasEnded: true }] })
    expect(afterMs).toBeLessThan(toldMs + 400)
  })
})

describe.each(['leader', 'follower'] as const)('under majority, the work of a %s', (victim) => {
  it('that refuses connections is only over after its lease', () => {
    const story = new Story({ policy: 'majority', victim, isLeased: true })
    story.reject(60_000)

    const { decision, afterMs } = story.untilDecided()
    expect(decision).toMatchObject({ kind: 'release', excluded: [{ isRefusing: true }] })
    expect(afterMs).toBeGreaterThan(9000)
  })

  it('that has deposited its final report is over at once', () => {
    const story = new Story({ policy: 'majority', victim, isLeased: true })
    story.witnesses.deposit(story.victim, () =>
      story.cluster.after(200, () => story.cluster.crash(story.victim, 'kill')),
    )
    expect(story.untilDecided().afterMs).toBeLessThan(1000)
  })
})
