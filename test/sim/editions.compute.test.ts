/** Which edition a decision carries, and what collecting costs. The checkers watch as in every history. */

import { expect, it } from 'vitest'
import type { Evidence } from '../../src/barrier/mod.ts'
import {
  type BarrierSpec,
  barrierLimits,
  type Decision,
  type Message,
  type Policy,
  schemas,
} from '../../src/barrier/mod.ts'
import { barrierSpec, planOf } from '../barrier/plans.ts'
import { stopWith } from '../barrier/stops.ts'
import type { Proc } from './proc.ts'
import { Rehearsal } from './rehearsal.ts'
import type { Witnesses } from './witnesses.ts'

interface Setting {
  readonly policy?: Policy
  readonly barrier?: Partial<BarrierSpec>
  readonly stageMs?: number
  /** Size of an edition. */
  readonly chars?: number
  readonly keepsEditions?: boolean
  /** Default: 3. */
  readonly stages?: number
}

/** Five members at the start of stage 2 of 3: the leader `first`, and its followers `w`, `x`, `y` and `z`. */
class Story {
  readonly world: Rehearsal
  readonly witnesses: Witnesses | null
  readonly first: Proc
  readonly w: Proc
  readonly x: Proc
  readonly y: Proc
  readonly z: Proc
  /** The processes that get editions; null: all. */
  listeners: readonly Proc[] | null = null
  /** Their stages never stop. */
  readonly hanging = new Set<Proc>()
  readonly sent: Message[] = []

  /** `lateMs`: `z` needs this much longer for stage 2. */
  constructor(
    { policy = 'majority', barrier, stageMs = 10_000, chars = 0, keepsEditions = true, stages = 3 }: Setting = {},
    lateMs = 0,
  ) {
    const durationOf = (host: string, sequence: number): number =>
      sequence === 2 ? stageMs + (host === this.z.host ? lateMs : 0) : 1000
    const world = new Rehearsal({ count: 5, stageMs: durationOf })
    const { cluster } = world
    const options = {
      everyMs: 1000,
      chars,
      hostsOf: () => this.listeners?.map(({ host }) => host) ?? cluster.hosts,
      stopMs: (proc: Proc) => (this.hanging.has(proc) ? Number.POSITIVE_INFINITY : 50),
    }
    this.world = world
    this.witnesses = keepsEditions ? world.keepEditions(options) : null
    this.onSend((message) => this.sent.push(message))

    this.first = world.start(planOf({ submission: 'p', stages, barrier: barrierSpec(policy, barrier), agents: 5 }))
    const [w, x, y, z] = world.others(this.first)
    if (!(w && x && y && z)) throw new Error('a member is missing')
    this.w = w
    this.x = x
    this.y = y
    this.z = z
    world.until(5000, () => cluster.live().every(({ stage }) => stage?.sequence === 2))
  }

  onSend(act: (message: Message) => void): void {
    this.world.cluster.watchers.push({
      booted: () => undefined,
      fed: () => undefined,
      carried: (_, output) => output.type === 'send' && act(output.message),
    })
  }

  wait(ms: number): void {
    this.world.cluster.run(this.world.cluster.now + ms)
  }

  kill(proc: Proc): void {
    this.world.cluster.crash(proc, 'kill')
  }

  restart({ host }: Proc, awayMs: number): void {
    const { cluster } = this.world
    const running = cluster.procOn(host)
    if (running !== undefined) this.kill(running)
    this.wait(awayMs)
    const next = cluster.boot(host, true)
    this.world.until(20_000, () => next.stage !== null)
  }

  /** Runs until the barrier is decided. */
  decision(sequence = 2): Exclude<Decision, { kind: 'start' }> {
    const [book] = this.world.checker.books.plans.values()
    this.world.until(1_000_000, () => book?.chosen.has(sequence) === true)
    const decision = book?.chosen.get(sequence)?.decision
    if (decision === undefined || decision.kind === 'start') throw new Error(`barrier ${sequence} wasn't decided`)
    return decision
  }

  msUntilDecided(): number {
    const since = this.world.cluster.now
    this.decision()
    return this.world.cluster.now - since
  }

