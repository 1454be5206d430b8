/** An S3 server in memory that can lie in the ways of broken storage. */

import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'

export interface Lies {
  /** Acknowledges this many overwrites, each of another object, without storing them. */
  drops?: number
  /** Stores this many overwrites with one byte changed. */
  damages?: number
  /** Serves the previous version for this long after an overwrite, ms. */
  staleMs?: number
  /** Stores every nth put, and closes the connection without an answer. */
  mutesEvery?: number
}

export class LyingS3 {
  readonly objects = new Map<string, { data: Buffer; old: Buffer | undefined; at: number }>()
  /** Keys that it dropped or damaged a write of. */
  readonly wronged = new Set<string>()
  /** Puts of one version that have arrived more than once. */
  readonly repeatedPuts: string[] = []
  /** Answers everything with a bare 404, like a proxy without a backend. */
  isAway = false
  #lies: Lies = {}
  readonly #puts = new Set<string>()
  readonly #server = createServer((request, response) => {
    const chunks: Buffer[] = []
    request
      .on('data', (chunk) => chunks.push(chunk))
      .on('end', () => this.#answer(request, Buffer.concat(chunks), response))
  })

  /** Forgets everything. */
  reset(lies: Lies): void {
    this.#lies = lies
    this.isAway = false
    for (const known of [this.objects, this.wronged, this.#puts]) known.clear()
    this.repeatedPuts.length = 0
  }

  /** Resolves to the endpoint. */
  async listen(): Promise<string> {
    await new Promise<void>((resolve) => this.#server.listen(0, '127.0.0.1', resolve))
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`
  }

  close(): void {
    this.#server.close().closeAllConnections()
  }

  #answer({ method, url = '' }: IncomingMessage, body: Buffer, response: ServerResponse): void {
    const { pathname, searchParams: query } = new URL(url, 'http://127.0.0.1')
    const key = pathname.split('/').slice(2).join('/')
    const object = this.objects.get(key)
    if (this.isAway) response.writeHead(404).end()
    else if (query.has('delete')) {
      for (const [, name = ''] of body.toString().matchAll(/<Key>(.*?)<\/Key>/g)) this.objects.delete(name)
      response.end('<DeleteResult></DeleteResult>')
    } else if (key === '') response.end(this.#listing(query))
    else if (method === 'PUT') this.#put(key, body, response)
    else if (method === 'DELETE') response.writeHead(this.objects.delete(key) ? 204 : 404).end()
    else if (object === undefined) response.writeHead(404).end('<Error><Code>NoSuchKey</Code></Error>')
    else response.end((performance.now() - object.at < (this.#lies.staleMs ?? 0) && object.old) || object.data)
  }

  #listing(query: URLSearchParams): string {
    const keys = [...this.objects.keys()].filter(
      (key) => query.has('list-type') && key.startsWith(query.get('prefix') ?? ''),
    )
    const entries = keys.map((key) => `<Contents><Key>${key}</Key></Contents>`).join('')
    return `<ListBucketResult><IsTruncated>false</IsTruncated>${entries}</ListBucketResult>`
  }

  #put(key: string, data: Buffer, response: ServerResponse): void {
    const { drops = 0, damages = 0, mutesEvery = Number.NaN } = this.#lies
    const isOurs = key.includes('integrity-')
    const put = `${key} ${data.toString('latin1', 0, 40)}`
    if (isOurs && this.#puts.has(put)) this.repeatedPuts.push(put)
    this.#puts.add(put)
    const old = isOurs ? this.objects.get(key)?.data : undefined
    const lies = old !== undefined && this.wronged.size < drops + damages
    if (lies) this.wronged.add(key)
    if (lies && damages > 0) data.writeUInt8(data.readUInt8(1000) ^ 0xff, 1000)
    if (!lies || damages > 0) this.objects.set(key, { data, old, at: performance.now() })
    if (isOurs && this.#puts.size % mutesEvery === 0) response.destroy()
    else response.end()
  }
}
