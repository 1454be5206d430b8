/** Gets in parallel ranges, on a server whose object and answers the test changes. */

import type { ServerResponse } from 'node:http'
import { beforeEach, describe, expect, it } from 'vitest'
import { ContentPools, contentKey } from '../../../src/io/contents/content.ts'
import { Comparison } from '../../../src/io/lanes/compare-contents.ts'
import { Operation } from '../../../src/io/stores/operation.ts'
import { openRemote, readSettings } from '../../../src/io/stores/remote.ts'
import type { DataSpec } from '../../../src/work/types.ts'
import { onCleanup, RANDOM } from '../helpers.ts'
import { sendError, setEnvironment, startScript } from './s3-servers.ts'
import { hideClouds } from './store-servers.ts'

beforeEach(hideClouds)

const ZERO: DataSpec = { ...RANDOM, fill: 'zero' }
const PART = 1000
const pools = new ContentPools()

/** As a put through another gateway writes it. */
function contentsOf(size: number, form = RANDOM): Buffer {
  return Buffer.from(pools.for(form).open(contentKey('s3://other:9000/bucket/', 'a'), size).slice(0, size))
}

interface Reply {
  status: number
  headers: Record<string, string>
  body: Buffer
}

function send({ status, headers, body }: Reply, response: ServerResponse): void {
  response.writeHead(status, headers).end(body)
}

async function start(size: number, base = 's3://bucket/') {
  const object = { contents: contentsOf(size), version: 1, checksConditions: true }
  const hooks = { send: (reply: Reply, response: ServerResponse, _count: number): void => send(reply, response) }

  const { endpoint, requests } = await startScript(({ headers: asked }, response, count) => {
    const { contents, version, checksConditions } = object
    const headers: Reply['headers'] = { etag: `"${version}"`, 'x-goog-generation': `${version}` }
    if (asked.range === undefined) return hooks.send({ status: 200, headers, body: contents }, response, count)

    const [first = 0, last = 0] = asked.range.match(/\d+/g)?.map(Number) ?? []
    const body = contents.subarray(first, last + 1)
    if (checksConditions && (asked['if-match'] ?? headers.etag) !== headers.etag)
      return sendError(response, 412, 'PreconditionFailed')
    if (body.length === 0) return sendError(response, 416, 'InvalidRange')

    headers['content-range'] = `bytes ${first}-${first + body.length - 1}/${contents.length}`
    hooks.send({ status: 206, headers, body }, response, count)
  })
  setEnvironment({ STORAGE_EMULATOR_HOST: endpoint })
  const remote = await openRemote(await readSettings([base], endpoint))
  onCleanup(remote.close)

  const store = remote.open(base)
  const op = Object.assign(new Operation(), { store, forms: [RANDOM, ZERO] })
  op.ref.name('', 'a')
  const get = (partConcurrency = 3): Promise<number> => {
    op.options = { partConcurrency }
    return store.getInParts(op.ref, PART, new Comparison(op, pools), op)
  }
  /** Reads the last whole part, as far as the store knows the size. */
  const getLastPart = (): Promise<number> =>
    store.getUnsizedRange(op.ref, (seen) => Math.max(0, seen - PART), PART, null, op)
  return { object, hooks, requests, remote, op, get, getLastPart }
}

it.each([
  [0, ['0-999', undefined]],
  [8, ['0-999']],
  [1000, ['0-999']],
  [1001, ['0-999', '1000-1000']],
  [3006, ['0-999', '1000-1999', '2000-2999', '3000-3005']],
])('an object of %i bytes comes in the ranges %j', async (size, ranges) => {
  const { requests, get } = await start(size)

  expect(await get()).toBe(size)
  expect(requests.map(({ headers }) => headers.range?.replace('bytes=', '')).sort()).toEqual(ranges)
})

it('part_concurrency ranges are under way before the first has a body, and they may end in any order', async () => {
  const { hooks, requests, op, get } = await start(16 * PART)
  const held: (() => void)[] = []
  let secondAt = 0
  hooks.send = ({ status, headers, body }, response, count) => {
    if (count === 2) secondAt = performance.now()
    response.writeHead(status, headers).flushHeaders()
    if (held.unshift(() => response.end(body)) === 8) for (const end of held.splice(0)) end()
  }

  expect(await get(8)).toBe(16 * PART)
  expect(requests.map(({ headers }) => headers['if-match'])).toEqual([undefined, ...Array(15).fill('"1"')])
  expect(op.firstByteAt).toBeLessThan(secondAt)
})

it("Google's JSON API is asked for the generation of the first range", async () => {
  const { requests, get } = await start(2 * PART, 'gs://bucket/')
  await get()

  expect(requests.map(({ url }) => url.split('?')[1])).toEqual(['alt=media', 'ifGenerationMatch=1&alt=media'])
})

