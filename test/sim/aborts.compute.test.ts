/** How long an abort waits, whose work it keeps, and what it says of each member. The checkers watch as in every history. */

import { expect, it } from 'vitest'
import { type AbortDecision, abortWaitMs, type Message, type Policy, type StageSpec } from '../../src/barrier/mod.ts'
import { barrierSpec, planOf } from '../barrier/plans.ts'
import { stopWith } from '../barrier/stops.ts'
import { charsOf } from './bandwidth.ts'
import type { Proc } from './proc.ts'
import { Rehearsal } from './rehearsal.ts'

interface Setting {
  readonly count?: number
  readonly policy?: Policy
  readonly stage?: Partial<StageSpec>
  readonly stageMs?: (host: string) => number
  /** How long a stage takes to stop. */
  readonly stopMs?: number
}

/** Agents that keep editions, five seconds into the first of two long stages. */
class Story {
  readonly world: Rehearsal
  readonly leader: Proc
  readonly followers: readonly Proc[]
  readonly first: Proc
  readonly last: Proc
  #askedAt = 0

  constructor({ count = 20, policy = 'all_or_nothing', stage, stageMs = () => 600_000, stopMs = 50 }: Setting = {}) {
    this.world = new Rehearsal({ count, stageMs })
    this.world.keepEditions({ everyMs: 1000, hostsOf: () => ['a', 'b', 'c'], stopMs: () => stopMs })
    const barrier = barrierSpec(policy, { untimed: true, ...(policy === 'all_or_nothing' && { lostAfterMs: 60_000 }) })
    const spec = planOf({ submission: 'p', stages: 2, barrier, agents: count })
    this.leader = this.world.start({ ...spec, stages: spec.stages.map((one) => ({ ...one, ...stage })) })
    this.followers = this.world.others(this.leader)
    this.first = this.followers[0] as Proc
    this.last = this.followers.at(-1) as Proc
    this.wait(5000)
  }

  wait(ms: number): void {
    this.world.cluster.run(this.world.cluster.now + ms)
  }

  starve(procs: readonly Proc[], ms: number): void {
    const { cluster } = this.world
    for (const proc of procs) {
      cluster.pause(proc)
      cluster.after(ms, () => cluster.resume(proc))
    }
  }

  cutOff(proc: Proc): void {
    this.world.cut([proc], this.world.others(proc))
    this.world.cut(this.world.others(proc), [proc])
  }

  ask(...procs: readonly Proc[]): void {
    this.#askedAt = this.world.cluster.now
    for (const proc of procs) this.world.cluster.abort(proc, 'by hand')
  }

