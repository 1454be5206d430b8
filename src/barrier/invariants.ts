/** What must always hold for one peer's core. Checked after every step, in production too. */

import { assert } from './assert.ts'
import { majorityOf } from './plan/policy.ts'
import { compareBallots, sameBallot, showBallot } from './protocol/ballot.ts'
import type { Decision, GroupNote, MakeUp, ReleaseDecision } from './protocol/decisions.ts'
import { withPeerId } from './protocol/members.ts'
import type { Member } from './protocol/plans.ts'
import { admittedBy, changesAt, isChange, slotOf } from './protocol/slots.ts'
import type { CoreState, PlanState } from './state.ts'

/**
 * Throws an InvariantError if the state breaks one of the protocol's rules B1 to B5: for example, a promise has fallen, or a decision was
 * skipped. `before` is what the peer had promised when the step began.
 */
export function assertInvariants(state: CoreState, before: CoreState['promised']): void {
  assert(
    compareBallots(state.promised, before) >= 0,
    `B1 a promise never decreases (${showBallot(before)} to ${showBallot(state.promised)})`,
  )
  const { plan, lead, leader } = state
  if (lead !== null) assert(leader !== null && sameBallot(leader, lead.ballot), 'B2 a leader follows itself')
  if (leader !== null) assert(sameBallot(state.promised, leader), 'B2 a follower has promised only its leader')
  if (plan === null) return
  assert(state.returning === null, 'B5 a peer that returns has no plan until a decision names it')
  const newest = plan.group?.latest?.sequence ?? plan.decisions.length - 1
  assert(newest + 1 === plan.openSequence, 'B3 sequences are decided in order')
  assert(plan.openSlot === (plan.group === null ? plan.log.length : plan.openSequence), 'B3 no slot is left out')
  if (plan.accepted !== null) {
    assert(slotOf(plan.accepted.decision) === plan.openSlot, 'B4 only the open slot has an accepted value')
    assert(compareBallots(plan.accepted.ballot, state.promised) <= 0, 'B4 nothing is accepted above what was promised')
  }
  if (plan.known !== null) assert(slotOf(plan.known.decision) === plan.openSlot, 'B4 only the open slot has a value')
  if (plan.position > 0 && !plan.unilateral) {
    const before = plan.group?.latest ?? plan.decisions[plan.position - 1]
    const isAdmitted = () => isNamed(changesAt(plan.log, plan.position).flatMap(admittedBy), state.self)
    assert(
      before !== undefined && before.kind !== 'abort' && (isNamed(rosterOf(before), state.self) || isAdmitted()),
      `B5 stage ${plan.position} runs only after sequence ${plan.position - 1} was released, and with this peer as a member`,
    )
  }
}

/** Returns everybody who takes part after the decision: its members, and in a group also the newcomers. */
export function rosterOf(decision: Decision): readonly Member[] {
  const newcomers = decision.kind === 'release' ? decision.group?.newcomers : undefined
  return newcomers === undefined ? decision.members : [...decision.members, ...newcomers]
}

/** Returns why `decision` can't be the plan's next one: it is for another barrier, or `faultOf` finds a fault. Undefined if it is valid. */
export function faultIn({ openSequence, members, group }: PlanState, decision: Decision): string | undefined {
  if (decision.sequence !== openSequence) return `sequence ${decision.sequence} in the slot of ${openSequence}`
  return faultOf(decision, members, group?.note)
}

/**
 * Returns why a decision is invalid, such as an unknown or repeated member, or too few ready members for its policy; undefined if it is
 * valid. `members` and, in a group (`joinGroup`), `group` describe the state before the decision.
 */
