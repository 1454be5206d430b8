/**
 * The candidate's side of an election; voting.ts is the voter's. Terms, pre-votes and votes work as in Raft (Ongaro 2014,
 * sections 3.4 and 9.6), with Paxos ballots: a vote is the promise of phase 1.
 */

import { askDecisions } from '../agreement/catchup.ts'
import { learnValue } from '../agreement/recall.ts'
import { assert } from '../assert.ts'
import { faultIn } from '../invariants.ts'
import { limits } from '../limits.ts'
import { electorate, hasMajority, isMember, nameOf, openPlan, samePlan, silenceMs } from '../membership.ts'
import { isLarge, turnMs } from '../pace.ts'
import { learnStart } from '../plan/load-start.ts'
import { majorityOf } from '../plan/policy.ts'
import { hasAllAgents } from '../plan/submission.ts'
import { compareBallots, sameBallot, showBallot } from '../protocol/ballot.ts'
import { memberOf } from '../protocol/members.ts'
import type { Message } from '../protocol/messages.ts'
import type { Ballot, PeerId } from '../protocol/plans.ts'
import { slotOf } from '../protocol/slots.ts'
import type { Campaign, CoreState, LeaderState, PlanState } from '../state.ts'
import type { Step } from '../step.ts'
import {
  isFirstInLine,
  loseLeader,
  pingPeer,
  promise,
  sawTerm,
  scheduleElection,
  standsAt,
  stepDown,
} from './following.ts'
import { noteAsked } from './hearsay.ts'
import { recheckMembers } from './liveness.ts'
import { ownAccepted } from './voting.ts'

type Of<T extends Message['type']> = Extract<Message, { type: T }>

/** follower -> candidate. First asks whether the others would vote at all, so as not to depose a healthy leader. */
function standForElection(step: Step): void {
  const { state } = step
  state.electionAt = null
  if (!mayStand(step)) return
  const ballot = nextBallot(step)
  state.campaign = {
    ballot,
    phase: 'prevote',
    isRenewal: false,
    granted: new Set([state.self.peer]),
    denied: false,
    promises: new Map(),
    ...patience(step),
  }
  const plan = openPlan(state)
  const note = plan === null ? {} : noteAsked(step, plan)
  // Those that would stand next hear it first.
  step.sendEach(isLarge(state) ? electorate(state).sort() : electorate(state), {
    type: 'prevote',
    ballot,
    plan: plan?.ref ?? null,
    sequence: plan?.openSlot ?? 0,
    ...note,
  })
  countCampaign(step)
}

/**
 * Stands for election with a new ballot, and asks for real votes: after the pre-vote, after a handover, or if a leader needs a new ballot.
 * Returns false if this peer may not stand.
 */
export function callVote(step: Step): boolean {
  const { state } = step
  state.electionAt = null
  if (!mayStand(step)) return false
  const ballot = nextBallot(step)
  const isRenewal = state.lead !== null
  if (isRenewal) stepDown(step, 'a new ballot is needed')
  loseLeader(step, 'election')
  promise(step, ballot)
  const plan = openPlan(state)
  state.campaign = {
    ballot,
    phase: 'vote',
    isRenewal,
    granted: new Set(),
    denied: false,
    promises: new Map([[state.self.peer, ownAccepted(step)]]),
    ...patience(step),
  }
  const sequence = plan?.openSlot ?? 0
  step.sendEach(electorate(state), { type: 'vote', ballot, plan: plan?.ref ?? null, sequence, inFull: false })
  countCampaign(step)
  return true
}

/**
 * Candidate: counts an answer to its pre-vote, and asks for real votes once a majority agrees. Asks for the decisions that the voter has
 * and this peer lacks.
 */
