/** Reads the streams that other peers open. It gives a hello to `linking`, a note about the mesh to its part, and all else to the mesh. */

import type { Connection, Stream } from '@libp2p/interface'
import type { Dialer } from '../discovery/dialer.ts'
import type { Directory } from '../discovery/directory.ts'
import type { Outbox } from '../messages/outbox.ts'
import { alive, areYouThere, checkNote, isNote, isOfType } from '../messages/wire.ts'
import type { RefuseReason } from '../types.ts'
import { Inbound } from './inbound.ts'
import type { KeptLinks } from './kept-links.ts'
import type { Linking } from './linking.ts'
import type { Neighbours } from './neighbours.ts'
import type { Paths } from './paths.ts'
import type { PeerRecord } from './peer-record.ts'
import type { Shared } from './peers-types.ts'

interface Parts extends Shared {
  readonly dialer: Dialer
  readonly directory: Directory
  readonly neighbours: Neighbours
  readonly kept: KeptLinks
  readonly linking: Linking
  readonly paths: Paths
  readonly outbox: Outbox
  isCut(): boolean
}

export class Receiver {
  /** The members and newcomers of this peer's group. Their rates aren't limited. */
  fellows: ReadonlySet<string> = new Set()
  readonly #parts: Parts
  readonly #inbounds = new Set<Inbound>()

  constructor(parts: Parts) {
    this.#parts = parts
  }

  /** Ends the streams whose hello or frame takes too long. Call it regularly. */
  look(): void {
    for (const inbound of this.#inbounds) inbound.look()
  }

  /** Reads a stream that a peer has opened. */
  read(stream: Stream, connection: Connection): void {
    const { records, linking, paths, outbox, events } = this.#parts
    const record = records.ofConnected(connection.remotePeer)
    const inbound: Inbound = new Inbound(stream, record.guard, {
      onHello: (document) => {
        const bytesMax = linking.onHello(record, connection, inbound, document)
        if (bytesMax > 0) void paths.check(record, connection)
        return bytesMax
      },
      onDocument: (document, at, bytes) => {
        if (record.inbound !== inbound || record.info === undefined) return
        if (isNote(document)) this.#onNote(record, document, bytes)
        else if (isOfType(document, areYouThere.type)) outbox.tell(record, alive)
        else if (!this.#parts.isCut()) events.onFrame(record.info, document, at, bytes)
      },
      onBytes: () => {
        record.tending.heard = true
        record.answers.heard()
      },
      onRead: (held, at) => paths.onRead(record, inbound, held, at),
      isNear: () => record.isNear,
      isFellow: () => this.fellows.has(record.peer),
      heldByAll: () => [...this.#inbounds].reduce((sum, { held }) => sum + held, 0),
      onRefused: (reason, expected, got, bytes) => this.refuse(record.peer, reason, expected, got, bytes),
      onEnd: () => {
        this.#inbounds.delete(inbound)
        linking.onInboundEnded(record, inbound)
      },
    })
    this.#inbounds.add(inbound)
  }

  /** Checks a note about the mesh itself, and gives it to the part that it concerns. */
  #onNote(record: PeerRecord, document: unknown, bytes: number): void {
    const { neighbours, kept, directory } = this.#parts
    const checked = checkNote(document)
    if (!checked.ok) return this.refuse(record.peer, 'malformed', 'a note about the mesh', checked.fault, bytes)

    const note = checked.value
    if (note.type === 'neighbour') return neighbours.onChosenBy(record, note.known)
    if (note.type === 'no_neighbour') return neighbours.onDroppedBy(record)
    if (record.info?.role !== 'agent')
      return this.refuse(record.peer, 'role', `${note.type} by agents`, 'one by a client')

    if (note.type === 'spare') kept.onSpare(record)
    else if (note.type === 'parting') void kept.onParting(record)
    else if (note.type === 'call') kept.onCall(record, note.peer)
    else if (note.type === 'call_back') kept.onCallBack(note.peer)
    else {
      const fault = directory.hear(record.peer, note)
      if (fault !== undefined) this.refuse(record.peer, 'malformed', 'an introduction', fault, bytes)
    }
  }

  /** Counts a refused message of `bytes` against its sender, and disconnects the sender after too many. */
  refuse(peer: string, reason: RefuseReason, expected: string, got: string, bytes = 0): void {
    const { records, dialer, events } = this.#parts
    events.onRefused(reason, peer, expected, got)
    const record = records.get(peer)
    if (record?.guard.refuse(bytes)) dialer.hangUp(record, 'too many refusals')
  }
}
