/** A bucket that describes a new version with a value of the old one, for a moment after each overwrite. */

import { type Answer, pageAnswer, success } from './answers.ts'
import { Bucket, type FaultOf } from './bucket.ts'
import type { BucketRequest } from './request.ts'
import { etagOf } from './storage.ts'

export interface Mixing {
  readonly value: 'length' | 'ETag' | 'metadata'
  readonly in: 'get' | 'list'
  readonly only?: 'above 8 MiB' | 'in parts' | undefined
}

interface Stored {
  readonly length: number
  readonly ETag: string
  readonly metadata: string
}

const LABEL = 'x-amz-meta-paceline'

export class MixingS3 extends Bucket {
  /** Null for an honest bucket, which still has metadata, and ETags in its listings. */
  mixing: Mixing | null = null
  mixesMs = 100
  /** By key: the label of the last put or upload that has begun. */
  readonly #labels = new Map<string, string>()
  readonly #versions = new Map<string, { own: Stored; old: Stored | undefined; at: number; isInParts: boolean }>()

  override faultOf: FaultOf = (request) => {
    const { op, key, headers } = request
    if (op === 'put' || op === 'begin') this.#labels.set(key, String(headers[LABEL] ?? ''))
    if (op === 'list') return this.#list(request)

    const contents = op === 'get' ? this.objects.get(key) : undefined
    if (contents === undefined) return null
    const { length, ETag, metadata } = this.#described(key, 'get')
    return success(Buffer.concat([contents], length), { etag: ETag, [LABEL]: metadata })
  }

  override onServed: Bucket['onServed'] = ({ op }, { key }) => {
    const contents = this.objects.get(key)
    if (op === 'delete') this.#versions.delete(key)
    if ((op !== 'put' && op !== 'complete') || contents === undefined) return

    const own = { length: contents.length, ETag: etagOf(contents), metadata: this.#labels.get(key) ?? '' }
    const old = this.#versions.get(key)?.own
    this.#versions.set(key, { own, old, at: performance.now(), isInParts: op === 'complete' })
  }

  #list(request: BucketRequest): Answer {
    const found = this.latest().filter(({ key }) => key.startsWith(request.query.get('prefix') ?? ''))
    const rows = found.map((row) => {
      const { length, ETag } = this.#described(row.key, 'list')
      return { ...row, size: length, etag: ETag.replaceAll('"', '&quot;') }
    })
    return pageAnswer(request, rows, undefined)
  }

  #described(key: string, op: Mixing['in']): Stored {
    const version = this.#versions.get(key)
    if (version === undefined) throw new Error(`${key} wasn't put`)

    const { own, old, at, isInParts } = version
    const { mixing } = this
    if (mixing?.in !== op || old === undefined || performance.now() > at + this.mixesMs) return own
    // Only the rounds on replacing have such sizes.
    if (own.length < (mixing.only === 'above 8 MiB' ? 8 * 2 ** 20 : 8000)) return own
    return mixing.only === 'in parts' && !isInParts ? own : { ...own, [mixing.value]: old[mixing.value] }
  }
}
