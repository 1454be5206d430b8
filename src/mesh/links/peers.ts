/**
 * The peers of the run. Two peers are linked by one stream in each direction; a peer is up once both have said hello on theirs.
 * In a large run most peers are only present: a message for one of them opens the link.
 */

import { setTimeout as sleep } from 'node:timers/promises'
import type { Connection, Stream } from '@libp2p/interface'
import { steadyNow } from '../../shared/system/clock.ts'
import { allMessages } from '../all-messages.ts'
import { hostOf } from '../discovery/addresses.ts'
import { isClosedByPeer, type Unreached } from '../discovery/dial-errors.ts'
import { Dialer, hasEnded } from '../discovery/dialer.ts'
import { Directory } from '../discovery/directory.ts'
import { type Acquaintance, Introductions } from '../discovery/introductions.ts'
import { Whereabouts } from '../discovery/whereabouts.ts'
import { limits, protocols } from '../limits.ts'
import { encodeFrame } from '../messages/frames.ts'
import { Outbox } from '../messages/outbox.ts'
import {
  alive,
  areYouThere,
  checkNote,
  type Hello,
  type Identity,
  isNote,
  isOfType,
  type Note,
  wireVersion,
} from '../messages/wire.ts'
import type { Gate } from '../transport/connection-gate.ts'
import { echoKey, runEchoKey } from '../transport/echo.ts'
import type { Node } from '../transport/libp2p-node.ts'
import type { PathTrial, PeerInfo, RefuseReason } from '../types.ts'
import { judgeHello } from './greeting.ts'
import type { Guard } from './guard.ts'
import { Inbound } from './inbound.ts'
import { KeptLinks } from './kept-links.ts'
import { Link } from './link.ts'
import { Neighbours } from './neighbours.ts'
import { Paths } from './paths.ts'
import { type PeerRecord, Records } from './peer-records.ts'
import type { PeersEvents, PeersParts, SelfInfo } from './peers-types.ts'
import { dropPredecessors } from './predecessors.ts'
import { Renewal } from './renewal.ts'
import { Upkeep } from './upkeep.ts'

/**
 * Manages the links to the other peers of the run: opens and greets them, sends and receives their frames, and reports who comes and goes.
 */
export class Peers {
  readonly #node: Node
  readonly #gate: Gate
  readonly where: Whereabouts
  readonly #self: SelfInfo
  readonly #events: PeersEvents
  readonly #records = new Records()
  readonly #dialer: Dialer
  readonly #outbox = new Outbox()
  readonly #upkeep: Upkeep<PeerRecord>
  readonly #renewal: Renewal<PeerRecord>
  readonly #paths: Paths
  readonly #introductions: Introductions
  readonly directory: Directory
  readonly neighbours: Neighbours
  readonly kept: KeptLinks
  readonly #inbounds = new Set<Inbound>()
  /** The members and newcomers of this peer's group. */
  fellows: ReadonlySet<string> = new Set()
  /** Until this time, by `steadyNow()`, all messages are dropped. Notes about the links still pass, so that no link closes. */
  cutUntil = 0
  #closed = false

