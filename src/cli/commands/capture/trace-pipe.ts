/** Reads the output of strace from a named pipe. It looks on a timer, because waking up for each line would slow the program down. */

import { closeSync, constants, openSync, readSync } from 'node:fs'
import { orElse } from '../../../shared/io-errors.ts'
import { Stalls } from './stalls.ts'
import { type TracedCall, TraceLines } from './trace-lines.ts'

const READ_EVERY_MS = 2
/** A pipe holds 16 pages, of 4 KiB or more. If it gets full, strace and the program stand still. */
const FULL_BYTES = 14 * 4096
const PIPE_BYTES_MAX = 2 ** 20

/** Dispose of it when strace has ended: it then gives `onCall` the remaining calls. */
export class TracePipe implements Disposable {
  readonly #onCall: (call: TracedCall) => void
  readonly #stalls: Stalls
  readonly #descriptor: number
  readonly #timer: NodeJS.Timeout
  readonly #buffer = Buffer.alloc(PIPE_BYTES_MAX)
  readonly #lines = new TraceLines()
  /** The start of a line whose end hasn't come yet. */
  #rest = ''
  /** If the last read has found the pipe full: the time since the read before it. */
  #blockedUs = 0
  #readAt = performance.now()

  constructor(pipe: string, stracePid: number, onCall: (call: TracedCall) => void) {
    this.#onCall = onCall
    this.#stalls = new Stalls(stracePid)
    // Opening it for writing too doesn't wait for strace.
    this.#descriptor = openSync(pipe, constants.O_RDWR | constants.O_NONBLOCK)
    this.#timer = setInterval(() => this.#read(), READ_EVERY_MS)
  }

  #read(): void {
    // The call that a full pipe has held up only comes with the next read.
    const blockedUs = this.#blockedUs
    // An empty pipe gives EAGAIN.
    const bytes = orElse(() => readSync(this.#descriptor, this.#buffer), 0)
    const sinceUs = 1000 * (performance.now() - this.#readAt)
    this.#readAt = performance.now()

    const lines = (this.#rest + this.#buffer.toString('latin1', 0, bytes)).split('\n')
    this.#rest = lines.pop() ?? ''
    const calls = lines.flatMap((line) => this.#lines.read(line) ?? [])
    if (calls.length === 0) return

    this.#blockedUs = bytes >= FULL_BYTES ? sinceUs : 0
    for (const call of this.#stalls.addTo(calls, blockedUs)) this.#onCall(call)
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer)
    this.#read()
    closeSync(this.#descriptor)
  }
}