  /** The serials of that name's reports about stage 2, in the decision of `sequence`. */
  carried({ member }: Proc, sequence = 2): (number | 'final')[] {
    const own = this.decision(sequence).reports.filter((one) => one.name === member.name && one.sequence === 2)
    return own.map(({ serial }) => serial ?? 'final')
  }

  /** The messages that only editions need. */
  extras(): Message[] {
    return this.sent.filter(({ type }) => ['stop', 'collect', 'editions', 'deposit'].includes(type))
  }

  /** Kills `z` after four editions. The leader has serial 1, `w` has 2, and `x` has 3. */
  loseWithDifferentEditions(): void {
    this.wait(2500)
    this.listeners = [this.w, this.x]
    this.wait(1000)
    this.listeners = [this.x]
    this.wait(1000)
    this.listeners = null
    this.kill(this.z)
  }

  /** `x` stands still for this long, from the leader's first question for editions. */
  stallWitness(ms: number): void {
    const { cluster } = this.world
    cluster.run(Number.POSITIVE_INFINITY, () => this.extras().length > 0)
    cluster.pause(this.x)
    cluster.after(ms, () => cluster.resume(this.x))
  }
}

it.each(['all_or_nothing', 'majority', 'best_effort'] as const)(
  '%s carries the newest edition of any witness',
  (policy) => {
    const story = new Story({ policy })
    story.loseWithDifferentEditions()
    expect(story.carried(story.z)).toEqual([3])
    expect(story.decision().excluded).toEqual([
      { peer: story.z.member.peer, name: story.z.host, reason: 'dead', hasEnded: true, heardForMs: expect.any(Number) },
    ])
    expect(story.decision().reports.filter(({ serial }) => serial === undefined)).toHaveLength(4)
  },
)

it('nobody sends an edition that the leader has', () => {
  const story = new Story()
  story.wait(4500)
  story.kill(story.z)
  expect(story.carried(story.z)).toEqual([3])
  expect(story.sent.flatMap((one) => (one.type === 'editions' ? one.reports.length : []))).toEqual([0, 0, 0])
})

it('waits one second for a witness that does not answer', () => {
  const story = new Story()
  story.loseWithDifferentEditions()
  story.onSend(({ type }) => type === 'collect' && story.world.cluster.pause(story.x))
  story.world.until(10_000, () => story.x.state === 'paused')
  expect(story.msUntilDecided()).toBeCloseTo(1000, -2)
  expect(story.carried(story.z)).toEqual([2])
})

it('the next release carries the edition of a witness that was too slow, also under another leader', () => {
  const story = new Story({ stages: 4 })
  story.loseWithDifferentEditions()
  story.stallWitness(1500)
  expect(story.carried(story.z)).toEqual([2])
  story.wait(700)
  story.kill(story.first)
  expect(story.carried(story.z, 3)).toEqual([3])

  const asked = story.extras().length
  story.decision(4)
  expect(story.extras()).toHaveLength(asked)
})

it('the last release waits longer for a slow witness', () => {
  const story = new Story({ stages: 2 })
  story.loseWithDifferentEditions()
  story.stallWitness(3000)
  expect(story.carried(story.z)).toEqual([3])
})

it('the release carries the edition of a witness that stood still during the change', () => {
  const story = new Story({ barrier: { rejoinMs: 60_000 }, stageMs: 30_000 })
  story.loseWithDifferentEditions()
  story.world.cluster.pause(story.x)
  story.restart(story.z, 8000)
  story.world.cluster.resume(story.x)
  expect(story.carried(story.z).toSorted()).toEqual([3, 'final'])
})

it('a change carries the newest edition of a member that is lost while the leader collects', () => {
  const story = new Story({ barrier: { rejoinMs: 60_000 }, stageMs: 30_000 })
  const { cluster } = story.world
  story.wait(1500)
  story.kill(story.z)
  story.listeners = [story.w]
  story.wait(3000)
  cluster.boot(story.z.host, true)

  // `w` has the newest edition of `y`, and answers the first question before `y` is lost.
  story.stallWitness(800)
  story.wait(100)
  story.kill(story.y)
  const [book] = story.world.checker.books.plans.values()
  story.world.until(5000, () => book?.slots.has(2) === true)

  const change = book?.slots.get(2)?.decision as Exclude<Decision, { kind: 'start' }>
  const ofY = change.reports.filter(({ peer }) => peer === story.y.member.peer)
  expect(ofY.map(({ serial }) => serial)).toEqual([3])
})

