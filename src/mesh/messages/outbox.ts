/** Sends messages: one to many peers is encoded once, and all messages to one peer in a turn leave in one packet. */

import type { Link } from '../links/link.ts'
import type { PeerRecord } from '../links/peer-record.ts'
import { encodeFrame } from './frames.ts'
import type { alive, areYouThere, Note } from './wire.ts'

/** Encodes messages and batches them for each link. It keeps those for a present peer until its link is open. */
export class Outbox {
  /** Links with frames that aren't written yet. */
  readonly #waiting = new Set<Link>()
  /** The last message, in case it goes to other members too. */
  #encoded: { readonly document: unknown; readonly frame: Uint8Array } | undefined

  /** Queues a document for the peer. Returns false if there is no link: the message is kept if the peer is present, else it is lost. */
  send(record: PeerRecord, document: unknown): boolean {
    const link = record.link?.open ? record.link : undefined
    if (link === undefined && !record.isPresent) return false
    if (this.#encoded === undefined || this.#encoded.document !== document) {
      this.#encoded = { document, frame: encodeFrame(document) }
    }
    const { frame } = this.#encoded
    if (link !== undefined) this.#sendOver(link, record, frame)
    else record.keepUnsent(frame)
    return link !== undefined
  }

  /** Sends a document about the mesh itself, which neither opens a link nor keeps one. Without a link it is lost. */
  tell(record: PeerRecord, document: Note | typeof alive | typeof areYouThere): void {
    if (record.link?.open) this.send(record, document)
  }

  /** Sends what was kept, now that the peer is linked. */
  sendUnsent(record: PeerRecord): void {
    for (const frame of record.takeUnsent()) if (record.link !== undefined) this.#sendOver(record.link, record, frame)
  }

  /** Writes what was sent in this turn of the event loop, one packet per peer. */
  writeOut(): void {
    for (const link of this.#waiting) link.flush()
    this.#waiting.clear()
  }

  #sendOver(link: Link, record: PeerRecord, frame: Uint8Array): void {
    record.tending.sent = true
    if (!link.send(frame)) return
    if (this.#waiting.size === 0) queueMicrotask(() => this.writeOut())
    this.#waiting.add(link)
  }
}
