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
  type Worker,
  workerData,
} from 'node:worker_threads'
import { classOf, codeOf, IoError, messageOf } from '../../shared/io-errors.ts'
import { whileMoving } from '../system/answering.ts'
import { takeParentClock } from '../system/thread-clock.ts'
import { type Calls, startThread, ThreadLine } from '../system/thread-line.ts'
import { entriesOf } from './entries.ts'
import type { Folders, HeldFolder } from './folders.ts'

const REPORT_EVERY_MS = 100
/** So far below zero that the calls under way can't change the sign. */
const CLOSED = -(2 ** 30)

/** Starts the thread, and gives a promise for each call. A call that hangs blocks only that thread. */
export class FileThread<Own extends Calls> {
  readonly #worker: Worker
  readonly #line: ThreadLine<Own>
  /** Shared memory: the number of calls that the thread hasn't begun. It sleeps while that is 0, and ends once it is negative. */
  readonly #bell = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT))
  /** Calls have a port of their own, because Deno can't read from the parent's port without the event loop. */
  readonly #channel = new MessageChannel()
  #progressReports = 0

  /** Runs the `file-worker` beside the module with the URL `beside`, with `workerData.settings`. In a package it is JavaScript, see scripts/dist.js. */
  constructor(beside: string, settings: unknown) {
    const entry = new URL(beside.endsWith('.ts') ? './file-worker.ts' : './file-worker.js', beside)
    const { port1, port2: port } = this.#channel
    const options = { workerData: { settings, port, bell: this.#bell }, transferList: [port], name: 'files' }
    this.#line = new ThreadLine(port1, { onProgress: () => this.#progressReports++ })
    this.#worker = startThread(entry, options, this.#line)
  }

  /** Calls without an answer so far. */
  get pending(): number {
    return this.#line.pending
  }

  /** Resolves when the thread takes calls. */
  async started(): Promise<void> {
    await (this as FileThread<Calls>).call('ping')
  }

  readonly call: ThreadLine<Own>['call'] = (name, ...args) => {
    const answer = this.#line.call(name, ...args)
    Atomics.add(this.#bell, 0, 1)
    Atomics.notify(this.#bell, 0)
    return answer
  }

  /** Makes a call that may take any time, as long as it uses `tellProgress`. Throws IoError NOT_REACHABLE after `ms` without progress. */
  callWhileMoving<Name extends keyof Own & string>(ms: number, name: Name, ...args: Parameters<Own[Name]>) {
    return whileMoving(String(args[0]), ms, () => this.#progressReports, this.call(name, ...args))
  }

  /** Abandons the calls that hang. The thread ends after `last`, if that is given. */
  close(last?: Promise<unknown>): void {
    const end = (): void => {
      this.#line.close(new IoError('TIMED_OUT', 'the storage did not answer before the stage ended'))
      // Deno doesn't end a thread that sleeps.
      Atomics.store(this.#bell, 0, CLOSED)
      Atomics.notify(this.#bell, 0)
      this.#channel.port1.close()
      void this.#worker.terminate().catch(() => {})
    }
    this.#worker.unref()
    if (last === undefined) end()
    else last.then(end, end)
  }
}

/** This thread's end of the line, once it serves a `FileThread`. */
let caller: ThreadLine<{ onProgress(): void }> | undefined
let reportedAt = 0

/** Tells the caller of this `FileThread`, at most every 100 ms, that a long call is still making progress. Call it after each step. */
export function tellProgress(): void {
  if (performance.now() - reportedAt < REPORT_EVERY_MS) return

  reportedAt = performance.now()
  caller?.tell('onProgress')
}

/** Makes this worker thread offer `calls` to its `FileThread`. A call's first argument must be its folder. */
export function serve(calls: Calls): void {
  takeParentClock()
  const { port, bell }: { readonly port: MessagePort; readonly bell: Int32Array } = workerData
  const offered = Object.entries(calls).map(([name, call]) => [name, withFolderInErrors(call)])
  caller = new ThreadLine(parentPort as MessagePort, { ping: () => {}, ...Object.fromEntries(offered) })

  // A turn of the event loop for each call would cost as much as a small read.
  for (;;) {
    while (Atomics.load(bell, 0) === 0) Atomics.wait(bell, 0, 0)
    if (Atomics.sub(bell, 0, 1) < 0) return

    const received = receiveMessageOnPort(port)
    if (received !== undefined) caller.receive(received.message)
  }
}

/** Makes a call throw plain errors that name its folder in place of /proc/self/fd/N/. */
function withFolderInErrors(call: Calls[string]): Calls[string] {
  return (...args) => {
    try {
      return call(...args)
    } catch (error) {
      const message = messageOf(error).replace(/\/proc\/self\/fd\/\d+\//g, () => String(args[0]))
      throw Object.assign(new Error(message), { code: codeOf(error), errorClass: classOf(error) })
    }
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
