/** The leader: gathers peers for a plan, judges who is ready, proposes decisions and keeps the members informed. */

import { armMsMax, beginArming } from '../agreement/accepting.ts'
import {
  askMissingPromises,
  askPromises,
  carriedOver,
  decideIfChosen,
  hasPromises,
  needsEverybody,
  proposalWakeAt,
  propose,
  tickProposal,
} from '../agreement/consensus.ts'
import { doWithoutHolders, recall, valueAt } from '../agreement/recall.ts'
import { assert } from '../assert.ts'
import { founders } from '../group/admission.ts'
import { nextInGroup } from '../group/meeting.ts'
import { callVote } from '../leadership/election.ts'
import { handoverTarget, scheduleElection, stepDown } from '../leadership/following.ts'
import { countPresent, lateFrom } from '../leadership/liveness.ts'
import { bestKnownClock } from '../leadership/offset.ts'
import { refusedSince } from '../leadership/refusals.ts'
import {
  isSilent,
  keepSilences,
  lossOf,
  lostAfterMs,
  missedNames,
  noteWatched,
  silenceNote,
  silencesSoFar,
} from '../leadership/silence.ts'
import { stuckPath } from '../leadership/stuck.ts'
import { limits } from '../limits.ts'
import {
  groupOf,
  heartbeatSpec,
  isAlive,
  isMember,
  nameOf,
  openPlan,
  ownStageNote,
  silenceMs,
  stageAt,
} from '../membership.ts'
import { announceMs, isLarge } from '../pace.ts'
import { sameBallot } from '../protocol/ballot.ts'
import type { Accepted, Decision, Exclusion, StageReport, StartDecision } from '../protocol/decisions.ts'
import { isFinal } from '../protocol/editions.ts'
import type { Ending } from '../protocol/endings.ts'
import type { ReadinessDigest } from '../protocol/messages.ts'
import { firstOf, someOf } from '../protocol/names.ts'
import { encodedBytes } from '../protocol/payloads.ts'
import type { Member, PeerId, StageSpec } from '../protocol/plans.ts'
import type { Gathering, LeaderState, PlanState } from '../state.ts'
import type { Step } from '../step.ts'
import { awaitsWork, newAborting } from './aborting.ts'
import { awaitedNote, judgeWithWaits, rejoinNote, withLastSign, withSilence } from './absence.ts'
import { giveUpIfBlocked } from './blocked.ts'
import { changesSoFar, headOf, nextChange } from './changes.ts'
import { awaitsEditions, ofLost, wantedEditions } from './collecting.ts'
import { bind } from './course.ts'
import { datingOf } from './dating.ts'
import { awaitsSilent, awaitsSilentOf, workLeftMs } from './lease.ts'
import { startIfAllArmed } from './load-start.ts'
import { makeUpBefore, stageToJudge } from './make-up.ts'
import { packHeartbeat } from './packed-heartbeat.ts'
import { majorityOf, type Standing, type Verdict } from './policy.ts'
import { fittingReports, heldReports, onlyWaits } from './reports.ts'
import { closeGathering, wantedPeers } from './submission.ts'
import { unreportedAtAbort } from './unreported.ts'
import { waitNote } from './waited.ts'

/**
 * Leader: takes the next step towards a decision, such as proposing a start or a release, or announcing a chosen value. Returns true if
 * something changed and there may be more to do.
 */
export function advance(step: Step): boolean {
  const { state } = step
  const { lead } = state
  if (lead === null) return false
  const plan = openPlan(state)
  if (plan === null) return state.plan === null && (startPlan(step, lead) || foundGroup(step, lead))
  if (!quorumReachable(step, plan)) {
    stepDown(step, 'it can no longer reach a majority of the members')
    scheduleElection(step, limits.campaignRetryMs)
    return false
  }
  if (giveUpIfBlocked(step, plan, lead)) return false
  if (lead.proposal !== null) return decideIfChosen(step) ? opened(step) : giveUpStart(step, plan, lead)
  if (!hasPromises(plan, lead)) return false
  const ballot = carriedOver(plan, lead)
  const value = ballot === null ? null : valueAt(plan, ballot)
  if (ballot !== null && value === null) {
    // If no holder sends the value, and the other voters are too few, a new vote shows whether anybody still has it.
    return recall(step, plan, lead, ballot) ? false : doWithoutHolders(plan, lead, ballot) || callVote(step)
  }
  const carried = ballot === null || value === null ? null : { ballot, decision: value }
  if (value !== null && awaitsSilentOf(step, plan, lead, value)) return false
  const decision = nextDecision(step, plan, lead, carried)
  if (decision === null) return false
  propose(step, decision, carried?.decision === decision ? carried.ballot : null)
  return true
}

