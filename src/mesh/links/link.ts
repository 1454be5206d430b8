/** One outgoing stream to one peer: frames in order, written together, bounded. */

import { Buffer } from 'node:buffer'
import type { Stream } from '@libp2p/interface'
import { limits } from '../limits.ts'

/** Queues frames for one peer, up to a limit, and writes them to its outgoing stream together and in order. */
export class Link {
  readonly #stream: Stream
  #queue: Uint8Array[] = []
  #queuedBytes = 0

  constructor(stream: Stream) {
    this.#stream = stream
  }

  get open(): boolean {
    return this.#stream.status === 'open'
  }

  /** Bytes that the peer hasn't taken yet. */
  get backlog(): number {
    return this.#stream.writeBufferLength + this.#queuedBytes
  }

  /**
   * Queues a frame until `flush`. Returns false if the stream is closed, or the queue for a slow peer is full: the frame is then
   * lost, as on any network, and senders that need an answer repeat it.
   */
  send(frame: Uint8Array): boolean {
    if (!this.open) return false
    const waiting = this.backlog
    if (waiting > 0 && waiting + frame.length > limits.sendQueueBytesMax) return false
    this.#queue.push(frame)
    this.#queuedBytes += frame.length
    return true
  }

  async close(): Promise<void> {
    this.flush()
    await this.#stream.close({ signal: AbortSignal.timeout(limits.streamOpenMs) })
  }

  abort(reason: string): void {
    this.#stream.abort(new Error(reason))
  }

  /** Writes all queued frames at once. */
  flush(): void {
    const queue = this.#queue
    if (queue.length === 0) return
    this.#queue = []
    this.#queuedBytes = 0
    if (!this.open) return
    const first = queue[0]
    try {
      this.#stream.send(queue.length === 1 && first !== undefined ? first : Buffer.concat(queue))
    } catch (error) {
      this.#stream.abort(error instanceof Error ? error : new Error(String(error)))
    }
  }
}
