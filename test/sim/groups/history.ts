/**
 * One history of a group. Each host runs a program that joins, meets in a loop, and is started again when it ends. First
 * processes join, leave, crash and pause, and splits of the network move. Then all is repaired, and all hosts must meet.
 */

import type { Output, PlanSpec } from '../../../src/barrier/mod.ts'
import { Cluster } from '../cluster.ts'
import { SimFailure, violated } from '../failure.ts'
import { IncarnationRule } from '../incarnations.ts'
import { fairWeather } from '../network.ts'
import { Prng } from '../prng.ts'
import type { Proc, Watcher } from '../proc.ts'
import { Tally } from '../tally.ts'
import { GroupRules } from './rules.ts'

/** Cases that must occur in a large number of histories. */
export const rareInGroups = [
  'changes carried over',
  'excluded dead',
  'excluded left',
  'excluded straggler',
  'meetings carried over',
  'meetings with newcomers',
  'members of younger groups',
  'messages relay',
  'newcomers took over',
  'peers ended aborted',
  'peers ended quorum_lost',
  'splits moved',
]

/** After the repair: dead connections close (20 s), groups without a majority give up, and their processes join again. */
const RECOVERY_MS = 90_000
/** Without faults, a leaver is dropped within a few round trips and one election. */
const CALM_LEAVE_MS = 1500

export function groupSpec(size: number, policy: 'majority' | 'all_or_nothing', timeoutMs: number | null): PlanSpec {
  const barrier = {
    policy,
    heartbeatIntervalMs: 1000,
    missedThreshold: 3,
    queryTimeoutMs: 1000,
    queryRetries: 2,
    barrierTimeoutMs: 12_000,
    stragglerGraceMs: timeoutMs ?? 0,
    untimed: timeoutMs === null,
  }
  const stages = [{ barrierName: 'meeting', name: 'meeting', optional: false, barrier }]
  const wanted = { kind: 'count', count: size } as const
  return {
    submission: 'group',
    hash: 'group',
    yaml: '',
    stages,
    wanted,
    agentReadyTimeoutMs: 5000,
    group: { size, isOpen: true },
  }
}

export interface GroupHistory {
  readonly counts: ReadonlyMap<string, number>
  readonly simulatedMs: number
}

/** Throws SimFailure. */
export function runGroupHistory(
  seed: number,
  options: { members?: number; trace?: (line: string) => void } = {},
): GroupHistory {
  try {
    return new History(seed, options.members, options.trace ?? null).run()
  } catch (error) {
    throw error instanceof SimFailure
      ? error
      : new SimFailure('crash', error instanceof Error ? `${error.stack}` : `${error}`)
  }
}

type Trouble = 'leave' | 'all leave' | 'kill' | 'power' | 'pause' | 'split' | 'one way' | 'heal'

class History implements Watcher {
  readonly #prng: Prng
  readonly #world: Cluster
  readonly #tally = new Tally()
  readonly #spec: PlanSpec
  /** Processes only join and leave. Then nobody may be lost. */
  readonly #isCalm: boolean
  readonly #healAt: number
  /** The chance of a fault just when a decision is being made. */
  readonly #ambushChance: number
  #ambushesLeft = 6
  readonly #leftAt = new Map<Proc, number>()
  readonly #inGroup = new Set<Proc>()
  #side: readonly string[] = []
  /** Processes that have held a meeting of all hosts since the repair. */
  readonly #done = new Set<Proc>()

