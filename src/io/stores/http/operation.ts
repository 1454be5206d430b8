/** One request with its repetitions. It gets the answers from its connection. */

import { causeCodeOf, IoError } from '../../shared/errors.ts'
import type { Call } from '../types.ts'
import { type AnswerHeaders, headersIn, MalformedAnswer } from './answer-parser.ts'
import type { Persistence } from './bulk/persistence.ts'
import { BAD_CERTIFICATE, type Trust } from './certificates.ts'
import type { Header } from './checksum.ts'
import { type BodyStream, type Connection, type Receiver, UnsentBody } from './connection.ts'
import type { Connections } from './connections.ts'
import { answerError, isPassing, isThrottle, isUnconnected, NO_ANSWER, pauseAsked, transportError } from './faults.ts'
import type { Route } from './proxy.ts'
import { falseSuccess, type RequestKind } from './success.ts'
import { breaksOff, parseFault } from './xml.ts'

export interface HttpRequest {
  /** Says what a successful answer must contain. Its body is kept as text, except for a `get`. */
  readonly kind: RequestKind
  readonly method: 'GET' | 'PUT' | 'HEAD' | 'DELETE' | 'POST'
  /** Encoded, with a slash at its start. */
  readonly path: string
  /** Encoded, keys sorted, each with an equals sign; '' for none. */
  readonly query: string
  /** Value of the `range` header. */
  readonly range?: string | undefined
  readonly body?: Buffer | BodyStream
  /** One more header, such as the checksum of the body. */
  readonly extra?: Header | null
  readonly headers?: readonly Header[]
  /** It describes a new object. */
  readonly creates?: boolean
  readonly isInBatch?: boolean
  /** The operation that it belongs to. */
  readonly call?: Call | undefined
  /** Answers from 300 up that count as a success. */
  readonly tolerates?: (status: number, code: string) => boolean
  /** Gets the body of a successful `get` piece by piece, in memory that the next read overwrites. By default its bytes are only counted. */
  readonly onData?: ((data: Buffer) => void) | undefined
  /** For cleaning up: is sent even after everything else was cancelled. */
  readonly isLast?: boolean
  /** The whole operation must be finished by then, by `performance.now()`. */
  readonly deadline?: number
}

export class HttpResponse {
  readonly status: number
  /** Size of the body. */
  bytes = 0
  text = ''
  readonly head: string
  #headers: AnswerHeaders | null = null

  constructor(status: number, head: string) {
    this.status = status
    this.head = head
  }

  get headers(): AnswerHeaders {
    this.#headers ??= headersIn(this.head)
    return this.#headers
  }
}

/** The object's size in an answer to HEAD; -1 if the server doesn't tell it. */
export function sizeIn({ headers }: HttpResponse): number {
  const length = Number(headers['content-length'] ?? -1)
  return Number.isSafeInteger(length) ? length : -1
}

export interface RepeatRules {
  /** How often a request is sent at most, including the first time. */
  readonly attempts: number
  /** Longest pause after the first attempt, ms. It doubles with each attempt; the actual pause is a random part of it. */
  readonly backoffMs: number
  readonly throttledBackoffMs: number
}

/** What an operation needs from its endpoint. */
export interface OperationHost {
  readonly rules: RepeatRules & Trust
  readonly connections: Connections
  readonly route: Route
  /** If set, it repeats the requests that are told "busy". */
  readonly persistence?: Persistence | undefined
  /** Signs the request. Throws IoError BAD_WORK. */
  headFor(request: HttpRequest): string
  /** Removes credentials from a server's message. */
  redact(text: string): string
  /** Returns what a repetition costs; 0 if there were too many lately. */
  payRepeat(isTimeout: boolean): number
  onRepeat(isThrottle: boolean): void
  onEnd(operation: Operation, isSuccess: boolean): void
}

const BACKOFF_MS_MAX = 20_000
/** If a server asks for a longer pause (`Retry-After`), the request fails at once. */
const RETRY_AFTER_MS_MAX = 60_000
/** A request that can't be sent fails after this time, so that lanes don't busy-loop if the server is gone. */
const UNSENT_PAUSE_MS = 100
/** Longest text that is kept. A page of a listing has up to 1000 keys of up to 1024 bytes, encoded. */
const TEXT_BYTES_MAX = 8 * 1024 * 1024

export class Operation implements Receiver {
  readonly request: HttpRequest
  /** By `performance.now()`; infinite if there is none. */
  readonly deadline: number
  /** What the latest repetition has cost; 0 if there was none. */
  repeatCost = 0
  /** Among the operations that its endpoint has under way. */
  position = 0
  readonly #host: OperationHost
  /** If it throws, the operation fails. */
  readonly #resolve: (response: HttpResponse) => void
  readonly #reject: (error: unknown) => void
  #connection: Connection | null = null
  #attempt = 0
  /** When the current attempt began; 0 if it isn't timed. */
  #since = 0
  #isOver = false
  #timer: ReturnType<typeof setTimeout> | null = null
  /** Of the current attempt, once its head has arrived. */
  #answer: HttpResponse | null = null
  #text: Buffer[] | null = null
  #wrong: unknown = null

  constructor(
    request: HttpRequest,
    deadline: number,
    host: OperationHost,
    resolve: (response: HttpResponse) => void,
    reject: (error: unknown) => void,
  ) {
    this.request = request
    this.deadline = deadline
    this.#host = host
    this.#resolve = resolve
    this.#reject = reject
  }

