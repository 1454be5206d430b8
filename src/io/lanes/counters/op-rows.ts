/** Writes the rows of the operation log on a lane's thread, and sends them to the main thread in chunks. */

import { codeOf, describeReason } from '../../../shared/io-errors.ts'
import { kindOf } from '../../../shared/schemes.ts'
import { listsNames, logNameOf, movesData, OPS } from '../../../work/operations.ts'
import type { OpName } from '../../../work/types.ts'
import type { ObjectRef, Store } from '../../stores/types.ts'
import type { Job, Timing } from '../jobs.ts'

/** The columns of s3dlio and warp, then two of our own. Readers find columns by name. */
export const OP_COLUMNS = [
  ...['idx', 'thread', 'op', 'client_id', 'n_objects', 'bytes', 'endpoint', 'file', 'error'],
  ...['start', 'first_byte', 'end', 'duration_ns', 'stage', 'is_warmup'],
] as const

/** About 2,000 operations: smaller chunks would make lanes wait for the file more often. */
const CHUNK_CHARS = 256 * 1024
/** If this many chunks of a thread wait to be written, its lanes pause between operations. */
const PENDING_MAX = 4
const ERROR_CHARS_MAX = 200

const LOG_NAMES: ReadonlyMap<OpName, string> = new Map(OPS.map((op) => [op, logNameOf(op)]))

export interface DoneOp {
  readonly lane: number
  readonly op: OpName
  readonly store: Store
  readonly ref: ObjectRef
  /** Start and end by the thread's clock, ms. The difference is the latency. */
  readonly from: number
  readonly to: number
  /** 0 if there was no answer to a request. */
  readonly firstByteAt: number
  /** The answer of the store: bytes, a size or a count. */
  readonly answer: number
  /** Undefined if it succeeded. */
  readonly error: unknown
  readonly warm: boolean
}

/** Formats a thread's operations as tab-separated rows of the operation log, and passes them to `send` in chunks. */
export class OpRows {
  readonly #agent: string
  readonly #stage: string
  readonly #timing: Timing
  readonly #counter: BigInt64Array
  readonly #pending: Int32Array
  readonly #send: (text: string) => void
  #text = ''
  /** The second of the last row, and its text without the fraction. */
  #second = Number.NaN
  #secondText = ''

  constructor(job: Job, link: NonNullable<Job['opLog']>, timing: Timing, send: (text: string) => void) {
    this.#agent = cell(job.context.agent)
    this.#stage = cell(job.context.stage)
    this.#timing = timing
    this.#counter = new BigInt64Array(link.counter)
    this.#pending = new Int32Array(link.pending)
    this.#send = send
  }

  /** Adds an operation that has been measured. */
  add({ lane, op, store, ref, from, to, firstByteAt, answer, error, warm }: DoneOp): void {
    // The stage was stopped. The results don't count it either.
    if (codeOf(error) === 'CANCELLED') return
    const index = Atomics.add(this.#counter, 0, 1n)
    const bytes = error === undefined && movesData(op) ? answer : 0
    const objects = listsNames(op) ? answer : 1
    const uri = store.describe(ref)
    const path = uri.indexOf('://') + 3
    const why = error === undefined ? '' : cell(describeReason(error)).slice(0, ERROR_CHARS_MAX)
    const what = `${index}\t${lane}\t${LOG_NAMES.get(op)}\t${this.#agent}\t${objects}\t${bytes}`
    const where = `${endpointOf(uri, path)}\t${cell(uri.slice(path))}\t${why}`
    const first = firstByteAt > 0 ? this.#time(Math.min(firstByteAt, to)) : ''
    const when = `${this.#time(from)}\t${first}\t${this.#time(to)}\t${Math.round((to - from) * 1e6)}`
    this.#text += `${what}\t${where}\t${when}\t${this.#stage}\t${warm ? 1 : 0}\n`
    if (this.#text.length >= CHUNK_CHARS) this.flush()
  }

  flush(): void {
    if (this.#text === '') return
    const pending = this.#pending
    for (let count = Atomics.load(pending, 0); count >= PENDING_MAX; count = Atomics.load(pending, 0)) {
      Atomics.wait(pending, 0, count)
    }
    Atomics.add(pending, 0, 1)
    this.#send(this.#text)
    this.#text = ''
  }

  /** RFC 3339 with nanoseconds, by the engine's clock. A number of milliseconds since 1970 isn't precise enough for them. */
  #time(at: number): string {
    const { toEngineClock } = this.#timing
    const whole = Math.floor(toEngineClock / 1000)
    const ns = Math.round((at + (toEngineClock - whole * 1000)) * 1e6)
    const seconds = Math.floor(ns / 1e9)
    if (whole + seconds !== this.#second) {
      this.#second = whole + seconds
      this.#secondText = new Date(this.#second * 1000).toISOString().slice(0, -4)
    }
    // Ten digits, of which the first is dropped: faster than padding.
    return `${this.#secondText}${String(1e9 + ns - seconds * 1e9).slice(1)}Z`
  }
}

/** `file://` for files, the host or bucket for objects on S3. */
function endpointOf(uri: string, path: number): string {
  if (kindOf(uri) === 'files') return uri.slice(0, path)
  const slash = uri.indexOf('/', path)
  return slash < 0 ? uri : uri.slice(0, slash)
}

const BREAKS = /[\t\n\r]/

/** Object names may contain tabs and line breaks. */
function cell(text: string): string {
  return BREAKS.test(text) ? text.replace(/[\t\n\r]/g, ' ') : text
}
