/** The requests of S3. */

import { hash } from 'node:crypto'
import { codeOf } from '../../../shared/io-errors.ts'
import { SERVICES } from '../../../shared/schemes.ts'
import { PAGE_BYTES, S3_PART_BYTES_MIN, S3_SINGLE_PUT_BYTES_MAX } from '../../../work/limits.ts'
import type { Owned } from '../../../work/objects/ownership.ts'
import type { AgentCause } from '../../../work/results/causes.ts'
import type { OpOptions } from '../../../work/types.ts'
import { type Header, md5Of, withValues } from '../http/checksum.ts'
import { OTHER_CHANGE_UNDER_WAY } from '../http/faults.ts'
import { encodeKey, queryOf } from '../http/keys.ts'
import { type ListedPage, type Listing, pageSize } from '../http/listing.ts'
import type { HttpResponse } from '../http/operation.ts'
import type { Upload } from '../http/parts.ts'
import { type Failures, HttpStore, isCleanup, type Layout, type StoreParts, type Version } from '../http/store.ts'
import {
  escapeText,
  markersCalled,
  pagesOf,
  parseListEtags,
  parseListPage,
  parseListSizes,
  tagSet,
} from '../http/xml.ts'
import type { Call, ObjectRef } from '../types.ts'
import { AFTER_VERSION, Bulk, DELETES_MAX, fitsInXml } from './bulk.ts'
import { parsePlace } from './place.ts'
import type { S3Settings } from './settings.ts'
import { upload } from './upload.ts'

const PARTS = {
  wholeMax: S3_SINGLE_PUT_BYTES_MAX,
  usual: S3_PART_BYTES_MIN,
  smallest: S3_PART_BYTES_MIN,
  unit: PAGE_BYTES,
  countMax: SERVICES.s3.partsMax,
}
const NAMESPACE = 'xmlns="http://s3.amazonaws.com/doc/2006-03-01/"'
const ENCRYPTIONS = { 'sse-s3': 'AES256', 'sse-kms': 'aws:kms', 'sse-c': undefined } as const

/** How a service with S3's interface differs from S3. */
export interface Dialect extends Pick<Layout, 'versionKey'> {
  /** Whether a cleanup looks up the versions of a batch first. */
  readonly batchesVersions: boolean
  /** For listings of versions. */
  readonly versionHeaders: readonly Header[]
}

const S3: Dialect = { batchesVersions: true, versionKey: 'versionId', versionHeaders: [] }

/** Reads, writes, lists and deletes the objects below one prefix of a bucket, through the S3 API. */
export class S3Store extends HttpStore {
  /** By the headers that create an object. The signer is faster with a list that it knows. */
  readonly #copyHeaders = new Map<readonly Header[], readonly Header[]>()
  readonly #settings: S3Settings
  readonly #bucketPath: string
  readonly #bulk: Bulk
  readonly #batchesVersions: boolean

  constructor(parts: StoreParts, settings: S3Settings, { versionHeaders, versionKey, batchesVersions } = S3) {
    const { bucket, prefix } = parsePlace(parts.base)
    const root = parts.endpoint.pathOf(settings.isVirtual ? '/' : `/${bucket}/`)
    const { checksum, customerKey } = settings
    super(parts, {
      bucket,
      prefix,
      root,
      checksum,
      parts: PARTS,
      batchMax: DELETES_MAX,
      versionKey,
      readHeaders: keyHeaders('x-amz', customerKey),
    })
    this.#settings = settings
    this.#batchesVersions = batchesVersions
    this.#bucketPath = settings.isVirtual ? root : root.slice(0, -1)
    this.#bulk = new Bulk(parts.endpoint, this.#bucketPath, versionHeaders)
  }

  protected headersToCreate({ storageClass, tags }: OpOptions): Header[] {
    const { encryption, kmsKeyId } = this.options
    const headers = withValues({
      'x-amz-storage-class': storageClass,
      'x-amz-tagging': tags && queryOf(tags, true),
      'x-amz-server-side-encryption': encryption && ENCRYPTIONS[encryption],
      'x-amz-server-side-encryption-aws-kms-key-id': kmsKeyId,
    })
    return [...headers, ...this.layout.readHeaders]
  }

  protected upload(name: string, parts: Upload): Promise<void> {
    return upload(this.endpoint, this.pathOf(name), parts, this.creating(parts.call), this.layout.readHeaders)
  }