/** Sends heartbeats and digests, and repeats messages that may have been lost. */
export function tickLeader(step: Step): void {
  const { state, now } = step
  const { lead } = state
  if (lead === null) return
  if (now >= lead.heartbeatAt) {
    lead.heartbeatAt = now + heartbeatSpec(state).heartbeatIntervalMs
    if (now - lead.proposedAt > limits.digestDelayMs || lead.proposal === null) askPromises(step)
    sendHeartbeat(step, lead)
  } else if (lead.digestAt !== null && now >= lead.digestAt) sendHeartbeat(step, lead)
  tickProposal(step)
}

/** Returns when the leader's earliest timer is due, such as its next heartbeat; null if this peer doesn't lead. */
export function leaderWakeAt(step: Step): number | null {
  const { lead } = step.state
  if (lead === null) return null
  let wakeAt = lead.heartbeatAt
  const repeatAt = proposalWakeAt(lead)
  const recallAt = lead.recall?.until ?? null
  for (const at of [lead.digestAt, lead.recheckAt, repeatAt, recallAt, lead.gathering?.deadlineAt ?? null]) {
    if (at !== null && at < wakeAt) wakeAt = at
  }
  return wakeAt
}

/** Leader: schedules a digest, which tells the members who is ready. It waits briefly, so that it also covers the next changes. */
export function digestSoon(step: Step): void {
  const { lead } = step.state
  const crowdMs = (step.state.plan?.members.length ?? 0) * limits.digestDelayEachMs
  if (lead !== null) lead.digestAt ??= step.now + Math.max(limits.digestDelayMs, crowdMs, step.state.crowd.connectMs)
}

/** Leader: sends a heartbeat to the peers `to` at once, to announce itself: to all members after an election, and to each newcomer. */
export function greet(step: Step, to: Iterable<PeerId>): void {
  const { state } = step
  const { lead, planMax } = state
  if (lead === null) return
  const plan = openPlan(state)
  const sequence = plan?.openSlot ?? 0
  const measured = [...state.peers.values()].map(({ member: { peer }, offsets }) => ({ peer, offsets }))
  const clock = bestKnownClock(measured, step.now)
  const { ballot } = lead
  step.sendEach(to, {
    type: 'heartbeat',
    ballot,
    plan: plan?.ref ?? null,
    sequence,
    planMax,
    digest: null,
    clock,
    ...invitation(step, plan),
    // Members only read them together with a digest.
    ...(isLarge(state) && { silentMs: undefined }),
  })
}

/** Broadcasts a heartbeat. In a started plan it has a new digest, which the driver gets too. */
function sendHeartbeat(step: Step, lead: LeaderState): void {
  const { state } = step
  const plan = openPlan(state)
  if (plan !== null) noteWatched(step, plan)
  const digest = plan === null || plan.openSequence === 0 ? null : readinessDigest(step, plan, lead)
  lead.digestAt = null
  if (digest !== null && plan !== null) {
    plan.digest = { ballot: lead.ballot, digest }
    keepSilences(plan, digest, step.now)
    step.emit({ type: 'progress', digest })
  }
  const sequence = plan?.openSlot ?? 0
  const { planMax } = state
  const { ballot } = lead
  const heartbeat = {
    type: 'heartbeat',
    ballot,
    plan: plan?.ref ?? null,
    sequence,
    planMax,
    digest,
    clock: null,
    ...invitation(step, plan),
  } as const
  step.broadcast(plan !== null && isLarge(state) ? packHeartbeat(plan, heartbeat) : heartbeat)
}

