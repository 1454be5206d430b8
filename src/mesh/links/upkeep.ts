/**
 * Checks silent links and looks for lost peers, so that a split mesh becomes one again. TCP alone takes up to 15 minutes to
 * notice a cut, and minutes to notice that it has healed.
 */

import type { Connection } from '@libp2p/interface'
import { hostOf } from '../discovery/addresses.ts'
import type { Dialer } from '../discovery/dialer.ts'
import type { Directory } from '../discovery/directory.ts'
import { limits } from '../limits.ts'
import type { Outbox } from '../messages/outbox.ts'
import { alive, areYouThere } from '../messages/wire.ts'
import type { Linking } from './linking.ts'
import type { PeerRecord, Search } from './peer-record.ts'
import type { Shared } from './peers-types.ts'
import { Renewal } from './renewal.ts'

interface Parts extends Shared {
  readonly dialer: Dialer
  readonly outbox: Outbox
  readonly directory: Directory
  readonly linking: Linking
}

export class Upkeep {
  readonly #parts: Parts
  /** Replaces a connection on which a peer no longer answers. */
  readonly #renewal: Renewal<PeerRecord>
  /** The lost peers that are being dialled. */
  readonly #sought = new Set<PeerRecord>()

  constructor(parts: Parts) {
    const { dialer, outbox, directory, events } = parts
    this.#parts = parts
    this.#renewal = new Renewal<PeerRecord>({
      ask: (record) => outbox.tell(record, areYouThere),
      slowness: () => Math.max(directory.slowness(), events.slowness()),
      connectAgain: (record) => dialer.connectAgain(record),
      link: (record, connection) => this.#replaceDead(record, connection),
      hangUp: (record, why) => dialer.hangUp(record, why),
      onBadLine: ({ info }, dropouts) => info && events.onBadLine(info, dropouts),
    })
  }

  close(): void {
    this.#renewal.close()
  }

  /** Replaces the peer's connection if no answer comes soon. Call it after a message that the peer answers at once. */
  expectAnswer(peer: string): void {
    const record = this.#parts.records.get(peer)
    if (record?.isUp && !this.#maySleep(record)) this.#renewal.onAsked(record)
  }

  /** Moves a link to a new connection. If that is on another network, the other links may be dead too, and too quiet to show it soon. */
  async #replaceDead(record: PeerRecord, connection: Connection): Promise<void> {
    const oldHost = hostOf(record.linkedOver?.remoteAddr.toString() ?? '')
    await this.#parts.linking.move(record, connection)
    if (oldHost === hostOf(connection.remoteAddr.toString())) return
    for (const { peer, isNear } of this.#parts.records.all()) if (!isNear) this.expectAnswer(peer)
  }

  /** Sends a sign of life, renews or closes a silent link, or dials a lost peer, less and less often. Call it regularly. */
  look(record: PeerRecord): void {
    if (record.isUp) this.#lookAt(record)
    else if (!record.isPresent && record.tending.search !== undefined) this.#lookFor(record, record.tending.search)
  }

  /**
   * Tells whether the peer's silence shows nothing. Links within a host don't break unnoticed. On a crowded one, silence means a lack of
   * CPU time, which handshakes would make worse.
   */
  #maySleep({ isNear }: PeerRecord): boolean {
    return isNear && this.#parts.events.isCrowded()
  }

  #lookAt(record: PeerRecord): void {
    const { dialer, outbox } = this.#parts
    const { tending } = record
    tending.search = undefined
    tending.unusedLooks += 1
    if (this.#maySleep(record)) return

    tending.silentLooks = tending.heard ? 0 : tending.silentLooks + 1
    tending.quietLooks = tending.sent ? 0 : tending.quietLooks + 1
    tending.heard = false
    tending.sent = false
    if (tending.quietLooks >= limits.quietLooks) outbox.tell(record, alive)

    // Of two peers that have lost each other, one waits longer, so that they don't both connect.
    const looksMax = limits.silentLooks + (dialer.goesFirst(record) ? 0 : 2)
    if (tending.silentLooks < looksMax || record.addrs.length === 0) return
    if (tending.silentLooks < limits.forgottenLooks) this.#renewal.onAsked(record)
    else dialer.hangUp(record, 'its link was dead')
  }

  #lookFor(record: PeerRecord, search: Search): void {
    search.looks += 1
    search.left -= 1
    if (search.looks > limits.searchLooksMax || record.addrs.length === 0) record.tending.search = undefined
    else if (search.left <= 0 && !this.#sought.has(record)) {
      search.wait = Math.min(search.wait * 2, limits.searchLooksApart)
      search.left = search.wait
      void this.#seek(record)
    }
  }

  async #seek(record: PeerRecord): Promise<void> {
    this.#sought.add(record)
    const found = await this.#parts.dialer.reach(record)
    this.#sought.delete(record)
    // If anything listens at its address now, it's another process, which will say hello itself.
    if (found === 'gone') record.tending.search = undefined
  }
}