it('a member that was ready keeps its last edition if the leader dies after it', () => {
  const story = new Story({ barrier: { rejoinMs: 20_000 } }, 5000)
  story.wait(11_000)
  story.kill(story.y)
  story.wait(1000)
  story.kill(story.first)
  expect(story.carried(story.y)).toEqual([9])
})

const GONE = { kind: 'gone' } as const
const FOLDER = { kind: 'folder' } as const
const exited = (msAgo: number) => ({ kind: 'gone', msAgo }) as const

function tell({ world, z }: Story, proc: Proc, ...all: readonly Evidence[]): void {
  for (const evidence of all) world.cluster.feed(proc, { type: 'evidence', ...z.member, evidence })
}

it.each([
  ['the leader learns of the restart', { leader: [GONE] }, true],
  ['a follower learns of it', { follower: [GONE] }, true],
  ['the successor only knows of the restart', { successor: [GONE] }, true],
  ['it exited 3 s after it fell silent', { leader: [exited(5000)] }, true],
  ['only a follower knows that it exited after 3 s', { follower: [exited(5000)] }, true],
  ['it exited as it fell silent', { leader: [exited(8000)] }, undefined],
  ['the successor has its folder', { leader: [GONE], successor: [FOLDER] }, undefined],
])('a restart proves no end of work that has gone on unseen: %s', (_, known, isSilent) => {
  const story = new Story({ barrier: { rejoinMs: 60_000 }, stageMs: 30_000 })
  const { cluster } = story.world
  story.wait(2500)
  cluster.crash(story.z, 'power')
  story.wait(8000)

  const procs = { leader: story.first, follower: story.w, successor: cluster.boot(story.z.host) }
  for (const [who, evidence] of Object.entries(known)) tell(story, procs[who as keyof typeof procs], ...evidence)
  expect(story.decision().excluded.map((one) => one.isSilent)).toEqual([isSilent])
})

it('the next leader also knows that a process has worked on', () => {
  const story = new Story({ stageMs: 30_000 })
  story.wait(2500)
  story.world.cluster.crash(story.z, 'power')
  story.wait(8000)
  story.kill(story.first)
  story.wait(500)

  for (const proc of [story.w, story.x, story.y]) tell(story, proc, exited(1000))
  expect(story.decision().excluded.find(({ peer }) => peer === story.z.member.peer)?.isSilent).toBe(true)
})

it('an exit code that arrives late does not undo a proof that came in time', () => {
  const story = new Story({ stageMs: 30_000 })
  story.wait(2500)
  story.kill(story.z)
  story.wait(8000)

  tell(story, story.first, exited(0))
  expect(story.decision().excluded.map((one) => one.isSilent)).toEqual([undefined])
})

it.each([
  ['nobody', true],
  ['its successor', undefined],
  ['a follower', undefined],
] as const)('a silent process that is replaced may work on, unless there is proof: %s has it', (who, isSilent) => {
  const story = new Story({ barrier: { rejoinMs: 60_000 }, stageMs: 30_000 })
  const { cluster } = story.world
  story.wait(2500)
  cluster.crash(story.z, 'power')
  story.wait(8000)

  const next = cluster.boot(story.z.host)
  if (who === 'a follower') tell(story, story.w, exited(8000))
  if (who === 'its successor') tell(story, next, FOLDER)
  expect(story.decision().excluded.map((one) => [one.backAt !== undefined, one.isSilent])).toEqual([[true, isSilent]])
})

it.each([
  [500, 'first', undefined],
  [500, 'w', undefined],
  [8000, 'first', true],
  [8000, 'w', true],
] as const)('a proof only rules out unseen work if it comes soon: after %i ms, to %s', (ms, who, isSilent) => {
  const story = new Story({ stageMs: 30_000 })
  const { cluster } = story.world
  story.wait(2500)
  cluster.crash(story.z, 'power')

  for (const waitMs of [ms, 5000]) {
    story.wait(waitMs)
    tell(story, story[who], GONE)
  }
  expect(story.decision().excluded.map((one) => one.isSilent)).toEqual([isSilent])
})

