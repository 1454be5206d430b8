/** Turns the events of the mesh into the observations that result folders keep. */

import { describeEnding } from '../../barrier/mod.ts'
import type { MeshEvent } from '../../mesh/mod.ts'
import { type Observation, REASON_MAX } from '../../results/folder/observed.ts'

/**
 * Turns an event of the mesh into an observation for the result folder, made by the peer named `by` at the time `at`. Null for events that
 * are recorded elsewhere or aren't about a peer.
 */
export function observationOf(event: MeshEvent, by: string, at: number): Observation | null {
  switch (event.type) {
    case 'leader_elected':
      return { by, at, event: 'leader.elected', name: event.name, term: event.ballot.term, reason: '' }
    case 'leader_lost':
      return { by, at, event: 'leader.lost', name: event.name, term: event.ballot.term, reason: event.reason }
    case 'peer_joined':
    case 'peer_left': {
      if (event.peer.role === 'client') return null
      const what = event.type === 'peer_left' ? 'peer.left' : 'peer.joined'
      return { by, at, event: what, name: event.peer.name, term: null, reason: '' }
    }
    case 'decided': {
      const { kind, leader, ballot } = event.decision
      // Decisions already contain the times of starts and releases.
      if (kind !== 'abort') return null
      return {
        by,
        at,
        event: 'barrier.aborted',
        name: leader,
        term: ballot.term,
        reason: describeEnding(event.decision.ending).slice(0, REASON_MAX),
      }
    }
    default:
      return null
  }
}
