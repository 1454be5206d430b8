/** Answers S3 requests from a storage in memory, and keeps the contents of its objects. */

import { hash } from 'node:crypto'
import type { IncomingMessage } from 'node:http'
import { isBookkeeping } from '../names.ts'
import { type Address, keyOf, type MemoryStorage, type Request, type StoredObject } from '../storage.ts'
import type { Trouble } from './site.ts'

const PREFIX = 'bench/'
/** For `Trouble`. */
const FAILING_EVERY = 7
const UNLISTED_EVERY = 4
const DAY_MS = 86_400_000
/** Paceline has its own time limits for lock files and probes, so only those wait long. Otherwise a plan would take an hour. */
const SLOW_MS = { bookkeeping: 1200, other: 20 }

export interface Answer {
  readonly status: number
  readonly body?: string | Buffer
  readonly headers?: Readonly<Record<string, string>>
  readonly delayMs?: number
}

/** What the port of a request says about it. */
export type Origin = Pick<Request, 'place' | 'agent'>

type Asked = Omit<Request, 'op'>

const tag = (name: string, ...contents: readonly (string | number)[]): string =>
  `<${name}>${contents.join('')}</${name}>`
const success = (body: string | Buffer = ''): Answer => ({ status: 200, body })
const failure = (status: number, code: string): Answer => ({ status, body: tag('Error', tag('Code', code)) })
const nameIn = (path: string): string =>
  decodeURIComponent(path)
    .replace(/^\/?bucket\/?/, '')
    .slice(PREFIX.length)

const NOT_FOUND = failure(404, 'NoSuchKey')

export class S3 {
  readonly #storage: MemoryStorage
  readonly #contents = new Map<string, Buffer>()
  /** The keys of the objects that no listing shows yet. Swift takes minutes for that, which is longer than a run. */
  readonly #unlisted = new Set<string>()
  #created = 0
  #requests = 0
  trouble: Trouble | null = null

  constructor(storage: MemoryStorage) {
    this.#storage = storage
  }

  /** Objects that were there before contain zeros. */
  contentsOf(object: StoredObject): Buffer {
    return this.#contents.get(keyOf(object)) ?? Buffer.alloc(object.size)
  }

  setContents(address: Address, contents: Buffer): void {
    this.#contents.set(keyOf(address), contents)
  }

  answer(request: IncomingMessage, body: Buffer, origin: Origin): Answer {
    const answer = this.#answerOrFail(request, body, origin)
    switch (this.trouble) {
      case 'lifecycle rule': {
        const expiration = `expiry-date="${new Date(Date.now() + DAY_MS).toUTCString()}", rule-id="all"`
        return { ...answer, headers: { ...answer.headers, 'x-amz-expiration': expiration } }
      }
      case 'slow answers':
        return { ...answer, delayMs: isBookkeeping(request.url ?? '') ? SLOW_MS.bookkeeping : SLOW_MS.other }
      case '500 for missing keys':
        return answer === NOT_FOUND ? failure(500, 'InternalError') : answer
      default:
        return answer
    }
  }

  #answerOrFail(request: IncomingMessage, body: Buffer, origin: Origin): Answer {
    const { method, url = '' } = request
    const isForData = /\/(obj_|prepared-)[^?]*$/.test(url) || url.includes('?delete')
    if (!isForData) return this.#answer(request, body, origin)
    if (this.trouble === 'write only' && (method === 'GET' || method === 'HEAD')) return failure(403, 'AccessDenied')
    if (this.trouble !== 'errors' || ++this.#requests % FAILING_EVERY !== 0) return this.#answer(request, body, origin)

    // Every second failure comes after the work was done. Clients don't repeat such a request.
    if (this.#requests % (2 * FAILING_EVERY) === 0) this.#answer(request, body, origin)
    return url.includes('prepared-') ? failure(500, 'InternalError') : failure(400, 'InvalidRequest')
  }

  #answer({ method, url = '', headers }: IncomingMessage, body: Buffer, origin: Origin): Answer {
    const { pathname, searchParams: query } = new URL(url, 'http://127.0.0.1')
    const tenant = /Credential=([^/]+)/.exec(headers.authorization ?? '')?.[1]
    const asked = { ...origin, tenant, name: nameIn(pathname) }
    const source = headers['x-amz-copy-source']

    const signed = headers['x-amz-content-sha256']
    if (signed !== 'UNSIGNED-PAYLOAD' && signed !== hash('sha256', body))
      return failure(400, 'XAmzContentSHA256Mismatch')

    if (query.has('versioning')) return success(tag('VersioningConfiguration'))
    if (query.has('uploads')) return success(tag('ListMultipartUploadsResult'))
    if (query.has('delete')) return this.#deleteBatch(asked, String(body))
    if (asked.name === '') return this.#list(asked, query)
    if (query.has('tagging')) return this.#storage.perform({ ...asked, op: 'tag' }) ? success() : NOT_FOUND
    if (typeof source === 'string') return this.#copy(asked, nameIn(source))
    if (method === 'PUT') return this.#put(asked, body)
    if (method !== 'DELETE') return this.#read({ ...asked, op: method === 'HEAD' ? 'stat' : 'get' }, headers)

    this.#storage.perform({ ...asked, op: 'delete' })
    return { status: 204 }
  }

