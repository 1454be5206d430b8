/** A request as queue-worker.ts reads it from its queue, and what all requests of that worker share. Only that worker may load this file. */

import { constants, fstatSync } from 'node:fs'
import { workerData } from 'node:worker_threads'
import type { Form } from '../../work/contents/form.ts'
import { UNKNOWN_VARIANT } from '../../work/contents/variants.ts'
import { CHUNK_BYTES, PAGE_BYTES } from '../../work/limits.ts'
import type { DataSpec } from '../../work/types.ts'
import { ContentPools } from '../contents/content.ts'
import { pageAligned } from './direct-io.ts'
import { RequestQueue } from './queue.ts'
import { FLAG, KIND, MARK, MARK_TIME, REQUEST, REQUEST_WORD, RESULT, UPPER_HALF } from './queue-layout.ts'
import { PATH_BYTES, type QueueWorkerData } from './queue-workers.ts'
import { takeParentClock } from './thread-clock.ts'
import { WorkerProgress } from './worker-progress.ts'

const { O_NOFOLLOW = 0, O_NONBLOCK = 0, O_DIRECT = 0 } = constants
const NO_LINKS_OR_WAITS = O_NOFOLLOW | O_NONBLOCK
const LOWER_HALF = 0xffff

const { memory, queueLength, transferBytes }: QueueWorkerData = workerData
export const queue = new RequestQueue(memory, queueLength, PATH_BYTES)
const { words, times } = queue
const toPlanner = takeParentClock()
/** The clock of the thread that writes the requests, ms. */
export const clock = (): number => performance.now() + toPlanner
export const buffer = pageAligned(transferBytes + PAGE_BYTES)
export const progress = new WorkerProgress(queue, clock)
const pools = new ContentPools()

/** A result below 0 that isn't an error of the system. */
export class Refusal extends Error {
  readonly result: number
  readonly detail: number

  constructor(result: number, detail = 0) {
    super()
    this.result = result
    this.detail = detail
  }
}

export function leaseEnd(): number {
  return times[MARK_TIME.LEASE] ?? 0
}

export function isStopped(): boolean {
  return Atomics.load(words, MARK.STOP) !== 0
}

/** One request, with names for its parts. */
export class Request {
  readonly at: number
  readonly kind: number
  readonly flags: number
  /** Of the whole file; -1 if it is unknown. */
  readonly size: number
  readonly path: Buffer
  readonly slot: number
  /** Time that is no part of its latency, ms: making and comparing contents, and waiting for a lease. */
  unmeasuredMs = 0

  constructor(slot: number) {
    this.slot = slot
    this.at = queue.at(slot)
    const word = words[2 * this.at + REQUEST_WORD.KIND] ?? KIND.REFUSED
    this.kind = word & LOWER_HALF
    this.flags = word >>> UPPER_HALF
    this.size = times[this.at + REQUEST.SIZE] ?? 0
    this.path = queue.nameAt(slot)
  }

  has(flag: number): boolean {
    return (this.flags & flag) !== 0
  }

  get isSizeKnown(): boolean {
    return this.size >= 0
  }

  get openFlags(): number {
    return NO_LINKS_OR_WAITS | (this.has(FLAG.DIRECT) ? O_DIRECT : 0)
  }

  /** The most that one system call transfers. */
  get chunk(): number {
    return this.has(FLAG.IN_BLOCKS) ? Math.min(this.time(REQUEST.LENGTH), transferBytes) : CHUNK_BYTES
  }

  /** Of a rename. */
  get newPath(): Buffer {
    return Buffer.concat([this.path.subarray(0, this.path.lastIndexOf('/') + 1), queue.nameAt(this.slot, true)])
  }

  time(position: number): number {
    return times[this.at + position] ?? 0
  }

  word(position: number): number {
    return words[2 * this.at + position] ?? 0
  }

  /** Compares what was read; that time isn't part of the request's. */
  check(offset: number, length: number): void {
    if (!this.has(FLAG.VERIFY)) return
    const from = clock()
    const variant = this.has(FLAG.EXACT) ? this.word(REQUEST_WORD.VARIANT) >>> 0 : UNKNOWN_VARIANT
    const rules = { isFile: true, size: this.size, variant }
    const wrong = pools.for(this.spec).findWrong(this.key, offset, buffer.subarray(0, length), rules)
    this.unmeasuredMs += clock() - from
    if (wrong >= 0) throw new Refusal(RESULT.CORRUPT, wrong)
  }

  /** Reads stop at the planned size, so only this finds a file that has grown. */
  checkSize(fd: number): void {
    if (!this.has(FLAG.VERIFY) || !this.isSizeKnown) return

    const from = clock()
    const { size } = fstatSync(fd)
    this.unmeasuredMs += clock() - from
    if (size > this.size) throw new Refusal(RESULT.TOO_LONG, size)
  }

  get key(): { readonly name: number; readonly place: number } {
    return { name: this.word(REQUEST_WORD.NAME) >>> 0, place: this.word(REQUEST_WORD.PLACE) >>> 0 }
  }

  get form(): Form {
    const word = this.word(REQUEST_WORD.FORM)
    return { copies: word & LOWER_HALF, filled: word >>> UPPER_HALF }
  }

  get spec(): DataSpec {
    const { copies, filled } = this.form
    const compressFactor = PAGE_BYTES / Math.max(1, filled)
    return { fill: filled > 0 ? 'random' : 'zero', dedupFactor: copies, compressFactor }
  }
}
