/** Checks each peer's way through its plan: order, no early start, no lost results, honest reports. */

import { barrierLimits, type Decision, type Output, type ReleaseDecision } from '../../../src/barrier/mod.ts'
import { showDecision } from '../../barrier/trace.ts'
import { majority } from '../ballots.ts'
import {
  type Books,
  type CheckerOptions,
  changesIn,
  isSame,
  type PlanBook,
  readyKey,
  returnedBy,
  slotOf,
  votersAt,
} from '../books.ts'
import { violated } from '../failure.ts'
import type { Proc } from '../proc.ts'
import type { AgreementRule } from './agreement-rule.ts'

export class CourseRule {
  readonly #books: Books
  readonly #options: CheckerOptions
  readonly #agreement: AgreementRule

  constructor(books: Books, options: CheckerOptions, agreement: AgreementRule) {
    this.#books = books
    this.#options = options
    this.#agreement = agreement
  }

  started(proc: Proc, output: Extract<Output, { type: 'plan_started' }>): void {
    const own = this.#books.ofPeer(proc)
    if (own.plan !== null)
      violated('one plan at a time', `${proc.member.peer} starts ${output.plan.uid} during ${own.plan}`)
    const book = this.#books.ofPlan(output.plan.uid)
    const before = book.ended.get(proc)
    const wasCutOff = (before === 'excluded' || before === 'quorum_lost') && !own.unilateral
    if (output.plan.number + (wasCutOff ? 1 : 0) <= own.planNumberMax) {
      violated('3 order', `plan ${output.plan.number} starts again`)
    }
    book.ended.delete(proc)
    book.refused.delete(proc)
    if (wasCutOff) book.gaveUp.delete(proc)
    own.slotsBefore = wasCutOff ? own.slots : 0
    own.slots = 0
    own.plan = output.plan.uid
    own.planNumberMax = output.plan.number
    own.decided = 0
    own.position = 0
    own.running = false
    own.isReady = false
    own.unilateral = false
    own.reportedAlone.clear()
    own.isStopped = false
    own.lastDecision = null
    own.waitingSince = this.#ownNow(proc)
    const founders = wasCutOff ? [] : output.decision.members
    own.enteredAt = founders.some((member) => isSame(member, proc.member)) ? 0 : null
    const chosen = [...book.slots.values()].slice(own.slotsBefore)
    const named = [...founders, ...chosen.flatMap(({ decision }) => returnedBy(decision))]
    if (!named.some((member) => isSame(member, proc.member))) {
      violated('2 no early start', `${proc.member.peer} takes part without being named`)
    }
  }

  ready(proc: Proc): void {
    const own = this.#books.ofPeer(proc)
    own.waitingSince = this.#ownNow(proc)
    own.running = false
    own.isReady = true
  }

  decided(proc: Proc, decision: Decision): void {
    this.changed(proc, decision)
    this.#books.ofPeer(proc).decided += 1
  }

  changed(proc: Proc, decision: Decision): void {
    const own = this.#books.ofPeer(proc)
    const { sequence } = decision
    if (own.plan !== decision.plan.uid) violated('3 order', `${proc.member.peer} decides for a plan it is not in`)
    if (own.unilateral) violated('7 honesty', `${proc.member.peer} continued alone and now decides with others`)
    if (sequence !== own.decided || slotOf(decision) !== own.slots)
      violated('3 order', `${proc.member.peer} decides ${sequence} after ${own.decided - 1}`)
    const book = this.#books.ofPlan(decision.plan.uid)
    this.#agreement.actsOn(proc, book, decision)
    const isAdmitted = own.slots >= own.slotsBefore && returnedBy(decision).some((one) => isSame(one, proc.member))
    if (own.enteredAt === null && isAdmitted) {
      own.enteredAt = sequence - 1
      own.position = sequence - 1
    }
    own.slots += 1
    own.lastDecision = decision
  }