  constructor(seed: number, members: number | undefined, trace: ((line: string) => void) | null) {
    const prng = new Prng(seed)
    this.#prng = prng
    const hosts = Array.from({ length: members ?? prng.pick([2, 3, 3, 4, 5, 5, 6]) }, (_, at) => `h${at.toString(36)}-`)
    this.#isCalm = seed % 5 === 0
    this.#healAt = prng.between(6000, 22_000)
    this.#ambushChance = this.#isCalm ? 0 : prng.pick([0, 0.03, 0.15])
    const timeoutMs = !this.#isCalm && prng.chance(0.3) ? prng.between(100, 2000) : null
    this.#spec = groupSpec(prng.int(1, hosts.length), prng.chance(0.85) ? 'majority' : 'all_or_nothing', timeoutMs)
    const workMs = prng.pick([600, 1500, 4000])
    const chars = prng.chance(0.1) ? 20_000 : 0
    const stage = () => {
      const durationMs = this.#world.now > this.#healAt ? 500 : prng.between(0, workMs)
      return { durationMs, status: 'ok', chars } as const
    }
    const clocks = { clockOffsetMs: 5000, clockDrift: 0.0005 }
    this.#world = new Cluster({ prng: prng.fork(), hosts, stage, trace, ...clocks, copyMessages: seed % 16 === 3 })
    this.#world.watchers.push(new IncarnationRule(), new GroupRules(this.#tally), this)
  }