export function onPrevoteReply(step: Step, from: PeerId, message: Of<'prevote_reply'>): void {
  const { state, now } = step
  const { campaign } = state
  const plan = openPlan(state)
  const known = state.peers.get(from)
  if (plan !== null && message.known > plan.openSlot) askDecisions(step, plan, from, message.known)
  else if (known !== undefined) known.noNewsAt = now
  if (campaign === null || campaign.phase !== 'prevote' || !sameBallot(campaign.ballot, message.ballot)) return
  sawTerm(step, message.promised)
  if (message.granted) {
    campaign.granted.add(from)
    countCampaign(step)
    return
  }
  campaign.denied = true
  // Others still see a leader. If it answers the ping, this peer follows it again.
  if (message.leader !== null && message.leader.peer !== state.self.peer) pingPeer(step, message.leader.peer)
  const retryAt = now + retryMs(step)
  campaign.retryAt = plan === null ? retryAt : Math.max(campaign.retryAt, retryAt)
}

/** Counts a promise to this candidate, or a late one to this leader. False if it doesn't count. */
export function onPromise(step: Step, from: PeerId, message: Of<'promise'>): boolean {
  const { state } = step
  state.planMax = Math.max(state.planMax, message.planMax)
  const plan = openPlan(state)
  const isOurs = plan !== null && samePlan(message.plan, plan.ref)
  const fault = isOurs ? faultOfAccepted(plan, message) : undefined
  if (fault !== undefined) {
    step.reject('conflict', from, 'promise', 'an accepted value that the policy allows', fault)
    return false
  }
  if (isOurs && isNamesake(state, plan, from)) {
    step.reject('stale_incarnation', from, 'promise', `a member of sequence ${plan.openSlot}`, 'another incarnation')
    return false
  }
  if (isOurs) learnValue(plan, message.accepted)
  if (isOurs) learnStart(step, plan, message)
  const ballot = message.accepted?.ballot
  const accepted = isOurs && ballot !== undefined ? { sequence: message.sequence, ballot } : null
  if (state.campaign?.phase === 'vote' && sameBallot(state.campaign.ballot, message.ballot)) {
    state.campaign.promises.set(from, accepted)
    countCampaign(step)
    return true
  }
  if (state.lead !== null && sameBallot(state.lead.ballot, message.ballot)) {
    if (!state.lead.promises.has(from)) state.lead.promises.set(from, accepted)
    return true
  }
  step.reject('stale_term', from, 'promise', showBallot(state.promised), showBallot(message.ballot))
  return false
}

/** A member has the peer ID of `peer`, but is another process. */
function isNamesake(state: CoreState, { members }: PlanState, peer: PeerId): boolean {
  return memberOf(members, peer) !== undefined && !isMember(state, members, peer)
}

/** Why the value can't have been accepted before the voter promised this ballot; undefined if it can. */
function faultOfAccepted(plan: PlanState, { ballot, sequence, accepted }: Of<'promise'>): string | undefined {
  if (accepted === null) return undefined
  const { decision } = accepted
  if (sequence > plan.openSlot) return `a value of sequence ${sequence}, not yet open`
  if (compareBallots(accepted.ballot, ballot) > 0) return `accepted at the newer ballot ${showBallot(accepted.ballot)}`
  if (decision === null) return undefined
  if (!samePlan(decision.plan, plan.ref)) return 'a value of another plan'
  if (slotOf(decision) !== sequence) return `a value of sequence ${slotOf(decision)}, not of ${sequence}`
  return sequence === plan.openSlot ? faultIn(plan, decision) : undefined
}

/**
 * Handles the answer that a peer has promised a higher ballot: this leader steps down, or this candidate notes the refusal. A leader
 * ignores peers outside its plan, and takes a new ballot for a newcomer.
 */
export function onReject(step: Step, from: PeerId, message: Of<'reject'>): void {
  const { state } = step
  sawTerm(step, message.promised)
  if (compareBallots(message.promised, message.ballot) <= 0) return
  if (state.lead !== null && sameBallot(state.lead.ballot, message.ballot)) {
    const plan = openPlan(state)
    // A newcomer may have promised a high ballot while it was idle. It can follow this leader under a new one.
    if (plan !== null && isNewcomer(state, plan, from) && callVote(step)) return
    if (plan !== null && (plan.gone.has(from) || !isMember(state, plan.members, from))) return
    stepDown(step, `${nameOf(state, from)} follows a newer leader`)
    scheduleElection(step, plan === null ? limits.idleGraceMs : 0)
    // It is probably the leader, and will say so.
    pingPeer(step, message.promised.peer)
  } else if (state.campaign !== null && sameBallot(state.campaign.ballot, message.ballot)) {
    state.campaign.denied = true
  }
}

