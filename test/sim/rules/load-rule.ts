/** Who may touch the storage, and when: common starts and leases. It compares in true time. */

import type { Decision, Input, Output } from '../../../src/barrier/mod.ts'
import { majority } from '../ballots.ts'
import { isSame, membersAt, newlyExcluded } from '../books.ts'
import type { Checker } from '../checker.ts'
import type { Cluster } from '../cluster.ts'
import { violated } from '../failure.ts'
import type { Proc, Watcher } from '../proc.ts'

type Of<T extends Output['type']> = Extract<Output, { type: T }>

/** Estimates of one start may differ by this much, ms. */
const SAME_START_MS = 250

export interface LoadRuleOptions {
  /** A clock that jumps ends a leader's wait early. */
  readonly clocksJump: boolean
  /** Messages are quick or lost, so the members can compare their clocks. */
  readonly isPrompt: boolean
}

export class LoadRule implements Watcher {
  readonly #cluster: Cluster
  readonly #checker: Checker
  readonly #options: LoadRuleOptions
  /** The end of the lease in each process's running stage, by its own clock. */
  readonly #leases = new Map<Proc, number>()
  /** Processes that still run a leased stage from which the others have dropped them as lost. */
  readonly #dropped = new Set<Proc>()
  readonly #armed = new Set<Proc>()
  /** By plan and sequence: the starts that members were told. */
  readonly #starts = new Map<string, Map<string, number>>()
  readonly #seen = new Set<string>()

  constructor(cluster: Cluster, checker: Checker, options: LoadRuleOptions) {
    this.#cluster = cluster
    this.#checker = checker
    this.#options = options
  }

  booted(): void {}

  fed(proc: Proc, input: Input): void {
    if (input.type === 'load_armed') this.#armed.add(proc)
  }

  carried(proc: Proc, output: Output): void {
    if (output.type === 'run_stage') for (const known of [this.#leases, this.#dropped, this.#armed]) known.delete(proc)
    if (output.type === 'lease') this.#renewed(proc, output)
    if (output.type === 'start_load') this.#started(proc, output)
    if (output.type === 'decided' && !output.unilateral) this.#decided(output.decision)
    if (output.type === 'members_changed') this.#decided(output.change)
  }

  #renewed(proc: Proc, { until }: Of<'lease'>): void {
    const ownNow = proc.clock.at(this.#cluster.now)
    if ((this.#leases.get(proc) ?? ownNow) < ownNow && until > ownNow)
      this.#checker.tally.add('leases renewed after their end')
    this.#leases.set(proc, until)
    this.#checkIdle(proc)
  }

  #decided(decision: Decision): void {
    if (decision.kind !== 'release') return
    const { plan, sequence, changes = 0, members } = decision
    const key = `${plan.uid} ${sequence + changes}`
    const book = this.#checker.books.ofPlan(plan.uid)
    if (this.#seen.has(key) || book.stages[sequence - 1]?.isLeased !== true) return
    this.#seen.add(key)

    const lost = newlyExcluded(book, decision).flatMap(({ peer, reason }) => (reason === 'dead' ? peer : []))
    for (const proc of this.#cluster.live()) {
      const isAtWork = proc.stage?.plan.uid === plan.uid && proc.stage.sequence === sequence
      if (!isAtWork || !lost.includes(proc.member.peer) || members.some((one) => isSame(one, proc.member))) continue
      this.#checker.tally.add('silent members dropped from leased work')
      this.#dropped.add(proc)
      this.#checkIdle(proc)
    }
  }

  #checkIdle(proc: Proc): void {
    if (!this.#dropped.has(proc) || this.#options.clocksJump) return
    const leftMs = (this.#leases.get(proc) ?? Number.POSITIVE_INFINITY) - proc.clock.at(this.#cluster.now)
    if (leftMs > 0)
      violated('lease', `${proc.member.peer} may work for ${leftMs.toFixed(0)} ms after the others went on`)
  }

  /** Once a majority has a start, every other member gets the same, however late. */
  #started(proc: Proc, { plan, sequence, startAt }: Of<'start_load'>): void {
    const { peer, name } = proc.member
    if (!this.#armed.delete(proc))
      violated('common start', `${peer} starts a load that isn't armed, or starts it twice`)

    const at = proc.clock.when(startAt)
    if (at < this.#cluster.now - 1000) this.#checker.tally.add('starts learned late')

    const book = this.#checker.books.ofPlan(plan.uid)
    const mayStartAlone = this.#checker.isAlone(proc) || book.stages[sequence - 1]?.barrier.policy === 'best_effort'
    if (mayStartAlone || this.#options.clocksJump || !this.#options.isPrompt) return

    const key = `${plan.uid} ${sequence}`
    const starts = this.#starts.get(key) ?? new Map<string, number>()
    const earlier = [...starts.values()].filter((other) => other < at - SAME_START_MS)
    if (earlier.length >= majority(membersAt(book, sequence)?.length ?? 0)) {
      violated('common start', `${peer} starts ${(at - Math.max(...earlier)).toFixed(0)} ms after a majority`)
    }
    this.#starts.set(key, starts.set(name, at))
  }
}
