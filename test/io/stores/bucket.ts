/** A bucket that keeps names and sizes, speaks S3, Azure and Google's JSON API, counts what it is asked, and can be busy. As S3, it has AWS's rules. */

import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import { buffer } from 'node:stream/consumers'
import { refusalOf } from '../../../bench/calibration/storage/aws-rules.ts'
import { LOCK } from '../../../src/io/engine/targets/signed-files.ts'
import { resolveContainment } from '../../../src/io/mod.ts'
import type { Engine } from '../../../src/work/types.ts'
import { onCleanup } from '../helpers.ts'
import { createTestEngine } from '../test-plan.ts'
import { CREDENTIALS, SECRETS, sendError, setEnvironment } from './s3-servers.ts'
import { AZURE_KEY, hideClouds, listen } from './store-servers.ts'

export const BASES = { s3: 's3://bucket/', az: 'az://account/bucket/', gs: 'gs://bucket/' } as const
export type Service = keyof typeof BASES
export const SERVICES = Object.keys(BASES) as Service[]

const BUSY = { s3: [503, 'SlowDown'], az: [500, 'OperationTimedOut'], gs: [429, ''] } as const

/** `key`: one delete in a batch. */
type Asked = 'list' | 'look' | 'put' | 'part' | 'batch' | 'key' | 'other'

export class Bucket {
  readonly objects = new Map<string, number>()
  /** Listed, although they don't exist. */
  readonly ghosts = new Map<string, number>()
  /** Without those that were told "busy". */
  readonly asked: Record<Asked, number> = { list: 0, look: 0, put: 0, part: 0, batch: 0, key: 0, other: 0 }
  /** Names on all pages. */
  listed = 0
  isBusy: (asked: Asked, key: string) => boolean = () => false
  /** An answer waits for this. */
  hold: (asked: Asked) => Promise<unknown> | undefined = () => undefined
  /** Other objects are read as zeros. Default: probes and lock files. */
  keepsContents: (key: string) => boolean = (key) => key.includes('.paceline-')
  mayList = true
  /** The status of a get or a stat of a key that doesn't exist, if listing is allowed. */
  missingStatus = 404
  /** Deletes of these keys are denied. */
  keeps: (key: string) => boolean = () => false
  /** Requests about lock files are neither counted nor told "busy". */
  sparesLocks = false
  /** Each object then has one version. */
  hasVersions = false
  readonly #service: Service
  readonly #contents = new Map<string, Buffer>()

  constructor(service: Service) {
    this.#service = service
  }

  async answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { pathname, searchParams: query } = new URL(request.url ?? '', 'http://localhost')
    const key = query.get('name') ?? keyIn(pathname)
    const body = await buffer(request).catch(() => Buffer.alloc(0))
    const asked = askedBy(request.method, key, query)

