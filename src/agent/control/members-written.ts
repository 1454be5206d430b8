/** Waits until the agents have ended a plan, so that a script can read their result folders and use their storage once its command has ended. */

import type { Decision } from '../../barrier/mod.ts'
import type { PeerInfo } from '../../mesh/mod.ts'
import { Scope } from '../../shared/system/scope.ts'
import { type AskedMesh, askPeer } from './ask-peers.ts'
import type { ClientRequest, NodeDocument } from './client-protocol.ts'

/** A cancelled stage ends within a second, and writing results takes less, unless the host is busy. */
const WRITTEN_MS = 5000
/** How often a client hears that lock files are still being removed, ms. */
export const RELEASING_MS = 1000

type Answer<Type> = Extract<NodeDocument, { type: Type }>

export interface MembersEnd {
  /** The members that have confirmed a whole result folder. */
  readonly writtenBy: string[]
  /** The lock files that they couldn't remove. */
  readonly left: Answer<'left'>['left']
}

/**
 * Waits until each member of these decisions has finished its result folder and removed its lock files, or has been silent for 5 s. A
 * command may only have a route to some members, so one of those asks the rest for their lock files.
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

  const connected = connectedAmong(mesh, members)
  const peers = [...members.difference(new Set(connected.map(({ peerId }) => peerId)))]
  const [relay] = peers.length > 0 ? connected : []
  const [direct, relayed] = await Promise.all([
    askMembers(mesh, submission, members),
    relay && askWhileReleasing(mesh, relay, { type: 'left_by', submission, peers }, 'left'),
  ])
  return { ...direct, left: [...direct.left, ...(relayed?.left ?? [])] }
}

/** Does the same for those of these peers that are connected. */
export async function askMembers(mesh: AskedMesh, submission: string, peers: ReadonlySet<string>): Promise<MembersEnd> {
  const asked = connectedAmong(mesh, peers)
  const request = { type: 'written', submission } as const
  const answers = await Promise.all(asked.map((peer) => askWhileReleasing(mesh, peer, request, 'written')))
  const ends = asked.flatMap(({ name }, at) => (answers[at] ? { name, ...answers[at] } : []))
  return {
    writtenBy: ends.flatMap(({ name, isWhole }) => (isWhole ? name : [])).sort(),
    left: ends.flatMap(({ name, left }) => left.map((one) => ({ ...one, names: [...one.names], agent: name }))),
  }
}

function connectedAmong(mesh: AskedMesh, peers: ReadonlySet<string>): PeerInfo[] {
  return mesh.peers().filter(({ peerId, connected }) => connected && peers.has(peerId))
}

/** Returns the peer's answer of this type. Null if it can't be reached, or is silent for 5 s. */
async function askWhileReleasing<Type extends NodeDocument['type']>(
  mesh: AskedMesh,
  peer: PeerInfo,
  request: ClientRequest,
  type: Type,
): Promise<Answer<Type> | null> {
  using silence = new Scope().limit(WRITTEN_MS)
  const read = (answer: NodeDocument): Answer<Type> | null => {
    if (answer.type === 'releasing') silence.limit(WRITTEN_MS)
    return answer.type === type ? (answer as Answer<Type>) : null
  }
  return await askPeer(mesh, peer, request, silence.signal, read).catch(() => null)
}
