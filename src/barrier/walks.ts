/**
 * A step walks all members: it checks their silence, judges the barrier and finds the next timer. In a large run, each member sends the
 * same few messages to one peer, so these steps only record the message. The walk follows on a tick, or when a count is complete.
 * To the agreement, this is a message that took a little longer.
 */

import type { Input } from './interface.ts'
import { isSilent } from './leadership/silence.ts'
import { limits } from './limits.ts'
import { heartbeatSpec, openPlan, samePlan, sizeOf } from './membership.ts'
import { isLarge } from './pace.ts'
import { majorityOf } from './plan/policy.ts'
import type { Message, MessageType } from './protocol/messages.ts'
import type { PeerId } from './protocol/plans.ts'
import type { CoreState, PlanState } from './state.ts'
import type { Step } from './step.ts'

type Ping = Extract<Message, { type: 'ping' }>

const FROM_EACH_MEMBER: ReadonlySet<MessageType | Input['type']> = new Set([
  'accept',
  'answer',
  'depart',
  'editions',
  'farewell',
  'farewell_reply',
  'join',
  'leave',
  'peer_down',
  'peer_up',
  'ping',
  'prevote_reply',
  'promise',
  'ready',
  'receiving',
  'unreachable',
])

/**
 * Returns how long the core may put off its check of all members (silence, barrier, timers) after this input, in ms. It is 0 in a small
 * run, and for all inputs but those that each member causes (`FROM_EACH_MEMBER`); also for this peer's own `join`, `leave` and `ready`.
 * Otherwise it is `limits.walkEachMs` per peer, or infinity for a ping without news. Call it before the input is taken.
 */
export function walkDelayMs(step: Step, input: Input): number {
  const { state } = step
  if (!isLarge(state) || input.type === 'leave' || input.type === 'join' || input.type === 'ready') return 0
  if (!FROM_EACH_MEMBER.has(input.type === 'message' ? input.message.type : input.type)) return 0

  const isRepeat = input.type === 'message' && input.message.type === 'ping' && repeats(step, input.from, input.message)
  return isRepeat ? Number.POSITIVE_INFINITY : sizeOf(state) * limits.walkEachMs
}

/**
 * Tells whether this input may have been the last report or accept that the leader lacked for a decision. Call it after the input is taken.
 */
export function completesCount(state: CoreState, input: Input): boolean {
  const { lead } = state
  const plan = openPlan(state)
  if (lead === null || plan === null || input.type !== 'message') return false

  const all = plan.members.length
  if (input.message.type === 'ready') return lead.proposal === null && plan.reports.get(plan.openSequence)?.size === all
  // A leader accepts its own start last.
  return input.message.type === 'accept' && [majorityOf(all), all - 1, all].includes(lead.accepts.size)
}

/** The ping only says that a member is as well as it was. The walk of the next heartbeat is soon enough for that. */
function repeats(step: Step, from: PeerId, ping: Ping): boolean {
  const { lead, peers } = step.state
  const known = peers.get(from)
  const isWell =
    known?.hasSpoken === true && known.verdict === 'alive' && known.query === null && !isSilent(step, known)
  if (!isWell || !samePlan(known.plan, ping.plan)) return false
  if (lead === null) return true
  if (lead.deafSince !== null || lead.gathering !== null || ping.stopped !== undefined) return false

  const plan = openPlan(step.state)
  return plan === null || !(needsEchoes(step, plan) || advancesLoad(plan, from, ping))
}

function needsEchoes({ state, now }: Step, { lease }: PlanState): boolean {
  return lease !== null && lease.until < now + heartbeatSpec(state).heartbeatIntervalMs
}

/** The member is armed now, or knows a start that this leader has missed. */
function advancesLoad({ loadAt, stageNotes }: PlanState, from: PeerId, { stage }: Ping): boolean {
  if (loadAt !== null || stage?.isArmed !== true) return false
  return stage.sinceLoadMs !== undefined || stageNotes.get(from)?.isArmed !== true
}
