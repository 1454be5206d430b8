/**
 * Only proof makes a process dead. A silent one may have lost nothing but the mesh, and still use the storage.
 *
 * The core sees a farewell and a refused connection itself. The driver adds what it learns in other ways, such as from a launcher. That
 * changes no member and no vote: it only says whether a lost member may work on.
 */

import { limits } from '../limits.ts'
import { heartbeatSpec, silenceMs } from '../membership.ts'
import type { Member, ProcessId } from '../protocol/plans.ts'
import type { CoreState } from '../state.ts'
import type { Step } from '../step.ts'

/** A lost process may take 2 s of work with it, and its last sign of life may be 1 s older. */
const IN_TIME_MS_MIN = 3000

const keyOf = ({ peer, incarnation }: ProcessId): string => `${peer} ${incarnation}`

export function hasEnded(state: CoreState, id: ProcessId): boolean {
  return state.ended.has(keyOf(id)) || hasEndedInTime(state, id)
}

/** Whether its newest edition counts as the end of its work. */
export function hasEndedInTime({ peers, ended }: CoreState, id: ProcessId): boolean {
  if (ended.get(keyOf(id)) === 'in_time') return true

  // Another incarnation proves nothing by itself: it may be an earlier one, if this peer hasn't met the member yet.
  const known = peers.get(id.peer)
  return known?.member.incarnation === id.incarnation && known.verdict === 'left'
}

/** A message of the process refutes any proof. */
export function noteAlive({ ended }: CoreState, id: ProcessId): void {
  if (ended.size > 0) ended.delete(keyOf(id))
}

/** A refusal says that a process has ended, but not when. After a silence, it may have been cut off first, and worked on until now. */
export function noteRefusal({ state, now }: Step, id: ProcessId): void {
  const { plan, peers, lead, leader } = state
  const name = plan?.members.find(({ peer }) => peer === id.peer)?.name
  if (plan === null || name === undefined) return noteEnded(state, [id], 'late')

  // A message may have waited in a connection for long. Results notice that if the leader gets it, because the last edition is older.
  const followsAnother = lead === null && leader !== null && leader.peer !== id.peer
  const ownHeardAt = followsAnother ? undefined : peers.get(id.peer)?.lastHeardAt
  const heardAt = Math.max(plan.signs.get(name) ?? plan.openedAt, ownHeardAt ?? Number.NEGATIVE_INFINITY)
  // A follower only learns of signs of life with the next heartbeat.
  const relayMs = lead === null ? heartbeatSpec(state).heartbeatIntervalMs : 0
  const isLate = now - heardAt > Math.max(IN_TIME_MS_MIN, silenceMs(state)) + relayMs
  noteEnded(state, [id], isLate ? 'late' : 'in_time')
}

export function noteEnded(
  { ended, self }: CoreState,
  processes: readonly ProcessId[] = [],
  proof: 'in_time' | 'late' = 'in_time',
): void {
  for (const key of processes.map(keyOf)) {
    if (key !== keyOf(self) && ended.get(key) !== 'in_time') ended.set(key, proof)
  }

  for (const oldest of ended.keys()) {
    if (ended.size <= limits.peersMax) break
    ended.delete(oldest)
  }
}

/** The part of a message that passes this peer's proofs about these members on to the leader, except late ones. */
export function endedNote(state: CoreState, members: readonly Member[]): { readonly ended?: readonly ProcessId[] } {
  const ended = members
    .filter((one) => hasEndedInTime(state, one))
    .map(({ peer, incarnation }) => ({ peer, incarnation }))
  return ended.length === 0 ? {} : { ended }
}
