/** Cuts a large object into parts, and sends several of them at a time. */

import type { Content } from '../../shared/content.ts'
import { IoError } from '../../shared/errors.ts'
import { CHUNK_BYTES } from '../../shared/limits.ts'
import type { Call } from '../types.ts'
import type { BodyBuffers } from './buffers.ts'
import { type Checksum, checksumOfPart, type Header } from './checksum.ts'
import type { BodyStream } from './operation.ts'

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

/** Null if the object is sent in one request. `wanted`: the plan's part size, if it has one. Throws IoError BAD_WORK. */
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
  readonly buffers: BodyBuffers
  /** For all its requests, by `performance.now()`. */
  readonly deadline: number
  readonly call: Call | undefined
}

export interface Part {
  /** From 0. */
  readonly index: number
  readonly body: BodyStream
  readonly checksum: Header | null
}

/** Returns the results in the order of the parts. After an error, it waits for the parts under way, and starts no others. */
export async function sendParts<T>(upload: Upload, send: (part: Part) => Promise<T>): Promise<T[]> {
  const { size, partBytes, content, buffers, call } = upload
  const count = Math.max(1, Math.ceil(size / partBytes))
  const results: T[] = []
  const errors: unknown[] = []
  let next = 0
  const work = async (): Promise<void> => {
    const buffer = buffers.take(CHUNK_BYTES)
    try {
      while (next < count && errors.length === 0) {
        const index = next++
        const offset = index * partBytes
        const length = Math.min(partBytes, size - offset)
        const checksum = await checksumOfPart(upload.checksum, content, offset, length)
        results[index] = await send({ index, body: bodyOf(content, offset, length, buffer, call), checksum })
      }
    } catch (error) {
      errors.push(error)
    }
    buffers.giveBack(buffer)
  }
  await Promise.all(Array.from({ length: Math.min(count, upload.concurrency) }, work))
  if (errors.length > 0) throw errors[0]
  return results
}

/** `length` bytes of an object from `offset`, which is a multiple of a page. */
function bodyOf(content: Content, offset: number, length: number, buffer: Buffer, call?: Call): BodyStream {
  return {
    length,
    async *open() {
      for (let at = 0; at < length; at += CHUNK_BYTES) {
        const chunk = content.slice(offset + at, Math.min(CHUNK_BYTES, length - at), buffer)
        if (call !== undefined) call.sentAt = performance.now()
        // The client asks for the next chunk after this one was sent, because a chunk is larger than a socket's buffer.
        yield chunk
      }
    },
  }
}
