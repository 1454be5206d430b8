/** The requests of Google's JSON API. */

import { z } from 'zod'
import { IoError } from '../../../shared/io-errors.ts'
import { S3_PAGE_ENTRIES } from '../../../work/limits.ts'
import type { Owned } from '../../../work/objects/ownership.ts'
import { deleteInBatch } from '../http/batch.ts'
import type { Header } from '../http/checksum.ts'
import type { BodyStream } from '../http/connection.ts'
import { NO_ANSWER } from '../http/faults.ts'
import { encodePart, queryOf } from '../http/keys.ts'
import { type ListedPage, type Listing, pageSize } from '../http/listing.ts'
import type { HttpRequest, HttpResponse } from '../http/operation.ts'
import { bodyOf, type Upload } from '../http/parts.ts'
import { type Failures, HttpStore, type StoreParts, type Version } from '../http/store.ts'
import { pagesOf, parse } from '../http/xml.ts'
import { parsePlace } from '../s3/place.ts'
import type { Call, ObjectRef } from '../types.ts'

const CHUNKS = {
  wholeMax: 5 * 2 ** 30,
  usual: 16 * 2 ** 20,
  smallest: 1,
  unit: 256 * 1024,
  countMax: Number.POSITIVE_INFINITY,
}
/** The status of an upload that waits for more. */
const INCOMPLETE = 308

/** An upload fails if this many chunks in a row add nothing. */
const STUCK_MAX = 3

const object = z.object({ size: z.coerce.number().default(0) })
const item = z.object({
  name: z.string(),
  size: z.coerce.number().optional(),
  generation: z.coerce.string().optional(),
  timeDeleted: z.string().optional(),
})
const page = z.object({
  items: z.array(item).nullish(),
  nextPageToken: z.string().default(''),
})
const rewrite = z.object({ done: z.boolean(), rewriteToken: z.string().default('') })

function post(value: unknown): Pick<HttpRequest, 'method' | 'headers' | 'body'> {
  return { method: 'POST', headers: [['content-type', 'application/json']], body: Buffer.from(JSON.stringify(value)) }
}

/** Reads, writes, lists and deletes the objects below one prefix of a Google Cloud Storage bucket, through the JSON API. */
export class JsonStore extends HttpStore {
  readonly #project: string
  readonly #uploadPath: string

  constructor(parts: StoreParts, project: string) {
    const { bucket, prefix } = parsePlace(parts.base)
    const root = parts.endpoint.pathOf(`/storage/v1/b/${bucket}/o/`)
    const checksum = parts.options.checksum === 'md5' ? 'md5' : 'none'
    super(parts, {
      bucket,
      prefix,
      root,
      checksum,
      parts: CHUNKS,
      batchMax: 100,
      versionKey: 'generation',
      readHeaders: [],
      getQuery: 'alt=media',
    })
    this.#project = project
    this.#uploadPath = parts.endpoint.pathOf(`/upload/storage/v1/b/${bucket}/o`)
  }

