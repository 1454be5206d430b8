/** One connection, which carries one request at a time. It allocates nothing for the bodies that it sends and receives. */

import type { OnReadOpts, Socket } from 'node:net'
import { IoError } from '../../../shared/io-errors.ts'
import { AnswerParser, type AnswerSink } from './answer-parser.ts'
import { HungUp, NO_ANSWER } from './faults.ts'
import { SendOrder } from './send-order.ts'
import { portsKey } from './send-queues.ts'

const CONNECT_MS = 10_000
/** Unused connections are closed after this time. */
const KEEP_ALIVE_MS = 60_000
/** If the server says when it closes them, they are closed this much earlier, so that no request meets its close. */
const KEEP_ALIVE_MARGIN_MS = 2000
/** Up to this size, copying head and body together costs less than writing two pieces. It is one record of TLS. */
const JOINED_BYTES = 16 * 1024
/** TLS copies the pieces of one write into new memory. Above this size, a write of its own for the head costs less. */
const TLS_COPIED_BYTES = 64 * 1024
/** A connection sends this much of a body before the others get their turn. */
const BURST_BYTES = 2 * 1024 * 1024

/** All connections of a thread read into it. */
const received = Buffer.allocUnsafeSlow(1024 * 1024)
const sendOrder = new SendOrder()

/** A body that doesn't fit into one buffer. Each attempt calls `open`. */
export interface BodyStream {
  readonly length: number
  /** The memory of a chunk is in use until `release` is called. The connection calls it before it asks for the next one. */
  open(isEncrypted: boolean): { next(): Buffer; release(): void }
}

/** Gets one of `onEnd` and `onError`, unless it closes the connection first. */
export interface Receiver extends AnswerSink {
  /** The answer is complete. */
  onEnd(): void
  onError(error: unknown): void
  /** The socket has taken more of a large body. */
  onSent?(bytes: number): void
}

/** The error for a request that the server answered before it had taken the whole body. */
export class UnsentBody extends IoError {
  constructor(status: number) {
    super('CONNECTION_LOST', `the storage answered with ${status}, but did not take all of the data`, NO_ANSWER)
  }
}

/** Opens a socket, and calls `onReady` once requests may be written. `onLayer` gets a socket that takes its place: TLS in a tunnel. */
export type Dial = (onread: OnReadOpts, onReady: () => void, onLayer: (socket: Socket) => void) => Socket

/** One HTTP/1.1 connection. It sends one request at a time, and passes the response to that request's receiver. */
export class Connection implements AnswerSink {
  /** Chooses the address: its position among them, counted in a circle. */
  ticket: number
  /** The position of its source address, if the plan has chosen network interfaces. */
  readonly source: number
  readonly #dial: Dial
  #socket: Socket
  /** Counts its sockets, so that the events of a replaced one are ignored. */
  #attempt = 0
  #hasOpened = false
  /** It closes after the current request. */
  #isLeaving = false
  readonly #parser = new AnswerParser()
  #state: 'connecting' | 'open' | 'closed' = 'connecting'
  #receiver: Receiver | null = null
  /** Sends the request that waits for the connection. */
  #onReady: (() => void) | null = null
  /** The socket hasn't taken all of the body yet. */
  #isSending = false
  /** Bytes of the body in the write that is under way. */
  #writing = 0
  #status = 0
  /** Time since it was opened or last used, as `age` has counted it. Null if that was after the last call of `age`. */
  #quietMs: number | null = null
  #joined: Buffer | null = null

  constructor(dial: Dial, ticket: number, source = 0) {
    this.ticket = ticket
    this.source = source
    this.#dial = dial
    this.#socket = this.#connect()
  }

