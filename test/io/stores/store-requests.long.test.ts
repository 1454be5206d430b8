/** What the keys of a plan change in requests to object storage, and what is measured about the answers. */

import { hash } from 'node:crypto'
import dns from 'node:dns'
import { readFileSync, writeFileSync } from 'node:fs'
import { createServer, type ServerResponse } from 'node:http'
import { createServer as createSecureServer } from 'node:https'
import type { TLSSocket } from 'node:tls'
import { crc32, zstdDecompressSync } from 'node:zlib'
import { beforeEach, expect, it, vi } from 'vitest'
import { LOCK } from '../../../src/io/engine/targets/signed-files.ts'
import { AddressCounts } from '../../../src/io/lanes/counters/details.ts'
import { allowPlan, resolveContainment } from '../../../src/io/mod.ts'
import { payloadHashOf } from '../../../src/io/stores/http/parts.ts'
import { openRemote, readSettings } from '../../../src/io/stores/remote.ts'
import { ObjectRef } from '../../../src/io/stores/types.ts'
import { describePlan, parsePlan } from '../../../src/plan/mod.ts'
import { CHUNK_BYTES } from '../../../src/work/limits.ts'
import { summarize, summarizeTimes } from '../../../src/work/results/stats.ts'
import type { StoreOptions } from '../../../src/work/store-options.ts'
import { Bucket } from '../../bucket/bucket.ts'
import { countOf, objectSet, onCleanup, op, operations, runStage, startEngine, tempFolder } from '../helpers.ts'
import { createTestEngine } from '../test-plan.ts'
import { SERVICES, startBucket } from './bucket.ts'
import { sendError, setEnvironment, startScript } from './s3-servers.ts'
import { doing, hasProgram, hideClouds, listen, makeAuthority, planText, stepThrough } from './store-servers.ts'

beforeEach(hideClouds)

const target = 's3://bucket/'
const prepare = { ensure_objects: [{ count: 10, size: 2 }] }
const startPlain = () => startScript((_request, response) => response.end())
const UPLOAD = '<InitiateMultipartUploadResult><UploadId>u</UploadId></InitiateMultipartUploadResult>'

it('the time to first byte has the wait for the server, and not the transfer', async () => {
  const { base, endpoint } = await startScript((_request, response) => {
    setTimeout(() => response.write('a', () => setTimeout(() => response.end('b'), 300)), 50)
  })
  const file = `${tempFolder()}/log`
  const engine = createTestEngine(resolveContainment([base], false), { endpoint, opLog: file })
  const prepared = [objectSet(base, { size: { kind: 'fixed', bytes: 2 } })]
  for (const name of ['get', 'put'] as const) {
    const { firstByte = [], stats } = await runStage(
      engine,
      operations([op(name, `${base}*`)], 3, { prepared, concurrency: 1 }),
    )
    expect(firstByte.map((one) => one.op)).toEqual([name])
    const [first = 0, whole = 0] = [...firstByte.map(summarizeTimes), ...stats.map((one) => summarize(one, 1))].map(
      ({ meanUs }) => meanUs,
    )
    expect(first).toBeGreaterThan(45_000)
    expect(whole - first).toBeGreaterThan(20_000)
  }
  await engine.close()
  const rows = zstdDecompressSync(readFileSync(file)).toString().trim().split('\n').slice(1)
  expect(rows).toHaveLength(6)
  for (const times of rows.map((row) => row.split('\t').slice(9, 12))) expect(times.toSorted()).toEqual(times)
})

it('each endpoint has its own latencies', async () => {
  const servers = [
    await startPlain(),
    await startScript((_request, response) => setTimeout(() => response.end(), 100)),
  ] as const
  const uris = servers.map(({ endpoint }) => `${endpoint.replace('http', 's3')}/bucket/`)
  const { endpoints = [], stats } = await stepThrough(servers[0].endpoint, { multi_endpoint: { endpoints: uris } }, [
    doing('put', 8, { op: 'put', size: 1 }),
  ])()
  expect(endpoints.map(({ ops }) => ops)).toEqual(servers.map(({ requests }) => requests.length))
  const times = endpoints.flatMap((one) => one.times ?? [])
  expect(times.map(summarizeTimes)[1]?.p50Us).toBeGreaterThan(95_000)
  expect(times.reduce((sum, { totalNs }) => sum + totalNs, 0)).toBeCloseTo(stats[0]?.totalNs ?? 0, -2)
})

