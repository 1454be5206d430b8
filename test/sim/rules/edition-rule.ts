/** Rule 6 for running stages: a decision has the newest edition of each process without a final report, and no work twice. */

import {
  barrierLimits,
  type Decision,
  type Output,
  type ReleaseDecision,
  type StageReport,
} from '../../../src/barrier/mod.ts'
import { LAST_SERIAL } from '../../../src/barrier/protocol/editions.ts'
import { showDecision } from '../../barrier/trace.ts'
import { sameBallot } from '../ballots.ts'
import { isChange, isSame, type PlanBook, readyKey, slotOf, votersAt } from '../books.ts'
import type { Checker } from '../checker.ts'
import type { Cluster } from '../cluster.ts'
import { violated } from '../failure.ts'
import type { Proc, Watcher } from '../proc.ts'
import { isDeposit, nameOfWork, SERIALS_PER_PASS, type Witnesses } from '../witnesses.ts'

type Outcome = Exclude<Decision, { kind: 'start' }>

/** A leader's last question. */
interface Question {
  /** In its own clock. */
  readonly at: number
  /** By work: the serial that each process held then. */
  readonly held: ReadonlyMap<string, ReadonlyMap<Proc, number>>
}

/** A leader that proposes sooner after its question has had all answers. */
const LEAST_WAIT_MS = barrierLimits.collectLeastMs - 1

function rankOf({ serial, pass = 0 }: StageReport): number {
  return Math.max(serial ?? Number.POSITIVE_INFINITY, pass * SERIALS_PER_PASS)
}

export class EditionRule implements Watcher {
  readonly #cluster: Cluster
  readonly #checker: Checker
  readonly #witnesses: Witnesses
  /** By plan and slot, then by leader. */
  readonly #questions = new Map<string, Map<Proc, Question>>()
  readonly #checked = new WeakSet<Decision>()

  constructor(cluster: Cluster, checker: Checker, witnesses: Witnesses) {
    this.#cluster = cluster
    this.#checker = checker
    this.#witnesses = witnesses
  }

  booted(): void {}

  fed(): void {}

  carried(proc: Proc, output: Output): void {
    if (output.type === 'editions_wanted' && output.asker === proc.member.peer) this.#asked(proc, output)
    if (output.type === 'decided' && output.unilateral && output.decision.kind === 'release') {
      this.#checkAlone(proc, output.decision)
    }
    if (output.type !== 'send' || output.message.type !== 'propose') return
    const { ballot, decision } = output.message
    if (decision.kind === 'start' || decision.sequence === 0) return
    if (!sameBallot(ballot, decision.ballot) || this.#checked.has(decision)) return
    this.#checked.add(decision)

    const book = this.#checker.books.ofPlan(decision.plan.uid)
    const ranks = this.#checkReports(book, decision)
    this.#checkNewest(proc, book, decision, ranks)
    this.#checkProofs(book, decision)
    for (const peer of decision.kind === 'release' ? decision.ready : []) {
      if (book.readies.get(readyKey(decision.sequence, peer))?.payload.endsWith(' stopped') !== true) continue
      violated('4 policy', `${showDecision(decision)} counts ${peer}, whose stage was cut short`)
    }
  }

  #asked(leader: Proc, { plan, wanted }: Extract<Output, { type: 'editions_wanted' }>): void {
    const held = new Map<string, Map<Proc, number>>()
    for (const work of wanted) {
      held.set(
        nameOfWork(plan, work),
        new Map(this.#cluster.live().map((proc) => [proc, this.#witnesses.serialAt(proc, plan, work)])),
      )
    }
    const key = `${plan.uid}#${this.#checker.books.ofPeer(leader).slots}`
    const questions = this.#questions.get(key) ?? new Map<Proc, Question>()
    this.#questions.set(key, questions.set(leader, { at: leader.clock.at(this.#cluster.now), held }))
  }

  /** The first release of a peer that goes on alone has the newest edition that it held of each other member. */
  #checkAlone(proc: Proc, decision: ReleaseDecision): void {
    const { slots, decided } = this.#checker.books.ofPeer(proc)
    if (decision.sequence !== decided) return

    const book = this.#checker.books.ofPlan(decision.plan.uid)
    const question = this.#questions.get(`${book.uid}#${slots}`)?.get(proc)
    const ranks = new Map(decision.reports.map((report) => [nameOfWork(decision.plan, report), rankOf(report)]))
    for (const member of (votersAt(book, slots) ?? []).filter((one) => !isSame(one, proc.member))) {
      const of = { ...member, sequence: decision.sequence }
      const work = nameOfWork(decision.plan, of)
      const held = question?.held.get(work)?.get(proc) ?? this.#witnesses.serialAt(proc, decision.plan, of)
      const rank = ranks.get(work) ?? -1
      const isIdle = book.readies.get(readyKey(decision.sequence, member.peer))?.isIdle === true
      // It may have had the edition of a make-up before the decision that begins it.
      if (rank < held && held < SERIALS_PER_PASS && !isIdle)
        violated('6 nothing lost', `${proc.member.peer}, alone, drops edition ${held} of ${work}`)
      if (rank >= 0 && rank < LAST_SERIAL) this.#checker.tally.add('editions in a unilateral release')
    }
  }