it.each([
  [5000, true],
  [5000, false],
  [7000, false],
  [500, false],
])(
  'a get begins again if %i bytes replace its object (the server checks conditions: %s)',
  async (size, checksConditions) => {
    const { object, hooks, op, get } = await start(5000)
    hooks.send = (reply, response) => {
      Object.assign(object, { contents: contentsOf(size, ZERO), version: 2, checksConditions })
      send(reply, response)
    }

    expect(await get()).toBe(size)
    expect(op.retries).toBe(1)
  },
)

it('one request reads an object that is replaced all the time', async () => {
  const { object, hooks, requests, op, get } = await start(5000)
  hooks.send = (reply, response) => {
    object.version++
    send(reply, response)
  }

  expect(await get()).toBe(5000)
  expect([op.retries, requests.at(-1)?.headers.range]).toEqual([3, undefined])
})

const withHeader = (name: string, value: string) => (reply: Reply) => ({ headers: { ...reply.headers, [name]: value } })

it.each<[string, number, (reply: Reply) => Partial<Reply>]>([
  ['ignored the range', 1, () => ({ status: 200, body: contentsOf(5000) })],
  ['ignored the range', 2, () => ({ status: 200, body: contentsOf(5000) })],
  ['no strong ETag', 1, withHeader('etag', 'W/"1"')],
  ['no Content-Range', 1, withHeader('content-range', 'bytes 0-999/*')],
  ['0 to 999 instead of 1000 to 1999', 2, withHeader('content-range', 'bytes 0-999/5000')],
  ['has 10 bytes instead of 1000', 2, ({ body }) => ({ body: body.subarray(0, 10) })],
  ['byte 2500 is not', 3, ({ body }) => ({ body: Buffer.from(body).fill(255 - body.readUInt8(500), 500, 501) })],
  ['does not exist', 2, () => ({ status: 404 })],
])('a get fails with "%s" after request %i, and sends no other', async (words, wrongAt, change) => {
  const { hooks, requests, get } = await start(5000)
  hooks.send = (reply, response, count) => send({ ...reply, ...(count === wrongAt && change(reply)) }, response)

  await expect(get(1)).rejects.toThrow(words)
  expect(requests).toHaveLength(wrongAt)
})

it.each([0, 2000])('an object that has only %i of its bytes is truncated', async (size) => {
  const { op, get } = await start(size)
  op.ref.size = 3000

  await expect(get()).rejects.toThrow(`ends after ${size} of 3000 bytes`)
})

it('only the range that has failed is repeated', async () => {
  const { hooks, requests, get } = await start(5000)
  hooks.send = (reply, response, count) =>
    count === 3 ? sendError(response, 500, 'InternalError') : send(reply, response)

  expect(await get()).toBe(5000)
  expect(requests).toHaveLength(6)
})

it('the end of the stage ends all ranges', async () => {
  const { hooks, remote, get } = await start(5000)
  hooks.send = ({ status, headers }, response, count) => {
    response.writeHead(status, headers).flushHeaders()
    if (count === 3) remote.close()
  }

  await expect(get()).rejects.toMatchObject({ code: 'CANCELLED' })
})

describe('a range of an object whose size is unknown', () => {
  const sent = (requests: Awaited<ReturnType<typeof start>>['requests']): string[] =>
    requests.map(({ method, headers }) => `${method} ${headers.range}`)

  it('takes one request, whose answer tells the size for the next one', async () => {
    const { requests, getLastPart } = await start(5 * PART)

    expect([await getLastPart(), await getLastPart()]).toEqual([PART, PART])
    expect(sent(requests)).toEqual(['GET bytes=0-999', 'GET bytes=4000-4999'])
  })

  it('is read again if a smaller object has replaced the one that was seen', async () => {
    const { object, requests, op, getLastPart } = await start(5 * PART)
    await getLastPart()
    object.contents = contentsOf(300)

    expect([await getLastPart(), op.retries, await getLastPart()]).toEqual([300, 1, 300])
    expect(sent(requests).slice(1)).toEqual(['GET bytes=4000-4999', 'GET bytes=0-999', 'GET bytes=0-999'])
  })

  it('fails if the object is empty', async () => {
    const { getLastPart } = await start(0)
    await expect(getLastPart()).rejects.toMatchObject({ code: 'TRUNCATED' })
  })

  it.each([
    [PART, PART],
    [PART + 1, 'STORE_REFUSED'],
  ])('of %i bytes, from a server that ignores ranges, gives %s', async (size, outcome) => {
    const { object, hooks, getLastPart } = await start(size)
    hooks.send = (_, response) => response.writeHead(200, { etag: '"1"' }).end(object.contents)

    expect(await getLastPart().catch(({ code }) => code)).toBe(outcome)
  })
})