/** Returns the part of a heartbeat for peers that may want to join: when the group was founded, or the plan's vacant names. */
function invitation(
  step: Step,
  plan: PlanState | null,
): { readonly foundedAt: number } | ReturnType<typeof rejoinNote> {
  const group = groupOf(plan)
  if (group !== null) return { foundedAt: group.foundedAt }
  return plan === null ? {} : rejoinNote(step, plan, () => standingsOf(step, plan))
}

/** Returns the next digest: who is ready, has failed, still works or is lost. */
function readinessDigest(step: Step, plan: PlanState, lead: LeaderState): ReadinessDigest {
  lead.digestSequence += 1
  const standings = standingsOf(step, plan)
  const inState = (...states: Standing['state'][]) =>
    standings.filter((member) => states.includes(member.state)).map((member) => member.peer)
  return {
    plan: plan.ref,
    sequence: plan.openSequence,
    digestSequence: lead.digestSequence,
    ready: inState('ready'),
    // Members that an abort has stopped report a failure too. Only those that caused it count.
    failed: inState('failed').filter((peer) => lead.aborting?.excluded.some((one) => one.peer === peer) ?? true),
    waiting: inState('waiting'),
    dead: inState('dead', 'left'),
    ...awaitedNote(plan, step.now),
    ...silenceNote(step, plan),
  }
}

/** Asks for the promises that the newly opened slot lacks. Returns true, which tells `advance` that something changed. */
function opened(step: Step): true {
  askMissingPromises(step)
  return true
}

/** Returns the value to propose for the open sequence: one that may have been chosen already, else the policy's verdict. Null: none yet. */
function nextDecision(step: Step, plan: PlanState, lead: LeaderState, carried: Accepted | null): Decision | null {
  if (plan.openSequence === 0) {
    if (carried !== null && !startIsFree(plan, lead, carried.ballot, carried.decision)) {
      return awaitsProposer(step, plan, lead, carried) ? null : carried.decision
    }
    return abort(step, plan, lead, startAbortReason(step, plan), [])
  }
  if (carried !== null) return carried.decision
  if (plan.abortReason !== null) return abort(step, plan, lead, plan.abortReason, [])
  if (lead.aborting !== null) return abort(step, plan, lead, lead.aborting.ending, lead.aborting.excluded)
  const stage = stageAt(plan, plan.openSequence)
  assert(stage !== undefined, 'an open sequence has a stage')
  const { group } = plan
  if (group === null) return judgeStage(step, plan, lead, stageToJudge(plan, stage))
  const [members, newcomers] = [standingsOf(step, plan), standingsOf(step, plan, group.note.newcomers)]
  return nextInGroup({ step, plan, group, lead, barrier: stage.barrier, members, newcomers })
}

