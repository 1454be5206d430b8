/** What a followed peer has sent. */

import type { ClientChannel } from '../../mesh/mod.ts'
import { atMost } from '../../shared/system/at-most.ts'
import { Unpacker } from '../../shared/system/differences.ts'
import { documentsInSeveral, enqueue, type NodeDocument, parseNodeDocument } from './client-protocol.ts'

/** Reads documents as they arrive and keeps them until they are needed, but only the newest progress of each agent. */
export class Backlog {
  readonly #documents: NodeDocument[] = []
  #open = true
  #wake: () => void = () => {}

  constructor(documents: AsyncIterable<unknown>) {
    void this.#read(documents)
  }

  /** Waits for the next document. Returns undefined at the end of the stream, whatever the reason: the next peer is asked then. */
  async next(): Promise<NodeDocument | undefined> {
    while (this.#documents.length === 0 && this.#open) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve
      })
    }
    return this.#documents.shift()
  }

  /** Discards the documents and ends the stream. */
  stop(): void {
    this.#documents.length = 0
    this.#open = false
    this.#wake()
  }

  putBack(document: NodeDocument): void {
    this.#documents.unshift(document)
  }

  async #read(documents: AsyncIterable<unknown>): Promise<void> {
    const unpacker = new Unpacker()
    try {
      for await (const raw of documents) {
        if (!this.#open) return
        for (const one of partsOf(raw, unpacker)) {
          const document = parseNodeDocument(one)
          if (document !== null) enqueue(this.#documents, document)
        }
        this.#wake()
      }
    } catch {
      // `next` reports the end.
    }
    this.#open = false
    this.#wake()
  }
}

/** The documents that have travelled as one. */
function partsOf(raw: unknown, unpacker: Unpacker): unknown[] {
  if (typeof raw !== 'object' || raw === null) return [raw]
  if ('packed' in raw) return [raw.packed].flat().map((one) => unpacker.unpack(one))
  return 'several' in raw && typeof raw.several === 'string' ? documentsInSeveral(raw.several) : [raw]
}

/** Yields the documents of a channel, and throws if none arrives for `limitMs()`: the other side may be stopped or cut off. */
export async function* withSilenceLimit(channel: ClientChannel, limitMs: () => number): AsyncGenerator<unknown> {
  const documents = channel.documents[Symbol.asyncIterator]()
  while (true) {
    const next = await atMost(limitMs(), documents.next())
    if (next === 'late') throw new Error(`${channel.peer} is silent`)
    if (next.done === true) return
    yield next.value
  }
}
