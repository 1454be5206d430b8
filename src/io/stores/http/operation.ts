/**
 * One HTTP request with its repetitions. Each attempt begins in `start`. Its connection then calls `onSent`, `onHead` and `onBody`, and at
 * last `onEnd` or `onError`. These two lead to one of `#repeat`, `#succeed` and `#fail`. The endpoint may `cut` it off at any time.
 */

import { StringDecoder } from 'node:string_decoder'
import { causeCodeOf, IoError } from '../../../shared/io-errors.ts'
import { PROGRESS_BYTES } from '../../../work/progress.ts'
import type { Call } from '../types.ts'
import { type AnswerHeaders, headersIn, MalformedAnswer } from './answer-parser.ts'
import { BAD_CERTIFICATE, type Trust } from './certificates.ts'
import type { Header } from './checksum.ts'
import { type BodyStream, type Connection, type Receiver, UnsentBody } from './connection.ts'
import type { Connections } from './connections.ts'
import {
  answerError,
  isBusy,
  isPassing,
  isUnconnected,
  MayBeMissing,
  NO_ANSWER,
  pauseAsked,
  refusesCredentials,
  transportError,
} from './faults.ts'
import type { Persistence } from './persistence.ts'
import type { Route } from './proxy.ts'
import { falseSuccess, type RequestKind } from './success.ts'
import { breaksOff, mayBeFault, parseFault } from './xml.ts'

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
  /** SHA-256 of the body in hex, if the signature must cover it. */
  readonly payloadHash?: string | undefined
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
  /** Gets a successful answer before its body. If it throws, the request fails, and `onData` gets nothing. */
  readonly onHead?: (answer: HttpResponse) => void
  /** Is called for each attempt that the storage may have carried out, although its answer was lost. */
  readonly onLostAnswer?: () => void
  /** For cleaning up: is sent even after everything else was cancelled. */
  readonly isLast?: boolean
  /** The storage may work on much data before it answers. Default: as its kind says. */
  readonly isLongCall?: boolean
  /** It only asks whether the storage is there. It is sent once, and is in no figure. */
  readonly isProbe?: boolean
  /** The whole operation must be finished by then, by `performance.now()`. */
  readonly deadline?: number
}

/** An answer. It has its body as `text`, unless that is an object's data. Headers are parsed at the first use. */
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
  /** Is replaced when the credentials change. */
  readonly authorizer: object
  /** How long a request without a deadline may make no progress. */
  readonly silenceMs: number
  /** Resolves when it has looked for newer credentials. */
  renew(): Promise<void>
  /** The storage has moved bytes. */
  onProgress(): void
  onAnswer(isThrottle: boolean): void
  /** Signs the request. Throws IoError BAD_WORK. */
  headFor(request: HttpRequest): string
  /** Removes credentials and the values of the plan's headers from a server's message. */
  redact(text: string, request: HttpRequest): string
  /** Takes tokens for a repetition from the budget, and returns their number. 0: there were too many repetitions lately. */
  payRepeat(isTimeout: boolean): number
  onRepeat(isThrottle: boolean): void
  onEnd(operation: Operation, isSuccess: boolean): void
}

/** The kernel takes the start of an upload within this time even if the storage is dead, so those bytes are no progress. */
const FILL_MS = 300
const BACKOFF_MS_MAX = 20_000
/** If a server asks for a longer pause (`Retry-After`), the request fails at once. */
const RETRY_AFTER_MS_MAX = 60_000
/** A request that can't be sent fails after this time, so that lanes don't busy-loop if the server is gone. */
const UNSENT_PAUSE_MS = 100
/** Longest text that is kept. A page of a listing has up to 1000 keys of up to 1024 bytes, encoded. */
const TEXT_BYTES_MAX = 8 * 1024 * 1024

const LONG_CALLS: ReadonlySet<RequestKind> = new Set([
  'completeUpload',
  'copy',
  'azureCopy',
  'googleCopy',
  'deleteMany',
  'batch',
])

