/**
 * The common start of a load. Some of what a load needs, such as a listing, can only be done after the barrier before it. So each
 * member says in its pings when it is armed, and the leader announces a time once all of them are.
 *
 * That time isn't a decision, and takes no sequence: it changes no member and no result. If the leader dies while it announces the
 * time, its successor learns the time from the promises and pings of those that have it.
 */

import type { Input } from '../interface.ts'
import { pingPeer, rejectBallot } from '../leadership/following.ts'
import { lostAfterMs } from '../leadership/silence.ts'
import { limits } from '../limits.ts'
import { isMember, nameOf, openPlan, samePlan, showPlan, silenceMs } from '../membership.ts'
import { compareBallots, sameBallot } from '../protocol/ballot.ts'
import type { Message } from '../protocol/messages.ts'
import type { PeerId } from '../protocol/plans.ts'
import type { LeaderState, PlanState } from '../state.ts'
import type { Step } from '../step.ts'
import { offsetTo, offsetToPlan, ownTime } from './course.ts'
import { majorityOf, type Standing } from './policy.ts'

type Of<T extends Message['type']> = Extract<Message, { type: T }>

/**
 * Records the driver's news that its running stage makes progress (`working`), or waits for the common start of its load (`load_armed`).
 * The leader hears of the latter at once.
 */
export function onOwnStage(step: Step, input: Extract<Input, { type: 'load_armed' | 'working' }>): void {
  const { state, now } = step
  const { plan } = state
  if (plan === null || !samePlan(plan.ref, input.plan) || !plan.running || plan.position !== input.sequence) return

  if (input.type === 'working') {
    // With heartbeats every 30 s, the grace of 10 s would otherwise end before the leader hears of the work.
    if (plan.workedAt === null) state.pingAt = Math.min(state.pingAt, now + limits.idleHeartbeatMs)
    plan.workedAt = now
    return
  }

  if (plan.load !== 'unarmed') return
  plan.load = 'armed'
  plan.waitingSince = now
  if (state.leader !== null) pingPeer(step, state.leader.peer)
}

/** Leader: keeps what a member's ping says about the open stage, and repeats the start to a member that lacks it. */
export function noteStage(step: Step, plan: PlanState, from: PeerId, ping: Of<'ping'>): void {
  const { stage } = ping
  if (stage?.sequence !== plan.openSequence || !samePlan(plan.ref, ping.plan)) return
  if (!isMember(step.state, plan.members, from)) return
  plan.stageNotes.set(from, stage)

  if (stage.sinceLoadMs !== undefined && plan.loadAt === null) announce(step, plan, step.now - stage.sinceLoadMs)
  else if (stage.sinceLoadMs === undefined && stage.isArmed) tellStart(step, plan, [from])
}

/** Leader: announces the common start of the stage's load, `leadMs` ahead, unless a member is still getting ready. */
export function startIfAllArmed(
  step: Step,
  plan: PlanState,
  lead: LeaderState,
  standings: readonly Standing[],
  leadMs: number,
): void {
  if (plan.loadAt !== null) return
  const isArmed = ({ peer }: Standing): boolean => {
    if (peer === step.state.self.peer) return plan.position === plan.openSequence && plan.load !== 'unarmed'
    return plan.stageNotes.get(peer)?.isArmed === true
  }

  // Members that are lost, or have failed while they were arming, hold nobody up.
  const present = standings.filter(({ state }) => state === 'waiting')
  if (!present.some(isArmed)) return
  if (present.some((member) => !isArmed(member) && !wasLeftBehind(plan, member.peer))) return
  if (!hasRollCall(step, plan, lead, present)) return

  const aheadMs = Math.max(leadMs, leadAfterRollCall(step, plan, lead))
  announce(step, plan, Math.max(plan.openedAt, step.now + aheadMs))
}

/** A roll call of all members shows how slow the slowest link is right now. After an outage, it is much slower than the last accepts were. */
function leadAfterRollCall({ now }: Step, plan: PlanState, { allArmedAt }: LeaderState): number {
  if (lostAfterMs(plan) === 0 || allArmedAt === null) return 0
  return Math.min(limits.startLeadRollCallMaxMs, limits.startLeadAccepts * (now - allArmedAt))
}

/**
 * The others may have been armed for a while, and this leader cut off since. It would start alone, and they would get a later start
 * from its successor. So it needs to hear a majority first.
 *
 * If the barrier waits for silent members, all that work must answer a query. Other messages don't show that the start would arrive:
 * after an outage, one direction of a connection may work seconds before the other.
 */
