/** Requests of a cleanup about many objects: deletes, versions, unfinished uploads. */

import { codeOf, type IoError, messageOf } from '../../../shared/io-errors.ts'
import { S3_PAGE_ENTRIES } from '../../../work/limits.ts'
import { type Header, md5Of } from '../http/checksum.ts'
import type { Endpoint } from '../http/endpoint.ts'
import { answerError, isPassing } from '../http/faults.ts'
import { encodePart, queryOf } from '../http/keys.ts'
import { DeniedListing } from '../http/listing.ts'
import type { HttpRequest, HttpResponse } from '../http/operation.ts'
import { elementsOf, escapeText, markersCalled, pagesOf, textOf } from '../http/xml.ts'
import type { Call } from '../types.ts'

/** What one request deletes, at most. */
export const DELETES_MAX = 1000
const PAGE = `${S3_PAGE_ENTRIES}`
/** For other keys between those of a batch. */
const SPARE_ENTRIES = 100

/** The error of one key in a batch has only a code. These mean the same as a status. */
const STATUSES: Readonly<Record<string, number>> = { AccessDenied: 403, TooManyRequests: 429, ServiceUnavailable: 503 }

export const AFTER_VERSION = markersCalled('NextKeyMarker', 'NextVersionIdMarker')

export interface KeyVersion {
  readonly key: string
  /** Null: the current version. */
  readonly id: string | null
}

interface ListedVersion extends KeyVersion {
  /** `unknown`: a version of which the server doesn't say whether it is the latest. */
  readonly state: 'current' | 'old' | 'marker' | 'unknown'
}

interface Refusal {
  readonly error: IoError
  /** Another attempt may succeed. */
  readonly mayPass: boolean
}

export interface Upload {
  readonly key: string
  readonly id: string
}

/** XML has no way to write most control characters. */
const UNWRITABLE = /[\p{Cc}\ufffe\uffff]/u

/** Tells whether a key can be written in XML, as a bulk delete needs it. */
export function fitsInXml(key: string): boolean {
  return !UNWRITABLE.test(key) && key.isWellFormed()
}

/** Sends these requests to one bucket. */
export class Bulk {
  readonly #endpoint: Endpoint
  readonly #bucketPath: string
  readonly #versionHeaders: readonly Header[]
  #hasVersions: Promise<boolean | null> | null = null

  /** `versionHeaders`: for listings of versions. */
  constructor(endpoint: Endpoint, bucketPath: string, versionHeaders: readonly Header[]) {
    this.#endpoint = endpoint
    this.#bucketPath = bucketPath
    this.#versionHeaders = versionHeaders
  }

