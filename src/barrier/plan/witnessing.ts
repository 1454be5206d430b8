/** How members pass on the work of a process that won't be ready: they answer the leader's `collect`, and hold deposited reports. */

import type { Input } from '../interface.ts'
import { endedNote, hasEndedInTime, noteEnded } from '../leadership/ended.ts'
import { isMember, nameOf, openPlan, samePlan, showPlan } from '../membership.ts'
import { compareBallots, showBallot } from '../protocol/ballot.ts'
import type { StageReport } from '../protocol/decisions.ts'
import { newestReports, rankOf, workKey } from '../protocol/editions.ts'
import type { Message } from '../protocol/messages.ts'
import { reportsThatFit } from '../protocol/payloads.ts'
import type { Member, PeerId } from '../protocol/plans.ts'
import { passOf } from '../protocol/slots.ts'
import type { PlanState } from '../state.ts'
import type { Step } from '../step.ts'
import { onStop } from './aborting.ts'
import { successors } from './member.ts'
import { unpackWanted } from './packed-members.ts'
import { heldReports, keepEditions } from './reports.ts'

type Of<T extends Message['type']> = Extract<Message, { type: T }>
type EditionMessage = Of<'stop' | 'collect' | 'editions' | 'deposit' | 'deposited'>

/**
 * Handles a member's message about unfinished work: an order to stop, a request for partial results (editions) or its answer, or the last
 * report of an ending process or its receipt. Rejects messages of other plans, of non-members and of outdated leaders.
 */
export function onEditionMessage(step: Step, sender: Member, message: EditionMessage): void {
  const plan = planOf(step, sender.peer, message)
  if (plan === null) return
  switch (message.type) {
    case 'stop':
      return onStop(step, plan, sender.peer, message)
    case 'collect':
      return onCollect(step, plan, sender.peer, message)
    case 'editions':
      return onEditions(step, plan, sender.peer, message)
    case 'deposit':
      return onDeposit(step, plan, sender, message)
    case 'deposited':
      return step.emit({ type: 'deposited', plan: plan.ref, sequence: message.sequence })
  }
}

/** The open plan; null if the message is rejected. */
function planOf(step: Step, from: PeerId, message: EditionMessage): PlanState | null {
  const { state } = step
  const { type } = message
  const plan = openPlan(state)
  if (plan === null || plan.group !== null || !samePlan(plan.ref, message.plan)) {
    step.reject(
      plan === null ? 'no_plan' : 'stale_plan',
      from,
      type,
      showPlan(plan?.ref ?? null),
      showPlan(message.plan),
    )
  } else if (!isMember(state, plan.members, from)) {
    step.reject('not_member', from, type, `a member of sequence ${plan.openSequence}`, nameOf(state, from))
  } else if ('ballot' in message && message.ballot.peer !== from) {
    step.reject('not_leader', from, type, from, message.ballot.peer)
  } else if ('ballot' in message && compareBallots(message.ballot, state.promised) < 0) {
    step.reject('stale_term', from, type, showBallot(state.promised), showBallot(message.ballot))
  } else return plan
  return null
}

function onCollect(step: Step, plan: PlanState, asker: PeerId, message: Of<'collect'>): void {
  const request = { plan: plan.ref, asker, nonce: message.nonce, wanted: unpackWanted(plan, message) }
  if (plan.editions.areKept) step.emit({ type: 'editions_wanted', ...request })
  else answerWithEditions(step, { type: 'editions', ...request, reports: [] })
}

/**
 * Sends the leader the partial or final reports that it has asked for, if they are newer than its own. They come from the driver (`input`),
 * and from the reports that only the core has, such as that of a former leader.
 */
export function answerWithEditions(step: Step, input: Extract<Input, { type: 'editions' }>): void {
  const { state } = step
  const plan = openPlan(state)
  if (plan === null || !samePlan(plan.ref, input.plan)) return

  const serials = new Map(input.wanted.map((one) => [workKey(one), one.after]))
  const known = newestReports([...heldReports(plan, plan.spec.stages.length), ...input.reports])
  const newer = known.filter((one) => rankOf(one) > (serials.get(workKey(one)) ?? Number.POSITIVE_INFINITY))
  const proofs = endedNote(plan.members.filter((one) => hasEndedInTime(state, one)))
  const message = {
    type: 'editions',
    plan: plan.ref,
    nonce: input.nonce,
    reports: reportsThatFit(newer),
    ...proofs,
  } as const
  if (input.asker === state.self.peer) onEditions(step, plan, input.asker, message)
  else step.send(input.asker, message)
}

/** An answer to an earlier question may still bring a newer edition, but doesn't end the wait for its sender. */
function onEditions(step: Step, plan: PlanState, from: PeerId, message: Of<'editions'>): void {
  const { state, now } = step
  const { nonce, reports, ended } = message
  // The witness may not have heard yet that a process has worked on.
  noteEnded(step, ended ?? [], 'in_time')
  keepEditions(plan, reports)
  if (from === state.self.peer && plan.lastQuestion?.nonce === nonce) plan.lastQuestion.until = now

  const collection = state.lead?.collection
  if (collection?.nonce !== nonce) return
  collection.answered.add(from)
  if (from === state.self.peer) collection.askAt = now
}

/**
 * Sends the last report of this process, which is about to end, to the leader and the members that would replace it. This peer doesn't
 * become ready.
 */
export function deposit(step: Step, input: Extract<Input, { type: 'deposit' }>): void {
  const { state } = step
  const plan = openPlan(state)
  if (plan === null || plan.group !== null || !samePlan(plan.ref, input.plan)) return
  const message = { ...input, ...passOf(plan.log, { ...state.self, sequence: input.sequence }) }
  keepEditions(plan, [reportIn(message, state.self)])
  const leader = state.leader === null ? [] : [state.leader.peer]
  step.sendEach(new Set([...leader, ...successors(state, plan)]), message)
}

function reportIn({ sequence, status, payload, serial, pass }: Of<'deposit'>, author: Member): StageReport {
  return {
    ...author,
    sequence,
    status,
    payload,
    ...(serial !== undefined && { serial }),
    ...(pass !== undefined && { pass }),
  }
}

function onDeposit(step: Step, plan: PlanState, sender: Member, message: Of<'deposit'>): void {
  const { sequence } = message
  const report = reportIn(message, sender)
  keepEditions(plan, [report])
  if (!plan.editions.held.has(workKey(report))) {
    step.reject('stale_sequence', sender.peer, 'deposit', `${plan.openSequence}`, `${sequence}`)
    return
  }
  step.send(sender.peer, { type: 'deposited', plan: plan.ref, sequence })
}
