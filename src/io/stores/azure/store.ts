/** The requests of Azure Blob Storage. Objects are block blobs. */

import { randomBytes } from 'node:crypto'
import { setTimeout as pause } from 'node:timers/promises'
import { causeCodeOf, codeOf, IoError } from '../../../shared/io-errors.ts'
import { AZURE_PUT_BYTES_MAX, SERVICES } from '../../../shared/schemes.ts'
import { PAGE_BYTES, S3_PAGE_ENTRIES } from '../../../work/limits.ts'
import type { Owned } from '../../../work/objects/ownership.ts'
import type { OpOptions } from '../../../work/types.ts'
import { deleteInBatch } from '../http/batch.ts'
import { type Header, withValues } from '../http/checksum.ts'
import { BLOCKS_ARE_GONE, isMissingObject } from '../http/faults.ts'
import { encodeKey, queryOf } from '../http/keys.ts'
import { type ListedPage, type Listing, pageSize } from '../http/listing.ts'
import { sendParts, type Upload } from '../http/parts.ts'
import { type Failures, HttpStore, type StoreParts, type Version } from '../http/store.ts'
import { decodeEntities, decodeUrl, pagesOf, parseListEtags, tagSet, textOf, valuesOf } from '../http/xml.ts'
import type { Call, ObjectRef } from '../types.ts'
import { parsePlace } from './settings.ts'

const BLOCKS = {
  wholeMax: AZURE_PUT_BYTES_MAX,
  usual: 8 * 2 ** 20,
  smallest: 1,
  unit: PAGE_BYTES,
  countMax: SERVICES.az.partsMax,
}
const XML = '<?xml version="1.0" encoding="utf-8"?>'
/** How often a copy that continues on the server is looked at, ms. */
const COPY_LOOK_MS = 100
/** Folders that are deleted at the same time. */
const FOLDERS_AT_ONCE = 16
/** In a list of blocks, these headers describe the list. The blob gets them with `x-ms-blob-` in front. */
const BLOB_HEADERS = /^(?:content-(?:type|encoding|language|disposition)|cache-control)$/

const NAMES = /<Name([^>]*)>([^<]*)/g
const SIZES = /<Content-Length>(\d+)</g
/** Accounts with a hierarchical namespace list their folders too. */
const FOLDER = /<ResourceType>directory</

/** One entry of a listing. */
interface Blob {
  readonly key: string
  readonly xml: string
}

const isFolder = ({ xml }: Blob): boolean => FOLDER.test(xml)

function keysIn(xml: string): string[] {
  return valuesOf(xml, NAMES, (attributes, name) =>
    attributes.includes('Encoded="true"') ? decodeUrl(name) : decodeEntities(name),
  )
}

/** It is at the end of a page, and empty on the last one. */
function nextMarker({ text }: { readonly text: string }): string[] | null {
  const marker = textOf(text.slice(Math.max(0, text.lastIndexOf('<NextMarker'))), 'NextMarker')
  return marker === null ? null : [marker]
}

function blobsIn(page: string): Blob[] {
  const [, ...blobs] = page.split('<Blob>')
  return blobs.map((xml) => ({ key: keysIn(xml)[0] ?? '', xml }))
}

/** Dividing a page into its entries costs more than all the rest, so only a page with folders is divided. */
function withoutFolders(page: string): string {
  if (!FOLDER.test(page)) return page
  return blobsIn(page)
    .flatMap((blob) => (isFolder(blob) ? [] : blob.xml))
    .join('')
}

/** Uploads, copies, tags, lists and deletes block blobs below one prefix of an Azure container. */
export class AzureStore extends HttpStore {
  readonly #containerPath: string

  constructor(parts: StoreParts) {
    const { account, container, prefix } = parsePlace(parts.base)
    const root = parts.endpoint.pathOf(`/${container}/`)
    const checksum = parts.options.checksum === 'md5' ? 'md5' : 'none'
    super(parts, {
      bucket: `${account}/${container}`,
      prefix,
      root,
      checksum,
      parts: BLOCKS,
      batchMax: 256,
      versionKey: 'versionid',
      readHeaders: [],
    })
    this.#containerPath = root.slice(0, -1)
  }

  override readonly labelHeader = 'x-ms-meta-paceline'

  protected headersToCreate(options: OpOptions): Header[] {
    return [['x-ms-blob-type', 'BlockBlob'], ...propertiesOf(options)]
  }

  /**
   * When a blob is written or deleted, Azure discards the blocks of all other uploads to it. Those uploads start again, as long as the
   * blob's ETag shows that another writer has got through in the meantime.
   */
  protected async upload(name: string, upload: Upload): Promise<void> {
    const { deadline, call } = upload
    let formerTag: string | undefined
    for (;;) {
      try {
        return await this.#uploadOnce(name, upload)
      } catch (error) {
        // A caller with its own last request judges the answer itself.
        if (causeCodeOf(error) !== BLOCKS_ARE_GONE || upload.complete !== undefined) throw error

        const tag = await this.#etagOf(name, deadline)
        if (tag === formerTag) throw error
        formerTag = tag
      }

      this.countRetry(call)
    }
  }

