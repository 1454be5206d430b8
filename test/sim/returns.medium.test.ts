/** Members that come back (`rejoin`): how long a barrier waits, and who gets a name. The checkers watch as in every history. */

import { expect, it } from 'vitest'
import type { BarrierSpec, Policy, ReleaseDecision } from '../../src/barrier/mod.ts'
import { barrierSpec, planOf } from '../barrier/plans.ts'
import { returnedBy } from './books.ts'
import type { Proc } from './proc.ts'
import { Rehearsal, type RehearsalOptions } from './rehearsal.ts'

const REJOIN_MS = 60_000

/** A running plan whose other limits are far shorter than `rejoin`. */
class Story extends Rehearsal {
  constructor(options: RehearsalOptions, stages = 3, policy: Policy = 'majority', changes: Partial<BarrierSpec> = {}) {
    super({ stageMs: () => 1000, ...options })
    const limits = { rejoinMs: REJOIN_MS, barrierTimeoutMs: 2000, stragglerGraceMs: 500, ...changes }
    this.start(planOf({ submission: 'p', stages, barrier: barrierSpec(policy, limits), agents: options.count }))
  }

  follower(): Proc {
    const last = this.others(this.leader()).at(-1)
    if (last === undefined) throw new Error('nobody follows')
    return last
  }

  wait(ms: number): void {
    this.cluster.run(this.cluster.now + ms)
  }

  /** When the barrier was released; undefined if it wasn't. */
  releasedAt(sequence: number): number | undefined {
    return [...this.checker.books.plans.values()][0]?.chosenAt.get(sequence)
  }

  returns(): string[] {
    const chosen = [...this.checker.books.plans.values()].flatMap((book) => [...book.slots.values()])
    return chosen.flatMap(({ decision }) => returnedBy(decision).map(({ name }) => `${name} at ${decision.sequence}`))
  }

  release(sequence: number): ReleaseDecision {
    const decision = [...this.checker.books.plans.values()][0]?.chosen.get(sequence)?.decision
    if (decision?.kind !== 'release') throw new Error(`barrier ${sequence} wasn't released`)
    return decision
  }

  restart(proc: Proc, awayMs: number, how: 'kill' | 'power' = 'kill'): Proc {
    this.cluster.crash(proc, how)
    this.wait(awayMs)
    return this.cluster.boot(proc.host)
  }

  /** How the plan ended for the processes that still run. */
  ends(): (string | undefined)[] {
    const [book] = this.checker.books.plans.values()
    return this.cluster.live().map((proc) => book?.ended.get(proc))
  }
}

const completed = (count: number): string[] => Array.from({ length: count }, () => 'completed')

it.each([
  ['majority', 'kill', false],
  ['majority', 'power', false],
  ['majority', 'power', true],
  ['best_effort', 'power', false],
] as const)(
  'all hosts restart in turn, the last one at the last barrier: %s, %s, same ID %s',
  (policy, how, sameId) => {
    const story = new Story({ count: 3 }, 3, policy)
    for (const [index, proc] of story.cluster.live().entries()) {
      story.until(30_000, () => story.cluster.live().every(({ stage }) => stage?.sequence === index + 1))
      story.cluster.crash(proc, how)
      story.wait(index === 0 ? 100 : 20_000)
      story.cluster.boot(proc.host, sameId)
    }
    story.wait(10_000)
    expect(story.returns()).toEqual(['a at 1', 'b at 2', 'c at 3'])
    expect(story.ends()).toEqual(completed(3))
  },
)

it.each(['kill', 'power'] as const)('all hosts restart in turn during one stage, and end it together: %s', (how) => {
  const story = new Story({ count: 3, stageMs: () => 60_000 }, 1)
  const endsAt = story.cluster.now + 60_000
  for (const proc of story.cluster.live()) {
    const fresh = story.restart(proc, 2000, how)
    story.until(15_000, () => fresh.stage !== null)
    story.wait(2000)
  }
  story.until(60_000, () => story.releasedAt(1) !== undefined)
  const readyAt = story.seen.flatMap(({ at, output }) => (output.type === 'waiting' ? at : []))
  expect(readyAt.map((at) => Math.abs(at - endsAt) < 600)).toEqual([true, true, true])
  expect(Math.max(...readyAt) - Math.min(...readyAt)).toBeLessThan(50)
  expect(story.returns()).toEqual(['a at 1', 'b at 1', 'c at 1'])
  expect(story.release(1).reports).toHaveLength(3)
  story.wait(100)
  expect(story.ends()).toEqual(completed(3))
})

