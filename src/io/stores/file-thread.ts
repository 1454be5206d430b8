/**
 * A thread that makes blocking calls on files, one after another. Such calls may hang for minutes, so they can't share the runtime's few
 * threads. `FileThread` is the caller's side; the rest runs in the thread.
 */

import { closeSync, constants, openSync } from 'node:fs'
import {
  MessageChannel,
  type MessagePort,
  parentPort,
  receiveMessageOnPort,
  Worker,
  workerData,
} from 'node:worker_threads'
import { classOf, codeOf, type ErrorClass, IoError, messageOf } from '../../shared/io-errors.ts'
import { whileMoving } from '../system/answering.ts'
import { newClockLink, takeParentClock, tellTimeWhenAsked } from '../system/thread-clock.ts'
import { entriesOf } from './entries.ts'
import type { Folders, HeldFolder } from './folders.ts'

type Calls = Record<string, (...args: never[]) => unknown>

/** In place of an answer: the call is still making progress. */
const MOVED = 'moved'
const TELL_MS = 100
/** So far below zero that the calls under way can't change the sign. */
const CLOSED = -(2 ** 30)

interface Answer {
  readonly value?: unknown
  readonly error?: { readonly code: string; readonly errorClass: ErrorClass; readonly message: string }
}

/** An ArrayBuffer in a list of arguments or results moves to the other thread without a copy. The sender can't use it any more. */
function movedIn(list: unknown): ArrayBuffer[] {
  return Array.isArray(list) ? list.filter((one) => one instanceof ArrayBuffer) : []
}

/**
 * Starts a worker thread that makes blocking calls on files, one after another, and gives a promise for each call. A call that hangs blocks
 * only that thread.
 */
export class FileThread<Own extends Calls> {
  readonly #worker: Worker
  /** Oldest first, which is the order of the answers. */
  readonly #waiting: PromiseWithResolvers<Answer>[] = []
  /** Shared memory, on which the thread sleeps: the calls that it hasn't begun, or CLOSED. */
  readonly #bell = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT))
  /** Calls have a port of their own, because Deno can't read from the parent's port without the event loop. */
  readonly #calls = new MessageChannel()
  #moves = 0
  #lost: IoError | null = null

