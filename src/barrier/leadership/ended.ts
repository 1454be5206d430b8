/**
 * Only proof makes a process dead. A silent one may have lost nothing but the mesh, and still use the storage.
 *
 * The core sees a farewell and a refused connection itself. The driver adds what it learns in other ways, such as from a launcher. That
 * changes no member and no vote: it says whether a lost member may work on, and whether a minority must wait for it (proof.ts).
 */

import type { Evidence } from '../interface.ts'
import { heartbeatSpec } from '../membership.ts'
import { memberOf } from '../protocol/members.ts'
import type { Member, ProcessId } from '../protocol/plans.ts'
import type { CoreState, EndProof } from '../state.ts'
import type { Step } from '../step.ts'
import { forgetOldest, hasLeft, keyOf, noteProof, noteRefusal } from './proof.ts'

/** Time for the news of an end to arrive. A process that has been silent for longer than this and one heartbeat may have worked on. */
const NEWS_MS = 1000

/** Tells whether this peer has any proof that the process has ended. Silence isn't a proof. */
export function hasEnded(state: CoreState, id: ProcessId): boolean {
  return state.ended.has(keyOf(id)) || hasEndedInTime(state, id)
}

/** Tells whether it is proved that the process ended without working on after its newest edition (its last partial results). */
export function hasEndedInTime(state: CoreState, id: ProcessId): boolean {
  return state.ended.get(keyOf(id)) === 'in_time' || hasLeft(state, id)
}

/** Forgets all evidence about the end of a process, because a message from it refutes any proof. */
export function noteAlive({ ended }: CoreState, id: ProcessId): void {
  if (ended.size > 0) ended.delete(keyOf(id))
}

/**
 * Records that another process has ended. If it was silent before, it may have been cut off first, and worked on until then: from outside,
 * that looks the same as a power cut. Only its result folder has that work.
 */
export function onEvidence(step: Step, id: ProcessId, evidence: Evidence): void {
  if (evidence.kind === 'refusal') noteRefusal(step, id)
  else noteProof(step, id)

  const endedBy = step.now - (evidence.kind === 'gone' ? (evidence.msAgo ?? 0) : 0)
  const mayLackWork = evidence.kind !== 'folder' && wasSilentAt(step, id, endedBy)
  noteEnded(step.state, [id], mayLackWork ? 'late' : 'in_time')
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
export function noteEnded({ ended, self }: CoreState, processes: readonly ProcessId[], proof: EndProof): void {
  for (const key of processes.map(keyOf)) {
    if (key !== keyOf(self) && ended.get(key) !== 'in_time') ended.set(key, proof)
  }
  forgetOldest(ended)
}

/** Returns the part of a message that tells the leader that these members have ended; empty if there are none. */
export function endedNote(members: readonly Member[]): { readonly ended?: readonly ProcessId[] } {
  const ended = members.map(({ peer, incarnation }) => ({ peer, incarnation }))
  return ended.length === 0 ? {} : { ended }
}