  async copy(from: this, ref: ObjectRef, name: string, call?: Call): Promise<void> {
    const source = `/${from.layout.bucket}/${encodeKey(from.keyOf(ref.dir + ref.file))}`
    await this.endpoint.request({
      kind: 'copy',
      method: 'PUT',
      path: this.pathOf(name),
      query: '',
      extra: ['x-amz-copy-source', source],
      headers: this.#copyHeaders.getOrInsertComputed(this.creating(call), (own) => this.#headersToCopy(own)),
      creates: true,
      call,
    })
  }

  /** `own`: the headers that describe the new object. */
  #headersToCopy(own: readonly Header[]): Header[] {
    const headers = [...own, ...keyHeaders('x-amz-copy-source', this.#settings.customerKey)]
    if (own.some(([key]) => key === 'x-amz-tagging')) headers.push(['x-amz-tagging-directive', 'REPLACE'])
    return headers
  }

  async tag(ref: ObjectRef, call?: Call): Promise<void> {
    const body = Buffer.from(`<Tagging ${NAMESPACE}>${tagSet(this.optionsOf(call).tags)}</Tagging>`)
    const path = this.pathOf(ref.dir + ref.file)
    await this.endpoint.request({ kind: 'set', method: 'PUT', path, query: 'tagging=', body, extra: md5Of(body), call })
  }

  /** Deletes in bulk. Keys that XML can't hold are deleted one by one, and in a cleanup also those that failed for a passing reason. */
  protected async removeBatch(wanted: readonly Version[], call?: Call): Promise<Failures> {
    const failures: Failures = new Map()
    const keysToRepeat = new Set<string>()
    const named = wanted
      .map(({ name, id = null }) => ({ key: this.keyOf(name), id }))
      .filter(({ key }) => fitsInXml(key))
    for (let at = 0; at < named.length; at += DELETES_MAX) {
      for (const [key, { error, mayPass }] of await this.#bulk.delete(named.slice(at, at + DELETES_MAX), call)) {
        const isRepeatedByCaller = error.code === 'THROTTLED' && this.endpoint.persistence !== undefined
        // A workload measures batches, so only a cleanup tries single objects again.
        if (mayPass && !isRepeatedByCaller && isCleanup(call)) {
          keysToRepeat.add(key)
          this.endpoint.onRepeat(error.code === 'THROTTLED')
        } else failures.set(key.slice(this.layout.prefix.length), error)
      }
    }
    const single = wanted.filter(({ name }) => keysToRepeat.has(this.keyOf(name)) || !fitsInXml(this.keyOf(name)))
    return new Map([...failures, ...(await this.removeEach(single))])
  }

  /** Deleting versions directly saves the delete markers. If they can't be listed here, `removeHidden` deletes or reports them. */
  protected override async withVersions(objects: readonly Version[]): Promise<readonly Version[]> {
    const keys = objects.map(({ name }) => this.keyOf(name))
    if (!this.#batchesVersions || (await this.#bulk.hasVersions()) !== true) return objects
    const { prefix } = this.layout
    try {
      const found = await this.#bulk.versionsOf(prefix, keys.filter(fitsInXml))
      const versions = found.map(({ key, id }) => ({ name: key.slice(prefix.length), id: id ?? undefined }))
      return [...objects.filter(({ name }) => !fitsInXml(this.keyOf(name))), ...versions]
    } catch (error) {
      if (codeOf(error) !== 'FORBIDDEN') throw error
      return objects
    }
  }

  /** If versions are suspended, MinIO leaves a marker without saying so. */
  protected override mayKeepVersions({ headers }: HttpResponse): boolean | Promise<boolean> {
    return headers['x-amz-delete-marker'] === 'true' || this.#bulk.hasVersions().then(Boolean)
  }

  async isUnversioned(probe: string): Promise<boolean> {
    if ((await this.#bulk.hasVersions()) === true) return false

    const id = await this.write(probe, Buffer.alloc(0))
    const deleted = await this.deleteOne(probe)
    if (id === undefined && !(await this.mayKeepVersions(deleted))) return true

    await this.eraseVersions(probe, id, deleted)
    return false
  }

  get hasOpenUploads(): boolean {
    const { openUploads } = this.#settings
    return openUploads !== undefined && Atomics.load(openUploads, 0) > 0
  }

  async abortUploads({ start, hasObject }: Owned): Promise<void> {
    const { prefix } = this.layout
    for await (const { key, id } of this.#bulk.uploads(prefix + start)) {
      const name = key.slice(prefix.length)
      if (key.startsWith(prefix) && hasObject(name)) await this.#bulk.abort(this.pathOf(name), id)
    }
  }

  protected async *hidden({ start, hasObject }: Owned): AsyncIterable<readonly Version[]> {
    const hasVersions = await this.#bulk.hasVersions()
    if (hasVersions === false) return
    const { prefix } = this.layout
    try {
      for await (const keys of this.#bulk.keysWithHistory(prefix + start)) {
        const own = keys.filter((key) => key.startsWith(prefix) && hasObject(key.slice(prefix.length)))
        const versions = (await this.#bulk.versionsOf(prefix + start, own)).filter(({ state }) => state !== 'current')
        yield versions.map(({ key, id }) => ({ name: key.slice(prefix.length), id: id ?? undefined }))
      }
    } catch (error) {
      // A server that knows neither request has no versions.
      if (hasVersions === true || !['STORE_REFUSED', 'NOT_FOUND'].includes(codeOf(error))) throw error
    }
  }

  protected async *pages(listing: Listing): AsyncIterable<ListedPage> {
    const { hasVersions, entriesMax, deadline, call } = listing
    const prefix = listing.prefix === '' ? null : listing.prefix
    const ask = (markers: readonly string[]): Promise<HttpResponse> => {
      if (hasVersions) return this.#bulk.versionPage(prefix, markers, { deadline, call }, entriesMax)

      const [token = ''] = markers
      const query = queryOf({
        'continuation-token': token,
        delimiter: listing.isGlance === true ? '/' : '',
        'encoding-type': 'url',
        'list-type': '2',
        'max-keys': pageSize(listing, token),
        prefix,
        'start-after': token === '' ? (listing.after ?? '') : '',
      })
      return this.endpoint
        .getText('list', this.#bucketPath, query, { deadline, call })
        .catch(this.endpoint.failAtBucket)
    }
    for await (const { text } of pagesOf(ask, hasVersions ? AFTER_VERSION : markersCalled('NextContinuationToken'))) {
      const sizes = listing.hasSizes === true ? parseListSizes(text) : []
      yield { names: parseListPage(text), sizes, ...parseListEtags(text, listing) }
    }
  }

  async createBucket(_note: (found: AgentCause) => void): Promise<void> {
    const { region } = this.#settings
    const place = `<CreateBucketConfiguration ${NAMESPACE}><LocationConstraint>${escapeText(region)}</LocationConstraint></CreateBucketConfiguration>`
    const request = { kind: 'set', method: 'PUT', path: this.#bucketPath } as const
    await this.endpoint.request({
      ...request,
      query: '',
      // AWS refuses the name of its default region.
      body: Buffer.from(['us-east-1', 'auto'].includes(region) ? '' : place),
      // Another agent was faster.
      tolerates: (status, code) => status === 409 && code !== OTHER_CHANGE_UNDER_WAY,
    })
    if (this.#settings.customerKey !== null) await this.#allowCustomerKeys()
    if (this.options.createBucket !== 'versioned') return
    const body = Buffer.from(`<VersioningConfiguration ${NAMESPACE}><Status>Enabled</Status></VersioningConfiguration>`)
    await this.endpoint.request({ ...request, query: 'versioning=', body, extra: md5Of(body) })
  }

  /** New buckets at AWS block SSE-C. Other servers allow it, and may refuse this request. */
  async #allowCustomerKeys(): Promise<void> {
    const usual =
      '<ApplyServerSideEncryptionByDefault><SSEAlgorithm>AES256</SSEAlgorithm></ApplyServerSideEncryptionByDefault>'
    const rule = `<Rule>${usual}<BlockedEncryptionTypes><EncryptionType>NONE</EncryptionType></BlockedEncryptionTypes></Rule>`
    const body = Buffer.from(
      `<ServerSideEncryptionConfiguration ${NAMESPACE}>${rule}</ServerSideEncryptionConfiguration>`,
    )
    const request = { kind: 'set', method: 'PUT', path: this.#bucketPath, query: 'encryption=', body } as const
    // If SSE-C stays blocked, the first put says so.
    await this.endpoint.request({
      ...request,
      extra: md5Of(body),
      tolerates: (status, code) => (status < 500 || status === 501) && code !== OTHER_CHANGE_UNDER_WAY,
    })
  }
}

/** For SSE-C. `key`: base64. */
function keyHeaders(start: string, key: string | null): Header[] {
  if (key === null) return []
  const name = `${start}-server-side-encryption-customer`
  return [
    [`${name}-algorithm`, 'AES256'],
    [`${name}-key`, key],
    [`${name}-key-md5`, hash('md5', Buffer.from(key, 'base64'), 'base64')],
  ]
}
