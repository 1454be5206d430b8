/** A barrier with `lostAfterMs` gives up on no living member sooner, and what decisions say of silences and ends is true. */

import type { Decision, Exclusion, Input, Output } from '../../../src/barrier/mod.ts'
import { showDecision } from '../../barrier/trace.ts'
import { sameBallot } from '../ballots.ts'
import { isSame, newlyExcluded, slotOf, votersAt } from '../books.ts'
import type { Checker } from '../checker.ts'
import type { Cluster } from '../cluster.ts'
import { violated } from '../failure.ts'
import type { Proc, Watcher } from '../proc.ts'

/** Clocks differ in speed. */
const SLACK = 0.99
/** The longest wait of an abort, and a little more. */
const ABORT_MS = 16_000

export class SilenceRule implements Watcher {
  readonly #cluster: Cluster
  readonly #checker: Checker
  /** By receiver and sender: when the last message arrived on an open connection, in true time. */
  readonly #heardAt = new Map<Proc, Map<string, number>>()
  readonly #checked = new WeakSet<Decision>()

  constructor(cluster: Cluster, checker: Checker) {
    this.#cluster = cluster
    this.#checker = checker
  }

  booted(proc: Proc): void {
    this.#heardAt.set(proc, new Map())
  }

  fed(proc: Proc, input: Input): void {
    if (input.type !== 'message' || proc.links.get(input.from)?.member.incarnation !== input.incarnation) return
    this.#heardAt.get(proc)?.set(input.from, this.#cluster.now)
  }

  carried(leader: Proc, output: Output): void {
    if (output.type !== 'send' || output.message.type !== 'propose') return
    const { ballot, decision } = output.message
    if (decision.kind === 'start' || !sameBallot(ballot, decision.ballot) || this.#checked.has(decision)) return
    this.#checked.add(decision)

    const book = this.#checker.books.ofPlan(decision.plan.uid)
    for (const one of newlyExcluded(book, decision)) if (one.reason === 'dead') this.#checkLoss(leader, decision, one)
    if (decision.silences !== undefined) this.#checker.tally.add('listed silences')
  }

  #checkLoss(leader: Proc, decision: Decision, { peer, hasEnded, silentMs }: Exclusion): void {
    const book = this.#checker.books.ofPlan(decision.plan.uid)
    const member = votersAt(book, slotOf(decision))?.find((one) => one.peer === peer)
    const lost = this.#cluster.procs.find((one) => member !== undefined && isSame(one.member, member))
    if (lost === undefined || lost.state === 'gone') return
    if (hasEnded) violated('7 honesty', `${showDecision(decision)} says that ${peer} has ended`)

    const barrier = book.stages[decision.sequence - 1]?.barrier
    if (barrier?.lostAfterMs === undefined || barrier.policy === 'majority' || silentMs === undefined) return
    // An abort that waits for the others' work keeps its first reason, although the member may be back by then.
    const heardAt = this.#heardAt.get(leader)?.get(peer) ?? Number.NEGATIVE_INFINITY
    const unheardMs =
      decision.kind === 'abort' && this.#cluster.now - heardAt < ABORT_MS ? silentMs : this.#cluster.now - heardAt
    if (Math.min(silentMs, unheardMs) < SLACK * barrier.lostAfterMs) {
      violated('nobody alive is lost', `${showDecision(decision)} gives up on ${peer} after ${unheardMs.toFixed(0)} ms`)
    }
    this.#checker.tally.add('losses after the whole wait')
  }
}
