/** How a leader treats peers that ask to join: an idle leader founds a group with them, and the leader of a group or plan lets them in. */

import { isNamed } from '../invariants.ts'
import { limits } from '../limits.ts'
import { isAlive, mayReturnAs, runningGroup, silenceMs } from '../membership.ts'
import { dropReturn, finishSeeking } from '../plan/course.ts'
import type { Member, PeerId } from '../protocol/plans.ts'
import { changesAt } from '../protocol/slots.ts'
import type { Applicant, LeaderState, PlanState } from '../state.ts'
import type { Step } from '../step.ts'

/**
 * Idle leader: returns the members of a new group (`joinGroup`), itself and the applicants, sorted by name. Null while they are fewer than
 * the group's size, a running group is heard, or a connected peer hasn't asked to join, because that peer may belong to a running group. It
 * turns away applicants whose name is taken.
 */
export function founders(step: Step, lead: LeaderState): Member[] | null {
  const { state, now } = step
  const size = state.seeking?.spec.group?.size
  if (size === undefined || state.departing !== null || state.leaving !== null) return null
  if (state.isConnecting || runningGroup(state, now) !== null) return null
  const volunteers = applicants(step, lead).filter(({ isFree }) => isFree)
  const connected = [...state.peers.values()].filter((known) => known.connected && known.verdict !== 'left')
  if (volunteers.length < connected.length) return null
  const byName = new Map([[state.self.name, state.self]])
  for (const { member } of volunteers) {
    if (byName.has(member.name)) turnAway(step, lead, member.peer)
    else if (byName.size < limits.membersMax) byName.set(member.name, member)
  }
  return byName.size < size ? null : [...byName.values()].sort((a, b) => (a.name < b.name ? -1 : 1))
}

/** Leader: records that a peer has asked to join a group or a plan. `isFree`: that peer sees no sign of a running group. */
export function noteApplicant({ now }: Step, lead: LeaderState, member: Member, isFree: boolean): void {
  const before = lead.applicants.get(member.peer)
  const since = before?.member.incarnation === member.incarnation ? before.since : now
  lead.applicants.set(member.peer, { member, since, at: now, isFree })
}

/**
 * Leader: returns the applicants that the next decision may admit, and turns away those whose name a live member has. `holders` are in the
 * group or plan, and seem to be alive.
 */
export function admit(
  step: Step,
  plan: PlanState,
  lead: LeaderState,
  holders: readonly Pick<Member, 'peer' | 'name'>[],
): Member[] {
  if (lead.applicants.size === 0) return []
  const { peers, self } = step.state
  const taken = new Map(holders.map(({ name, peer }) => [name, peer]))
  const admitted: Member[] = []
  for (const { member, since } of applicants(step, lead)) {
    if (!mayEnter(plan, member)) continue
    const holder = taken.get(member.name)
    if (holder === undefined) {
      if (plan.group !== null && plan.roster.length + admitted.length >= limits.membersMax) break
      taken.set(member.name, member.peer)
      admitted.push(member)
    } else if (holders.some(({ peer }) => peer === holder)) {
      // The applicant may be the holder's successor after a crash. Only a sign of life from the holder shows that it isn't.
      const heardAt = holder === self.peer ? step.now + 1 : (peers.get(holder)?.lastHeardAt ?? since)
      if (heardAt > since) turnAway(step, lead, member.peer)
    }
  }
  return admitted
}

/**
 * Votes are counted by peer ID. A group first drops an earlier incarnation with this ID; a plan does so in the same decision. A
 * process is a member only once in a stage, so that its ready can't be an outdated one.
 */
function mayEnter({ spec, roster, decisions, log, openSequence }: PlanState, member: Member): boolean {
  if (spec.group !== undefined) return spec.group.isOpen && !roster.some(({ peer }) => peer === member.peer)
  const inStage = [...decisions.slice(-1), ...changesAt(log, openSequence)]
  return mayReturnAs(decisions[0], member.name) && !inStage.some(({ members }) => isNamed(members, member))
}

/** Forgets applicants that are gone or have stopped asking. */
function applicants({ state, now }: Step, lead: LeaderState): Applicant[] {
  for (const [peer, { member, at }] of lead.applicants) {
    const known = state.peers.get(peer)
    const isHere = known?.connected === true && isAlive(known, member.incarnation)
    if (!isHere || now - at >= silenceMs(state)) lead.applicants.delete(peer)
  }
  return [...lead.applicants.values()]
}

function turnAway(step: Step, lead: LeaderState, peer: PeerId): void {
  lead.applicants.delete(peer)
  step.send(peer, { type: 'name_taken' })
}

/**
 * Handles the leader's answer that another member has this peer's name. This peer gives up its return to a plan. If it wanted to join a
 * group, it reports the refusal and leaves the run.
 */
export function onNameTaken(step: Step): void {
  const { seeking, plan, self } = step.state
  dropReturn(step)
  if (seeking === null || plan !== null) return
  const outcome = { status: 'refused', detail: `another member is named "${self.name}"` } as const
  step.emit({ type: 'submit_outcome', submission: seeking.spec.submission, outcome })
  finishSeeking(step)
}
