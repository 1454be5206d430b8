/** What is remembered about each peer. Bounded, because other peers may name any number of them. */

import type { Connection, PeerId } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import { limits } from '../limits.ts'
import type { Echo } from '../transport/echo.ts'
import type { PeerInfo } from '../types.ts'
import { Guard } from './guard.ts'
import type { Inbound } from './inbound.ts'
import type { Link } from './link.ts'
import { Answers } from './renewal.ts'
import { type Tended, Tending } from './upkeep.ts'

/** What `Paths` remembers about a peer. */
interface PathState {
  /** Trials that are running, or have shown whether large packets arrive, by address. */
  readonly echoes: Map<string, Promise<Echo>>
  /** Connections that the link has left behind, until they are closed. */
  replaced: Set<Connection>
  moving: Promise<void> | undefined
  looks: number
}

export interface PeerRecord extends Tended {
  readonly peer: string
  readonly id: PeerId
  readonly guard: Guard
  addrs: readonly string[]
  link: Link | undefined
  /** The connection of the link, and when it was opened. */
  linkedOver: Connection | undefined
  linkedAt: number
  opening: boolean
  readonly answers: Answers
  inbound: Inbound | undefined
  /** The connection of `inbound`. */
  heardOver: Connection | undefined
  readonly path: PathState
  info: PeerInfo | undefined
  /** Linked: both sides have said hello. */
  up: boolean
  /** Not linked, but known to be there: a message for it opens the connection. */
  present: boolean
  /** Its process runs on this host. */
  near: boolean
  /** Of that process. */
  pid?: number
  /** Frames to send once it is linked. */
  unsent: Uint8Array[]
  dialing: boolean
}

export class Records {
  readonly #records = new Map<string, PeerRecord>()
  /** Peers that others named, and that were never met. */
  readonly #hearsay = new Set<string>()

  all(): Iterable<PeerRecord> {
    return this.#records.values()
  }

  get(peer: string): PeerRecord | undefined {
    return this.#records.get(peer)
  }

  /** Record for a peer that is there. Throws if the ID is invalid. */
  of(peer: string): PeerRecord {
    const known = this.#records.get(peer)
    if (known !== undefined) return known
    const record = newRecord(peer)
    if (this.#records.size >= limits.peersMax) this.#forgetOne(this.#records.keys())
    this.#records.set(peer, record)
    return record
  }

  /** Record for a peer we only heard about. Undefined if the ID is invalid or too many such peers are stored. */
  ofHearsay(peer: string): PeerRecord | undefined {
    const known = this.#records.get(peer)
    if (known !== undefined) return known
    if (this.#hearsay.size >= limits.hearsayMax) this.#forgetOne(this.#hearsay)
    if (this.#hearsay.size >= limits.hearsayMax) return undefined
    try {
      const record = this.of(peer)
      this.#hearsay.add(peer)
      return record
    } catch {
      return undefined
    }
  }

  /** The peer has said hello itself. */
  met(peer: string): void {
    this.#hearsay.delete(peer)
  }

  /** Forgets clients and strangers that disconnected, unless they are banned. */
  gone(record: PeerRecord): void {
    const isKept = record.info?.role === 'agent' || record.dialing || record.guard.banned
    if (!isKept || this.#records.size > limits.peersMax) this.#forget(record)
  }

  /** True for an agent of the run that is here, in this incarnation. */
  isHere(peer: string, incarnation: string): boolean {
    const record = this.#records.get(peer)
    const isHere = record?.up === true || record?.present === true
    return isHere && record.info?.incarnation === incarnation && record.info.role === 'agent'
  }

  /** Peers that are connected, and those that were. */
  infos(): PeerInfo[] {
    const infos: PeerInfo[] = []
    for (const { info, up, present, tending, answers } of this.#records.values()) {
      if (info === undefined) continue
      const dropouts = answers.recentDropouts()
      const isSought = !(up || present) && tending.search !== undefined
      infos.push({
        ...info,
        connected: up || present,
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
      if (record !== undefined && isAway(record)) return this.#forget(record)
    }
  }

  #forget({ peer }: PeerRecord): void {
    this.#records.delete(peer)
    this.#hearsay.delete(peer)
  }
}

function isAway({ up, present, link, opening, inbound, dialing, guard }: PeerRecord): boolean {
  return !(up || present || link !== undefined || opening || inbound !== undefined || dialing || guard.banned)
}

function newRecord(peer: string): PeerRecord {
  return {
    peer,
    id: peerIdFromString(peer),
    guard: new Guard(),
    addrs: [],
    link: undefined,
    linkedOver: undefined,
    linkedAt: 0,
    opening: false,
    answers: new Answers(),
    inbound: undefined,
    heardOver: undefined,
    path: { echoes: new Map(), replaced: new Set(), moving: undefined, looks: 0 },
    info: undefined,
    up: false,
    present: false,
    near: false,
    unsent: [],
    dialing: false,
    tending: new Tending(),
  }
}