  unilateral(proc: Proc, decision: Decision): void {
    const own = this.#books.ofPeer(proc)
    const stage = this.#books.ofPlan(decision.plan.uid).stages[decision.sequence - 1]
    if (own.plan !== decision.plan.uid) violated('3 order', `${proc.member.peer} releases itself outside its plan`)
    if (stage?.barrier.policy !== 'best_effort') {
      violated('4 policy', `${proc.member.peer} releases itself under ${stage?.barrier.policy}`)
    }
    if (decision.sequence !== own.position) violated('3 order', `${proc.member.peer} releases itself out of turn`)
    if (decision.kind !== 'release' || decision.ready.some((peer) => peer !== proc.member.peer)) {
      violated('7 honesty', `${proc.member.peer}, alone, speaks for others`)
    }
    if (own.isStopped) violated('4 policy', `${proc.member.peer} continues alone although it was stopped`)
    this.#checkAlone(proc, decision)
    if (!own.unilateral) this.#mustHaveWaited(proc, stage.barrier.barrierTimeoutMs)
    if (this.#options.calm) violated('5 progress', `${proc.member.peer} continues alone although there is no fault`)
    own.unilateral = true
    own.lastDecision = decision
  }

  /** A peer that continues alone names all others as excluded, and carries no report twice. */
  #checkAlone(proc: Proc, decision: ReleaseDecision): void {
    const own = this.#books.ofPeer(proc)
    const before = own.unilateral ? null : own.lastDecision?.members
    const others = before?.filter((member) => !isSame(member, proc.member)).map(({ peer }) => peer)
    const named = decision.excluded.map(({ peer }) => peer)
    const [first, ...more] = decision.members
    const isAlone = first !== undefined && isSame(first, proc.member) && more.length === 0
    if (!isAlone || named.includes(proc.member.peer) || !(others ?? []).every((peer) => named.includes(peer))) {
      violated('7 honesty', `${proc.member.peer} continues alone, and says ${showDecision(decision)}`)
    }
    for (const { peer } of decision.excluded.filter(({ reason }) => reason === 'dead')) {
      const member = before?.find((one) => one.peer === peer)
      const isAlive = [...this.#books.peers()].some(
        ([one]) => member && one.state !== 'gone' && isSame(one.member, member),
      )
      if (isAlive) violated('7 honesty', `${proc.member.peer}, alone, calls ${peer} dead`)
    }
    for (const { peer, sequence, serial } of decision.reports) {
      if (serial !== undefined) continue
      const key = readyKey(sequence, peer)
      if (own.reportedAlone.has(key)) violated('6 nothing lost', `${proc.member.peer}, alone, carries ${key} twice`)
      own.reportedAlone.add(key)
    }
  }

  /** The reported wait starts when the peer was ready. */
  waited(proc: Proc, { decision, waitedMs }: Extract<Output, { type: 'decided' }>): void {
    const own = this.#books.ofPeer(proc)
    const waits = !own.running && decision.sequence === own.position
    const expected = waits ? this.#ownNow(proc) - own.waitingSince : 0
    if (decision.sequence === 0 || Math.abs(waitedMs - expected) < 1) return
    violated('7 honesty', `${proc.member.peer} waited ${expected.toFixed(0)} ms, and says ${waitedMs.toFixed(0)}`)
  }

