/** An abort stops the load at once, waits for the work of those that answer, and calls nobody stopped whose load still runs. */

import {
  type AbortDecision,
  barrierLimits,
  type Input,
  type Output,
  type Unreported,
} from '../../../src/barrier/mod.ts'
import { sameBallot } from '../ballots.ts'
import { isSame } from '../books.ts'
import type { Checker } from '../checker.ts'
import type { Cluster } from '../cluster.ts'
import { violated } from '../failure.ts'
import type { Proc, Watcher } from '../proc.ts'

/** A timer may be this late, ms. */
const SLACK_MS = 50
/** Clocks differ in speed. */
const SLACK = 0.99

/** What the rule knows of one process in its current plan. Times are true times. */
interface Watched {
  /** Its running stage has not been told to stop. */
  isUntold: boolean
  /** Its running stage was told to stop before it began, so it has no load. */
  isStopped: boolean
  hasLoad: boolean
  /** When it was asked to abort, or last heard a collecting leader after that. Null if it wasn't asked. */
  waitsSince: number | null
  /** As a leader: when it first and last told the members to stop, and its last sign of life from each peer. */
  collects: { readonly since: number; readonly term: number; readonly slots: number } | null
  readonly heardAt: Map<string, number>
  /** The end of its lease, by its own clock. */
  lease: number
  /** Somebody has said that it does no work from this time on. */
  idleFrom: number
}

export class AbortRule implements Watcher {
  readonly #cluster: Cluster
  readonly #checker: Checker
  readonly #clocksJump: boolean
  readonly #watched = new Map<Proc, Watched>()
  readonly #keepers = new Set<Proc>()
  readonly #leavers = new Set<Proc>()
  readonly #checked = new WeakSet<AbortDecision>()

  constructor(cluster: Cluster, checker: Checker, clocksJump: boolean) {
    this.#cluster = cluster
    this.#checker = checker
    this.#clocksJump = clocksJump
  }

  booted(): void {}

  fed(proc: Proc, input: Input): void {
    if (input.type === 'keeps_editions') this.#keepers.add(proc)
    if (input.type === 'leave') this.#leavers.add(proc)
    const own = this.#watched.get(proc)
    if (own === undefined) return

    if (input.type === 'ready') own.hasLoad = false
    if (input.type === 'abort' && own.waitsSince === null) this.#asked(proc, own)
    if (input.type !== 'message') return
    own.heardAt.set(input.from, this.#cluster.now)
    if (input.message.type === 'stop' && own.waitsSince !== null) this.#mustLeave(proc, own)
  }

  carried(proc: Proc, output: Output): void {
    if (output.type === 'plan_started') this.#watched.set(proc, newWatched())
    const own = this.#watched.get(proc)
    if (own === undefined) return

    switch (output.type) {
      case 'run_stage':
        own.isUntold = true
        own.hasLoad = !own.isStopped
        own.lease = Number.POSITIVE_INFINITY
        if (own.isStopped) this.#mustStopNow(proc, own)
        else this.#checkIdle(proc, own)
        return
      case 'stop_stage':
        own.isUntold = false
        own.isStopped = true
        return
      case 'lease':
        own.lease = output.until
        return this.#checkIdle(proc, own)
      case 'send':
        return this.#said(proc, own, output.message)
      case 'plan_finished':
        this.#watched.delete(proc)
        if (output.unreported !== undefined) this.#checkEnds(proc, output.plan.uid, output.unreported)
        return
      default:
        return
    }
  }

  #said(proc: Proc, own: Watched, message: Extract<Output, { type: 'send' }>['message']): void {
    if ((message.type === 'ping' || message.type === 'ready') && message.stopped !== undefined) own.isStopped = true
    if (message.type === 'stop') {
      const { slots } = this.#checker.books.ofPeer(proc)
      const { term } = message.ballot
      this.#checker.books.ofPlan(message.plan.uid).collectedAt = this.#cluster.now
      if (own.collects?.term !== term || own.collects.slots !== slots)
        own.collects = { since: this.#cluster.now, term, slots }
      this.#checkBound(proc, own.collects.since)
      if (own.waitsSince !== null) this.#mustLeave(proc, own)
    }
    if (message.type !== 'propose' || message.decision.kind !== 'abort') return
    const { decision, ballot } = message
    if (sameBallot(ballot, decision.ballot) && !this.#checked.has(decision)) this.#checkWaited(proc, own, decision)
    this.#checked.add(decision)
  }

  #asked(proc: Proc, own: Watched): void {
    if (this.#keepers.has(proc)) this.#mustStopNow(proc, own)
    this.#mustLeave(proc, own)
  }

  #mustStopNow(proc: Proc, own: Watched): void {
    this.#cluster.after(0, () => {
      if (this.#watched.get(proc) === own && proc.stage !== null && own.isUntold)
        violated('anyone can stop', `${proc.member.peer} goes on with its load after an abort`)
    })
  }