  constructor({ node, gate, book, secret }: PeersParts, self: SelfInfo, events: PeersEvents) {
    this.#node = node
    this.#gate = gate
    this.where = new Whereabouts({ node, book })
    this.#self = self
    this.#events = events
    const onUnreached = ({ info }: PeerRecord, address: string, why: Unreached) =>
      events.onUnreached?.(address, why, info?.name)
    this.#dialer = new Dialer({ node, book }, self.role === 'client', {
      greet: (record) => this.#openLink(record),
      onFailed: (record) => {
        if (record.present) this.#down(record)
      },
      call: (record) => this.kept.call(record),
      onUnreachable: (peer, isProven) => events.onUnreachable(peer, isProven),
      onUnreached,
    })
    const sayAlive = (record: PeerRecord): void => this.#tell(record, alive)
    this.#paths = new Paths(
      { book, dialer: this.#dialer, secret, isAgent: self.role === 'agent' },
      { link: (record, connection) => this.#move(record, connection), sayAlive, onUnreached, onPath: events.onPath },
    )
    this.#upkeep = new Upkeep<PeerRecord>({
      peers: () => this.#records.tended().filter(({ present }) => !present),
      maySleep: (record) => this.#sharesCrowdedHost(record),
      goesFirst: (record) => this.#dialer.goesFirst(record),
      sayAlive,
      renew: (record) => this.#renewal.onAsked(record),
      reach: (record) => this.#reach(record),
      hangUp: (record, why) => this.#dialer.hangUp(record, why),
    })
    this.#renewal = new Renewal<PeerRecord>({
      ask: (record) => this.#tell(record, areYouThere),
      slowness: () => Math.max(this.directory.slowness(), events.slowness?.() ?? 1),
      connectAgain: (record) => this.#dialer.connectAgain(record),
      link: (record, connection) => this.#replaceDead(record, connection),
      hangUp: (record, why) => this.#dialer.hangUp(record, why),
      onBadLine: ({ info }, dropouts) => {
        if (info !== undefined) events.onBadLine(info, dropouts)
      },
    })
    const peerId = node.peerId.toString()
    const [records, dialer] = [this.#records, this.#dialer]
    const tell = (record: PeerRecord, note: Note): void => this.#tell(record, note)
    this.directory = new Directory(
      { peerId, self: this.identity(), secret, records, dialer },
      {
        onPresent: (record, info, teller) => {
          record.present = true
          this.#arrived(record, info, teller)
        },
        onLost: (record, teller) => {
          record.isLostByOthers = true
          this.#down(record, teller)
        },
        onHearsay: (peer) => events.onHearsay(peer),
      },
    )
    const { directory } = this
    this.#introductions = new Introductions({
      agents: () => records.agents().flatMap(({ info }) => info ?? []),
      introduce: (to, introduction) => this.#tell(records.of(to), introduction),
      slowness: () => directory.slowness(),
    })
    this.neighbours = new Neighbours({ peerId, records, directory, introductions: this.#introductions, dialer, tell })
    this.kept = new KeptLinks({
      records,
      directory,
      neighbours: this.neighbours,
      dialer,
      isAgent: self.role === 'agent',
      tell,
      unlink: (record) => this.#unlink(record),
    })
    gate.open({
      echoKeys: [echoKey(secret, peerId), runEchoKey(secret, self.run)],
      isOwn: (address) => this.where.isOwn(address),
      isBanned: (peer) => this.#records.get(peer)?.guard.banned ?? false,
      onRefused: (reason, from, expected, got) => events.onRefused(reason, from, expected, got),
    })
  }

  async open(): Promise<void> {
    await this.#node.handle(protocols.peer, (stream, connection) => this.#onInbound(stream, connection), {
      maxInboundStreams: 8,
      maxOutboundStreams: 8,
    })
    this.#node.addEventListener('peer:connect', ({ detail }) => {
      void this.#openLink(this.#records.ofConnected(detail))
    })
    this.#node.addEventListener('peer:disconnect', ({ detail }) => this.#onDisconnect(detail.toString()))
    this.#node.addEventListener('connection:open', ({ detail }) => {
      this.#gate.onConnection(detail, this.#node.getConnections(detail.remotePeer).length)
      // The hello may be too large to arrive.
      const record = this.#records.ofConnected(detail.remotePeer)
      if (detail.direction === 'outbound') void this.#paths.check(record, detail)
      // Its last connection may still be closing.
      if (record.present) void this.#openLink(record)
    })
    this.#node.addEventListener('connection:close', ({ detail }) => this.#gate.onClosed(detail))
    this.#upkeep.start(
      () => this.#look(),
      () => this.directory.slowness(),
    )
  }

  close(): void {
    this.#closed = true
    this.#dialer.close()
    this.#upkeep.stop()
    this.#renewal.close()
    this.#paths.close()
    this.#introductions.close()
    this.directory.close()
    this.neighbours.close()
  }

  #look(): void {
    for (const inbound of this.#inbounds) inbound.look()
    const tended = this.#records.tended()
    // If one of two connections closes while a link is opened on it, no event reports that the link is missing.
    for (const record of tended) if (!record.link?.open) void this.#openLink(record)
    for (const record of tended) this.#paths.look(record)
    this.neighbours.choose()
    this.#events.onLook?.()
    this.kept.look(tended)
    this.#gate.look((peer) => {
      const record = this.#records.get(peer)
      // A process of this host may lack CPU time.
      return record?.info !== undefined || record?.near === true
    })
  }

  /** True for a peer of the run that is here, in this incarnation. */
  knows(peer: string, incarnation: string): boolean {
    return this.#records.isHere(peer, incarnation)
  }

  /** What a peer may still send; undefined if it isn't known. */
  guardOf(peer: string): Guard | undefined {
    return this.#records.get(peer)?.guard
  }

  /** Peers that are here, and those that were. */
  list(): PeerInfo[] {
    return this.#records.infos().map((info) => this.where.withFailures(info))
  }

  /** The name of an agent that is here, in this incarnation. */
  nameOf(peer: string, incarnation: string): string | undefined {
    return this.knows(peer, incarnation) ? this.#records.get(peer)?.info?.name : undefined
  }

  /** The connection for gossip with a neighbour. */
  gossipConnectionTo(peer: string): Connection | undefined {
    const record = this.#records.get(peer)
    return record && this.neighbours.connectionTo(record)
  }

  /** Tries the addresses of a peer with a large message, and connects to it if one works. */
  async tryPath({ peer, addrs }: Acquaintance): Promise<PathTrial> {
    const record = this.#records.ofHearsay(peer)
    if (record === undefined) return { peer, result: 'unknown' }
    if (record.info === undefined && addrs.length > 0) record.addrs = addrs

    const trial = await this.#paths.find(record)
    if (trial.result !== 'failed') this.directory.meet(peer, addrs)
    return trial
  }

  isCut(): boolean {
    return this.cutUntil > 0 && steadyNow() < this.cutUntil
  }

  isHere(peer: string): boolean {
    return this.#records.get(peer)?.isHere === true
  }

  isLinked(peer: string): boolean {
    return this.#records.get(peer)?.link?.open ?? false
  }

  /** Bytes that wait on the link to a peer. Infinite without a link; a present peer is then dialled. */
  backlogOf(peer: string): number {
    const record = this.#records.get(peer)
    if (record?.present) this.#dialer.dialSoon(record, true)
    return record?.link?.open ? record.link.backlog : Number.POSITIVE_INFINITY
  }

  /**
   * Sends a document to a peer, and first dials one that is only present. If the peer isn't here, the message is lost, as on any network.
   */
  send(peer: string, document: unknown): void {
    const record = this.#records.get(peer)
    if (record === undefined || this.isCut()) return
    // Members that accept a decision must be able to find each other without this peer.
    if (isOfType(document, 'propose')) this.#introductions.flush()
    record.tending.unusedLooks = 0
    if (!this.#outbox.send(record, document) && record.present) this.#dialer.dialSoon(record, true)
  }

  /** For messages about the mesh itself, which neither open a link nor keep one. */
  #tell(record: PeerRecord, document: unknown): void {
    if (record.link?.open) this.#outbox.send(record, document)
  }

  /** Replaces the peer's connection if no answer comes soon. Call it after a message that the peer answers at once. */
  expectAnswer(peer: string): void {
    const record = this.#records.get(peer)
    if (record?.up && !this.#sharesCrowdedHost(record)) this.#renewal.onAsked(record)
  }

  /** Links within a host don't break unnoticed. On a crowded one, silence means a lack of CPU time, which handshakes would make worse. */
  #sharesCrowdedHost({ near }: PeerRecord): boolean {
    return near && this.#events.isCrowded?.() === true
  }

  /** Drops the dials to present peers that still wait. Call it when this peer no longer leads, and so needn't connect to everybody. */
  stopGreeting(): void {
    this.#dialer.dropWaiting()
  }

  /** Writes what was sent in this turn of the event loop. */
  writeOut(): void {
    this.#outbox.writeOut()
  }

  /** Writes out what is queued, and ends the streams. */
  async flush(): Promise<void> {
    const links = [...this.#records.all()].map(({ link }) => link?.close())
    await Promise.allSettled(links)
  }

  /** Dials an address given by a person. Throws if nobody answers there. */
  async join(address: string, onSlow?: (error: Error) => void): Promise<string> {
    return await this.#dialer.join(address, onSlow)
  }

  /** A stream for one request to a peer of the run. Throws if nobody answers at its addresses. */
  async openRequest(peer: string, addrs: readonly string[], signal: AbortSignal): Promise<Stream> {
    const record = this.#records.of(peer)
    if (record.addrs.length === 0) record.addrs = addrs
    const old = this.#dialer.openTo(record)
    if (old === undefined || record.addrs.length === 0) {
      const connection = await this.#dialer.connect(record, signal)
      return await connection.newStream(protocols.client, { signal })
    }
    try {
      const soon = AbortSignal.any([signal, AbortSignal.timeout(limits.requestOpenMs)])
      return await old.newStream(protocols.client, { signal: soon })
    } catch (error) {
      if (signal.aborted) throw error
    }
    // After an outage TCP may take a minute to use an old connection again.
    const fresh = await this.#dialer.connectBeside(record, signal)
    const stream = await fresh.newStream(protocols.client, { signal })
    if (old !== fresh) old.abort(new Error('it did not answer, and a new connection did'))
    return stream
  }

  /** Checks whether a peer is there. Calls `onUp`, `onUnreachable`, or nothing if that can't be found out in time. */
  async probe(peer: string): Promise<void> {
    const record = this.#records.get(peer)
    if (record !== undefined) await this.#dialer.probe(record)
  }

  /** Marks a peer of this host as gone, if it was only present. For linked peers, the closed connection reports it. */
  goneHere(peer: string): void {
    const record = this.#records.get(peer)
    if (record?.present) this.#down(record)
  }

  async #openLink(record: PeerRecord): Promise<void> {
    if (this.#closed || record.opening || record.link?.open) return
    const connection = this.#dialer.openTo(record)
    if (connection === undefined) return
    record.opening = true
    try {
      await this.#link(record, connection)
    } catch (error) {
      // A peer that others have met speaks it, but may lack CPU time: the next look tries again.
      const isStranger = !record.near && !record.present
      if (isStranger && this.#dialer.isConnected(record) && !this.#closed && !isClosedByPeer(error)) {
        this.#events.onRefused('hello', record.peer, `a peer that speaks ${protocols.peer}`, allMessages(error))
        await connection.close().catch(() => undefined)
      }
    } finally {
      record.opening = false
    }
  }

  /** Opens a stream for messages to a peer, also in the place of another one. */
  async #link(record: PeerRecord, connection: Connection): Promise<void> {
    const signal = AbortSignal.timeout(record.near || record.present ? limits.patientDialMs : limits.linkOpenMs)
    const stream = await connection.newStream(protocols.peer, { signal })
    if (record.linkedOver !== undefined) record.path.replaced = new Set(this.#dialer.connectionsTo(record))
    record.link = new Link(stream)
    record.linkedOver = connection
    record.linkedAt = steadyNow()
    stream.addEventListener('close', () => {
      if (record.link?.open || this.#dialer.parted.has(connection)) return
      record.link = undefined
      if (record.up) this.#down(record)
      if (!this.#closed) queueMicrotask(() => void this.#openLink(record))
    })
    record.link.send(encodeFrame(this.#hello()))
    record.link.flush()
    if (record.up) this.neighbours.onLinked(record)
    else this.#upIfReady(record)
  }

  /** Moves the link to a connection that was opened for it. */
  async #move(record: PeerRecord, connection: Connection): Promise<void> {
    try {
      await this.#link(record, connection)
    } catch (error) {
      if (connection !== record.linkedOver && connection !== record.heardOver) connection.abort(new Error('no link'))
      throw error
    }
  }

  /** If only another network reaches the peer, the other links may be dead too. Most of them are too quiet to show it soon. */
  async #replaceDead(record: PeerRecord, connection: Connection): Promise<void> {
    const oldHost = hostOf(record.linkedOver?.remoteAddr.toString() ?? '')
    await this.#move(record, connection)
    if (oldHost === hostOf(connection.remoteAddr.toString())) return

    for (const { peer, near } of this.#records.all()) if (!near) this.expectAnswer(peer)
  }

  /** The peer has changed to a new connection, because the old one was dead or on a worse network: follow it there. */
  #follow(record: PeerRecord, connection: Connection): void {
    const isOld = record.up && steadyNow() - record.linkedAt > limits.unansweredMs
    if (isOld && record.linkedOver !== connection) void this.#link(record, connection).catch(() => undefined)
  }

  identity(): Identity {
    return { wire: wireVersion, ...this.#self }
  }

  #hello(): Hello {
    return {
      type: 'hello',
      ...this.identity(),
      ...this.where.told(),
    }
  }

  #onInbound(stream: Stream, connection: Connection): void {
    const record = this.#records.ofConnected(connection.remotePeer)
    const inbound: Inbound = new Inbound(stream, record.guard, {
      onHello: (document) => {
        const bytesMax = this.#onHello(record, connection, inbound, document)
        if (bytesMax === 0) return 0

        this.#follow(record, connection)
        void this.#paths.check(record, connection)
        return bytesMax
      },
      onDocument: (document, at, bytes) => {
        if (record.inbound !== inbound || record.info === undefined) return
        if (isNote(document)) this.#onNote(record, document, bytes)
        else if (isOfType(document, areYouThere.type)) this.#tell(record, alive)
        else if (!this.isCut()) this.#events.onFrame(record.info, document, at, bytes)
      },
      onBytes: () => {
        record.tending.heard = true
        record.answers.heard()
      },
      onRead: (held, at) => this.#paths.onRead(record, inbound, held, at),
      isNear: () => record.near,
      isFellow: () => this.fellows.has(record.peer),
      heldByAll: () => [...this.#inbounds].reduce((sum, { held }) => sum + held, 0),
      onRefused: (reason, expected, got, bytes) => this.refuse(record.peer, reason, expected, got, bytes),
      onEnd: () => {
        this.#inbounds.delete(inbound)
        if (record.inbound !== inbound) return
        record.inbound = undefined
        if (record.up) this.#down(record)
      },
    })
    this.#inbounds.add(inbound)
  }

  /** Returns how long frames of this peer may be; 0 if it isn't one of this run. */
  #onHello(record: PeerRecord, connection: Connection, inbound: Inbound, document: unknown): number {
    const greeting = judgeHello(document, this.#self, record.hasGreeted ? record.info : undefined)
    if (!greeting.ok) {
      this.#events.onRefused('hello', record.peer, greeting.expected, greeting.got, greeting.mismatch)
      if (greeting.other !== undefined) this.#events.onOtherRelease?.(greeting.other)
      if (record.present) this.#down(record)
      void this.#turnAway(record)
      return 0
    }
    const { name, incarnation, role, version, runtime } = greeting.hello
    const told = record.info
    // What others have said about it was wrong.
    if (record.present && (told?.name !== name || told.incarnation !== incarnation || told.role !== role))
      this.#down(record)
    const addrs = this.where.ofPeer(connection.remotePeer, greeting.hello)
    this.#records.met(record)
    const old = record.inbound
    record.inbound = inbound
    record.heardOver = connection
    old?.abort('replaced by a newer stream')
    if (addrs.length > 0) record.addrs = addrs
    record.info = { peerId: record.peer, name, incarnation, role, version, runtime, addrs, connected: true }
    this.#upIfReady(record)
    void this.#openLink(record)
    if (role !== 'agent') return limits.helloBytesMax
    void dropPredecessors(record, greeting.hello, {
      records: this.#records,
      where: this.where,
      onEvidence: (info, evidence) => this.#events.onEvidence?.(info, evidence),
      reach: (old) => this.#reach(old),
      hangUp: (old, why) => this.#dialer.hangUp(old, why),
    })
    return limits.frameBytesMax
  }

  async #reach(record: PeerRecord): Promise<'there' | 'gone' | 'silent'> {
    const found = await this.#dialer.reach(record)
    if (hasEnded(record) && record.info !== undefined && !this.#closed) {
      this.#events.onEvidence?.(record.info, { kind: 'gone' })
    }
    return found
  }

  /** Closes the connections of a stranger, who first gets our hello: it tells a person about the wrong run ID. */
  async #turnAway(record: PeerRecord): Promise<void> {
    await this.#openLink(record)
    await sleep(limits.turnAwayMs, undefined, { ref: false })
    for (const connection of this.#dialer.connectionsTo(record)) void connection.close().catch(() => undefined)
  }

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
    this.#events.onRefused(reason, peer, expected, got)
    const record = this.#records.get(peer)
    if (record?.guard.refuse(bytes)) this.#dialer.hangUp(record, 'too many refusals')
  }

  #upIfReady(record: PeerRecord): void {
    const { link, info, heardOver } = record
    if (this.#closed || record.up || record.inbound === undefined || info === undefined || !link?.open) return
    if (heardOver !== undefined && this.#dialer.parted.has(heardOver)) return

    const wasPresent = record.present
    record.up = true
    record.present = false
    record.answers.heard()
    record.tending.silentLooks = 0
    record.tending.unusedLooks = 0
    this.#outbox.sendUnsent(record, link)
    this.neighbours.onLinked(record)
    if (!wasPresent) this.#arrived(record, info)
  }

  /** `teller`: the peer that has introduced it, if any. */
  #arrived(record: PeerRecord, info: PeerInfo, teller?: string): void {
    record.isLostByOthers = false
    if (info.role === 'agent') {
      this.directory.agents.add(record.peer)
      this.neighbours.chooseSoon()
      if (this.#self.role === 'agent') this.#introductions.note(info, false, teller)
    }
    this.#events.onUp(info)
  }

  /** Both sides have agreed to end the link. */
  #unlink(record: PeerRecord): void {
    if (!record.up) return
    record.link?.flush()
    Object.assign(record, { up: false, present: true, link: undefined, linkedOver: undefined })
    this.neighbours.onUnlinked(record)
  }

  /** `teller`: the peer that has lost it first, if any. */
  #down(record: PeerRecord, teller?: string): void {
    const { info, up: wasLinked } = record
    if (!record.isHere || info === undefined) return
    Object.assign(record, { up: false, present: false, unsent: undefined, hasCalled: false })
    this.neighbours.onUnlinked(record)
    if (this.#closed) return

    if (info.role === 'agent') {
      // A dial that fails says nothing to others: it may have met a firewall.
      const isNews = this.#self.role === 'agent' && (wasLinked || teller !== undefined)
      if (isNews) this.#introductions.note(info, true, teller)
      if (wasLinked) record.tending.seek()
      this.directory.agents.delete(record.peer)
      this.neighbours.chooseSoon()
    }
    this.#events.onDown(info)
  }

  #onDisconnect(peer: string): void {
    const record = this.#records.get(peer)
    if (record === undefined) return
    Object.assign(record, { link: undefined, linkedOver: undefined, heardOver: undefined, inbound: undefined })
    record.path.replaced.clear()
    if (record.up) this.#down(record)
    this.#records.gone(record)
  }
}
