/** All that the mesh knows about one other peer. */

import type { Connection, PeerId } from '@libp2p/interface'
import { limits } from '../limits.ts'
import type { Echo } from '../transport/echo.ts'
import type { PeerInfo } from '../types.ts'
import { Guard } from './guard.ts'
import type { Inbound } from './inbound.ts'
import type { Link } from './link.ts'
import { Answers } from './renewal.ts'
import { SlowFrames } from './slow-frames.ts'

export type PeerState =
  /** Linked: both sides have said hello, each on its own stream. */
  | 'up'
  /** Not linked, but known to be there: a message for it opens the link. Only in a large run. */
  | 'present'
  /** Not met yet, or its link has broken, or a dial has failed. */
  | 'away'
  /** Away, and another peer has lost its link to it too. */
  | 'lost'

/** What this peer is doing to get a link: it dials, or opens its stream on a connection. Both may overlap. */
type Attempt = 'dial' | 'stream'

/** How long a link has been silent or unused. Time counts in looks, ticks of one timer, so a pause of this process doesn't count. */
export class Tending {
  /** Whether anything was received, or sent, since the last look. */
  heard = false
  sent = false
  /** Looks in a row in which nothing was received, and in which nothing was sent. */
  silentLooks = 0
  quietLooks = 0
  /** Looks since this peer last had a message for it, other than about the mesh itself. */
  unusedLooks = 0
  /** Undefined unless the peer is away, and is dialled now and then. */
  search: Search | undefined

  /** Starts the search for this lost peer, unless it has begun. */
  seek(): void {
    this.search ??= { left: 1, wait: 1, looks: 0 }
  }
}

/** The looks until the next dial, between two dials, and since the search began. */
export interface Search {
  left: number
  wait: number
  looks: number
}

/** What `Paths` remembers about a peer. */
class PathState {
  /** Trials that are running, or have shown whether large packets arrive, by address. */
  readonly echoes = new Map<string, Promise<Echo>>()
  readonly slowFrames = new SlowFrames()
  /** Connections that the link has left behind, until they are closed. */
  replaced = new Set<Connection>()
  moving: Promise<void> | undefined
  looks = 0
  /** When the last trial began. */
  triedAt = 0
}

/** Only the methods `become…` change a peer's state. presence.ts calls them, and tells everybody else. */
export class PeerRecord {
  readonly peer: string
  /** Undefined until it has had a connection. */
  id: PeerId | undefined
  addrs: readonly string[] = []
  /** Only if it is an agent of this run on this host. */
  pid: number | undefined

  /** The stream to the peer, its connection, and when it was opened. linking.ts sets these five. */
  link: Link | undefined
  linkedOver: Connection | undefined
  linkedAt = 0
  /** The stream from the peer, and its connection. */
  inbound: Inbound | undefined
  heardOver: Connection | undefined

  #state: PeerState = 'away'
  #info: PeerInfo | undefined
  #hasGreeted = false
  #attempts: readonly Attempt[] = []
  /** Frames that wait for the link of a present peer. */
  #unsent: readonly Uint8Array[] = []

  /** In a large run most peers are never linked. So these are made when they are first used. */
  #guard: Guard | undefined
  #answers: Answers | undefined
  #tending: Tending | undefined
  #path: PathState | undefined

  constructor(peer: string) {
    this.peer = peer
  }

  /** away, lost -> present */
  becomePresent(info: PeerInfo): void {
    this.#state = 'present'
    this.#info = info
  }

  /** away, lost, present -> up */
  becomeUp(): void {
    this.#state = 'up'
    this.answers.heard()
    this.tending.silentLooks = 0
    this.tending.unusedLooks = 0
  }

  /** up -> present: both sides have agreed to end the link. */
  becomeUnlinked(): void {
    this.#state = 'present'
    this.link?.flush()
    this.link = undefined
    this.linkedOver = undefined
  }

  /** up, present -> away, lost */
  becomeGone(state: 'away' | 'lost'): void {
    this.#state = state
    this.takeUnsent()
  }

  get isUp(): boolean {
    return this.#state === 'up'
  }

  get isPresent(): boolean {
    return this.#state === 'present'
  }

  /** Up or present. The barrier core sees no difference. */
  get isHere(): boolean {
    return this.isUp || this.isPresent
  }

  /** Who it is. Undefined while only its addresses are known. */
  get info(): PeerInfo | undefined {
    return this.#info
  }

  /** Until it has said hello itself, `info` is what others have said. */
  get hasGreeted(): boolean {
    return this.#hasGreeted
  }

  noteHello(info: PeerInfo): void {
    this.#hasGreeted = true
    this.#info = info
    if (info.addrs.length > 0) this.addrs = info.addrs
  }

  /** Its process runs on this host. */
  get isNear(): boolean {
    return this.pid !== undefined
  }

  /** If it refuses a connection, that may be a firewall: nobody has had a link to it and lost it. */
  get mayHaveFirewall(): boolean {
    return this.#info !== undefined && !this.#hasGreeted && !this.isNear && this.#state !== 'lost'
  }

  isTrying(attempt: Attempt): boolean {
    return this.#attempts.includes(attempt)
  }

  begin(attempt: Attempt): void {
    this.#attempts = [...this.#attempts, attempt]
  }

  end(attempt: Attempt): void {
    this.#attempts = this.#attempts.filter((one) => one !== attempt)
  }

  /** Nothing uses the record, and it holds no ban. */
  get mayBeForgotten(): boolean {
    const hasStream = this.link !== undefined || this.inbound !== undefined
    return !this.isHere && !hasStream && this.#attempts.length === 0 && !this.guard.banned
  }

  /** Keeps a frame until the peer is up. Beyond a limit it is lost, as on any network. */
  keepUnsent(frame: Uint8Array): void {
    if (this.#unsent.length < limits.unsentMax) this.#unsent = [...this.#unsent, frame]
  }

  takeUnsent(): readonly Uint8Array[] {
    const frames = this.#unsent
    this.#unsent = []
    return frames
  }

  /** False as long as it was only heard of. */
  get isTended(): boolean {
    return this.#tending !== undefined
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
    this.#path ??= new PathState()
    return this.#path
  }
}
