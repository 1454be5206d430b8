/**
 * The other peers of the run. This file joins the parts of this folder and of ../discovery, gives them libp2p's events and a regular look,
 * and sends and receives documents. ../README.md has all states of a peer. This file calls a peer:
 * - linked, if the stream to it is open. A link is one stream in each direction.
 * - up, if both sides have said hello on the link.
 * - present, if it has no link but is known to be there. A message for it opens a link. This only happens in a large run.
 * - tended, if it has had a connection or a dial. The regular look covers only these peers.
 * - near, if it is an agent on this host.
 */

import { setMaxListeners } from 'node:events'
import type { Connection, Stream } from '@libp2p/interface'
import { steadyNow } from '../../shared/system/clock.ts'
import { hostOf } from '../discovery/addresses.ts'
import { Dialer } from '../discovery/dialer.ts'
import { Directory } from '../discovery/directory.ts'
import { type Acquaintance, Introductions } from '../discovery/introductions.ts'
import { Whereabouts } from '../discovery/whereabouts.ts'
import { limits, protocols } from '../limits.ts'
import { Outbox } from '../messages/outbox.ts'
import { alive, areYouThere, checkNote, type Identity, isNote, isOfType, wireVersion } from '../messages/wire.ts'
import { echoKey, runEchoKey } from '../transport/echo.ts'
import type { PathTrial, PeerInfo, RefuseReason } from '../types.ts'
import type { Guard } from './guard.ts'
import { Inbound } from './inbound.ts'
import { KeptLinks } from './kept-links.ts'
import { Linking } from './linking.ts'
import { Neighbours } from './neighbours.ts'
import { Paths } from './paths.ts'
import type { PeerRecord } from './peer-record.ts'
import { Records } from './peer-records.ts'
import type { PeersEvents, PeersParts, SelfInfo, Shared } from './peers-types.ts'
import { Presence } from './presence.ts'
import { Renewal } from './renewal.ts'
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
  /** Decides which links stay open, and ends the unused ones. */
  readonly kept: KeptLinks
  /** The members and newcomers of this peer's group. */
  fellows: ReadonlySet<string> = new Set()

  readonly #shared: Shared
  readonly #introductions: Introductions
  /** Changes the state of a peer, and tells the parts that depend on it. */
  readonly #presence: Presence
  /** Makes links: opens the streams, and exchanges the hellos. */
  readonly #linking: Linking
  readonly #paths: Paths
  /** Replaces a connection on which a peer no longer answers. */
  readonly #renewal: Renewal<PeerRecord>
  /** Checks silent links, and searches for lost peers. */
  readonly #upkeep: Upkeep
  readonly #inbounds = new Set<Inbound>()
  readonly #closing = new AbortController()
  #nextLook: NodeJS.Timeout | undefined
  /** By `steadyNow()`. */
  #cutUntil = 0

  /** A part gets the parts that are made before it, and functions for those that come after it. */
  constructor(parts: PeersParts, self: SelfInfo, events: PeersEvents) {
    const { records, outbox } = this
    const closing = this.#closing.signal
    setMaxListeners(0, closing)
    this.identity = { wire: wireVersion, ...self }
    const shared = { ...parts, identity: this.identity, isAgent: self.role === 'agent', records, events, closing }
    this.#shared = shared

    const where = new Whereabouts(parts)
    const dialer = new Dialer(shared, {
      greet: (record) => this.#linking.greet(record),
      onFailed: (record) => this.#loseIfPresent(record),
      call: (record) => this.kept.call(record),
    })
    const directory = new Directory(shared, dialer, {
      onPresent: (record, info, teller) => this.#presence.present(record, info, teller),
      onLost: (record, teller) => this.#presence.gone(record, teller),
    })
    const introductions = new Introductions({
      agents: () => records.agents().flatMap(({ info }) => info ?? []),
      introduce: (to, introduction) => outbox.tell(records.of(to), introduction),
      slowness: () => directory.slowness(),
    })
    const neighbours = new Neighbours({ ...shared, dialer, directory, introductions, outbox })
    const all = { ...shared, where, dialer, directory, introductions, outbox, neighbours }
    this.where = where
    this.dialer = dialer
    this.directory = directory
    this.#introductions = introductions
    this.neighbours = neighbours

    this.kept = new KeptLinks(all, (record) => this.#presence.unlinked(record))
    this.#presence = new Presence({ ...all, kept: this.kept })
    this.#linking = new Linking({ ...all, presence: this.#presence })
    this.#paths = new Paths({ ...all, linking: this.#linking })
    this.#renewal = new Renewal<PeerRecord>({
      ask: (record) => outbox.tell(record, areYouThere),
      slowness: () => Math.max(directory.slowness(), events.slowness()),
      connectAgain: (record) => dialer.connectAgain(record),
      link: (record, connection) => this.#replaceDead(record, connection),
      hangUp: (record, why) => dialer.hangUp(record, why),
      onBadLine: ({ info }, dropouts) => info && events.onBadLine(info, dropouts),
    })
    this.#upkeep = new Upkeep({ ...all, renewal: this.#renewal })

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
    await node.handle(protocols.peer, (stream, connection) => this.#onInbound(stream, connection), {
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
      // The hello may be too large to arrive.
      if (detail.direction === 'outbound') void this.#paths.check(record, detail)
      // Its last connection may still be closing.
      if (record.isPresent) void this.#linking.greet(record)
    })
    node.addEventListener('connection:close', ({ detail }) => gate.onClosed(detail))
    this.#lookSoon()
  }

  close(): void {
    this.#closing.abort()
    clearTimeout(this.#nextLook)
    this.#renewal.close()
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

  #look(): void {
    const { gate, records, events } = this.#shared
    this.#lookSoon()
    for (const record of records.tended()) this.#upkeep.look(record)
    for (const inbound of this.#inbounds) inbound.look()

    const tended = records.tended()
    // If one of two connections closes while a link is opened on it, no event reports that the link is missing.
    for (const record of tended) void this.#linking.greet(record)
    for (const record of tended) this.#paths.look(record)
    this.neighbours.choose()
    events.onLook()
    this.kept.look(tended)
    gate.look((peer) => {
      const record = records.get(peer)
      // A process of this host may lack CPU time.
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

  /** Drops all messages for this time. Notes about the links still pass, so that no link closes. */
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

  /** Replaces the peer's connection if no answer comes soon. Call it after a message that the peer answers at once. */
  expectAnswer(peer: string): void {
    const record = this.records.get(peer)
    if (record?.isUp && !this.#upkeep.maySleep(record)) this.#renewal.onAsked(record)
  }

  /** If only another network reaches the peer, the other links may be dead too. Most of them are too quiet to show it soon. */
  async #replaceDead(record: PeerRecord, connection: Connection): Promise<void> {
    const oldHost = hostOf(record.linkedOver?.remoteAddr.toString() ?? '')
    await this.#linking.move(record, connection)
    if (oldHost === hostOf(connection.remoteAddr.toString())) return

    for (const { peer, isNear } of this.records.all()) if (!isNear) this.expectAnswer(peer)
  }

  /** Reads a stream that a peer has opened. */
  #onInbound(stream: Stream, connection: Connection): void {
    const record = this.records.ofConnected(connection.remotePeer)
    const inbound: Inbound = new Inbound(stream, record.guard, {
      onHello: (document) => {
        const bytesMax = this.#linking.onHello(record, connection, inbound, document)
        if (bytesMax > 0) void this.#paths.check(record, connection)
        return bytesMax
      },
      onDocument: (document, at, bytes) => {
        if (record.inbound !== inbound || record.info === undefined) return
        if (isNote(document)) this.#onNote(record, document, bytes)
        else if (isOfType(document, areYouThere.type)) this.outbox.tell(record, alive)
        else if (!this.isCut()) this.#shared.events.onFrame(record.info, document, at, bytes)
      },
      onBytes: () => {
        record.tending.heard = true
        record.answers.heard()
      },
      onRead: (held, at) => this.#paths.onRead(record, inbound, held, at),
      isNear: () => record.isNear,
      isFellow: () => this.fellows.has(record.peer),
      heldByAll: () => [...this.#inbounds].reduce((sum, { held }) => sum + held, 0),
      onRefused: (reason, expected, got, bytes) => this.refuse(record.peer, reason, expected, got, bytes),
      onEnd: () => {
        this.#inbounds.delete(inbound)
        this.#linking.onInboundEnded(record, inbound)
      },
    })
    this.#inbounds.add(inbound)
  }

  /** Checks a note about the mesh itself, and gives it to the part that it concerns. */
  #onNote(record: PeerRecord, document: unknown, bytes: number): void {
    const checked = checkNote(document)
    if (!checked.ok) return this.refuse(record.peer, 'malformed', 'a note about the mesh', checked.fault, bytes)

    const note = checked.value
    if (note.type === 'neighbour') return this.neighbours.onChosenBy(record, note.known)
    if (note.type === 'no_neighbour') return this.neighbours.onDroppedBy(record)
    if (record.info?.role !== 'agent')
      return this.refuse(record.peer, 'role', `${note.type} by agents`, 'one by a client')

    if (note.type === 'spare') this.kept.onSpare(record)
    else if (note.type === 'parting') void this.kept.onParting(record)
    else if (note.type === 'call') this.kept.onCall(record, note.peer)
    else if (note.type === 'call_back') this.kept.onCallBack(note.peer)
    else {
      const fault = this.directory.hear(record.peer, note)
      if (fault !== undefined) this.refuse(record.peer, 'malformed', 'an introduction', fault, bytes)
    }
  }

  /** Counts a refused message of `bytes` against its sender, and disconnects the sender after too many. */
  refuse(peer: string, reason: RefuseReason, expected: string, got: string, bytes = 0): void {
    this.#shared.events.onRefused(reason, peer, expected, got)
    const record = this.records.get(peer)
    if (record?.guard.refuse(bytes)) this.dialer.hangUp(record, 'too many refusals')
  }
}
