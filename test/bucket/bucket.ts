/** The bucket server of the tests, with its two hooks for faults. See README.md. */

import { once } from 'node:events'
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { refusalOf } from '../../bench/calibration/storage/aws-rules.ts'
import { BUCKET_ENVIRONMENT } from '../../bench/calibration/storage/bucket.ts'
import { type Answer, DENIED, failure } from './answers.ts'
import { type BucketRequest, readRequest } from './request.ts'
import { BucketService } from './service.ts'

export { BUCKET_ENVIRONMENT }

export const CREDENTIALS = { accessKeyId: 'AKTESTKEY', secretAccessKey: 'a-secret-that-nobody-may-see' } as const

/** Signatures of these access keys are checked, and all others count as right. */
export const SECRETS = {
  [CREDENTIALS.accessKeyId]: CREDENTIALS.secretAccessKey,
  [BUCKET_ENVIRONMENT.AWS_ACCESS_KEY_ID]: BUCKET_ENVIRONMENT.AWS_SECRET_ACCESS_KEY,
}

const REFUSALS = {
  error: { status: 500 },
  denied: DENIED,
  expired: failure(400, 'ExpiredToken'),
  rejected: failure(400, 'InvalidToken'),
} as const

/**
 * - `corrupt`: the request is performed, and its answer has wrong bytes.
 * - `delayMs`: it is performed at once, and answered this much later.
 * - `hang up`: the connection closes without an answer.
 */
export type Fault =
  Answer | keyof typeof REFUSALS | 'corrupt' | { readonly delayMs: number } | 'hang up' | null | undefined

/** Performs the request, or a changed one. */
export type Serve = (changes?: Partial<BucketRequest>) => Promise<Answer>

export type FaultOf = (request: BucketRequest, serve: Serve) => Fault | Promise<Fault>

export class Bucket extends BucketService implements AsyncDisposable {
  /** Decides on each request. Without a fault, the request is served afterwards. */
  faultOf: FaultOf = () => null
  /** Sees each request before its body is read, for faults of HTTP itself. It returns true if it answers the request. */
  intercept: (request: IncomingMessage, response: ServerResponse) => boolean | undefined = () => false
  /** It refuses S3 requests that AWS would refuse. */
  hasAwsRules = true
  /** `http://host:port` of each gateway. */
  readonly endpoints: string[] = []
  readonly servers: Server[] = []

  /** A bucket with these options that listens on loopback. */
  static async start(options: Partial<Bucket> = {}): Promise<Bucket> {
    const bucket = Object.assign(new Bucket(), options)
    await bucket.listen()
    return bucket
  }

  get endpoint(): string {
    return this.endpoints[0] ?? ''
  }

  /** Opens one more gateway to the same objects, and returns its endpoint. */
  async listen(address = '127.0.0.1', port = 0): Promise<string> {
    const server = createServer({ keepAliveTimeout: 600_000 }, this.answer)
    this.servers.push(server)
    await once(server.listen(port, address), 'listening')

    const endpoint = `http://${address}:${(server.address() as AddressInfo).port}`
    this.endpoints.push(endpoint)
    return endpoint
  }

  /** Ends all gateways and their connections, as if the server was killed. */
  close(): void {
    for (const server of this.servers) server.close().closeAllConnections()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.close()
  }

  /** The listener, also for a server that the test has made itself. */
  readonly answer = (incoming: IncomingMessage, response: ServerResponse): void => {
    if (this.intercept(incoming, response) === true) return

    const chunks: Buffer[] = []
    incoming.on('data', (chunk: Buffer) => chunks.push(chunk))
    incoming.on('end', async () => {
      const answer = await this.answerTo(readRequest(incoming, Buffer.concat(chunks)))
      if (answer === 'hang up') return void response.destroy()

      const { status, body = '', headers } = answer
      response.writeHead(status, { 'content-length': Buffer.byteLength(body), ...headers }).end(body)
    })
  }

  async answerTo(request: BucketRequest): Promise<Answer | 'hang up'> {
    const refusal = this.hasAwsRules && request.service === 's3' ? refusalOf(request, request.body, SECRETS) : null
    if (refusal !== null) return failure(refusal.status, refusal.code)

    const serve: Serve = (changes) => this.serve({ ...request, ...changes })
    const fault = (await this.faultOf(request, serve)) ?? (await serve())
    if (fault === 'hang up') return fault
    if (fault === 'corrupt') return corrupted(await serve())
    if (typeof fault === 'string') return REFUSALS[fault]
    if ('status' in fault) return fault

    const answer = await serve()
    return fault.delayMs > 0 ? await sleep(fault.delayMs, answer) : answer
  }
}

function corrupted(answer: Answer): Answer {
  return { ...answer, body: Buffer.alloc(answer.body?.length ?? 0, 'wrong') }
}