  /** Runs the `file-worker` beside the module with the URL `beside`, with `workerData.settings`. In a package it is JavaScript, see scripts/dist.js. */
  constructor(beside: string, settings: unknown) {
    const entry = new URL(beside.endsWith('.ts') ? './file-worker.ts' : './file-worker.js', beside)
    const clock = newClockLink()
    const port = this.#calls.port2
    this.#worker = new Worker(entry, {
      workerData: { settings, clock, port, bell: this.#bell },
      transferList: [port],
      name: 'files',
    })
    tellTimeWhenAsked(clock, this.#worker)
    this.#worker.on('message', (answer: Answer | typeof MOVED) => {
      if (answer === MOVED) this.#moves++
      else this.#waiting.shift()?.resolve(answer)
    })
    this.#worker.on('error', (error) => this.#lose(new IoError('LANE_LOST', `A lane failed: ${error}`)))
  }

  /** Calls without an answer so far. */
  get pending(): number {
    return this.#waiting.length
  }

  /** Resolves when the thread takes calls. */
  async started(): Promise<void> {
    await this.#ask(null)
  }

  call<Name extends keyof Own>(name: Name, ...args: Parameters<Own[Name]>): Promise<ReturnType<Own[Name]>> {
    return this.#ask([name, args]) as Promise<ReturnType<Own[Name]>>
  }

  /** Makes a call that may take any time, as long as it uses `tellProgress`. Throws IoError NOT_REACHABLE after `ms` without progress. */
  callWhileMoving<Name extends keyof Own>(
    ms: number,
    name: Name,
    ...args: Parameters<Own[Name]>
  ): Promise<ReturnType<Own[Name]>> {
    return whileMoving(String(args[0]), ms, () => this.#moves, this.call(name, ...args))
  }

  async #ask(message: readonly [name: keyof Own, args: unknown] | null): Promise<unknown> {
    if (this.#lost !== null) throw this.#lost
    const answer = Promise.withResolvers<Answer>()
    this.#waiting.push(answer)
    this.#calls.port1.postMessage(message, movedIn(message?.[1]))
    Atomics.add(this.#bell, 0, 1)
    Atomics.notify(this.#bell, 0)
    const { value, error } = await answer.promise
    if (error !== undefined) throw Object.assign(new Error(error.message), error)
    return value
  }

  #lose(error: IoError): void {
    this.#lost ??= error
    for (const answer of this.#waiting.splice(0)) answer.reject(error)
  }

  /** Abandons the calls that hang. The thread ends after `last`, if that is given. */
  close(last?: Promise<unknown>): void {
    const end = (): void => {
      this.#lose(new IoError('TIMED_OUT', 'the storage did not answer before the stage ended'))
      // Deno doesn't end a thread that sleeps.
      Atomics.store(this.#bell, 0, CLOSED)
      Atomics.notify(this.#bell, 0)
      this.#calls.port1.close()
      void this.#worker.terminate().catch(() => {})
    }
    this.#worker.unref()
    if (last === undefined) end()
    else last.then(end, end)
  }
}

let toldAt = 0

/** Tells the caller of this `FileThread`, at most every 100 ms, that a long call is still making progress. Call it after each step. */
export function tellProgress(): void {
  if (performance.now() - toldAt < TELL_MS) return

  toldAt = performance.now()
  parentPort?.postMessage(MOVED)
}

/**
 * Makes this worker thread serve its `FileThread`: for each message, it runs the named function of `calls` and posts the result or the
 * error. A call's first argument must be its folder, which replaces /proc/self/fd/N/ in error messages.
 */
export function serve(calls: Calls): void {
  takeParentClock()
  const { port, bell }: { readonly port: MessagePort; readonly bell: Int32Array } = workerData

  // A turn of the event loop for each call would cost as much as a small read.
  for (;;) {
    while (Atomics.load(bell, 0) === 0) Atomics.wait(bell, 0, 0)
    if (Atomics.sub(bell, 0, 1) < 0) return

    const answer = answerTo(receiveMessageOnPort(port)?.message, calls)
    parentPort?.postMessage(answer, movedIn(answer.value))
  }
}

function answerTo(asked: [name: string, args: never[]] | null, calls: Calls): Answer {
  try {
    return { value: asked && calls[asked[0]]?.(...asked[1]) }
  } catch (error) {
    const message = messageOf(error).replace(/\/proc\/self\/fd\/\d+\//g, () => String(asked?.[1][0]))
    return { error: { code: codeOf(error), errorClass: classOf(error), message } }
  }
}

/**
 * Opens a folder, runs `action` in it, and closes it again, because the file system may be unmounted and mounted again. `folder`: absolute,
 * with a slash at its end. Throws IoError NOT_REACHABLE if it is missing, unless `creates` is true.
 */
export function inFolder<T>(folders: Folders, folder: string, action: (held: HeldFolder) => T, creates = false): T {
  let held: HeldFolder
  try {
    held = folders.hold(folder, creates)
  } catch (error) {
    if (codeOf(error) !== 'ENOENT') throw error
    // An empty mount point looks like this. It says nothing about the objects, and nothing may be written there.
    throw new IoError('NOT_REACHABLE', `the folder ${folder} is missing: is its file system mounted?`)
  }
  // A call inside `action` may forget the folder.
  held.users++
  try {
    return action(held)
  } finally {
    folders.forget(folder)
    folders.leave(held)
  }
}

/** Opens a file, and returns its descriptor. It follows no link, and doesn't wait for the other end of a pipe. */
export function openFile(file: string, flags: number): number {
  return openSync(file, flags | constants.O_NOFOLLOW | constants.O_NONBLOCK, 0o666)
}

/** Opens a file as `openFile` does, runs `action` with its descriptor, and closes it. */
export function withFile<T>(file: string, flags: number, action: (fd: number) => T): T {
  const fd = openFile(file, flags)
  try {
    return action(fd)
  } finally {
    closeSync(fd)
  }
}

/** Returns the names in a folder, and calls `tellProgress` for each, so that a long listing doesn't look like a hang. */
export function namesIn(folder: { readonly prefix: string }): string[] {
  return Array.from(entriesOf(folder), ({ name }) => {
    tellProgress()
    return name
  })
}
