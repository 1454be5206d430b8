/**
 * What the leader of a group proposes next: a change of members, a meeting, or the end. The members of a sequence decide it, and
 * the decision names the members of the next one, so two parts of a group can never both continue.
 */

import { limits } from '../limits.ts'
import { announceMs } from '../pace.ts'
import { firstReady, judgeMeeting, majorityOf, type Standing } from '../plan/policy.ts'
import { heldReports } from '../plan/reports.ts'
import type {
  AbortDecision,
  Exclusion,
  GroupNote,
  MeetingNote,
  ReleaseDecision,
  StageReport,
} from '../protocol/decisions.ts'
import type { Ending } from '../protocol/endings.ts'
import { labelOf, reportsThatFit } from '../protocol/payloads.ts'
import type { BarrierSpec, Member, PeerId, Policy } from '../protocol/plans.ts'
import type { GroupState, LeaderState, PlanState } from '../state.ts'
import type { Step } from '../step.ts'
import { admit } from './admission.ts'

/** The leader's view of the open sequence of a group. */
export interface Round {
  readonly step: Step
  readonly plan: PlanState
  readonly group: GroupState
  readonly lead: LeaderState
  readonly barrier: BarrierSpec
  readonly members: readonly Standing[]
  readonly newcomers: readonly Standing[]
}

/**
 * Returns what the leader of a group (`joinGroup`) proposes next: a change of members, the release of its barrier (a meeting) or an abort.
 * Null if there is nothing to decide yet. Changes come first, so that a meeting neither waits for a leaver nor misses a newcomer.
 */
export function nextInGroup(round: Round): ReleaseDecision | AbortDecision | null {
  return lingers(round) ? null : (change(round) ?? meeting(round))
}

/** Often all members leave together. A leader that leaves waits briefly for them, or each would need an election of its own. */
function lingers({ step, plan, group, lead }: Round): boolean {
  const { departing, crowd } = step.state
  if (departing === null || plan.roster.every(({ peer }) => group.leavers.has(peer))) return false
  const until = Math.max(departing.since, lead.electedAt) + limits.lingerMs + crowd.connectMs + announceMs(step.state)
  if (step.now < until) lead.recheckAt = until
  return step.now < until
}

/**
 * Drops leavers and lost newcomers, and lets applicants in. Lost members stay until the next meeting, so that it needs a majority
 * of the last one.
 */
function change(round: Round): ReleaseDecision | null {
  const { step, plan, group, lead } = round
  const { note, leavers } = group
  const isHere = ({ peer, state }: Standing): boolean => state !== 'dead' && state !== 'left' && !leavers.has(peer)
  const here = round.members.filter(isHere)
  // A newcomer may have taken the name of a silent member that is back now.
  const names = new Set(here.map(({ name }) => name))
  const guests = round.newcomers.filter((one) => isHere(one) && !names.has(one.name))
  const admitted = here.length === 0 ? [] : admit(step, plan, lead, [...here, ...guests])
  const gone = [
    ...round.members.filter(({ peer }) => leavers.has(peer)),
    ...round.newcomers.filter((one) => !guests.includes(one)),
  ]
  if (gone.length === 0 && admitted.length === 0) return null
  const excluded = gone.map(
    ({ peer, name }): Exclusion => ({ peer, name, reason: leavers.has(peer) ? 'left' : 'dead' }),
  )
  const stay = without(plan.members, gone)
  const newcomers = [...without(note.newcomers, gone), ...admitted]
  const left = [...note.left, ...note.attended.filter(({ peer }) => leavers.has(peer)).map(({ name }) => name)]
  const next: GroupNote = {
    ...note,
    newcomers: stay.length > 0 ? newcomers : [],
    attended: without(note.attended, gone),
    left,
    meeting: null,
  }
  // If all members leave, the newcomers take over.
  return release(round, stay.length > 0 ? stay : newcomers, excluded, [], next)
}

