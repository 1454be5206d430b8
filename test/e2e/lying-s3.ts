/** An S3 server in memory that can lie in the ways of broken storage. */

import { hash } from 'node:crypto'
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'

export interface Lies {
  /** Acknowledges this many overwrites, each of another object, without storing them. */
  drops?: number
  /** Stores this many overwrites with one byte changed. */
  damages?: number
  /** Serves the previous version for this long after an overwrite, ms. */
  staleMs?: number
  /** Stores every nth put, and closes the connection without an answer. */
  mutesEvery?: number
  /** Answers puts of these keys with 503. */
  refusesPuts?: RegExp
  /**
   * How it treats If-None-Match and If-Match. `unlocked`: it checks, waits 2 ms and writes. `locked by gateway`: the same, but each
   * endpoint takes one such put at a time.
   */
  conditions?: 'ignored' | 'refused' | 'unlocked' | 'locked by gateway'
  /** It only takes an If-Match without quotes, as some releases of Ceph do. */
  refusesQuotes?: boolean
  /** Lists an object this long after its last put, ms. */
  listsAfterMs?: number
  /** An object that a single delete has removed is back after this time, ms, unless a newer one has its key. */
  returnsAfterMs?: number
  /** Acknowledges every delete, and keeps the objects whose keys match. */
  keeps?: RegExp
  /** Answers requests to delete many objects with this status. */
  refusesBatches?: number
  /** A proxy answers requests whose "METHOD URL" matches with 200 and this body, and doesn't pass them on. */
  intercepts?: readonly [request: RegExp, body: string]
}

const etagOf = (data: Buffer): string => `"${hash('md5', data)}"`

export class LyingS3 {
  readonly objects = new Map<string, { data: Buffer; old: Buffer | undefined; at: number }>()
  /** Keys that it dropped or damaged a write of. */
  readonly wronged = new Set<string>()
  /** Puts of one version that have arrived more than once. */
  readonly repeatedPuts: string[] = []
  /** Answers everything with a bare 404, like a proxy without a backend. */
  isAway = false
  /** The gateway with this endpoint closes connections without an answer. */
  deadGateway: string | null = null
  #lies: Lies = {}
  readonly #puts = new Set<string>()
  readonly #servers: Server[] = []
  /** By port: the end of the last conditional put. */
  readonly #locks = new Map<number | undefined, Promise<void>>()
  readonly #returning = new Set<NodeJS.Timeout>()
  /** By the ID of an upload: its only part. */
  readonly #parts = new Map<string, Buffer>()
  #requests = 0

