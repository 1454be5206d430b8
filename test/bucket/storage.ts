/** What a bucket keeps: objects, their old versions, and unfinished uploads. */

import { hash } from 'node:crypto'
import type { Upload } from '../../bench/calibration/storage/uploads.ts'
import type { Address } from './request.ts'

export interface Version {
  readonly key: string
  /** Null if it was stored without versioning. */
  readonly id: string | null
  /** Null for a delete marker. */
  readonly size: number | null
  readonly isLatest: boolean
}

const etags = new WeakMap<Buffer, string>()
let allZeros = Buffer.alloc(0)

export function etagOf(contents: Buffer): string {
  const etag = etags.get(contents) ?? `"${hash('md5', contents)}"`
  etags.set(contents, etag)
  return etag
}

/** Contents that take no memory, and no time for their ETag. */
export function zeros(size: number): Buffer {
  if (allZeros.length < size) allZeros = Buffer.alloc(size)
  const contents = allZeros.subarray(0, size)
  etags.set(contents, '"zeros"')
  return contents
}

export class Storage {
  /** The current objects by their keys. Replace a buffer instead of changing it, because objects share them. */
  readonly objects = new Map<string, Buffer>()
  /** By their IDs. */
  readonly uploads = new Map<string, Upload>()
  /** A put or a delete then leaves the old version. As on Azure and Google, a delete adds no marker, and no old version returns. */
  hasVersions = false
  /** By key: the ID of the current version. */
  readonly #ids = new Map<string, string>()
  /** By key: the other versions, newest first. */
  readonly #older = new Map<string, Version[]>()
  #lastId = 0

  /** Returns the ID of the new version. */
  store(key: string, contents: Buffer): string | null {
    this.#retire(key)
    this.objects.set(key, contents)
    if (this.hasVersions) this.#ids.set(key, `${++this.#lastId}`)
    return this.#ids.get(key) ?? null
  }

  /** Returns whether it was there. */
  remove({ key, version }: Address): boolean {
    if (version === null) this.#retire(key)
    if (version === null || version === (this.#ids.get(key) ?? 'null')) {
      this.#ids.delete(key)
      return this.objects.delete(key)
    }

    const older = this.#older.get(key) ?? []
    const kept = older.filter(({ id }) => (id ?? 'null') !== version)
    this.#older.set(key, kept)
    return kept.length < older.length
  }

  /** Hides an object behind a delete marker, as S3 does. */
  addMarker(key: string): void {
    this.remove({ key, version: null })
    this.#keep({ key, id: `${++this.#lastId}`, size: null, isLatest: true })
  }

  /** The current objects. */
  latest(): Version[] {
    return [...this.objects].map(([key, { length }]) => ({
      key,
      id: this.#ids.get(key) ?? null,
      size: length,
      isLatest: true,
    }))
  }

  /** Of each key, the newest comes first. */
  versions(): Version[] {
    return [...this.latest(), ...[...this.#older.values()].flat()]
  }

  #retire(key: string): void {
    const size = this.objects.get(key)?.length
    if (this.hasVersions && size !== undefined)
      this.#keep({ key, id: this.#ids.get(key) ?? null, size, isLatest: false })
  }

  #keep(version: Version): void {
    this.#older.set(version.key, [version, ...(this.#older.get(version.key) ?? [])])
  }
}
