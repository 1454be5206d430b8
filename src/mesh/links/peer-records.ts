/** What is remembered about each peer. Bounded, because other peers may name any number of them. */

import type { PeerId } from '@libp2p/interface'
import { limits } from '../limits.ts'
import type { PeerInfo } from '../types.ts'
import { PeerRecord } from './peer-record.ts'

/** Base58, as in all peer IDs that Paceline makes. Parsing each ID would cost more than its record. */
const PEER_ID = /^[1-9A-HJ-NP-Za-km-z]{46,64}$/

/** Keeps a PeerRecord for each known peer, by its ID. Above a limit, it forgets peers that aren't connected. */
export class Records {
  readonly #records = new Map<string, PeerRecord>()
  /** Peers that others named, and that were never met. */
  readonly #hearsay = new Set<string>()

  all(): Iterable<PeerRecord> {
    return this.#records.values()
  }

  /** The peers that have had a connection or a dial. */
  tended(): PeerRecord[] {
    return [...this.#records.values()].filter(({ isTended, id }) => isTended || id !== undefined)
  }

  /** The other agents that are linked or present. */
  agents(): PeerRecord[] {
    return [...this.#records.values()].filter(({ isHere, info }) => isHere && info?.role === 'agent')
  }

  get(peer: string): PeerRecord | undefined {
    return this.#records.get(peer)
  }

  /** Record for a peer that has a connection. */
  ofConnected(id: PeerId): PeerRecord {
    const record = this.of(id.toString())
    record.id = id
    return record
  }

  /** Record for a peer that is there. */
  of(peer: string): PeerRecord {
    const known = this.#records.get(peer)
    if (known !== undefined) return known
    const record = new PeerRecord(peer)
    if (this.#records.size >= limits.peersMax) this.#forgetOne(this.#records.keys())
    this.#records.set(peer, record)
    return record
  }

  /** Record for a peer we only heard about. Undefined if the ID is invalid or too many such peers are stored. */
  ofHearsay(peer: string): PeerRecord | undefined {
    const known = this.#records.get(peer)
    if (known !== undefined) return known
    if (!PEER_ID.test(peer)) return undefined
    if (this.#hearsay.size >= limits.hearsayMax) this.#forgetOne(this.#hearsay)
    if (this.#hearsay.size >= limits.hearsayMax) return undefined
    this.#hearsay.add(peer)
    return this.of(peer)
  }

  /** Notes that the peer has said hello itself. */
  met(record: PeerRecord, info: PeerInfo): void {
    record.noteHello(info)
    this.#hearsay.delete(record.peer)
  }

  /** Forgets clients and strangers that disconnected, unless they are banned. */
  disconnected(record: PeerRecord): void {
    const isKept = record.info?.role === 'agent' || record.isTrying('dial') || record.guard.banned
    if (!isKept || this.#records.size > limits.peersMax) this.#forget(record)
  }

  /** Returns the agent of the run that has this ID, if it is here in this incarnation. */
  agentOf(peer: string, incarnation: string): PeerInfo | undefined {
    const record = this.#records.get(peer)
    const info = record?.isHere ? record.info : undefined
    return info?.incarnation === incarnation && info.role === 'agent' ? info : undefined
  }

  /** Peers that are connected, and those that were. */
  infos(): PeerInfo[] {
    const infos: PeerInfo[] = []
    for (const record of this.#records.values()) {
      const { info, isHere, isPresent, isTended } = record
      if (info === undefined) continue
      const dropouts = isTended ? record.answers.recentDropouts() : 0
      const isSought = !isHere && isTended && record.tending.search !== undefined
      infos.push({
        ...info,
        connected: isHere,
        ...(isPresent ? { isUnlinked: true } : {}),
        ...(isSought ? { isSought } : {}),
        ...(dropouts > 0 ? { dropouts } : {}),
      })
    }
    return infos
  }

  /** Makes room by forgetting the first of these peers that isn't connected or connecting. */
  #forgetOne(peers: Iterable<string>): void {
    for (const peer of peers) {
      const record = this.#records.get(peer)
      if (record?.mayBeForgotten) return this.#forget(record)
    }
  }

  #forget({ peer }: PeerRecord): void {
    this.#records.delete(peer)
    this.#hearsay.delete(peer)
  }
}