/** Stands for election at once, without a pre-vote, because the leader has handed the lead to this peer. */
export function onHandover(step: Step, from: PeerId, message: Of<'handover'>): void {
  if (message.ballot.peer !== from || !sameBallot(step.state.promised, message.ballot)) {
    step.reject('not_leader', from, 'handover', showBallot(step.state.promised), showBallot(message.ballot))
    return
  }
  loseLeader(step, `${nameOf(step.state, from)} handed over`)
  callVote(step)
}

function isFresh(state: CoreState): boolean {
  return state.leader === null && state.promised.term === 0 && state.campaign === null
}

/**
 * A new peer needn't listen for a leader any longer once all agents of its plan are there: they refuse the pre-vote if they have one.
 * This holds for its first campaign only, and not where peers take turns.
 */
function mayStandAtOnce(state: CoreState): boolean {
  const isFirstTry = isFresh(state) && state.failedCampaigns === 0 && state.favourite === null
  const takesTurns = state.crowd.connectMs > 0 || isLarge(state)
  return isFirstTry && !takesTurns && state.seeking === null && hasAllAgents(state)
}

/** Puts off the first election of a newly started peer that has met another one, so that an existing leader can make itself known. */
export function awaitGreeting({ state, now, dice }: Step): void {
  if (!isFresh(state) || state.electionAt === null) return
  const waitMs = isFirstInLine(state) ? 0 : state.seeking === null ? limits.meetingTurnMs : limits.seekingTurnMs
  const crowdMs = Math.min(limits.meetingEachMs * state.peers.size, limits.meetingCrowdMaxMs)
  const meetingMs = (limits.meetingMs + crowdMs) * (1 + dice / 2) + waitMs
  const at = Math.min(now + meetingMs, state.leaderlessSince + limits.meetingMaxMs)
  state.electionAt = Math.max(state.electionAt, at)
}

/** A peer that hundreds join at once is slow to answer. If they elected themselves meanwhile, each might depose the leader of all. */
function awaitsFirstPeer({ state, now }: Step): boolean {
  const isAlone = isFresh(state) && state.connectedCount === 0
  return isAlone && state.isConnecting && now < state.leaderlessSince + limits.meetingMaxMs
}

/** Runs the election timers: drops a silent leader, ends a campaign that has timed out, and stands for election when that is due. */
export function tickElection(step: Step): void {
  const { state, now } = step
  if (state.leader !== null && state.lead === null && now - state.leaderHeardAt >= silenceMs(state)) {
    state.silentLeader = state.leader
    loseLeader(step, `silent for ${Math.round(now - state.leaderHeardAt)} ms`)
    scheduleElection(step)
  }
  if (state.campaign !== null && now >= state.campaign.retryAt) endCampaign(step)
  if (state.electionAt !== null && now >= state.electionAt && awaitsFirstPeer(step)) {
    state.electionAt = now + limits.firstElectionMs
  }
  if (state.electionAt !== null && (now >= standsAt(state, state.electionAt) || mayStandAtOnce(state))) {
    standForElection(step)
  }
  if (state.returning !== null || (state.plan !== null && isNewcomer(state, state.plan, state.self.peer))) return
  if (state.leader === null && state.campaign === null && state.electionAt === null) scheduleElection(step)
}

function isNewcomer(state: CoreState, plan: PlanState, peer: PeerId): boolean {
  return plan.group !== null && isMember(state, plan.group.note.newcomers, peer)
}

/** Returns when `tickElection` next has something to do; null if it has no timer. */
export function electionWakeAt(step: Step): number | null {
  const { state } = step
  if (state.campaign !== null) return state.campaign.retryAt
  if (state.electionAt !== null) return standsAt(state, state.electionAt)
  if (state.leader !== null && state.lead === null) return state.leaderHeardAt + silenceMs(state)
  return state.leader === null && mayStand(step) ? step.now : null
}