it('sends part_concurrency parts at a time, and describes the object only in the first request', async () => {
  const held: ServerResponse[] = []
  const { endpoint, requests } = await startScript(({ method, url }, response) => {
    if (method !== 'PUT') response.end(url?.endsWith('uploads=') ? UPLOAD : '<CompleteMultipartUploadResult/>')
    else if (held.push(response) === 3) for (const one of held.splice(0).reverse()) one.setHeader('etag', 'a').end()
  })
  const put = {
    op: 'put',
    size: '30MiB',
    part_size: '5MiB',
    part_concurrency: 3,
    storage_class: 'COLD',
    headers: { 'X-Amz-Meta-A': 'b' },
  }
  const keys = {
    target,
    storage_class: 'HOT',
    tags: { a: 'b c' },
    encryption: 'sse-kms',
    kms_key_id: 'key',
    headers: { 'x-team': 'a' },
  }
  expect(countOf(await stepThrough(endpoint, keys, [doing('put', 1, put)])(), 'put').count).toBe(1)
  const own = {
    'x-amz-storage-class': 'COLD',
    'x-amz-tagging': 'a=b%20c',
    'x-amz-meta-a': 'b',
    'x-amz-server-side-encryption': 'aws:kms',
    'x-amz-server-side-encryption-aws-kms-key-id': 'key',
  }
  expect(requests[0]?.headers).toMatchObject(own)
  expect(requests.slice(1).flatMap(({ headers }) => Object.keys(headers).filter((name) => name in own))).toEqual([])
  expect(requests.map(({ headers }) => headers['x-team']).join('')).toBe('a'.repeat(8))
})

it.each([
  [0, 1],
  [5000, 1],
  [1_500_000, 1],
  [6_000_000, 2],
])('sign_payload sends the SHA-256 of each request of a put of %i bytes', async (size, parts) => {
  const matches: boolean[] = []
  await using bucket = await Bucket.start()
  bucket.faultOf = ({ method, url, headers, body }) => {
    if (method === 'PUT' && !url.includes(LOCK)) matches.push(headers['x-amz-content-sha256'] === hash('sha256', body))
    return null
  }
  setEnvironment({ AWS_ACCESS_KEY_ID: 'key', AWS_SECRET_ACCESS_KEY: 'secret' })
  const next = stepThrough(bucket.endpoint, { target, sign_payload: true, part_size: '5MiB' }, [
    doing('signed', 1, { op: 'put', size }),
    doing('unsigned', 1, { op: 'put', size, sign_payload: false }),
  ])

  for (const isSigned of [true, false]) {
    await next()
    expect(matches.splice(0)).toEqual(Array(parts).fill(isSigned))
  }
})

it('hashing a huge body is progress, so it is no pause of the storage', async () => {
  const chunk = Buffer.alloc(1)
  const clock = vi.spyOn(performance, 'now')
  onCleanup(() => clock.mockRestore())
  const notedAt: number[] = []
  let at = 0
  clock.mockImplementation(() => at)
  const slice = (): Buffer => {
    at += 100
    return chunk
  }
  const progress = { addBytes: () => {}, note: () => notedAt.push(at) }
  const call = { options: undefined, sentAt: 0, firstByteAt: 0, progress }

  await payloadHashOf({ slice, crcOfPages: () => 0 }, 0, 5 * CHUNK_BYTES, { isCancelled: false }, call)
  expect(notedAt).toEqual([200, 300, 400, 500])
})

it.each(SERVICES)('a listing on %s asks for page_size names at a time', async (service) => {
  const { bucket, base, newEngine } = await startBucket(service)
  for (let at = 0; at < 25; at++) bucket.add(`a/${at}`, 1)
  const list = { ...op('list', base), options: { pageSize: 10 } }

  expect(countOf(await runStage(newEngine(), operations([list], 1)), 'list').count).toBe(1)
  expect([bucket.asked.list, bucket.listed]).toEqual([3, 25])
})

it('pages of one name still include subfolders', async () => {
  const { endpoint, requests } = await startScript((_request, response) => response.end('<ListBucketResult/>'))
  await stepThrough(endpoint, { target }, [doing('list', 1, { op: 'list', page_size: 1 })])()

  expect(requests.at(-1)?.url).toContain('max-keys=1&')
  expect(requests.at(-1)?.url).not.toContain('delimiter')
})

it('aborts an upload after its last part has ended, if a part fails', async () => {
  const { endpoint, requests } = await startScript(({ method }, response) =>
    method === 'PUT' ? sendError(response, 403, 'AccessDenied') : response.end(UPLOAD),
  )
  const put = { op: 'put', size: '30MiB', part_size: '5MiB', part_concurrency: 2 }
  expect(countOf(await stepThrough(endpoint, { target }, [doing('put', 1, put)])(), 'put').errors).toBe(1)
  expect(requests.map(({ method }) => method)).toEqual(['POST', 'PUT', 'PUT', 'DELETE'])
})

