/** Rules of S3 that servers rarely apply: errors in successful answers, lost answers, pauses, checksums. */

import { createHash } from 'node:crypto'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { describe, expect, it } from 'vitest'
import { LOCK } from '../../../../src/io/engine/targets/signed-files.ts'
import { openRemote, readSettings } from '../../../../src/io/stores/remote.ts'
import type { S3Store } from '../../../../src/io/stores/s3/store.ts'
import { ObjectRef } from '../../../../src/io/stores/types.ts'
import type { StageResult, WorkloadOp } from '../../../../src/work/types.ts'
import { countOf, objectSet, onCleanup, op, operations, prepare, runStage } from '../../helpers.ts'
import {
  engineOfEachTest,
  type ScriptedServer,
  sendError,
  setEnvironment,
  startS3,
  startScript,
} from '../s3-servers.ts'

const engine = engineOfEachTest()
const MIB = 2 ** 20

/** A put of 6 MiB in parts of 5 MiB. */
function putInParts(base: string): Promise<StageResult> {
  const put: WorkloadOp = op('put', base, { size: { kind: 'fixed', bytes: 6 * MIB }, partBytes: 5 * MIB })
  return runStage(engine, operations([put], 1, { concurrency: 1 }))
}

/** Accepts an upload. `complete` answers its last request, and `head` the check for the object. */
function startUploads(
  complete: (response: ServerResponse, attempt: number, request: IncomingMessage) => void,
  head: (response: ServerResponse) => void = (response) => response.writeHead(404).end(),
): Promise<ScriptedServer> {
  let attempts = 0
  return startScript((request, response) => {
    const { method, url = '' } = request
    if (method === 'HEAD') head(response)
    else if (method === 'PUT') response.writeHead(200, { etag: '"tag"' }).end()
    else if (method === 'DELETE') response.writeHead(204).end()
    else if (url.endsWith('?uploads=')) {
      response.end('<InitiateMultipartUploadResult><UploadId>one</UploadId></InitiateMultipartUploadResult>')
    } else complete(response, ++attempts, request)
  })
}

function methodsOf({ requests }: ScriptedServer): string[] {
  return requests.map(({ method }) => method)
}

describe('the completion of an upload', () => {
  it('is repeated if a successful answer contains an error', async () => {
    const server = await startUploads((response, attempt) => {
      if (attempt < 3) response.end('<Error><Code>InternalError</Code><Message>try again</Message></Error>')
      else response.end('<CompleteMultipartUploadResult><ETag>"x-2"</ETag></CompleteMultipartUploadResult>')
    })
    const ran = await putInParts(server.base)
    expect(countOf(ran, 'put')).toEqual({ count: 1, bytes: 6 * MIB, errors: 0 })
    expect([ran.repeated, methodsOf(server)]).toEqual([2, ['POST', 'PUT', 'PUT', 'POST', 'POST', 'POST']])
  })

  it.each([
    ['succeeded if the object is complete', 6 * MIB, 'x-2', 1],
    ['failed if the object has another size', 5 * MIB, 'x-2', 0],
    ['failed if the object was put in another way', 6 * MIB, 'x', 0],
  ])('whose answer was lost has %s', async (_name, bytes, tag, count) => {
    const server = await startUploads(
      (response, attempt, request) => {
        if (attempt === 1) request.socket.destroy()
        else sendError(response, 404, 'NoSuchUpload')
      },
      (response) => response.writeHead(200, { 'content-length': bytes, etag: `"${tag}"` }).end(),
    )
    const ran = await putInParts(server.base)
    expect(countOf(ran, 'put')).toEqual({ count, bytes: count * 6 * MIB, errors: 1 - count })
    const end = count === 1 ? [] : ['DELETE']
    expect(methodsOf(server)).toEqual(['POST', 'PUT', 'PUT', 'POST', 'POST', 'HEAD', ...end])
  })
})

describe('a request is repeated', () => {
  it('after status 400 with the code RequestTimeout, not after others', async () => {
    const server = await startScript((_request, response, count) => {
      if (count === 1) sendError(response, 400, 'RequestTimeout')
      else if (count === 2) response.end()
      else sendError(response, 400, 'InvalidRequest')
    })
    const ran = await runStage(engine, operations([op('put', server.base)], 2, { concurrency: 1 }))
    expect([countOf(ran, 'put').count, countOf(ran, 'put').errors, server.requests.length]).toEqual([1, 1, 3])
  })

  it('after the pause that the server asks for, if it is not too long', async () => {
    const times: number[] = []
    const server = await startScript((_request, response, count) => {
      times.push(performance.now())
      const answer = { 1: ['503', '1'], 3: ['503', '3600'] }[count]
      response.writeHead(Number(answer?.[0] ?? 200), answer === undefined ? {} : { 'retry-after': answer[1] }).end()
    })
    const ran = await runStage(engine, operations([op('put', server.base)], 2, { concurrency: 1 }))
    expect([countOf(ran, 'put').count, countOf(ran, 'put').errors, times.length]).toEqual([1, 1, 3])
    expect((times[1] ?? 0) - (times[0] ?? 0)).toBeGreaterThan(995)
  })
})

