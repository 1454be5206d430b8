/** S3 servers for tests: a real one in memory, and one whose answers the test writes. */

import { randomUUID } from 'node:crypto'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo, Socket } from 'node:net'
import { ListObjectsV2Command, S3Client } from '@aws-sdk/client-s3'
import { startFauxqs } from 'fauxqs'
import { refusalOf } from '../../../bench/calibration/storage/aws-rules.ts'
import { resolveContainment } from '../../../src/io/mod.ts'
import type { Engine } from '../../../src/work/types.ts'
import { onCleanup, startEngine } from '../helpers.ts'
import { LockFiles } from './lock-files.ts'

export const CREDENTIALS = { accessKeyId: 'AKTESTKEY', secretAccessKey: 'a-secret-that-nobody-may-see' } as const

export const SECRETS = { [CREDENTIALS.accessKeyId]: CREDENTIALS.secretAccessKey }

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
  const sockets = new Set<Socket>()
  const locks = new LockFiles()
  const forLocks = new Set<Socket>()
  const server = createServer((request, response) => {
    if (!seesLocks && locks.answer(request, response)) {
      forLocks.add(request.socket)
      return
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
  })
  let connections = 0
  server.on('connection', (socket) => {
    connections++
    sockets.add(socket)
    socket.on('close', () => sockets.delete(socket))
    socket.on('error', () => {})
  })
  const kill = (): void => {
    server.close()
    for (const socket of sockets) socket.destroy()
  }
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  onCleanup(kill)
  const { port } = server.address() as AddressInfo
  const endpoint = `http://127.0.0.1:${port}`
  setEnvironment({ ...VARIABLES, AWS_ENDPOINT_URL: endpoint, AWS_ENDPOINT_URL_S3: undefined })
  return {
    ...placeAt(endpoint, BUCKET, `s3://${BUCKET}/dir/`),
    requests,
    kill,
    connections: () => connections - forLocks.size,
  }
}

export function sendError(response: ServerResponse, status: number, code: string, message = 'for a test'): void {
  response.writeHead(status, { 'content-type': 'application/xml' })
  response.end(`<?xml version="1.0" encoding="UTF-8"?><Error><Code>${code}</Code><Message>${message}</Message></Error>`)
}