  /** Runs until the abort is decided, and returns it with the time since the request. */
  abort(): AbortDecision & { readonly ms: number } {
    const [book] = this.world.checker.books.plans.values()
    const last = () => book?.slots.get(book.slots.size - 1)?.decision
    this.world.until(abortWaitMs(this.followers.length + 1), () => last()?.kind === 'abort')
    return { ...(last() as AbortDecision), ms: this.world.cluster.now - this.#askedAt }
  }

  endOf({ host }: Proc) {
    const seen = this.world.seen.find((one) => one.host === host && one.output.type === 'plan_finished')
    return seen && { ...seen.output, ms: seen.at - this.#askedAt }
  }
}

function finalsIn({ reports }: AbortDecision): number {
  return reports.filter(({ serial }) => serial === undefined).length
}

it('an abort of healthy agents is decided as soon as they have stopped', () => {
  const story = new Story()
  story.ask(story.first)
  const abort = story.abort()
  expect([finalsIn(abort), abort.unreported]).toEqual([20, []])
  expect(abort.ms).toBeLessThan(70)
})

it.each([
  ['one follower', (story: Story) => [story.first]],
  ['the leader', (story: Story) => [story.leader]],
  ['everybody', (story: Story) => story.world.cluster.live()],
])(
  'an abort keeps the work of all, and the agents stay for it, if most are starved for 5 s and %s is asked',
  (_, asked) => {
    const story = new Story()
    story.starve(story.followers.slice(3), 5500)
    story.ask(...asked(story))
    const abort = story.abort()
    story.wait(100)

    expect([finalsIn(abort), abort.unreported, abort.leader]).toEqual([20, [], story.leader.host])
    expect(abort.ms).toBeLessThan(6500)
    for (const proc of story.world.cluster.live()) expect(story.endOf(proc)).toMatchObject({ unilateral: false })
  },
)

it.each([0, 20])(
  'an abort keeps the work of all if the leader is starved too, from %i ms after the request',
  (afterMs) => {
    const story = new Story()
    if (afterMs > 0) story.ask(story.first, story.last)
    story.wait(afterMs)
    story.starve([story.leader, ...story.followers.slice(3)], 5000)
    if (afterMs === 0) story.ask(story.first, story.last)
    story.wait(100)
    expect(story.first.stage).toBeNull()

    expect(finalsIn(story.abort())).toBe(20)
    // It has heard no leader that was collecting, so it has left, and knows of nobody that has stopped.
    const end = story.endOf(story.first)
    expect(end).toMatchObject({ status: 'aborted', unilateral: true, unreported: Array(19).fill({ state: 'unknown' }) })
    expect(end?.ms).toBeLessThan(3100)
    story.wait(100)
    expect(story.endOf(story.last)).toMatchObject({ unilateral: false })
  },
)

it('a collecting leader keeps its place, and the agent that was asked stays, while most are away for 10 s', () => {
  const story = new Story({ count: 7 })
  for (const proc of story.followers.slice(1)) story.cutOff(proc)
  story.ask(story.first)
  story.wait(10_000)
  expect([story.world.leader().host, story.endOf(story.first)]).toEqual([story.leader.host, undefined])
})

it('an abort waits 15 s for an agent that falls silent just then, and calls it unknown', () => {
  const story = new Story({ count: 5 })
  story.cutOff(story.last)
  story.ask(story.first)
  const abort = story.abort()
  expect(Math.round(abort.ms / 1000)).toBe(15)
  expect(abort.unreported).toEqual([{ peer: story.last.member.peer, name: story.last.host, state: 'unknown' }])
})

it.each([false, true])("an abort doesn't wait for an agent that was already silent; new leader: %s", (isNew) => {
  const story = new Story({ count: 5 })
  story.cutOff(story.last)
  story.wait(8000)
  story.ask(story.first)
  if (isNew) story.world.cluster.crash(story.leader, 'kill')
  const abort = story.abort()
  expect(abort.ms).toBeLessThan(300)
  expect(abort.unreported?.map(({ state }) => state)).toEqual(isNew ? ['stopped', 'unknown'] : ['unknown'])
})

it('an abort says when the lease of an unknown member ends', () => {
  const leftMs = [4000, 20_000].map((cutMs) => {
    const story = new Story({ count: 5, policy: 'majority', stage: { isLeased: true } })
    story.cutOff(story.last)
    story.wait(cutMs)
    story.ask(story.first)
    return story.abort().unreported?.[0]?.forMs
  })
  expect(leftMs[0]).toBeGreaterThan(5000)
  expect(leftMs[1]).toBe(0)
})

it('under best_effort, a member that has reported is unknown until it confirms that it will not go on alone', () => {
  const story = new Story({ count: 5, policy: 'best_effort', stageMs: (host) => (host === 'c' ? 600_000 : 100) })
  story.cutOff(story.last)
  story.wait(4000)
  story.ask(story.first)
  const abort = story.abort()
  expect([finalsIn(abort), abort.unreported]).toMatchObject([5, [{ name: story.last.host, state: 'unknown' }]])
  expect(abort.ms).toBeLessThan(100)
})

it('an abort names an agent that best_effort has excluded earlier, unless its process has ended', () => {
  const story = new Story({ count: 5, policy: 'best_effort', stageMs: () => 20_000 })
  story.world.separate([story.last], story.world.others(story.last), 'drop', 60_000)
  story.world.cluster.crash(story.followers[1] as Proc, 'kill')
  story.world.until(30_000, () => story.first.stage?.sequence === 2)
  story.ask(story.first)
  expect(story.abort().unreported).toMatchObject([{ name: story.last.host, state: 'unknown', wasExcluded: true }])
})

it('an abort does not name an excluded agent that has come back as an idle node', () => {
  const story = new Story({ count: 5, policy: 'best_effort', stageMs: () => 20_000 })
  story.world.separate([story.last], story.world.others(story.last), 'drop', 60_000)
  story.world.until(30_000, () => story.first.stage?.sequence === 2)
  story.world.cluster.heal()
  story.wait(10_000)
  story.ask(story.first)
  expect(story.abort().unreported).toEqual([])
})

it('the question for the editions of 100 agents names none of them, and gets them all', () => {
  const story = new Story({ count: 100, stopMs: Number.POSITIVE_INFINITY })
  const questions: Message[] = []
  story.world.cluster.watchers.push({
    booted: () => undefined,
    fed: () => undefined,
    carried: (_, output) =>
      output.type === 'send' && output.message.type === 'collect' && questions.push(output.message),
  })
  story.ask(story.first)
  expect(story.abort().reports).toHaveLength(100)
  expect(questions).toHaveLength(99)
  expect(Math.max(...questions.map(charsOf))).toBeLessThan(300)
})

it.each([
  ['all_or_nothing', 'stays'],
  ['majority', 'stays'],
  ['majority', 'exits'],
] as const)('under %s, the others abort for the reason of an agent that has stopped alone and %s', (policy, then) => {
  const story = new Story({ count: 3, policy })
  story.starve([story.leader, story.last], 12_000)
  // The agent has lost its leader by then, so it passes the request on to nobody.
  story.wait(7000)
  story.ask(story.first)
  story.wait(3500)
  expect(story.endOf(story.first)).toMatchObject({ unilateral: true })
  if (then === 'exits') story.world.cluster.leave(story.first)

  expect(story.abort()).toMatchObject({ ending: stopWith('by hand'), excluded: [] })
})
