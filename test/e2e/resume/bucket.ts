/** A bucket with a log of its requests. As a program, it listens on the address in its argument, and prints that log. */

import { once } from 'node:events'
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { S3 } from '../../generated-plans/nodes/s3.ts'
import { keyOf, type LoggedRequest, MemoryStorage } from '../../generated-plans/storage.ts'

export const TARGET = 's3://bucket/bench/'
export const KEYS = {
  AWS_ACCESS_KEY_ID: 'made-up',
  AWS_SECRET_ACCESS_KEY: 'made-up-secret',
  AWS_REGION: 'us-east-1',
  AWS_EC2_METADATA_DISABLED: 'true',
}

/** A request, with the number of objects after it. */
export type Served = Pick<LoggedRequest, 'op' | 'name' | 'size'> & { readonly stored: number }

export type Fault = 'corrupt' | 'error' | 'expired' | 'rejected' | 'denied' | { readonly delayMs: number } | null

const REFUSALS = {
  expired: [400, 'ExpiredToken'],
  rejected: [400, 'InvalidToken'],
  denied: [403, 'AccessDenied'],
} as const

export class Bucket implements AsyncDisposable {
  readonly log: Served[] = []
  onServed: (served: Served) => void = () => {}
  faultOf: (method: string, url: string) => Fault = () => null
  readonly #storage = new MemoryStorage([])
  readonly #s3 = new S3(this.#storage)
  readonly #server: Server = createServer({ keepAliveTimeout: 600_000 }, (request, response) => {
    const chunks: Buffer[] = []
    request.on('data', (chunk) => chunks.push(chunk))
    request.on('end', () => {
      const fault = this.faultOf(request.method ?? '', request.url ?? '')
      if (fault === 'error') return void response.writeHead(500, { 'content-length': 0 }).end()
      if (fault === 'expired' || fault === 'rejected' || fault === 'denied') {
        const [status, code] = REFUSALS[fault]
        return void response.writeHead(status).end(`<Error><Code>${code}</Code></Error>`)
      }

      const { status, body = '', headers } = this.#s3.answer(request, Buffer.concat(chunks), { place: '' })
      this.#noteServed()
      const sent = fault === 'corrupt' ? Buffer.alloc(body.length, 'wrong') : body
      const send = () =>
        response.writeHead(status, { etag: '"1"', 'content-length': body.length, ...headers }).end(sent)
      setTimeout(send, fault === null || fault === 'corrupt' ? 0 : fault.delayMs)
    })
  })

  static async start(address = '127.0.0.1'): Promise<Bucket> {
    const bucket = new Bucket()
    await once(bucket.#server.listen(0, address), 'listening')
    return bucket
  }

  get endpoint(): string {
    const { address, port } = this.#server.address() as AddressInfo
    return `http://${address}:${port}`
  }

  #noteServed(): void {
    for (const request of this.#storage.log.splice(0)) {
      const served = { ...request, stored: this.#storage.objects.size }
      this.log.push(served)
      this.onServed(served)
    }
  }

  names(start = ''): string[] {
    return this.#storage.snapshot().flatMap(({ name }) => (name.startsWith(start) ? name : []))
  }

  /** Without the lock and the probe. */
  served(op: string, folder: string): Served[] {
    return this.log.filter((one) => one.op === op && one.name.startsWith(folder) && !one.name.includes('.paceline'))
  }

  lose(name: string): void {
    this.#storage.objects.delete(keyOf({ place: '', name }))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server.close().closeAllConnections()
    await once(this.#server, 'close')
  }
}

if (import.meta.main) {
  const bucket = await Bucket.start(process.argv[2])
  bucket.onServed = (served) => process.stdout.write(`${JSON.stringify(served)}\n`)
  process.stdout.write(`${bucket.endpoint}\n`)
}