  /** Forgets everything. */
  reset(lies: Lies): void {
    this.#lies = lies
    this.isAway = false
    this.deadGateway = null
    for (const known of [this.objects, this.wronged, this.#puts]) known.clear()
    this.repeatedPuts.length = 0
    for (const timer of this.#returning) clearTimeout(timer)
  }

  /** Resolves to the endpoint. Each call opens one more gateway to the same objects. */
  async listen(): Promise<string> {
    const server = createServer((request, response) => {
      const chunks: Buffer[] = []
      request
        .on('data', (chunk) => chunks.push(chunk))
        .on('end', () => this.#answer(request, Buffer.concat(chunks), response))
    })
    this.#servers.push(server)
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  }

  close(): void {
    for (const server of this.#servers) server.close().closeAllConnections()
  }

  #answer(request: IncomingMessage, body: Buffer, response: ServerResponse): void {
    const { method, url = '' } = request
    response.setHeader('x-amz-request-id', `R${++this.#requests}`)
    const { pathname, searchParams: query } = new URL(url, 'http://127.0.0.1')
    const key = pathname.split('/').slice(2).join('/')
    const object = this.objects.get(key)
    const { intercepts, refusesBatches, keeps } = this.#lies
    if (this.deadGateway === `http://${request.headers.host}`) response.destroy()
    else if (this.isAway) response.writeHead(404).end()
    else if (intercepts?.[0].test(`${method} ${url}`)) response.end(intercepts[1])
    else if (query.has('delete') && refusesBatches !== undefined) response.writeHead(refusesBatches).end()
    else if (method === 'DELETE' && keeps?.test(key)) response.writeHead(204).end()
    else if (query.has('delete')) {
      for (const [, name = ''] of body.toString().matchAll(/<Key>(.*?)<\/Key>/g))
        if (!keeps?.test(name)) this.objects.delete(name)
      response.end('<DeleteResult></DeleteResult>')
    } else if (key === '') response.end(this.#listing(query))
    else if (query.has('uploads'))
      response.end(
        `<InitiateMultipartUploadResult><UploadId>${this.#requests}</UploadId></InitiateMultipartUploadResult>`,
      )
    else if (query.has('uploadId')) this.#upload(request, key, query.get('uploadId') ?? '', body, response)
    else if (method === 'PUT') this.#putIf(request, key, body, response)
    else if (method === 'DELETE') response.writeHead(this.#delete(key) ? 204 : 404).end()
    else if (object === undefined) response.writeHead(404).end('<Error><Code>NoSuchKey</Code></Error>')
    else {
      const data = (performance.now() - object.at < (this.#lies.staleMs ?? 0) && object.old) || object.data
      response.setHeader('etag', etagOf(data)).end(data)
    }
  }

  #upload(request: IncomingMessage, key: string, id: string, body: Buffer, response: ServerResponse): void {
    const part = this.#parts.get(id) ?? body
    this.#parts.delete(id)
    if (request.method === 'PUT') this.#parts.set(id, body)
    if (request.method === 'POST') this.#putIf(request, key, part, response)
    else response.setHeader('etag', etagOf(body)).end()
  }

  #delete(key: string): boolean {
    const object = this.objects.get(key)
    const { returnsAfterMs } = this.#lies
    if (object !== undefined && returnsAfterMs !== undefined)
      this.#returning.add(setTimeout(() => this.objects.set(key, this.objects.get(key) ?? object), returnsAfterMs))
    return this.objects.delete(key)
  }

  #putIf({ headers, socket }: IncomingMessage, key: string, data: Buffer, response: ServerResponse): void {
    const { conditions } = this.#lies
    const { 'if-match': version, 'if-none-match': none } = headers
    const attempt = async (): Promise<void> => {
      const old = this.objects.get(key)
      const current = old && etagOf(old.data)
      if (version !== (this.#lies.refusesQuotes ? current?.slice(1, -1) : current)) {
        response.writeHead(412).end('<Error><Code>PreconditionFailed</Code></Error>')
        return
      }
      if (conditions !== undefined) await sleep(2)
      this.#put(key, data, response)
    }
    if (conditions === 'ignored' || (version ?? none) === undefined) this.#put(key, data, response)
    else if (conditions === 'refused') response.writeHead(501).end('<Error><Code>NotImplemented</Code></Error>')
    else if (conditions !== 'locked by gateway') void attempt()
    else this.#locks.set(socket.localPort, Promise.resolve(this.#locks.get(socket.localPort)).then(attempt))
  }

  #listing(query: URLSearchParams): string {
    const until = performance.now() - (this.#lies.listsAfterMs ?? 0)
    const keys = [...this.objects].flatMap(([key, { at }]) =>
      query.has('list-type') && key.startsWith(query.get('prefix') ?? '') && at <= until ? key : [],
    )
    const entries = keys.map((key) => `<Contents><Key>${key}</Key></Contents>`).join('')
    return `<ListBucketResult><IsTruncated>false</IsTruncated>${entries}</ListBucketResult>`
  }

  #put(key: string, data: Buffer, response: ServerResponse): void {
    const { drops = 0, damages = 0, mutesEvery = Number.NaN } = this.#lies
    const tag = etagOf(data)
    const isOurs = /integrity-|consistency/.test(key)
    const put = `${key} ${data.toString('latin1', 0, 40)}`
    if (isOurs && this.#puts.has(put)) this.repeatedPuts.push(put)
    this.#puts.add(put)
    if (this.#lies.refusesPuts?.test(key)) {
      response.writeHead(503).end('<Error><Code>ServiceUnavailable</Code></Error>')
      return
    }
    const old = isOurs ? this.objects.get(key)?.data : undefined
    const lies = old !== undefined && this.wronged.size < drops + damages
    if (lies) this.wronged.add(key)
    if (lies && damages > 0) data.writeUInt8(data.readUInt8(1000) ^ 0xff, 1000)
    if (!lies || damages > 0) this.objects.set(key, { data, old, at: performance.now() })
    const completed = `<CompleteMultipartUploadResult><ETag>${etagOf(data)}</ETag></CompleteMultipartUploadResult>`
    if (isOurs && this.#puts.size % mutesEvery === 0) response.destroy()
    else response.setHeader('etag', tag).end(response.req.method === 'POST' ? completed : '')
  }
}
