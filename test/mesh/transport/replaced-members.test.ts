/**
 * The mesh replaces some private members of libp2p's packages, but only in versions whose internals it recognises.
 * These tests fail for other versions, so that no limit disappears unnoticed. thrift.test.ts does the same for
 * encryption.
 */

import { Socket } from 'node:net'
import type { Stream } from '@libp2p/interface'
import { expect, it, vi } from 'vitest'
import { AddressBook } from '../../../src/mesh/discovery/address-book.ts'
import { isRefusal, whyUnreached } from '../../../src/mesh/discovery/dial-errors.ts'
import { limits } from '../../../src/mesh/limits.ts'
import { gossipLinks } from '../../../src/mesh/messages/gossip-links.ts'
import { watchGossip } from '../../../src/mesh/messages/gossip-watch.ts'
import { Gate } from '../../../src/mesh/transport/connection-gate.ts'
import { type Node, startNode, topicOf } from '../../../src/mesh/transport/libp2p-node.ts'
import { userKey } from '../../../src/mesh/transport/user-key.ts'

const RUN = 'replaced'
const PROTOCOL = '/paceline/test/1'
const MESSAGES = 100

async function openNode(): Promise<Node> {
  const options = {
    runId: RUN,
    name: 'a',
    listen: [],
    join: [],
    secret: null,
    mdns: false,
    rendezvousDir: null,
    role: 'agent',
    version: '0.0.0',
  } as const
  const { secret } = userKey()
  return await startNode(options, secret, new Gate(secret), new AddressBook())
}

async function withPair(use: (a: Node, b: Node) => Promise<void>): Promise<void> {
  const [a, b] = await Promise.all([openNode(), openNode()])
  try {
    await use(a, b)
  } finally {
    await Promise.all([a.stop(), b.stop()])
  }
}

it('each packet and each message of gossip is counted before its signature is checked', async () => {
  await withPair(async (a, b) => {
    const admitted = vi.fn((_source: string) => true)
    const { pubsub } = b.services
    watchGossip(pubsub, { admit: admitted, onForged: () => {}, onFlood: () => {} })
    const topic = topicOf(RUN)
    for (const node of [a, b]) node.services.pubsub.subscribe(topic)
    gossipLinks(a, () => undefined).start(await a.dial(b.getMultiaddrs()))
    await vi.waitUntil(() => a.services.pubsub.getSubscribers(topic).length > 0, { timeout: 20_000 })
    const before = admitted.mock.calls.length
    const received = vi.fn()
    pubsub.addEventListener('message', received)
    await a.services.pubsub.publish(topic, new Uint8Array(10))
    await vi.waitUntil(() => received.mock.calls.length > 0, { timeout: 20_000 })
    // One packet with one message.
    expect(admitted.mock.calls.length - before).toBeGreaterThanOrEqual(2)
    expect(new Set(admitted.mock.calls.flat())).toEqual(new Set([a.peerId.toString()]))
  })
})

it('gossip over the limit is dropped', async () => {
  await withPair(async (a, b) => {
    const flood = vi.fn()
    const { pubsub } = b.services
    watchGossip(pubsub, { admit: () => false, onForged: () => {}, onFlood: flood })
    const received = vi.fn()
    pubsub.addEventListener('message', received)
    const topic = topicOf(RUN)
    for (const node of [a, b]) node.services.pubsub.subscribe(topic)
    gossipLinks(a, () => undefined).start(await a.dial(b.getMultiaddrs()))
    await vi.waitUntil(() => a.services.pubsub.getSubscribers(topic).length > 0, { timeout: 20_000 })
    await a.services.pubsub.publish(topic, new Uint8Array(10))
    await vi.waitUntil(() => flood.mock.calls.length > 0, { timeout: 20_000 })
    expect(received).not.toHaveBeenCalled()
  })
})