function hasRollCall(step: Step, plan: PlanState, lead: LeaderState, working: readonly Standing[]): boolean {
  const { state, now } = step
  // Those that answered long ago may be cut off by now, and queries may have been lost.
  if (lead.allArmedAt !== null && now - lead.allArmedAt >= silenceMs(state)) lead.allArmedAt = null
  const hasAsked = lead.allArmedAt !== null
  lead.allArmedAt ??= now

  const since = lead.allArmedAt - limits.rollCallMs
  const lacking = (members: readonly { readonly peer: PeerId }[], sign: 'lastHeardAt' | 'answeredAt'): PeerId[] =>
    members.flatMap(({ peer }) => {
      const at = peer === state.self.peer ? now : state.peers.get(peer)?.[sign]
      return at !== undefined && at >= since ? [] : peer
    })
  const unheard = lacking(plan.members, 'lastHeardAt')
  const unanswered = lostAfterMs(plan) === 0 ? [] : lacking(working, 'answeredAt')
  if (plan.members.length - unheard.length >= majorityOf(plan.members.length) && unanswered.length === 0) return true

  if (!hasAsked) {
    state.nonce += 1
    step.sendEach(new Set([...unheard, ...unanswered]), { type: 'query', nonce: state.nonce })
  }
  return false
}

/**
 * Candidate: takes the start time of the load from a voter's promise. It ignores an old promise, which may have been delayed for any time.
 */
export function learnStart(
  { state, now }: Step,
  plan: PlanState,
  { ballot, sequence, sinceLoadMs }: Of<'promise'>,
): void {
  const isFresh = state.campaign !== null && sameBallot(state.campaign.ballot, ballot)
  if (isFresh && sinceLoadMs !== undefined && sequence === plan.openSlot) plan.loadAt ??= now - sinceLoadMs
}

/** `best_effort` has released the last barrier without this member, which may work on that stage for hours. */
function wasLeftBehind(plan: PlanState, peer: PeerId): boolean {
  const last = plan.decisions[plan.openSequence - 1]
  return last?.kind === 'release' && !last.ready.includes(peer) && last.members.some((one) => one.peer === peer)
}

function announce(step: Step, plan: PlanState, startAt: number): void {
  const members = plan.members.map(({ peer }) => peer)
  plan.loadAt = startAt
  tellStart(step, plan, members)
}

function tellStart(step: Step, { ref, openSequence, loadAt }: PlanState, to: readonly PeerId[]): void {
  const { lead } = step.state
  if (lead === null || loadAt === null) return
  step.sendEach(to, { type: 'load_start', ballot: lead.ballot, plan: ref, sequence: openSequence, startAt: loadAt })
}

/**
 * Member: stores the common start of the load that the leader announces, in the own clock. A member that rejects the message, or hasn't
 * measured the leader's clock yet, gets the start again after its next ping.
 */
export function onLoadStart(step: Step, from: PeerId, message: Of<'load_start'>): void {
  const { state } = step
  const { ballot, sequence, type } = message
  const plan = openPlan(state)
  if (plan === null || !samePlan(plan.ref, message.plan)) {
    step.reject(
      plan === null ? 'no_plan' : 'stale_plan',
      from,
      type,
      showPlan(plan?.ref ?? null),
      showPlan(message.plan),
    )
  } else if (ballot.peer !== from) {
    step.reject('not_leader', from, type, from, ballot.peer)
  } else if (!isMember(state, plan.members, from)) {
    step.reject('not_member', from, type, `a member of sequence ${plan.openSequence}`, nameOf(state, from))
  } else if (compareBallots(ballot, state.promised) < 0) {
    rejectBallot(step, from, ballot, type)
  } else if (sequence !== plan.openSequence) {
    step.reject('stale_sequence', from, type, `${plan.openSequence}`, `${sequence}`)
  } else if (offsetTo(step, from) !== null) {
    const leadMaxMs = lostAfterMs(plan) === 0 ? limits.startLeadMaxMs : limits.startLeadRollCallMaxMs
    plan.loadAt ??= ownTime(step, message, message.startAt, leadMaxMs)
  }
}

/** Starts the armed load once its time is known. A peer that is behind the others, or alone, waits for nobody. */
export function startLoadIfDue(step: Step): void {
  const { plan } = step.state
  if (plan === null || !plan.running || plan.load !== 'armed') return
  if (plan.unilateral) startLoad(step, plan, step.now)
  else if (plan.position < plan.openSequence) startLoad(step, plan, passedStart(step, plan))
  else if (plan.loadAt !== null) startLoad(step, plan, plan.loadAt)
}

/** The others have finished this load. Its exact start no longer matters, so that of its stage stands for it. */
function passedStart(step: Step, { decisions, position }: PlanState): number {
  const before = decisions[position - 1]
  if (before === undefined || before.kind === 'abort') return step.now
  return Math.min(step.now, ownTime(step, before, before.startAt))
}

/** Tells the driver to start the load of its running stage at `startAt` (own clock, ms). */
export function startLoad(step: Step, plan: PlanState, startAt: number): void {
  // Results refer to the decision that released the stage, even if another peer leads by now.
  const release = plan.unilateral ? undefined : plan.decisions[plan.position - 1]
  const clock = release === undefined ? null : offsetToPlan(step, release)
  plan.load = 'started'
  step.emit({ type: 'start_load', plan: plan.ref, sequence: plan.position, startAt, offsetMs: null, ...clock })
}
