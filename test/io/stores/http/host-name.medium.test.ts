/** Requests to a host name whose name server is slow, fails, rotates its answers or changes them. All servers are on loopback. */

import { randomUUID } from 'node:crypto'
import dns from 'node:dns'
import { createServer } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { beforeEach, expect, it, vi } from 'vitest'
import { AddressCounts } from '../../../../src/io/lanes/counters/details.ts'
import { lookUp } from '../../../../src/io/stores/look-up.ts'
import { openRemote, readSettings } from '../../../../src/io/stores/remote.ts'
import { ObjectRef } from '../../../../src/io/stores/types.ts'
import { countOf, onCleanup } from '../../helpers.ts'
import { setEnvironment } from '../s3-servers.ts'
import { doing, hideClouds, listen, stepThrough } from '../store-servers.ts'

beforeEach(hideClouds)

const target = 's3://bucket/'
const PATIENTLY = { timeout: 10_000, interval: 5 }
const NEVER = new Promise<never>(() => {})
const failing = (code: string) => (): never => {
  throw Object.assign(new Error(code), { code })
}

/** Four servers at 127.0.0.1 to 127.0.0.4, and a new name for them. `answer` returns the last numbers of the name's addresses. */
async function site(answer: (asked: number) => number[] | Promise<number[]>) {
  const host = `${randomUUID()}.test`
  const state = { host, answer, asked: 0, closes: false, seen: [] as number[], hosts: new Set<unknown>() }
  const servers = [1, 2, 3, 4].map((last) =>
    createServer((request, response) => {
      state.seen.push(last)
      state.hosts.add(request.headers.host)
      if (state.closes) response.setHeader('connection', 'close')
      response.setHeader('etag', '"0"').end()
    }),
  )
  let port = 0
  for (const [at, server] of servers.entries()) port = await listen(server, `127.0.0.${at + 1}`, port)

  const spy = vi.spyOn(dns, 'lookup').mockImplementation(((_host: string, _options: object, done: never) => {
    const tell = done as (error: unknown, all?: object[]) => void
    const addressOf = (last: number): object => ({ address: `127.0.0.${last}`, family: 4 })
    Promise.try(() => state.answer(state.asked++)).then((all) => tell(null, all.map(addressOf)), tell)
  }) as never)
  onCleanup(() => spy.mockRestore())
  setEnvironment({ AWS_ACCESS_KEY_ID: 'key', AWS_SECRET_ACCESS_KEY: 'secret' })
  return Object.assign(state, { servers, endpoint: `http://${host}:${port}` })
}

type Site = Awaited<ReturnType<typeof site>>

/** A client without retries, as a stage opens it. `send` makes requests at once, and returns how many each server got. */
async function clientOf({ endpoint, seen }: Site, timeoutMs: number | null = null) {
  const counts = new AddressCounts()
  const settings = await readSettings([target], endpoint, {})
  const remote = await openRemote(settings, { addresses: counts, retries: false, timeoutMs })
  onCleanup(remote.close)
  const store = remote.open(target)
  const ref = new ObjectRef()
  ref.name('', 'object')

  async function send(count: number): Promise<number[]> {
    seen.length = 0
    await Promise.all(Array.from({ length: count }, () => store.remove(ref)))
    return [1, 2, 3, 4].map((last) => seen.filter((one) => one === last).length)
  }
  return { remote, counts, send }
}

it.each([
  { dns: 'has all addresses in each answer', answer: () => [1, 2, 3, 4] },
  { dns: 'gives one address after another', answer: (asked: number) => [1 + (asked % 4)] },
  { dns: 'repeats each address', answer: (asked: number) => [1 + (Math.floor(asked / 3) % 4)] },
])('new connections use all servers without waiting for DNS that $dns', async ({ answer }) => {
  const where = await site(answer)
  const { remote, send } = await clientOf(where)
  expect(await remote.lookUp()).toBeNull()

  where.answer = () => NEVER
  where.closes = true
  for (let round = 0; round < 3; round++) expect(await send(64)).toEqual([16, 16, 16, 16])
  expect([...where.hosts]).toEqual([new URL(where.endpoint).host])
})

it('the last addresses stay in use while DNS fails, also in a later stage', async () => {
  const where = await site(() => [1, 2])
  await (await clientOf(where)).remote.lookUp()

  where.answer = failing('EAI_AGAIN')
  const { remote, counts, send } = await clientOf(where)
  expect(await remote.lookUp()).toBeNull()
  expect(await send(8)).toEqual([4, 4, 0, 0])
  expect([...counts.lateNames]).toEqual([])
})

it('callers share a look-up, and get the last answer with a failure', async () => {
  const where = await site(() => [1])
  await Promise.all([lookUp(where.host), lookUp(where.host)])
  expect(where.asked).toBe(1)

  where.answer = failing('EAI_AGAIN')
  expect(await lookUp(where.host)).toMatchObject({ answer: [{ address: '127.0.0.1' }], failure: { code: 'EAI_AGAIN' } })
})

