/**
 * Keeps the links to the other peers of the run, and sends and receives documents on them. Each part has one job:
 * - `dialer` opens connections, `linking` exchanges the hellos on them, and `paths` moves a link to the best network.
 * - `directory` and `introductions` spread who is in the run, and `presence` tells all parts when a peer comes or goes.
 * - `neighbours` and `kept` choose the links that stay open, and `upkeep` replaces the silent ones.
 * - `outbox` sends, and `receiver` reads.
 *
 * This file connects the parts, passes libp2p's events to them, and has them look at their peers regularly. A peer is `up` if it has a
 * link, and `present` if it is known to be there without one, which only happens in a large run. peer-record.ts has all states.
 */

import { setMaxListeners } from 'node:events'
import { steadyNow } from '../../shared/system/clock.ts'
import { Dialer } from '../discovery/dialer.ts'
import { Directory } from '../discovery/directory.ts'
import { type Acquaintance, Introductions } from '../discovery/introductions.ts'
import { Whereabouts } from '../discovery/whereabouts.ts'
import { limits, protocols } from '../limits.ts'
import { Outbox } from '../messages/outbox.ts'
import { type Identity, isOfType, wireVersion } from '../messages/wire.ts'
import { echoKey, runEchoKey } from '../transport/echo.ts'
import type { PathTrial, PeerInfo } from '../types.ts'
import type { Guard } from './guard.ts'
import { KeptLinks } from './kept-links.ts'
import { Linking } from './linking.ts'
import { Neighbours } from './neighbours.ts'
import { Paths } from './paths.ts'
import type { PeerRecord } from './peer-record.ts'
import { Records } from './peer-records.ts'
import type { PeersEvents, PeersParts, SelfInfo, Shared } from './peers-types.ts'
import { Presence } from './presence.ts'
import { Receiver } from './receiver.ts'
import { Upkeep } from './upkeep.ts'

export class Peers {
  /** What this peer says about itself. */
  readonly identity: Identity
  readonly records = new Records()
  readonly outbox = new Outbox()
  readonly where: Whereabouts
  readonly dialer: Dialer
  readonly directory: Directory
  readonly neighbours: Neighbours
  readonly kept: KeptLinks
  readonly upkeep: Upkeep
  readonly receiver: Receiver
  readonly #shared: Shared
  readonly #introductions: Introductions
  readonly #presence: Presence
  readonly #linking: Linking
  readonly #paths: Paths
  readonly #closing = new AbortController()
  #nextLook: NodeJS.Timeout | undefined
  /** Until then, by `steadyNow()`, all messages are dropped: see `cut`. */
  #cutUntil = 0