  run(): GroupHistory {
    const [world, prng] = [this.#world, this.#prng]
    if (!this.#isCalm && prng.chance(0.5)) {
      const [loss, duplication, reordering] = [prng.pick([0, 0.02, 0.15]), prng.between(0, 0.1), prng.between(0, 0.3)]
      world.network.weather = { ...fairWeather, loss, duplication, reordering, reorderMs: prng.pick([5, 100, 2000]) }
    }
    for (const host of world.hosts)
      world.at(prng.between(0, prng.chance(0.75) ? 300 : this.#healAt), () => this.#start(host))
    for (let left = prng.int(2, 9); left > 0; left -= 1) {
      world.at(prng.between(500, this.#healAt), () => this.#trouble(this.#anyTrouble(), null))
    }
    world.run(this.#healAt)
    world.network.weather = { ...fairWeather }
    world.heal()
    for (const proc of world.live()) world.resume(proc)
    // Like the mesh, try again to connect: the last attempt may have met a cut or a pause.
    world.after(3000, () => world.heal())
    if (!world.run(this.#healAt + RECOVERY_MS, () => this.#done.size === world.hosts.length)) {
      const states = world.live().map((proc) => {
        const { role, plan, sequence } = world.statusOf(proc)
        return `${proc.member.peer} ${role} ${plan?.uid ?? 'idle'}#${sequence}`
      })
      throw new SimFailure('liveness', `the hosts don't meet again: ${states.join(', ')}`)
    }
    return { counts: this.#tally.counts, simulatedMs: world.now }
  }

  #start(host: string): void {
    if (this.#world.procOn(host) !== undefined) return
    // Real processes always have a new peer ID. The core must not rely on that.
    const proc = this.#world.boot(host, !this.#isCalm && this.#prng.chance(0.3))
    this.#world.arrive(proc, { type: 'join', spec: this.#spec })
    this.#watchHandshakes(proc, false)
  }

  /** Like the mesh, tells a process about peers that it can reach, but that haven't said hello. */
  #watchHandshakes(proc: Proc, wasConnecting: boolean): void {
    const world = this.#world
    if (proc.state === 'gone' || this.#inGroup.has(proc)) return
    const isUnmet = (other: Proc) => other !== proc && proc.links.get(other.member.peer) !== other
    const isConnecting = world.live().some((other) => isUnmet(other) && world.network.connects(proc.host, other.host))
    if (isConnecting !== wasConnecting) world.arrive(proc, { type: 'connecting', isConnecting })
    world.after(200, () => this.#watchHandshakes(proc, isConnecting))
  }

  #restart({ host }: Proc): void {
    this.#world.after(this.#prng.between(10, this.#prng.pick([100, 3000])), () => this.#start(host))
  }

  #anyTrouble(): Trouble {
    const leaving: [Trouble, number][] = [
      ['leave', 4],
      ['all leave', 1],
    ]
    if (this.#isCalm) return this.#prng.weighted(leaving)
    return this.#prng.weighted<Trouble>([
      ...leaving,
      ['kill', 2],
      ['power', 1],
      ['pause', 2],
      ['split', 6],
      ['one way', 1],
      ['heal', 1],
    ])
  }

  #trouble(trouble: Trouble, chosen: Proc | null): void {
    const [world, prng] = [this.#world, this.#prng]
    if (world.now > this.#healAt || world.live().length === 0) return
    const proc = chosen ?? (prng.chance(0.4) ? world.leaders()[0] : undefined) ?? prng.pick(world.live())
    if (proc.state === 'gone') return
    if (trouble === 'leave') this.#leave(proc)
    else if (trouble === 'all leave') for (const { peer } of world.statusOf(proc).members) this.#leaveSoon(peer)
    else if (trouble === 'split') this.#split(proc)
    else if (trouble === 'heal') world.heal()
    else if (trouble === 'one way') for (const host of world.hosts) world.cut(proc.host, host, 'drop')
    else if (trouble === 'pause') {
      world.pause(proc)
      world.after(prng.between(500, 9000), () => world.resume(proc))
    } else {
      world.crash(proc, trouble)
      this.#restart(proc)
    }
  }

  #leaveSoon(peer: string): void {
    const proc = this.#world.live().find(({ member }) => member.peer === peer)
    if (proc !== undefined) this.#world.after(this.#prng.between(0, 3), () => this.#leave(proc))
  }

  #leave(proc: Proc): void {
    if (!this.#leftAt.has(proc)) this.#leftAt.set(proc, this.#world.now)
    this.#world.leave(proc)
  }

  /** Splits the hosts in two, or moves the host of `proc` to the other side of the last split. */
  #split({ host }: Proc): void {
    const [world, prng] = [this.#world, this.#prng]
    const moves = this.#side.length > 0 && prng.chance(0.7)
    if (moves) this.#tally.add('splits moved')
    if (!moves) this.#side = prng.shuffled(world.hosts).slice(0, prng.int(1, Math.ceil(world.hosts.length / 2)))
    else this.#side = this.#side.includes(host) ? this.#side.filter((one) => one !== host) : [...this.#side, host]
    world.heal()
    const mode = prng.pick(['drop', 'drop', 'hold'] as const)
    for (const here of this.#side) {
      for (const there of world.hosts.filter((one) => !this.#side.includes(one))) {
        world.cut(here, there, mode)
        world.cut(there, here, mode)
      }
    }
  }

  booted(): void {}

  fed(): void {}

  carried(proc: Proc, output: Output): void {
    const world = this.#world
    if (output.type === 'send') this.#ambush(proc, output.message.type)
    else if (output.type === 'plan_started') this.#inGroup.add(proc)
    else if (output.type === 'decided' && world.now > this.#healAt) {
      const { decision } = output
      const isMeeting = decision.kind === 'release' && decision.group?.meeting != null
      if (isMeeting && decision.members.length === world.hosts.length) this.#done.add(proc)
    } else if (output.type === 'left') {
      this.#inGroup.delete(proc)
      this.#done.delete(proc)
      this.#restart(proc)
    }
    if (this.#isCalm) this.#checkCalm(proc, output)
  }

  #ambush(proc: Proc, type: string): void {
    if (!['accept', 'propose', 'decided', 'welcome', 'promise', 'depart'].includes(type)) return
    if (this.#ambushesLeft === 0 || !this.#prng.chance(this.#ambushChance)) return
    this.#ambushesLeft -= 1
    // Before the message arrives, or just after it.
    this.#world.after(this.#prng.pick([0, 0.3, 0.7]), () =>
      this.#trouble(this.#anyTrouble(), this.#prng.chance(0.6) ? proc : null),
    )
  }

  #checkCalm(proc: Proc, output: Output): void {
    const { peer } = proc.member
    const leftAt = this.#leftAt.get(proc)
    if (output.type === 'submit_outcome' || (output.type === 'plan_finished' && leftAt === undefined)) {
      violated('calm', `${peer} is out without any fault: ${JSON.stringify(output)}`)
    }
    if (output.type === 'left' && this.#world.now - (leftAt ?? 0) > CALM_LEAVE_MS)
      violated('calm', `${peer} left slowly`)
    if (output.type !== 'decided' || output.decision.kind !== 'release') return
    const lost = output.decision.group?.meeting?.lost.find(({ reason }) => reason !== 'left')
    if (lost !== undefined) violated('calm', `${lost.name} was ${lost.reason} without any fault`)
  }
}
