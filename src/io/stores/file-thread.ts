/**
 * A thread that makes blocking calls on files, one after another. Such calls may hang for minutes, so they can't share the runtime's few
 * threads. `FileThread` is the caller's side; the rest runs in the thread.
 */

import { closeSync, constants, openSync } from 'node:fs'
import { parentPort, Worker } from 'node:worker_threads'
import { classOf, codeOf, type ErrorClass, IoError, messageOf } from '../../shared/io-errors.ts'
import { whileMoving } from '../system/answering.ts'
import { newClockLink, takeParentClock, tellTimeWhenAsked } from '../system/thread-clock.ts'
import { entriesOf } from './entries.ts'
import type { Folders, HeldFolder } from './folders.ts'

type Calls = Record<string, (...args: never[]) => unknown>

/** In place of an answer: the call is still making progress. */
const MOVED = 'moved'
const TELL_MS = 100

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
  #moves = 0
  #lost: IoError | null = null

  /** Runs the `file-worker` beside the module with the URL `beside`, with `workerData.settings`. In a package it is JavaScript, see scripts/dist.js. */
  constructor(beside: string, settings: unknown) {
    const entry = new URL(beside.endsWith('.ts') ? './file-worker.ts' : './file-worker.js', beside)
    const clock = newClockLink()
    this.#worker = new Worker(entry, { workerData: { settings, clock }, name: 'files' })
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
    this.#worker.postMessage(message, movedIn(message?.[1]))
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
  parentPort?.on('message', (asked: [string, never[]] | null) => {
    try {
      const value = asked && calls[asked[0]]?.(...asked[1])
      parentPort?.postMessage({ value }, movedIn(value))
    } catch (error) {
      const message = messageOf(error).replace(/\/proc\/self\/fd\/\d+\//g, () => String(asked?.[1][0]))
      parentPort?.postMessage({ error: { code: codeOf(error), errorClass: classOf(error), message } })
    }
  })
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
