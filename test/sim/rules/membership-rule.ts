/**
 * Nobody alive is lost: a member that is alive, and reachable again before the time limits of its policy have passed, is still a
 * member. The rule knows when hosts really could reach each other, and compares that with what leaders say.
 */

import type { BarrierSpec, Decision, Exclusion, Member, Message, Output, PlanRef } from '../../../src/barrier/mod.ts'
import { barrierLimits } from '../../../src/barrier/mod.ts'
import { showDecision } from '../../barrier/trace.ts'
import { majority, sameBallot } from '../ballots.ts'
import { isSame, keyOf, newlyExcluded, readyKey, slotOf, votersAt } from '../books.ts'
import type { Checker } from '../checker.ts'
import type { Cluster } from '../cluster.ts'
import { violated } from '../failure.ts'
import type { Absence } from '../network.ts'
import type { Proc, Watcher } from '../proc.ts'

/** Two hosts that can reach each other again are connected again after this long, ms. */
const RECONNECT_MS = 2200
/** Timers and clocks may be off by this much, ms. */
const SLACK_MS = 100

interface Barrier {
  readonly plan: PlanRef
  readonly sequence: number
  readonly slot: number
}

export class MembershipRule implements Watcher {
  readonly #cluster: Cluster
  readonly #checker: Checker
  readonly #electedAt = new Map<Proc, number>()
  /** A proposal may be sent again much later. */
  readonly #checked = new WeakSet<Decision>()
  /** An abort keeps its first reason, so it is judged by when its leader began to collect: what would have been wrong to say then. */
  readonly #aborts = new Map<Proc, { readonly key: string; readonly faults: ReadonlyMap<string, string | null> }>()

  constructor(cluster: Cluster, checker: Checker) {
    this.#cluster = cluster
    this.#checker = checker
  }

  booted(): void {}

  fed(): void {}

