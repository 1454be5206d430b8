/** A stream that another peer opened: a hello, then frames. Limits their size, their rate and how long they may take. */

import type { Stream } from '@libp2p/interface'
import { steadyNow } from '../../shared/system/clock.ts'
import { allMessages } from '../all-messages.ts'
import { limits } from '../limits.ts'
import { decodeBody, FrameReader } from '../messages/frames.ts'
import { alive, isOfType } from '../messages/wire.ts'
import type { RefuseReason } from '../types.ts'
import type { Guard } from './guard.ts'

/** Unfinished frames up to this size aren't counted: one window of yamux is allowed to everybody. */
const carefreeBytes = 256 * 1024

export interface InboundEvents {
  /** The first document. Returns how long the peer's frames may be, in bytes; 0 if the stream must be closed. */
  onHello(document: unknown): number
  /** `at`: when it arrived, on this process's clock; `bytes`: its length. */
  onDocument(document: unknown, at: number, bytes: number): void
  onBytes(): void
  /** All that has come by `at` is read, except `held` bytes of an unfinished frame. */
  onRead(held: number, at: number): void
  /** It runs on this host, where it may lack CPU time. */
  isNear(): boolean
  /** It is in this peer's group. Each of its meetings waits for this peer, which slows it down, so its rate isn't limited. */
  isFellow(): boolean
  /** Bytes of all peers' unfinished frames. */
  heldByAll(): number
  onRefused(reason: RefuseReason, expected: string, got: string, bytes?: number): void
  /** The stream has ended. */
  onEnd(): void
}

/**
 * Reads the stream that another peer has opened, and passes on its hello and its documents. It refuses frames that are too large, too many
 * or too slow.
 */
export class Inbound {
  readonly #stream: Stream
  readonly #guard: Guard
  readonly #events: InboundEvents
  #reader = new FrameReader(limits.helloBytesMax)
  #greeted = false
  #ended = false
  /** Looks since the stream was opened, or since its unfinished frame began. */
  #looks = 0

  constructor(stream: Stream, guard: Guard, events: InboundEvents) {
    this.#stream = stream
    this.#guard = guard
    this.#events = events
    stream.addEventListener('message', ({ data }) => {
      for (const part of data instanceof Uint8Array ? [data] : data) this.#read(part)
    })
    stream.addEventListener('close', () => this.#end())
    stream.addEventListener('remoteCloseWrite', () => this.#end())
    // It may have ended before we listened; what was sent before its end is read first.
    queueMicrotask(() => {
      if (stream.status !== 'open' || stream.remoteWriteStatus === 'closed') this.#end()
    })
  }

  /** Bytes of an unfinished frame. */
  get held(): number {
    return this.#reader.held
  }

  /**
   * Ends the stream if its hello or an unfinished frame takes too long. Call it regularly. Counting calls, not time, keeps a pause of this
   * process from looking like silence of the other one.
   */
  look(): void {
    const { missing } = this.#reader
    if (this.#greeted && missing === 0) return
    this.#looks += this.#events.isNear() ? limits.nearLookShare : 1
    if (!this.#greeted) {
      if (this.#looks < limits.helloLooks) return
      this.#refuse('hello', 'a hello at once', missing === 0 ? 'silence' : 'an unfinished one')
    } else {
      if (this.#looks < limits.frameLooks + (this.held + missing) / limits.frameBytesPerLook) return
      this.#refuse('frame', 'frames that end', `a frame that lacks ${missing} bytes`)
    }
    this.abort('unfinished frame')
  }

  abort(why: string): void {
    this.#stream.abort(new Error(why))
    this.#end()
  }

  #read(part: Uint8Array): void {
    // Ignore what arrives together with the end.
    if (this.#ended) return
    const at = steadyNow()
    this.#events.onBytes()
    if (!this.#events.isFellow() && !this.#guard.bytes.take(part.length)) {
      this.#refuse('rate', `at most ${limits.bytesPerSecond} bytes per second`, 'more')
      return this.abort('too many bytes')
    }
    try {
      for (const body of this.#reader.push(part)) {
        this.#looks = 0
        this.#onBody(body, at)
        if (this.#ended) return
      }
      this.#events.onRead(this.held, at)
      if (this.held > carefreeBytes && this.#events.heldByAll() > limits.unfinishedBytesMax) {
        this.#refuse('frame', `unfinished frames of at most ${limits.unfinishedBytesMax} bytes by all peers`, 'more')
        this.abort('too many unfinished frames')
      }
    } catch (error) {
      if (!(error instanceof RangeError)) throw error
      // Without a good frame, nobody knows where the next one begins.
      this.#refuse('frame', `frames of at most ${this.#reader.bytesMax} bytes`, allMessages(error))
      this.abort('refused frame')
    }
  }

  #onBody(body: Uint8Array, at: number): void {
    if (!this.#events.isFellow() && !this.#guard.messages.take()) {
      this.#refuse('rate', `at most ${limits.messagesPerSecond} messages per second`, 'more')
      return
    }
    let document: unknown
    try {
      document = decodeBody(body)
    } catch {
      this.#refuse('malformed', 'JSON text', `${body.length} other bytes`, body.length)
      if (!this.#greeted) this.abort('no hello')
      return
    }
    if (!this.#greeted) this.#greet(document)
    else if (!isOfType(document, alive.type)) this.#events.onDocument(document, at, body.length)
  }

  #greet(document: unknown): void {
    const bytesMax = this.#events.onHello(document)
    this.#greeted = bytesMax > 0
    if (this.#greeted) this.#reader.bytesMax = bytesMax
    else this.abort('not a peer of this run')
  }

  #refuse(reason: RefuseReason, expected: string, got: string, bytes = 0): void {
    if (!this.#ended) this.#events.onRefused(reason, expected, got, bytes)
  }

  #end(): void {
    if (this.#ended) return
    this.#ended = true
    this.#events.onEnd()
    // Others may remember this stream. Its unfinished frame no longer counts toward `unfinishedBytesMax`, so it must not stay in memory.
    this.#reader = new FrameReader(0)
  }
}
