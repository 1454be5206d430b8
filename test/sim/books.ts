/**
 * What the checkers record about plans and peers from outside: who accepted what, who was ready when, and which values were
 * therefore chosen.
 */

import type { Ballot, Decision, Exclusion, Member, PeerId, ReleaseDecision, StageSpec } from '../../src/barrier/mod.ts'
import { majority } from './ballots.ts'
import type { Proc } from './proc.ts'

export interface GivenReady {
  readonly status: 'ok' | 'failed'
  readonly payload: string
  /** Simulated time. */
  readonly at: number
  /** It was admitted during the stage, and didn't work in it. */
  readonly isIdle: boolean
}

export interface Proposal {
  readonly decision: Decision
  /** The incarnations that accepted it at this ballot. */
  readonly accepts: Set<string>
}

/** What an outside observer knows about one plan. */
export interface PlanBook {
  readonly uid: string
  stages: readonly StageSpec[]
  /** Chosen values by sequence; the first ballot at which a quorum accepted each. */
  readonly chosen: Map<number, { readonly decision: Decision; readonly ballot: Ballot }>
  /** The same with the changes of members, by slot. */
  readonly slots: Map<number, { readonly decision: Decision; readonly ballot: Ballot; readonly at: number }>
  /** Simulated time, by sequence. */
  readonly chosenAt: Map<number, number>
  /** By slot and ballot. */
  readonly proposals: Map<string, Proposal>
  /** When each value was first proposed, by slot and the ballot that made it. */
  readonly proposedAt: Map<string, number>
  /** By sequence and peer. */
  readonly readies: Map<string, GivenReady>
  /** Reports carried by chosen decisions so far. */
  readonly reported: Set<string>
  readonly ended: Map<Proc, string>
  /** Peers that accepted the start but gave up before they learned that it was decided. */
  readonly gaveUp: Set<Proc>
  /** Peers that have promised never to accept anything of the plan, whether or not they had accepted its start. */
  readonly refused: Set<Proc>
  /** The processes whose engine was ready for the plan. */
  readonly armed: Set<string>
  /** When a leader last said that it is collecting for an abort. The rule of aborts limits that. */
  collectedAt: number
}

export interface ProcBook {
  plan: string | null
  /** Number of decided sequences of the current plan. */
  decided: number
  /** The same with changes. */
  slots: number
  /** If it has been in this plan before: the number of slots that it knew then. */
  slotsBefore: number
  lastDecision: Decision | null
  /** What `lastDecision` was when it last began to help. */
  helpedIn: Decision | null
  position: number
  /** The sequence before its first stage; null while it records the decisions from before its admission. */
  enteredAt: number | null
  /** The stage at `position` is neither finished nor cancelled. */
  running: boolean
  /** It has finished that stage, and hasn't begun to help. A make-up that it hasn't heard of changes nothing. */
  isReady: boolean
  unilateral: boolean
  /** It was told to stop its stage, or has said that it is stopped. */
  isStopped: boolean
  /** When it was first asked to abort since its last plan, by its own clock. */
  abortAskedAt: number | null
  /** Another peer has told it of an abort since it began to prepare for its plan. */
  hasHeardOfAbort: boolean
  /** Its stage waits for the common start. */
  isArmed: boolean
  /** Reports in the releases that it made alone. */
  readonly reportedAlone: Set<string>
  /** Own clock. */
  waitingSince: number
  planNumberMax: number
  /** The plan that it is preparing for, the limit on its own clock, and whether it is done. */
  proposed: { readonly uid: string; readonly until: number; armed: boolean } | null
}

export interface CheckerOptions {
  now(): number
  /** This history has no faults, so nobody may be lost. */
  readonly calm: boolean
  /** Clocks that jump make measured waits meaningless. */
  readonly clocksJump: boolean
  /** Tells whether large messages are lost on a path from or to this host. Default: no. */
  losesLarge?(host: string): boolean
}

export class Books {
  readonly plans = new Map<string, PlanBook>()
  /** When everything was repaired. From then on nobody may lose an existing majority. */
  healedAt = Number.POSITIVE_INFINITY
  readonly #procs = new Map<Proc, ProcBook>()