function countCampaign(step: Step): void {
  const { state } = step
  const { campaign } = state
  if (campaign === null) return
  const granted = campaign.phase === 'prevote' ? campaign.granted : campaign.promises
  // The count spares a large run a walk for each answer.
  if (isLarge(state) && granted.size < majorityOf(openPlan(state)?.members.length ?? state.connectedCount)) return
  if (!hasMajority(electorate(state), granted)) return
  if (campaign.phase === 'prevote') callVote(step)
  else becomeLeader(step)
}

/** candidate -> leader. */
function becomeLeader(step: Step): void {
  const { state, now } = step
  const { campaign } = state
  assert(campaign !== null && campaign.phase === 'vote', 'a leader was a candidate')
  assert(sameBallot(state.promised, campaign.ballot), 'a leader leads by the ballot that it promised')
  state.campaign = null
  state.electionAt = null
  state.failedCampaigns = 0
  state.leader = campaign.ballot
  state.lead = newLeader(campaign.ballot, campaign.promises, now)
  if (!campaign.isRenewal) recheckMembers(step)
  step.emit({ type: 'leader_elected', ballot: campaign.ballot, name: state.self.name })
}

function newLeader(ballot: Ballot, promises: LeaderState['promises'], now: number): LeaderState {
  return {
    ballot,
    electedAt: now,
    promises,
    recall: null,
    proposal: null,
    spread: null,
    proposalOf: ballot,
    proposedAt: now,
    proposedSequence: -1,
    slowestAcceptMs: 0,
    repeatAt: now,
    repeatMs: 0,
    accepts: new Set(),
    heartbeatAt: now,
    digestSequence: 0,
    digestAt: null,
    recheckAt: null,
    gathering: null,
    applicants: new Map(),
    collection: null,
    aborting: null,
    movedAt: Number.NEGATIVE_INFINITY,
    stuck: new Set(),
    leases: { echoes: new Map(), ends: new Map(), promises: promises.size, promisedAt: now, basis: null },
    allArmedAt: null,
    deafSince: null,
    successor: null,
  }
}

/** The campaign found no majority in time. Without a plan, where safety doesn't depend on it, silence counts as a yes. */
function endCampaign(step: Step): void {
  const { state } = step
  const { campaign } = state
  if (campaign === null) return
  if (openPlan(state) === null && !campaign.denied && !mayHaveMissedLeader(step, campaign)) {
    if (campaign.phase === 'prevote') callVote(step)
    else becomeLeader(step)
    return
  }
  state.campaign = null
  state.failedCampaigns += 1
  state.electionAt = step.now + retryMs(step)
}

/** Nobody has answered a newcomer, perhaps because hundreds of others join too. If it won, it might depose the leader of all. */
function mayHaveMissedLeader({ state, now }: Step, { granted }: Campaign): boolean {
  const isUnanswered = state.connectedCount > 0 && granted.size === 1
  // A candidate that lacks processor time has waited several times as long already.
  const hasTries = state.failedCampaigns < limits.unansweredCampaignsMax && now >= state.starvedUntil
  return isUnanswered && state.promised.term === 0 && hasTries
}

function retryMs({ state, dice }: Step): number {
  const doubledMs = limits.campaignRetryMs * 2 ** Math.min(state.failedCampaigns, 8)
  return Math.min(limits.campaignRetryMaxMs, doubledMs) * (0.5 + dice)
}

/** How long a campaign waits for answers. Without a plan it can afford to wait for slow peers. */
function patience(step: Step): Pick<Campaign, 'retryAt' | 'latestAt'> {
  const ms =
    (openPlan(step.state) === null ? limits.idlePatienceMs : retryMs(step)) +
    limits.crowdPatienceShare * step.state.crowd.connectMs +
    2 * turnMs(step.state)
  return { retryAt: step.now + ms, latestAt: step.now + limits.starvedPatience * ms }
}

function mayStand(step: Step): boolean {
  const { state } = step
  if (state.leaving !== null || state.returning !== null) return false
  const plan = openPlan(state)
  return plan === null || isMember(state, plan.members, state.self.peer)
}

function nextBallot(step: Step): Ballot {
  const { state } = step
  return { term: Math.max(state.promised.term, state.termSeen) + 1, peer: state.self.peer }
}
