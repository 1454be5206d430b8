/** Counts what happened in the histories. */

import type { Ballot, Decision, Output } from '../../src/barrier/mod.ts'
import { sameBallot } from './ballots.ts'
import { changesIn, isChange, isSame, type PlanBook, returnedBy } from './books.ts'
import type { Proc } from './proc.ts'

/** Cases that must occur in a large number of histories. */
const wanted = [
  'elections',
  'accepted but undecided values carried over',
  'chosen but unknown values carried over',
  'excluded dead',
  'excluded straggler',
  'handovers',
  'late reports carried',
  'leaders that excluded themselves as failed',
  'leaders that excluded themselves as straggler',
  'leases renewed after their end',
  'peers ended quorum_lost',
  'proposals passed on',
  'proposals passed on for a later leader',
  'refused stale_incarnation',
  'refused stale_plan',
  'refused stale_sequence',
  'refused stale_term',
  'silent members dropped from leased work',
  'starts given up',
  'starts learned late',
  'stops without a decision',
  'submissions withdrawn',
  'unilateral releases',
]

export class Tally {
  readonly counts = new Map<string, number>()

  add(what: string, by = 1): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + by)
  }

  merge(other: ReadonlyMap<string, number>): void {
    for (const [what, count] of other) this.add(what, count)
  }

  count(proc: Proc, output: Output): void {
    if (output.type === 'leader_elected' && output.ballot.peer === proc.member.peer) this.add('elections')
    if (output.type === 'rejected') this.add(`refused ${output.reason}`)
    if (output.type === 'decided' && output.unilateral) this.add('unilateral releases')
    if (output.type === 'plan_finished' && output.ending?.code === 'replaced') {
      this.add('replaced processes that were alive')
    }
    if (output.type === 'run_stage' && output.late?.mayWork) this.add('returns that work in the running stage')
    if (output.type === 'plan_finished') this.add(`peers ended ${output.status}`)
    if (output.type === 'plan_finished' && output.status === 'aborted' && output.unilateral)
      this.add('stops without a decision')
    if (output.type === 'submit_outcome') this.add(`submissions ${output.outcome.status}`)
    if (output.type !== 'send') return
    const { message } = output
    const { type } = message
    if (type === 'relay') {
      this.add(`proposals passed on${sameBallot(message.ballot, message.decision.ballot) ? '' : ' for a later leader'}`)
    }
    if (type === 'decision') this.add('catch-ups')
    if (type === 'handover') this.add('handovers')
    if (type === 'refuse') this.add('starts refused')
  }

  /** `open`: no value was chosen for its sequence yet. */
  proposed(decision: Decision, ballot: Ballot, open: boolean): void {
    if (sameBallot(decision.ballot, ballot)) return
    this.add(open ? 'accepted but undecided values carried over' : 'chosen but unknown values carried over')
  }

  chosen(decision: Decision): void {
    if (decision.kind === 'start') this.add('plans started')
    if (decision.kind === 'abort') this.add(decision.sequence === 0 ? 'starts given up' : 'plans aborted')
    if ('makeUp' in decision) this.add(decision.makeUp?.pass === 1 ? 'make-ups' : 'make-ups after another loss')
    if (decision.kind !== 'release' || isChange(decision)) return
    this.add(`releases ${decision.policy}`)
    for (const { peer, reason } of decision.excluded) {
      this.add(`excluded ${reason}`)
      if (peer === decision.ballot.peer) this.add(`leaders that excluded themselves as ${reason}`)
    }
    if (decision.reports.some(({ sequence }) => sequence < decision.sequence)) this.add('late reports carried')
  }

  /** `ballot`: the one at which the decision was chosen. */
  returns(book: PlanBook, decision: Decision, ballot: Ballot): void {
    const earlier = [...book.slots.values()].flatMap((one) => (one.decision === decision ? [] : one.decision))
    const before = earlier.flatMap(returnedBy)
    if (before.some(({ peer }) => peer === ballot.peer)) this.add('decisions of a returned leader')
    if (decision.kind !== 'release') return
    if (!isChange(decision) && changesIn(book, decision.sequence).length > 1) this.add('stages with several changes')
    for (const member of returnedBy(decision)) {
      const { peer, name } = member
      if (earlier.some(({ members }) => members.some((one) => isSame(one, member))))
        this.add('returns of a process that was cut off')
      if (decision.reports.length > 0) this.add('returns that keep a report')
      const former = decision.excluded.find((one) => one.name === name)
      this.add('returns')
      if (former === undefined) this.add('returns after the barrier gave up')
      if (former?.peer === peer) this.add('returns with the old peer ID')
      if (decision.sequence === book.stages.length) this.add('returns at the last barrier')
      if (before.some((one) => one.name === name)) this.add('returns for the second time')
      if (!sameBallot(ballot, decision.ballot)) this.add('returns carried over')
    }
  }

  /** Expected cases that never occurred. */
  missing(cases: readonly string[] = wanted): string[] {
    return cases.filter((what) => !this.counts.has(what))
  }

  lines(): string[] {
    const sorted = [...this.counts].sort(([a], [b]) => (a < b ? -1 : 1))
    return sorted.map(([what, count]) => `  ${String(count).padStart(10)}  ${what}`)
  }
}
