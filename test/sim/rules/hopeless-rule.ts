/** Nobody waits for a majority that can't come about, once it has proof of that. patience.ts checks that nobody gives up too early. */

import { barrierLimits, type Input, type Member, type Output } from '../../../src/barrier/mod.ts'
import { majority } from '../ballots.ts'
import { isSame, votersAt } from '../books.ts'
import type { Checker } from '../checker.ts'
import type { Cluster } from '../cluster.ts'
import { violated } from '../failure.ts'
import type { Proc, Watcher } from '../proc.ts'

/** The time for a newer list of members, and a little more. */
const ALONE_MS = barrierLimits.hopelessMs + 500
/** A peer may first have to lose its leader, and another member may not answer whether it has a newer decision. */
const WITH_OTHERS_MS = 20_000
const SILENCE_MS_MAX = 4000
/** The refusal that proves the end may come one interval late. */
const REFUSED_MS = 1.01 * barrierLimits.refusedMs + 2 * barrierLimits.refusalAgainMs

/** From when on a peer must treat a process as ended, in true time. */
interface Proof {
  readonly ended: Proc
  readonly at: number
  readonly by: 'the word of a launcher' | 'a late proof' | 'lasting refusals'
}

export class HopelessRule implements Watcher {
  readonly #cluster: Cluster
  readonly #checker: Checker
  readonly #proofs = new Map<Proc, Proof[]>()
  /** When each peer last began to wait, began a stage, was resumed, or changed its leader. */
  readonly #movedAt = new Map<Proc, number>()
  readonly #leaderLostAt = new Map<Proc, number>()

  constructor(cluster: Cluster, checker: Checker) {
    this.#cluster = cluster
    this.#checker = checker
  }

  booted(proc: Proc): void {
    this.#proofs.set(proc, [])
  }

  fed(proc: Proc, input: Input): void {
    const { now } = this.#cluster
    if (input.type === 'ready') this.#movedAt.set(proc, now)
    this.#check(proc)

    if (input.type === 'evidence') {
      const isLate = now - (this.#leaderLostAt.get(proc) ?? now) > 5000
      this.#note(proc, input, now, isLate ? 'a late proof' : 'the word of a launcher')
    }
    // Only from then on does every probe get its answer, and only a peer without a leader sends them.
    const isProbing = now > this.#checker.books.healedAt && this.#leaderLostAt.has(proc)
    const refuser =
      input.type === 'unreachable' && this.#cluster.procs.findLast(({ member }) => member.peer === input.peer)
    if (refuser && isProbing) this.#note(proc, refuser.member, now + REFUSED_MS, 'lasting refusals')
  }

  carried(proc: Proc, output: Output): void {
    const { now } = this.#cluster
    if (output.type === 'leader_lost') this.#leaderLostAt.set(proc, now)
    if (output.type === 'leader_elected') {
      this.#leaderLostAt.delete(proc)
      // A late message may win it back for a leader that has ended, until that falls silent.
      if (this.#proofs.get(proc)?.length) this.#movedAt.set(proc, now + SILENCE_MS_MAX)
    }
    if (['run_stage', 'leader_lost', 'decided', 'members_changed'].includes(output.type)) this.#movedAt.set(proc, now)
    if (output.type === 'plan_started') this.#proofs.set(proc, [])
    if (output.type === 'plan_finished' && output.status === 'quorum_lost') this.#count(proc, output.plan.uid)
  }

  #note(proc: Proc, id: Pick<Member, 'peer' | 'incarnation'>, at: number, by: Proof['by']): void {
    const ended = this.#cluster.procs.find(
      ({ member }) => member.peer === id.peer && member.incarnation === id.incarnation,
    )
    if (ended?.state === 'gone') this.#proofs.get(proc)?.push({ ended, at, by })
  }

  /** The proof after which no majority is left, and whether another member may remain. */
  #lastStraw(proc: Proc, uid: string): (Proof & { readonly hasOthers: boolean }) | undefined {
    const { books } = this.#checker
    const members = votersAt(books.ofPlan(uid), books.ofPeer(proc).slots) ?? []
    const all = this.#proofs.get(proc)?.toSorted((a, b) => a.at - b.at) ?? []
    const proofs = members.flatMap((member) => all.find(({ ended }) => isSame(ended.member, member)) ?? [])
    const last = proofs.sort((a, b) => a.at - b.at)[members.length - majority(members.length)]
    return last && { ...last, hasOthers: members.length > 2 }
  }

  #check(proc: Proc): void {
    const { books } = this.#checker
    const own = books.ofPeer(proc)
    if (own.plan === null || own.abortAskedAt !== null) return
    const { stages } = books.ofPlan(own.plan)
    // It finishes a stage after which it may go on alone, and one whose barrier is released.
    const mayFinish = stages[own.position - 1]?.barrier.policy === 'best_effort' || own.decided > own.position
    const last = this.#lastStraw(proc, own.plan)
    if (last === undefined || (own.running && mayFinish) || (own.unilateral && last.by === 'lasting refusals')) return

    const since = Math.max(last.at, this.#movedAt.get(proc) ?? 0, proc.pause?.to ?? 0)
    const waitedMs = this.#cluster.now - since
    if (waitedMs <= (last.hasOthers ? WITH_OTHERS_MS : ALONE_MS)) return
    violated(
      '5 progress',
      `${proc.member.peer} still waits ${waitedMs.toFixed(0)} ms after ${last.by} left no majority`,
    )
  }

  #count(proc: Proc, uid: string): void {
    const last = this.#lastStraw(proc, uid)
    if (last === undefined || last.at > this.#cluster.now + REFUSED_MS - barrierLimits.refusedMs + 5000) return
    this.#checker.tally.add(`waits ended by ${last.by}`)
    if (last.hasOthers) this.#checker.tally.add('waits ended with another member left')
  }
}
