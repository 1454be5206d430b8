/** Makes links. A link is one stream in each direction, and each begins with a hello. A peer is up once it has both. */

import { setTimeout as sleep } from 'node:timers/promises'
import type { Connection } from '@libp2p/interface'
import { steadyNow } from '../../shared/system/clock.ts'
import { allMessages } from '../all-messages.ts'
import { isClosedByPeer } from '../discovery/dial-errors.ts'
import type { Dialer } from '../discovery/dialer.ts'
import type { Whereabouts } from '../discovery/whereabouts.ts'
import { limits, protocols } from '../limits.ts'
import { encodeFrame } from '../messages/frames.ts'
import type { Hello } from '../messages/wire.ts'
import { judgeHello } from './greeting.ts'
import type { Inbound } from './inbound.ts'
import { Link } from './link.ts'
import type { Neighbours } from './neighbours.ts'
import type { PeerRecord } from './peer-record.ts'
import type { Shared } from './peers-types.ts'
import type { Presence } from './presence.ts'

interface Parts extends Shared {
  readonly where: Whereabouts
  readonly dialer: Dialer
  readonly neighbours: Neighbours
  readonly presence: Presence
}

export class Linking {
  readonly #parts: Parts

  constructor(parts: Parts) {
    this.#parts = parts
  }

  /** Opens this peer's stream and says hello, unless that was done or there is no connection. Never rejects. */
  async greet(record: PeerRecord): Promise<void> {
    const { dialer, events, closing } = this.#parts
    if (closing.aborted || record.isTrying('stream') || record.link?.open) return
    const connection = dialer.openTo(record)
    if (connection === undefined) return

    record.begin('stream')
    try {
      await this.#openStream(record, connection)
    } catch (error) {
      // A peer that others have met speaks it, but may lack CPU time: the next look tries again.
      const isStranger = !record.isNear && !record.isPresent
      if (isStranger && dialer.isConnected(record) && !closing.aborted && !isClosedByPeer(error)) {
        events.onRefused('hello', record.peer, `a peer that speaks ${protocols.peer}`, allMessages(error))
        await connection.close().catch(() => undefined)
      }
    } finally {
      record.end('stream')
    }
  }

  /** Moves this peer's stream to a connection that was opened for it. */
  async move(record: PeerRecord, connection: Connection): Promise<void> {
    try {
      await this.#openStream(record, connection)
    } catch (error) {
      if (connection !== record.linkedOver && connection !== record.heardOver) connection.abort(new Error('no link'))
      throw error
    }
  }

  /** Opens a stream for messages to a peer, also in the place of another one. */
  async #openStream(record: PeerRecord, connection: Connection): Promise<void> {
    const { dialer, neighbours, identity, where } = this.#parts
    const signal = AbortSignal.timeout(record.isNear || record.isPresent ? limits.patientDialMs : limits.linkOpenMs)
    const stream = await connection.newStream(protocols.peer, { signal })
    if (record.linkedOver !== undefined) record.path.replaced = new Set(dialer.connectionsTo(record))
    record.link = new Link(stream)
    record.linkedOver = connection
    record.linkedAt = steadyNow()
    stream.addEventListener('close', () => this.#onLinkClosed(record, connection))

    const hello: Hello = { type: 'hello', ...identity, ...where.told() }
    record.link.send(encodeFrame(hello))
    record.link.flush()
    if (record.isUp) neighbours.onLinked(record)
    else this.#upIfReady(record)
  }

  #onLinkClosed(record: PeerRecord, connection: Connection): void {
    const isExpected = record.link?.open || this.#parts.dialer.parted.has(connection)
    if (isExpected) return
    record.link = undefined
    this.#onBroken(record)
    queueMicrotask(() => void this.greet(record))
  }

  /** Takes the first document on a stream that the peer has opened. Returns how long its frames may be; 0 if it isn't of this run. */
  onHello(record: PeerRecord, connection: Connection, inbound: Inbound, document: unknown): number {
    const { identity, records, where, presence, events } = this.#parts
    const greeting = judgeHello(document, identity, record.hasGreeted ? record.info : undefined)
    if (!greeting.ok) {
      events.onRefused('hello', record.peer, greeting.expected, greeting.got, greeting.mismatch)
      if (greeting.other !== undefined) events.onOtherRelease(greeting.other)
      if (record.isPresent) presence.gone(record)
      void this.#turnAway(record)
      return 0
    }

    const { name, incarnation, role, version, runtime } = greeting.hello
    const told = record.info
    const isAsTold = told?.name === name && told.incarnation === incarnation && told.role === role
    if (record.isPresent && !isAsTold) presence.gone(record)

    const addrs = where.ofPeer(connection.remotePeer, greeting.hello)
    records.met(record, { peerId: record.peer, name, incarnation, role, version, runtime, addrs, connected: true })
    const old = record.inbound
    record.inbound = inbound
    record.heardOver = connection
    old?.abort('replaced by a newer stream')

    this.#upIfReady(record)
    void this.greet(record)
    if (role === 'agent') void this.#dropPredecessors(record, name)
    this.#follow(record, connection)
    return role === 'agent' ? limits.frameBytesMax : limits.helloBytesMax
  }

  onInboundEnded(record: PeerRecord, inbound: Inbound): void {
    if (record.inbound !== inbound) return
    record.inbound = undefined
    this.#onBroken(record)
  }

  /** The peer's last connection has closed. */
  onDisconnected(record: PeerRecord): void {
    record.link = undefined
    record.linkedOver = undefined
    record.inbound = undefined
    record.heardOver = undefined
    record.path.replaced.clear()
    this.#onBroken(record)
    this.#parts.records.disconnected(record)
  }

  /** A present peer needs no streams, so it stays. */
  #onBroken(record: PeerRecord): void {
    if (record.isUp) this.#parts.presence.gone(record)
  }

  #upIfReady(record: PeerRecord): void {
    const { dialer, presence, closing } = this.#parts
    const { link, inbound, info, heardOver } = record
    if (closing.aborted || record.isUp || !link?.open || inbound === undefined || info === undefined) return
    if (heardOver === undefined || !dialer.parted.has(heardOver)) presence.up(record, info)
  }

  /** If the peer has changed to a new connection, because the old one was dead or on a worse network, this follows it there. */
  #follow(record: PeerRecord, connection: Connection): void {
    const isOld = record.isUp && steadyNow() - record.linkedAt > limits.unansweredMs
    if (isOld && record.linkedOver !== connection) void this.#openStream(record, connection).catch(() => undefined)
  }

  /** Closes the connections of a stranger, who first gets our hello: it tells a person about the wrong run ID. */
  async #turnAway(record: PeerRecord): Promise<void> {
    await this.greet(record)
    await sleep(limits.turnAwayMs, undefined, { ref: false })
    for (const connection of this.#parts.dialer.connectionsTo(record)) void connection.close().catch(() => undefined)
  }

  /**
   * Looks for earlier processes with the name of a peer that has just said hello, because a host that lost power is back before its old
   * connections end. Reports the evidence about their end, and closes the connections of those on its host that are gone.
   */
  async #dropPredecessors(record: PeerRecord, name: string): Promise<void> {
    const { records, where, dialer, events } = this.#parts
    for (const old of [...records.all()]) {
      if (old === record || old.info?.name !== name) continue
      if (where.hasTakenOver(record, old.addrs)) events.onEnded(old.info)

      if (!old.isUp || !where.areOnOneHost(old.id, record.id)) continue
      if ((await dialer.reach(old)) === 'gone') dialer.hangUp(old, 'another process took its place')
    }
  }
}