export function faultOf(decision: Decision, members: readonly Member[], group?: GroupNote): string | undefined {
  if (new Set(decision.members.map(({ peer }) => peer)).size !== decision.members.length) return 'a member named twice'
  if (decision.kind === 'start') {
    if (decision.sequence !== 0) return `a start at sequence ${decision.sequence}`
    return decision.members.length === 0 ? 'a start names nobody' : undefined
  }
  const incarnations = new Map(
    [...members, ...(group?.newcomers ?? [])].map(({ peer, incarnation }) => [peer, incarnation]),
  )
  const returned = admittedBy(decision)
  for (const member of decision.members) {
    const isKnown = incarnations.get(member.peer) === member.incarnation || isNamed(returned, member)
    if (!isKnown) return `${member.name} is not a member of sequence ${decision.sequence}`
  }
  if (decision.kind === 'release' && isChange(decision)) return changeFault(decision, members, group)
  if (decision.kind === 'release' && (group !== undefined || decision.group !== undefined)) {
    return groupFault(decision, members, group)
  }
  return decision.kind === 'release' ? policyFault(decision, members) : undefined
}

/** Returns why a change of members is invalid; undefined if it is valid. */
function changeFault(change: ReleaseDecision, members: readonly Member[], group?: GroupNote): string | undefined {
  const admitted = admittedBy(change)
  const isAllowed = change.policy !== 'all_or_nothing' && (group ?? change.group) === undefined && change.sequence > 0
  if (isAllowed && change.makeUp !== undefined) return makeUpFault(change, change.makeUp, members)
  if (!isAllowed || admitted.length === 0) return 'a change that the policy forbids'
  const names = new Set(change.members.map(({ name }) => name))
  if (names.size !== change.members.length) return 'a name given twice'
  if (members.some(({ name }) => !names.has(name))) return 'a member dropped without a successor'
  const wrong = admitted.find((one) => isNamed(members, one) || !isNamed(change.members, one))
  return wrong === undefined ? undefined : `${wrong.name} isn't a new member`
}

/** Returns why a make-up is invalid; undefined if it is valid. */
function makeUpFault(change: ReleaseDecision, { helpers }: MakeUp, members: readonly Member[]): string | undefined {
  if (admittedBy(change).length > 0) return 'a make-up that admits a member'
  if (change.members.length === members.length) return 'a make-up for nobody'
  const wrong = helpers.find((one) => !isNamed(change.members, one) || !change.ready.includes(one.peer))
  return wrong === undefined ? policyFault(change, members) : `${wrong.name} can't be a helper`
}

/** Returns why a group's decision can't follow the note `before`; undefined if it can. */
function groupFault(decision: ReleaseDecision, members: readonly Member[], before?: GroupNote): string | undefined {
  const { group } = decision
  if (group === undefined || before === undefined) return 'a group mixed up with a plan'
  if (decision.sequence === 0) return 'a release before the start'
  const roster = rosterOf(decision)
  if (new Set(roster.map(({ peer }) => peer)).size !== roster.length) return 'a newcomer named twice'
  if (group.meetings !== before.meetings + (group.meeting === null ? 0 : 1)) return 'a meeting with the wrong number'
  if (group.meeting === null) return undefined
  const voters = new Set(members.map(({ peer }) => peer))
  return policyFault({ ...decision, members: decision.members.filter(({ peer }) => voters.has(peer)) }, members)
}

/** Returns why the release breaks its policy; undefined if it doesn't. */
function policyFault(decision: ReleaseDecision, members: readonly Member[]): string | undefined {
  if (decision.sequence === 0) return 'a release before the start'
  const peers = new Set(members.map(({ peer }) => peer))
  const ready = decision.ready.filter((peer) => peers.has(peer))
  if (decision.members.length === 0) return 'a release without members'
  if (new Set(decision.ready).size !== decision.ready.length) return 'a member counted twice'
  if (decision.policy === 'all_or_nothing') {
    const complete = ready.length === members.length && decision.members.length === members.length
    return complete ? undefined : 'all_or_nothing released without every member ready'
  }
  if (decision.policy === 'majority' && ready.length < majorityOf(members.length)) {
    return `majority released with ${ready.length} of ${members.length} ready`
  }
  return undefined
}

/** Tells whether `members` contains this process: the same peer ID and the same incarnation. */
export function isNamed(members: readonly Member[], member: Member): boolean {
  return withPeerId(members, member.peer).some(({ incarnation }) => incarnation === member.incarnation)
}
