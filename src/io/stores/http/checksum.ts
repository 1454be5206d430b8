/** Checksums of request bodies. Buckets with object locks refuse puts without one. */

import { createHash, hash } from 'node:crypto'
import { setImmediate as yieldToEventLoop } from 'node:timers/promises'
import { crc32 } from 'node:zlib'
import { CHUNK_BYTES, PAGE_BYTES } from '../../../work/limits.ts'
import type { Content } from '../../contents/content.ts'

/** `crc32` is what AWS's own clients send. `md5` is for older servers, and takes several times as long. */
export type Checksum = 'crc32' | 'md5' | 'none'

/** Name and value. */
export type Header = readonly [name: string, value: string]

/** Returns headers as a list of pairs, without those whose value is undefined or empty. */
export function withValues(headers: Readonly<Record<string, string | undefined>>): Header[] {
  return Object.entries(headers).flatMap(([name, value]) =>
    value === undefined || value === '' ? [] : [[name, value] as const],
  )
}

/** Chunks between two turns of the event loop, which other lanes wait for. */
const CHUNKS_AT_ONCE = { md5: 4, crc32: 64 } as const

/** Returns the Content-MD5 header for a body. */
export function md5Of(data: Buffer): Header {
  return ['content-md5', hash('md5', data, 'base64')]
}

/** Returns the checksum header for a body; null for the kind `none`. */
export function checksumOfBuffer(kind: Checksum, data: Buffer): Header | null {
  if (kind === 'none') return null
  return kind === 'md5' ? md5Of(data) : crcHeader(crc32(data))
}

/** Returns the checksum header for a body of generated contents; null for the kind `none`. `data`: all of `content`. */
export function checksumOf(kind: Checksum, content: Content, data: Buffer): Header | null {
  if (kind === 'none') return null
  if (kind === 'md5') return md5Of(data)
  const whole = data.length - (data.length % PAGE_BYTES)
  const crc = content.crcOfPages(0, whole, 0)
  return crcHeader(whole === data.length ? crc : crc32(data.subarray(whole), crc))
}

/** Returns the checksum header for a body that is sent in chunks: `length` bytes of `content` from `offset`. Null for the kind `none`. */
export async function checksumOfPart(
  kind: Checksum,
  content: Content,
  offset: number,
  length: number,
): Promise<Header | null> {
  if (kind === 'none') return null
  const md5 = kind === 'md5' ? createHash('md5') : null
  let crc = 0
  for (let at = 0, chunks = 1; at < length; at += CHUNK_BYTES, chunks++) {
    const size = Math.min(CHUNK_BYTES, length - at)
    const rest = size % PAGE_BYTES
    if (md5 !== null) md5.update(content.slice(offset + at, size))
    else {
      crc = content.crcOfPages(offset + at, size - rest, crc)
      if (rest > 0) crc = crc32(content.slice(offset + at + size - rest, rest), crc)
    }
    if (chunks % CHUNKS_AT_ONCE[kind] === 0) await yieldToEventLoop()
  }
  return md5 === null ? crcHeader(crc) : ['content-md5', md5.digest('base64')]
}

const BASE64 = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/'
const digit = (bits: number): number => BASE64.charCodeAt(bits & 63)

/** Base64 of its four bytes. A Buffer would call into the runtime for that. */
function crcHeader(crc: number): Header {
  const text = String.fromCharCode(
    digit(crc >>> 26),
    digit(crc >>> 20),
    digit(crc >>> 14),
    digit(crc >>> 8),
    digit(crc >>> 2),
    digit(crc << 4),
  )
  return ['x-amz-checksum-crc32', `${text}==`]
}
