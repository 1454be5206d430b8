/** The reference storage as an S3 bucket on loopback. It takes any access key, and refuses what AWS would refuse. */

import { once } from 'node:events'
import { createServer, type IncomingMessage, type RequestListener, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { refusalOf, rightFor } from './aws-rules.ts'
import { now, OK, Service } from './service.ts'
import { Upload } from './uploads.ts'

export interface Bucket {
  readonly port: number
  /** For `--endpoint`. The bucket is s3://bucket/. */
  readonly endpoint: string
  close(): void
}

/** Paceline needs some credentials, and must not look for the host's. */
export const BUCKET_ENVIRONMENT = {
  AWS_ACCESS_KEY_ID: 'reference',
  AWS_SECRET_ACCESS_KEY: 'reference-secret',
  AWS_EC2_METADATA_DISABLED: 'true',
} as const

const SECRETS = { [BUCKET_ENVIRONMENT.AWS_ACCESS_KEY_ID]: BUCKET_ENVIRONMENT.AWS_SECRET_ACCESS_KEY }
/** Hashing larger bodies would delay other answers. */
const CHECKED_BYTES_MAX = 256 * 1024
const PAGE_KEYS_MAX = 1000

/** Several buckets with one service are gateways of one storage. */
export async function startBucket(service: Service): Promise<Bucket> {
  const server = createServer({ keepAliveTimeout: 600_000 }, answerAsBucket(service))
  await once(server.listen(0, '127.0.0.1'), 'listening')

  const { port } = server.address() as AddressInfo
  return { port, endpoint: `http://127.0.0.1:${port}`, close: () => server.close().closeAllConnections() }
}

export function answerAsBucket(service: Service): RequestListener {
  return (request, response) => {
    const arrivedAt = now()
    const chunks: Buffer[] = []
    const bytes = Number(request.headers['content-length'] ?? 0)
    const standIn = request.method === 'PUT' ? service.standInFor(request.url ?? '', bytes) : null

    if (standIn === null) request.on('data', (chunk: Buffer) => chunks.push(chunk))
    else request.resume()
    request.on('end', () => {
      const body = standIn ?? Buffer.concat(chunks)
      const refusal = refusalOf(request, standIn === null && body.length <= CHECKED_BYTES_MAX ? body : null, SECRETS)
      if (refusal === null) return route(service, { request, response, arrivedAt, body })

      service.refused.push(refusal.code)
      refuse(response, refusal.status, refusal.code)
    })
  }
}

/** Code that runs for the first time is slow, and a request that waits for it isn't in the log yet. Call this once before measuring. */
export async function warmUpBucket(): Promise<void> {
  const { endpoint, close } = await startBucket(new Service({ ms: 0 }))
  const use = async (): Promise<void> => {
    for (let round = 0; round < 20; round++) {
      await fetch(`${endpoint}/bucket/key`, { method: 'PUT', body: 'contents' })
      await (await fetch(`${endpoint}/bucket/key`)).arrayBuffer()
    }
  }
  await Promise.all(Array.from({ length: 32 }, use)).finally(close)
}

interface Exchange {
  readonly request: IncomingMessage
  readonly response: ServerResponse
  readonly arrivedAt: number
  readonly body: Buffer
}

function route(service: Service, exchange: Exchange): void {
  const { request, response, body } = exchange
  const { pathname, searchParams: query } = new URL(request.url ?? '', 'http://127.0.0.1')
  const key = decodeURIComponent(pathname).replace(/^\/bucket\/?/, '')

  if (service.rights?.includes(rightFor(request, key)) === false) return refuse(response, 403, 'AccessDenied')
  if (key === '') return reply(response, OK, answerOfBucket(service, query, String(body)))
  if (query.has('uploads')) return beginUpload(service, key, response)
  if (query.has('uploadId')) return continueUpload(service, query, exchange)
  if (request.method === 'POST') return refuse(response, 501, 'NotImplemented')
  if (request.method === 'PUT') return put(service, key, exchange, () => service.objects.set(key, body))
  if (request.method === 'DELETE') {
    service.note('delete', key)
    service.objects.delete(key)
    return reply(response, 204, '')
  }

  const contents = service.objects.get(key)
  if (contents === undefined) return refuse(response, 404, 'NoSuchKey')
  if (request.method !== 'HEAD') return get(service, key, contents, exchange)

  service.note('stat', key)
  reply(response, OK, contents)
}

function beginUpload({ uploads }: Service, key: string, response: ServerResponse): void {
  const upload = new Upload(key)
  uploads.set(upload.id, upload)
  reply(
    response,
    OK,
    `<InitiateMultipartUploadResult><UploadId>${upload.id}</UploadId></InitiateMultipartUploadResult>`,
  )
}

/** Each part is a put of the log. */
function continueUpload(service: Service, query: URLSearchParams, exchange: Exchange): void {
  const { request, response, body } = exchange
  const upload = service.uploads.get(query.get('uploadId') ?? '')
  if (upload === undefined) return refuse(response, 404, 'NoSuchUpload')

  if (request.method === 'PUT') {
    return put(service, upload.key, exchange, () => upload.parts.set(Number(query.get('partNumber')), body))
  }
  if (request.method === 'DELETE') {
    service.uploads.delete(upload.id)
    return reply(response, 204, '')
  }

  const joined = upload.join(String(body))
  if (typeof joined === 'string') return refuse(response, 400, joined)

  service.uploads.delete(upload.id)
  service.objects.set(upload.key, service.standInFor(upload.key, joined.length) ?? joined)
  reply(response, OK, '<CompleteMultipartUploadResult><ETag>"0"</ETag></CompleteMultipartUploadResult>')
}

function put(service: Service, key: string, { request, response, arrivedAt, body }: Exchange, keep: () => void): void {
  const via = request.socket.localPort ?? 0
  service.serve({ arrivedAt, op: 'put', key, bytes: body.length, via }, (status) => {
    if (status !== OK) return failAsPlanned(response, status)
    keep()
    reply(response, OK, '')
  })
}

function get(service: Service, key: string, contents: Buffer, { request, response, arrivedAt }: Exchange): void {
  const range = /^bytes=(\d+)-(\d*)$/.exec(request.headers.range ?? '')
  const first = Number(range?.[1] ?? 0)
  const part = contents.subarray(first, range?.[2] ? Number(range[2]) + 1 : undefined)

  const via = request.socket.localPort ?? 0
  service.serve({ arrivedAt, op: 'get', key, bytes: part.length, via }, (status) => {
    if (status !== OK) return failAsPlanned(response, status)
    if (range === null) return reply(response, OK, part)
    response.setHeader('content-range', `bytes ${first}-${first + part.length - 1}/${contents.length}`)
    reply(response, 206, part)
  })
}

function answerOfBucket({ objects, uploads }: Service, query: URLSearchParams, body: string): string {
  if (query.has('versioning')) return '<VersioningConfiguration/>'
  if (query.has('uploads')) {
    const rows = [...uploads.values()].map(
      ({ key, id }) => `<Upload><Key>${key}</Key><UploadId>${id}</UploadId></Upload>`,
    )
    return `<ListMultipartUploadsResult>${rows.join('')}</ListMultipartUploadsResult>`
  }
  if (query.has('delete')) {
    for (const [, key = ''] of body.matchAll(/<Key>(.*?)<\/Key>/g)) objects.delete(key)
    return '<DeleteResult/>'
  }
  return pageOf(objects, query)
}

function pageOf(objects: ReadonlyMap<string, Buffer>, query: URLSearchParams): string {
  const prefix = query.get('prefix') ?? ''
  const after = query.get('continuation-token') ?? query.get('start-after') ?? ''
  const keys = [...objects.keys()].filter((key) => key.startsWith(prefix) && key > after).sort()
  const page = keys.slice(0, Math.min(PAGE_KEYS_MAX, Number(query.get('max-keys') ?? PAGE_KEYS_MAX)))

  const hasMore = page.length < keys.length
  const next = hasMore ? `<NextContinuationToken>${page.at(-1)}</NextContinuationToken>` : ''
  const rows = page.map((key) => `<Contents><Key>${key}</Key><Size>${objects.get(key)?.length}</Size></Contents>`)
  return `<ListBucketResult><IsTruncated>${hasMore}</IsTruncated>${next}${rows.join('')}</ListBucketResult>`
}

function failAsPlanned(response: ServerResponse, status: number): void {
  refuse(response, status, status === 503 ? 'SlowDown' : 'PlannedFailure')
}

function refuse(response: ServerResponse, status: number, code: string): void {
  reply(response, status, `<Error><Code>${code}</Code></Error>`)
}

function reply(response: ServerResponse, status: number, body: string | Buffer): void {
  response.writeHead(status, { 'content-length': Buffer.byteLength(body), etag: '"0"' }).end(body)
}
