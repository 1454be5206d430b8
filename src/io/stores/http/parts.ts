/** Cuts a large object into parts, and sends several of them at a time. */

import { createHash } from 'node:crypto'
import { setImmediate as yieldToEventLoop } from 'node:timers/promises'
import { IoError } from '../../../shared/io-errors.ts'
import { CHUNK_BYTES, PAGE_BYTES } from '../../../work/limits.ts'
import type { Content } from '../../contents/content.ts'
import type { Call } from '../types.ts'
import type { BodyBuffers } from './buffers.ts'
import { type Checksum, checksumOfPart, type Header } from './checksum.ts'
import type { BodyStream } from './connection.ts'
import type { Endpoint } from './endpoint.ts'
import type { HttpRequest, HttpResponse } from './operation.ts'

/** Larger bodies are made while they are sent. Their last chunk has at most this size, because the time to the first byte counts from there. */
export const SENT_BYTES = 256 * 1024

/** The rules of a service. Sizes are in bytes. */
export interface PartRules {
  /** Larger objects are always sent in parts. */
  readonly wholeMax: number
  readonly usual: number
  readonly smallest: number
  /** Sizes are multiples of this, which is a multiple of a page. */
  readonly unit: number
  readonly countMax: number
}

/**
 * Returns the part size in bytes for uploading an object of `size`; null if it is sent in one request. `wanted`: the plan's part size, if
 * it has one. Throws IoError BAD_WORK if that is too small for the service.
 */
export function partSize(size: number, wanted: number | null, rules: PartRules): number | null {
  if (wanted !== null && wanted < rules.smallest) {
    const advice = `part_size must be at least ${rules.smallest / 2 ** 20} MiB`
    throw new IoError('BAD_WORK', `The storage takes no parts of ${wanted} bytes: ${advice}`)
  }
  const isLarge = size > rules.wholeMax
  if (!isLarge && (wanted === null || size <= wanted)) return null
  const smallest = Math.max(wanted ?? rules.usual, Math.ceil(size / rules.countMax))
  const part = Math.ceil(smallest / rules.unit) * rules.unit
  return part >= size && !isLarge ? null : part
}

export interface Upload {
  readonly size: number
  readonly partBytes: number
  readonly concurrency: number
  readonly content: Content
  readonly checksum: Checksum
  readonly signsPayload: boolean
  readonly buffers: BodyBuffers
  /** For all its requests, by `performance.now()`. */
  readonly deadline: number
  readonly call: Call | undefined
  /** An older object may have the same size and parts, so finding one doesn't prove that this upload is complete. */
  readonly needsAnswer?: boolean
  /** Sends the request that makes the object from its parts. If it throws, the upload is given up. */
  readonly complete?: (request: HttpRequest) => Promise<HttpResponse>
}

export interface UploadPart {
  /** From 0. */
  readonly index: number
  readonly body: BodyStream
  readonly checksum: Header | null
}

/** Calls `send` for each part, several at a time, and returns the results in order. After an error, it only lets running parts end. */
export async function sendParts<T>(upload: Upload, send: (part: UploadPart) => Promise<T>): Promise<T[]> {
  const { size, partBytes, content } = upload
  const count = Math.max(1, Math.ceil(size / partBytes))
  const results: T[] = []
  const errors: unknown[] = []
  let next = 0
  const work = async (): Promise<void> => {
    try {
      while (next < count && errors.length === 0) {
        const index = next++
        const offset = index * partBytes
        const length = Math.min(partBytes, size - offset)
        const checksum = await checksumOfPart(upload.checksum, content, offset, length)
        results[index] = await send({ index, body: bodyOf(upload, offset, length), checksum })
      }
    } catch (error) {
      errors.push(error)
    }
  }
  await Promise.all(Array.from({ length: Math.min(count, upload.concurrency) }, work))
  if (errors.length > 0) throw errors[0]
  return results
}

/** Hashing that takes less is far from being a pause, ms. */
const LONG_HASH_MS = 200

/**
 * SHA-256 of a body, in hex. It is sent before the body, so the contents are made twice. The storage isn't asked meanwhile, so
 * hashing counts as progress of the `call`. Throws IoError CANCELLED.
 */
export async function payloadHashOf(
  content: Content,
  offset: number,
  length: number,
  endpoint: Pick<Endpoint, 'isCancelled'>,
  call: Call | undefined,
): Promise<string> {
  const hash = createHash('sha256')
  const begunAt = performance.now()
  for (let at = 0; at < length; at += CHUNK_BYTES) {
    // Other lanes wait while a chunk is hashed.
    if (at > 0) await yieldToEventLoop()
    if (endpoint.isCancelled) throw new IoError('CANCELLED', 'the stage was cancelled')

    hash.update(content.slice(offset + at, Math.min(CHUNK_BYTES, length - at)))
    // Small bodies take no time. Their progress would only hide a storage that fails each put at once.
    if (performance.now() - begunAt >= LONG_HASH_MS) call?.progress?.note()
  }
  return hash.digest('hex')
}

/** Returns a request body for `length` bytes of an object from `offset`. Its chunks are generated while it is sent. */
export function bodyOf({ content, buffers, call }: Upload, offset: number, length: number): BodyStream {
  return {
    length,
    open(isEncrypted) {
      const most = chunkBytes(content, isEncrypted)
      // Contents are made from the start of a page. So the position in the body begins below 0, and those first bytes are skipped.
      let at = -(offset % PAGE_BYTES)
      let buffer: Buffer | null = null
      return {
        next() {
          const left = length - at
          const beforeLastChunk = Math.ceil((left - SENT_BYTES) / PAGE_BYTES) * PAGE_BYTES
          const size = Math.min(left, Math.max(SENT_BYTES, Math.min(most, beforeLastChunk)))
          let chunk = content.prepared?.subarray(0, size)
          if (chunk === undefined) {
            buffer = buffers.take(size)
            chunk = content.slice(offset + at, size, buffer)
          }
          const skip = -at
          at += size
          if (call !== undefined) call.sentAt = performance.now()
          return skip > 0 ? chunk.subarray(skip) : chunk
        },
        release() {
          if (buffer !== null) buffers.giveBack(buffer)
        },
      }
    },
  }
}

/** Few large writes cost least, as long as a chunk and its encrypted copy stay in the 1 MiB of cache that a core usually has. */
function chunkBytes({ prepared }: Content, isEncrypted: boolean): number {
  if (isEncrypted) return CHUNK_BYTES / 4

  return prepared === undefined ? CHUNK_BYTES / 2 : CHUNK_BYTES
}
