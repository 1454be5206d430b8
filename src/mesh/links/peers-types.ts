/** What `Peers` and its parts need, and what they report. */

import type { Input } from '../../barrier/mod.ts'
import type { AddressBook } from '../discovery/address-book.ts'
import type { Unreached } from '../discovery/dial-errors.ts'
import type { Identity } from '../messages/wire.ts'
import type { Gate } from '../transport/connection-gate.ts'
import type { Node } from '../transport/libp2p-node.ts'
import type { Mismatch, OtherRelease, PeerInfo, RefuseReason } from '../types.ts'
import type { Records } from './peer-records.ts'

export interface PeersEvents {
  /** It is linked or present. A link that opens or ends for a peer that stays is no event. */
  onUp(peer: PeerInfo): void
  onDown(peer: PeerInfo): void
  /** A frame from a peer that is up, not checked yet. `at`: when it arrived, on this process's clock. */
  onFrame(peer: PeerInfo, document: unknown, at: number, bytes: number): void
  /** Its addresses refuse connections. `isProven`: its process is gone, so the cause isn't a firewall. */
  onUnreachable(peer: string, isProven: boolean): void
  /** More of a slow message has come from the peer, or the path of its link was tried with large packets. */
  onPath(news: Extract<Input, { type: 'receiving' | 'path_tried' }>): void
  /** The peer's process has ended: it was on this host, or its successor has said hello at its address. */
  onEnded(peer: PeerInfo): void
  /** The network keeps this peer from using an address. `name`: of the peer there, if it is known. */
  onUnreached(address: string, why: Unreached, name: string | undefined): void
  /** The connection to a peer failed several times within minutes, and recovered. */
  onBadLine(peer: PeerInfo, dropouts: number): void
  /** Another peer named one that is new here: it may be on this host. */
  onHearsay(peer: string): void
  onRefused(reason: RefuseReason, from: string, expected: string, got: string, mismatch?: Mismatch): void
  onOtherRelease(other: OtherRelease): void
  /** Called regularly, before the links that nothing keeps are given up. */
  onLook(): void
  /** By how much the core has stretched its timers. */
  slowness(): number
  /** This host has so many peers that they answer slowly. */
  isCrowded(): boolean
}

/** What this peer says about itself. */
export type SelfInfo = Omit<Identity, 'wire'>

/** What exists before the peers do. */
export interface PeersParts {
  readonly node: Node
  readonly gate: Gate
  readonly book: AddressBook
  readonly secret: Uint8Array
}

/** What every part of `Peers` gets. */
export interface Shared extends PeersParts {
  readonly identity: Identity
  /** False in a client. */
  readonly isAgent: boolean
  readonly records: Records
  readonly events: PeersEvents
  readonly closing: AbortSignal
}
