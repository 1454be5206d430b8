/** The stream on which one peer tells a client about a plan. It is read at once, because the peer may end before its answer is needed. */

import { addAbortListener } from 'node:events'
import type { StopRequest } from '../../barrier/mod.ts'
import type { ClientChannel, PeerInfo } from '../../mesh/mod.ts'
import { atMost } from '../../shared/system/at-most.ts'
import { Unpacker } from '../../shared/system/differences.ts'
import type { CommandNews } from '../../work/timed-command.ts'
import {
  type ClientRequest,
  documentsInSeveral,
  enqueue,
  type NodeDocument,
  parseNodeDocument,
} from './client-protocol.ts'

/** What the client tells the peer while it follows the plan. */
export interface ClientNews {
  /** Aborts the plan, for the signal's reason, which is a `StopRequest`. */
  readonly abortPlan: AbortSignal
  /** News of the submitter's commands, for the followed peer. Returns a function that ends the subscription. */
  readonly watchCommands?: (tell: (news: CommandNews) => void) => () => void
}

/** Keeps a peer's documents until they are needed, but only the newest progress of each agent. */
export class Source {
  readonly peer: PeerInfo
  readonly #held = new DisposableStack()
  readonly #documents: NodeDocument[] = []
  #isOpen = true
  #wake: () => void = () => {}

  /** `channel` has carried the request. The stream counts as ended if no document arrives for `silenceMs()`. */
  constructor(
    peer: PeerInfo,
    channel: ClientChannel,
    { abortPlan, watchCommands }: ClientNews,
    silenceMs: () => number,
  ) {
    this.peer = peer
    this.#held.defer(() => void channel.close().catch(() => {}))

    const send = (request: ClientRequest): void => void channel.send(request).catch(() => {})
    const unwatch = watchCommands?.((news) => send({ type: 'commands', news }))
    if (unwatch !== undefined) this.#held.defer(unwatch)
    this.#held.use(addAbortListener(abortPlan, () => send({ type: 'abort', ending: abortPlan.reason as StopRequest })))
    void this.#read(channel, silenceMs)
  }

  /** Waits for the next document. Returns undefined at the end of the stream, whatever the reason: the next peer is asked then. */
  async next(): Promise<NodeDocument | undefined> {
    while (this.#documents.length === 0 && this.#isOpen) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve
      })
    }
    return this.#documents.shift()
  }

  putBack(document: NodeDocument): void {
    this.#documents.unshift(document)
  }

  /** Discards the documents, and ends the stream. */
  close(): void {
    this.#documents.length = 0
    this.#end()
    this.#held.dispose()
  }

  #end(): void {
    this.#isOpen = false
    this.#wake()
  }

  async #read(channel: ClientChannel, silenceMs: () => number): Promise<void> {
    const documents = channel.documents[Symbol.asyncIterator]()
    const unpacker = new Unpacker()
    try {
      for (;;) {
        const raw = await atMost(silenceMs(), documents.next())
        if (raw === 'late' || raw.done === true || !this.#isOpen) break
        for (const one of partsOf(raw.value, unpacker)) {
          const document = parseNodeDocument(one)
          if (document !== null) enqueue(this.#documents, document)
        }
        this.#wake()
      }
    } catch {
      // `next` reports the end.
    }
    this.#end()
  }
}

/** The documents that have travelled as one. */
function partsOf(raw: unknown, unpacker: Unpacker): unknown[] {
  if (typeof raw !== 'object' || raw === null) return [raw]
  if ('packed' in raw) return [raw.packed].flat().map((one) => unpacker.unpack(one))
  return 'several' in raw && typeof raw.several === 'string' ? documentsInSeveral(raw.several) : [raw]
}
