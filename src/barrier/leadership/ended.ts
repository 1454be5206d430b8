/**
 * Only proof makes a process dead. A silent one may have lost nothing but the mesh, and still use the storage.
 *
 * The core sees a farewell and a refused connection itself. The driver adds what it learns in other ways, such as from a launcher. That
 * changes no member and no vote: it says whether a lost member may work on, and whether a minority must wait for it (proof.ts).
 */

import type { Evidence } from '../interface.ts'
import { heartbeatSpec, silenceMs } from '../membership.ts'
import { memberOf } from '../protocol/members.ts'
import type { Member, ProcessId } from '../protocol/plans.ts'
import type { CoreState, EndProof } from '../state.ts'
import type { Step } from '../step.ts'
import { forgetOldest, hasLeft, keyOf, noteProof, noteRefusal } from './proof.ts'

/** A lost process may take 2 s of work with it, and its last sign of life may be 1 s older. */
const IN_TIME_MS_MIN = 3000

const WEAKEST_FIRST: readonly EndProof[] = ['late', 'presumed', 'in_time']

/** Tells whether this peer has any proof that the process has ended. Silence isn't a proof. */
export function hasEnded(state: CoreState, id: ProcessId): boolean {
  return state.ended.has(keyOf(id)) || hasEndedInTime(state, id)
}

/** Tells whether the process is known or presumed to have ended without working on after its newest edition (its last partial results). */
export function hasEndedInTime(state: CoreState, id: ProcessId): boolean {
  const isPresumed = state.ended.get(keyOf(id)) === 'presumed' && !state.workedOn.has(keyOf(id))
  return isPresumed || hasSurelyEndedInTime(state, id)
}

/**
 * Tells whether it is proved, and not only presumed, that the process ended without working on after its newest edition. A process that
 * announced its leave counts too.
 */
export function hasSurelyEndedInTime(state: CoreState, id: ProcessId): boolean {
  return state.ended.get(keyOf(id)) === 'in_time' || hasLeft(state, id)
}

/** Forgets all evidence about the end of a process, because a message from it refutes any proof. */
export function noteAlive({ ended, workedOn }: CoreState, id: ProcessId): void {
  if (ended.size > 0) ended.delete(keyOf(id))
  if (workedOn.size > 0) workedOn.delete(keyOf(id))
}

/** Records what was learned about another process: that it has ended, or that it still ran long after its last sign of life. */
export function onEvidence(step: Step, id: ProcessId, evidence: Evidence): void {
  const { state, now } = step
  switch (evidence.kind) {
    case 'refusal':
      noteRefusal(step, id)
      // After a silence, it may have been cut off first, and worked on until now.
      return noteEnded(state, [id], wasSilentAt(step, id, now) ? 'late' : 'in_time')
    case 'gone':
      noteProof(step, id)
      return noteEnded(state, [id], 'presumed')
    case 'folder':
      noteProof(step, id)
      return noteEnded(state, [id], 'in_time')
    case 'running':
      if (wasSilentAt(step, id, now - evidence.msAgo)) state.workedOn.add(keyOf(id))
      return forgetOldest(state.workedOn)
  }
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
  // A follower only learns of signs of life with the next heartbeat.
  const relayMs = lead === null ? heartbeatSpec(state).heartbeatIntervalMs : 0
  return at - heardAt > Math.max(IN_TIME_MS_MIN, silenceMs(state)) + relayMs
}

/** Records that these processes have ended, with the strength of the proof. It never weakens a proof, and ignores this peer itself. */
export function noteEnded({ ended, self }: CoreState, processes: readonly ProcessId[], proof: EndProof): void {
  for (const key of processes.map(keyOf)) {
    const isWeaker = WEAKEST_FIRST.indexOf(proof) < WEAKEST_FIRST.indexOf(ended.get(key) ?? proof)
    if (key !== keyOf(self) && !isWeaker) ended.set(key, proof)
  }
  forgetOldest(ended)
}

/** Returns the part of a message that tells the leader that these members have ended; empty if there are none. */
export function endedNote(members: readonly Member[]): { readonly ended?: readonly ProcessId[] } {
  const ended = members.map(({ peer, incarnation }) => ({ peer, incarnation }))
  return ended.length === 0 ? {} : { ended }
}
