/** In which order a peer's addresses are tried, and how long each has to answer. */

import type { Transport, Upgrader } from '@libp2p/interface'
import { multiaddr } from '@multiformats/multiaddr'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { AddressBook } from '../../../src/mesh/discovery/address-book.ts'
import { isRefusal, whyUnreached } from '../../../src/mesh/discovery/dial-errors.ts'
import { limits } from '../../../src/mesh/limits.ts'
import { withConnectTimeout } from '../../../src/mesh/transport/connect-timeout.ts'

// The order must not depend on the subnets of this machine.
vi.mock('node:os', () => ({ networkInterfaces: () => ({}) }))

const SILENT = { kind: 'no_answer', words: 'no answer' } as const
const [a, b, c, d] = [1, 2, 3, 4].map((at) => `/ip4/192.0.2.${at}/tcp/4001`) as [string, string, string, string]

it('addresses that worked come first, then likely ones, then untried ones, then those that failed', () => {
  const book = new AddressBook()
  book.failed(a, SILENT)
  book.noteLikely(c)
  book.worked(d)
  expect([a, b, c, d].sort((one, other) => book.compare(one, other))).toEqual([d, c, b, a])
  expect(book.failures([a, b, c, d])).toEqual([{ address: a, reason: 'no answer', kind: 'no_answer' }])
})

it('an address that worked once stays before those that never did, and is not listed once it works again', () => {
  const book = new AddressBook()
  book.worked(b)
  book.failed(b, SILENT)
  expect([a, b].sort((one, other) => book.compare(one, other))).toEqual([b, a])
  book.worked(b)
  expect(book.failures([b])).toEqual([])
})

it('a named host comes first even after a failure, then a named network, then the address of the first meeting', () => {
  const book = new AddressBook()
  const order = () => [a, b, c, d].sort((one, other) => book.compare(one, other))
  book.worked(a)
  book.metAt(b, [a, b])
  book.metAt(a, [a, b])
  book.noteOnNamedNetwork(c)
  book.named.add(d)
  book.failed(d, SILENT)
  expect(order()).toEqual([d, c, b, a])

  book.triedLargePackets(d, 'lost')
  book.worked(d)
  expect(order()).toEqual([c, b, a, d])
})

it('the book forgets the oldest addresses beyond its limit', () => {
  const book = new AddressBook()
  book.failed(a, SILENT)
  for (let port = 1; port <= limits.addressesKnownMax; port += 1) book.worked(`/ip4/192.0.2.9/tcp/${port}`)
  expect(book.failures([a])).toEqual([])
})

it('a peer is gone only if none of its addresses leaves that open', () => {
  const refused = new Error('connection error 192.0.2.1:4001: connect ECONNREFUSED')
  const silent = new Error('no answer from 192.0.2.2:4001')
  const other = Object.assign(new Error('wrong peer'), { name: 'UnexpectedPeerError' })
  expect(isRefusal(new AggregateError([refused, other]))).toBe(true)
  expect(isRefusal(new AggregateError([other, silent]))).toBe(false)
})

it.each([
  ['connect ECONNREFUSED 192.0.2.1:4001', 'refused'],
  ['connect EHOSTUNREACH 192.0.2.1:4001', 'no_route'],
  ['getaddrinfo ENOTFOUND host.example', 'name_not_found'],
  ['Can not dial self', 'other_peer'],
])('%s is understood', (message, kind) => {
  expect(whyUnreached(new Error(message)).kind).toBe(kind)
})

/** A transport whose sockets open after `openMs`, and whose handshakes take `shakeMs`. */
function slowTransport(openMs: number, shakeMs: number): Transport {
  const wait = (ms: number, signal?: AbortSignal) =>
    new Promise<void>((resolve, reject) => {
      setTimeout(resolve, ms)
      signal?.addEventListener('abort', () => reject(new Error('aborted')))
    })
  const dial: Transport['dial'] = async (_, options) => {
    await wait(openMs, options.signal)
    // biome-ignore lint/suspicious/noExplicitAny: no real connection is needed
    return await options.upgrader.upgradeOutbound({} as any, options)
  }
  const upgradeOutbound = async () => await wait(shakeMs)
  return { dial, upgrader: { upgradeOutbound } } as unknown as Transport
}

async function dialOnce(openMs: number, shakeMs: number, book: AddressBook): Promise<unknown> {
  const transport = slowTransport(openMs, shakeMs)
  const { upgrader } = transport as unknown as { upgrader: Upgrader }
  const signal = new AbortController().signal
  const dialled = withConnectTimeout(() => transport, book)({}).dial(multiaddr(a), { upgrader, signal })
  const ended = dialled.then(
    () => 'connected',
    (error: Error) => error.name,
  )
  await vi.advanceTimersByTimeAsync(openMs + shakeMs + limits.connectMs)
  return await ended
}

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

it('an address without an answer is given up, so that the next one gets its turn', async () => {
  const book = new AddressBook()
  expect(await dialOnce(60_000, 0, book)).toBe('NoAnswerError')
  expect(book.failures([a])).toEqual([{ address: a, reason: 'no answer', kind: 'no_answer' }])
})

it('a busy peer may take longer for its handshake than an address has to answer', async () => {
  const book = new AddressBook()
  expect(await dialOnce(10, limits.connectMs * 3, book)).toBe('connected')
  expect(book.failures([a])).toEqual([])
})
