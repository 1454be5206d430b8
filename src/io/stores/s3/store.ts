/** The requests of S3. Google's XML API takes them too. */

import { hash } from 'node:crypto'
import { PAGE_BYTES, S3_PART_BYTES_MIN, S3_PARTS_MAX, S3_SINGLE_PUT_BYTES_MAX } from '../../shared/limits.ts'
import type { OpOptions } from '../../shared/types.ts'
import { type Header, md5Of, withValues } from '../http/checksum.ts'
import { encodeKey, queryOf } from '../http/keys.ts'
import type { Upload } from '../http/parts.ts'
import { type Failures, HttpStore, type Listing, type StoreParts } from '../http/store.ts'
import { escapeText, Pages, parseListPage, tagSet } from '../http/xml.ts'
import type { Call, ObjectRef } from '../types.ts'
import { Bulk, DELETES_MAX, isWritable } from './bulk.ts'
import { parsePlace } from './place.ts'
import type { S3Settings } from './settings.ts'
import { upload } from './upload.ts'

const PARTS = {
  wholeMax: S3_SINGLE_PUT_BYTES_MAX,
  usual: S3_PART_BYTES_MIN,
  smallest: S3_PART_BYTES_MIN,
  unit: PAGE_BYTES,
  countMax: S3_PARTS_MAX,
}
const NAMESPACE = 'xmlns="http://s3.amazonaws.com/doc/2006-03-01/"'
const ENCRYPTIONS = { 'sse-s3': 'AES256', 'sse-kms': 'aws:kms', 'sse-c': undefined } as const

export class S3Store extends HttpStore {
  readonly #settings: S3Settings
  readonly #bucket: string
  readonly #bucketPath: string
  readonly #bulk: Bulk

  constructor(parts: StoreParts, settings: S3Settings) {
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
      readHeaders: keyHeaders('x-amz', customerKey),
    })
    this.#settings = settings
    this.#bucket = bucket
    this.#bucketPath = settings.isVirtual ? root : root.slice(0, -1)
    this.#bulk = new Bulk(parts.endpoint, this.#bucketPath)
  }

  protected headersToCreate({ storageClass, tags }: OpOptions): Header[] {
    if (this.base.startsWith('gs:')) return withValues({ 'x-amz-storage-class': storageClass })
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
    const source = `/${from.#bucket}/${encodeKey(from.keyOf(ref.dir + ref.file))}`
    const own = this.creating(call)
    const headers: Header[] = [
      ...own,
      ['x-amz-copy-source', source],
      ...keyHeaders('x-amz-copy-source', this.#settings.customerKey),
    ]
    if (own.some(([key]) => key === 'x-amz-tagging')) headers.push(['x-amz-tagging-directive', 'REPLACE'])
    await this.endpoint.request({
      method: 'PUT',
      path: this.pathOf(name),
      query: '',
      headers,
      creates: true,
      wantsText: true,
      call,
    })
  }

  async tag(ref: ObjectRef, call?: Call): Promise<void> {
    const body = Buffer.from(`<Tagging ${NAMESPACE}>${tagSet(this.optionsOf(call).tags)}</Tagging>`)
    const path = this.pathOf(ref.dir + ref.file)
    await this.endpoint.request({ method: 'PUT', path, query: 'tagging=', body, extra: md5Of(body), call })
  }

  protected async removeBatch(names: readonly string[], call?: Call): Promise<Failures> {
    const bulk = this.#bulk
    const keys = names.map((name) => this.keyOf(name)).filter(isWritable)
    // Google has generations instead of version IDs.
    const hasVersions = call === undefined && this.base.startsWith('s3:') && (await bulk.hasVersions())
    const versions = hasVersions ? await bulk.versionsOf(keys) : keys.map((key) => ({ key, id: null }))
    const failures = await this.removeEach(names.filter((name) => !isWritable(this.keyOf(name))))
    for (let at = 0; at < versions.length; at += DELETES_MAX) {
      for (const [key, error] of await bulk.delete(versions.slice(at, at + DELETES_MAX), call)) {
        failures.set(key.slice(this.layout.prefix.length), error)
      }
    }
    return failures
  }

  async abortUploads(isOurs: (path: string) => boolean): Promise<void> {
    const { prefix } = this.layout
    for await (const { key, id } of this.#bulk.uploads(prefix)) {
      const name = key.slice(prefix.length)
      if (key.startsWith(prefix) && isOurs(name)) await this.#bulk.abort(this.pathOf(name), id)
    }
  }

  async removeHidden(isOurs: (path: string) => boolean): Promise<void> {
    if (!this.base.startsWith('s3:') || !(await this.#bulk.hasVersions())) return
    const { prefix } = this.layout
    for await (const keys of this.#bulk.deletedKeys(prefix)) {
      const names = keys.filter((key) => key.startsWith(prefix)).map((key) => key.slice(prefix.length))
      const [error] = (await this.removeMany(names.filter(isOurs))).values()
      if (error !== undefined) throw error
    }
  }

  protected async *pages({
    prefix,
    hasVersions,
    entriesMax,
    deadline,
    call,
  }: Listing): AsyncIterable<readonly string[]> {
    const pages = hasVersions ? new Pages('NextKeyMarker', 'NextVersionIdMarker') : new Pages('NextContinuationToken')
    for (let next: readonly string[] | null = []; next !== null; ) {
      const [from = '', version = ''] = next
      const common = { 'max-keys': `${entriesMax}`, prefix: prefix === '' ? null : prefix }
      const query = hasVersions
        ? queryOf({ 'key-marker': from, ...common, 'version-id-marker': version, versions: null })
        : queryOf({
            'continuation-token': from,
            delimiter: entriesMax === 1 ? '/' : '',
            'encoding-type': 'url',
            'list-type': '2',
            ...common,
          })
      const { text } = await this.endpoint.request({
        method: 'GET',
        path: this.#bucketPath,
        query,
        wantsText: true,
        deadline,
        call,
      })
      yield parseListPage(text, hasVersions ? '<List' : '<ListBucketResult')
      next = pages.after(text)
    }
  }

  async createBucket(): Promise<void> {
    const { region } = this.#settings
    const place = `<CreateBucketConfiguration ${NAMESPACE}><LocationConstraint>${escapeText(region)}</LocationConstraint></CreateBucketConfiguration>`
    const request = { method: 'PUT', path: this.#bucketPath, tolerates: (status: number) => status === 409 } as const
    // AWS refuses the name of its default region.
    await this.endpoint.request({
      ...request,
      query: '',
      body: Buffer.from(['us-east-1', 'auto'].includes(region) ? '' : place),
    })
    if (this.options.createBucket !== 'versioned') return
    const body = Buffer.from(`<VersioningConfiguration ${NAMESPACE}><Status>Enabled</Status></VersioningConfiguration>`)
    await this.endpoint.request({ ...request, query: 'versioning=', body, extra: md5Of(body) })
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