  #connect(): Socket {
    const attempt = ++this.#attempt
    const callback = (length: number): boolean => this.#read(received, length)
    const onReady = (): void => {
      if (this.#state === 'closed') return
      this.#state = 'open'
      this.#hasOpened = true
      // A proxy's tunnel has no `onread`.
      this.#socket.on('data', (data: Buffer) => this.#read(data, data.length))
      this.#onReady?.()
      this.#onReady = null
    }
    const watch = (socket: Socket): Socket => {
      const isCurrent = (): boolean => attempt === this.#attempt
      this.#socket = socket
      socket.on('error', (error) => isCurrent() && this.#fail(error))
      socket.on('end', () => isCurrent() && this.#onClose(this.#parser.close()))
      return socket.on('close', () => isCurrent() && this.#onClose(false))
    }
    return watch(this.#dial({ buffer: received, callback }, onReady, watch))
  }

  /** Leaves an address that is dead, or that the name no longer has. A request that waits goes to a new socket, and one that was sent ends first. */
  leaveAddress(): void {
    if (this.#state === 'connecting') {
      this.#socket.destroy()
      this.#quietMs = null
      this.#connect()
    } else if (this.#receiver === null) this.close()
    else this.#isLeaving = true
  }

  get hasOpened(): boolean {
    return this.#hasOpened
  }

  /** The IP address of the other side. Undefined until it is connected. */
  get address(): string | undefined {
    return this.#socket.remoteAddress
  }

  get ports(): string {
    return portsKey(this.#socket.localPort, this.#socket.remotePort)
  }

  get isConnecting(): boolean {
    return this.#state === 'connecting'
  }

  get isClosed(): boolean {
    return this.#state === 'closed'
  }

  /** Sends a request as soon as the connection is open. `head`: Latin-1. `body` must stay as it is until the receiver is told the end. */
  send(head: string, body: Buffer | BodyStream | undefined, isForHead: boolean, receiver: Receiver): void {
    this.#receiver = receiver
    this.#status = 0
    this.#parser.expect(isForHead)
    if (this.#state === 'open') this.#write(head, body)
    else this.#onReady = () => this.#write(head, body)
  }

  /** Closes the socket, and tells the receiver nothing. */
  close(): void {
    this.#state = 'closed'
    this.#receiver = null
    this.#socket.destroy()
  }

  /** Ends the connection if it has been connecting or idle for too long. Call it every `ms`; this spares each connection a timer. */
  age(ms: number): void {
    this.#quietMs = this.#quietMs === null ? 0 : this.#quietMs + ms
    if (this.#state === 'connecting') {
      if (this.#quietMs >= CONNECT_MS)
        this.#fail(new IoError('CONNECTION_LOST', `no connection within ${CONNECT_MS / 1000} s`, NO_ANSWER))
    } else if (this.#receiver === null) {
      if (this.#quietMs + ms >= this.#idleMs) this.close()
    }
  }

  get #idleMs(): number {
    return Math.min(KEEP_ALIVE_MS, this.#parser.idleSeconds * 1000 - KEEP_ALIVE_MARGIN_MS)
  }

  /** Sends a small body in one piece with the head, a larger Buffer right behind it, and a stream chunk by chunk. */
  #write(head: string, body: Buffer | BodyStream | undefined): void {
    this.#quietMs = null
    if (body === undefined || body.length === 0) this.#socket.write(head, 'latin1')
    else if (!('open' in body) && head.length + body.length <= JOINED_BYTES) this.#writeJoined(head, body)
    else {
      this.#isSending = true
      if ('open' in body) this.#stream(head, body)
      else {
        this.#writing = body.length
        this.#writeBoth(head, body, this.#onSent)
      }
    }
  }

  /** So few bytes count as sent at once. A callback would cost more than the copy. */
  #writeJoined(head: string, body: Buffer): void {
    if (this.#joined === null || this.#socket.writableLength > 0) this.#joined = Buffer.allocUnsafeSlow(JOINED_BYTES)
    this.#joined.write(head, 'latin1')
    this.#joined.set(body, head.length)
    this.#socket.write(this.#joined.subarray(0, head.length + body.length))
  }

  #writeBoth(head: string, body: Buffer, done: (error?: Error | null) => void): void {
    const isOneWrite = body.length <= TLS_COPIED_BYTES || !('encrypted' in this.#socket)
    if (isOneWrite) this.#socket.cork()
    this.#socket.write(head, 'latin1')
    this.#socket.write(body, done)
    if (isOneWrite) this.#socket.uncork()
  }

  /** Writes each chunk when the socket has taken the one before. `sendOrder` gives the connections of a thread their turns. */
  #stream(head: string, body: BodyStream): void {
    const chunks = body.open('encrypted' in this.#socket)
    let left = body.length
    let inBurst = 0
    const onWritten = (error?: Error | null): void => {
      chunks.release()
      if (left <= 0 || error != null) {
        this.#onSent(error)
        sendOrder.startNext()
        return
      }

      this.#receiver?.onSent?.(this.#writing)
      inBurst += this.#writing
      if (inBurst < BURST_BYTES) {
        writeNext()
        return
      }

      // Other lanes get their turn, and an early answer is read before the next write fails.
      inBurst = 0
      sendOrder.add(writeNext)
      sendOrder.startNext()
    }
    const writeNext = (): void => {
      if (this.#state === 'closed') return
      try {
        const isFirst = left === body.length
        const chunk = chunks.next()
        left -= chunk.length
        this.#writing = chunk.length
        if (isFirst) this.#writeBoth(head, chunk, onWritten)
        else this.#socket.write(chunk, onWritten)
      } catch (error) {
        this.#fail(error)
      }
    }
    sendOrder.add(writeNext)
  }

  readonly #onSent = (error?: Error | null): void => {
    // The socket reports the error too.
    if (error != null) return
    this.#receiver?.onSent?.(this.#writing)
    this.#isSending = false
    this.#quietMs = null
    if (this.#parser.isDone) this.#end(true)
  }

  #read(bytes: Buffer, length: number): true {
    if (this.#state === 'closed') return true
    this.#quietMs = null
    let used: number
    try {
      used = this.#parser.push(bytes, length, this)
    } catch (error) {
      this.#fail(error)
      return true
    }
    // Bytes that nobody has asked for must not become the next answer.
    if (used < length) this.#parser.keepsAlive = false
    // MinIO closes the connection after a failed condition, and doesn't say so.
    if (this.#status === 412) this.#parser.keepsAlive = false
    if (this.#parser.isDone) this.#end(true)
    return true
  }

  onHead(status: number, head: string): void {
    this.#status = status
    this.#receiver?.onHead(status, head)
  }

  onBody(bytes: Buffer, from: number, to: number): void {
    this.#receiver?.onBody(bytes, from, to)
  }

  /** The answer is complete. A refusal may come before the body is sent, but a success only counts after that. */
  #end(isOpen: boolean): void {
    if (this.#isSending && this.#status < 300) return
    const receiver = this.#receiver
    this.#receiver = null
    if (!isOpen || this.#isSending || this.#isLeaving || !this.#parser.keepsAlive || this.#idleMs <= 0) this.close()
    receiver?.onEnd()
  }

  /** The server has closed the connection. `isComplete`: that has left no answer unfinished. */
  #onClose(isComplete: boolean): void {
    if (isComplete) this.#end(false)
    if (this.#state === 'closed') return
    // The last write may be done although the socket hasn't said so yet.
    if (isComplete && this.#socket.writableLength > 0) this.#parser.keepsAlive = false
    else this.#fail(new HungUp('the connection was closed'))
  }

  #fail(error: unknown): void {
    const receiver = this.#receiver
    const isEarly = this.#isSending && this.#parser.isDone
    this.close()
    receiver?.onError(isEarly ? new UnsentBody(this.#status) : error)
  }
}