  /** Progress is only shown for the open barrier. */
  shows(proc: Proc, { digest: { plan, sequence } }: Extract<Output, { type: 'progress' }>): void {
    if (this.#books.ofPeer(proc).plan === plan.uid && sequence === this.#books.openAt(proc)) return
    violated('7 honesty', `${proc.member.peer} shows who is ready at ${plan.uid}#${sequence}, which is not open`)
  }

  cancelled(proc: Proc, { sequence }: Extract<Output, { type: 'cancel_stage' }>): void {
    const own = this.#books.ofPeer(proc)
    if (!own.running || sequence !== own.position)
      violated('3 order', `${proc.member.peer} cancels a stage it does not run`)
    own.running = false
  }

  #mustHaveWaited(proc: Proc, timeoutMs: number): void {
    const { plan, waitingSince } = this.#books.ofPeer(proc)
    if (plan !== null && this.#books.isDoomed(proc, plan)) return
    const waited = this.#ownNow(proc) - waitingSince
    if (waited < timeoutMs - 1) violated('4 policy', `${proc.member.peer} gave up after ${waited.toFixed(0)} ms`)
  }

  runs(proc: Proc, output: Extract<Output, { type: 'run_stage' }>): void {
    const own = this.#books.ofPeer(proc)
    const { plan, sequence, startAt } = output
    const name = proc.member.peer
    if (own.plan !== plan.uid) violated('2 no early start', `${name} runs a stage of ${plan.uid}, which it is not in`)
    own.isReady = false
    if (output.makeUp !== undefined) return this.#helps(proc, output)
    if (sequence !== own.position + 1) violated('3 order', `${name} runs stage ${sequence} after ${own.position}`)
    const book = this.#books.ofPlan(plan.uid)
    if (own.running) {
      violated('2 no early start', `${name} runs stage ${sequence} before it finished the one before`)
    }
    if (!own.unilateral) {
      const before = book.chosen.get(sequence - 1)?.decision
      if (before === undefined || before.kind === 'abort') {
        violated('2 no early start', `${name} runs stage ${sequence}, but ${sequence - 1} was not released`)
      }
      if (own.decided < sequence) violated('2 no early start', `${name} runs stage ${sequence} unknowingly`)
      if (output.late !== undefined) this.#checkLate(proc, book, output)
      else if (!before.members.some((member) => isSame(member, proc.member))) {
        violated('2 no early start', `${name} runs stage ${sequence} although it was excluded`)
      }
    }
    if (startAt - this.#ownNow(proc) > barrierLimits.startLeadMaxMs + 1)
      violated('timed release', `${name} is to start in ${startAt - this.#ownNow(proc)} ms`)
    const expected = own.unilateral ? [proc.member] : book.chosen.get(sequence - 1)?.decision.members
    if (JSON.stringify(output.members) !== JSON.stringify(expected)) {
      violated('2 no early start', `${name} runs stage ${sequence} with members that nobody decided`)
    }
    own.position = sequence
    own.running = true
    own.isArmed = false
  }

  /** A helper has finished its own share. Without a decision, it only helps where it may go on alone. */
  #helps(proc: Proc, { plan, sequence }: Extract<Output, { type: 'run_stage' }>): void {
    const own = this.#books.ofPeer(proc)
    const name = proc.member.peer
    if (own.running || sequence !== own.position) violated('3 order', `${name} helps in stage ${sequence} out of turn`)

    const last = own.lastDecision
    const helpers = last?.kind === 'release' && last !== own.helpedIn ? (last.makeUp?.helpers ?? []) : []
    if (!helpers.some((member) => isSame(member, proc.member))) {
      const { barrier } = this.#books.ofPlan(plan.uid).stages[sequence - 1] ?? {}
      if (barrier?.policy !== 'best_effort') violated('2 no early start', `${name} helps without a decision`)
      this.#mustHaveWaited(proc, barrier.barrierTimeoutMs)
      own.unilateral = true
    }
    own.helpedIn = last
    own.running = true
  }

  /** It joins the stage in which it was admitted, and works only on a share that nobody else has or had reported. */
  #checkLate(proc: Proc, book: PlanBook, { sequence, late, members }: Extract<Output, { type: 'run_stage' }>): void {
    const { peer, name } = proc.member
    const own = this.#books.ofPeer(proc)
    if (own.enteredAt !== sequence - 1) violated('2 no early start', `${peer} joins stage ${sequence} unadmitted`)
    const known = changesIn(book, sequence).filter((change) => slotOf(change) < own.slots)
    const finals = known.flatMap(({ reports }) => reports).filter(({ serial }) => serial === undefined)
    const isDone = finals.some((report) => report.name === name && report.sequence === sequence)
    if (late?.mayWork !== (!isDone && members.some((member) => member.name === name))) {
      violated(
        '7 honesty',
        `${peer} is wrongly told that it may${late?.mayWork ? '' : ' not'} work in stage ${sequence}`,
      )
    }
  }

