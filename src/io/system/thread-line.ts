/**
 * The one way in which our threads call each other. Arguments and results are copied, as by `postMessage`.
 *
 * Libraries for this, such as birpc, only answer after an `await`. A `FileThread` blocks between its calls, so it would never get there.
 */

import { type MessagePort, Worker, type WorkerOptions } from 'node:worker_threads'
import {
  causeCodeOf,
  classOf,
  codeOf,
  type ErrorClass,
  IoError,
  type IoErrorCode,
  messageOf,
} from '../../shared/io-errors.ts'
import { newClockLink, tellTimeWhenAsked } from './thread-clock.ts'

/** The functions that one thread offers to the other, by name. */
export type Calls = Record<string, (...args: never[]) => unknown>

/** A call with the ID null gets no answer. Messages are arrays, because a `FileThread` needs two for each operation. */
export type Message =
  | readonly [kind: 'call', id: number | null, name: string, args: unknown[]]
  | readonly [kind: 'value', id: number, value: unknown]
  | readonly [kind: 'error', id: number, error: SentError]

/** A copied error would lose its class and its code. */
interface SentError {
  readonly isIoError: boolean
  readonly code: string
  readonly message: string
  readonly errorClass: ErrorClass
  readonly cause: { readonly code: string; readonly message: string } | null
}

/** One thread's end of its connection to another one, which offers `Theirs`. */
export class ThreadLine<Theirs extends Calls> {
  readonly #port: Pick<MessagePort, 'postMessage'>
  readonly #own: Calls
  /** The calls without an answer, by ID. */
  readonly #waiting = new Map<number, PromiseWithResolvers<unknown>>()
  #nextId = 0
  #closedBy: Error | null = null

  /** Sends through `port`, and offers the functions of `own`. Pass all messages of the other thread to `receive`. */
  constructor(port: Pick<MessagePort, 'postMessage'>, own: Calls) {
    this.#port = port
    this.#own = own
  }

  /** The number of calls without an answer. */
  get pending(): number {
    return this.#waiting.size
  }

  get isClosed(): boolean {
    return this.#closedBy !== null
  }

  /** Calls a function in the other thread, and returns its result. Rejects with its error, or with the one that has closed the line. */
  call<Name extends keyof Theirs & string>(
    name: Name,
    ...args: Parameters<Theirs[Name]>
  ): Promise<Awaited<ReturnType<Theirs[Name]>>> {
    if (this.#closedBy !== null) return Promise.reject(this.#closedBy)

    const id = this.#nextId++
    const answer = Promise.withResolvers<unknown>()
    this.#send(['call', id, name, args], args)
    this.#waiting.set(id, answer)
    return answer.promise as Promise<never>
  }

  /** Calls a function in the other thread without asking for an answer. A thread that blocks can do that too. */
  tell<Name extends keyof Theirs & string>(name: Name, ...args: Parameters<Theirs[Name]>): void {
    this.#send(['call', null, name, args], args)
  }

  receive(message: Message): void {
    if (message[0] === 'call') {
      const [, id, name, args] = message
      const run = (): unknown => this.#own[name]?.(...(args as never[]))
      if (id === null) run()
      else this.#answer(id, run)
      return
    }

    const [kind, id, content] = message
    const answer = this.#waiting.get(id)
    this.#waiting.delete(id)
    if (kind === 'value') answer?.resolve(content)
    else answer?.reject(unpackError(content))
  }

  /** Rejects all calls without an answer, and all later ones. Only the first reason counts. */
  close(reason: Error): void {
    this.#closedBy ??= reason
    for (const answer of this.#waiting.values()) answer.reject(reason)
    this.#waiting.clear()
  }

  /** Answers at once, unless the function returns a promise. */
  #answer(id: number, run: () => unknown): void {
    const succeed = (value: unknown): void => this.#send(['value', id, value], value)
    const fail = (error: unknown): void => this.#send(['error', id, packError(error)], null)
    try {
      const value = run()
      if (value instanceof Promise) value.then(succeed).catch(fail)
      else succeed(value)
    } catch (error) {
      fail(error)
    }
  }

  /** An ArrayBuffer in a list of arguments or results moves to the other thread without a copy. The sender can't use it any more. */
  #send(message: Message, content: unknown): void {
    const moved = Array.isArray(content) ? content.filter((one) => one instanceof ArrayBuffer) : []
    if (this.#closedBy === null) this.#port.postMessage(message, moved)
  }
}

/** Starts a thread for `line`, which must call `takeParentClock`. If it ends, that closes the line with IoError LANE_LOST. */
export function startThread(entry: URL, options: WorkerOptions, line: ThreadLine<Calls>): Worker {
  const clock = newClockLink()
  const worker = new Worker(entry, { ...options, workerData: { ...options.workerData, clock } })
  tellTimeWhenAsked(clock, worker)

  worker.on('message', (message: Message) => line.receive(message))
  worker.on('error', (cause) => line.close(new IoError('LANE_LOST', `A lane failed: ${messageOf(cause)}`, { cause })))
  worker.on('exit', () => line.close(new IoError('LANE_LOST', 'A lane ended unexpectedly')))
  return worker
}

function packError(error: unknown): SentError {
  const cause = error instanceof Error ? error.cause : undefined
  return {
    isIoError: error instanceof IoError,
    code: codeOf(error),
    message: messageOf(error),
    errorClass: classOf(error),
    cause: cause instanceof Error ? { code: causeCodeOf(cause), message: messageOf(cause) } : null,
  }
}

function unpackError({ isIoError, code, message, errorClass, cause }: SentError): Error {
  const options = cause === null ? {} : { cause: Object.assign(new Error(cause.message), cause) }
  if (isIoError) return new IoError(code as IoErrorCode, message, { ...options, errorClass })
  return Object.assign(new Error(message, options), { code, errorClass })
}
