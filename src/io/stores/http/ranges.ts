/** Gets one version of an object in ranges, several at a time. Nothing is kept of a range that has ended. */

import { IoError } from '../../../shared/io-errors.ts'
import { CHUNK_BYTES } from '../../../work/limits.ts'
import type { Verify } from '../types.ts'
import type { BodyBuffers } from './buffers.ts'
import { ChunkCheck } from './chunk-check.ts'
import type { Endpoint } from './endpoint.ts'
import type { HttpRequest, HttpResponse } from './operation.ts'

const PARTIAL_CONTENT = 206
const PRECONDITION_FAILED = 412
export const RANGE_NOT_SATISFIABLE = 416

const CONTENT_RANGE = /^bytes[ =](\d+)-(\d+)\/(\d+)$/i
const ADVICE = 'leave part_size out of the get'

export interface Download {
  readonly endpoint: Endpoint
  /** The get of the whole object, with the deadline for all ranges. */
  readonly request: HttpRequest
  readonly partBytes: number
  readonly concurrency: number
  readonly buffers: BodyBuffers
  readonly verify: Verify | null
  /** The request with the condition that the object still has the version of this answer. Null if the answer names no version. */
  readonly pinnedTo: (answer: HttpResponse) => HttpRequest | null
}

/** The size of the object, or why it wasn't read. An empty object has no range. */
export type RangesOutcome = number | 'replaced' | 'no range'

/** Returns the object's size, or why it wasn't read. After an error, it starts no more ranges, waits for those under way, and throws. */
export function getRanges(download: Download): Promise<RangesOutcome> {
  return new RangedGet(download).run()
}

/** The head of the first range starts the workers for the other ranges. When that range has ended, one more worker takes its place. */
class RangedGet {
  readonly #download: Download
  /** The head of the first answer tells the size and the version. */
  #size = 0
  #version = ''
  #firstByteAt = 0
  /** For the later ranges. Null if there are none. */
  #pinned: HttpRequest | null = null
  #nextOffset: number
  /** Neither rejects: errors are collected. */
  #firstRange: Promise<unknown> | null = null
  readonly #workers: Promise<void>[] = []
  readonly #errors: unknown[] = []
  #whyUnread: Exclude<RangesOutcome, number> | null = null

  constructor(download: Download) {
    this.#download = download
    this.#nextOffset = download.partBytes
  }

