/**
 * Reads the output of strace from a named pipe. Parsing takes the CPU from the program and strace, and their wait would look like a pause or
 * a slow call. So the text waits in memory while the program makes many calls.
 */

import { closeSync, constants, openSync, readSync } from 'node:fs'
import { orElse } from '../../../shared/io-errors.ts'
import { type TracedCall, TraceLines } from './trace-lines.ts'

/** If the pipe gets full, the program stands still. */
const READ_EVERY_MS = 2
/** A pipe holds 16 pages. */
const PIPE_BYTES_MAX = 2 ** 20
/** That is the text of about half a million calls. */
const WAITING_BYTES_MAX = 2 ** 27
/** One read in this many is followed by some parsing anyway, so that a killed capture leaves a log. */
const READS_BETWEEN_PARSES = 50

/** Dispose of it when strace has ended: it then gives `onCall` the remaining calls. */
export class TracePipe implements Disposable {
  readonly #onCall: (call: TracedCall) => void
  readonly #descriptor: number
  readonly #timer: NodeJS.Timeout
  readonly #buffer = Buffer.alloc(PIPE_BYTES_MAX)
  readonly #lines = new TraceLines()
  readonly #waiting: string[] = []
  #waitingBytes = 0
  #reads = 0
  /** The start of a line whose end hasn't been parsed. */
  #rest = ''

  constructor(pipe: string, onCall: (call: TracedCall) => void) {
    this.#onCall = onCall
    // Opening it for writing too doesn't wait for strace.
    this.#descriptor = openSync(pipe, constants.O_RDWR | constants.O_NONBLOCK)
    this.#timer = setInterval(() => this.#look(), READ_EVERY_MS)
  }

  #look(): void {
    const isQuiet = this.#read() === 0
    if (isQuiet || this.#reads++ % READS_BETWEEN_PARSES === 0) this.#parseOldest()
    while (this.#waitingBytes > WAITING_BYTES_MAX) this.#parseOldest()
  }

  /** Empties the pipe, and returns the number of its bytes. */
  #read(): number {
    // An empty pipe gives EAGAIN.
    const bytes = orElse(() => readSync(this.#descriptor, this.#buffer), 0)
    if (bytes > 0) this.#waiting.push(this.#buffer.toString('latin1', 0, bytes))
    this.#waitingBytes += bytes
    return bytes
  }

  #parseOldest(): void {
    const text = this.#waiting.shift() ?? ''
    this.#waitingBytes -= text.length

    const whole = (this.#rest + text).split('\n')
    this.#rest = whole.pop() ?? ''
    for (const line of whole) {
      const call = this.#lines.read(line)
      if (call !== null) this.#onCall(call)
    }
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer)
    this.#read()
    closeSync(this.#descriptor)
    while (this.#waiting.length > 0) this.#parseOldest()
  }
}