  /** Whether the bucket keeps, or has kept, old versions. Null if the server doesn't tell us. */
  hasVersions(): Promise<boolean | null> {
    this.#hasVersions ??= this.#endpoint.getText('versioning', this.#bucketPath, 'versioning=').then(
      ({ text }) => text.includes('<Status>'),
      () => null,
    )
    return this.#hasVersions
  }

  /** Deletes up to DELETES_MAX versions. Returns what couldn't be deleted, by key. */
  async delete(versions: readonly KeyVersion[], call?: Call): Promise<Map<string, Refusal>> {
    const objects = versions.map(({ key, id }) => {
      const version = id === null ? '' : `<VersionId>${escapeText(id)}</VersionId>`
      return `<Object><Key>${escapeText(key)}</Key>${version}</Object>`
    })
    const body = Buffer.from(
      `<Delete xmlns="http://s3.amazonaws.com/doc/2006-03-01/"><Quiet>true</Quiet>${objects.join('')}</Delete>`,
    )
    // All servers accept this checksum here, and most require it.
    const extra = md5Of(body)
    const { text } = await this.#endpoint
      .request({ kind: 'deleteMany', method: 'POST', path: this.#bucketPath, query: 'delete=', body, extra, call })
      .catch(this.#endpoint.failAtBucket)
    const failures = new Map<string, Refusal>()
    for (const element of elementsOf(text, 'Error')) {
      const code = textOf(element, 'Code') ?? ''
      if (code === 'NoSuchKey' || code === 'NoSuchVersion') continue
      const answer = { status: STATUSES[code] ?? 200, headers: {}, text: `<Error>${element}</Error>` }
      const error = answerError({ ...answer, isPartOfBatch: true }, (words) => this.#endpoint.redact(words))
      failures.set(textOf(element, 'Key') ?? '', { error, mayPass: isPassing({ ...answer, status: 200 }, code) })
    }
    return failures
  }

  /** All versions and delete markers of keys that are close to each other. They start with `prefix`: credentials may be limited to it. */
  async versionsOf(prefix: string, keys: readonly string[]): Promise<ListedVersion[]> {
    const wanted = new Set(keys)
    const sorted = keys.map((key) => Buffer.from(key)).sort(Buffer.compare)
    if (sorted.length === 0) return []

    /** The position in `sorted` of the first key that the pages haven't passed yet. */
    let next = 0
    // A page begins after its marker, so the marker for a key is that key without its last character.
    const markerOfNext = (): string => {
      const marker = String(sorted[next]).slice(0, -1)
      return marker.startsWith(prefix) ? marker : ''
    }
    const markersIn = (page: HttpResponse): readonly string[] | null => {
      const markers = AFTER_VERSION(page)
      if (markers === null) return null

      // MinIO appends a note to its marker, which then seems to be past a key that has more versions.
      const listed = versionsIn(page.text).map(({ key }) => Buffer.from(key))
      const reached = listed.sort(Buffer.compare).at(-1)
      if (reached === undefined) return markers

      while (sorted[next]?.compare(reached) === -1) next++
      if (next === sorted.length) return null
      // Millions of other keys may come first, if the batch goes on in another folder.
      return Buffer.from(markerOfNext()).compare(reached) > 0 ? [markerOfNext()] : markers
    }

    // Ask for one entry for each key that is left. If a page has passed no key, there are many versions: ask for a full page.
    let nextAtLastPage = -1
    const ask = (markers: readonly string[]): Promise<HttpResponse> => {
      const hasPassedNoKey = next === nextAtLastPage
      const entries = hasPassedNoKey ? S3_PAGE_ENTRIES : Math.min(S3_PAGE_ENTRIES, sorted.length - next + SPARE_ENTRIES)
      nextAtLastPage = next
      return this.versionPage(prefix, markers.length === 0 ? [markerOfNext()] : markers, {}, entries)
    }

    const versions: ListedVersion[] = []
    for await (const { text } of pagesOf(ask, markersIn))
      versions.push(...versionsIn(text).filter(({ key }) => wanted.has(key)))
    return versions
  }

  /** Keys that start with `prefix` and have an old version or a delete marker, page by page. */
  async *keysWithHistory(prefix: string): AsyncIterable<string[]> {
    // A page continues after a whole key: the caller may have deleted the version at which the last page ended.
    for await (const { text } of pagesOf(
      (markers) => this.versionPage(prefix, markers).catch(failForLackOf('s3:ListBucketVersions')),
      markersCalled('NextKeyMarker'),
    )) {
      yield versionsIn(text).flatMap(({ key, state }) => (state === 'old' || state === 'marker' ? key : []))
    }
  }

  /** Gets one page of a listing of versions, which begins after the markers for a key and a version. */
  versionPage(
    prefix: string | null,
    [key = '', id = '']: readonly string[],
    more?: Partial<HttpRequest>,
    entries: number = S3_PAGE_ENTRIES,
  ): Promise<HttpResponse> {
    const query = queryOf({
      'key-marker': key,
      'max-keys': `${entries}`,
      prefix,
      'version-id-marker': id,
      versions: null,
    })
    return this.#endpoint
      .getText('listVersions', this.#bucketPath, query, { ...more, headers: this.#versionHeaders })
      .catch(this.#endpoint.failAtBucket)
  }

  /** Unfinished uploads of keys that start with `prefix`, and maybe of others. */
  async *uploads(prefix: string): AsyncIterable<Upload> {
    const { found, server } = yield* this.#uploads(prefix)
    if (found > 0 || prefix === '') return
    // MinIO takes the prefix for a whole key. Without one it also lists uploads of other buckets, whose IDs don't work in ours.
    try {
      yield* this.#uploads('')
    } catch (error) {
      if (/minio/i.test(server)) throw error
    }
  }

  async *#uploads(prefix: string): AsyncGenerator<Upload, { found: number; server: string }> {
    const seen = { found: 0, server: '' }
    const ask = ([key = '', id = '']: readonly string[]) => {
      const query = queryOf({ 'key-marker': key, 'max-uploads': PAGE, prefix, 'upload-id-marker': id, uploads: null })
      return this.#endpoint
        .getText('listUploads', this.#bucketPath, query)
        .catch(failForLackOf('s3:ListBucketMultipartUploads'))
    }
    for await (const { text, headers } of pagesOf(ask, markersCalled('NextKeyMarker', 'NextUploadIdMarker'))) {
      seen.server = String(headers.server)
      for (const element of elementsOf(text, 'Upload')) {
        const [key, id] = [textOf(element, 'Key'), textOf(element, 'UploadId')]
        seen.found++
        if (key !== null && id !== null) yield { key, id }
      }
    }
    return seen
  }

  /** Aborts a multipart upload, unless it is gone already. `path`: of the object, encoded. */
  async abort(path: string, id: string): Promise<void> {
    try {
      await this.#endpoint.request({ kind: 'delete', method: 'DELETE', path, query: `uploadId=${encodePart(id)}` })
    } catch (error) {
      // Another agent was faster.
      if (codeOf(error) !== 'NOT_FOUND') throw error
    }
  }
}

/** For `catch` of a listing that needs this right. */
function failForLackOf(right: string): (error: unknown) => never {
  return (error) => {
    if (codeOf(error) !== 'FORBIDDEN') throw error

    const reason = messageOf(error).replace(/\.$/, '')
    throw new DeniedListing('FORBIDDEN', `${reason}; on S3, this listing needs the right ${right}`)
  }
}

/** Delete markers come last: if a marker were deleted first, an old version would become the current one. */
function versionsIn(page: string): ListedVersion[] {
  const read = (element: string, state: ListedVersion['state']): ListedVersion => ({
    key: textOf(element, 'Key') ?? '',
    id: textOf(element, 'VersionId'),
    state,
  })
  const stateOf = (latest: string | null): ListedVersion['state'] =>
    latest === null ? 'unknown' : latest === 'true' ? 'current' : 'old'
  return [
    ...elementsOf(page, 'Version').map((element) => read(element, stateOf(textOf(element, 'IsLatest')))),
    ...elementsOf(page, 'DeleteMarker').map((element) => read(element, 'marker')),
  ]
}