/** Retries after transient errors, or with renewed credentials. It resolves with a checked response, or rejects with an IoError. */
export class Operation implements Receiver {
  readonly request: HttpRequest
  /** By `performance.now()`; infinite if there is none. */
  readonly deadline: number
  /** The tokens that the latest repetition has taken from the endpoint's budget; 0 if there was none. */
  repeatCost = 0
  /** Its index in its endpoint's list of operations under way. */
  position = 0
  /** Time since its last progress as `SilenceWatch` counts it, and the part of it up to the last answer to a probe. */
  quietMs = 0
  excusedMs = 0
  #bytesSinceProgress = 0
  /** Bytes of the current attempt that the socket has taken. */
  #sentBytes = 0
  /** Those that were still in the kernel at the last look. Null if the socket has taken more since. */
  #queuedBytes: number | null = null
  #sendsSince = 0
  /** The host's `authorizer` when the current attempt began. If it has another one now, the credentials are newer. */
  #signedWith: object | null = null
  #hasRenewed = false
  readonly #host: OperationHost
  /** If it throws, the operation fails. */
  readonly #resolve: (response: HttpResponse) => void
  readonly #reject: (error: unknown) => void
  #connection: Connection | null = null
  #attempt = 0
  /** When the current attempt began; 0 if it isn't timed. */
  #timedFrom = 0
  #isOver = false
  #timer: ReturnType<typeof setTimeout> | null = null
  /** Of the current attempt, once its head has arrived. */
  #answer: HttpResponse | null = null
  /** Decodes a body that is kept as text, piece by piece. Copies of the pieces would cost more than parsing a listing. */
  #decoder: StringDecoder | null = null
  /** What the request's `onHead` or `onData` has thrown. The operation fails with it when the answer is complete. */
  #callbackError: unknown = null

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
    if (this.#sentBytes > 0) request.call?.progress?.addBytes(-this.#sentBytes)
    this.#sentBytes = 0
    this.#queuedBytes = null
    this.#attempt++
    this.#answer = null
    this.#decoder = null
    this.#signedWith = this.#host.authorizer
    let head: string
    try {
      head = this.#host.headFor(request)
      this.#connection = this.#host.connections.take()
    } catch (error) {
      this.#failSoon(transportError(error))
      return
    }
    this.#timedFrom = request.isProbe === true ? 0 : this.#host.connections.startTime()
    this.#connection.send(head, request.body, request.method === 'HEAD', this)
  }

  /** Whether it waits for work that can't show progress. */
  get isLongCall(): boolean {
    const { kind, body, isLongCall = LONG_CALLS.has(kind) } = this.request
    const isSending = body !== undefined && 'open' in body && this.#sentBytes < body.length
    return isLongCall && !isSending
  }

