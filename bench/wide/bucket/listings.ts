/** Pages of listings, in the words of S3, Azure and Google. Entries are as long as those of the real services. */

import type { Objects, Page } from './objects.ts'

export type Service = 's3' | 'azure' | 'google'

export const HTTP_DATE = 'Mon, 05 Jan 2026 10:00:00 GMT'
export const ISO_DATE = '2026-01-05T10:00:00.000Z'
const PAGE_KEYS = 1000

export function xml(root: string, inner = ''): string {
  return `<?xml version="1.0" encoding="UTF-8"?><${root}>${inner}</${root}>`
}

export function listing(objects: Objects, service: Service, query: URLSearchParams): string {
  const first = (...names: string[]): string => names.map((name) => query.get(name)).find(Boolean) ?? ''
  const after = first('continuation-token', 'pageToken', 'marker', 'key-marker', 'start-after')
  const page = objects.list(first('prefix'), after, Number(first('max-keys', 'maxresults', 'maxResults') || PAGE_KEYS))

  if (service === 's3') return s3Page(objects, page, query)
  if (service === 'azure') return azurePage(objects, page)
  const hasSizes = query.get('fields')?.includes('size') ?? true
  const items = page.keys.map((name) => ({ name, ...(hasSizes && { size: String(objects.get(name)?.size) }) }))
  return JSON.stringify({ items, nextPageToken: page.next || undefined })
}

function s3Page(objects: Objects, { keys, next }: Page, query: URLSearchParams): string {
  const fieldsOf = (key: string): string =>
    `<Key>${key}</Key><LastModified>${ISO_DATE}</LastModified><ETag>${objects.get(key)?.etag}</ETag>` +
    `<Size>${objects.get(key)?.size}</Size><StorageClass>STANDARD</StorageClass>`
  const end = (marker: string): string =>
    `<IsTruncated>${next !== ''}</IsTruncated>${next && `<${marker}>${next}</${marker}>`}`

  if (query.has('versions')) {
    const versions = keys.map(
      (key) => `<Version>${fieldsOf(key)}<VersionId>null</VersionId><IsLatest>true</IsLatest></Version>`,
    )
    return xml('ListVersionsResult', end('NextKeyMarker') + versions.join(''))
  }
  const contents = keys.map((key) => `<Contents>${fieldsOf(key)}</Contents>`)
  return xml(
    'ListBucketResult',
    end(query.has('list-type') ? 'NextContinuationToken' : 'NextMarker') + contents.join(''),
  )
}

function azurePage(objects: Objects, { keys, next }: Page): string {
  const blobs = keys.map(
    (key) =>
      `<Blob><Name>${key}</Name><Properties><Creation-Time>${HTTP_DATE}</Creation-Time><Last-Modified>${HTTP_DATE}</Last-Modified>` +
      `<Etag>0x8D</Etag><Content-Length>${objects.get(key)?.size}</Content-Length><Content-Type>application/octet-stream</Content-Type>` +
      '<BlobType>BlockBlob</BlobType><AccessTier>Hot</AccessTier><LeaseStatus>unlocked</LeaseStatus><LeaseState>available</LeaseState>' +
      '</Properties></Blob>',
  )
  return xml('EnumerationResults', `<Blobs>${blobs.join('')}</Blobs><NextMarker>${next}</NextMarker>`)
}
