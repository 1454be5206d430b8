/**
 * Only proof makes a process dead. A silent one may have lost nothing but the mesh, and still use the storage.
 *
 * The core sees a farewell and a refused connection itself. The driver adds what it learns in other ways, such as from a launcher. That
 * changes no member and no vote: it only says whether a lost member may work on.
 */

import { limits } from '../limits.ts'
import type { Member, ProcessId } from '../protocol/plans.ts'
import type { CoreState } from '../state.ts'

const keyOf = ({ peer, incarnation }: ProcessId): string => `${peer} ${incarnation}`

export function hasEnded({ peers, ended }: CoreState, id: ProcessId): boolean {
  if (ended.has(keyOf(id))) return true

  // Another incarnation proves nothing by itself: it may be an earlier one, if this peer hasn't met the member yet.
  const known = peers.get(id.peer)
  return known?.member.incarnation === id.incarnation && (known.verdict === 'dead' || known.verdict === 'left')
}

/** A message of the process refutes any proof. */
export function noteAlive({ ended }: CoreState, id: ProcessId): void {
  if (ended.size > 0) ended.delete(keyOf(id))
}

export function noteEnded({ ended, self }: CoreState, processes: readonly ProcessId[] = []): void {
  for (const key of processes.map(keyOf)) if (key !== keyOf(self)) ended.add(key)

  for (const oldest of ended.keys()) {
    if (ended.size <= limits.peersMax) break
    ended.delete(oldest)
  }
}

/** The part of a message that passes this peer's proofs about these members on to the leader. */
export function endedNote(state: CoreState, members: readonly Member[]): { readonly ended?: readonly ProcessId[] } {
  const ended = members.filter((one) => hasEnded(state, one)).map(({ peer, incarnation }) => ({ peer, incarnation }))
  return ended.length === 0 ? {} : { ended }
}
