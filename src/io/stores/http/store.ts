/** The objects of a bucket whose keys start with one prefix. A service adds the requests in which it differs from the others. */

import type { Content } from '../../shared/content.ts'
import { codeOf, IoError } from '../../shared/errors.ts'
import { CHUNK_BYTES, S3_PAGE_ENTRIES } from '../../shared/limits.ts'
import type { OpOptions, StoreOptions } from '../../shared/types.ts'
import { asFolder } from '../../shared/uri.ts'
import type { Call, ObjectRef, ObjectStore, Verify } from '../types.ts'
import type { BodyBuffers } from './buffers.ts'
import { type Checksum, checksumOf, type Header } from './checksum.ts'
import type { Endpoint } from './endpoint.ts'
import { isMissingObject } from './faults.ts'
import { checkPath, encodeKey } from './keys.ts'
import { type BodyStream, type HttpRequest, sizeIn } from './operation.ts'
import { type PartRules, partSize, SENT_BYTES, sendParts, type Upload } from './parts.ts'

export interface StoreParts {
  readonly base: string
  readonly endpoint: Endpoint
  readonly buffers: BodyBuffers
  readonly options: StoreOptions
  readonly profile: string | null
}

/** What a service says about one store. */
export interface Layout {
  readonly bucket: string
  /** All keys start with it: '' or with a slash at its end. */
  readonly prefix: string
  /** The path of a request in front of the key. */
  readonly root: string
  readonly checksum: Checksum
  readonly parts: PartRules
  /** Objects that one request deletes, at most. */
  readonly batchMax: number
  /** For gets and stats. */
  readonly readHeaders: readonly Header[]
  readonly getQuery?: string
}

export interface Listing {
  readonly prefix: string
  readonly hasVersions: boolean
  /** Of one page. */
  readonly entriesMax: number
  /** For all pages together, by `performance.now()`. */
  readonly deadline: number
  readonly call: Call | undefined
}

/** Errors by the path of their object, relative to the base. */
export type Failures = Map<string, unknown>

export abstract class HttpStore implements ObjectStore {
  readonly base: string
  readonly place: string
  protected readonly endpoint: Endpoint
  protected readonly options: StoreOptions
  protected readonly layout: Layout
  readonly #buffers: BodyBuffers
  /** The path of all objects starts with it; encoded. */
  readonly #root: string
  /** Sizes of listed objects, which are limited in number. */
  readonly #sizes = new Map<string, number>()
  readonly #creating = new Map<OpOptions | undefined, readonly Header[]>()

  constructor({ base, endpoint, buffers, options, profile }: StoreParts, layout: Layout) {
    this.base = asFolder(base)
    this.place = `${profile} ${base.slice(0, base.indexOf(':'))} ${layout.bucket}/${layout.prefix}`
    this.endpoint = endpoint
    this.options = options
    this.layout = layout
    this.#buffers = buffers
    this.#root = checkPath(layout.root + encodeKey(layout.prefix))
  }

  /** For the request that creates an object. */
  protected abstract headersToCreate(options: OpOptions): Header[]
  protected abstract upload(name: string, upload: Upload): Promise<void>
  /** The keys on each page of a listing. */
  protected abstract pages(listing: Listing): AsyncIterable<readonly string[]>
  /** Up to `batchMax` objects. */
  protected abstract removeBatch(names: readonly string[], call?: Call): Promise<Failures>
  abstract copy(from: this, ref: ObjectRef, name: string, call?: Call): Promise<void>
  abstract tag(ref: ObjectRef, call?: Call): Promise<void>
  /** Also succeeds if another agent was faster. */
  abstract createBucket(): Promise<void>

  get active(): number {
    return this.endpoint.active
  }

