/** The requests of Azure Blob Storage. Objects are block blobs. */

import { randomBytes } from 'node:crypto'
import { setTimeout as pause } from 'node:timers/promises'
import { IoError } from '../../shared/errors.ts'
import { PAGE_BYTES } from '../../shared/limits.ts'
import type { OpOptions } from '../../shared/types.ts'
import { deleteInBatch } from '../http/batch.ts'
import { type Header, withValues } from '../http/checksum.ts'
import { queryOf } from '../http/keys.ts'
import { sendParts, type Upload } from '../http/parts.ts'
import { type Failures, HttpStore, type Listing, type StoreParts } from '../http/store.ts'
import { decodeEntities, decodeUrl, Pages, tagSet } from '../http/xml.ts'
import type { Call, ObjectRef } from '../types.ts'
import { parsePlace } from './settings.ts'

const BLOCKS = { wholeMax: 256 * 2 ** 20, usual: 8 * 2 ** 20, smallest: 1, unit: PAGE_BYTES, countMax: 50_000 }
const XML = '<?xml version="1.0" encoding="utf-8"?>'
/** How often a copy that continues on the server is looked at, ms. */
const COPY_LOOK_MS = 100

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
      readHeaders: [],
    })
    this.#containerPath = root.slice(0, -1)
  }

  protected headersToCreate(options: OpOptions): Header[] {
    return [['x-ms-blob-type', 'BlockBlob'], ...propertiesOf(options)]
  }

  protected async upload(name: string, upload: Upload): Promise<void> {
    const { deadline, call } = upload
    const common = { method: 'PUT', path: this.pathOf(name), deadline, call } as const
    // IDs are base64 of one length. Two lanes may write the same blob, and their blocks must not mix.
    const start = randomBytes(8).toString('hex')
    const blocks = await sendParts(upload, async ({ index, body, checksum }) => {
      const id = start + String(index).padStart(8, '0')
      await this.endpoint.request({ ...common, query: `blockid=${id}&comp=block`, body, extra: checksum })
      return `<Latest>${id}</Latest>`
    })
    const body = Buffer.from(`${XML}<BlockList>${blocks.join('')}</BlockList>`)
    await this.endpoint.request({
      ...common,
      query: 'comp=blocklist',
      body,
      headers: propertiesOf(this.optionsOf(call)),
      creates: true,
    })
  }

  async copy(from: this, ref: ObjectRef, name: string, call?: Call): Promise<void> {
    const source =
      new URL(from.endpoint.url).origin + from.endpoint.targetOf({ path: from.pathOf(ref.dir + ref.file), query: '' })
    const headers: Header[] = [['x-ms-copy-source', source], ...propertiesOf(this.optionsOf(call))]
    const common = { path: this.pathOf(name), query: '', deadline: this.endpoint.deadline(), call }
    let answer = await this.endpoint.request({ ...common, method: 'PUT', headers, creates: true })
    while (answer.headers['x-ms-copy-status'] === 'pending') {
      if (performance.now() > common.deadline) throw new IoError('TIMED_OUT', 'the copy was not complete in time')
      await pause(COPY_LOOK_MS)
      answer = await this.endpoint.request({ ...common, method: 'HEAD' })
    }
    if (answer.headers['x-ms-copy-status'] !== 'success')
      throw new IoError('STORE_REFUSED', 'the copy failed on the server')
  }

  async tag(ref: ObjectRef, call?: Call): Promise<void> {
    const body = Buffer.from(`${XML}<Tags>${tagSet(this.optionsOf(call).tags)}</Tags>`)
    const headers = [['content-type', 'application/xml']] as const
    await this.endpoint.request({
      method: 'PUT',
      path: this.pathOf(ref.dir + ref.file),
      query: 'comp=tags',
      body,
      headers,
      call,
    })
  }

  protected removeBatch(names: readonly string[], call?: Call): Promise<Failures> {
    // A SAS token for the whole account names its resource types. Azurite only takes its batches at the account.
    const batch = new URLSearchParams(this.endpoint.authorizer.query).has('srt')
      ? { path: this.endpoint.pathOf('/'), query: 'comp=batch', call }
      : { path: this.#containerPath, query: 'comp=batch&restype=container', call }
    return deleteInBatch(
      this.endpoint,
      batch,
      names.map((name) => [name, this.deleteRequest(name)]),
    )
  }

  protected async *pages({
    prefix,
    hasVersions,
    entriesMax,
    deadline,
    call,
  }: Listing): AsyncIterable<readonly string[]> {
    const pages = new Pages('NextMarker')
    const include = hasVersions ? 'versions' : ''
    for (let next: readonly string[] | null = []; next !== null; ) {
      const query = queryOf({
        comp: 'list',
        include,
        marker: next[0] ?? '',
        maxresults: `${entriesMax}`,
        prefix,
        restype: 'container',
      })
      const { text } = await this.endpoint.request({
        method: 'GET',
        path: this.#containerPath,
        query,
        wantsText: true,
        deadline,
        call,
      })
      if (!text.includes('<EnumerationResults')) throw new IoError('STORE_REFUSED', 'the answer is not a listing')
      // Accounts with a hierarchical namespace list their folders too.
      const blobs = text
        .split('<Blob>')
        .slice(1)
        .filter((blob) => !blob.includes('<ResourceType>directory<'))
      yield blobs.map((blob) => {
        const [, attributes = '', name = ''] = /<Name([^>]*)>([^<]*)/.exec(blob) ?? []
        return attributes.includes('Encoded="true"') ? decodeUrl(name) : decodeEntities(name)
      })
      next = pages.after(text)
    }
  }

  async createBucket(): Promise<void> {
    const tolerates = (_: number, code: string): boolean => code === 'ContainerAlreadyExists'
    await this.endpoint.request({ method: 'PUT', path: this.#containerPath, query: 'restype=container', tolerates })
  }
}

function propertiesOf({ storageClass, tags }: OpOptions): Header[] {
  return withValues({ 'x-ms-access-tier': storageClass, 'x-ms-tags': tags && queryOf(tags, true) })
}