/** Returns the change, make-up, release or abort that the open barrier of a plan calls for; null while the leader must wait. */
function judgeStage(step: Step, plan: PlanState, lead: LeaderState, stage: StageSpec): Decision | null {
  const { now } = step
  const standings = standingsOf(step, plan)
  const missed = plan.waits.size
  const verdict = judgeWithWaits(step, plan, stage, standings)
  if (plan.waits.size > missed) digestSoon(step)
  // A change comes first, so that the barrier misses no process that is back.
  const change = nextChange(step, plan, lead, stage, standings)
  if (change !== null && stage.isLeased === true && awaitsSilent(step, plan, lead, change.excluded)) return null
  if (change !== null)
    return awaitsEditions(step, plan, lead, standings, ofLost(wantedEditions(plan), standings)) ? null : change
  lead.recheckAt = verdict.kind === 'pending' ? verdict.recheckAt : null
  if (verdict.kind === 'pending') {
    // A lost member is back, so the answers would be outdated at the next loss.
    lead.collection = null
    startIfAllArmed(step, plan, lead, standings, startLeadMs(step, lead))
    return null
  }
  if (verdict.kind === 'abort') return abort(step, plan, lead, withSplit(step, plan, verdict), verdict.excluded)
  if (awaitsSilent(step, plan, lead, verdict.excluded)) return null
  if (awaitsEditions(step, plan, lead, standings, wantedEditions(plan))) return null
  const held = heldReports(plan, plan.openSequence)
  const finals = held.filter(isFinal)
  const reports = fittingReports(plan, held)
  if (reports.filter(isFinal).length < finals.length) return abort(step, plan, lead, tooLarge(stage, finals), [])
  const stay = new Set(verdict.stay)
  const members = plan.members.filter(({ peer }) => stay.has(peer))
  const { excluded, returned } = changesSoFar(plan, members)
  const hasReturns = returned.length > 0 || excluded.some(({ backAt }) => backAt !== undefined)
  return makeUpBefore(step, plan, {
    kind: 'release',
    ...headOf(step, plan, lead),
    policy: stage.barrier.policy,
    members,
    ready: verdict.ready,
    excluded: [...excluded, ...verdict.excluded.map((one) => withSilence(step, plan, withLastSign(step, plan, one)))],
    reports,
    ...silencesSoFar(step, plan, verdict.excluded),
    ...waitNote(step, plan, lead, standings),
    // After a return, all members prepare their next stage anew.
    startAt: now + (returned.length === 0 ? startLeadMs(step, lead) : limits.startLeadMaxMs),
    ...(hasReturns && { returned, openedAt: plan.loadAt ?? plan.openedAt }),
    ...electionNote(plan, lead),
  })
}

/** Says when the leader took over, if that was during the open stage. Results show how long that took after a kill. */
function electionNote({ openedAt }: PlanState, { electedAt }: LeaderState): { readonly electedAt?: number } {
  return electedAt > openedAt ? { electedAt } : {}
}

/**
 * Begins an abort, and returns its decision; null while the leader waits for the members' work. It keeps its first reason, because the
 * members that it stops report failures.
 */
function abort(
  step: Step,
  plan: PlanState,
  lead: LeaderState,
  ending: Ending,
  excluded: readonly Exclusion[],
): Decision | null {
  lead.aborting ??= newAborting(step, plan, lead, {
    ending,
    excluded: excluded.map((one) => withSilence(step, plan, one)),
  })
  if (plan.openSequence > 0 && awaitsWork(step, plan, lead, lead.aborting, standingsOf(step, plan))) return null
  return {
    kind: 'abort',
    ...headOf(step, plan, lead),
    policy: stageAt(plan, Math.max(1, plan.openSequence))?.barrier.policy ?? 'all_or_nothing',
    members: plan.members,
    ending: lead.aborting.ending,
    excluded: lead.aborting.excluded,
    reports: fittingReports(plan, heldReports(plan, plan.openSequence)),
    at: step.now,
    ...electionNote(plan, lead),
    unreported: unreportedAtAbort(step, plan, (peer) => workLeftMs(step, plan, lead, peer)),
    ...silencesSoFar(step, plan, lead.aborting.excluded),
  }
}

/** Adds the members that don't answer to the ending of an abort if there are several, as in a split. */
function withSplit(step: Step, plan: PlanState, { ending, excluded }: Extract<Verdict, { kind: 'abort' }>): Ending {
  const missed = excluded.some(({ silentMs }) => silentMs !== undefined) ? missedNames(step, plan) : []
  if (missed.length < 2 || !('policy' in ending)) return ending
  return { ...ending, split: { members: plan.members.length, ...firstOf(missed) } }
}

/** Returns the ending of a plan if the stage's reports don't fit into one decision. */
function tooLarge({ name }: StageSpec, reports: readonly StageReport[]): Ending {
  const bytes = reports.reduce((sum, { payload }) => sum + encodedBytes(payload), 0)
  return { code: 'results_too_large', stage: name, bytes, bytesMax: limits.reportsCharsMax }
}

