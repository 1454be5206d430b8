/**
 * An S3 server whose bucket seems to contain COUNT objects of one byte, each named PREFIX, a number of 8 digits, and SUFFIX. It remembers
 * which of them were deleted, and stores nothing but the locks and probes of a run. Arguments: COUNT PREFIX SUFFIX. Prints its port.
 */

import { createServer, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { buffer } from 'node:stream/consumers'
import type { Counts } from './listed-bucket.ts'

const [wanted = '0', prefix = '', suffix = ''] = process.argv.slice(2)
const count = Number(wanted)
const DIGITS = 8
const PAGE_ENTRIES = 1000
const BODY = Buffer.alloc(1, 0x5a)

const deleted = new Uint8Array(count)
const marks = new Map<string, Buffer>()
const counts: Counts = { requests: 0, puts: 0, listed: 0, deleted: 0 }

const keyOf = (number: number): string => prefix + String(number).padStart(DIGITS, '0') + suffix

/** -1 if there is no such object. */
function numberOf(key: string): number {
  const number = Number(key.slice(prefix.length, prefix.length + DIGITS))
  return deleted[number] === 0 && keyOf(number) === key ? number : -1
}

/** The first number whose key passes a test that all later ones pass too. */
function firstWhere(passes: (key: string) => boolean): number {
  let low = 0
  let high = count
  while (low < high) {
    const middle = Math.floor((low + high) / 2)
    if (passes(keyOf(middle))) high = middle
    else low = middle + 1
  }
  return low
}

/** As long as on real servers. */
function entry(key: string): string {
  return (
    `<Contents><Key>${key}</Key><LastModified>2026-01-01T00:00:00.000Z</LastModified>` +
    '<ETag>&quot;d41d8cd98f00b204e9800998ecf8427e&quot;</ETag><Size>1</Size><StorageClass>STANDARD</StorageClass></Contents>'
  )
}

function page(query: URLSearchParams): string {
  const start = query.get('prefix') ?? ''
  const after = query.get('continuation-token') ?? query.get('start-after') ?? ''
  const entriesMax = Math.min(PAGE_ENTRIES, Number(query.get('max-keys') ?? PAGE_ENTRIES))
  const end = firstWhere((key) => key > start && !key.startsWith(start))

  const keys: string[] = []
  let number = firstWhere((key) => key >= start && key > after)
  for (; number < end && keys.length < entriesMax; number++) if (deleted[number] === 0) keys.push(keyOf(number))
  counts.listed += keys.length

  const next = number < end ? `<NextContinuationToken>${keys.at(-1)}</NextContinuationToken>` : ''
  return (
    `<?xml version="1.0" encoding="UTF-8"?><ListBucketResult><EncodingType>url</EncodingType>` +
    `<IsTruncated>${number < end}</IsTruncated>${next}${keys.map(entry).join('')}</ListBucketResult>`
  )
}

function remove(key: string): void {
  const number = numberOf(key)
  if (number < 0) return
  deleted[number] = 1
  counts.deleted++
}

function answerObject(method: string, key: string, body: Buffer, response: ServerResponse): void {
  response.setHeader('etag', '"1"')
  if (method === 'PUT') {
    if (key.includes('.paceline-')) marks.set(key, body)
    else counts.puts++
    response.end()
  } else if (method === 'DELETE') {
    marks.delete(key)
    remove(key)
    response.writeHead(204).end()
  } else {
    const data = numberOf(key) < 0 ? marks.get(key) : BODY
    response.writeHead(data === undefined ? 404 : 200, { 'content-length': data?.length ?? 0 }).end(data)
  }
}

const server = createServer(async (request, response) => {
  const { pathname, searchParams: query } = new URL(request.url ?? '/', 'http://localhost')
  if (pathname === '/counts') return void response.end(JSON.stringify(counts))

  counts.requests++
  const body = await buffer(request).catch(() => Buffer.alloc(0))
  if (query.has('delete')) {
    for (const [, key = ''] of String(body).matchAll(/<Key>([^<]*)/g)) remove(key)
    response.end('<DeleteResult/>')
  } else if (query.has('versioning')) response.end('<VersioningConfiguration/>')
  else if (query.has('uploads')) response.end('<ListMultipartUploadsResult/>')
  else if (query.has('list-type')) response.end(page(query))
  else answerObject(request.method ?? '', decodeURIComponent(pathname.slice('/bucket/'.length)), body, response)
})
server.listen(0, '127.0.0.1', () => console.log((server.address() as AddressInfo).port))