  start(): void {
    const { request } = this
    this.#attempt++
    this.#answer = null
    this.#text = null
    let head: string
    try {
      head = this.#host.headFor(request)
      this.#connection = this.#host.connections.take()
    } catch (error) {
      this.#failSoon(transportError(error))
      return
    }
    this.#since = this.#host.connections.startTime()
    this.#connection.send(head, request.body, request.method === 'HEAD', this)
  }

  /** Ends the operation now, and closes its connection. */
  cut(error: IoError): void {
    this.#fail(error)
    this.#release(false)
  }

  onHead(status: number, head: string): void {
    this.#answer = new HttpResponse(status, head)
    const { call } = this.request
    if (call !== undefined) call.firstByteAt = performance.now()
  }

  onBody(bytes: Buffer, from: number, to: number): void {
    const answer = this.#answer as HttpResponse
    answer.bytes += to - from
    if (answer.status >= 300 || this.request.kind !== 'get') {
      this.#text ??= []
      if (answer.bytes <= TEXT_BYTES_MAX) this.#text.push(Buffer.from(bytes.subarray(from, to)))
    } else if (this.request.onData !== undefined && this.#wrong === null) {
      try {
        this.request.onData(bytes.subarray(from, to))
      } catch (error) {
        // Read the rest anyway, so the connection can be used again.
        this.#wrong = error
      }
    }
  }

  onEnd(): void {
    this.#release(true)
    const answer = this.#answer as HttpResponse
    if (this.#text !== null) answer.text = Buffer.concat(this.#text).toString('utf8')
    const { status, text } = answer
    // S3 may send a status of 200 before the work is done, and an error after it.
    const code =
      status >= 300 || (text.includes('<Error>') && text.trimStart().startsWith('<'))
        ? parseFault(text, answer.headers).code
        : ''
    const wrong = (status < 300 && code === '' ? falseSuccess(this.request.kind, answer) : null) ?? this.#wrong
    if ((status >= 300 || code !== '') && this.request.tolerates?.(status, code) !== true) {
      if (isPassing(status, code) && this.#repeat(isThrottle(status, code), false, pauseAsked(answer))) return
      this.#fail(answerError(answer, (words) => this.#host.redact(words)))
    } else if (text !== '' && status < 300 && breaksOff(text)) {
      // As with a lost connection, only a POST is repeated.
      if (this.request.method === 'POST' && this.#repeat(false, false, 0)) return
      this.#fail(
        new IoError('TRUNCATED', `the answer breaks off after ${answer.bytes} bytes: its XML has no end`, NO_ANSWER),
      )
    } else if (wrong !== null) {
      this.#fail(transportError(wrong))
    } else {
      this.#end(true)
      try {
        this.#resolve(answer)
      } catch (error) {
        this.#reject(error)
      }
    }
  }

  onError(error: unknown): void {
    this.#release(false)
    // A POST that was answered in part may have done its work, just like one whose answer was lost.
    if (this.#answer !== null && this.request.method !== 'POST' && !(error instanceof UnsentBody)) {
      const what = error instanceof MalformedAnswer ? `${error.message},` : 'the connection was closed'
      const errorClass = error instanceof MalformedAnswer ? 'other' : 'no_answer'
      this.#fail(new IoError('TRUNCATED', `${what} after ${this.#answer.bytes} bytes of the answer`, { errorClass }))
      return
    }
    const reason = transportError(error, this.#host.rules)
    // Another attempt would get the same certificate.
    if (causeCodeOf(reason) !== BAD_CERTIFICATE && this.#repeat(false, reason.code === 'TIMED_OUT', 0)) return
    if (isUnconnected(error)) this.#failSoon(reason)
    else this.#fail(reason)
  }

  #failSoon(error: IoError): void {
    this.#timer = setTimeout(() => this.#fail(error), UNSENT_PAUSE_MS)
  }

  #release(isClean: boolean): void {
    const connection = this.#connection
    this.#connection = null
    if (connection === null) return
    if (this.#since > 0) {
      const { status = 0, bytes = 0 } = this.#answer ?? {}
      const { kind, body } = this.request
      this.#host.connections.noteEnd(
        connection,
        kind,
        this.#since,
        bytes + (body?.length ?? 0),
        isClean && status < 500,
      )
    }
    this.#host.connections.giveBack(connection, isClean)
  }

  /** True if there will be another attempt, after `pauseMs` at the earliest. */
  #repeat(isThrottle: boolean, isTimeout: boolean, pauseMs: number): boolean {
    const { attempts, backoffMs, throttledBackoffMs } = this.#host.rules
    if (isThrottle && this.#host.persistence !== undefined) return false
    if (this.#attempt >= attempts || pauseMs > RETRY_AFTER_MS_MAX) return false
    const base = isThrottle ? throttledBackoffMs : backoffMs
    const wait = Math.max(pauseMs, Math.random() * Math.min(BACKOFF_MS_MAX, base * 2 ** (this.#attempt - 1)))
    if (performance.now() + wait >= this.deadline) return false
    const cost = this.#host.payRepeat(isTimeout)
    if (cost === 0) return false
    this.repeatCost = cost
    this.#host.onRepeat(isThrottle)
    this.#timer = setTimeout(() => this.start(), wait)
    return true
  }

  #fail(error: IoError): void {
    if (this.#isOver) return
    if (this.#answer === null && ['CONNECTION_LOST', 'TIMED_OUT'].includes(error.code))
      error.message += this.#host.route.note
    this.#end(false)
    this.#reject(error)
  }

  #end(isSuccess: boolean): void {
    this.#isOver = true
    if (this.#timer !== null) clearTimeout(this.#timer)
    this.#host.onEnd(this, isSuccess)
  }
}