  /** Begins the time after which a process that was asked to abort must have left its plan. */
  #mustLeave(proc: Proc, own: Watched): void {
    const since = this.#cluster.now
    own.waitsSince = since
    const check = (): void => {
      if (this.#watched.get(proc) === own && own.waitsSince === since && this.#hasRunSince(proc, since))
        violated('anyone can stop', `${proc.member.peer} stays in its plan after an abort`)
    }
    this.#cluster.after(barrierLimits.stopAloneMs + SLACK_MS, () => {
      // A leader that waits for its own stage may have nobody to tell.
      const awaitsItself = this.#checker.books.ofPeer(proc).running && this.#cluster.statusOf(proc).role === 'leader'
      if (awaitsItself) this.#cluster.after(barrierLimits.stopMs + barrierLimits.collectMs, check)
      else check()
    })
  }

  #hasRunSince({ state, pause }: Proc, since: number): boolean {
    return !this.#clocksJump && state === 'up' && (pause === null || (pause.to ?? since) < since)
  }

  #checkBound(leader: Proc, since: number): void {
    const waitedMs = this.#cluster.now - since
    if (this.#hasRunSince(leader, since) && waitedMs * SLACK > barrierLimits.stopMs + barrierLimits.collectMs)
      violated('5 progress', `${leader.member.peer} still collects for an abort after ${waitedMs.toFixed(0)} ms`)
  }

  /** A leader only goes on without the report of a connected member after the whole wait, or if that member was silent before. */
  #checkWaited(leader: Proc, own: Watched, decision: AbortDecision): void {
    const { now } = this.#cluster
    const book = this.#checker.books.ofPlan(decision.plan.uid)
    const barrier = book.stages[decision.sequence - 1]?.barrier
    if (!this.#keepers.has(leader) || this.#leavers.has(leader) || this.#clocksJump || barrier === undefined) return
    const since = own.collects?.term === decision.ballot.term ? own.collects.since : now
    if (now - since >= SLACK * barrierLimits.stopMs) return this.#checker.tally.add('aborts after the whole wait')

    const silenceMs = SLACK * barrier.heartbeatIntervalMs * barrier.missedThreshold
    const { peers } = this.#cluster.statusOf(leader)
    for (const { peer, state, wasExcluded } of decision.unreported ?? []) {
      const member = leader.links.get(peer)
      const isConnected = peers.some((one) => one.member.peer === peer && one.connected)
      const isIn = member !== undefined && this.#watched.has(member) && !this.#checker.isAlone(member)
      const isNamed = isIn && decision.members.some((one) => isSame(one, member.member))
      const wasHeard = since - (own.heardAt.get(peer) ?? Number.NEGATIVE_INFINITY) < silenceMs
      if (state === 'unknown' && !wasExcluded && isConnected && isNamed && wasHeard && !isStuck(decision, peer))
        violated('6 nothing lost', `${leader.member.peer} aborts after ${(now - since).toFixed(0)} ms without ${peer}`)
    }
  }

  /** Each member that isn't called unknown must be idle, now and later. So must an unknown one after its time. */
  #checkEnds(teller: Proc, uid: string, unreported: readonly Unreported[]): void {
    const members = this.#checker.books.ofPeer(teller).lastDecision?.members ?? []
    const isAlone = this.#checker.isAlone(teller)
    for (const [proc, own] of this.#watched) {
      const end = unreported.find(({ peer }) => peer === proc.member.peer)
      const isMember = members.some((member) => isSame(member, proc.member))
      if (this.#checker.planOf(proc) !== uid || !isMember || isAlone) continue

      this.#checker.tally.add(`members ${end?.state ?? 'reported'} at an abort`)
      if (end?.state === 'unknown' && (end.forMs === undefined || this.#clocksJump)) continue
      if (end?.forMs !== undefined) this.#checker.tally.add('unknown members with an end')
      own.idleFrom = Math.min(own.idleFrom, this.#cluster.now + (end?.forMs ?? 0))
      this.#checkIdle(proc, own)
    }
  }

  #checkIdle(proc: Proc, own: Watched): void {
    if (proc.stage === null || !own.hasLoad || own.idleFrom === Number.POSITIVE_INFINITY) return
    const stage = this.#checker.books.ofPlan(proc.stage.plan.uid).stages[proc.stage.sequence - 1]
    // The lease comes in the same step as the stage, and the simulated load has no common end.
    const isUnknown = stage?.isLeased === true ? own.lease === Number.POSITIVE_INFINITY : stage?.loadMs !== undefined
    if (isUnknown || own.lease <= proc.clock.at(Math.max(this.#cluster.now, own.idleFrom))) return
    violated('7 honesty', `${proc.member.peer} counts as stopped, but its load runs`)
  }
}

function isStuck({ excluded }: AbortDecision, peer: string): boolean {
  return excluded.some((one) => one.peer === peer && one.path?.stuck !== undefined)
}

function newWatched(): Watched {
  const never = Number.POSITIVE_INFINITY
  return {
    isUntold: false,
    isStopped: false,
    hasLoad: false,
    waitsSince: null,
    collects: null,
    heardAt: new Map(),
    lease: never,
    idleFrom: never,
  }
}
