/**
 * Histories in which a fault of the network stays: a host or one path loses large messages, one path is cut, or a link is very slow. The
 * barriers have the default timers and no timeout, as those of a stage with a fixed count. So only the rule for stuck messages ends them.
 */

import { type BarrierSpec, type Exclusion, InvariantError, type Output, type PlanSpec } from '../../src/barrier/mod.ts'
import { majority } from './ballots.ts'
import { isSame } from './books.ts'
import { Checker } from './checker.ts'
import { Cluster } from './cluster.ts'
import { SimFailure, violated } from './failure.ts'
import type { History, HistoryOptions } from './fuzz.ts'
import type { Line } from './narrows.ts'
import { Prng } from './prng.ts'
import type { Proc } from './proc.ts'
import { PromiseRule } from './promises.ts'
import { AbortRule } from './rules/abort-rule.ts'
import { LoadRule } from './rules/load-rule.ts'
import { hostName } from './scenario.ts'
import { Witnesses } from './witnesses.ts'

export const rareWithPaths = [
  'stuck report',
  'stuck decision',
  'stuck ping',
  'stuck any',
  'starts refused for a stuck plan',
  'losses that name a path',
  'slow barriers of over 60 s',
]

/** `mute`: it is connected again and again, but none of its messages arrives. */
const FAULTS = ['lossy host', 'lossy host', 'lossy path', 'cut path', 'mute host', 'slow host'] as const
const STAGES = 3
const STAGE_MS = 8000
/** The wait for a stuck message, with the stage before it, an election, a lease and the wait of an abort. */
const ROUND_MS = 60_000 + STAGE_MS + 32_000

/** Runs one history. Throws SimFailure. */
export function runPathHistory(seed: number, options: HistoryOptions = {}): History {
  try {
    return new PathHistory(seed, options).play()
  } catch (error) {
    if (error instanceof InvariantError) throw new SimFailure('crash', error.message)
    throw error
  }
}

class PathHistory {
  readonly #prng: Prng
  readonly #cluster: Cluster
  readonly #checker: Checker
  readonly #fault: (typeof FAULTS)[number]
  readonly #spec: PlanSpec
  /** The faulty host, and the other end if only one path is faulty. Empty before the fault. */
  #ends: readonly Proc[] = []
  #refusal: string | null = null
  /** When the last decision was made, or the fault began. */
  #movedAt = 0
  /** The faulty host has led, or a leader was elected, since then. */
  #isLeaderHit = false
  #slots = 0

