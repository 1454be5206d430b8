/** Changes the state of a peer, and tells those who depend on it: the directory, the neighbours, the other peers, and the core. */

import type { Directory } from '../discovery/directory.ts'
import type { Introductions } from '../discovery/introductions.ts'
import type { Outbox } from '../messages/outbox.ts'
import type { PeerInfo } from '../types.ts'
import type { KeptLinks } from './kept-links.ts'
import type { Neighbours } from './neighbours.ts'
import type { PeerRecord } from './peer-record.ts'
import type { Shared } from './peers-types.ts'

interface Parts extends Shared {
  readonly directory: Directory
  readonly neighbours: Neighbours
  readonly introductions: Introductions
  readonly kept: KeptLinks
  readonly outbox: Outbox
}

/** In all methods, `teller` is the peer from which this one has the news. It isn't told again. */
export class Presence {
  readonly #parts: Parts

  constructor(parts: Parts) {
    this.#parts = parts
  }

  /** The peer is known to be there, without a link. */
  present(record: PeerRecord, info: PeerInfo, teller?: string): void {
    record.becomePresent(info)
    this.#arrived(info, teller)
  }

  /** Both sides have said hello. */
  up(record: PeerRecord, info: PeerInfo): void {
    const { outbox, neighbours } = this.#parts
    const wasHere = record.isHere
    record.becomeUp()
    outbox.sendUnsent(record)
    neighbours.onLinked(record)
    if (!wasHere) this.#arrived(info)
  }

  /** Both sides have agreed to end the link. The peer stays, so that is no event. */
  unlinked(record: PeerRecord): void {
    if (!record.isUp) return
    record.becomeUnlinked()
    this.#parts.neighbours.onUnlinked(record)
  }

  /** The peer's link has broken, or it can't be reached. With a `teller`, that one has lost it first. */
  gone(record: PeerRecord, teller?: string): void {
    const { isAgent, directory, neighbours, introductions, kept, events, closing } = this.#parts
    const { info, isUp: wasUp } = record
    if (!record.isHere || info === undefined) return
    record.becomeGone(teller === undefined ? 'away' : 'lost')
    neighbours.onUnlinked(record)
    kept.onGone(record)
    if (closing.aborted) return

    if (info.role === 'agent') {
      // A dial that fails says nothing to others: it may have met a firewall.
      const isNews = wasUp || teller !== undefined
      if (isAgent && isNews) introductions.note(info, true, teller)
      if (wasUp) record.tending.seek()
      directory.agents.delete(record.peer)
      neighbours.chooseSoon()
    }
    events.onDown(info)
  }

  #arrived(info: PeerInfo, teller?: string): void {
    const { isAgent, directory, neighbours, introductions, events } = this.#parts
    if (info.role === 'agent') {
      directory.agents.add(info.peerId)
      neighbours.chooseSoon()
      if (isAgent) introductions.note(info, false, teller)
    }
    events.onUp(info)
  }
}