  finished(proc: Proc, output: Extract<Output, { type: 'plan_finished' }>): void {
    const own = this.#books.ofPeer(proc)
    const { status, plan } = output
    const name = proc.member.peer
    if (own.plan !== plan.uid) violated('3 order', `${name} ends a plan that it is not in`)
    if (own.running) violated('3 order', `${name} ends its plan, and its stage runs on`)
    const stopsAlone = status === 'aborted' && own.lastDecision?.kind !== 'abort'
    if (output.unilateral !== (own.unilateral || stopsAlone))
      violated('7 honesty', `${name} ends ${status} and hides that it was alone`)
    const book = this.#books.ofPlan(plan.uid)
    const last = own.lastDecision
    const stages = book.stages.length
    if (status === 'completed') {
      const sequence = last?.sequence ?? -1
      if (last?.kind !== 'release' || sequence !== stages || own.position !== stages) {
        violated('6 nothing lost', `${name} completes after sequence ${sequence} of ${stages}`)
      }
    } else if (status === 'aborted') {
      const askedMs = this.#ownNow(proc) - (own.abortAskedAt ?? Number.POSITIVE_INFINITY)
      const canBeDecided = !own.unilateral && own.decided <= stages
      if (stopsAlone && askedMs < (canBeDecided ? barrierLimits.stopAloneMs - 1 : 0))
        violated('1 agreement', `${name} aborts without a decision`)
    } else if (status === 'excluded') {
      if (last === null || last.kind === 'abort' || last.members.some((member) => isSame(member, proc.member))) {
        violated('1 agreement', `${name} leaves the plan without being excluded`)
      }
    } else if (output.ending?.code === 'path_blocked') {
      if (this.#options.losesLarge?.(proc.host) !== true) violated('7 honesty', `${name} blames a path`)
    } else this.#checkQuorumLost(proc, book)
    this.#checkKept(proc, book, output)
    book.ended.set(proc, status)
    own.plan = null
    own.abortAskedAt = null
    own.hasHeardOfAbort = false
  }

  /** The results of finished stages are in a decision or in the final output. */
  #checkKept(proc: Proc, book: PlanBook, { reports }: Extract<Output, { type: 'plan_finished' }>): void {
    const { peer } = proc.member
    for (const index of book.stages.keys()) {
      const key = readyKey(index + 1, peer)
      const isCarried = book.reported.has(key) || this.#books.ofPeer(proc).reportedAlone.has(key)
      // A lost process with the same peer ID ran the stages before its return.
      const isOwn = index >= (this.#books.ofPeer(proc).enteredAt ?? 0)
      if (book.readies.get(key)?.isIdle !== false || isCarried || !isOwn) continue
      if (reports.some((report) => report.peer === peer && report.sequence === index + 1)) continue
      violated('6 nothing lost', `${peer} ends its plan, and its results of stage ${index + 1} are nowhere`)
    }
  }

  #checkQuorumLost(proc: Proc, book: PlanBook): void {
    const own = this.#books.ofPeer(proc)
    const name = proc.member.peer
    const stage = book.stages[own.position - 1]
    const knowsAbort = own.isStopped || own.abortAskedAt !== null || own.hasHeardOfAbort
    if (!own.unilateral && !knowsAbort && stage?.barrier.policy === 'best_effort') {
      violated('4 policy', `${name} stops at a best_effort barrier instead of going on`)
    }
    if (this.#options.calm) violated('5 progress', `${name} loses a quorum although all is well`)
    if (stage !== undefined) this.#mustHaveWaited(proc, stage.barrier.barrierTimeoutMs)
    this.#checkWorkEnded(proc, book)
    // Long after the repair, an existing majority must be found.
    if (this.#options.now() < this.#books.healedAt + 10_000 || own.unilateral) return
    const members = votersAt(book, own.slots) ?? []
    const there = members.filter((member) =>
      [...this.#books.peers()].some(
        ([other, { plan }]) => isSame(other.member, member) && other.state === 'up' && plan === book.uid,
      ),
    )
    if (there.length >= majority(members.length)) {
      violated('5 progress', `${name} loses a quorum: ${there.length} of ${members.length} members are there`)
    }
  }

  /** Work without a lease goes on through any outage, unless most members are really out of the plan. */
  #checkWorkEnded(proc: Proc, book: PlanBook): void {
    const { position, isArmed, isReady, unilateral } = this.#books.ofPeer(proc)
    if (isArmed || isReady || unilateral || book.stages[position - 1]?.isLeased === true) return

    if (!this.#books.isDoomed(proc, book.uid)) violated('5 progress', `${proc.member.peer} ends its load in an outage`)
  }

  #ownNow(proc: Proc): number {
    return proc.clock.at(this.#options.now())
  }
}
