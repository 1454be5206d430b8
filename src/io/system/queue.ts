/**
 * The JavaScript side of a lane's queue: see native/request.h. Its memory has three parts: the marks that both sides change (MARK and
 * MARK_TIME), a request for each slot (REQUEST and REQUEST_WORD), and a file name for each slot.
 */

import { encodeName } from './names.ts'
import {
  HALT,
  KIND,
  MARK,
  MARK_TIME,
  MARKS_BYTES,
  NAME_BYTES,
  REQUEST,
  REQUEST_BYTES,
  REQUEST_WORD,
} from './queue-layout.ts'
import type { SharedSchedule } from './schedule.ts'
import { systemError } from './system-error.ts'

const PRINTABLE_ASCII = /^[ -~]*$/
const SLASH = 47
const EINVAL = 22
const ENAMETOOLONG = 36

/** Linux allows no longer names. */
const NAME_BYTES_MAX = 255

/** When a lane measures, ms: see Script in lanes/lane.ts. */
interface Times {
  readonly deadline: number
  readonly measuredFrom: number
  readonly warmUntil?: number
}

/** A lane's ring of requests, shared with the thread that performs them. It also starts, resumes and stops the lane. */
export class RequestQueue {
  /** The whole memory, as words of 4 bytes, and of 8 bytes. */
  readonly words: Int32Array
  readonly times: Float64Array
  /** The slot after the ring, for repeating a request. So it is also the length of the ring. */
  readonly extra: number
  /** Turns the running number of a request into its slot. */
  readonly mask: number
  /** Whether the lane works in a ring: see native/ring.h. */
  readonly isInRing: boolean
  readonly #bytes: Uint8Array
  /** Bytes for each name. */
  readonly #nameBytes: number

  /** `queueLength`: a power of two. `nameBytes`: with more than NAME_BYTES, whole paths are written instead of names. */
  constructor(memory: ArrayBuffer | SharedArrayBuffer, queueLength: number, nameBytes = NAME_BYTES, isInRing = false) {
    this.#nameBytes = nameBytes
    this.words = new Int32Array(memory)
    this.times = new Float64Array(memory)
    this.#bytes = new Uint8Array(memory)
    this.extra = queueLength
    this.mask = queueLength - 1
    this.isInRing = isInRing
  }

  /** Where a request begins in `times`; twice that in `words`. */
  at(slot: number): number {
    return (MARKS_BYTES + slot * REQUEST_BYTES) / 8
  }

  /** Lets the lane begin. Times are ms. */
  begin(
    start: number,
    { deadline, measuredFrom, warmUntil = measuredFrom }: Times,
    leaseEnd = Number.POSITIVE_INFINITY,
  ): void {
    this.renew(leaseEnd)
    this.times[MARK_TIME.MEASURED_FROM] = measuredFrom
    this.times[MARK_TIME.WARM_UNTIL] = warmUntil
    this.times[MARK_TIME.START] = start
    this.times[MARK_TIME.DEADLINE] = deadline
    this.resume(HALT.RUNS, 0)
  }

  /** Sets the end of the lease, ms. From that time on, requests wait for a new one. */
  renew(leaseEnd: number): void {
    this.times[MARK_TIME.LEASE] = leaseEnd
  }

  /** The number of requests that the lane has finished. */
  get finished(): number {
    return Atomics.load(this.words, MARK.TAIL)
  }

  get isHalted(): boolean {
    return Atomics.load(this.words, MARK.HALT) === HALT.HALTED
  }

  /** Reads the shared word at a position of MARK. */
  mark(position: number): number {
    return Atomics.load(this.words, position)
  }

  /** Reads the shared number at a position of MARK_TIME. */
  time(position: number): number {
    return this.times[position] as number
  }

  /** Frees the slots in which a lane has reported requests of its load. `count`: all that JavaScript has read so far. */
  acknowledge(count: number): void {
    Atomics.store(this.words, MARK.HEARD, count)
  }

  /** Lets a halted lane go on, not before `at`, ms. `halt`: HALT.RUNS, or HALT.AGAIN to perform the request in the extra slot. */
  resume(halt: number, at: number): void {
    this.times[MARK_TIME.RESUME] = at
    Atomics.store(this.words, MARK.HALT, halt)
  }

  stop(): void {
    Atomics.store(this.words, MARK.STOP, 1)
  }