  onSent(bytes: number): void {
    if (this.#sentBytes === 0) this.#sendsSince = performance.now()
    this.#sentBytes += bytes
    this.#queuedBytes = null
    this.request.call?.progress?.addBytes(bytes)
    this.#noteBytes(bytes)
  }

  /** Counts a change of the socket's send queue (`readSendQueues`) as progress: a full one only grows after the storage took bytes. */
  noteQueue(queues: ReadonlyMap<string, number>): void {
    const queued = queues.get(this.#connection?.ports ?? '')
    if (queued === undefined) return

    if (this.#queuedBytes !== null) this.#noteBytes(Math.abs(queued - this.#queuedBytes))
    this.#queuedBytes = queued
  }

  /** Reports progress for each PROGRESS_BYTES that were sent or received. */
  #noteBytes(bytes: number): void {
    this.#bytesSinceProgress += bytes
    if (this.#bytesSinceProgress < PROGRESS_BYTES) return

    this.#bytesSinceProgress %= PROGRESS_BYTES
    const isFilling = this.#answer === null && performance.now() - this.#sendsSince < FILL_MS
    if (isFilling) return

    this.quietMs = 0
    this.excusedMs = 0
    this.#host.onProgress()
    this.request.call?.progress?.note()
  }

  /** Ends the operation now, and closes its connection. */
  cut(error: IoError): void {
    if (this.#connection !== null) this.request.onLostAnswer?.()
    this.#fail(error)
    this.#release(false)
  }

  onHead(status: number, head: string): void {
    this.#answer = new HttpResponse(status, head)
    const { call, onHead } = this.request
    if (call !== undefined) call.firstByteAt = performance.now()
    if (onHead === undefined || status >= 300) return

    try {
      onHead(this.#answer)
    } catch (error) {
      this.#callbackError = error
    }
  }

  onBody(bytes: Buffer, from: number, to: number): void {
    const answer = this.#answer as HttpResponse
    answer.bytes += to - from
    if (answer.status < 300) {
      if (this.request.kind === 'get') this.request.call?.progress?.addBytes(to - from)
      this.#noteBytes(to - from)
    }

    if (answer.status >= 300 || this.request.kind !== 'get') {
      this.#decoder ??= new StringDecoder()
      if (answer.bytes <= TEXT_BYTES_MAX) answer.text += this.#decoder.write(bytes.subarray(from, to))
    } else if (this.request.onData !== undefined && this.#callbackError === null) {
      try {
        this.request.onData(bytes.subarray(from, to))
      } catch (error) {
        // Read the rest anyway, so the connection can be used again.
        this.#callbackError = error
      }
    }
  }

  onEnd(): void {
    this.#release(true)
    const answer = this.#answer as HttpResponse
    if (this.#decoder !== null) answer.text += this.#decoder.end()
    const { status, text } = answer
    // S3 may send a status of 200 before the work is done, and an error after it.
    const code = status >= 300 || mayBeFault(text) ? parseFault(text, answer.headers).code : ''
    const isRefused = status >= 300 || code !== ''
    const isThrottle = isRefused && isBusy(answer, code)
    if (this.request.isProbe !== true) this.#host.onAnswer(isThrottle)

    const wrong = (isRefused ? null : falseSuccess(this.request.kind, answer)) ?? this.#callbackError
    const isText = text !== ''
    if (isRefused && this.request.tolerates?.(status, code) !== true) this.#onRefusal(answer, code, isThrottle)
    else if (isText && answer.bytes > TEXT_BYTES_MAX) this.#fail(tooLongToRead(answer))
    else if (isText && status < 300 && breaksOff(text)) this.#onBrokenXml(answer)
    else if (wrong !== null) this.#fail(transportError(wrong))
    else this.#succeed(answer)
  }

  #onRefusal(answer: HttpResponse, code: string, isThrottle: boolean): void {
    const { status } = answer
    if (status === 500 && !isThrottle && this.request.call?.mayBeMissing === true) return this.#fail(new MayBeMissing())
    if (isPassing(answer, code) && this.#repeat(isThrottle ? 'throttle' : 'other', pauseAsked(answer))) return

    const error = answerError(answer, (words) => this.#host.redact(words, this.request))
    if (refusesCredentials(status, code) && !this.#hasRenewed) void this.#repeatIfRenewed(error)
    else this.#fail(error)
  }

  #onBrokenXml({ bytes }: HttpResponse): void {
    this.request.onLostAnswer?.()
    // As with a lost connection, only a POST is repeated.
    if (this.request.method === 'POST' && this.#repeat('other')) return
    this.#fail(new IoError('TRUNCATED', `the answer breaks off after ${bytes} bytes: its XML has no end`, NO_ANSWER))
  }

  #succeed(answer: HttpResponse): void {
    // A request with a deadline of its own is a part or a page, and so it is progress of the operation that it belongs to.
    if (this.request.deadline !== undefined) this.request.call?.progress?.note()
    this.#end(true)
    try {
      this.#resolve(answer)
    } catch (error) {
      this.#reject(error)
    }
  }

  onError(error: unknown): void {
    this.#release(false)
    if (!isUnconnected(error)) this.request.onLostAnswer?.()
    // A POST that was answered in part may have done its work, just like one whose answer was lost.
    if (this.#answer !== null && this.request.method !== 'POST' && !(error instanceof UnsentBody)) {
      const what = error instanceof MalformedAnswer ? `${error.message},` : 'the connection was closed'
      const errorClass = error instanceof MalformedAnswer ? 'other' : 'no_answer'
      this.#fail(new IoError('TRUNCATED', `${what} after ${this.#answer.bytes} bytes of the answer`, { errorClass }))
      return
    }
    const reason = transportError(error, this.#host.rules)
    // Another attempt would get the same certificate.
    if (causeCodeOf(reason) !== BAD_CERTIFICATE && this.#repeat(reason.code === 'TIMED_OUT' ? 'timeout' : 'other'))
      return
    if (isUnconnected(error)) this.#failSoon(reason)
    else this.#fail(reason)
  }

  /** Sends the request once more if there are newer credentials. A refused request has changed nothing, so that is always safe. */
  async #repeatIfRenewed(error: IoError): Promise<void> {
    const host = this.#host
    this.#hasRenewed = true
    if (host.authorizer === this.#signedWith) await host.renew()
    if (this.#isOver) return

    if (host.authorizer === this.#signedWith) this.#fail(error)
    else {
      host.onRepeat(false)
      this.start()
    }
  }

  #failSoon(error: IoError): void {
    this.#timer = setTimeout(() => this.#fail(error), UNSENT_PAUSE_MS)
  }

  /** Gives the connection back. `isClean`: the answer is complete, so it can be used again. */
  #release(isClean: boolean): void {
    const connection = this.#connection
    this.#connection = null
    if (connection === null) return
    if (this.#timedFrom > 0) {
      const { status = 0, bytes = 0 } = this.#answer ?? {}
      const { kind, body } = this.request
      this.#host.connections.noteEnd(
        connection,
        kind,
        this.#timedFrom,
        bytes + (body?.length ?? 0),
        isClean && status < 500,
      )
    }
    this.#host.connections.giveBack(connection, isClean)
  }

  /** True if there will be another attempt, after `pauseMs` at the earliest. */
  #repeat(reason: 'throttle' | 'timeout' | 'other', pauseMs = 0): boolean {
    const { attempts, backoffMs, throttledBackoffMs } = this.#host.rules
    const isThrottle = reason === 'throttle'
    // The persistence repeats these by its own rules.
    if (isThrottle && this.#host.persistence !== undefined) return false
    if (this.#attempt >= attempts || pauseMs > RETRY_AFTER_MS_MAX || this.request.isProbe === true) return false

    const base = isThrottle ? throttledBackoffMs : backoffMs
    const wait = Math.max(pauseMs, Math.random() * Math.min(BACKOFF_MS_MAX, base * 2 ** (this.#attempt - 1)))
    if (wait >= this.#leftMs) return false
    const cost = this.#host.payRepeat(reason === 'timeout')
    if (cost === 0) return false

    this.repeatCost = cost
    const { call } = this.request
    if (call?.retries !== undefined) call.retries++
    this.#host.onRepeat(isThrottle)
    this.#timer = setTimeout(() => this.start(), wait)
    return true
  }

  /** The time until the deadline, or without one, until the operation is given up for its silence. */
  get #leftMs(): number {
    if (this.deadline !== Number.POSITIVE_INFINITY) return this.deadline - performance.now()

    return this.#host.silenceMs - this.quietMs + this.excusedMs
  }

  #fail(error: IoError): void {
    if (this.#isOver) return
    if (this.#answer === null && ['CONNECTION_LOST', 'TIMED_OUT'].includes(error.code))
      error.message += this.#host.connections.lookUpNote + this.#host.route.note
    this.#end(false)
    this.#reject(error)
  }

  #end(isSuccess: boolean): void {
    this.#isOver = true
    if (this.#timer !== null) clearTimeout(this.#timer)
    this.#host.onEnd(this, isSuccess)
  }
}

function tooLongToRead({ bytes }: HttpResponse): IoError {
  const limit = `the limit is ${TEXT_BYTES_MAX / 2 ** 20} MiB. Check that the server sends its listings in pages`
  return new IoError('TRUNCATED', `the answer is too long to be read: it has ${bytes} bytes, and ${limit}`, NO_ANSWER)
}