  /** Throws IoError BAD_WORK for an object without a name: the request would be for a folder, or the bucket itself. */
  protected pathOf(name: string): string {
    return checkPath(this.#root + encodeKey(checkName(name)))
  }

  protected keyOf(name: string): string {
    return checkPath(`/${this.layout.prefix}${checkName(name)}`).slice(1)
  }

  /** Those of an op have priority over those of the plan. */
  protected optionsOf(call?: Call): OpOptions {
    return { ...this.options, ...call?.options }
  }

  /** Keeps the results of `headersToCreate`. */
  protected creating(call?: Call): readonly Header[] {
    let headers = this.#creating.get(call?.options)
    if (headers === undefined) {
      headers = this.headersToCreate(this.optionsOf(call))
      this.#creating.set(call?.options, headers)
    }
    return headers
  }

  get(ref: ObjectRef, verify: Verify | null, call?: Call): Promise<number> {
    return this.#read(ref, 0, ref.size, undefined, verify, call)
  }

  getRange(ref: ObjectRef, offset: number, length: number, verify: Verify | null, call?: Call): Promise<number> {
    // An empty range can't be written as a header.
    if (length === 0) return this.get(ref, verify, call)
    return this.#read(ref, offset, length, `bytes=${offset}-${offset + length - 1}`, verify, call)
  }

  async #read(
    ref: ObjectRef,
    offset: number,
    length: number,
    range: string | undefined,
    verify: Verify | null,
    call?: Call,
  ): Promise<number> {
    const { readHeaders: headers, getQuery: query = '' } = this.layout
    const { size } = ref
    const path = this.pathOf(ref.dir + ref.file)
    const check =
      verify &&
      new ChunkCheck(this.#buffers.take(length < 0 ? CHUNK_BYTES : Math.min(length, CHUNK_BYTES)), offset, verify)
    try {
      const onData = check?.add.bind(check)
      const { status, bytes } = await this.endpoint.request({
        method: 'GET',
        path,
        query,
        range,
        headers,
        onData,
        call,
      })
      if (range !== undefined && status !== 206) {
        throw new IoError('STORE_REFUSED', `the storage ignored the range and sent all of the object (${status})`)
      }
      check?.end()
      if (size >= 0 && bytes < length) throw new IoError('TRUNCATED', `ends after ${offset + bytes} of ${size} bytes`)
      return bytes
    } finally {
      if (check !== null) this.#buffers.giveBack(check.buffer)
    }
  }

  async put(ref: ObjectRef, size: number, content: Content, partBytes: number | null, call?: Call): Promise<number> {
    const name = ref.dir + ref.file
    const { checksum } = this.layout
    const buffers = this.#buffers
    const part = this.partSize(size, partBytes ?? this.options.partBytes ?? null, call)
    if (part !== null || size > SENT_BYTES) {
      const concurrency = this.optionsOf(call).partConcurrency ?? 1
      const upload = {
        size,
        partBytes: part ?? size,
        concurrency,
        content,
        checksum,
        buffers,
        deadline: this.endpoint.deadline(),
        call,
      }
      if (part !== null) await this.upload(name, upload)
      else await sendParts(upload, (all) => this.endpoint.request(this.putRequest(name, all.body, all.checksum, call)))
      return size
    }
    const buffer = buffers.take(size)
    try {
      // Other lanes use the common memory next.
      const body = content.slice(0, size, buffer)
      await this.endpoint.request(this.putRequest(name, body, checksumOf(checksum, content, body), call))
      return size
    } finally {
      buffers.giveBack(buffer)
    }
  }

  /** Null if the object is sent in one request. */
  protected partSize(size: number, wanted: number | null, _call?: Call): number | null {
    return partSize(size, wanted, this.layout.parts)
  }

  protected putRequest(name: string, body: Buffer | BodyStream, extra: Header | null, call?: Call): HttpRequest {
    return {
      method: 'PUT',
      path: this.pathOf(name),
      query: '',
      body,
      extra,
      headers: this.creating(call),
      creates: true,
      call,
    }
  }

  async stat(ref: ObjectRef, call?: Call): Promise<number> {
    const path = this.pathOf(ref.dir + ref.file)
    return sizeIn(
      await this.endpoint.request({ method: 'HEAD', path, query: '', headers: this.layout.readHeaders, call }),
    )
  }

  async findSize(ref: ObjectRef): Promise<number> {
    // Puts may have replaced objects of the plan by others of any size.
    const key = ref.number < 0 || ref.collection !== null ? null : `${ref.collectionIndex} ${ref.number}`
    const known = key === null ? undefined : this.#sizes.get(key)
    if (known !== undefined) return known
    const size = await this.stat(ref)
    if (size < 0) throw new IoError('STORE_REFUSED', 'the answer has no size')
    if (key !== null) this.#sizes.set(key, size)
    return size
  }

  protected deleteRequest(name: string, call?: Call): HttpRequest {
    return { method: 'DELETE', path: this.pathOf(name), query: '', tolerates: isMissingObject, call }
  }

  async remove(ref: ObjectRef, call?: Call): Promise<number> {
    await this.endpoint.request(this.deleteRequest(ref.dir + ref.file, call))
    return 0
  }

  /** Leaves no version of the object on S3, if the credentials allow that. */
  async erase(name: string): Promise<void> {
    const { headers } = await this.endpoint.request(this.deleteRequest(name))
    if (headers['x-amz-delete-marker'] === 'true') await this.removeMany([name]).catch(() => {})
  }

  async removeMany(paths: readonly string[], call?: Call): Promise<Failures> {
    const failures: Failures = new Map()
    const { batchMax } = this.layout
    for (let at = 0; at < paths.length; at += batchMax) {
      const names = paths.slice(at, at + batchMax)
      const failed = await this.removeBatch(names, call).catch((error) => {
        // At Azure and Google, some kinds of accounts and credentials can't use batches. A cleanup must work there too.
        const isRefused = ['STORE_REFUSED', 'FORBIDDEN', 'NOT_FOUND'].includes(codeOf(error))
        if (call !== undefined || this.base.startsWith('s3:') || !isRefused) throw error
        return this.removeEach(names)
      })
      for (const [name, error] of failed) failures.set(name, error)
    }
    return failures
  }

  protected async removeEach(names: readonly string[]): Promise<Failures> {
    const failures: Failures = new Map()
    for (const name of names)
      await this.endpoint.request(this.deleteRequest(name)).catch((error) => failures.set(name, error))
    return failures
  }

  #list(dir: string, changes: Partial<Listing>): AsyncIterable<readonly string[]> {
    const usual = {
      hasVersions: false,
      entriesMax: S3_PAGE_ENTRIES,
      deadline: this.endpoint.deadline(),
      call: undefined,
    }
    return this.pages({ prefix: this.layout.prefix + dir, ...usual, ...changes })
  }

