/** What a leader does if stuck messages (leadership/stuck.ts) keep it from getting a decision through. */

import { needsEverybody } from '../agreement/consensus.ts'
import { describeLoss } from '../ending-words.ts'
import { callVote } from '../leadership/election.ts'
import { blockingMembers, stuckPath } from '../leadership/stuck.ts'
import { nameOf } from '../membership.ts'
import { firstOf, someOf } from '../protocol/names.ts'
import type { PeerId } from '../protocol/plans.ts'
import type { LeaderState, PlanState } from '../state.ts'
import type { Step } from '../step.ts'
import { finish } from './course.ts'
import { resign } from './stopping-alone.ts'
import { closeGathering } from './submission.ts'

/** Leader: gives up a start that can't reach a member, or a plan in which it can't reach a majority. Returns true if it did. */
export function giveUpIfBlocked(step: Step, plan: PlanState, lead: LeaderState): boolean {
  if (lead.stuck.size === 0) return false
  if (lead.proposal !== null && needsEverybody(lead, lead.proposal)) return refuseStart(step, plan, lead)

  const blocking = blockingMembers(step.state, plan, lead)
  if (blocking.length > 0) leavePlan(step, plan, lead, blocking)
  return blocking.length > 0
}

/** Refuses the submission, because another try would choose the same members. A leader accepts its own start last, so it isn't chosen. */
function refuseStart(step: Step, plan: PlanState, lead: LeaderState): boolean {
  const { state } = step
  const losses = [...lead.stuck].map(
    (peer) => `${nameOf(state, peer)} can't take part (${describeLoss({ path: stuckPath(state, plan, peer) })})`,
  )
  closeGathering(step, lead, { status: 'refused', detail: someOf(losses) })
  return callVote(step)
}

/** Leaves the plan, so that the other members elect a leader that they can reach. They learn the cause when they ask this peer. */
function leavePlan(step: Step, plan: PlanState, lead: LeaderState, blocking: readonly PeerId[]): void {
  const { state } = step
  const paths = blocking.filter((peer) => lead.stuck.has(peer)).map((peer) => stuckPath(state, plan, peer))
  const forMs = Math.max(...paths.map(({ stuck }) => stuck?.forMs ?? 0))
  const evidence = paths.find(({ largePackets }) => largePackets === 'lost') ?? paths[0]
  const path = { ...evidence, leader: state.self.name, stuck: { message: 'any', forMs } } as const
  plan.pathFaults.set(state.self.peer, path)

  resign(step)
  finish(step, 'quorum_lost', { code: 'path_blocked', path, ...firstOf(blocking.map((peer) => nameOf(state, peer))) })
}
