/** Keeps the link to a peer of another host on the best path: one that carries large packets, on the network that a person named. */

import type { Connection } from '@libp2p/interface'
import { atMost } from '../../shared/system/at-most.ts'
import { steadyNow } from '../../shared/system/clock.ts'
import { carriesRequest } from '../client.ts'
import { ipOf, isLoopback, withoutPeer } from '../discovery/addresses.ts'
import { LARGE_PACKETS_LOST } from '../discovery/dial-errors.ts'
import type { Dialer } from '../discovery/dialer.ts'
import { limits } from '../limits.ts'
import type { Outbox } from '../messages/outbox.ts'
import { alive } from '../messages/wire.ts'
import { type Echo, echoKey, tryEcho } from '../transport/echo.ts'
import type { PathTrial } from '../types.ts'
import type { Linking } from './linking.ts'
import type { PeerRecord } from './peer-record.ts'
import type { Shared } from './peers-types.ts'

interface Parts extends Shared {
  readonly dialer: Dialer
  readonly outbox: Outbox
  readonly linking: Linking
}

/** Tests the addresses of peers on other hosts with a large message, and moves each link to the best address that passes. */
export class Paths {
  readonly #parts: Parts

  constructor(parts: Parts) {
    this.#parts = parts
  }

  /**
   * Reports that a slow message of the peer makes progress. It also tells the peer, whose questions wait behind that message: without an
   * answer, the peer would replace the connection, and lose the message.
   */
  onRead(record: PeerRecord, stream: object, held: number, at: number): void {
    if (stream !== record.inbound || !record.path.slowFrames.grows(stream, held, at)) return
    this.#parts.outbox.tell(record, alive)
    this.#parts.events.onPath({ type: 'receiving', peer: record.peer })
  }