it('lanes use the profiles in turn, and a validation names the one that fails', async () => {
  const { endpoint, requests } = await startScript(({ method, headers }, response) => {
    if (method === 'GET' && headers.authorization?.includes('KEYB') === true) sendError(response, 403, 'AccessDenied')
    else response.end('paceline')
  })
  const file = `${tempFolder()}/credentials`
  writeFileSync(
    file,
    ['A', 'B'].map((name) => `[${name}]\naws_access_key_id=KEY${name}\naws_secret_access_key=secret\n`).join(''),
  )
  setEnvironment({ AWS_SHARED_CREDENTIALS_FILE: file })
  const stages = [doing('put', 2, { op: 'put', size: 1 }), { name: 'check', type: 'validation' }]
  const next = stepThrough(endpoint, { target, credentials: ['A', 'B'] }, stages)
  await next()
  expect(requests.map(({ headers }) => /KEY./.exec(headers.authorization ?? '')?.[0]).sort()).toEqual(['KEYA', 'KEYB'])
  expect((await next()).reason).toContain('With profile "B"')
  expect((await stepThrough(endpoint, { target, credentials: ['C'] }, stages)()).code).toBe('NO_CREDENTIALS')
})

it('counts each object of a multi_delete, and those that the server keeps as errors', async () => {
  const kept = '<Error><Key>prepared-00000001.dat</Key><Code>AccessDenied</Code></Error>'
  const { endpoint, requests } = await startScript((_request, response) =>
    response.end(`<DeleteResult>${kept}</DeleteResult>`),
  )
  const result = await stepThrough(endpoint, { target, prepare }, [
    doing('delete', 99, { op: 'multi_delete', path: '*', batch_size: 4 }),
  ])()
  expect(countOf(result, 'delete')).toMatchObject({ count: 9, errors: 1 })
  expect(requests.map(({ url }) => url)).toEqual(Array(3).fill('/bucket?delete='))
})

it('counts a copy as failed if its answer has an error after "200 OK"', async () => {
  const { endpoint } = await startScript((_request, response) => sendError(response, 200, 'InvalidRequest'))
  expect(
    countOf(await stepThrough(endpoint, { target, prepare }, [doing('copy', 2, { op: 'copy', path: '*' })])(), 'copy')
      .errors,
  ).toBe(2)
})

it("needs --allow to replace the tags of objects that aren't the plan's", async () => {
  const { base, requests } = await startPlain()
  const engine = startEngine(allowPlan(resolveContainment([], false), [base]))
  expect((await runStage(engine, operations([op('tag', `${base}*`)], 1))).code).toBe('NOT_ALLOWED')
  expect(requests).toEqual([])
})

it.each([target, 'null://a/'])(
  'a workload on %s needs nothing for objects that are prepared elsewhere',
  async (uri) => {
    const { endpoint } = await startPlain()
    const keys = { target: uri, prepare: { ensure_objects: [{ base_uri: 'az://account/other/', count: 1 }] } }
    expect((await stepThrough(endpoint, keys, [doing('put', 1, { op: 'put', size: 1 })])()).reason).toBe('')
  },
)

it("lanes that share memory don't change each other's bodies while a slow server reads them", async () => {
  await startPlain()
  const server = createServer((request, response) => {
    let crc = 0
    request.on('data', (data: Buffer) => {
      crc = crc32(data, crc)
      request.pause()
      setTimeout(() => request.resume(), 1)
    })
    const wanted = Buffer.from(`${request.headers['x-amz-checksum-crc32']}`, 'base64').readUInt32BE()
    request.on('end', () => response.writeHead(crc === wanted ? 200 : 400, { etag: '"tag"' }).end())
  })
  const stages = [doing('put', 8, { op: 'put', size: 6 * 2 ** 20 + 5000 })]
  const result = await stepThrough(`http://127.0.0.1:${await listen(server)}`, { target, concurrency: 4 }, stages)()
  expect(countOf(result, 'put')).toMatchObject({ count: 8, errors: 0 })
})

