/** S3 servers that an engine finds in the environment: fauxqs, the tests' own bucket, and one whose answers the test writes. */

import { randomUUID } from 'node:crypto'
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { ListObjectsV2Command, S3Client } from '@aws-sdk/client-s3'
import { startFauxqs } from 'fauxqs'
import { refusalOf } from '../../../bench/calibration/storage/aws-rules.ts'
import { resolveContainment } from '../../../src/io/mod.ts'
import type { Engine } from '../../../src/work/types.ts'
import { failure } from '../../bucket/answers.ts'
import { Bucket, CREDENTIALS, SECRETS } from '../../bucket/bucket.ts'
import { onCleanup, startEngine } from '../helpers.ts'
import { isAboutLocks, ONLY_LOCKS } from './lock-files.ts'

export { CREDENTIALS, SECRETS }

export const BUCKET = process.env.PACELINE_TEST_S3_BUCKET ?? 'bucket'

const VARIABLES = {
  AWS_ACCESS_KEY_ID: CREDENTIALS.accessKeyId,
  AWS_SECRET_ACCESS_KEY: CREDENTIALS.secretAccessKey,
  AWS_REGION: 'us-east-1',
  AWS_CA_BUNDLE: undefined,
}

/** Sets environment variables until the test ends; undefined removes one. */
export function setEnvironment(variables: Readonly<Record<string, string | undefined>>): void {
  for (const [name, value] of Object.entries(variables)) {
    const before = process.env[name]
    onCleanup(() => {
      if (before === undefined) delete process.env[name]
      else process.env[name] = before
    })
    if (value === undefined) delete process.env[name]
    else process.env[name] = value
  }
}

export interface Place {
  /** `http://host:port`. */
  readonly endpoint: string
  readonly bucket: string
  /** `s3://bucket/prefix/`. */
  readonly base: string
}

/**
 * A server that keeps objects. By default it runs in this process. PACELINE_TEST_S3_ENDPOINT names another one; its bucket
 * PACELINE_TEST_S3_BUCKET must exist, with credentials in the AWS variables.
 */
export async function startStorage(): Promise<Place> {
  const external = process.env.PACELINE_TEST_S3_ENDPOINT
  if (external !== undefined) {
    setEnvironment({ AWS_ENDPOINT_URL: external, AWS_ENDPOINT_URL_S3: undefined })
    return placeAt(external, BUCKET, `s3://${BUCKET}/test-${randomUUID()}/`)
  }
  const server = await startFauxqs({ port: 0, logger: false })
  onCleanup(() => server.stop())
  server.createBucket(BUCKET)
  const endpoint = `http://127.0.0.1:${server.port}`
  setEnvironment({ ...VARIABLES, AWS_ENDPOINT_URL: endpoint, AWS_ENDPOINT_URL_S3: undefined })
  return placeAt(endpoint, BUCKET, `s3://${BUCKET}/dir/`)
}

function placeAt(endpoint: string, bucket: string, base: string): Place {
  return { endpoint, bucket, base }
}

/** The tests' own bucket, until the test ends. Its names are below the base. */
export async function startS3(options: Partial<Bucket> = {}): Promise<{ bucket: Bucket; base: string }> {
  const bucket = await Bucket.start({ folder: 'dir/', ...options })
  onCleanup(() => bucket.close())
  setEnvironment({ ...VARIABLES, AWS_ENDPOINT_URL: bucket.endpoint, AWS_ENDPOINT_URL_S3: undefined })
  return { bucket, base: `s3://${BUCKET}/dir/` }
}

export function sdk({ endpoint }: Place): S3Client {
  // Other servers may not know the checksums that the SDK adds by default.
  const client = new S3Client({
    endpoint,
    forcePathStyle: true,
    region: 'us-east-1',
    requestChecksumCalculation: 'WHEN_REQUIRED',
  })
  onCleanup(() => client.destroy())
  return client
}

/** The first page of keys as another client sees them, without the place's prefix. */
export async function keysBelow(place: Place): Promise<string[]> {
  const prefix = place.base.slice(`s3://${place.bucket}/`.length)
  const page = await sdk(place).send(new ListObjectsV2Command({ Bucket: place.bucket, Prefix: prefix }))
  return (page.Contents ?? []).map(({ Key = '' }) => Key.slice(prefix.length)).sort()
}

/** Stands for the engine of the running test, which it starts with its first stage. It finds the test's server in the environment. */
export function engineOfEachTest(): Pick<Engine, 'arm'> {
  let engine: Engine | null = null
  const start = (): Engine => {
    onCleanup(() => {
      engine = null
    })
    return startEngine(resolveContainment([`s3://${BUCKET}/`], false))
  }
  return {
    arm: (work, context) => {
      engine ??= start()
      return engine.arm(work, context)
    },
  }
}

export type Answer = (request: IncomingMessage, response: ServerResponse, count: number) => void

export interface ScriptedServer extends Place {
  /** Requests so far. */
  readonly requests: readonly {
    readonly method: string
    readonly url: string
    readonly headers: IncomingMessage['headers']
  }[]
  /** Connections so far, without those for lock files. */
  connections(): number
  /** Ends the server and all its connections, as if it was killed. */
  kill(): void
}

/**
 * The test writes each answer, unless AWS would refuse the request. Requests are read to their end first. The answer to a put has an ETag.
 * The test only gets the requests about lock files and markers if it `seesLocks`.
 */
export async function startScript(answer: Answer, { seesLocks = false } = {}): Promise<ScriptedServer> {
  const requests: ScriptedServer['requests'][number][] = []
  const forLocks = new Set<Socket>()
  const { bucket, base } = await startS3(ONLY_LOCKS)
  bucket.intercept = (request, response) => {
    if (!seesLocks && isAboutLocks(request)) {
      forLocks.add(request.socket)
      return false
    }

    const { method = '', url = '', headers } = request
    requests.push({ method, url, headers })
    const count = requests.length
    if (method === 'PUT') response.setHeader('etag', '"tag"')
    if (method === 'GET') response.setHeader('last-modified', new Date(0).toUTCString())

    const refusal = headers.authorization?.startsWith('AWS4') ? refusalOf(request, null, SECRETS) : null
    request.resume().on('end', () => {
      if (refusal === null) answer(request, response, count)
      else sendError(response, refusal.status, refusal.code)
    })
    return true
  }

  let connections = 0
  bucket.servers[0]?.on('connection', () => connections++)
  return {
    ...placeAt(bucket.endpoint, BUCKET, base),
    requests,
    kill: () => bucket.close(),
    connections: () => connections - forLocks.size,
  }
}

export function sendError(response: ServerResponse, status: number, code: string, message?: string): void {
  const { body, headers } = failure(status, code, message)
  response.writeHead(status, headers).end(body)
}