  /** Returns the rank of each piece of work, in this decision or an earlier one. */
  #checkReports(book: PlanBook, decision: Outcome): Map<string, number> {
    const ranks = new Map<string, number>()
    const repeatable = new Set<string>()
    for (const [slot, { decision: earlier }] of book.slots) {
      if (slot >= slotOf(decision) || earlier.kind === 'start') continue
      for (const report of earlier.reports) {
        const work = nameOfWork(decision.plan, report)
        ranks.set(work, rankOf(report))
        if (earlier.sequence === decision.sequence && !isChange(decision)) repeatable.add(work)
      }
    }

    for (const report of decision.reports) {
      const work = nameOfWork(decision.plan, report)
      const before = ranks.get(work) ?? -1
      const wasFinal = rankOf(report) >= LAST_SERIAL || (report.serial === 0 && report.pass !== undefined)
      if (!report.payload.startsWith(wasFinal ? work : `${work} ${report.serial} `)) {
        violated('7 honesty', `${showDecision(decision)} passes off another report as ${work}`)
      }
      if (decision.reports.some((other) => other !== report && nameOfWork(decision.plan, other) === work)) {
        violated('6 nothing lost', `${showDecision(decision)} has two reports of ${work}`)
      }
      if (repeatable.delete(work) && rankOf(report) === before) continue
      if (rankOf(report) <= before) violated('6 nothing lost', `${showDecision(decision)} carries an outdated ${work}`)
      ranks.set(work, rankOf(report))
      this.#count(decision, report, before)
    }

