/**
 * Server-sent events: a client receives the latest document of each kind at once, then each newer one. There is no queue:
 * slow browsers skip documents, and a browser that reads nothing for a while is disconnected.
 */

import type { IncomingMessage, ServerResponse } from 'node:http'
import { type Answer, plainTextAnswer } from './server.ts'

/** By kind, in sending order: the latest document, or null. Called at most once per tick, and only while a client is connected. */
export type Documents<K extends string> = Readonly<Record<K, () => object | null>>

const CLIENTS_MAX = 32
/** Comments keep the connection open through proxies. */
const HEARTBEAT_MS = 10_000
const STALLED_MS = 30_000
/** Browsers reconnect after this time. */
const RETRY_MS = 1000

interface Client<K extends string> {
  readonly response: ServerResponse
  /** Kinds whose latest document it doesn't have yet. */
  readonly stale: Set<K>
  writtenAt: number
  drainedAt: number
}

/** Streams the latest document of each kind to browsers, as server-sent events. A slow browser skips documents. */
export class EventHub<K extends string> {
  readonly #documents: Documents<K>
  readonly #onDefect: (error: unknown) => void
  readonly #tickMs: number
  readonly #clients = new Set<Client<K>>()
  #timer: NodeJS.Timeout | undefined

  /** `onDefect` is called if a document couldn't be made; it is skipped. */
  constructor(documents: Documents<K>, onDefect: (error: unknown) => void, tickMs: number) {
    this.#documents = documents
    this.#onDefect = onDefect
    this.#tickMs = tickMs
  }

  get #kinds(): K[] {
    return Object.keys(this.#documents) as K[]
  }

  get clients(): number {
    return this.#clients.size
  }

  /** Takes over the response; returns an answer if it can't. */
  connect(request: IncomingMessage, response: ServerResponse): Answer | null {
    if (this.#clients.size >= CLIENTS_MAX) {
      const message = 'Too many pages of this run are open. Close one.'
      return plainTextAnswer(503, message, { 'retry-after': '10' })
    }
    const headers = {
      'content-type': 'text/event-stream; charset=utf-8',
      'x-accel-buffering': 'no',
      connection: 'close',
    }
    response.writeHead(200, headers)
    if (request.method === 'HEAD') {
      response.end()
      return null
    }
    const now = performance.now()
    const client: Client<K> = { response, stale: new Set(this.#kinds), writtenAt: now, drainedAt: now }
    this.#clients.add(client)
    response.on('close', () => this.#leave(client))
    // Send small updates at once.
    request.socket.setNoDelay(true)
    // Before the first write: a client with unsent data gets nothing more until the next tick.
    this.#tick()
    response.write(`retry: ${RETRY_MS}\n\n`)
    this.#timer ??= setInterval(() => this.#tick(), this.#tickMs)
    return null
  }

  /** Marks these kinds as having a newer document, which the next tick sends. */
  changed(...kinds: K[]): void {
    for (const { stale } of this.#clients) for (const kind of kinds) stale.add(kind)
  }

  /** Sends the latest documents, then ends all streams. */
  close(): void {
    this.#tick()
    for (const client of [...this.#clients]) {
      client.response.end()
      this.#leave(client)
    }
  }

  #leave(client: Client<K>): void {
    this.#clients.delete(client)
    if (this.#clients.size > 0) return
    clearInterval(this.#timer)
    this.#timer = undefined
  }

  #tick(): void {
    const texts = new Map<K, string>()
    for (const client of [...this.#clients]) this.#send(client, texts)
  }

  #send(client: Client<K>, texts: Map<K, string>): void {
    const { response, stale } = client
    const now = performance.now()
    if (response.writableLength > 0) {
      if (now - client.drainedAt > STALLED_MS) response.destroy()
      return
    }
    client.drainedAt = now
    for (const kind of this.#kinds) {
      if (!stale.delete(kind)) continue
      const text = texts.getOrInsertComputed(kind, () => this.#text(kind))
      if (text === '') continue
      response.write(text)
      client.writtenAt = now
    }
    if (now - client.writtenAt < HEARTBEAT_MS) return
    response.write(': still here\n\n')
    client.writtenAt = now
  }

  /** Empty without a document. Never throws: it runs in a timer, where an exception would end the node. */
  #text(kind: K): string {
    try {
      const document = this.#documents[kind]()
      return document === null ? '' : `event: ${kind}\ndata: ${JSON.stringify(document)}\n\n`
    } catch (error) {
      this.#onDefect(error)
      return ''
    }
  }
}