it('an absence counts from the last sign of life, also under a leader that never heard the member', () => {
  const story = new Story({ count: 5, stageMs: () => 90_000 }, 1)
  const [leader, lost] = [story.leader(), story.follower()]
  story.wait(30_000)
  story.cluster.crash(lost, 'power')
  story.wait(2000)
  story.restart(leader, 10_000)
  story.cluster.boot(lost.host)
  story.until(90_000, () => story.releasedAt(1) !== undefined)
  const { lostAt = 0, backAt = 0, dueAt } = story.release(1).excluded.find(({ name }) => name === lost.host) ?? {}
  expect(backAt - lostAt).toBeGreaterThan(12_000)
  expect(backAt - lostAt).toBeLessThan(14_000)
  expect(dueAt).toBeCloseTo(lostAt + REJOIN_MS)
})

it('a member that only waits starts no time limit for those that work', () => {
  const story = new Story({ count: 3, stageMs: () => 30_000 }, 2, 'majority', { rejoinMs: 1000 })
  const lost = story.follower()
  story.restart(lost, 35_000)
  story.wait(40_000)
  expect(story.returns()).toEqual([`${lost.host} at 2`])
  expect(story.release(2).reports).toHaveLength(2)
  expect(story.ends()).toEqual(completed(3))
})

it.each([12_000, 25_000])('a process that is cut off twice for %i ms is excluded, and returns each time', (ms) => {
  const story = new Story({ count: 3, stageMs: () => 2000 }, 40, 'majority', { rejoinMs: 1000 })
  const away = story.follower()
  for (let cut = 0; cut < 2; cut += 1) {
    story.separate([away], story.others(away), 'drop', ms)
    story.wait(ms)
    story.cluster.heal()
    story.wait(10_000)
  }
  story.wait(60_000)
  expect(story.returns()).toHaveLength(2)
  expect(story.ends()).toEqual(completed(3))
})

it('a host without power is waited for, although it looks late before it looks lost', () => {
  const story = new Story({ count: 3 })
  const lost = story.follower()
  story.cluster.crash(lost, 'power')
  story.wait(REJOIN_MS)
  expect(story.exclusions()).toEqual([])
  story.wait(15_000)
  expect(story.exclusions()).toEqual([`${lost.host} at 1: dead`])
  expect(story.ends()).toEqual(completed(2))
})

it('a member that is alive and late is excluded without a wait', () => {
  const story = new Story({ count: 3, stageMs: (host) => (host === 'b' ? 50_000 : 1000) })
  story.wait(5000)
  expect(story.exclusions()).toEqual(['b at 1: straggler'])
})

it('a member that failed before it died is not waited for', () => {
  const story = new Story({ count: 3 })
  const lost = story.follower()
  if (lost.stage !== null) story.cluster.feed(lost, { type: 'ready', ...lost.stage, status: 'failed', payload: '' })
  story.wait(50)
  story.cluster.crash(lost, 'kill')
  story.wait(6000)
  expect(story.ends()).toEqual(completed(2))
})

it('a new leader continues the count of the last one', () => {
  const story = new Story({ count: 5 })
  const lostAt = story.cluster.now
  story.cluster.crash(story.follower(), 'kill')
  story.wait(40_000)
  const leader = story.leader()
  story.cluster.crash(leader, 'kill')
  story.cluster.boot(leader.host)
  story.until(2 * REJOIN_MS, () => story.releasedAt(1) !== undefined)
  expect(story.cluster.now - lostAt).toBeGreaterThanOrEqual(REJOIN_MS)
  expect(story.cluster.now - lostAt).toBeLessThan(REJOIN_MS + 8000)
})