/** Returns the state of each of `peers` at the open barrier, as the policy needs it: ready, failed, waiting, dead or left. */
export function standingsOf(
  step: Pick<Step, 'state' | 'now'>,
  plan: PlanState,
  peers: readonly Member[] = plan.members,
): Standing[] {
  const { state } = step
  const stage = stageAt(plan, plan.openSequence)
  // A silent member would miss the start of the next stage, even if it is ready.
  const needsAnswers = lostAfterMs(plan) > 0 && plan.openSequence < plan.spec.stages.length
  return peers.map((member) => {
    const { peer, name, incarnation } = member
    const known = state.peers.get(peer)
    const report = plan.reports.get(plan.openSequence)?.get(peer)
    // A member that only waits starts no time limit for those that work.
    const readyAt = onlyWaits(plan, plan.openSequence, peer) ? null : (report?.readyAt ?? null)
    const here = peer === state.self.peer
    if (!here && (known?.verdict === 'left' || plan.gone.has(peer))) {
      const path = plan.pathFaults.get(peer)
      return { peer, name, state: 'left', readyAt, ...(path && { loss: { path } }) }
    }
    if (!here && !isAlive(known, incarnation)) {
      return { peer, name, state: 'dead', readyAt, loss: lossOf(step, plan, member) }
    }
    if (state.lead?.stuck.has(peer)) {
      return { peer, name, state: 'dead', readyAt, loss: { path: stuckPath(state, plan, peer) } }
    }
    const failed = report?.status === 'failed' && stage?.optional !== true
    const isAway = known !== undefined && (isSilent(step, known) || refusedSince(step, member) !== null)
    if (report === undefined || (needsAnswers && !failed && isAway)) {
      const note = here ? ownStageNote(plan, step.now) : plan.stageNotes.get(peer)
      return { peer, name, state: 'waiting', readyAt, lateFrom: lateFrom(step, plan, known), idleMs: note?.idleMs }
    }
    return { peer, name, state: failed ? 'failed' : 'ready', readyAt }
  })
}

/**
 * True if the start can't have been chosen. It was proposed only at its own ballot, where every member must accept it, and
 * a member has promised not to. That member may be the leader that proposed it, because a leader accepts its own start last.
 */
function startIsFree(plan: PlanState, lead: LeaderState, ballot: Decision['ballot'], decision: Decision): boolean {
  if (decision.kind !== 'start' || !sameBallot(ballot, decision.ballot)) return false
  if (sameBallot(lead.ballot, decision.ballot)) return false
  return plan.members.some(({ peer }) => plan.refusals.has(peer) || lead.promises.get(peer) === null)
}

/**
 * Tells whether to wait for the promise of the leader that proposed the start, which holds while that peer can still answer. It accepts its
 * start last, and only its promise tells whether it has given the start up. Otherwise the plan could begin without one of its members.
 */
function awaitsProposer({ state, now }: Step, plan: PlanState, lead: LeaderState, start: Accepted): boolean {
  const { peer } = start.ballot
  const known = state.peers.get(peer)
  if (known === undefined || !known.connected || known.verdict !== 'alive') return false
  if (!isMember(state, plan.members, peer) || plan.gone.has(peer) || lead.promises.has(peer)) return false
  if (!sameBallot(start.ballot, start.decision.ballot)) return false
  return now - known.silentSince < silenceMs(state)
}

/** Abandons a start with a new ballot if a member refused it, was lost, or took too long. */
function giveUpStart(step: Step, plan: PlanState, lead: LeaderState): boolean {
  if (lead.proposal === null || !needsEverybody(lead, lead.proposal)) return false
  const lost = plan.members.some(({ peer }) => {
    const known = step.state.peers.get(peer)
    return plan.refusals.has(peer) || plan.gone.has(peer) || (known !== undefined && known.verdict !== 'alive')
  })
  const late = lead.gathering !== null && step.now >= lead.gathering.deadlineAt
  // A group is founded without a gathering, so the time counts from the proposal.
  const isStuck = plan.group !== null && step.now >= lead.proposedAt + plan.spec.agentReadyTimeoutMs
  if (isStuck) return callVote(step)
  if (!lost && !late && plan.abortReason === null) return false
  return callVote(step)
}