it('a message that has waited in a dead connection does not make a later proof count', () => {
  const story = new Story({ stageMs: 30_000 })
  const { cluster } = story.world
  const { member } = story.z
  story.wait(2500)
  cluster.crash(story.z, 'power')
  story.wait(8000)

  // Like any message, this counts as a sign of life.
  cluster.feed(story.w, { type: 'peer_up', member })
  tell(story, story.w, GONE)
  expect(story.decision().excluded.map((one) => one.isSilent)).toEqual([true])
})

it('a message of a process refutes that it has ended', () => {
  const story = new Story()
  tell(story, story.first, GONE)
  story.wait(2500)
  story.world.separate([story.z], story.world.others(story.z), 'hold', 10_000)
  expect(story.decision().excluded).toMatchObject([{ isSilent: true }])
})

it('asks again if an answer is lost', () => {
  const story = new Story()
  story.loseWithDifferentEditions()
  story.world.cluster.run(Number.POSITIVE_INFINITY, () => story.extras().length > 0)
  story.world.cut([story.x], [story.first])
  story.wait(100)
  story.world.cluster.heal()
  expect(story.carried(story.z)).toEqual([3])
})

it('the next leader collects again if the first dies while it collects', () => {
  const story = new Story()
  story.loseWithDifferentEditions()
  story.onSend(({ type }) => type === 'editions' && story.kill(story.first))
  story.world.until(10_000, () => story.first.state === 'gone')
  expect(story.msUntilDecided()).toBeLessThan(100)
  expect(story.carried(story.z)).toEqual([3])
  expect(story.carried(story.first)).toEqual(['final'])
})

it('says until when a lost member was heard, also if its witnesses and that leader are gone', () => {
  const story = new Story({ stageMs: 60_000 })
  story.wait(2500)
  story.listeners = [story.first]
  story.wait(28_000)
  story.kill(story.z)
  story.wait(10_000)
  story.kill(story.first)
  expect(story.carried(story.z)).toEqual([1])
  const heardForMs = story.decision().excluded.find(({ name }) => name === story.z.host)?.heardForMs
  expect(heardForMs).toBeGreaterThan(29_000)
  expect(heardForMs).toBeLessThan(30_600)
})

it('a healthy plan needs no further message', () => {
  const story = new Story()
  story.decision(3)
  expect(story.extras()).toEqual([])
})

it('without editions, a loss and an abort need no further message', () => {
  const story = new Story({ keepsEditions: false })
  story.kill(story.z)
  expect(Object.keys(story.decision().reports[0] ?? {})).toEqual(['peer', 'name', 'sequence', 'status', 'payload'])
  story.wait(200)
  story.world.cluster.abort(story.x, 'by hand')
  expect(story.decision(3)).toMatchObject({ kind: 'abort', reports: [] })
  expect(story.extras()).toEqual([])
})

it('a leader that is killed while all wait is replaced without collecting', () => {
  const story = new Story({}, 500)
  story.world.cluster.run(Number.POSITIVE_INFINITY, () => story.z.stage === null)
  story.kill(story.first)
  expect(story.msUntilDecided()).toBeLessThan(100)
  expect(story.carried(story.first)).toEqual(['final'])
  expect(story.extras()).toEqual([])
})

it.each(['first', 'z'] as const)('a deposited report is carried, and its member is not ready: %s', (who) => {
  const story = new Story()
  const victim = story[who]
  story.wait(9900)
  story.witnesses?.deposit(victim, () => story.kill(victim))
  story.world.until(20, () => victim.state === 'gone')
  expect(story.carried(victim)).toEqual(['final'])
  expect(story.decision()).toMatchObject({ ready: expect.not.arrayContaining([victim.member.peer]) })
})

it('a deposited report is carried if only one follower holds it', () => {
  const story = new Story()
  story.wait(2500)
  story.world.cut([story.z], [story.first, story.w, story.x])
  story.witnesses?.deposit(story.z, () => story.kill(story.z))
  expect(story.carried(story.z)).toEqual(['final'])
})