  /** Lets the lane perform the new requests. `written`: all that JavaScript has written so far. */
  offer(written: number): void {
    Atomics.store(this.words, MARK.HEAD, written)
  }

  /** Begins a request. `start`: not before this time, ms. `op`: what it counts as while it is in progress. */
  clear(slot: number, start: number, op: number): void {
    const at = this.at(slot)
    this.times[at + REQUEST.START] = start
    this.words[2 * at + REQUEST_WORD.OWNER] = 0
    this.words[2 * at + REQUEST_WORD.OP] = op
  }

  #nameStart(slot: number): number {
    return MARKS_BYTES + (this.extra + 1) * REQUEST_BYTES + slot * this.#nameBytes
  }

  /** Writes a file name, and the new one of a rename. Throws a system error if it can't be one: slashes could lead out of the folder. */
  writeName(slot: number, folder: string, name: string, newName?: string): void {
    let start = this.#nameStart(slot)
    const holdsWholePaths = this.#nameBytes > NAME_BYTES
    if (holdsWholePaths) {
      const before = encodeName(folder)
      if (before.length + NAME_BYTES > this.#nameBytes) throw systemError(ENAMETOOLONG, 'open', folder)
      this.#bytes.set(before, start)
      start += before.length
    }
    start = this.#writeOne(start, name)
    // One of the two names is a short one of our own, so both fit.
    if (newName !== undefined) this.#writeOne(start, newName)
  }

  /** Writes the paths of a call, below the folder of its request. Their caller has made sure that they fit, and stay inside. */
  writePaths(slot: number, ...paths: readonly Uint8Array[]): void {
    let start = this.#nameStart(slot)
    for (const path of paths) {
      this.#bytes.set(path, start)
      start += path.length
      this.#bytes[start++] = 0
    }
  }

  /** Returns where the next name may begin. */
  #writeOne(start: number, name: string): number {
    const bytes = this.#bytes
    const encoded = PRINTABLE_ASCII.test(name) ? null : encodeName(name)
    const { length } = encoded ?? name
    if (length > NAME_BYTES_MAX) throw systemError(ENAMETOOLONG, 'open', name)
    for (let i = 0; i < length; i++) {
      const byte = encoded?.[i] ?? name.charCodeAt(i)
      if (byte === 0 || byte === SLASH) throw systemError(EINVAL, 'open', name)
      bytes[start + i] = byte
    }
    bytes[start + length] = 0
    return start + length + 1
  }

  /** What `writeName` has written: the first name, or the second one. */
  nameAt(slot: number, isSecond = false): Buffer {
    const first = this.#nameStart(slot)
    const start = isSecond ? this.#bytes.indexOf(0, first) + 1 : first
    return Buffer.from(this.#bytes.slice(start, this.#bytes.indexOf(0, start)))
  }

  /** Makes a request fail when the lane gets to it, because its operation can't be done. */
  refuse(slot: number): void {
    this.words[2 * this.at(slot) + REQUEST_WORD.KIND] = KIND.REFUSED
  }
}

export interface LaneThreads {
  readonly queues: readonly RequestQueue[]
  /** Wakes lanes that have something to do, and waits until one needs this thread, at most `ms`. */
  poll(ms: number): void
  /** Ends the threads. Don't touch the queues afterwards. */
  close(): void
}

/** Lanes that share a thread. They use the first of the kernel's interfaces that is allowed, or else a thread for each. */
export interface RingPlan {
  readonly lanes: number
  readonly interfaces: readonly ('uring' | 'aio')[]
}

export interface LaneSizes {
  readonly lanes: number
  /** Requests of each queue, and files that each lane keeps open: powers of two. */
  readonly queueLength: number
  readonly files: number
  /** The most that one system call transfers: a multiple of the page size. */
  readonly transferBytes: number
  /** For the first lanes. Each of the others has its own thread. */
  readonly rings: readonly RingPlan[]
  /** Each lane has a second thread and buffer for its next contents: see native/filler.h. */
  readonly hasFillers: boolean
  /** The C module asks for huge pages for the buffers of direct I/O. Default: yes. */
  readonly hugePages?: boolean
  /** Some files may be on a mounted bucket, which can't change their sizes. Default: no. */
  readonly isOnFuse?: boolean
  /** The places for the files that the calls of a captured log open, for all lanes together. Default: none. */
  readonly handles?: number
  /** Of each lane with a fixed rate. Only workers need them: the C module has them in its load. */
  readonly schedules?: readonly (SharedSchedule | undefined)[]
}
