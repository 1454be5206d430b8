/** Notes which members may lack the newest decision. farewell.ts waits for them. */

import { firstInLine } from '../leadership/following.ts'
import { awaitedUntil } from '../leadership/silence.ts'
import { limits } from '../limits.ts'
import { attendees, heartbeatSpec, silenceMs } from '../membership.ts'
import { isLarge, paced } from '../pace.ts'
import type { Decision } from '../protocol/decisions.ts'
import type { Member, PeerId } from '../protocol/plans.ts'
import { admittedBy } from '../protocol/slots.ts'
import type { CoreState, PlanState } from '../state.ts'
import type { Step } from '../step.ts'
import { groupDecisions } from './catchup.ts'

/**
 * Returns how long a leaving peer waits for a member to confirm the last decision: until the queries of a silent member have failed, plus
 * the time that the member needs to connect again. That is 7 s by default.
 */
export function farewellMs(state: CoreState): number {
  const { queryRetries, queryTimeoutMs } = heartbeatSpec(state)
  return Math.min(silenceMs(state) + queryRetries * queryTimeoutMs + limits.reconnectMs, limits.farewellMaxMs)
}

/**
 * Records in `state.farewell` which members must confirm `decision` before this peer leaves, and how long it waits for each. `maker` is the
 * leader that made the decision; null if that is this peer. Does nothing before the start is decided, nor in a large run unless this peer
 * is the maker or among the first to succeed it.
 */
export function noteFarewell(
  { state, now }: Step,
  plan: PlanState,
  decision: Decision,
  maker: PeerId | null = null,
): void {
  if (plan.openSlot === 0) return
  // In a large run, only the successors take the place of that leader. Any other member would need a connection to each.
  if (maker !== null && isLarge(state) && !firstInLine(state).includes(state.self.peer)) return
  const untilOf = (member: Member): number =>
    Math.max(now + farewellMs(state), Math.min(now + limits.farewellMaxMs, awaitedUntil(state, plan, member)))
  state.farewell = {
    plan: plan.ref,
    sequence: plan.openSlot,
    decisions: plan.group === null ? [] : [...groupDecisions(plan, plan.group), decision],
    awaited: [...attendees(plan), ...admittedBy(decision)].map((member) => ({ ...member, until: untilOf(member) })),
    isInGroup: plan.group !== null,
    isPatient: false,
    maker,
    asks: 0,
    againMs: paced(state, limits.farewellAgainMs),
    askAt: now,
  }
}
