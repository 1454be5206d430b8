/**
 * Only proof makes a process dead. A silent one may have lost nothing but the mesh, and still use the storage.
 *
 * The core sees a farewell and a refused connection itself. The driver adds what it learns in other ways, such as from a launcher. That
 * changes no member and no vote: it only says whether a lost member may work on.
 */

import { limits } from '../limits.ts'
import type { Member, ProcessId } from '../protocol/plans.ts'
import type { CoreState } from '../state.ts'

export function hasEnded({ peers, ended }: CoreState, { peer, incarnation }: ProcessId): boolean {
  if (ended.get(peer) === incarnation) return true

  const known = peers.get(peer)
  if (known === undefined) return false
  return known.verdict === 'dead' || known.verdict === 'left' || known.member.incarnation !== incarnation
}

/** Any later message of such a process refutes the proof. */
export function noteEnded({ ended, self }: CoreState, processes: readonly ProcessId[] = []): void {
  for (const { peer, incarnation } of processes) if (peer !== self.peer) ended.set(peer, incarnation)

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