  /** A part gets the parts that are made before it, and functions for those that come after it. */
  constructor(parts: PeersParts, self: SelfInfo, events: PeersEvents) {
    const { records, outbox } = this
    const closing = this.#closing.signal
    setMaxListeners(0, closing)
    this.identity = { wire: wireVersion, ...self }
    this.#shared = { ...parts, identity: this.identity, isAgent: self.role === 'agent', records, events, closing }

    // These find peers, and connect to them.
    this.where = new Whereabouts(parts)
    this.dialer = new Dialer(this.#shared, {
      greet: (record) => this.#linking.greet(record),
      onFailed: (record) => this.#loseIfPresent(record),
      call: (record) => this.kept.call(record),
    })
    this.directory = new Directory(this.#shared, this.dialer, {
      onPresent: (record, info, teller) => this.#presence.present(record, info, teller),
      onLost: (record, teller) => this.#presence.gone(record, teller),
    })
    this.#introductions = new Introductions({
      agents: () => records.agents().flatMap(({ info }) => info ?? []),
      introduce: (to, introduction) => outbox.tell(records.of(to), introduction),
      slowness: () => this.directory.slowness(),
    })

    // These choose the links that stay open.
    const { where, dialer, directory } = this
    const base = { ...this.#shared, where, dialer, directory, introductions: this.#introductions, outbox }
    this.neighbours = new Neighbours(base)
    this.kept = new KeptLinks({ ...base, neighbours: this.neighbours }, (record) => this.#presence.unlinked(record))

    // These make the links, keep them healthy, and read from them.
    const all = { ...base, neighbours: this.neighbours, kept: this.kept }
    this.#presence = new Presence(all)
    this.#linking = new Linking({ ...all, presence: this.#presence })
    this.#paths = new Paths({ ...all, linking: this.#linking })
    this.upkeep = new Upkeep({ ...all, linking: this.#linking })
    this.receiver = new Receiver({ ...all, linking: this.#linking, paths: this.#paths, isCut: () => this.isCut() })

    parts.gate.open({
      echoKeys: [echoKey(parts.secret, parts.node.peerId.toString()), runEchoKey(parts.secret, self.run)],
      isOwn: (address) => where.isOwn(address),
      isBanned: (peer) => this.guardOf(peer)?.banned ?? false,
      onRefused: events.onRefused,
    })
  }

  /** Starts to accept streams, to follow the connections, and to look at all peers regularly. */
  async open(): Promise<void> {
    const { node, gate, records } = this.#shared
    await node.handle(protocols.peer, (stream, connection) => this.receiver.read(stream, connection), {
      maxInboundStreams: 8,
      maxOutboundStreams: 8,
    })
    node.addEventListener('peer:connect', ({ detail }) => void this.#linking.greet(records.ofConnected(detail)))
    node.addEventListener('peer:disconnect', ({ detail }) => {
      const record = records.get(detail.toString())
      if (record !== undefined) this.#linking.onDisconnected(record)
    })
    node.addEventListener('connection:open', ({ detail }) => {
      gate.onConnection(detail, node.getConnections(detail.remotePeer).length)
      const record = records.ofConnected(detail.remotePeer)
      // On a path that loses large packets, the hello may never arrive. So the path is tried at once.
      if (detail.direction === 'outbound') void this.#paths.check(record, detail)
      // libp2p reports no `peer:connect` if the peer's last connection is still closing.
      if (record.isPresent) void this.#linking.greet(record)
    })
    node.addEventListener('connection:close', ({ detail }) => gate.onClosed(detail))
    this.#lookSoon()
  }

  close(): void {
    this.#closing.abort()
    clearTimeout(this.#nextLook)
    this.upkeep.close()
    this.#introductions.close()
    this.neighbours.close()
  }

  /** Writes out what is queued, and ends the streams. */
  async flush(): Promise<void> {
    await Promise.allSettled([...this.records.all()].map(({ link }) => link?.close()))
  }

  #lookSoon(): void {
    this.#nextLook = setTimeout(() => this.#look(), limits.lookMs * this.directory.slowness()).unref()
  }

  /** Has each part look at the `tended` peers, which are those that have had a connection or a dial. */
  #look(): void {
    const { gate, records, events } = this.#shared
    this.#lookSoon()
    for (const record of records.tended()) this.upkeep.look(record)
    this.receiver.look()

    // The steps above may have ended links, so the list is made again.
    const tended = records.tended()
    // If one of two connections closes while a link is opened on it, no event reports that the link is missing.
    for (const record of tended) void this.#linking.greet(record)
    for (const record of tended) this.#paths.look(record)
    this.neighbours.choose()
    events.onLook()
    this.kept.look(tended)
    // The gate closes connections that bring no hello, except those of known peers and of this host, which may lack CPU time.
    gate.look((peer) => {
      const record = records.get(peer)
      return record?.info !== undefined || record?.isNear === true
    })
  }

  /** Peers that are here, and those that were. */
  list(): PeerInfo[] {
    return this.records.infos().map((info) => this.where.withFailures(info))
  }

  /** What a peer may still send; undefined if it isn't known. */
  guardOf(peer: string): Guard | undefined {
    return this.records.get(peer)?.guard
  }

  isLinked(peer: string): boolean {
    return this.records.get(peer)?.link?.open ?? false
  }

  /** Tries the addresses of a peer with a large message, and connects to it if one works. */
  async tryPath({ peer, addrs }: Acquaintance): Promise<PathTrial> {
    const record = this.records.ofHearsay(peer)
    if (record === undefined) return { peer, result: 'unknown' }
    if (record.info === undefined && addrs.length > 0) record.addrs = addrs

    const trial = await this.#paths.find(record)
    if (trial.result !== 'failed') this.directory.meet(peer, addrs)
    return trial
  }

  /** Checks whether a peer is there. Calls `onUp`, `onUnreachable`, or nothing if that can't be found out in time. */
  async probe(peer: string): Promise<void> {
    const record = this.records.get(peer)
    if (record !== undefined) await this.dialer.probe(record)
  }

  /** A process of this host has ended. */
  goneHere(peer: string): void {
    const record = this.records.get(peer)
    if (record !== undefined) this.#loseIfPresent(record)
  }

  /** Marks a present peer as gone, because it has no link that could break. A peer that is up stays so until its link breaks. */
  #loseIfPresent(record: PeerRecord): void {
    if (record.isPresent) this.#presence.gone(record)
  }

  /** For `--cut`: drops all messages for this time. Notes about the links still pass, so that no link closes. */
  cut(ms: number): void {
    this.#cutUntil = Math.max(this.#cutUntil, steadyNow() + ms)
  }

  isCut(): boolean {
    return this.#cutUntil > 0 && steadyNow() < this.#cutUntil
  }

  /**
   * Sends a document to a peer, and first dials one that is only present. If the peer isn't here, the message is lost, as on any network.
   */
  send(peer: string, document: unknown): void {
    const record = this.records.get(peer)
    if (record === undefined || this.isCut()) return
    // Members that accept a decision must be able to find each other without this peer.
    if (isOfType(document, 'propose')) this.#introductions.flush()
    record.tending.unusedLooks = 0
    if (!this.outbox.send(record, document) && record.isPresent) this.dialer.dialSoon(record, true)
  }

  /** Bytes that wait on the link to a peer. Infinite without a link; a present peer is then dialled. */
  backlogOf(peer: string): number {
    const record = this.records.get(peer)
    if (record?.isPresent) this.dialer.dialSoon(record, true)
    return record?.link?.open ? record.link.backlog : Number.POSITIVE_INFINITY
  }
}