function meeting(round: Round): ReleaseDecision | AbortDecision | null {
  const { step, plan, group, lead, barrier } = round
  const verdict = judgeMeeting(barrier, round.members, round.newcomers, step.now)
  lead.recheckAt = verdict.kind === 'pending' ? verdict.recheckAt : null
  if (verdict.kind === 'pending') return null
  if (verdict.kind === 'abort') return abort(round, verdict.ending, verdict.excluded)
  const held = new Map(heldReports(plan, plan.openSequence).map((report) => [report.peer, report]))
  // Members chose the size of their data before the newcomers came, so the members' data comes first.
  const reports = reportsThatFit(verdict.ready.flatMap((peer) => held.get(peer) ?? []))
  const present = new Set(reports.map(({ peer }) => peer))
  const tooLarge = without(
    plan.roster.filter(({ peer }) => !present.has(peer)),
    verdict.excluded,
  )
  if (tooLarge.some((one) => plan.members.includes(one))) {
    return abort(round, { code: 'data_too_large', bytesMax: limits.reportsCharsMax }, [])
  }
  const excluded = [
    ...verdict.excluded,
    ...tooLarge.map(({ peer, name }): Exclusion => ({ peer, name, reason: 'failed' })),
  ]
  const sorted = reports.toSorted(byName)
  const note = noteAfter(group.note, plan.openSequence, sorted, excluded, barrier.policy)
  return release(round, without(plan.roster, excluded), excluded, sorted, note)
}

/** Who is in step at this meeting, and what has changed since the last one. */
function noteAfter(
  before: GroupNote,
  sequence: number,
  reports: readonly StageReport[],
  excluded: readonly Exclusion[],
  policy: Policy,
): GroupNote {
  const attended = new Set(before.attended.map(({ peer }) => peer))
  const known = reports.filter(({ peer }) => attended.has(peer))
  // Newcomers can't know which label the group has reached.
  const label = sharedLabel(known.length > 0 ? known : reports, policy)
  const inStep = reports.filter(({ payload }) => labelOf(payload) === label)
  const reasons = new Map(excluded.map(({ peer, reason }) => [peer, reason]))
  const lost: MeetingNote['lost'] = [
    ...before.left.map((name) => ({ name, reason: 'left' as const })),
    ...without(before.attended, inStep).map(({ peer, name }) => ({ name, reason: lossOf(reasons.get(peer)) })),
  ].sort(byName)
  return {
    meetings: before.meetings + 1,
    since: sequence + 1,
    newcomers: [],
    attended: (label === null ? known : inStep).map(({ peer, name }) => ({ peer, name })),
    left: [],
    meeting: { label, joined: without(inStep, before.attended).map(({ name }) => name), lost },
  }
}

function lossOf(reason: Exclusion['reason'] | undefined): MeetingNote['lost'][number]['reason'] {
  if (reason === undefined) return 'out of step'
  return reason === 'straggler' ? 'late' : 'lost'
}

/** The label of all reports, or of more than half if the policy is `majority`. */
function sharedLabel(reports: readonly StageReport[], policy: Policy): string | null {
  const needed = policy === 'majority' ? majorityOf(reports.length) : reports.length
  for (const [label, alike] of Map.groupBy(reports, ({ payload }) => labelOf(payload))) {
    if (alike.length >= needed) return label
  }
  return null
}

function release(
  round: Round,
  members: readonly Member[],
  excluded: readonly Exclusion[],
  reports: readonly StageReport[],
  group: GroupNote,
): ReleaseDecision {
  const { now } = round.step
  const ready = reports.map(({ peer }) => peer)
  const waitedMs = Math.max(0, now - (firstReady(round.members) ?? now))
  return { kind: 'release', ...head(round), members, ready, excluded, reports, waitedMs, startAt: now, group }
}

function abort(round: Round, ending: Ending, excluded: readonly Exclusion[]): AbortDecision {
  return { kind: 'abort', ...head(round), members: round.plan.members, ending, excluded, reports: [] }
}

function head({
  step,
  plan,
  lead,
  barrier,
}: Round): Pick<ReleaseDecision, 'plan' | 'sequence' | 'ballot' | 'leader' | 'policy'> {
  const leader = step.state.self.name
  return { plan: plan.ref, sequence: plan.openSequence, ballot: lead.ballot, leader, policy: barrier.policy }
}

function without<T extends { readonly peer: PeerId }>(
  all: readonly T[],
  some: readonly { readonly peer: PeerId }[],
): T[] {
  const peers = new Set(some.map(({ peer }) => peer))
  return all.filter(({ peer }) => !peers.has(peer))
}

function byName(a: { readonly name: string }, b: { readonly name: string }): number {
  return a.name < b.name ? -1 : 1
}
