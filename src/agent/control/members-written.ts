/** Waits for the agents' own result folders, so that a script can read them as soon as its command has ended. */

import type { Decision } from '../../barrier/mod.ts'
import { type AskedMesh, askPeer } from './ask-peers.ts'

/** A cancelled stage ends within a second, and writing results takes less, unless the host is busy. */
const WRITTEN_MS = 5000

/** Waits until each connected member of these decisions has written its result folder or is gone, for 5 s at most. */
export async function untilWritten(mesh: AskedMesh, submission: string, decisions: readonly Decision[]): Promise<void> {
  const members = new Set(decisions.flatMap((decision) => decision.members.map(({ peer }) => peer)))
  // These haven't answered the leader either.
  const last = decisions.at(-1)
  for (const { peer, state } of (last?.kind === 'abort' && last.unreported) || [])
    if (state === 'unknown') members.delete(peer)

  const asked = mesh.peers().filter(({ peerId, connected }) => connected && members.has(peerId))
  const request = { type: 'written', submission } as const

  // The end of the stream is the answer.
  await Promise.allSettled(
    asked.map((peer) => askPeer(mesh, peer, request, AbortSignal.timeout(WRITTEN_MS), () => null)),
  )
}
