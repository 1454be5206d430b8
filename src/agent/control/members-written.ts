/** Waits until the agents have ended a plan, so that a script can read their result folders and use their storage once its command has ended. */

import type { Decision } from '../../barrier/mod.ts'
import type { Leftover } from '../../criteria/mod.ts'
import type { PeerInfo } from '../../mesh/mod.ts'
import { type AskedMesh, askPeer } from './ask-peers.ts'
import type { NodeDocument } from './client-protocol.ts'

/** A cancelled stage ends within a second, and writing results takes less, unless the host is busy. */
const WRITTEN_MS = 5000

export interface MembersEnd {
  /** The members that have confirmed a whole result folder. */
  readonly writtenBy: string[]
  /** The lock files that they couldn't remove. */
  readonly left: Leftover[]
}

/**
 * Waits until each connected member of these decisions has finished its result folder and removed its lock files, or has been silent for
 * 5 s.
 */
export async function untilWritten(
  mesh: AskedMesh,
  submission: string,
  decisions: readonly Decision[],
): Promise<MembersEnd> {
  const members = new Set(decisions.flatMap((decision) => decision.members.map(({ peer }) => peer)))
  // These haven't answered the leader either.
  const last = decisions.at(-1)
  for (const { peer, state } of (last?.kind === 'abort' && last.unreported) || [])
    if (state === 'unknown') members.delete(peer)

  const asked = mesh.peers().filter(({ peerId, connected }) => connected && members.has(peerId))
  const answers = await Promise.all(asked.map((peer) => askWritten(mesh, peer, submission).catch(() => null)))
  const ends = asked.flatMap(({ name }, at) => (answers[at] ? { name, ...answers[at] } : []))
  return {
    writtenBy: ends.flatMap(({ name, isWhole }) => (isWhole ? name : [])).sort(),
    left: ends.flatMap(({ name, left }) => left.map((one) => ({ ...one, names: [...one.names], agent: name }))),
  }
}

type Written = Extract<NodeDocument, { type: 'written' }>

async function askWritten(mesh: AskedMesh, peer: PeerInfo, submission: string): Promise<Written | null> {
  const silence = new AbortController()
  const timer = setTimeout(() => silence.abort(), WRITTEN_MS)
  const read = (answer: NodeDocument): Written | null => {
    if (answer.type === 'releasing') timer.refresh()
    return answer.type === 'written' ? answer : null
  }
  try {
    return await askPeer(mesh, peer, { type: 'written', submission }, silence.signal, read)
  } finally {
    clearTimeout(timer)
  }
}