/** Returns why the start is given up: a requested abort, or else the members' refusals. */
function startAbortReason(step: Step, plan: PlanState): Ending {
  if (plan.abortReason !== null) return plan.abortReason
  const refusals = [...plan.refusals].map(([peer, reason]) => `${nameOf(step.state, peer)}: ${reason}`)
  return { code: 'not_started', text: someOf(refusals) || 'not every wanted peer took part' }
}

/** Idle leader: proposes the start as soon as the requested peers are present. */
function startPlan(step: Step, lead: LeaderState): boolean {
  const { state, now } = step
  const { gathering } = lead
  if (gathering === null || state.leaving !== null) return false
  const wanted = wantedPeers(step, lead, gathering)
  if (wanted.kind === 'missing') {
    if (now >= gathering.deadlineAt) closeGathering(step, lead, wanted.refusal())
    return false
  }
  if (!wanted.members.some((member) => member.peer === state.self.peer)) {
    const successor = handoverTarget(state, wanted.members)
    assert(successor !== undefined, 'a roster names somebody')
    step.send(successor.peer, { type: 'handover', ballot: lead.ballot })
    stepDown(step, `${successor.name} takes part in the plan and leads it`)
    scheduleElection(step, limits.candidateGraceMs)
    return false
  }
  const decision = startDecision(step, lead, gathering, wanted.members)
  beginArming(step, bind(step, decision), decision)
  propose(step, decision)
  return true
}

/** Idle leader: proposes the start of a group as soon as enough peers want one. */
function foundGroup(step: Step, lead: LeaderState): boolean {
  const spec = step.state.seeking?.spec
  const members = founders(step, lead)
  if (spec === undefined || members === null) return false
  // If this start fails, only peers that ask again are in the next one.
  lead.applicants.clear()
  const decision = startDecision(step, lead, { spec, deadlineAt: step.now }, members)
  bind(step, decision)
  propose(step, decision)
  return true
}

/** Returns the start of a new plan with these members, and gives the plan its number and its unique ID. */
function startDecision(
  step: Step,
  lead: LeaderState,
  { spec, deadlineAt }: Pick<Gathering, 'spec' | 'deadlineAt'>,
  members: readonly Member[],
): StartDecision {
  const { state, now } = step
  const number = state.planMax + 1
  state.startsMade += 1
  // Includes the incarnation, because a restarted peer may win the same term again.
  const uid = `${number}/${lead.ballot.term}/${lead.ballot.peer}/${state.self.incarnation}/${state.startsMade}`
  return {
    kind: 'start',
    plan: { number, uid },
    sequence: 0,
    ballot: lead.ballot,
    leader: state.self.name,
    ...(spec.group === undefined && datingOf(step, null)),
    spec,
    members,
    // Leaves members time to measure the leader's clock. If preparing takes longer, a later start is announced.
    startAt: now + (members.length === 1 ? limits.startLeadMinMs : limits.startLeadMaxMs),
    // Leaves half of the remaining time to agree on the start.
    armMs: Math.min(armMsMax(step), Math.max(0, deadlineAt - now) / 2),
  }
}

/** Returns how far ahead to announce a start, so that the slowest member hears of it in time. */
function startLeadMs(step: Step, lead: LeaderState): number {
  const stageMs = step.now - Math.max(lead.proposedAt, lead.electedAt)
  const affordable = Math.min(limits.startLeadSharedMaxMs, stageMs * limits.startLeadShare)
  // A new leader does not know yet how long accepts take.
  const least = lead.proposedSequence < 0 ? limits.startLeadUnknownMs : limits.startLeadMinMs
  const needed = Math.max(
    least + announceMs(step.state),
    limits.startLeadAccepts * step.state.acceptSpreadMs,
    affordable,
  )
  return Math.min(limits.startLeadMaxMs, needed)
}

/** Tells whether the leader can reach a majority of the members. If not, it must step down, so that nobody waits for it. */
function quorumReachable(step: Step, plan: PlanState): boolean {
  const { state, now } = step
  const deafSince = state.lead?.deafSince ?? null
  if (deafSince !== null && now - deafSince >= silenceMs(state)) return false
  return countPresent(state, plan, Number.NEGATIVE_INFINITY) >= majorityOf(plan.members.length)
}
