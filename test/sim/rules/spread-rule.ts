/**
 * Rule 6 for values that members pass on: a majority really holds a value when it is announced. And without faults nobody sends more
 * than two copies of large results, or hears of a decision before it has the value.
 */

import {
  type Ballot,
  barrierLimits,
  type Decision,
  type Input,
  type Output,
  showBallot,
} from '../../../src/barrier/mod.ts'
import { showDecision } from '../../barrier/trace.ts'
import { majority } from '../ballots.ts'
import { type Books, keyOf, slotOf, votersAt } from '../books.ts'
import { violated } from '../failure.ts'
import type { Proc } from '../proc.ts'

const COPIES_MAX = 2

export class SpreadRule {
  readonly #books: Books
  readonly #isCalm: boolean
  /** By value: the peers that have received it. */
  readonly #holders = new Map<string, Set<string>>()
  /** By sender and proposal. */
  readonly #copies = new Map<string, number>()

  constructor(books: Books, isCalm: boolean) {
    this.#books = books
    this.#isCalm = isCalm
  }

  fed({ member }: Proc, input: Input): void {
    if (input.type !== 'message') return
    const { message } = input
    const value = message.type === 'promise' ? message.accepted?.decision : 'decision' in message && message.decision
    if (value) this.#holdersOf(value).add(member.peer)
  }

  carried({ member }: Proc, output: Output): void {
    if (output.type !== 'send') return
    const { message, to } = output
    if (message.type === 'propose' || message.type === 'relay')
      this.#copied(member.peer, message.ballot, message.decision)
    if (message.type !== 'decided' || message.sequence === 0) return
    const book = this.#books.ofPlan(message.plan.uid)
    const value = book.proposals.get(keyOf(message.sequence, message.ballot))?.decision
    if (value === undefined) return
    const holders = this.#holdersOf(value)
    if (holders.size < majority(votersAt(book, message.sequence)?.length ?? 0)) {
      violated('6 nothing lost', `${showDecision(value)} is announced, but only ${holders.size} members have it`)
    }
    if (!holders.has(to) && this.#mustSpread(value)) {
      violated('members start together', `${showDecision(value)} is announced to ${to}, which lacks it`)
    }
  }

  #copied(peer: string, ballot: Ballot, value: Decision): void {
    if (!this.#mustSpread(value)) return
    const key = `${peer} ${value.plan.uid} ${keyOf(slotOf(value), ballot)}`
    const copies = (this.#copies.get(key) ?? 0) + 1
    this.#copies.set(key, copies)
    if (copies > COPIES_MAX)
      violated('members share the sending', `${peer} sends ${showDecision(value)} ${copies} times`)
  }

  #mustSpread(value: Decision): boolean {
    if (!this.#isCalm || value.kind === 'start' || value.members.length <= 1 + COPIES_MAX) return false
    return value.reports.reduce((sum, { payload }) => sum + payload.length, 0) > barrierLimits.directCharsMax
  }

  #holdersOf(value: Decision): Set<string> {
    const { plan, ballot } = value
    const key = `${plan.uid}#${slotOf(value)} ${showBallot(ballot)}`
    const holders = this.#holders.get(key) ?? new Set([ballot.peer])
    this.#holders.set(key, holders)
    return holders
  }
}
