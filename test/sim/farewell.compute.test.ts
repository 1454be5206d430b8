/** The end of a plan or group: every process leaves as soon as it has the last decision, and one member is cut off just then. */

import { describe, expect, it } from 'vitest'
import type { Output, PlanSpec } from '../../src/barrier/mod.ts'
import { barrierSpec, planOf } from '../barrier/plans.ts'
import { Checker } from './checker.ts'
import { Cluster } from './cluster.ts'
import { groupSpec } from './groups/history.ts'
import { GroupRules } from './groups/rules.ts'
import { Prng } from './prng.ts'
import type { Proc } from './proc.ts'
import { Tally } from './tally.ts'

const LAST = 2
const seeds = Array.from({ length: 60 }, (_, index) => index + 1)

type Kind = 'plan' | 'group'

class Ending {
  readonly cluster: Cluster
  readonly prng: Prng
  /** By host: when it got the last decision, and when it left. */
  readonly decidedAt = new Map<string, number>()
  readonly leftAt = new Map<string, number>()
  readonly #kind: Kind
  readonly #leaveMs: number
  #fault: ((victim: Proc) => void) | null = null

  /** Processes leave up to `leaveMs` after the last decision. */
  constructor(kind: Kind, seed: number, leaveMs = 0) {
    this.#kind = kind
    this.#leaveMs = leaveMs
    this.prng = new Prng(seed)
    const hosts = [...'abcdefg'].slice(0, this.prng.pick([3, 3, 5, 7]))
    const stage = (proc: Proc) => ({ durationMs: this.decidedAt.has(proc.host) ? 1e6 : 1500, status: 'ok' }) as const
    const options = { trace: null, clockOffsetMs: 0, clockDrift: 0, copyMessages: true }
    const cluster = new Cluster({ prng: this.prng.fork(), hosts, stage, ...options })
    this.cluster = cluster
    const now = (): number => cluster.now
    const rules = kind === 'group' ? new GroupRules(new Tally()) : new Checker({ now, calm: false, clocksJump: false })
    cluster.watchers.push(rules, { booted() {}, fed() {}, carried: (proc, output) => this.#take(proc, output) })
  }

  /** `fault` hits one member, which may be the leader, when the last decision has been proposed. */
  play(fault: ((victim: Proc) => void) | null): void {
    const { cluster } = this
    this.#fault = fault
    const procs = cluster.hosts.map((host) => cluster.boot(host))
    const spec = this.#spec(procs.length)
    if (this.#kind === 'group') for (const proc of procs) cluster.arrive(proc, { type: 'join', spec })
    else cluster.after(3000, () => cluster.submit(this.prng.pick(procs), spec))
    cluster.run(60_000, () => cluster.live().length === 0)
  }

  /** From the first process that had the last decision to the last one that left. */
  lastedMs(): number {
    return Math.max(...this.leftAt.values()) - Math.min(...this.decidedAt.values())
  }

  isolate({ host }: Proc, lastsMs: number): void {
    const { cluster, prng } = this
    const [mode, isBothWays] = [prng.pick(['drop', 'hold'] as const), prng.chance(0.5)]
    for (const other of cluster.hosts.filter((one) => one !== host)) {
      cluster.cut(other, host, mode)
      if (isBothWays) cluster.cut(host, other, mode)
    }
    cluster.after(lastsMs, () => cluster.heal())
  }

  #spec(count: number): PlanSpec {
    if (this.#kind === 'group') return groupSpec(count, 'majority', null)
    return planOf({ submission: 'p', stages: LAST, barrier: barrierSpec('all_or_nothing'), agents: count })
  }

  #take(proc: Proc, output: Output): void {
    const { cluster, prng } = this
    if (output.type === 'left') this.leftAt.set(proc.host, cluster.now)
    if (output.type === 'send' && output.message.type === 'propose' && output.message.decision.sequence === LAST) {
      const fault = this.#fault
      this.#fault = null
      if (fault !== null) cluster.after(0, () => fault(prng.pick(cluster.live())))
    }
    if (output.type !== 'decided' || output.decision.kind !== 'release' || output.decision.sequence !== LAST) return
    this.decidedAt.set(proc.host, cluster.now)
    cluster.after(prng.between(0, this.#leaveMs), () => cluster.arrive(proc, { type: 'leave', isPatient: true }))
  }
}

describe.each(['plan', 'group'] as const)('the end of a %s', (kind) => {
  it('a member that is cut off for less than 4 s gets the last decision', () => {
    for (const seed of seeds) {
      const ending = new Ending(kind, seed, seed % 2 === 0 ? 0 : 400)
      ending.play((victim) => ending.isolate(victim, ending.prng.between(500, 4000)))
      expect([...ending.decidedAt.keys()].sort(), `seed ${seed}`).toEqual(ending.cluster.hosts)
      expect(ending.cluster.live(), `seed ${seed}`).toEqual([])
    }
  })

  it.each([
    ['without a fault', null, 20],
    ['if a member is killed', 'kill', 500],
    // A silent leader is replaced before the last decision, so that time isn't in the limit.
    ['if a host loses power', 'power', 7200],
  ] as const)('all others leave in bounded time %s', (_, fault, limitMs) => {
    for (const seed of seeds) {
      const ending = new Ending(kind, seed)
      ending.play(fault === null ? null : (victim) => ending.cluster.crash(victim, fault))
      expect(ending.cluster.live(), `seed ${seed}`).toEqual([])
      expect(ending.lastedMs(), `seed ${seed}`).toBeLessThan(limitMs)
    }
  })
})

it('a member that hears first that most others have left still gets the last meeting from the leader', () => {
  for (const seed of seeds.slice(0, 10)) {
    const ending = new Ending('group', seed)
    const { cluster } = ending
    ending.play(() => {
      const leader = cluster.leaders()[0]?.host ?? ''
      const [victim = '', ...others] = cluster.hosts.filter((host) => host !== leader)
      for (const other of others) cluster.network.cut(other, victim, 'hold')
      cluster.network.cut(leader, victim, 'drop')
      cluster.after(3500, () => {
        cluster.heal()
        cluster.network.cut(leader, victim, 'drop')
      })
      cluster.after(5000, () => cluster.heal())
    })
    expect([...ending.decidedAt.keys()].sort(), `seed ${seed}`).toEqual(cluster.hosts)
  }
})

it.each(['kill', 'power'] as const)(
  'a member that is cut off gets the last decision although its leader dies: %s',
  (how) => {
    for (const seed of seeds.slice(0, 20)) {
      const ending = new Ending('plan', seed, 400)
      const { cluster } = ending
      ending.play(() => {
        const [leader] = cluster.leaders()
        const victim = cluster.live().find((proc) => proc !== leader)
        if (leader === undefined || victim === undefined) throw new Error('nobody leads')
        ending.isolate(victim, 3000)
        const dieOnceDecided = (): void =>
          ending.decidedAt.has(leader.host) ? cluster.crash(leader, how) : cluster.after(0.01, dieOnceDecided)
        dieOnceDecided()
      })
      expect([...ending.decidedAt.keys()].sort(), `seed ${seed}`).toEqual(cluster.hosts)
    }
  },
)

it('a second leave ends the wait for a silent member of a plan', () => {
  const ending = new Ending('plan', 1)
  const { cluster } = ending
  ending.play(() => {
    const silent = cluster.live().find((proc) => !cluster.leaders().includes(proc))
    if (silent !== undefined) cluster.crash(silent, 'power')
    cluster.after(1000, () => {
      expect(cluster.live()).toHaveLength(1)
      for (const proc of cluster.live()) cluster.leave(proc)
    })
  })
  expect(ending.lastedMs()).toBeLessThan(1100)
})