  carried(proc: Proc, output: Output): void {
    if (output.type === 'leader_elected' && output.ballot.peer === proc.member.peer) {
      this.#electedAt.set(proc, this.#cluster.now)
    }
    if (output.type === 'send' && output.message.type === 'stop') this.#noteAbort(proc, output.message)
    if (output.type !== 'send' || output.message.type !== 'propose') return
    const { ballot, decision } = output.message
    if (decision.kind === 'start' || !sameBallot(ballot, decision.ballot) || this.#checked.has(decision)) return
    this.#checked.add(decision)
    const book = this.#checker.books.ofPlan(decision.plan.uid)
    const barrier = { plan: decision.plan, sequence: decision.sequence, slot: slotOf(decision) }
    const abort = this.#aborts.get(proc)
    const earlier = abort?.key === keyOf(barrier.slot, ballot) + book.uid ? abort.faults : null
    for (const one of newlyExcluded(book, decision)) {
      const fault = earlier === null ? this.#faultOf(proc, barrier, one) : earlier.get(`${one.peer} ${one.reason}`)
      if (fault != null) violated('nobody alive is lost', `${showDecision(decision)} calls ${one.peer} ${fault}`)
    }
  }

  #noteAbort(leader: Proc, { ballot, plan, sequence }: Extract<Message, { type: 'stop' }>): void {
    const { slots: slot } = this.#checker.books.ofPeer(leader)
    const key = keyOf(slot, ballot) + plan.uid
    if (this.#aborts.get(leader)?.key === key) return

    const faults = new Map<string, string | null>()
    for (const { peer } of votersAt(this.#checker.books.ofPlan(plan.uid), slot) ?? []) {
      for (const reason of ['dead', 'straggler'] as const) {
        faults.set(`${peer} ${reason}`, this.#faultOf(leader, { plan, sequence, slot }, { peer, reason }))
      }
    }
    this.#aborts.set(leader, { key, faults })
  }

  /** Returns what is wrong with that exclusion, if the leader makes it now; null if nothing is. */
  #faultOf(
    leader: Proc,
    { plan, sequence, slot }: Barrier,
    { peer, reason }: Pick<Exclusion, 'peer' | 'reason'>,
  ): string | null {
    const book = this.#checker.books.plans.get(plan.uid)
    const members = (book && votersAt(book, slot)) ?? []
    const member = members.find((one) => one.peer === peer)
    const other = this.#cluster.procs.findLast((one) => one.member.peer === peer)
    const barrier = book?.stages[sequence - 1]?.barrier
    if (book === undefined || member === undefined || other === undefined || barrier === undefined) return null
    const takesPart =
      this.#checker.planOf(other) === book.uid && !book.gaveUp.has(other) && !this.#checker.isAlone(other)
    if (other.state !== 'up' || !isSame(other.member, member) || !takesPart) return null
    if (reason === 'dead' && !this.#mayBeLost(leader, other, barrier, members)) {
      return `dead${this.#since(leader, other)}`
    }
    const readyAt = book.readies.get(readyKey(sequence, peer))?.at
    const reportMs = RECONNECT_MS + 2 * barrier.heartbeatIntervalMs
    if (reason !== 'straggler' || readyAt === undefined || this.#cluster.now - readyAt < reportMs) return null
    if (this.#absences(leader, other).some(({ to }) => to === null || this.#cluster.now - to < reportMs)) return null
    return 'late, which was ready in time'
  }

  /** It has been away for longer than the policy allows, or has not had time to connect again since. */
  #mayBeLost(leader: Proc, other: Proc, barrier: BarrierSpec, members: readonly Member[]): boolean {
    const { heartbeatIntervalMs, missedThreshold, queryRetries, queryTimeoutMs } = barrier
    const { now, network } = this.#cluster
    const queriesMs = Math.max(1, queryRetries) * queryTimeoutMs
    const silenceMs = heartbeatIntervalMs * missedThreshold
    // A new leader couldn't hear the members before, and takes the silence of its predecessor for theirs.
    const isNew = now - (this.#electedAt.get(leader) ?? 0) < silenceMs + queriesMs
    // Members say something once per heartbeat: their silence may have begun before the network failed.
    const limitMs = queriesMs + (isNew ? 0 : silenceMs - heartbeatIntervalMs) - SLACK_MS
    // It takes a leader that long to notice that it is cut off itself.
    const noticedMs = (barrierLimits.deafIntervals + 1) * heartbeatIntervalMs
    const own = [leader.pause, this.#cutOff(leader, other, members)].filter((one) => one !== null)
    const away = [joined(network.absence(leader.host, other.host), heartbeatIntervalMs), other.pause].filter(
      (one) => one !== undefined && one !== null,
    )
    return away.some(({ from, to }) => {
      const until = to ?? now
      const excusedMs = Math.max(
        0,
        ...own.map((one) => Math.min(until, one.to ?? now) - Math.max(from, one.from + noticedMs)),
      )
      // It takes a moment to connect again, and that counts like the outage itself, unless everybody was affected.
      const connectedAt = excusedMs > 0 ? until : Math.min(now, until + RECONNECT_MS)
      return connectedAt - from - excusedMs >= limitMs && now - until < RECONNECT_MS
    })
  }

  /** When the leader last couldn't reach a majority itself. All cuts heal together. */
  #cutOff(leader: Proc, other: Proc, members: readonly Member[]): Absence | null {
    const hosts = members.flatMap(
      ({ peer }) => this.#cluster.procs.findLast((one) => one.member.peer === peer)?.host ?? [],
    )
    const { network } = this.#cluster
    const isHeard = (host: string) => network.passes(host, leader.host)
    // A leader that can't send, but hears the others, has no reason to excuse the one that it doesn't hear.
    const noticed = hosts.filter((host) => isHeard(other.host) || !isHeard(host) || network.connects(host, leader.host))
    const cuts = noticed.flatMap((host) => network.absence(leader.host, host) ?? [])
    const to = cuts.some((one) => one.to === null) ? null : Math.max(...cuts.map((one) => one.to ?? 0))
    const starts = cuts
      .filter((one) => one.to === to)
      .map(({ from }) => from)
      .sort((a, b) => a - b)
    const from = starts[members.length - majority(members.length)]
    return from === undefined ? null : { from, to }
  }

  #absences(leader: Proc, other: Proc): Absence[] {
    const all = [this.#cluster.network.absence(leader.host, other.host), leader.pause, other.pause]
    return all.filter((one) => one !== undefined && one !== null)
  }

  #since(leader: Proc, other: Proc): string {
    const { now } = this.#cluster
    const told = this.#absences(leader, other).map(({ from, to }) => {
      return `${(now - from).toFixed(0)} ms ago for ${((to ?? now) - from).toFixed(0)} ms`
    })
    return told.length === 0 ? ', which was always reachable' : `, which was unreachable ${told.join(' and ')}`
  }
}

/** Two absences are one if there was no time for a heartbeat between them. */
function joined(last: Absence | undefined, heartbeatMs: number): Absence | undefined {
  if (last?.before === undefined || last.from - (last.before.to ?? last.from) >= heartbeatMs) return last
  return joined({ ...last.before, to: last.to }, heartbeatMs)
}