  open(proc: Proc): void {
    this.#procs.set(proc, {
      plan: null,
      decided: 0,
      slots: 0,
      slotsBefore: 0,
      lastDecision: null,
      helpedIn: null,
      position: 0,
      enteredAt: null,
      running: false,
      isReady: false,
      unilateral: false,
      isStopped: false,
      abortAskedAt: null,
      hasHeardOfAbort: false,
      isArmed: false,
      reportedAlone: new Set(),
      waitingSince: 0,
      planNumberMax: 0,
      proposed: null,
    })
  }

  ofPlan(uid: string): PlanBook {
    const known = this.plans.get(uid)
    if (known !== undefined) return known
    const book: PlanBook = {
      uid,
      stages: [],
      chosen: new Map(),
      slots: new Map(),
      chosenAt: new Map(),
      proposals: new Map(),
      proposedAt: new Map(),
      readies: new Map(),
      reported: new Set(),
      ended: new Map(),
      gaveUp: new Set(),
      refused: new Set(),
      armed: new Set(),
      collectedAt: Number.NEGATIVE_INFINITY,
    }
    this.plans.set(uid, book)
    return book
  }

  ofPeer(proc: Proc): ProcBook {
    const book = this.#procs.get(proc)
    if (book === undefined) throw new Error('an unknown peer')
    return book
  }

  /** The sequence that is open for this peer. */
  openAt(proc: Proc): number {
    return Math.max(1, this.ofPeer(proc).decided)
  }

  /** It is still preparing for a plan. */
  isArming(proc: Proc): boolean {
    return this.ofPeer(proc).proposed?.armed === false
  }

  /** Tells whether so many members of this peer's open slot have ended, or left its plan, that no majority is left. */
  isDoomed(proc: Proc, uid: string): boolean {
    const book = this.ofPlan(uid)
    const members = votersAt(book, this.ofPeer(proc).slots) ?? []
    const remaining = [...this.#procs].filter(([other, { plan, unilateral, slotsBefore }]) => {
      const hasLeft =
        book.ended.has(other) || book.refused.has(other) || (plan === uid && (unilateral || slotsBefore > 0))
      return (
        (other === proc || (other.state !== 'gone' && !hasLeft)) && members.some((one) => isSame(one, other.member))
      )
    })
    return remaining.length < majority(members.length)
  }

  peers(): Iterable<[Proc, ProcBook]> {
    return this.#procs
  }
}

/** The members of a sequence, after the changes that were chosen so far. */
export function membersAt(book: PlanBook, sequence: number): readonly Member[] | undefined {
  return (changesIn(book, sequence).at(-1) ?? book.chosen.get(Math.max(0, sequence - 1))?.decision)?.members
}

/** The members that decide a slot. */
export function votersAt(book: PlanBook, slot: number): readonly Member[] | undefined {
  return book.slots.get(Math.max(0, slot - 1))?.decision.members
}

export function slotOf(decision: Decision): number {
  return decision.sequence + (('changes' in decision ? decision.changes : undefined) ?? 0)
}

export function isChange(decision: Decision): boolean {
  return 'lateByMs' in decision
}

export function changesIn(book: PlanBook, sequence: number): ReleaseDecision[] {
  if (book.slots.size === book.chosen.size) return []
  return [...book.slots.values()].flatMap(({ decision }) =>
    decision.kind === 'release' && isChange(decision) && decision.sequence === sequence ? [decision] : [],
  )
}

/** Without those that a release only repeats from the changes of its stage. */
export function newlyExcluded(book: PlanBook, decision: Exclude<Decision, { kind: 'start' }>): readonly Exclusion[] {
  if (isChange(decision)) return decision.excluded
  const dropped = makeUpsBefore(book, decision).flatMap(({ excluded }) => excluded.map(({ peer }) => peer))
  return decision.excluded.filter(({ peer, backAt }) => backAt === undefined && !dropped.includes(peer))
}

/** Those of the same stage. */
export function makeUpsBefore(book: PlanBook, decision: Decision): ReleaseDecision[] {
  return changesIn(book, decision.sequence).filter((one) => one.makeUp !== undefined && slotOf(one) < slotOf(decision))
}

/** The processes that a change admits. */
export function returnedBy(decision: Decision): readonly Member[] {
  return (decision.kind === 'release' && isChange(decision) ? decision.returned : undefined) ?? []
}

export function keyOf(sequence: number, ballot: Ballot): string {
  return `${sequence}@${ballot.term}/${ballot.peer}`
}

export function idOf(member: Member): string {
  return `${member.peer}/${member.incarnation}`
}

export function isSame(a: Member, b: Member): boolean {
  return a.peer === b.peer && a.incarnation === b.incarnation
}

export function readyKey(sequence: number, peer: PeerId): string {
  return `${sequence}/${peer}`
}