  async list(dir: string, hasVersions = false, call?: Call): Promise<number> {
    let objects = 0
    for await (const keys of this.#list(dir, { hasVersions, call })) objects += keys.length
    return objects
  }

  /** Checks whether listing is allowed, by asking for one entry. */
  async glance(): Promise<void> {
    for await (const _ of this.#list('', { entriesMax: 1 })) return
  }

  /** Leaves out keys that end with a slash: some tools create them to mark folders. */
  async *walk(dir: string): AsyncIterable<readonly string[]> {
    const { prefix } = this.layout
    for await (const keys of this.#list(dir, { deadline: Number.POSITIVE_INFINITY })) {
      const names = keys.filter((key) => key.startsWith(prefix) && !key.endsWith('/'))
      if (names.length > 0) yield names.map((key) => key.slice(prefix.length))
    }
  }

  describe(ref: ObjectRef): string {
    return this.base + ref.dir + ref.file
  }

  /** Nothing to do: connections belong to the endpoint, which other stores share. */
  close(): void {}
}

function checkName(name: string): string {
  if (name === '' || name.endsWith('/')) throw new IoError('BAD_WORK', 'the object has no name')
  return name
}

/** Collects a body, which arrives in any pieces, into chunks for `verify`. */
class ChunkCheck {
  readonly buffer: Buffer
  readonly #verify: Verify
  #offset: number
  #filled = 0

  constructor(buffer: Buffer, offset: number, verify: Verify) {
    this.buffer = buffer
    this.#offset = offset
    this.#verify = verify
  }

  add(data: Buffer): void {
    for (let at = 0; at < data.length; ) {
      const copied = data.copy(this.buffer, this.#filled, at)
      at += copied
      this.#filled += copied
      if (this.#filled === this.buffer.length) this.end()
    }
  }

  end(): void {
    if (this.#filled === 0) return
    this.#verify(this.#offset, this.buffer.subarray(0, this.#filled))
    this.#offset += this.#filled
    this.#filled = 0
  }
}
