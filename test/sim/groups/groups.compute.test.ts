/** Groups in the simulator: a few random histories, and situations that need exact timing. */

import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { expect, it } from 'vitest'
import type { Output, ReleaseDecision } from '../../../src/barrier/mod.ts'
import { Cluster } from '../cluster.ts'
import { Prng } from '../prng.ts'
import type { Proc } from '../proc.ts'
import { Tally } from '../tally.ts'
import { groupSpec, runGroupHistory } from './history.ts'
import { GroupRules } from './rules.ts'

/** Hosts whose programs meet again after `workMs`. */
class World {
  readonly cluster: Cluster
  /** By host: its last meeting, and how its group ended. */
  readonly meetings = new Map<string, { readonly number: number; readonly names: string; readonly at: number }>()
  readonly ends = new Map<string, string>()
  onOutput: (proc: Proc, output: Output) => void = () => {}
  workMs = 100

  constructor(hosts: string, { seed = 1, isChecked = true } = {}) {
    const stage = () => ({ durationMs: this.workMs, status: 'ok' }) as const
    const options = { trace: null, clockOffsetMs: 0, clockDrift: 0, copyMessages: false }
    this.cluster = new Cluster({ prng: new Prng(seed), hosts: [...hosts], stage, ...options })
    if (isChecked) this.cluster.watchers.push(new GroupRules(new Tally()))
    this.cluster.watchers.push({ booted() {}, fed() {}, carried: (proc, output) => this.#take(proc, output) })
  }

  #take(proc: Proc, output: Output): void {
    this.onOutput(proc, output)
    if (output.type === 'plan_finished') this.ends.set(proc.host, output.status)
    if (output.type !== 'decided' || output.decision.kind !== 'release') return
    const { group, ready }: ReleaseDecision = output.decision
    if (group === undefined || !ready.includes(proc.member.peer)) return
    this.meetings.set(proc.host, { number: group.meetings, names: ready.join(''), at: this.cluster.now })
  }

  join(hosts: string, size = hosts.length): void {
    for (const host of hosts)
      this.cluster.arrive(this.cluster.boot(host), { type: 'join', spec: groupSpec(size, 'majority', null) })
  }

  until(done: () => boolean, ms = 60_000): void {
    expect(this.cluster.run(this.cluster.now + ms, done)).toBe(true)
  }

  number(host: string): number {
    return this.meetings.get(host)?.number ?? 0
  }

  proc(host: string): Proc {
    const proc = this.cluster.procOn(host)
    if (proc === undefined) throw new Error(`Nothing runs on ${host}`)
    return proc
  }

  split(side: readonly string[]): void {
    this.cluster.heal()
    for (const here of side) {
      for (const there of this.cluster.hosts.filter((host) => !side.includes(host))) {
        this.cluster.cut(here, there, 'drop')
        this.cluster.cut(there, here, 'drop')
      }
    }
  }

  /** The leader first. */
  hosts(): string[] {
    const leader = this.cluster.leaders()[0]?.host ?? ''
    return [leader, ...this.cluster.live().flatMap(({ host }) => (host === leader ? [] : [host]))]
  }
}

it('random histories keep all rules', () => {
  for (let seed = 1; seed <= 100; seed += 1) runGroupHistory(seed)
})

it.each([2521, 5239, 8239])('a start is given up if a founder restarts with its old peer ID (seed %i)', (seed) => {
  runGroupHistory(seed)
})

it.each([1, 2, 3, 4, 5])('a split that moves while a meeting is decided gives one meeting (seed %i)', (seed) => {
  const world = new World('abcde', { seed })
  world.join('abcde')
  world.until(() => [...'abcde'].every((host) => world.number(host) === 3))
  const [a = '', b = '', c = '', d = '', e = ''] = world.hosts()
  world.split([a, b, c])
  let held = ''
  world.onOutput = (proc, output) => {
    if (proc.host !== c || output.type !== 'send' || output.message.type !== 'accept' || held !== '') return
    held = [a, b, c].sort().join('')
    // The accept is on its way. c doesn't hear what became of it, and reaches d and e instead.
    world.split([a, b])
  }
  world.until(() => world.ends.has(d) && world.ends.has(e) && world.number(c) > 3)
  expect([world.ends.get(d), world.ends.get(e)]).toEqual(['excluded', 'excluded'])
  expect(world.meetings.get(c)).toMatchObject({ number: 4, names: held })
  expect(world.number(a)).toBeGreaterThanOrEqual(4)
  expect([world.number(d), world.number(e)]).toEqual([3, 3])
})

it('a leaver that falls silent stops the others for 5 s at most, also if it leads', () => {
  for (const place of [0, 1]) {
    const world = new World('abc')
    world.join('abc')
    world.until(() => [...'abc'].every((host) => world.number(host) === 3))
    const [leaver = '', other = ''] = world.hosts().slice(place)
    world.cluster.leave(world.proc(leaver))
    world.cluster.pause(world.proc(leaver))
    world.until(() => world.number(other) === 5, 5000)
  }
})

it("newcomers that die before their first meeting don't count", () => {
  const world = new World('abcd')
  world.join('ab')
  world.until(() => world.number('a') === 1)
  world.workMs = 10_000
  world.until(() => world.number('a') === 2)
  world.join('cd', 2)
  world.until(() => [...'cd'].every((host) => world.cluster.statusOf(world.proc(host)).plan !== null))
  for (const host of 'cd') world.cluster.crash(world.proc(host), 'kill')
  world.until(() => world.number('a') === 3)
  expect(world.meetings.get('a')?.names).toBe('ab')
})

it('newcomers found no second group while the members are suspended', () => {
  const world = new World('abcd')
  world.join('ab')
  world.until(() => world.number('a') === 1)
  const newcomers = [...'cd'].map((host) => world.cluster.boot(host))
  world.cluster.run(world.cluster.now + 2500)
  const members = [...'ab'].map((host) => world.proc(host))
  for (const proc of members) world.cluster.pause(proc)
  for (const proc of newcomers) world.cluster.arrive(proc, { type: 'join', spec: groupSpec(2, 'majority', null) })
  world.cluster.run(world.cluster.now + 4900)
  expect(world.number('c')).toBe(0)
  for (const proc of members) world.cluster.resume(proc)
  world.until(() => world.meetings.get('c')?.names === 'abcd', 5000)
})

it('members that leave together need one election at most', () => {
  const world = new World('abcdefgh')
  world.join('abcdefgh')
  world.until(() => world.number('a') === 3)
  const [stayer = '', ...leavers] = world.hosts().reverse()
  let elections = 0
  world.onOutput = (proc, output) => {
    if (proc.host === stayer && output.type === 'leader_elected') elections += 1
  }
  for (const host of leavers) world.cluster.leave(world.proc(host))
  world.until(() => world.meetings.get(stayer)?.names === stayer)
  expect(elections).toBe(1)
})

it('a join costs the members one decision, and no election', () => {
  const world = new World('abcd')
  world.join('abc')
  world.until(() => world.number('a') === 3)
  const seen: string[] = []
  world.onOutput = (proc, output) => {
    if (proc.host !== 'a') return
    if (output.type === 'leader_lost') seen.push('election')
    if (output.type === 'decided' && output.decision.kind === 'release' && output.decision.group?.meeting === null)
      seen.push('change')
  }
  world.join('d', 3)
  world.until(() => world.number('d') > 0)
  expect(seen).toEqual(['change'])
})

it('if two groups find each other, the members of the younger one are excluded', () => {
  const world = new World('abcd')
  world.split(['a', 'b'])
  world.join('cd')
  world.until(() => world.number('c') === 20)
  world.join('ab')
  world.until(() => world.number('a') === 1)
  world.cluster.heal()
  world.until(() => world.ends.size === 2)
  expect(Object.fromEntries(world.ends)).toEqual({ a: 'excluded', b: 'excluded' })
  const number = world.number('c')
  world.until(() => world.number('c') > number)
})

it('100,000 meetings need no more memory than 1,000', () => {
  setFlagsFromString('--expose-gc')
  const collect: () => void = runInNewContext('gc')
  const world = new World('abc', { isChecked: false })
  world.workMs = 1
  world.join('abc')
  const heapAfter = (number: number): number => {
    world.until(() => world.number('a') >= number, 1_000_000)
    collect()
    return process.memoryUsage().heapUsed
  }
  const before = heapAfter(1000)
  // One number per meeting and member would be 2.4 MB.
  expect(heapAfter(100_000) - before).toBeLessThan(1_000_000)
})
