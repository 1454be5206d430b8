/** What the mock bucket answers. It is s3://bench, az://account/bench and gs://bench at once, and checks no signature. */

import { sum } from '../../statistics.ts'
import { ISO_DATE, listing, type Service, xml } from './listings.ts'
import { Objects, type Stored, ZEROS } from './objects.ts'

export interface Asked {
  readonly method: string
  readonly service: Service
  /** '' for the bucket itself. */
  readonly key: string
  readonly query: URLSearchParams
  /** The request line and the headers. */
  readonly head: string
  readonly bytes: number
}

export interface Answer {
  /** Default: 200. */
  readonly status?: number
  /** Whole lines. */
  readonly headers?: string
  readonly body?: string | Buffer
}

const TARGET = /^(\/account|(?:\/upload)?\/storage\/v1\/b)?\/bench(?:(?<=b\/bench)\/o)?\/?([^?]*)\??(.*)/
const MISSING: Answer = {
  status: 404,
  headers: 'x-ms-error-code: BlobNotFound\r\n',
  body: xml('Error', '<Code>NoSuchKey</Code>'),
}
const CONDITION_FAILED: Answer = { status: 412, body: xml('Error', '<Code>PreconditionFailed</Code>') }

/** Null if the request isn't for this bucket. */
export function parseHead(head: string): Asked | null {
  const [method = '', target = ''] = head.split(' ', 2)
  const [, start, path, search] = TARGET.exec(target) ?? []
  if (path === undefined) return null

  const service = start === undefined ? 's3' : start === '/account' ? 'azure' : 'google'
  const query = new URLSearchParams(search)
  const bytes = Number(/^content-length: ?(\d+)/im.exec(head)?.[1] ?? 0)
  return { method, service, key: query.get('name') ?? decodeURIComponent(path), query, head, bytes }
}

export class Bucket {
  readonly #objects = new Objects()
  /** Pages of the ready folders. Making them each time would let the client wait. */
  readonly #pages = new Map<string, Buffer>()
  /** The parts of each upload, by its ID and their number. */
  readonly #uploads = new Map<string, Omit<Stored, 'etag'>[]>()
  #uploadsBegun = 0

  /** `body` is undefined if the server hasn't kept it. */
  answer(asked: Asked, body: Buffer | undefined): Answer {
    const { method, service, key, query } = asked
    if (key === '') return this.#ofBucket(asked, String(body))
    if (query.has('tagging')) return {}
    if (query.has('uploads') || query.has('uploadId')) return this.#ofUpload(asked, body)
    if (method === 'PUT' || method === 'POST') return this.#put(asked, body)
    if (method !== 'DELETE') return this.#get(asked)

    this.#objects.delete(key)
    return { status: service === 'azure' ? 202 : 204 }
  }

  #ofBucket({ method, service, query }: Asked, body: string): Answer {
    if (query.has('versioning')) return { body: xml('VersioningConfiguration') }
    if (query.has('uploads')) return { body: xml('ListMultipartUploadsResult', '<IsTruncated>false</IsTruncated>') }
    if (query.has('delete')) {
      const keys = Array.from(body.matchAll(/<Key>([^<]*)/g), ([, key = '']) => key)
      for (const key of keys) this.#objects.delete(key)
      const named = body.includes('<Quiet>true') ? [] : keys
      return { body: xml('DeleteResult', named.map((key) => `<Deleted><Key>${key}</Key></Deleted>`).join('')) }
    }
    if (method !== 'GET') return {}

    const page = (): Buffer => Buffer.from(listing(this.#objects, service, query))
    const isReady = query.get('prefix')?.startsWith('ready-')
    return { body: isReady ? this.#pages.getOrInsertComputed(`${service} ${query}`, page) : page() }
  }

  #ofUpload(asked: Asked, data: Buffer | undefined): Answer {
    const { method, key, query, head, bytes } = asked
    const id = query.get('uploadId') ?? String(++this.#uploadsBegun)
    const parts = this.#uploads.getOrInsert(id, [])
    if (query.has('uploads')) return { body: xml('InitiateMultipartUploadResult', `<UploadId>${id}</UploadId>`) }
    if (method === 'PUT') {
      parts[Number(query.get('partNumber')) - 1] = { size: bytes, data }
      return { headers: `ETag: "part"\r\n${/^x-amz-checksum-crc32:.*\r\n/im.exec(head)?.[0] ?? ''}` }
    }

    this.#uploads.delete(id)
    if (method === 'DELETE') return { status: 204 }
    if (this.#failsCondition(asked)) return CONDITION_FAILED
    const whole = data && Buffer.concat(parts.flatMap((part) => part.data ?? []))
    const { etag } = this.#objects.put(key, sum(parts.map(({ size }) => size)), whole)
    return { body: xml('CompleteMultipartUploadResult', `<ETag>${etag}</ETag>`) }
  }

  #failsCondition({ key, head }: Asked): boolean {
    const [, isNegated, etag] = /^if-(none-)?match: ?(.*)/im.exec(head) ?? []
    if (etag === undefined) return false
    const former = this.#objects.get(key)
    return isNegated ? former !== undefined : former?.etag !== etag
  }

  #put(asked: Asked, body: Buffer | undefined): Answer {
    const { service, key, head, bytes } = asked
    if (this.#failsCondition(asked)) return CONDITION_FAILED

    const source = /^x-amz-copy-source: ?\/?bench\/(.*)/im.exec(head)?.[1]
    if (source !== undefined) {
      const original = this.#objects.get(decodeURIComponent(source))
      if (original === undefined) return MISSING
      const copy = this.#objects.put(key, original.size, original.data)
      return { body: xml('CopyObjectResult', `<LastModified>${ISO_DATE}</LastModified><ETag>${copy.etag}</ETag>`) }
    }

    const stored = this.#objects.put(key, bytes, body)
    if (service === 'google') return describedByGoogle(key, stored)
    return { status: service === 'azure' ? 201 : 200, headers: `ETag: ${stored.etag}\r\n` }
  }

  /** Also for HEAD, whose body the server leaves out. */
  #get({ service, key, query, head }: Asked): Answer {
    const stored = this.#objects.get(key)
    if (stored === undefined) return MISSING
    if (service === 'google' && !query.has('alt')) return describedByGoogle(key, stored)

    const { size, etag, data = ZEROS } = stored
    const range = /^(?:x-ms-)?range: ?bytes=(\d+)-(\d*)/im.exec(head)
    if (range === null) return { headers: `ETag: ${etag}\r\n`, body: data.subarray(0, size) }

    const [from, until] = [Number(range[1]), Math.min(size, Number(range[2] || size) + 1)]
    const headers = `ETag: ${etag}\r\nContent-Range: bytes ${from}-${until - 1}/${size}\r\n`
    return { status: 206, headers, body: data.subarray(from, until) }
  }
}

function describedByGoogle(name: string, { size }: Stored): Answer {
  const object = { kind: 'storage#object', id: `bench/${name}/1`, name, bucket: 'bench', generation: '1' }
  return { body: JSON.stringify({ ...object, size: String(size), etag: 'CAE=', updated: ISO_DATE }) }
}
