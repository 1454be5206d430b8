/**
 * While a client follows a member that has continued alone, the others may still run the plan as a group. Their decisions count more. This
 * looks for a peer that has one.
 */

import { addAbortListener } from 'node:events'
import type { Mesh, PeerInfo } from '../../mesh/mod.ts'
import { agentsOf, nextArrival } from './ask-peers.ts'
import type { FollowedPeers } from './followed-peers.ts'
import type { Source } from './source.ts'

/** Time for a connected peer to answer, before the word of one that continued alone counts. */
export const ALONE_AFTER_MS = 2000
/** Pause before a peer that had no news is asked again. */
export const RETRY_AFTER_MS = 500

export interface SearchParts {
  readonly mesh: Pick<Mesh, 'peerId' | 'peers' | 'onEvent'>
  readonly peers: FollowedPeers
  /** The ID of the member that continued alone, and the last common decision. */
  readonly alone: string
  readonly after: number
  /** Fires when that member has ended the plan. The search then only goes on while another peer answers. */
  readonly aloneEnded: AbortSignal
  /** Null if the peer can't be reached. */
  open(peer: PeerInfo): Promise<Source | null>
  /** Gets the name of a peer that still runs the plan after `aloneEnded`, once. */
  onWaiting(name: string): void
}

/** Asks the other peers in turn, and returns the stream of one that knows a later decision of the group. Null at `over`, or if none will. */
export async function seekOverruling(parts: SearchParts, over: AbortSignal): Promise<Source | null> {
  const { mesh, peers, after, aloneEnded } = parts
  const dismissed = new Set([parts.alone])
  const silent = new Set<string>()
  let isTold = false

  for (let turn = 0; !over.aborted; turn += 1) {
    const others = agentsOf(mesh).filter(
      ({ connected, peerId }) => connected && !dismissed.has(peerId) && !peers.of(peerId).isDone,
    )
    if (aloneEnded.aborted && others.every(({ peerId }) => silent.has(peerId))) return null

    const peer = others[turn % others.length]
    if (peer !== undefined) {
      const source = await parts.open(peer)
      const word = source === null ? 'silent' : await firstWord(source, after, over)
      if (word === 'knows_more') return source
      source?.close()

      if (word === 'running' && aloneEnded.aborted && !isTold) {
        isTold = true
        parts.onWaiting(peer.name)
      }
      if (word === 'silent') silent.add(peer.peerId)
      else silent.delete(peer.peerId)
      if (word === 'never') {
        dismissed.add(peer.peerId)
        continue
      }
    }
    await nextArrival(mesh, RETRY_AFTER_MS)
  }
  return null
}

/** `running`: the peer works on the plan, but has no later decision yet. `never`: it continued alone too, or isn't a member any more. */
type Word = 'knows_more' | 'running' | 'silent' | 'never'

async function firstWord(source: Source, after: number, over: AbortSignal): Promise<Word> {
  if (over.aborted) return 'silent'
  const patience = AbortSignal.any([over, AbortSignal.timeout(ALONE_AFTER_MS)])
  using _patience = addAbortListener(patience, () => source.close())

  let word: Word = 'silent'
  for (let next = await source.next(); next !== undefined; next = await source.next()) {
    if (next.type === 'finished') return 'never'
    if (next.type === 'alive') word = 'running'
    if (next.type !== 'decision' || next.decision.sequence <= after) continue
    if (next.unilateral) return 'never'
    source.putBack(next)
    return 'knows_more'
  }
  return word
}
