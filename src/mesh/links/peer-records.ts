/** What is remembered about each peer. Bounded, because other peers may name any number of them. */

import type { Connection, PeerId } from '@libp2p/interface'
import { limits } from '../limits.ts'
import type { Echo } from '../transport/echo.ts'
import type { PeerInfo } from '../types.ts'
import { Guard } from './guard.ts'
import type { Inbound } from './inbound.ts'
import type { Link } from './link.ts'
import { Answers } from './renewal.ts'
import { SlowFrames } from './slow-frames.ts'
import { type Tended, Tending } from './upkeep.ts'

/** What `Paths` remembers about a peer. */
interface PathState {
  /** Trials that are running, or have shown whether large packets arrive, by address. */
  readonly echoes: Map<string, Promise<Echo>>
  /** Connections that the link has left behind, until they are closed. */
  replaced: Set<Connection>
  moving: Promise<void> | undefined
  looks: number
  /** When the last trial began. */
  triedAt: number
  readonly slowFrames: SlowFrames
}

/**
 * Holds all that the mesh knows about one peer: its identity, addresses, link and rate limits. In a large run most peers are only known,
 * and never linked. So what a link needs is made when it is first used.
 */
export class PeerRecord implements Tended {
  readonly peer: string
  /** Undefined until it has had a connection. */
  id: PeerId | undefined
  addrs: readonly string[] = []
  link: Link | undefined
  /** The connection of the link, and when it was opened. */
  linkedOver: Connection | undefined
  linkedAt = 0
  opening = false
  inbound: Inbound | undefined
  /** The connection of `inbound`. */
  heardOver: Connection | undefined
  info: PeerInfo | undefined
  /** It has said hello itself. Until then, `info` is what others have said. */
  hasGreeted = false
  /** Linked: both sides have said hello. */
  up = false
  /** Not linked, but known to be there: a message for it opens the connection. */
  present = false
  /** Another peer has lost its link to it, and it doesn't answer this one either. */
  isLostByOthers = false
  /** Its process runs on this host. */
  near = false
  /** Of that process. */
  pid: number | undefined
  /** Frames to send once it is linked. */
  unsent: Uint8Array[] | undefined
  dialing = false
  /** It can't dial this peer, so this peer keeps their link. */
  hasCalled = false
  #guard: Guard | undefined
  #answers: Answers | undefined
  #tending: Tending | undefined
  #path: PathState | undefined

  constructor(peer: string) {
    this.peer = peer
  }

  get isHere(): boolean {
    return this.up || this.present
  }

  /** False as long as it was only heard of. */
  get isTended(): boolean {
    return this.#tending !== undefined
  }

  /** If it refuses a connection, that may be a firewall: nobody has had a link to it and lost it. */
  get mayHaveFirewall(): boolean {
    return this.info !== undefined && !(this.hasGreeted || this.near || this.isLostByOthers)
  }

  get guard(): Guard {
    this.#guard ??= new Guard()
    return this.#guard
  }

  get answers(): Answers {
    this.#answers ??= new Answers()
    return this.#answers
  }

  get tending(): Tending {
    this.#tending ??= new Tending()
    return this.#tending
  }

  get path(): PathState {
    this.#path ??= {
      echoes: new Map(),
      replaced: new Set(),
      moving: undefined,
      looks: 0,
      triedAt: 0,
      slowFrames: new SlowFrames(),
    }
    return this.#path
  }
}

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
  met(record: PeerRecord): void {
    record.hasGreeted = true
    this.#hearsay.delete(record.peer)
  }

  /** Forgets clients and strangers that disconnected, unless they are banned. */
  gone(record: PeerRecord): void {
    const isKept = record.info?.role === 'agent' || record.dialing || record.guard.banned
    if (!isKept || this.#records.size > limits.peersMax) this.#forget(record)
  }

  /** True for an agent of the run that is here, in this incarnation. */
  isHere(peer: string, incarnation: string): boolean {
    const record = this.#records.get(peer)
    return record?.isHere === true && record.info?.incarnation === incarnation && record.info.role === 'agent'
  }

  /** Peers that are connected, and those that were. */
  infos(): PeerInfo[] {
    const infos: PeerInfo[] = []
    for (const record of this.#records.values()) {
      const { info, isHere, present, isTended } = record
      if (info === undefined) continue
      const dropouts = isTended ? record.answers.recentDropouts() : 0
      const isSought = !isHere && isTended && record.tending.search !== undefined
      infos.push({
        ...info,
        connected: isHere,
        ...(present ? { isUnlinked: true } : {}),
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

function isAway(record: PeerRecord): boolean {
  const { isHere, link, opening, inbound, dialing } = record
  return !(isHere || link !== undefined || opening || inbound !== undefined || dialing || record.guard.banned)
}
