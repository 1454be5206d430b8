/**
 * What a large run does more slowly. Its peers aren't all linked, so a message to an unusual receiver costs a handshake, and whatever all
 * of them do at once keeps one peer busy for a while.
 */

import { limits } from './limits.ts'
import { heartbeatSpec, sizeOf } from './membership.ts'
import type { CoreState } from './state.ts'

/** Tells whether the run has more peers than are all linked to each other (`limits.smallRunMax`). */
export function isLarge(state: CoreState): boolean {
  return sizeOf(state) > limits.smallRunMax
}

/**
 * Returns the duration `ms`, scaled to the run: unchanged in a small run. In a large one it is multiplied by the heartbeat interval in
 * seconds, if that is above 1: 250 ms become 977 ms for 1,000 members.
 */
export function paced(state: CoreState, ms: number): number {
  if (!isLarge(state)) return ms
  return ms * Math.max(1, heartbeatSpec(state).heartbeatIntervalMs / limits.idleHeartbeatMs)
}

/** The time that a peer of a large run gets to reach the others; 0 in a small one. */
export function turnMs(state: CoreState): number {
  return isLarge(state) ? paced(state, limits.largeTurnShare * limits.idleHeartbeatMs) : 0
}

/** The time that the leader of a large run needs to tell all members; 0 in a small one. */
export function announceMs(state: CoreState): number {
  return isLarge(state) ? sizeOf(state) * limits.announceEachMs : 0
}

/** The pause between pings that can't wait for the heartbeat. By default, all members together then send about 500 in a second. */
export function quickPingMs(state: CoreState): number {
  return Math.max(limits.quickPingMs, turnMs(state) * Math.min(1, sizeOf(state) / limits.usualPaceMax))
}

/**
 * Returns the factor by which the waits of an abort grow with the number of members, and on a crowded host. They don't depend on the plan's
 * heartbeats, because a person is waiting.
 */
function abortSlowness(members: number, crowdedMs: number): number {
  return Math.max(1, members / limits.usualPaceMax, crowdedMs / limits.idleHeartbeatMs)
}

/** Returns the duration `ms` of a wait in an abort, scaled to this run. */
export function abortPaced(state: CoreState, ms: number): number {
  return ms * abortSlowness(sizeOf(state), state.crowd.connectMs)
}

/**
 * Returns how long an agent may need to end its plan after it was asked to abort: for an election, the leader's wait for the members' work,
 * and the decision. That is 21 s for up to 256 members. `crowdedMs` is `Crowd.connectMs`.
 */
export function abortWaitMs(members: number, crowdedMs = 0): number {
  return (limits.stopMs + limits.collectMs + 2 * limits.stopAloneMs) * abortSlowness(members, crowdedMs) + 2 * crowdedMs
}