  #put(asked: Asked, body: Buffer): Answer {
    this.#noteNew(asked)
    this.#storage.perform({ ...asked, op: 'put', size: body.length })
    this.setContents(asked, body)
    return success()
  }

  #noteNew(address: Address): void {
    const key = keyOf(address)
    if (this.trouble !== 'lagging listings' || this.#storage.objects.has(key)) return

    if (++this.#created % UNLISTED_EVERY === 0) this.#unlisted.add(key)
    else this.#unlisted.delete(key)
  }

  #copy(asked: Asked, name: string): Answer {
    this.#noteNew(asked)
    const source = this.#storage.perform({ ...asked, op: 'copy', name, copyName: asked.name })
    if (source === undefined) return NOT_FOUND

    this.setContents(asked, this.contentsOf(source))
    return success(tag('CopyObjectResult', tag('ETag', '"1"')))
  }

  #read(request: Request, { range, 'if-match': version }: IncomingMessage['headers']): Answer {
    // A get in ranges is one operation, so the log only has its first range.
    const object = version === undefined ? this.#storage.perform(request) : this.#storage.objects.get(keyOf(request))
    if (object === undefined) return NOT_FOUND
    if (range === undefined) return success(this.contentsOf(object))

    const [first = 0, last = object.size] = range.match(/\d+/g)?.map(Number) ?? []
    const body = this.contentsOf(object).subarray(first, last + 1)
    if (body.length === 0) return failure(416, 'InvalidRange')
    return {
      status: 206,
      body,
      headers: { 'content-range': `bytes ${first}-${first + body.length - 1}/${object.size}` },
    }
  }

  #deleteBatch(asked: Asked, body: string): Answer {
    for (const [, key = ''] of body.matchAll(/<Key>(.*?)</g)) {
      this.#storage.perform({ ...asked, op: 'delete', name: key.slice(PREFIX.length) })
    }
    return success(tag('DeleteResult'))
  }

  #list(asked: Asked, query: URLSearchParams): Answer {
    const hasVersions = query.has('versions')
    const prefix = query.get('prefix') ?? ''
    const after = query.get('continuation-token') ?? query.get('key-marker') ?? query.get('start-after') ?? ''
    this.#storage.perform({ ...asked, op: hasVersions ? 'versions' : 'list', name: `${prefix.slice(PREFIX.length)}*` })

    const rows = new Map<string, string>()
    for (const { name, size } of this.#storage.list(asked.place, prefix.slice(PREFIX.length))) {
      const key = PREFIX + name
      const folder = query.get('delimiter') ? key.slice(0, key.indexOf('/', prefix.length) + 1) : ''
      const fields = tag('Key', key) + tag('Size', size)

      if (this.#unlisted.has(keyOf({ ...asked, name }))) continue
      if (key <= after || (folder !== '' && folder === after)) continue
      if (folder !== '') rows.set(folder, tag('CommonPrefixes', tag('Prefix', folder)))
      else if (hasVersions) rows.set(key, tag('Version', fields, tag('VersionId', 'null'), tag('IsLatest', 'true')))
      else rows.set(key, tag('Contents', fields))
    }

    const page = [...rows].slice(0, Number(query.get('max-keys') ?? 1000))
    const isTruncated = page.length < rows.size
    const parts = [tag('IsTruncated', String(isTruncated)), ...page.map(([, row]) => row)]
    if (isTruncated) parts.push(tag(hasVersions ? 'NextKeyMarker' : 'NextContinuationToken', page.at(-1)?.[0] ?? ''))
    return success(tag(hasVersions ? 'ListVersionsResult' : 'ListBucketResult', ...parts))
  }
}