/** Returns a function that sends one request. All names have these addresses, in a changing order. */
async function sender(
  endpoint: string,
  addresses: string[],
  options: StoreOptions = {},
  counts?: AddressCounts,
): Promise<() => Promise<number>> {
  const lookup = (_host: string, _options: object, done: (error: null, all: object[]) => void) =>
    setImmediate(() =>
      done(
        null,
        addresses.reverse().map((address) => ({ address, family: 4 })),
      ),
    )
  const spy = vi.spyOn(dns, 'lookup').mockImplementation(lookup as never)
  onCleanup(() => spy.mockRestore())
  setEnvironment({ AWS_ACCESS_KEY_ID: 'key', AWS_SECRET_ACCESS_KEY: 'secret' })
  const remote = await openRemote(await readSettings([target], endpoint, options), { addresses: counts })
  onCleanup(remote.close)
  const ref = new ObjectRef()
  ref.name('', 'object')
  return () => remote.open(target).remove(ref)
}

it('uses all addresses of a name evenly, and the others if one is gone', async () => {
  const addresses = ['127.0.0.1', '127.0.0.2', '127.0.0.3']
  const seen: string[] = []
  const servers = addresses.map((address) =>
    createServer((_request, response) => response.end(`${seen.push(address)}`)),
  )
  let port = 0
  for (const [at, server] of servers.entries()) port = await listen(server, addresses[at], port)
  const counts = new AddressCounts()
  const send = await sender(`http://storage.test:${port}`, [...addresses], {}, counts)
  for (let i = 0; i < 6; i++) await Promise.all([send(), send()])
  expect(addresses.map((address) => seen.filter((one) => one === address).length)).toEqual([4, 4, 4])
  servers[1]?.close().closeAllConnections()
  for (let i = 0; i < 6; i++) await send()
  expect(seen).toHaveLength(18)
  const having = (what: 'ops' | 'errors') =>
    new Set(counts.totals({ hasTimes: true }).flatMap((one) => (one[what] > 0 ? one.address : [])))
  expect(having('ops')).toEqual(new Set(addresses))
  expect(having('errors')).toContain('127.0.0.2')
  expect(new Set([...counts.connections.values()].map(({ remote }) => remote))).toEqual(new Set(addresses))
})

it.skipIf(!hasProgram('openssl'))(
  'puts the bucket into the host name, which the certificate of a private CA must cover',
  async () => {
    const folder = makeAuthority('DNS:*.storage.test')
    const seen: string[] = []
    const own = { key: readFileSync(`${folder}/private.key`), cert: readFileSync(`${folder}/public.crt`) }
    const port = await listen(
      createSecureServer(own, ({ headers, url, socket }, response) =>
        response.end(`${seen.push(`${(socket as TLSSocket).servername} ${headers.host}${url}`)}`),
      ),
    )
    const send = async (addressing: 'path' | 'virtual_host', host = 'storage.test') =>
      (await sender(`https://${host}:${port}`, ['127.0.0.1'], { addressing }))()
    await expect(send('virtual_host')).rejects.toThrow(/certificate/i)
    setEnvironment({ AWS_CA_BUNDLE: `${folder}/ca.crt` })
    await send('virtual_host')
    await expect(send('path')).rejects.toThrow(/cert/i)
    await expect(send('virtual_host', '127.0.0.1')).rejects.toThrow('needs an endpoint with a host name')
    expect(seen).toEqual([`bucket.storage.test bucket.storage.test:${port}/object`])
  },
)

it.each([
  [{ headers: { Host: 'other' } }, 'sets itself'],
  [{ headers: { 'x-amz-copy-source': '/other/object' } }, 'sets itself'],
  [{ headers: { 'a b': 'c' } }, 'name of a header'],
  [{ headers: { a: 'b\r\nc: d' } }, 'headers.a'],
  [{ kms_key_id: 'key' }, 'needs encryption: sse-kms'],
  [{ versioning: true }, 'needs create_bucket'],
  [{ part_size: '1MiB' }, 'at least 5MiB'],
  [{ part_concurrency: 0 }, 'part_concurrency'],
  [{ credentials: [] }, 'at least 1'],
  [{ target: 'file:///tmp/a/' }, 'copy needs object storage'],
  [{ target: 'az://a.test#/container/' }, 'write az://account/container'],
])('a plan with %j is refused', (keys, words) => {
  expect(() => parsePlan(planText({ target, ...keys }, [doing('copy', 1, { op: 'copy' })]), 'plan.yaml')).toThrow(words)
})

it.each([
  [{ target, credentials: ['a', 'b'], encryption: 'sse-c' }, /profiles a, b .*PACELINE_SSE_C_KEY/],
  [{ target: 'az://account/container/' }, /AZURE_STORAGE_KEY/],
  [{ target: 'gs://bucket/' }, /GS_ACCESS_KEY_ID/],
])('validate names what %j needs', (keys, words) => {
  expect(describePlan(parsePlan(planText(keys, [doing('list', 1, { op: 'list' })]), 'plan.yaml')).needs.join()).toMatch(
    words,
  )
})
