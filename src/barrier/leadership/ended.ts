/**
 * Only proof makes a process dead. One that is silent or refuses connections may have lost nothing but the mesh, and still use the storage.
 *
 * The core sees a farewell and a restart itself. The driver adds what it learns in other ways, such as from a launcher or the process
 * table. Proof changes no member and no vote: it says whether a lost member may work on, and whether anybody must wait for it.
 */

import type { Evidence } from '../interface.ts'
import { limits } from '../limits.ts'
import { heartbeatSpec } from '../membership.ts'
import { memberOf } from '../protocol/members.ts'
import type { Member, ProcessId } from '../protocol/plans.ts'
import type { CoreState, EndProof } from '../state.ts'
import type { Step } from '../step.ts'

/** Time for the news of an end to arrive. A process that has been silent for longer than this and one heartbeat may have worked on. */
const NEWS_MS = 1000

/** Returns the key of a process in the maps of the state. */
export const keyOf = ({ peer, incarnation }: ProcessId): string => `${peer} ${incarnation}`

/** Tells whether this peer has any proof that the process has ended. */
export function hasEnded(state: CoreState, id: ProcessId): boolean {
  return (state.ended.size > 0 && state.ended.has(keyOf(id))) || hasLeft(state, id)
}

/** Tells whether it is proved that the process ended without working on after its newest edition (its last partial results). */
export function hasEndedInTime(state: CoreState, id: ProcessId): boolean {
  return state.ended.get(keyOf(id))?.proof === 'in_time' || hasLeft(state, id)
}

/** Tells whether the process has announced that it leaves the run. */
export function hasLeft({ peers }: CoreState, id: ProcessId): boolean {
  // Another incarnation proves nothing by itself: it may be an earlier one, if this peer hasn't met the member yet.
  const known = peers.get(id.peer)
  return known?.member.incarnation === id.incarnation && known.verdict === 'left'
}

/** Forgets the proof of the end of a process that was heard. A fresh proof stays, because it may have overtaken the last messages. */
export function refuteEnd({ state, now }: Step, id: ProcessId): void {
  const known = state.ended.size === 0 ? undefined : state.ended.get(keyOf(id))
  if (known !== undefined && now - known.at >= NEWS_MS) state.ended.delete(keyOf(id))
}

/**
 * Records that another process has ended. If it was silent before, it may have been cut off first, and worked on until then: from outside,
 * that looks the same as a power cut. Only its result folder has that work.
 */
export function onEvidence(step: Step, id: ProcessId, evidence: Evidence): void {
  const endedBy = step.now - (evidence.kind === 'gone' ? (evidence.msAgo ?? 0) : 0)
  const mayLackWork = evidence.kind !== 'folder' && wasSilentAt(step, id, endedBy)
  noteEnded(step, [id], mayLackWork ? 'late' : 'in_time')
}

/** Whether its last sign of life was too old by then. Also true if this peer can't know. */
function wasSilentAt({ state }: Step, id: ProcessId, at: number): boolean {
  const { plan, peers, lead, leader } = state
  const name = memberOf(plan?.members ?? [], id.peer)?.name
  if (plan === null || name === undefined) return true

  // A message may have waited in a connection for long. Results notice that if the leader gets it, because the last edition is older.
  const followsAnother = lead === null && leader !== null && leader.peer !== id.peer
  const ownHeardAt = followsAnother ? undefined : peers.get(id.peer)?.lastHeardAt
  const heardAt = Math.max(plan.signs.get(name) ?? plan.openedAt, ownHeardAt ?? Number.NEGATIVE_INFINITY)
  return at - heardAt > heartbeatSpec(state).heartbeatIntervalMs + NEWS_MS
}

/** Records that these processes have ended, with the strength of the proof. It never weakens a proof, and ignores this peer itself. */
export function noteEnded({ state, now }: Step, processes: readonly ProcessId[], proof: EndProof): void {
  const { ended, self } = state
  for (const key of processes.map(keyOf)) {
    const known = ended.get(key)
    if (key !== keyOf(self) && known?.proof !== 'in_time') ended.set(key, { proof, at: known?.at ?? now })
  }
  forgetOldest(ended)
}

/** Drops the oldest entries of a map that has more than `limits.peersMax`. */
export function forgetOldest(processes: Map<string, unknown>): void {
  for (const oldest of processes.keys()) {
    if (processes.size <= limits.peersMax) break
    processes.delete(oldest)
  }
}

/** Returns the part of a message that tells the leader that these members have ended; empty if there are none. */
export function endedNote(members: readonly Member[]): { readonly ended?: readonly ProcessId[] } {
  const ended = members.map(({ peer, incarnation }) => ({ peer, incarnation }))
  return ended.length === 0 ? {} : { ended }
}