it("a straggler's final report replaces its edition in a later decision", () => {
  const story = new Story({ policy: 'best_effort', barrier: { barrierTimeoutMs: 2500 } }, 3000)
  expect(story.carried(story.z)).toEqual([11])
  expect(story.carried(story.z, 3)).toEqual(['final'])
})

it('an abort has the final reports of those that stop, and editions of the others', () => {
  const story = new Story({ stageMs: 60_000 })
  story.loseWithDifferentEditions()
  story.hanging.add(story.y)
  story.world.cluster.abort(story.w, 'by hand')
  expect(Math.floor(story.msUntilDecided() / 1000)).toBe(14)
  const { first, w, x, y, z } = story
  expect([first, w, x, y, z].flatMap((proc) => story.carried(proc))).toEqual(['final', 'final', 'final', 17, 3])
})

it('a stopped stage is never released, also if the leader dies after it has stopped one member', () => {
  const story = new Story({ policy: 'best_effort' }, 5000)
  story.wait(11_000)
  story.world.cut([story.z], [story.first])
  story.world.cut([story.first], [story.w, story.x, story.y])
  story.world.cluster.abort(story.first, 'by hand')
  story.wait(200)
  story.kill(story.first)
  // The next leader gets the ready of z, but not the request to abort that would follow it.
  story.onSend((message) => message.type === 'ready' && message.status === 'failed' && story.kill(story.z))
  expect(story.decision()).toMatchObject({ kind: 'abort', ending: stopWith('by hand') })
})

it('members that leave right after an abort decide it first', () => {
  const story = new Story()
  story.wait(2500)
  story.hanging.add(story.z)
  story.world.cluster.abort(story.first, 'by hand')
  story.wait(10)
  for (const proc of story.world.cluster.live()) story.world.cluster.leave(proc)
  story.wait(2000)
  expect(Object.values(story.world.endings())).toEqual(Array(5).fill('aborted'))
  expect(story.world.cluster.live()).toEqual([])
})

it('a process that was cut off during a change has one report when it is back', () => {
  const story = new Story({ barrier: { rejoinMs: 60_000 }, stageMs: 30_000 })
  story.wait(2500)
  story.world.separate([story.z], story.world.others(story.z), 'hold', 10_000)
  story.restart(story.y, 8000)
  story.world.cluster.heal()
  const change = story.world.seen.find(({ output }) => output.type === 'members_changed')?.output
  expect(change).toMatchObject({ change: { reports: [{ serial: 1 }, { name: story.z.host, serial: 1 }] } })
  expect(story.carried(story.z)).toEqual(['final'])
  expect(story.carried(story.y).toSorted()).toEqual([1, 'final'])
})

it('a process that is dropped while it is cut off keeps its edition, also when it returns', () => {
  const story = new Story({ barrier: { rejoinMs: 1000 } })
  story.wait(2500)
  story.world.separate([story.z], story.world.others(story.z), 'hold', 10_000)
  expect(story.carried(story.z)).toEqual([1])
  expect(story.decision().excluded).toMatchObject([{ reason: 'dead', isSilent: true }])
  story.world.cluster.heal()
  expect(story.carried(story.z, 3)).toEqual([])
})

it('an edition outlives a rolling restart of all its witnesses', () => {
  const story = new Story({ barrier: { rejoinMs: 20_000 }, stageMs: 30_000 })
  story.loseWithDifferentEditions()
  for (const proc of [story.w, story.x, story.y, story.first]) story.restart(proc, 1000)
  expect(story.carried(story.z)).toEqual([3])
  expect(story.decision().reports).toHaveLength(9)
})

it('after 200 restarts, the release has all final reports and as many editions as fit', () => {
  const chars = 150 * 1024
  const story = new Story({ barrier: { rejoinMs: 600_000 }, stageMs: 700_000, chars })
  for (let count = 0; count < 200; count += 1) {
    story.wait(1100)
    story.restart(story.z, 10)
  }
  const decision = story.decision()
  expect(schemas.decision.parse(decision).kind).toBe('release')
  expect(decision.reports.filter(({ serial }) => serial === undefined)).toHaveLength(5)
  expect(decision.reports).toHaveLength(5 + Math.floor(barrierLimits.reportsCharsMax / chars))
})
