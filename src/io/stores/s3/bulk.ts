/** Requests of a cleanup about many objects: deletes, versions, unfinished uploads. */

import { codeOf, type IoError } from '../../shared/errors.ts'
import { S3_PAGE_ENTRIES } from '../../shared/limits.ts'
import { md5Of } from '../http/checksum.ts'
import type { Endpoint } from '../http/endpoint.ts'
import { answerError } from '../http/faults.ts'
import { encodePart, queryOf } from '../http/keys.ts'
import { elementsOf, escapeText, Pages, textOf } from '../http/xml.ts'
import type { Call } from '../types.ts'

/** What one request deletes, at most. */
export const DELETES_MAX = 1000

export interface Version {
  readonly key: string
  /** Null: the current version. */
  readonly id: string | null
}

export interface Upload {
  readonly key: string
  readonly id: string
}

/** XML has no way to write most control characters. */
const UNWRITABLE = /[\p{Cc}\ufffe\uffff]/u

export function isWritable(key: string): boolean {
  return !UNWRITABLE.test(key) && key.isWellFormed()
}

/** One bucket, as a cleanup needs it. */
export class Bulk {
  readonly #endpoint: Endpoint
  readonly #bucketPath: string
  #hasVersions: Promise<boolean> | null = null

  constructor(endpoint: Endpoint, bucketPath: string) {
    this.#endpoint = endpoint
    this.#bucketPath = bucketPath
  }

  async #get(query: string): Promise<string> {
    const request = { method: 'GET', path: this.#bucketPath, query, wantsText: true } as const
    return (await this.#endpoint.request(request)).text
  }

  /** Whether the bucket keeps, or has kept, old versions. False if we may not ask. */
  hasVersions(): Promise<boolean> {
    this.#hasVersions ??= this.#get('versioning=').then(
      (text) => text.includes('<Status>'),
      () => false,
    )
    return this.#hasVersions
  }

  /** Deletes up to DELETES_MAX versions. Returns what couldn't be deleted, by key. */
  async delete(versions: readonly Version[], call?: Call): Promise<Map<string, IoError>> {
    const objects = versions.map(({ key, id }) => {
      const version = id === null ? '' : `<VersionId>${escapeText(id)}</VersionId>`
      return `<Object><Key>${escapeText(key)}</Key>${version}</Object>`
    })
    const body = Buffer.from(
      `<Delete xmlns="http://s3.amazonaws.com/doc/2006-03-01/"><Quiet>true</Quiet>${objects.join('')}</Delete>`,
    )
    // All servers accept this checksum here, and most require it.
    const extra = md5Of(body)
    const path = this.#bucketPath
    const { text } = await this.#endpoint.request({
      method: 'POST',
      path,
      query: 'delete=',
      body,
      extra,
      call,
      wantsText: true,
    })
    const failures = new Map<string, IoError>()
    for (const element of elementsOf(text, 'Error')) {
      const code = textOf(element, 'Code') ?? ''
      if (code === 'NoSuchKey' || code === 'NoSuchVersion') continue
      const status = code === 'AccessDenied' ? 403 : 500
      const answer = { status, headers: {}, text: `<Error>${element}</Error>` }
      const error = answerError(answer, (words) => this.#endpoint.redact(words))
      failures.set(textOf(element, 'Key') ?? '', error)
    }
    return failures
  }

  /** All versions and delete markers of these keys, which should be close to each other in the listing. */
  async versionsOf(keys: readonly string[]): Promise<Version[]> {
    const wanted = new Set(keys)
    const sorted = keys.map((key) => Buffer.from(key)).sort(Buffer.compare)
    const [first, last] = [sorted[0], sorted.at(-1)]
    if (first === undefined || last === undefined) return []
    const versions: Version[] = []
    // Keys after the marker are listed, so start a little before the first one.
    const pages = new Pages('NextKeyMarker', 'NextVersionIdMarker')
    let next: readonly string[] | null = [first.toString().slice(0, -1)]
    while (next !== null && Buffer.compare(Buffer.from(next[0] ?? ''), last) <= 0) {
      const query = queryOf({
        'key-marker': next[0] ?? '',
        'max-keys': `${S3_PAGE_ENTRIES}`,
        'version-id-marker': next[1] ?? '',
        versions: null,
      })
      const text = await this.#get(query)
      for (const element of [...elementsOf(text, 'Version'), ...elementsOf(text, 'DeleteMarker')]) {
        const key = textOf(element, 'Key') ?? ''
        if (wanted.has(key)) versions.push({ key, id: textOf(element, 'VersionId') })
      }
      next = pages.after(text)
    }
    return versions
  }

  /** Keys that start with `prefix` and have a delete marker, page by page. */
  async *deletedKeys(prefix: string): AsyncIterable<string[]> {
    // A page continues after a whole key, whose newest version comes first. The caller may have deleted the others by then.
    const pages = new Pages('NextKeyMarker')
    for (let next: readonly string[] | null = []; next !== null; ) {
      const text = await this.#get(queryOf({ 'key-marker': next[0] ?? '', prefix, versions: null }))
      yield elementsOf(text, 'DeleteMarker').flatMap((element) => textOf(element, 'Key') ?? [])
      next = pages.after(text)
    }
  }

  /** Unfinished uploads of keys that start with `prefix`. */
  async *uploads(prefix: string): AsyncIterable<Upload> {
    const pages = new Pages('NextKeyMarker', 'NextUploadIdMarker')
    for (let next: readonly string[] | null = []; next !== null; ) {
      const query = queryOf({
        'key-marker': next[0] ?? '',
        'max-uploads': `${S3_PAGE_ENTRIES}`,
        prefix,
        'upload-id-marker': next[1] ?? '',
        uploads: null,
      })
      const text = await this.#get(query)
      for (const element of elementsOf(text, 'Upload')) {
        const [key, id] = [textOf(element, 'Key'), textOf(element, 'UploadId')]
        if (key !== null && id !== null) yield { key, id }
      }
      next = pages.after(text)
    }
  }

  /** `path`: of the object, encoded. */
  async abort(path: string, id: string): Promise<void> {
    try {
      await this.#endpoint.request({ method: 'DELETE', path, query: `uploadId=${encodePart(id)}` })
    } catch (error) {
      // Another agent was faster.
      if (codeOf(error) !== 'NOT_FOUND') throw error
    }
  }
}