async function openStore({ base }: ScriptedServer): Promise<S3Store> {
  const client = await openRemote(await readSettings([base], null))
  onCleanup(() => client.close())
  return client.open(base) as S3Store
}

async function walkAll(store: S3Store): Promise<void> {
  for await (const names of store.walk('')) expect(names).toEqual(['a'])
}

describe('a listing', () => {
  /** Says where the next page starts: at each of these places in turn. */
  function startPages(places: readonly string[], end = ''): Promise<ScriptedServer> {
    return startScript(({ url = '' }, response, count) => {
      const place = places[count % places.length]
      const next = ['NextContinuationToken', 'NextKeyMarker'].map((name) => `<${name}>${place}</${name}>`).join('')
      const page = `<ListBucketResult>${end}${next}<Contents><Key>dir/a</Key></Contents></ListBucketResult>`
      response.end(
        url.includes('versioning=')
          ? '<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>'
          : page,
      )
    })
  }

  const ways: readonly (readonly [string, (store: S3Store) => Promise<unknown>])[] = [
    ['objects', (store) => store.list('')],
    ['objects to choose from', walkAll],
    ['versions', (store) => store.removeMany(['b'])],
    ['uploads', (store) => store.abortUploads({ start: '', hasObject: () => false })],
  ]

  it.each(ways)('of %s fails if the server leads to a page again', async (_, list) => {
    for (const places of [['dir/a'], ['dir/a', 'dir/a1', 'dir/a2']]) {
      const server = await startPages(places)
      await expect(list(await openStore(server))).rejects.toMatchObject({ code: 'STORE_REFUSED' })
      expect(server.requests.length).toBeLessThan(10)
    }
  })

  it('ends with the page that the server calls the last one', async () => {
    const server = await startPages(['dir/a'], '<IsTruncated>false</IsTruncated>')
    expect(await (await openStore(server)).list('')).toBe(1)
    expect(server.requests).toHaveLength(1)
  })
})

it('no request is sent for an object without a name', async () => {
  const server = await startScript((_request, response) => response.end())
  const store = await openStore(server)
  const content = { slice: () => Buffer.alloc(1), crcOfPages: () => 0 }
  for (const dir of ['', 'folder/']) {
    const ref = new ObjectRef()
    ref.name(dir, '')
    const tries = [
      () => store.get(ref, null),
      () => store.getRange(ref, 0, 1, null),
      () => store.put(ref, 1, content, null),
      () => store.stat(ref),
      () => store.findSize(ref),
      () => store.remove(ref),
      () => store.removeMany([dir]),
    ]
    for (const attempt of tries)
      await expect((async () => await attempt())()).rejects.toMatchObject({ code: 'BAD_WORK' })
  }
  expect(server.requests).toEqual([])
})

/** Computed bit by bit, as in the definition. */
function crc32Of(data: Buffer): string {
  let crc = 0xffffffff
  for (const byte of data) {
    crc ^= byte
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0xedb88320 : 0)
  }
  const bytes = Buffer.alloc(4)
  bytes.writeUInt32BE((crc ^ 0xffffffff) >>> 0)
  return bytes.toString('base64')
}

interface Received {
  readonly headers: IncomingMessage['headers']
  readonly url: string
  readonly body: Buffer
}

/** `confirm`: the checksum in its answer, for the one of the request. */
async function startReceiver(
  confirm = (crc: string): string | null => crc,
): Promise<{ readonly received: Received[]; readonly base: string }> {
  const received: Received[] = []
  const { bucket, base } = await startS3()
  bucket.faultOf = async ({ method, url, headers, body }, serve) => {
    if (url.includes(LOCK)) return null
    if (method === 'HEAD') return { status: 404 }

    received.push({ headers, url, body })
    const answer = await serve()
    const crc = method === 'PUT' ? confirm(String(headers['x-amz-checksum-crc32'])) : null
    return crc === null ? answer : { ...answer, headers: { ...answer.headers, 'X-Amz-Checksum-Crc32': crc } }
  }
  return { received, base }
}