  constructor(seed: number, { trace, members }: HistoryOptions) {
    const prng = new Prng(seed).fork()
    this.#prng = prng
    this.#fault = prng.pick(FAULTS)
    const hosts = Array.from({ length: members ?? prng.pick([2, 3, 3, 4, 5, 7]) }, (_, index) => hostName(index))
    const loadArmMs = prng.chance(0.5) ? 100 : undefined
    const cluster = new Cluster({
      prng: prng.fork(),
      hosts,
      trace: trace ?? null,
      clockOffsetMs: 1000,
      clockDrift: 0.0001,
      copyMessages: false,
      stage: () => ({ durationMs: prng.between(0.5, 1) * STAGE_MS, status: 'ok', chars: 100_000, loadArmMs }),
    })
    this.#cluster = cluster
    this.#spec = planOf(prng, hosts.length)

    const { narrows } = cluster
    const losesLarge = (host: string): boolean =>
      this.#fault === 'mute host' || hosts.some((one) => narrows.losesLarge(host, one) || narrows.losesLarge(one, host))
    this.#checker = new Checker({ now: () => cluster.now, calm: false, clocksJump: false, losesLarge })
    cluster.watchers.push(
      this.#checker,
      new PromiseRule(),
      new LoadRule(cluster, this.#checker, { clocksJump: false, isPrompt: false }),
      new AbortRule(cluster, this.#checker, false),
      { booted: () => undefined, fed: () => undefined, carried: (proc, output) => this.#onOutput(proc, output) },
    )
    if (prng.chance(0.7))
      cluster.watchers.push(new Witnesses(cluster, { everyMs: 4000, hostsOf: () => hosts, stopMs: () => 20 }))
  }

  play(): History {
    const cluster = this.#cluster
    for (const host of cluster.hosts) cluster.boot(host)
    cluster.run(5000)
    const submitter = cluster.leaders()[0] ?? this.#prng.pick(cluster.live())
    if (this.#prng.chance(0.15)) this.#strike()
    else cluster.after(this.#prng.between(0, 2 * STAGE_MS), () => this.#strike())
    cluster.submit(submitter, this.#spec)

    do {
      cluster.run(cluster.now + 1000)
      this.#checkProgress()
    } while (!this.#isOver())
    if (this.#fault === 'slow host') this.#mustBeComplete()
    this.#checker.tally.add('histories')
    return { counts: this.#checker.tally.counts, simulatedMs: cluster.now }
  }

  #strike(): void {
    const cluster = this.#cluster
    const prng = this.#prng
    const [leader] = cluster.leaders()
    const follower = prng.pick(cluster.live().filter((proc) => proc !== leader))
    const isPath = this.#fault.endsWith('path')
    const victim = leader !== undefined && !isPath && prng.chance(0.4) ? leader : follower
    const others = isPath && leader !== undefined ? [leader] : cluster.live().filter((proc) => proc !== victim)
    this.#ends = isPath ? [victim, ...others] : [victim]
    this.#movedAt = cluster.now
    this.#isLeaderHit = victim === leader
    this.#checker.tally.add(`fault ${this.#fault}${victim === leader ? ' of the leader' : ''}`)

    const ways = this.#fault === 'cut path' ? 'both' : prng.pick(['in', 'out', 'both'] as const)
    const paths = others.flatMap(({ host }): [string, string][] => [
      ...(ways === 'in' && this.#fault !== 'mute host' ? [] : [[victim.host, host] as [string, string]]),
      ...(ways === 'out' || this.#fault === 'mute host' ? [] : [[host, victim.host] as [string, string]]),
    ])
    // A report takes 10 or 40 s. Each path is a stream of its own, but the leader's large messages may wait in one queue.
    const line = { charsPerMs: prng.pick([2.5, 10]), isOvertaken: false, charsMax: 900_000, freeAt: 0 }
    const queue = victim === leader && prng.chance(0.5) ? { ...line, isOvertaken: true } : null
    const lineFrom = (host: string): Line => (host === victim.host ? queue : null) ?? { ...line }
    cluster.narrows.stallMs = prng.pick([0, 1800])
    for (const [from, to] of paths) {
      if (this.#fault === 'slow host') cluster.narrows.slowDown(from, to, lineFrom(from))
      else if (this.#fault === 'cut path') cluster.cut(from, to, 'drop')
      else if (this.#fault === 'mute host') cluster.narrows.loseAll(from, to)
      else cluster.narrows.loseLarge(from, to)
    }
    if (this.#fault === 'mute host' || (this.#fault === 'lossy host' && prng.chance(0.3)))
      this.#keepReconnecting(victim)
  }

  #keepReconnecting(proc: Proc): void {
    this.#cluster.reconnect(proc)
    this.#cluster.after(this.#fault === 'mute host' ? 2500 : 7000, () => this.#keepReconnecting(proc))
  }

  #onOutput(proc: Proc, output: Output): void {
    if (output.type === 'leader_elected' && output.ballot.peer === proc.member.peer) this.#isLeaderHit = true
    if (output.type === 'submit_outcome' && output.outcome.status !== 'accepted') {
      this.#refusal = output.outcome.detail
      if (this.#refusal.includes("didn't reach it")) this.#checker.tally.add('starts refused for a stuck plan')
    }
    if (output.type !== 'decided' || output.unilateral || output.decision.sequence < this.#slots) return

    const { decision } = output
    if (this.#fault === 'slow host' && this.#cluster.now - this.#movedAt > 60_000 + STAGE_MS)
      this.#checker.tally.add('slow barriers of over 60 s')
    this.#slots = decision.sequence + 1
    this.#movedAt = this.#cluster.now
    this.#isLeaderHit = proc === this.#ends[0]
    if (decision.kind !== 'start') for (const one of decision.excluded) this.#checkLoss(decision.leader, one)
  }

  /** A loss has an end of a faulty path, its evidence is true, and a path that others don't share is named with both ends. */
  #checkLoss(leader: string, { name, reason, path }: Exclusion): void {
    const { tally } = this.#checker
    const ends = this.#ends.map(({ host }) => host)
    if (!ends.includes(name) && !ends.includes(path?.leader ?? leader)) violated('7 honesty', `${name} is blamed`)
    if (path?.stuck !== undefined) tally.add(`stuck ${path.stuck.message}`)
    if (path?.stuck !== undefined && path.stuck.forMs < 60_000)
      violated('nobody alive is lost', `${name} is lost early`)
    if (path?.isHeardByOthers && this.#fault === 'mute host' && name === ends[0])
      violated('7 honesty', `nobody has heard ${name}`)

    const hasWaited = this.#spec.stages[0]?.barrier.lostAfterMs !== undefined
    if (this.#fault !== 'cut path' || reason !== 'dead' || !hasWaited) return
    if (!path?.isHeardByOthers) violated('7 honesty', `${name} is blamed alone, although others hear it`)
    tally.add('losses that name a path')
  }

  /** The processes whose ends this history waits for: all whose paths are whole, or all if the network is only slow or they are too few. */
  #awaited(): Proc[] {
    const whole = this.#cluster.live().filter((proc) => proc !== this.#ends[0])
    const hasMajority = whole.length >= majority(this.#cluster.hosts.length)
    return this.#fault !== 'slow host' && hasMajority ? whole : this.#cluster.live()
  }

  #isOver(): boolean {
    const isIdle = (proc: Proc): boolean => this.#checker.planOf(proc) === null
    return this.#slots === 0 ? this.#refusal !== null : this.#awaited().every(isIdle)
  }

  /**
   * A barrier needs at most one round, and a second one if the leader changes or its decision is stuck too. Without a majority, the members also wait for
   * `agent_barrier_timeout`, or finish the plan alone. So does the end of a single faulty path that misses the last decision.
   */
  #checkProgress(): void {
    const cluster = this.#cluster
    const [book] = [...this.#checker.books.plans.values()].filter(({ chosen }) => chosen.has(0))
    const members = book?.slots.get(book.slots.size - 1)?.decision.members
    const whole = cluster.live().filter((proc) => proc !== this.#ends[0])
    const voters = whole.filter((proc) => members?.some((one) => isSame(one, proc.member)) ?? true)
    const isOpen = this.#slots <= STAGES && book?.chosen.get(this.#slots - 1)?.decision.kind !== 'abort'
    const canDecide = isOpen && voters.length >= majority(members?.length ?? cluster.hosts.length)

    const rounds = canDecide ? 1 + Number(this.#isLeaderHit) : 2 + STAGES
    const startMs = this.#slots === 0 && this.#fault !== 'lossy path' ? this.#spec.agentReadyTimeoutMs : 0
    const boundMs = this.#fault === 'slow host' ? 3_600_000 : rounds * ROUND_MS + startMs
    if (cluster.now - this.#movedAt <= boundMs) return
    throw new SimFailure(
      'liveness',
      `5 progress: with a ${this.#fault}, slot ${this.#slots} is open after ${boundMs} ms`,
    )
  }

  #mustBeComplete(): void {
    if (this.#refusal !== null) violated('nobody alive is lost', `a slow link refuses the plan: ${this.#refusal}`)
    for (const { ended } of this.#checker.books.plans.values()) {
      for (const [{ host }, status] of ended) {
        if (status !== 'completed') violated('nobody alive is lost', `${host} ends ${status} on a slow link`)
      }
    }
  }
}

function planOf(prng: Prng, count: number): PlanSpec {
  const policy = prng.pick(['all_or_nothing', 'all_or_nothing', 'majority', 'best_effort'] as const)
  const barrier: BarrierSpec = {
    policy,
    heartbeatIntervalMs: 1000,
    missedThreshold: 3,
    queryTimeoutMs: 1000,
    queryRetries: 2,
    lostAfterMs: policy === 'all_or_nothing' ? 60_000 : undefined,
    barrierTimeoutMs: 120_000,
    stragglerGraceMs: 10_000,
    untimed: true,
  }
  const isLeased = policy === 'majority' && prng.chance(0.5)
  const stages = Array.from({ length: STAGES }, (_, index) => ({
    barrierName: `stage-${index + 1}-s`,
    name: `s${index + 1}`,
    optional: false,
    barrier,
    isLeased,
  }))
  const wanted = { kind: 'count', count } as const
  return { submission: 's', hash: 's', yaml: '#'.repeat(10_000), stages, wanted, agentReadyTimeoutMs: 300_000 }
}