  /**
   * Tries the path of a new connection or link with a large message, and reports the result. It repeats an older trial that has passed,
   * because the link may have been renewed for the loss of large packets. Never rejects.
   */
  async check(record: PeerRecord, { direction, remoteAddr }: Connection): Promise<void> {
    const remote = remoteAddr.toString()
    if (record.isNear || isLoopback(remote)) return

    const address = direction === 'outbound' ? remote : record.addrs.find((one) => ipOf(one) === ipOf(remote))
    if (address === undefined) return
    const isOld = steadyNow() - record.path.triedAt > limits.echoMs
    if (isOld && !this.#parts.book.losesLargePackets(address)) record.path.echoes.delete(withoutPeer(address))

    const echo = await this.#echo(record, address)
    if (echo !== 'passed' && echo !== LARGE_PACKETS_LOST) return
    this.#parts.events.onPath({
      type: 'path_tried',
      peer: record.peer,
      largePackets: echo === 'passed' ? echo : 'lost',
    })
    if (echo !== 'passed') await this.find(record)
  }

  /** Looks for an address of the peer that carries large messages. Never rejects. */
  async find(record: PeerRecord): Promise<PathTrial> {
    const { peer } = record
    const addresses = this.#parts.dialer.targets(record)
    const [best, ...others] = addresses
    if (best === undefined) return { peer, result: 'unknown' }

    const first = this.#echo(record, best)
    const isQuick = (await atMost(limits.echoAgainMs, first)) === 'passed'
    const trials = isQuick ? [first] : [first, ...others.map((address) => this.#echo(record, address))]
    for (const trial of trials) {
      if ((await trial) !== 'passed') continue
      await this.#leaveBadPath(record)
      return { peer, result: 'passed' }
    }

    const echoes = await Promise.all(trials)
    if (echoes.includes('unknown')) return { peer, result: 'unknown' }
    // The mesh would use an address that loses large packets, so that problem comes before those of closed ones.
    const at = Math.max(0, echoes.indexOf(LARGE_PACKETS_LOST))
    const why = echoes[at]
    // A peer behind a firewall may have connected to this one.
    const isLinkedAnyway = record.isUp && why !== LARGE_PACKETS_LOST
    if (typeof why !== 'object' || isLinkedAnyway) return { peer, result: 'unknown' }
    return { peer, result: 'failed', address: withoutPeer(addresses[at] ?? best), problem: why.kind }
  }

  /** Closes the peer's replaced connections, and now and then tries to move its link to a better address. Call it regularly. */
  look(record: PeerRecord): void {
    const { path } = record
    // The peer needs a moment to follow a new link.
    if (!record.isUp || steadyNow() - record.linkedAt <= limits.unansweredMs) return
    this.#closeReplaced(record)

    path.looks += 1
    if (path.looks % limits.betterPathLooks === 2) this.#leaveOneConnection(record)
    if (record.isNear) return
    if (path.looks % limits.betterPathLooks === 1) void this.#improve(record)
    if (path.looks % limits.echoAgainLooks !== 0) return

    for (const address of record.addrs) {
      if (!this.#parts.book.losesLargePackets(address)) continue
      path.echoes.delete(withoutPeer(address))
      void this.#echo(record, address)
    }
  }

  /** Both peers may have dialled at once. One of them renews its link, the other follows it there, and the rest is closed as replaced. */
  #leaveOneConnection(record: PeerRecord): void {
    const { dialer, isAgent } = this.#parts
    const { linkedOver, info, path } = record
    const connections = dialer.connectionsTo(record)
    if (connections.length < 2 || !isAgent || info?.role !== 'agent' || dialer.goesFirst(record)) return

    const isSettled = path.moving === undefined && !record.answers.isRenewing && !connections.some(carriesRequest)
    if (isSettled && linkedOver !== undefined) this.#parts.linking.move(record, linkedOver).catch(() => undefined)
  }

  /** Gossip leaves a dead connection only when that is closed. */
  #closeReplaced({ path, linkedOver, heardOver }: PeerRecord): void {
    for (const connection of path.replaced) {
      if (connection === linkedOver || connection === heardOver) continue
      path.replaced.delete(connection)
      connection.abort(new Error('replaced by a newer connection'))
    }
  }

  async #leaveBadPath(record: PeerRecord): Promise<void> {
    const { book, dialer } = this.#parts
    if (!record.addrs.some((address) => book.losesLargePackets(address))) return
    if (record.isUp) return await this.#improve(record)

    // A long hello is stuck on it.
    dialer.hangUp(record, 'its path loses large packets')
    dialer.dialSoon(record)
  }

  #improve(record: PeerRecord): Promise<void> {
    record.path.moving ??= this.#moveToBest(record).finally(() => {
      record.path.moving = undefined
    })
    return record.path.moving
  }

  /** Only the peer that dialled a connection judges it. Otherwise two peers that prefer different networks would move for ever. */
  async #moveToBest(record: PeerRecord): Promise<void> {
    const { book, dialer, isAgent } = this.#parts
    const dialled = [record.linkedOver, record.heardOver]
      .flatMap((connection) => (connection?.direction === 'outbound' ? connection.remoteAddr.toString() : []))
      .filter((address) => !isLoopback(address))
    // A client's links stay where they are, because its requests would end with the old connection.
    if (!isAgent || dialled.length === 0) return

    const isBetter = (address: string) => dialled.some((used) => book.preference(address) < book.preference(used))
    for (const address of dialer.targets(record, isBetter)) {
      if ((await this.#echo(record, address)) !== 'passed') continue
      try {
        return await this.#parts.linking.move(record, await dialer.connectAt(record, address))
      } catch {
        // That network is still down. The link stays where it is.
      }
    }
  }

  #echo(record: PeerRecord, address: string): Promise<Echo> {
    const { echoes } = record.path
    const key = withoutPeer(address)
    return echoes.getOrInsertComputed(key, () => this.#echoAnew(record, key))
  }

  async #echoAnew(record: PeerRecord, address: string): Promise<Echo> {
    const { book, secret } = this.#parts
    record.path.triedAt = steadyNow()
    const echo = await tryEcho(address, echoKey(secret, record.peer), this.#parts.closing)
    // Otherwise a later outage of this peer would still be blamed on the MTU.
    if (echo === 'passed' && book.losesLargePackets(address)) {
      this.#parts.events.onPath({ type: 'path_tried', peer: record.peer, largePackets: echo })
    }
    if (echo === 'passed') book.triedLargePackets(address, 'passed')
    else if (echo !== LARGE_PACKETS_LOST) record.path.echoes.delete(address)

    if (echo === LARGE_PACKETS_LOST && !book.losesLargePackets(address)) {
      book.triedLargePackets(address, 'lost')
      this.#parts.events.onUnreached(address, echo, record.info?.name)
    }
    return echo
  }
}