  async #ask<T>(request: HttpRequest, schema: z.ZodType<T>): Promise<T> {
    const { text, bytes } = await this.endpoint.request(request)
    const body = text.startsWith('{') ? parse(text) : undefined
    if (body === null)
      throw new IoError('TRUNCATED', `the answer's JSON breaks off or is damaged (${bytes} bytes)`, NO_ANSWER)
    const read = schema.safeParse(body)
    if (!read.success) throw new IoError('STORE_REFUSED', "the answer isn't one of Google's JSON API")
    return read.data
  }

  protected override pathOf(name: string): string {
    return this.layout.root + encodePart(this.keyOf(name))
  }

  protected headersToCreate(): Header[] {
    return []
  }

  protected override putRequest(name: string, body: Buffer | BodyStream, md5: Header | null, call?: Call): HttpRequest {
    const query = `name=${encodePart(this.keyOf(name))}&uploadType=media`
    return {
      kind: 'googleObject',
      method: 'POST',
      path: this.#uploadPath,
      query,
      body,
      extra: md5 && ['x-goog-hash', `md5=${md5[1]}`],
      creates: true,
      call,
    }
  }

  override readonly versionHeader = 'x-goog-generation'
  override readonly labelHeader = 'x-goog-meta-paceline'

  protected override withCondition(request: HttpRequest, version: string | null): HttpRequest {
    return { ...request, query: `ifGenerationMatch=${encodePart(version ?? '0')}&${request.query}` }
  }

  protected override pinnedTo(answer: HttpResponse, get: HttpRequest): HttpRequest | null {
    const generation = answer.headers[this.versionHeader]
    return typeof generation === 'string' ? this.withCondition(get, generation) : super.pinnedTo(answer, get)
  }

  /** A plain upload has no place for a storage class, so an object with one is sent as a resumable upload of one chunk. */
  protected override partSize(size: number, wanted: number | null, call?: Call): number | null {
    return super.partSize(size, wanted) ?? (this.optionsOf(call).storageClass === undefined ? null : Math.max(1, size))
  }

  /** A resumable upload, whose chunks must arrive in order. */
  protected async upload(name: string, upload: Upload): Promise<void> {
    const { size, partBytes, deadline, call } = upload
    const common = { path: this.#uploadPath, deadline, call }
    const about = { name: this.keyOf(name), storageClass: this.optionsOf(call).storageClass }
    const begun = await this.endpoint.request({
      ...common,
      ...post(about),
      kind: 'googleUpload',
      query: 'uploadType=resumable',
      creates: true,
    })
    // Only its query: the token must not go to another host.
    const query = URL.parse(String(begun.headers.location))?.search.slice(1)
    if (query === undefined) throw new IoError('STORE_REFUSED', 'the answer has no upload ID')
    // Google may store only the start of a chunk. Its answer says how much it has, and the next chunk starts there.
    for (let offset = 0, chunksInVain = 0; chunksInVain < STUCK_MAX;) {
      const end = Math.min(size, offset + partBytes)
      const extra = ['content-range', `bytes ${offset === size ? '*' : `${offset}-${end - 1}`}/${size}`] as const
      const body = bodyOf(upload, offset, end - offset)
      const tolerates = (status: number): boolean => status === INCOMPLETE
      const { status, headers } = await this.endpoint.request({
        ...common,
        kind: 'googleObject',
        method: 'PUT',
        query,
        body,
        extra,
        tolerates,
        isLongCall: end === size,
      })
      if (status !== INCOMPLETE) return
      const lastStoredByte = Number(/^bytes=0-(\d+)$/.exec(String(headers.range))?.[1] ?? -1)
      const stored = Math.min(end, lastStoredByte + 1)
      if (stored < end) this.endpoint.onRepeat(false)
      chunksInVain = stored > offset ? 0 : chunksInVain + 1
      offset = stored
    }
    throw new IoError('STORE_REFUSED', 'the upload makes no progress: the storage keeps none of the chunks')
  }

  override async stat(ref: ObjectRef, call?: Call): Promise<number> {
    const path = this.pathOf(ref.dir + ref.file)
    return (await this.#ask({ kind: 'googleObject', method: 'GET', path, query: '', call }, object)).size
  }

  async copy(from: this, ref: ObjectRef, name: string, call?: Call): Promise<void> {
    const path = `${from.pathOf(ref.dir + ref.file)}/rewriteTo/b/${this.layout.bucket}/o/${encodePart(this.keyOf(name))}`
    const request = {
      ...post({ storageClass: this.optionsOf(call).storageClass }),
      kind: 'googleCopy' as const,
      path,
      deadline: this.endpoint.deadline(),
      call,
    }
    const until = this.endpoint.longDeadline()
    for (let state = { done: false, rewriteToken: '' }; !state.done;) {
      if (performance.now() > until)
        throw new IoError('TIMED_OUT', 'the copy was not complete in time: raise op_timeout')
      state = await this.#ask({ ...request, query: queryOf({ rewriteToken: state.rewriteToken }) }, rewrite)
    }
  }

  tag(): Promise<void> {
    throw new IoError('BAD_WORK', 'objects at Google have no tags')
  }

  protected removeBatch(versions: readonly Version[], call?: Call): Promise<Failures> {
    const batch = { path: this.endpoint.pathOf('/batch/storage/v1'), query: '', call }
    const deletes = versions.map((version) => [version.name, this.deleteRequest(version)] as const)
    return deleteInBatch(this.endpoint, batch, deletes)
  }

  protected async *hidden({ start, hasObject }: Owned): AsyncIterable<readonly Version[]> {
    const { prefix } = this.layout
    const listing = { prefix: prefix + start, hasVersions: true, entriesMax: S3_PAGE_ENTRIES }
    const all = { ...listing, deadline: Number.POSITIVE_INFINITY, call: undefined }
    for await (const items of this.#items(all, 'name,generation,timeDeleted')) {
      const old = items.filter(({ name, timeDeleted }) => name.startsWith(prefix) && timeDeleted !== undefined)
      const versions = old.map(({ name, generation }) => ({ name: name.slice(prefix.length), id: generation }))
      yield versions.filter(({ name }) => hasObject(name))
    }
  }

  protected async *pages(listing: Listing): AsyncIterable<ListedPage> {
    for await (const items of this.#items(listing, listing.hasSizes === true ? 'name,size' : 'name')) {
      yield { names: items.map(({ name }) => name), sizes: items.flatMap(({ size }) => size ?? []) }
    }
  }

  async *#items(listing: Listing, fields: string): AsyncIterable<z.infer<typeof item>[]> {
    const { prefix, hasVersions, after = '', deadline, call } = listing
    const wanted = (pageToken: string) => ({
      fields: `items(${fields}),nextPageToken`,
      maxResults: pageSize(listing, pageToken),
      prefix,
      startOffset: after,
      versions: hasVersions ? 'true' : '',
      pageToken,
    })
    const request = { kind: 'googleList', method: 'GET', path: this.layout.root.slice(0, -1), deadline, call } as const
    const ask = ([pageToken = '']: readonly string[]) =>
      this.#ask({ ...request, query: queryOf(wanted(pageToken)) }, page).catch(this.endpoint.failAtBucket)
    for await (const { items } of pagesOf(ask, ({ nextPageToken }) => (nextPageToken === '' ? null : [nextPageToken])))
      yield items ?? []
  }

  async createBucket(): Promise<void> {
    const bucket = {
      name: this.layout.bucket,
      versioning: { enabled: this.options.createBucket === 'versioned' },
      // By default, Google keeps and bills deleted objects for 7 days.
      softDeletePolicy: { retentionDurationSeconds: '0' },
    }
    const path = this.endpoint.pathOf('/storage/v1/b')
    await this.endpoint.request({
      ...post(bucket),
      kind: 'set',
      path,
      query: queryOf({ project: this.#project }),
      tolerates: (status) => status === 409,
    })
  }
}
