/** Writes a bucket's answers, in the protocol of S3, Azure or Google's JSON API. */

import type { OutgoingHttpHeaders } from 'node:http'
import type { BucketRequest, Service } from './request.ts'
import { etagOf, type Version } from './storage.ts'

export interface Answer {
  readonly status: number
  readonly body?: string | Buffer
  readonly headers?: OutgoingHttpHeaders
}

export function tag(name: string, ...contents: readonly (string | number | boolean)[]): string {
  return `<${name}>${contents.join('')}</${name}>`
}

export function success(body: string | Buffer = '', headers: OutgoingHttpHeaders = {}): Answer {
  return { status: 200, body, headers }
}

export function failure(status: number, code: string, message = 'for a test'): Answer {
  const body = `<?xml version="1.0" encoding="UTF-8"?>${tag('Error', tag('Code', code), tag('Message', message))}`
  return { status, body, headers: { 'content-type': 'application/xml' } }
}

export const DENIED = failure(403, 'AccessDenied')

export const BUSY: Readonly<Record<Service, Answer>> = {
  s3: failure(503, 'SlowDown'),
  az: failure(500, 'OperationTimedOut'),
  gs: failure(429, ''),
}

/** Answers a get or a stat. */
export function objectAnswer({ service, op, key, headers }: BucketRequest, contents: Buffer): Answer {
  const etag = etagOf(contents)
  if (service === 'gs' && op === 'stat')
    return success(JSON.stringify({ name: key, size: `${contents.length}` }), { etag })
  if (headers.range === undefined) return success(contents, { etag })

  const [first = 0, last = contents.length] = headers.range.match(/\d+/g)?.map(Number) ?? []
  const body = contents.subarray(first, last + 1)
  if (body.length === 0) return failure(416, 'InvalidRange')

  const range = `bytes ${first}-${first + body.length - 1}/${contents.length}`
  return { status: 206, body, headers: { etag, 'content-range': range } }
}

/** Answers a request that has stored an object. `version`: null in a bucket without versions. */
export function storedAnswer({ service, op, key }: BucketRequest, contents: Buffer, version: string | null): Answer {
  const etag = etagOf(contents)
  if (service === 'gs') return success(JSON.stringify({ name: key, size: `${contents.length}` }), { etag })

  const headers = {
    etag,
    ...(version !== null && { [service === 's3' ? 'x-amz-version-id' : 'x-ms-version-id']: version }),
  }
  if (op === 'put') return success('', headers)
  return success(tag(op === 'copy' ? 'CopyObjectResult' : 'CompleteMultipartUploadResult', tag('ETag', etag)), headers)
}

/** What has become of one delete in a batch. */
export interface Deleted {
  readonly key: string
  readonly result: 'done' | 'busy' | 'denied'
}

const IN_BATCH = { done: [202, ''], busy: [503, 'SlowDown'], denied: [403, 'AccessDenied'] } as const

export function batchAnswer(service: Service, deleted: readonly Deleted[]): Answer {
  if (service === 's3') {
    const failed = deleted.filter(({ result }) => result !== 'done')
    const errors = failed.map(({ key, result }) => tag('Error', tag('Key', key), tag('Code', IN_BATCH[result][1])))
    return success(tag('DeleteResult', ...errors))
  }

  const parts = deleted.map(
    ({ result }, id) => `--b\r\nContent-ID: ${id}\r\n\r\nHTTP/1.1 ${IN_BATCH[result][0]} X\r\n\r\n`,
  )
  return success(`${parts.join('')}--b--`)
}

/** A line of a listing: an object, a version, or a folder that stands for the keys below it. */
export type Row = Version & { readonly isFolder?: true; readonly etag?: string }

/** `last`: the last row if another page follows. */
export function pageAnswer({ service, op }: BucketRequest, rows: readonly Row[], last: Row | undefined): Answer {
  const next = last?.key ?? ''
  const withVersions = op === 'versions'
  if (service === 'gs') return success(JSON.stringify({ items: rows.map(googleItem), nextPageToken: next }))
  if (service === 'az') return success(tag('EnumerationResults', ...rows.map(azureBlob), tag('NextMarker', next)))

  const lines = [tag('IsTruncated', last !== undefined), ...rows.map((row) => s3Row(row, withVersions))]
  if (last !== undefined) lines.push(tag(withVersions ? 'NextKeyMarker' : 'NextContinuationToken', next))
  if (last !== undefined && withVersions) lines.push(tag('NextVersionIdMarker', last.id ?? 'null'))
  return success(tag(withVersions ? 'ListVersionsResult' : 'ListBucketResult', ...lines))
}

function googleItem({ key, id, size, isLatest }: Row): object {
  return { name: key, size: `${size}`, generation: id ?? undefined, timeDeleted: isLatest ? undefined : 'today' }
}

function azureBlob({ key, id, size, isLatest }: Row): string {
  const version = id === null ? '' : tag('VersionId', id) + (isLatest ? tag('IsCurrentVersion', true) : '')
  return tag('Blob', tag('Name', key), version, tag('Last-Modified', 1), tag('Content-Length', size ?? 0))
}

function s3Row({ key, id, size, isLatest, isFolder, etag }: Row, withVersions: boolean): string {
  if (isFolder) return tag('CommonPrefixes', tag('Prefix', key))

  const version = withVersions ? tag('VersionId', id ?? 'null') + tag('IsLatest', isLatest) : ''
  if (size === null) return tag('DeleteMarker', tag('Key', key), version)
  return tag(
    withVersions ? 'Version' : 'Contents',
    tag('Key', key),
    version,
    tag('Size', size),
    etag ? tag('ETag', etag) : '',
  )
}
