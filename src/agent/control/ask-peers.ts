/** Asks peers a question as a client, such as for their status. */

import type { Mesh, PeerInfo } from '../../mesh/mod.ts'
import { compareNames } from '../../shared/names.ts'
import { atMost, untilAborted } from '../../shared/system/at-most.ts'
import { type ClientRequest, type NodeDocument, type PeerStatus, parseNodeDocument } from './client-protocol.ts'

const ANSWER_TIMEOUT_MS = 3000
/** Peers asked at the same time. */
const ASKED_AT_ONCE = 16

export type AskedMesh = Pick<Mesh, 'peerId' | 'peers' | 'openClient'>

export interface PeerRow {
  readonly name: string
  readonly peerId: string
  readonly address: string
  readonly version: string
  readonly runtime: string
  /** Null if it didn't answer. */
  readonly status: PeerStatus | null
  /** It didn't answer, and no peer that did is connected to it: it has ended or is cut off. */
  readonly gone: boolean
}

/** Returns the other peers that this one knows and that are agents, whether they are connected or not. */
export function agentsOf(mesh: Pick<Mesh, 'peerId' | 'peers'>): PeerInfo[] {
  return mesh.peers().filter((peer) => peer.role === 'agent' && peer.peerId !== mesh.peerId)
}

/**
 * Asks each agent for its status, and returns one row for each, sorted by name. It asks the agents that this client has found, and the
 * agents that those know. `onStatus` gets each answer as it arrives, without waiting for silent peers.
 */
export async function askPeers(
  mesh: AskedMesh,
  onStatus?: (peer: PeerInfo, status: PeerStatus) => void,
): Promise<PeerRow[]> {
  const rows = new Map<string, Omit<PeerRow, 'gone'>>()
  const ask = async (peer: PeerInfo): Promise<PeerStatus | null> => {
    const status = await askStatus(mesh, peer)
    if (status !== null) onStatus?.(peer, status)
    return status
  }

  let unasked = agentsOf(mesh)
  const known = new Set(unasked.map(({ peerId }) => peerId))
  while (unasked.length > 0) {
    const batch = unasked.slice(0, ASKED_AT_ONCE)
    const answers = await Promise.all(batch.map(ask))
    const next = unasked.slice(ASKED_AT_ONCE)
    for (const [index, peer] of batch.entries()) {
      const status = answers[index] ?? null
      const { name, peerId, version, runtime } = peer
      rows.set(peerId, { name, peerId, address: peer.addrs[0] ?? '', version, runtime, status })
      for (const other of status?.peers ?? []) {
        if (other.role === 'agent' && !known.has(other.peerId)) next.push(other)
        known.add(other.peerId)
      }
    }
    unasked = next
  }
  const seen: PeerInfo[] = [agentsOf(mesh), ...[...rows.values()].map(({ status }) => status?.peers ?? [])].flat()
  const present = new Set(
    seen.filter(({ connected, isUnlinked }) => connected && !isUnlinked).map(({ peerId }) => peerId),
  )
  const all = [...rows.values()].map((row) => ({ ...row, gone: row.status === null && !present.has(row.peerId) }))
  return [...Map.groupBy(all, ({ name }) => name).values()]
    .flatMap(withoutFormer)
    .sort((a, b) => compareNames(a.name, b.name))
}

/** Of peers with one name, leaves out those that a restart has replaced. After a power cut, these still look connected for a while. */
function withoutFormer(same: readonly PeerRow[]): PeerRow[] {
  const placeOf = ({ address }: PeerRow): string => address.replace(/\/p2p\/.*/, '')
  const taken = new Set(same.filter(({ status }) => status !== null).map(placeOf))
  const current = same.filter((row) => row.status !== null || !(row.gone || taken.has(placeOf(row))))
  return current.length > 0 ? current : same.slice(-1)
}

/**
 * Sends one request to a peer, and returns the first answer that `read` doesn't turn into null. Returns null if the stream ends or `signal`
 * fires before that. Rejects if the peer can't be reached.
 */
export async function askPeer<T>(
  mesh: AskedMesh,
  { peerId, addrs }: Pick<PeerInfo, 'peerId' | 'addrs'>,
  request: ClientRequest,
  signal: AbortSignal,
  read: (answer: NodeDocument) => T | null,
): Promise<T | null> {
  const channel = await mesh.openClient(peerId, signal, addrs)
  const ask = async (): Promise<T | null> => {
    await channel.send(request)
    for await (const raw of channel.documents) {
      const document = parseNodeDocument(raw)
      const answer = document === null ? null : read(document)
      if (answer !== null) return answer
    }
    return null
  }
  try {
    // A paused peer doesn't close its side of the connection.
    const answer = await untilAborted(signal, ask())
    return answer === 'late' ? null : answer
  } finally {
    void channel.close().catch(() => {})
  }
}

/** Asks one peer for its status. Null if it doesn't answer in time. */
export async function askStatus(
  mesh: AskedMesh,
  peer: Pick<PeerInfo, 'peerId' | 'addrs'>,
  ms = ANSWER_TIMEOUT_MS,
): Promise<PeerStatus | null> {
  const read = (answer: NodeDocument) => (answer.type === 'status' ? answer.status : null)
  return await askPeer(mesh, peer, { type: 'status' }, AbortSignal.timeout(ms), read).catch(() => null)
}

/** Waits until an agent is connected, and returns true. Returns false if there is none after `timeoutMs`, or at `stop`. */
export async function waitForAgent(mesh: Mesh, timeoutMs: number, stop?: AbortSignal): Promise<boolean> {
  const found = () => agentsOf(mesh).some((peer) => peer.connected)
  if (!found()) await nextArrival(mesh, timeoutMs, stop)
  return found()
}

/** Resolves when the next agent joins, after `timeoutMs`, or at `stop`. */
export async function nextArrival(mesh: Pick<Mesh, 'onEvent'>, timeoutMs: number, stop?: AbortSignal): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>()
  const stopListening = mesh.onEvent((event) => {
    if (event.type === 'peer_joined' && event.peer.role === 'agent') resolve()
  })
  await atMost(timeoutMs, promise, stop)
  stopListening()
}