    const chars = decision.reports.reduce((sum, { payload }) => sum + payload.length, 0)
    if (repeatable.size > 0 && chars + barrierLimits.payloadCharsMax < barrierLimits.reportsCharsMax) {
      violated('6 nothing lost', `${showDecision(decision)} doesn't repeat ${[...repeatable]}`)
    }
    return ranks
  }

  #checkNewest(leader: Proc, book: PlanBook, decision: Outcome, ranks: ReadonlyMap<string, number>): void {
    const questions = this.#questions.get(`${book.uid}#${slotOf(decision)}`)
    const question = questions?.get(leader)
    if (questions !== undefined && questions.size > 1)
      this.#checker.tally.add('decisions after another leader had collected')

    for (const work of [...this.#workOf(book, decision), ...this.#droppedBefore(book, decision)]) {
      const rank = ranks.get(work) ?? -1
      if (rank >= LAST_SERIAL) continue
      const held = question?.held.get(work)
      if (question === undefined || held === undefined)
        violated('6 nothing lost', `${showDecision(decision)}: nobody was asked for ${work}`)
      if (rank > (held.get(leader) ?? -1)) this.#checker.tally.add('editions that the leader lacked')
      // A release that has stopped waiting for a witness must say so, because the next one has to ask again.
      const mayLack = decision.kind === 'abort' || decision.lacksWitness === true
      if (mayLack && leader.clock.at(this.#cluster.now) - question.at >= LEAST_WAIT_MS) continue
      for (const [holder, serial] of held) {
        if (serial <= rank || !this.#mustAnswer(leader, holder, decision)) continue
        violated(
          '6 nothing lost',
          `${showDecision(decision)} lacks edition ${serial} of ${work}, which ${holder.member.peer} has`,
        )
      }
    }
  }

  /** Only a release says which members its leader takes for alive. */
  #mustAnswer(leader: Proc, holder: Proc, decision: Outcome): boolean {
    if (holder === leader) return true
    if (decision.kind !== 'release' || isChange(decision)) return false
    const known = this.#cluster.statusOf(leader).peers.find(({ member }) => isSame(member, holder.member))
    return known?.connected === true && decision.members.some((member) => isSame(member, holder.member))
  }

  /** The work that the decision must account for: that of its stage, and that of stages which were released without a member. */
  #workOf(book: PlanBook, decision: Outcome): string[] {
    const members = votersAt(book, slotOf(decision)) ?? []
    const concerned = isChange(decision)
      ? members.filter(({ peer }) => decision.excluded.some((one) => one.peer === peer))
      : members
    return concerned.flatMap((member) => {
      const sequences = [decision.sequence]
      for (let sequence = decision.sequence - 1; sequence > 0; sequence -= 1) {
        if (!book.chosen.get(sequence)?.decision.members.some((one) => isSame(one, member))) break
        sequences.push(sequence)
      }
      const worked = sequences.filter((sequence) => book.readies.get(readyKey(sequence, member.peer))?.isIdle !== true)
      return worked.map((sequence) => nameOfWork(decision.plan, { ...member, sequence }))
    })
  }

  /** The work of processes that were dropped since the last release that all its members had answered for. */
  #droppedBefore(book: PlanBook, decision: Outcome): string[] {
    const work: string[] = []
    for (let slot = slotOf(decision) - 1; slot > 0 && !isChange(decision); slot -= 1) {
      const earlier = book.slots.get(slot)?.decision
      if (earlier?.kind !== 'release' || !(isChange(earlier) || earlier.lacksWitness)) break

      const dropped = (votersAt(book, slot) ?? []).filter((one) => !earlier.members.some((kept) => isSame(kept, one)))
      work.push(...dropped.map((one) => nameOfWork(decision.plan, { ...one, sequence: earlier.sequence })))
    }
    return work
  }

  /** A decision that calls a process lost, and not only silent, needs proof: that process must be gone. */
  #checkProofs(book: PlanBook, decision: Outcome): void {
    const isRepeated = ({ backAt }: Outcome['excluded'][number]): boolean => backAt !== undefined && !isChange(decision)
    const ended = decision.excluded.filter((one) => one.reason === 'dead' && !one.isSilent && !isRepeated(one))
    for (const member of votersAt(book, slotOf(decision)) ?? []) {
      if (!ended.some(({ peer }) => peer === member.peer)) continue
      if (this.#cluster.live().some((proc) => isSame(proc.member, member))) {
        violated('7 honesty', `${showDecision(decision)} says that ${member.peer} has ended, but it is alive`)
      }
    }
  }

  #count(decision: Outcome, report: StageReport, before: number): void {
    const { tally } = this.#checker
    const isFinal = report.serial === undefined
    const release = isChange(decision) ? 'a change' : 'a release'
    if (!isFinal) tally.add(`editions in ${decision.kind === 'abort' ? 'an abort' : release}`)
    if (before >= 0) tally.add(`editions replaced by ${isFinal ? 'a final report' : 'a newer one'}`)
    if (isDeposit(report)) tally.add('deposits carried')
    if (report.payload.endsWith(' stopped')) tally.add('stopped reports carried')
  }
}