    const refusal = this.#service === 's3' ? refusalOf(request, body, SECRETS) : null
    if (refusal !== null) return sendError(response, refusal.status, refusal.code)
    const isSpared = this.sparesLocks && request.url?.includes(LOCK) === true
    if (!isSpared && this.#refuses(asked, key))
      return sendError(response, BUSY[this.#service][0], BUSY[this.#service][1])
    await this.hold(asked)

    response.setHeader('etag', '"tag"')
    if (asked === 'list' && !this.mayList) sendError(response, 403, 'AccessDenied')
    else if (asked === 'list') response.end(this.#page(query))
    else if (asked === 'batch') response.end(this.#delete(String(body)))
    else if (asked === 'look') this.#look(key, query, response)
    else if (request.method === 'DELETE' && !query.has('uploadId')) this.#deleteOne(key, response)
    else if (asked === 'other') response.end(this.#other(query))
    else {
      this.objects.set(key, body.length + (asked === 'part' ? (this.objects.get(key) ?? 0) : 0))
      const before = asked === 'part' ? this.#contents.get(key) : undefined
      if (this.keepsContents(key)) this.#contents.set(key, Buffer.concat([before ?? Buffer.alloc(0), body]))
      response.end(JSON.stringify({ name: key }))
    }
  }

  #refuses(asked: Asked, key: string): boolean {
    if (this.isBusy(asked, key)) return true
    this.asked[asked]++
    return false
  }

  #deleteOne(key: string, response: ServerResponse): void {
    if (this.keeps(key)) return sendError(response, 403, 'AccessDenied')
    this.objects.delete(key)
    response.writeHead(204).end()
  }

  #look(key: string, query: URLSearchParams, response: ServerResponse): void {
    const size = this.objects.get(key)
    if (size === undefined) response.writeHead(this.mayList ? this.missingStatus : 403).end()
    else if (this.#service === 'gs' && !query.has('alt')) response.end(JSON.stringify({ size }))
    else response.writeHead(200, { 'content-length': size }).end(this.#contents.get(key) ?? Buffer.alloc(size))
  }

  #other(query: URLSearchParams): string {
    if (query.has('uploadId')) return '<CompleteMultipartUploadResult/>'
    if (query.has('uploads')) return tag('InitiateMultipartUploadResult', tag('UploadId', 1))
    return tag('VersioningConfiguration', this.hasVersions ? tag('Status', 'Enabled') : '')
  }

  #page(query: URLSearchParams): string {
    const firstOf = (...names: string[]): string => names.flatMap((name) => query.get(name) ?? [])[0] ?? ''
    const after = firstOf('continuation-token', 'marker', 'pageToken', 'key-marker', 'start-after', 'startOffset')
    const prefix = firstOf('prefix')
    const all = [...this.objects.keys(), ...this.ghosts.keys()].filter((key) => key.startsWith(prefix) && key > after)

    const keys = all.sort().slice(0, Number(firstOf('max-keys', 'maxresults', 'maxResults')))
    const items = keys.map((name) => ({ name, size: `${this.objects.get(name) ?? this.ghosts.get(name)}` }))
    const next = all.length > keys.length ? (keys.at(-1) ?? '') : ''
    this.listed += keys.length

    if (this.#service === 'gs') return JSON.stringify({ items, nextPageToken: next })
    if (this.#service === 'az') {
      const blobs = items.map(({ name, size }) =>
        tag('Blob', tag('Name', name), tag('Last-Modified', 1), tag('Content-Length', size)),
      )
      return tag('EnumerationResults', ...blobs, tag('NextMarker', next))
    }
    if (query.has('versions')) {
      const versions = keys.map((key) => tag('Version', tag('Key', key), tag('VersionId', 1), tag('IsLatest', 'true')))
      return tag('ListVersionsResult', tag('NextKeyMarker', next), ...versions)
    }
    const contents = items.map(({ name, size }) => tag('Contents', tag('Key', name), tag('Size', size)))
    return tag('ListBucketResult', tag('NextContinuationToken', next), ...contents)
  }

  #delete(body: string): string {
    const keys = [...body.matchAll(/<Key>(.*?)<|DELETE (\S+)/g)].map(([, key, path = '']) => key ?? keyIn(path))
    const refused = new Set(keys.filter((key) => this.#refuses('key', key)))
    for (const key of keys) if (!refused.has(key)) this.objects.delete(key)

    if (this.#service === 's3') {
      return tag('DeleteResult', ...[...refused].map((key) => tag('Error', tag('Key', key), tag('Code', 'SlowDown'))))
    }
    const parts = keys.map(
      (key, id) => `--b\r\nContent-ID: ${id}\r\n\r\nHTTP/1.1 ${refused.has(key) ? 503 : 202} X\r\n\r\n`,
    )
    return `${parts.join('')}--b--`
  }
}

function tag(name: string, ...contents: readonly (string | number)[]): string {
  return `<${name}>${contents.join('')}</${name}>`
}

function keyIn(path: string): string {
  return decodeURIComponent(/\/bucket(?:\/o\b)?\/?(.*)/.exec(path)?.[1] ?? '')
}

function askedBy(method: string | undefined, key: string, query: URLSearchParams): Asked {
  if (query.has('partNumber')) return 'part'
  if (['uploads', 'uploadId', 'versioning'].some((name) => query.has(name))) return 'other'
  if (key === '') return method === 'POST' ? 'batch' : 'list'
  if (method === 'DELETE') return 'other'
  return method === 'PUT' || method === 'POST' ? 'put' : 'look'
}

/** `newEngine`: one for each agent. */
export async function startBucket(
  service: Service = 's3',
): Promise<{ bucket: Bucket; base: string; endpoint: string; newEngine: () => Engine }> {
  const bucket = new Bucket(service)
  bucket.sparesLocks = true
  const base = BASES[service]
  const endpoint = `http://127.0.0.1:${await listen(createServer((request, response) => bucket.answer(request, response)))}`

  hideClouds()
  setEnvironment({
    AWS_ACCESS_KEY_ID: CREDENTIALS.accessKeyId,
    AWS_SECRET_ACCESS_KEY: CREDENTIALS.secretAccessKey,
    AZURE_STORAGE_KEY: AZURE_KEY,
    STORAGE_EMULATOR_HOST: endpoint,
  })

  const newEngine = (): Engine => {
    const engine = createTestEngine(resolveContainment([base], false), { endpoint })
    onCleanup(() => engine.close())
    return engine
  }
  return { bucket, base, endpoint, newEngine }
}