  async run(): Promise<RangesOutcome> {
    this.#firstRange = this.#getFirst().catch((error) => this.#errors.push(error))
    await this.#firstRange
    await Promise.all([...this.#workers, this.#work()])

    // The first byte is that of the first range, but each later answer has overwritten its time.
    const { call } = this.#download.request
    if (call !== undefined && this.#firstByteAt > 0) call.firstByteAt = this.#firstByteAt

    if (this.#errors.length > 0) throw this.#errors[0]
    return this.#whyUnread ?? this.#size
  }

  async #getFirst(): Promise<void> {
    const { request, partBytes } = this.#download
    const tolerates = (status: number): boolean => status === RANGE_NOT_SATISFIABLE
    const onHead = (answer: HttpResponse): void => this.#begin(answer)
    const { status, bytes } = await this.#get({ ...request, tolerates, onHead }, 0, partBytes)

    if (status === RANGE_NOT_SATISFIABLE) this.#whyUnread = 'no range'
    else if (status !== PARTIAL_CONTENT) {
      // A server may answer 200 if the range covers all of the object.
      if (bytes > partBytes) throw ignoredRange(status)
      this.#size = bytes
    }
  }

  /** The other ranges start with the head of the first one. If they waited for its body, eight ranges would take the time of two. */
  #begin(answer: HttpResponse): void {
    const { partBytes, concurrency, pinnedTo } = this.#download
    this.#firstByteAt = performance.now()
    // Some servers answer 206 for an empty object.
    if (answer.status !== PARTIAL_CONTENT || String(answer.headers['content-range']).endsWith('/0')) return

    this.#size = sizeAfterRange(answer, 0, partBytes)
    this.#version = versionOf(answer)
    if (this.#size <= partBytes) return

    this.#pinned = pinnedTo(answer)
    if (this.#pinned === null) {
      throw refusal(`the answer has no strong ETag, so its ranges could be of different versions: ${ADVICE}`)
    }
    const atOnce = Math.min(concurrency, Math.ceil(this.#size / partBytes))
    while (this.#workers.length < atOnce - 1) this.#workers.push(this.#work())
  }

  async #work(): Promise<void> {
    const pinned = this.#pinned
    if (pinned === null) return

    while (this.#nextOffset < this.#size && this.#errors.length === 0 && this.#whyUnread === null) {
      const offset = this.#nextOffset
      const length = Math.min(this.#download.partBytes, this.#size - offset)
      this.#nextOffset += length
      await this.#getLater(pinned, offset, length)
    }
  }

  async #getLater(pinned: HttpRequest, offset: number, length: number): Promise<void> {
    let isOtherVersion = false
    const onHead = (answer: HttpResponse): void => {
      if (answer.status !== PARTIAL_CONTENT) throw ignoredRange(answer.status)

      // A server may ignore the condition. The error keeps the body from being compared.
      isOtherVersion = sizeAfterRange(answer, offset, length) !== this.#size || versionOf(answer) !== this.#version
      if (isOtherVersion) throw refusal('the object was replaced')
    }

    try {
      const { status } = await this.#get({ ...pinned, tolerates: saysReplaced, onHead }, offset, length)
      if (saysReplaced(status)) this.#whyUnread = 'replaced'
    } catch (error) {
      if (isOtherVersion) this.#whyUnread = 'replaced'
      else this.#errors.push(error)
    }
  }

  async #get(request: HttpRequest, offset: number, length: number): Promise<HttpResponse> {
    const { endpoint, buffers, verify } = this.#download
    const range = `bytes=${offset}-${offset + length - 1}`
    const check = verify && new ChunkCheck(buffers.take(Math.min(length, CHUNK_BYTES)), offset, verify)

    try {
      const answer = await endpoint.request({ ...request, range, onData: check?.add.bind(check) })
      const expected = Math.min(length, this.#size - offset)
      if (answer.status === PARTIAL_CONTENT && answer.bytes !== expected) {
        const message = `the range at ${offset} has ${answer.bytes} bytes instead of ${expected}`
        throw new IoError(answer.bytes < expected ? 'TRUNCATED' : 'CORRUPT', message, { errorClass: 'wrong_data' })
      }

      // A short piece can only be compared after the start of the object: see `Comparison`.
      if (check !== null && offset > 0) await this.#firstRange
      check?.end()
      return answer
    } finally {
      if (check !== null) buffers.giveBack(check.buffer)
    }
  }
}

/** The range isn't satisfiable if the new object is shorter. */
function saysReplaced(status: number): boolean {
  return status === PRECONDITION_FAILED || status === RANGE_NOT_SATISFIABLE
}

function versionOf({ headers }: HttpResponse): string {
  return `${headers.etag} ${headers['x-goog-generation']}`
}

/** The object's size from Content-Range. Throws unless that header has the range that was asked for, up to the end of the object. */
function sizeAfterRange({ headers }: HttpResponse, offset: number, length: number): number {
  const [, first, last, size = Number.NaN] = CONTENT_RANGE.exec(String(headers['content-range']))?.map(Number) ?? []
  if (!Number.isSafeInteger(size)) throw refusal(`the answer has no Content-Range with the object's size: ${ADVICE}`)

  const wantedLast = Math.min(size, offset + length) - 1
  if (first === offset && last === wantedLast) return size
  throw refusal(`the storage sent the bytes ${first} to ${last} instead of ${offset} to ${wantedLast}`)
}

/** The object's size from Content-Range; 0 if the answer doesn't tell it. */
export function sizeInRange({ headers }: HttpResponse): number {
  return Number(CONTENT_RANGE.exec(String(headers['content-range']))?.[3] ?? 0)
}

/** Returns the error for a server that has answered a ranged get with the whole object. */
export function ignoredRange(status: number): IoError {
  return refusal(`the storage ignored the range and sent all of the object (${status})`)
}

function refusal(message: string): IoError {
  return new IoError('STORE_REFUSED', message)
}