it('a host that keeps restarting gets its time only once', () => {
  const story = new Story({ count: 3, armMs: () => 3000 })
  const { host } = story.follower()
  for (let round = 0; round < 32 && story.releasedAt(1) === undefined; round += 1) {
    for (const proc of story.cluster.live()) if (proc.host === host) story.cluster.crash(proc, 'kill')
    story.cluster.boot(host)
    story.wait(2000)
  }
  expect(story.exclusions()).toEqual([`${host} at 1: dead`])
  expect(story.returns()).toEqual([])
})

it.each(['majority', 'best_effort'] as const)('a member that was cut off and is heard in time stays: %s', (policy) => {
  const story = new Story({ count: 3 }, 3, policy)
  const away = story.follower()
  story.separate([away], story.others(away), 'drop', 50_000)
  story.wait(50_000)
  story.cluster.heal()
  story.wait(15_000)
  expect(story.exclusions()).toEqual([])
  expect(story.ends()).toEqual(completed(3))
})

it('the grace for stragglers stands still during a wait', () => {
  const stageMs = (host: string, sequence: number) => (host === 'b' && sequence === 1 ? 23_000 : 1000)
  const story = new Story({ count: 5, stageMs }, 2, 'majority', { stragglerGraceMs: 5000, barrierTimeoutMs: 8000 })
  const lost = story.follower()
  story.cluster.crash(lost, 'kill')
  story.wait(20_000)
  story.cluster.boot(lost.host)
  story.wait(10_000)
  expect(story.ends()).toEqual(completed(5))
})

it('an abort ends the wait at once, also for a process that still prepares', () => {
  let armMs = 0
  const story = new Story({ count: 3, armMs: () => armMs })
  const lost = story.follower()
  armMs = Number.POSITIVE_INFINITY
  story.cluster.crash(lost, 'kill')
  const fresh = story.cluster.boot(lost.host)
  story.wait(10_000)
  expect(story.checker.proposedTo(fresh)).not.toBeNull()
  story.cluster.abort(fresh, 'Ctrl-C')
  story.wait(1000)
  expect(story.ends()).toEqual(['aborted', 'aborted', undefined])
  expect(story.checker.proposedTo(fresh)).toBeNull()
})

it('a holder that is alive keeps its name, and its leader', () => {
  const story = new Story({ count: 3 }, 8)
  const elections = story.elections().length
  story.cluster.boot('elsewhere', false, story.follower().host)
  story.wait(15_000)
  expect(story.returns()).toEqual([])
  expect(story.ends()).toEqual([...completed(3), undefined])
  expect(story.elections()).toHaveLength(elections)
})

it('a former self that was cut off learns that it was replaced', () => {
  const story = new Story({ count: 3 })
  const away = story.follower()
  const fresh = story.cluster.boot('elsewhere', false, away.host)
  story.separate([away], story.others(away), 'hold', 20_000)
  story.wait(20_000)
  story.cluster.heal()
  story.wait(10_000)
  expect(story.endings()).toMatchObject({ [away.host]: 'excluded', [fresh.host]: 'completed' })
})

it('a process that never heard of its admission is called in by the next leader, which needs its vote', () => {
  const story = new Story({ count: 3 }, 3, 'majority', { rejoinMs: 20_000, barrierTimeoutMs: 60_000 })
  const [leader, lost] = [story.leader(), story.follower()]
  story.cluster.crash(lost, 'kill')
  const fresh = story.cluster.boot(lost.host)
  story.cluster.run(story.cluster.now + 5000, () => story.returns().length > 0)
  story.cut(story.others(fresh), [fresh])
  story.wait(50)
  story.cluster.crash(leader, 'kill')
  story.wait(12_000)
  expect(story.checker.proposedTo(fresh)).toBeNull()
  story.cluster.heal()
  story.wait(30_000)
  expect(story.ends()).toEqual(completed(2))
})

it('a returning process fetches large decisions one by one', () => {
  const story = new Story({ count: 3, chars: 1_000_000, charsPerMs: 100_000 }, 12)
  story.until(60_000, () => story.releasedAt(10) !== undefined)
  const lost = story.follower()
  story.cluster.crash(lost, 'kill')
  story.cluster.boot(lost.host)
  const before = story.cluster.sent.get('decision') ?? 0
  story.wait(20_000)
  expect(story.ends()).toEqual(completed(3))
  expect((story.cluster.sent.get('decision') ?? 0) - before).toBeLessThan(14)
})
