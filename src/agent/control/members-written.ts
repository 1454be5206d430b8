/** Waits for the agents' own result folders, so that a script can read them as soon as its command has ended. */

import type { Decision } from '../../barrier/mod.ts'
import type { PeerInfo } from '../../mesh/mod.ts'
import { type AskedMesh, askPeer } from './ask-peers.ts'

/** A cancelled stage ends within a second, and writing results takes less, unless the host is busy. */
const WRITTEN_MS = 5000

/**
 * Waits until each connected member of these decisions has finished its result folder or is gone, for 5 s at most. Returns the names of
 * those that have confirmed a whole folder.
 */
export async function untilWritten(
  mesh: AskedMesh,
  submission: string,
  decisions: readonly Decision[],
): Promise<string[]> {
  const members = new Set(decisions.flatMap((decision) => decision.members.map(({ peer }) => peer)))
  // These haven't answered the leader either.
  const last = decisions.at(-1)
  for (const { peer, state } of (last?.kind === 'abort' && last.unreported) || [])
    if (state === 'unknown') members.delete(peer)

  const asked = mesh.peers().filter(({ peerId, connected }) => connected && members.has(peerId))
  const request = { type: 'written', submission } as const

  const ask = (peer: PeerInfo): Promise<string | null> =>
    askPeer(mesh, peer, request, AbortSignal.timeout(WRITTEN_MS), ({ type }) => (type === 'written' ? peer.name : null))

  const answers = await Promise.all(asked.map((peer) => ask(peer).catch(() => null)))
  return answers.filter((name) => name !== null).sort()
}