  /** Empty if the blob is missing, or may not be read. */
  async #etagOf(name: string, deadline: number): Promise<string> {
    const tolerates = (status: number): boolean => status === 403 || status === 404
    const request = { kind: 'head', method: 'HEAD', path: this.pathOf(name), query: '', deadline, tolerates } as const
    return String((await this.endpoint.request(request)).headers.etag ?? '')
  }

  async #uploadOnce(name: string, upload: Upload): Promise<void> {
    const { deadline, call, complete = (request) => this.endpoint.request(request) } = upload
    const common = { method: 'PUT', path: this.pathOf(name), deadline, call } as const
    // IDs are base64 of one length. Two lanes may write the same blob, and their blocks must not mix.
    const start = randomBytes(8).toString('hex')
    const blocks = await sendParts(upload, async ({ index, body, checksum }) => {
      const id = start + String(index).padStart(8, '0')
      const query = `blockid=${id}&comp=block`
      await this.endpoint.request({ ...common, kind: 'azureBlock', query, body, extra: checksum })
      return `<Latest>${id}</Latest>`
    })
    const body = Buffer.from(`${XML}<BlockList>${blocks.join('')}</BlockList>`)
    const ofBlob = Object.entries({ ...this.options.headers, ...call?.options?.headers })
      .filter(([header]) => BLOB_HEADERS.test(header))
      .map(([header, value]): Header => [`x-ms-blob-${header}`, value])
    await complete({
      ...common,
      kind: 'put',
      query: 'comp=blocklist',
      isLongCall: true,
      body,
      headers: [...propertiesOf(this.optionsOf(call)), ...ofBlob],
      creates: true,
    })
  }

  async copy(from: this, ref: ObjectRef, name: string, call?: Call): Promise<void> {
    const source =
      new URL(from.endpoint.url).origin + from.endpoint.targetOf({ path: from.pathOf(ref.dir + ref.file), query: '' })
    const headers: Header[] = [['x-ms-copy-source', source], ...propertiesOf(this.optionsOf(call))]
    const common = { path: this.pathOf(name), query: '', deadline: this.endpoint.deadline(), call }
    const until = this.endpoint.longDeadline()
    let answer = await this.endpoint.request({ ...common, kind: 'azureCopy', method: 'PUT', headers, creates: true })
    while (answer.headers['x-ms-copy-status'] === 'pending') {
      if (performance.now() > until)
        throw new IoError('TIMED_OUT', 'the copy was not complete in time: raise op_timeout')
      await pause(COPY_LOOK_MS)
      answer = await this.endpoint.request({ ...common, kind: 'azureCopy', method: 'HEAD' })
    }
    if (answer.headers['x-ms-copy-status'] !== 'success')
      throw new IoError('STORE_REFUSED', 'the copy failed on the server')
  }

  async tag(ref: ObjectRef, call?: Call): Promise<void> {
    const body = Buffer.from(`${XML}<Tags>${tagSet(this.optionsOf(call).tags)}</Tags>`)
    const headers = [['content-type', 'application/xml']] as const
    await this.endpoint.request({
      kind: 'set',
      method: 'PUT',
      path: this.pathOf(ref.dir + ref.file),
      query: 'comp=tags',
      body,
      headers,
      call,
    })
  }

  protected removeBatch(versions: readonly Version[], call?: Call): Promise<Failures> {
    // A SAS token for the whole account names its resource types. Azurite only takes its batches at the account.
    const isAccountToken = new URLSearchParams(this.endpoint.authorizer.query).has('srt')
    const batch = isAccountToken
      ? { path: this.endpoint.pathOf('/'), query: 'comp=batch', call }
      : { path: this.#containerPath, query: 'comp=batch&restype=container', call }
    const deletes = versions.map((version) => [version.name, this.deleteRequest(version)] as const)
    return deleteInBatch(this.endpoint, batch, deletes)
  }

  /** Yields the old versions and unfinished uploads that the plan owns. After the last page, it also deletes the plan's empty folders. */
  protected async *hidden({ start, hasObject, hasFolder }: Owned): AsyncIterable<readonly Version[]> {
    const { prefix } = this.layout
    const folders: string[] = []
    for await (const blobs of this.#everything(prefix + start)) {
      const versions: Version[] = []
      for (const blob of blobs.filter(({ key }) => key.startsWith(prefix))) {
        const name = blob.key.slice(prefix.length)
        const id = textOf(blob.xml, 'VersionId') ?? undefined
        // A blob that only has uncommitted blocks is listed without a time.
        const isUncommitted = id === undefined && !blob.xml.includes('<Last-Modified>')
        const isOldVersion = id !== undefined && !blob.xml.includes('<IsCurrentVersion>true')
        if (isFolder(blob)) {
          if (hasFolder?.(`${name}/`) === true) folders.push(blob.key)
        } else if ((isUncommitted || isOldVersion) && hasObject(name)) versions.push({ name, id })
      }
      yield versions
    }
    await this.#removeFolders(folders)

    // The listing doesn't show the folders in which it starts. Whoever empties one of them last removes it.
    const dir = start.slice(0, start.lastIndexOf('/') + 1)
    if (hasFolder?.(dir) === true) await this.#removeUpwards(prefix + dir, dir.split('/').length - 1)
  }

  /** Deletes the deepest folders first, because only an empty folder can be deleted. */
  async #removeFolders(folders: readonly string[]): Promise<void> {
    const byDepth = Map.groupBy(folders, (key) => key.split('/').length)
    for (const [, keys] of [...byDepth].sort(([a], [b]) => b - a)) {
      while (keys.length > 0) await Promise.all(keys.splice(0, FOLDERS_AT_ONCE).map((key) => this.#removeFolder(key)))
    }
  }

  /** Lists blobs with their versions and uncommitted blocks, if the account allows that. */
  async *#everything(prefix: string): AsyncIterable<readonly Blob[]> {
    const listing = { prefix, entriesMax: S3_PAGE_ENTRIES, deadline: Number.POSITIVE_INFINITY, call: undefined }
    try {
      yield* this.#blobs(listing, 'uncommittedblobs,versions')
    } catch (error) {
      // Kinds of accounts that have no versions may refuse to list them.
      if (codeOf(error) !== 'STORE_REFUSED') throw error
      yield* this.#blobs(listing, '')
    }
  }

  override async removeBase(levels: number): Promise<void> {
    await this.#removeUpwards(this.layout.prefix, levels)
  }

  /** Deletes a folder and those above it, `levels` in all. It stops at the first that the account doesn't list as a folder. */
  async #removeUpwards(folder: string, levels: number): Promise<void> {
    const parts = folder.split('/').slice(0, -1)
    for (let depth = parts.length; depth > Math.max(0, parts.length - levels); depth--) {
      const key = parts.slice(0, depth).join('/')
      const listing = { prefix: key, entriesMax: 1, deadline: this.endpoint.deadline(), call: undefined }
      const [first] = (await this.#blobs(listing, '').next()).value ?? []
      if (first?.key !== key || !isFolder(first)) return
      await this.#removeFolder(key)
    }
  }

  /** A folder that isn't empty stays. */
  async #removeFolder(key: string): Promise<void> {
    const tolerates = (status: number, code: string): boolean => status === 409 || isMissingObject(status, code)
    const path = this.layout.root + encodeKey(key)
    await this.endpoint.request({ kind: 'delete', method: 'DELETE', path, query: '', tolerates })
  }

  protected async *pages(listing: Listing): AsyncIterable<ListedPage> {
    for await (const { text } of this.#answers(listing, listing.hasVersions ? 'versions' : '')) {
      const objects = withoutFolders(text)
      const sizes = listing.hasSizes === true ? valuesOf(objects, SIZES, Number) : []
      yield { names: keysIn(objects), sizes, ...parseListEtags(objects, listing) }
    }
  }

  async *#blobs(listing: Omit<Listing, 'hasVersions'>, include: string): AsyncGenerator<readonly Blob[], undefined> {
    for await (const { text } of this.#answers(listing, include)) yield blobsIn(text)
  }

  #answers(listing: Omit<Listing, 'hasVersions'>, include: string): AsyncIterable<{ readonly text: string }> {
    const { prefix, deadline, call } = listing
    const ask = ([marker = '']: readonly string[]) => {
      const query = queryOf({
        comp: 'list',
        include,
        marker,
        maxresults: pageSize(listing, marker),
        prefix,
        restype: 'container',
      })
      return this.endpoint
        .getText('azureList', this.#containerPath, query, { deadline, call })
        .catch(this.endpoint.failAtBucket)
    }
    return pagesOf(ask, nextMarker)
  }

  async createBucket(): Promise<void> {
    const tolerates = (_: number, code: string): boolean => code === 'ContainerAlreadyExists'
    const path = this.#containerPath
    await this.endpoint.request({ kind: 'set', method: 'PUT', path, query: 'restype=container', tolerates })
  }
}

function propertiesOf({ storageClass, tags }: OpOptions): Header[] {
  return withValues({ 'x-ms-access-tier': storageClass, 'x-ms-tags': tags && queryOf(tags, true) })
}