it('connections that were made with an outdated answer move, although the former server still answers', async () => {
  const where = await site(() => [1])
  const { remote, send } = await clientOf(where)
  await remote.lookUp()

  where.answer = () => [2, 3]
  expect(await send(8)).toEqual([8, 0, 0, 0])
  await expect.poll(() => send(8), PATIENTLY).toEqual([0, 4, 4, 0])
})

it('a request that waits for a silent former server goes to the new one without a retry', async () => {
  const where = await site(() => [1])
  const port = Number(new URL(where.endpoint).port)
  // A proxy that never opens its tunnel keeps the connection in the making.
  where.servers[0]?.on('connect', (_request, socket) => socket.on('end', () => socket.destroy()).resume())
  where.servers[1]?.on('connect', (_request, socket) => {
    socket.write('HTTP/1.1 200 OK\r\n\r\n')
    socket.once('data', () => socket.end('HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n'))
  })
  const proxy = { isUsed: true, variables: { http_proxy: where.endpoint } }
  const settings = await readSettings([target], `http://behind-the-proxy.test:${port}`, {})
  const proxied = settings.map((one) => ({ ...one, access: { ...one.access, proxy } }))
  const remote = await openRemote(proxied, { retries: false })
  onCleanup(remote.close)
  const store = remote.open(target)
  await remote.lookUp()

  where.answer = () => [2]
  expect(await store.deleteOne('object')).toMatchObject({ status: 200 })
  expect(new Set(vi.mocked(dns.lookup).mock.calls.map(([host]) => host))).toEqual(new Set([where.host]))
})

it.each([
  { dns: 'fails', answer: failing('EAI_AGAIN'), isNamed: true },
  { dns: 'hangs', answer: () => NEVER, isNamed: true },
  { dns: 'works', answer: () => [1], isNamed: false },
])('if connections fail while DNS $dns, it is named: $isNamed', async ({ answer, isNamed }) => {
  const where = await site(() => [1])
  const { remote, counts, send } = await clientOf(where)
  await remote.lookUp()

  where.servers[0]?.close()
  where.answer = answer
  for (let attempt = 0; attempt < 4; attempt++) await expect(send(1)).rejects.toThrow('nothing listens there')
  expect([...counts.lateNames]).toEqual(isNamed ? [where.host] : [])
})

it.each([
  { dns: 'has ever new answers', answer: (asked: number) => [1, 2, 3, 4, 5 + (asked % 250)] },
  { dns: 'always gives the same answer', answer: () => [1] },
])('new connections cost DNS that $dns four look-ups a second, after the first ones', async ({ answer }) => {
  const where = await site(answer)
  const begunAt = performance.now()
  const { remote, counts, send } = await clientOf(where)
  await remote.lookUp()
  while (!(await lookUp(where.host)).isPaced);

  where.closes = true
  while (where.asked < 128 + 6) await send(8)
  expect(where.asked - 128).toBeLessThanOrEqual((performance.now() - begunAt) / 250 + 1)
  expect([...counts.lateNames]).toEqual([])
})

it('a change of an answer that has stood for long is confirmed without the usual pauses', async () => {
  const where = await site(() => [1])
  while (where.asked < 128 + 9) await lookUp(where.host)

  where.answer = () => [2]
  await lookUp(where.host)
  const timers = vi.spyOn(globalThis, 'setTimeout')
  onCleanup(() => timers.mockRestore())
  for (let asked = 0; asked < 16; asked++) await lookUp(where.host)
  expect(timers).not.toHaveBeenCalled()
})

it('a first look-up that fails is repeated', async () => {
  const flaky = await site((asked) => (asked < 2 ? failing('EAI_AGAIN')() : [1]))
  expect(await (await clientOf(flaky)).remote.lookUp()).toBeNull()
})

it("a load doesn't start if its name has no address", async () => {
  const unknown = await site(failing('ENOTFOUND'))
  const stages = [doing('list', 4, { op: 'list' })]
  const { code, reason, stats } = await stepThrough(unknown.endpoint, { target }, stages)()
  expect(code).toBe('NOT_REACHABLE')
  expect(reason).toContain(`Cannot look up ${unknown.host}: the host name is unknown`)
  expect(stats).toEqual([])
})

it('a look-up that hangs is named in a timeout, and a cancellation ends the wait for it', async () => {
  const where = await site(() => NEVER)
  const { remote, send } = await clientOf(where, 20)
  await expect(send(1)).rejects.toThrow(`DNS has given no address for ${where.host}`)

  const waiting = remote.lookUp()
  remote.cancel()
  expect(await waiting).toBeNull()
})

it("a load begins after the look-up, which its threads leave to the engine's thread", async () => {
  const where = await site((asked) => (asked === 0 ? sleep(100, [1, 2]) : [1, 2]))
  const stages = [doing('put', 32, { op: 'put', size: 1 })]
  const result = await stepThrough(where.endpoint, { target, concurrency: 16 }, stages)()
  expect(countOf(result, 'put')).toMatchObject({ count: 32, errors: 0 })
  expect(new Set(where.seen)).toEqual(new Set([1, 2]))
})
