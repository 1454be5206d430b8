/** A cluster for hand-written scenarios: everything goes as planned, except what the test breaks. */

import type { Output, PlanSpec } from '../../src/barrier/mod.ts'
import { Checker } from './checker.ts'
import { Cluster } from './cluster.ts'
import { IncarnationRule } from './incarnations.ts'
import type { CutMode } from './network.ts'
import { Prng } from './prng.ts'
import type { Proc } from './proc.ts'
import { PromiseRule } from './promises.ts'
import { AbortRule } from './rules/abort-rule.ts'
import { EditionRule } from './rules/edition-rule.ts'
import { LoadRule } from './rules/load-rule.ts'
import { MembershipRule } from './rules/membership-rule.ts'
import { hostName } from './scenario.ts'
import { SteadyRule } from './steady.ts'
import { Witnesses, type WitnessOptions } from './witnesses.ts'

const LOOK_MS = 5

export interface Seen {
  readonly at: number
  readonly host: string
  readonly output: Output
}

export interface RehearsalOptions {
  readonly count: number
  readonly seed?: number
  readonly stageMs?: (host: string, sequence: number) => number
  /** Size of each member's results, and how much a host can send and receive per millisecond. */
  readonly chars?: number
  readonly charsPerMs?: number
  readonly messageMs?: number
  /** The test uses `cluster.narrows`, so members that are in contact may still be lost. */
  readonly hasFaultyPaths?: boolean
  /** See ClusterOptions. */
  readonly areHostsApart?: boolean
  readonly armMs?: (host: string) => number
  /** See StageRun. */
  readonly loadArmMs?: (host: string) => number
  readonly showsWorkMs?: (host: string) => number
}

export class Rehearsal {
  readonly cluster: Cluster
  readonly checker: Checker
  /** The peers' outputs, except messages. */
  readonly seen: Seen[] = []
  readonly #steady: SteadyRule

  /** `stageMs` is the duration of a stage, which may depend on the host. */
  constructor(options: RehearsalOptions) {
    const { count, seed = 1, stageMs = () => 100, chars = 0, charsPerMs, armMs, hasFaultyPaths = false } = options
    this.cluster = new Cluster({
      prng: new Prng(seed),
      hosts: Array.from({ length: count }, (_, index) => hostName(index)),
      stage: (proc, _plan, sequence) => ({
        durationMs: stageMs(proc.host, sequence),
        status: 'ok',
        chars,
        loadArmMs: options.loadArmMs?.(proc.host),
        showsWorkMs: options.showsWorkMs?.(proc.host),
      }),
      trace: null,
      clockOffsetMs: 1000,
      clockDrift: 0,
      copyMessages: false,
      areHostsApart: options.areHostsApart === true,
      ...(charsPerMs === undefined ? {} : { charsPerMs, messageMs: options.messageMs }),
      ...(armMs === undefined ? {} : { armMs: ({ host }) => armMs(host) }),
    })
    const { cluster } = this
    this.checker = new Checker({
      now: () => cluster.now,
      calm: false,
      clocksJump: false,
      losesLarge: () => hasFaultyPaths,
    })
    this.#steady = new SteadyRule(cluster, this.checker)
    // With limited bandwidth a leader may be unable to send, so it doesn't count as healthy.
    if (charsPerMs === undefined && !hasFaultyPaths)
      cluster.watchers.push(this.#steady, new MembershipRule(cluster, this.checker))
    cluster.watchers.push(new LoadRule(cluster, this.checker, { clocksJump: false, isPrompt: true }))
    cluster.watchers.push(new AbortRule(cluster, this.checker, false))
    cluster.watchers.push(this.checker, new IncarnationRule(), new PromiseRule(), {
      booted: () => undefined,
      fed: () => undefined,
      carried: ({ host }, output) => {
        if (output.type !== 'send' && output.type !== 'broadcast') this.seen.push({ at: cluster.now, host, output })
      },
    })
  }

  /** Lets the drivers keep editions. Call it before `start`. */
  keepEditions(options: WitnessOptions): Witnesses {
    const witnesses = new Witnesses(this.cluster, options)
    this.cluster.watchers.push(witnesses, new EditionRule(this.cluster, this.checker, witnesses))
    return witnesses
  }

  /** Waits until all peers are up and one of them leads. Then it submits the plan. */
  submit(spec: PlanSpec): void {
    const { cluster } = this
    for (const host of cluster.hosts) cluster.boot(host)
    this.until(30_000, () => this.elections().length > 0)
    // Peers that met late may still elect another leader.
    cluster.run(cluster.now + 3000)
    const [first] = cluster.live()
    if (first === undefined) throw new Error('nobody is there')
    cluster.submit(first, spec)
  }

  /** Submits the plan, and waits until all run its first stage. Returns the leader. */
  start(spec: PlanSpec): Proc {
    this.submit(spec)
    this.until(30_000, () => this.cluster.live().every(({ stage }) => stage?.sequence === 1))
    return this.leader()
  }

  leader(): Proc {
    const [leader] = this.cluster.leaders()
    if (leader === undefined) throw new Error('nobody leads')
    return leader
  }

  others(proc: Proc): Proc[] {
    return this.cluster.live().filter((other) => other !== proc)
  }

  /** Runs until `done()`. Throws if that takes longer than `ms`. */
  until(ms: number, done: () => boolean): void {
    const end = this.cluster.now + ms
    while (!done()) {
      if (this.cluster.now >= end) throw new Error(`it does not come to that within ${ms} ms`)
      this.cluster.run(Math.min(end, this.cluster.now + LOOK_MS))
    }
  }

  /** Loses all messages from `from` to `to` from now on. */
  cut(from: readonly Proc[], to: readonly Proc[]): void {
    for (const a of from) {
      for (const b of to) {
        if (a === b) continue
        this.cluster.network.cut(a.host, b.host, 'drop')
        this.#steady.cut(a.host, b.host, 0)
      }
    }
  }

  /**
   * Cuts all links between two groups in both directions, as a switch without power does: connections break after a
   * while.
   */
  separate(some: readonly Proc[], others: readonly Proc[], mode: CutMode, lastsMs: number): void {
    for (const a of some) {
      for (const b of others) {
        if (a === b) continue
        this.cluster.cut(a.host, b.host, mode)
        this.cluster.cut(b.host, a.host, mode)
        this.#steady.cut(a.host, b.host, lastsMs)
      }
    }
  }

  /** Peers by how their plan ended. */
  endings(): Record<string, string> {
    const ends: Record<string, string> = {}
    for (const { host, output } of this.seen) {
      if (output.type === 'plan_finished') ends[host] = output.status
    }
    return ends
  }

  /** The members that were excluded from the plan, according to the survivors. */
  exclusions(): string[] {
    const lines = this.seen.flatMap(({ output }) => {
      if (output.type !== 'decided' || output.decision.kind === 'start') return []
      const { excluded, sequence } = output.decision
      return excluded.map(({ name, reason }) => `${name} at ${sequence}: ${reason}`)
    })
    return [...new Set(lines)]
  }

  elections(): Seen[] {
    return this.seen.filter(({ host, output }) => output.type === 'leader_elected' && output.ballot.peer === host)
  }
}