describe('puts are sent with a checksum', () => {
  const sizes = [0, 5000, 2 * MIB + 100]

  it.each([1, 3])('of their body, in one request each (%i lanes)', async (concurrency) => {
    const { received, base } = await startReceiver()
    for (const [at, bytes] of sizes.entries()) {
      const set = objectSet(`${base}size-${at}/`, { count: 3, size: { kind: 'fixed', bytes } })
      expect((await runStage(engine, prepare([set], { concurrency }))).status).toBe('ok')
    }
    expect(received.map(({ body }) => body.length)).toEqual(sizes.flatMap((bytes) => [bytes, bytes, bytes]))
    for (const { headers, body } of received) {
      expect(headers['x-amz-checksum-crc32']).toBe(crc32Of(body))
      expect(headers.authorization).toContain('x-amz-checksum-crc32;')
    }
  })

  it('also if their zeros are sent from prepared memory', async () => {
    const { received, base } = await startReceiver()
    const data = { fill: 'zero', dedupFactor: 1, compressFactor: 1 } as const
    for (const bytes of sizes)
      await runStage(engine, operations([op('put', base, { size: { kind: 'fixed', bytes }, data })], 1))
    expect(received.map(({ body }, at) => body.equals(Buffer.alloc(sizes[at] ?? 1)))).toEqual([true, true, true])
    for (const { headers, body } of received) expect(headers['x-amz-checksum-crc32']).toBe(crc32Of(body))
  })

  it('of each part, and the upload lists them', async () => {
    const { received, base } = await startReceiver()
    expect(countOf(await putInParts(base), 'put').errors).toBe(0)
    const [begun, first, second, completed] = received
    expect(begun?.headers['x-amz-checksum-algorithm']).toBe('CRC32')
    const sums = [first, second].map((part) => crc32Of(part?.body ?? Buffer.alloc(0)))
    expect([first, second].map((part) => part?.headers['x-amz-checksum-crc32'])).toEqual(sums)
    const listed = [...String(completed?.body).matchAll(/<ChecksumCRC32>(.*?)<\/ChecksumCRC32>/g)].map((one) => one[1])
    expect(listed).toEqual(sums)
  })

  it('of each part, which the list leaves out if the server has not confirmed it', async () => {
    const { received, base } = await startReceiver(() => null)
    expect(countOf(await putInParts(base), 'put').errors).toBe(0)

    const list = String(received.at(-1)?.body)
    expect(list).toContain('<PartNumber>2</PartNumber>')
    expect(list).not.toContain('Checksum')
  })

  it('of each part, and the upload fails if the server has found another one', async () => {
    const { base } = await startReceiver(() => 'AAAAAA==')
    const { errorSamples } = await putInParts(base)
    expect(errorSamples[0]?.message).toContain("the server's checksum of a part differs")
  })

  it('that fit the new bytes of each version of an object', async () => {
    const { received, base } = await startReceiver()
    const data = { fill: 'random', dedupFactor: 4, compressFactor: 1 } as const
    await runStage(
      engine,
      operations([op('put', base, { size: { kind: 'fixed', bytes: 1 << 19 }, data, versions: 3 })], 3, {
        concurrency: 1,
      }),
    )
    expect(received.map(({ headers }) => headers['x-amz-checksum-crc32'])).toEqual(
      received.map(({ body }) => crc32Of(body)),
    )
    const pages = received.flatMap(({ body }) => body.toString('hex').match(/.{8192}/g))
    expect([pages.length, new Set(pages).size]).toEqual([3 * 128, 3 * 32])
  })

  it('that the plan or the environment chooses', async () => {
    const { received, base } = await startReceiver()
    const set = objectSet(base, { count: 1, size: { kind: 'fixed', bytes: 2 * MIB } })
    const force = { forceOverwrite: true }
    await runStage(engine, prepare([set], { ...force, checksum: 'md5' }))
    await runStage(engine, prepare([set], { ...force, checksum: 'none' }))
    setEnvironment({ AWS_REQUEST_CHECKSUM_CALCULATION: 'WHEN_REQUIRED' })
    await runStage(engine, prepare([set], force))
    const [withMd5, ...without] = received
    expect(withMd5?.headers['content-md5']).toBe(
      createHash('md5')
        .update(withMd5?.body ?? '')
        .digest('base64'),
    )
    for (const { headers } of without) {
      expect([headers['content-md5'], headers['x-amz-checksum-crc32']]).toEqual([undefined, undefined])
    }
    expect(without).toHaveLength(2)
  })
})

it('parts below 5 MiB are refused', async () => {
  const server = await startUploads((response) => response.end())
  const put = op('put', server.base, { size: { kind: 'fixed', bytes: 6 * MIB }, partBytes: MIB })
  const ran = await runStage(engine, operations([put], 1, { concurrency: 1 }))
  expect([countOf(ran, 'put').errors, server.requests.length]).toEqual([1, 0])
  expect(ran.errorSamples[0]?.message).toContain('part_size must be at least 5 MiB')
})

it('lanes that share a number of puts give each object all its versions', async () => {
  const server = await startScript((_request, response) => response.end())
  const put = op('put', server.base, { size: { kind: 'fixed', bytes: 1 }, versions: 3 })
  await runStage(engine, operations([put], 60, { concurrency: 16 }))

  const byObject = Map.groupBy(server.requests, ({ url }) => url)
  expect([...byObject.values()].map(({ length }) => length)).toEqual(Array(20).fill(3))
})