it('peers only gossip while they are told to', async () => {
  await withPair(async (a, b) => {
    const topic = topicOf(RUN)
    const links = gossipLinks(a, () => undefined)
    for (const node of [a, b]) node.services.pubsub.subscribe(topic)
    links.start(await a.dial(b.getMultiaddrs()))
    await vi.waitUntil(() => a.services.pubsub.getSubscribers(topic).length > 0, { timeout: 20_000 })

    links.stop(b.peerId)

    expect(a.services.pubsub.getPeers()).toEqual([])
  })
})

it('gossip goes on over a second connection if the first one breaks', async () => {
  await withPair(async (a, b) => {
    const topic = topicOf(RUN)
    const received = vi.fn()
    b.services.pubsub.addEventListener('message', received)
    for (const node of [a, b]) node.services.pubsub.subscribe(topic)
    const openOf = (node: Node) => () => node.getConnections().find(({ status }) => status === 'open')
    gossipLinks(b, openOf(b))
    const first = await a.dial(b.getMultiaddrs())
    gossipLinks(a, openOf(a)).start(first)
    await vi.waitUntil(() => a.services.pubsub.getSubscribers(topic).length > 0, { timeout: 20_000 })

    await a.dial(b.getMultiaddrs(), { force: true })
    const forgotten = vi.spyOn(b.services.pubsub as unknown as { removePeer(): void }, 'removePeer')
    first.abort(new Error('broken'))

    const arrives = async (): Promise<boolean> => {
      await a.services.pubsub.publish(topic, new Uint8Array(10))
      return received.mock.calls.length > 0 && b.getConnections().length === 1
    }
    await vi.waitUntil(arrives, { timeout: 20_000 })
    expect(forgotten).not.toHaveBeenCalled()
  })
})

it('gossip forgets a peer that sends too long a packet', async () => {
  await withPair(async (a, b) => {
    gossipLinks(b, () => undefined)
    const topic = topicOf(RUN)
    const subscribersOf = ({ services }: Node): number => services.pubsub.getSubscribers(topic).length
    for (const node of [a, b]) node.services.pubsub.subscribe(topic)
    gossipLinks(a, () => undefined).start(await a.dial(b.getMultiaddrs()))
    await vi.waitUntil(() => subscribersOf(a) > 0 && subscribersOf(b) > 0, { timeout: 20_000 })

    await a.services.pubsub.publish(topic, new Uint8Array(2 * limits.gossipBytesMax + 1))

    await vi.waitFor(() => expect(subscribersOf(b)).toBe(0), { timeout: 20_000 })
  })
})

it.each(['opener', 'other side'])('small messages of the %s of a stream get no window update each', async (sender) => {
  await withPair(async (a, b) => {
    const accepted = Promise.withResolvers<Stream>()
    await b.handle(PROTOCOL, accepted.resolve)
    const connection = await a.dial(b.getMultiaddrs())
    const streams = [await connection.newStream(PROTOCOL), await accepted.promise]
    const [from, to] = sender === 'opener' ? streams : streams.toReversed()
    let bytes = 0
    to?.addEventListener('message', ({ data }) => {
      bytes += data.byteLength
    })
    const writes = [vi.spyOn(Socket.prototype, '_write'), vi.spyOn(Socket.prototype, '_writev')]
    try {
      for (let sent = 1; sent <= MESSAGES; sent += 1) {
        from?.send(new Uint8Array(1000))
        await vi.waitUntil(() => bytes === sent * 1000, { timeout: 20_000, interval: 1 })
      }
      expect(writes.reduce((sum, { mock }) => sum + mock.calls.length, 0)).toBeLessThan(MESSAGES * 1.5)
    } finally {
      for (const write of writes) write.mockRestore()
    }
  })
})

it('a peer counts as gone if a peer with another ID answers at its address', async () => {
  const gone = await openNode()
  await gone.stop()
  await withPair(async (a, b) => {
    const addresses = b.getMultiaddrs().map((one) => one.decapsulate('/p2p').encapsulate(`/p2p/${gone.peerId}`))
    const error = await a.dial(addresses).catch((error: unknown) => error)
    expect(whyUnreached(error).kind).toBe('other_peer')
    expect(isRefusal(error)).toBe(true)
  })
})
