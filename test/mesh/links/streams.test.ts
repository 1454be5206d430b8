/** Streams, connections and peers that end at the wrong moment. */

import { spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { generateKeyPair } from '@libp2p/crypto/keys'
import type { Stream } from '@libp2p/interface'
import { peerIdFromPrivateKey, peerIdFromString } from '@libp2p/peer-id'
import { expect, it, vi } from 'vitest'
import { barrierLimits } from '../../../src/barrier/mod.ts'
import { clientChannel } from '../../../src/mesh/client.ts'
import { AddressBook } from '../../../src/mesh/discovery/address-book.ts'
import { limits, protocols } from '../../../src/mesh/limits.ts'
import { Guard } from '../../../src/mesh/links/guard.ts'
import { Inbound } from '../../../src/mesh/links/inbound.ts'
import { Peers } from '../../../src/mesh/links/peers.ts'
import { encodeFrame } from '../../../src/mesh/messages/frames.ts'
import { Gate } from '../../../src/mesh/transport/connection-gate.ts'
import type { Node } from '../../../src/mesh/transport/libp2p-node.ts'
import { userKey } from '../../../src/mesh/transport/user-key.ts'
import { Attacker } from '../attacks/attacker.ts'
import { World } from '../helpers.ts'
import { hello } from '../samples.ts'

const { secret } = userKey()

/** The part of a stream that the code uses. */
class FakeStream extends EventTarget {
  status = 'open'
  readStatus = 'readable'
  writeBufferLength = 0
  readonly sent: Uint8Array[] = []

  send(data: Uint8Array): boolean {
    this.sent.push(data)
    return true
  }

  abort(): void {
    this.status = 'aborted'
  }

  pause(): void {}

  /** Several parts, as if they arrived in one packet. */
  hears(...parts: Uint8Array[]): void {
    this.dispatchEvent(Object.assign(new Event('message'), { data: parts }))
  }

  get asStream(): Stream {
    // biome-ignore lint/suspicious/noExplicitAny: what is used of a stream
    return this as any
  }
}

/** A stream that receives nothing of interest. */
const deaf = {
  onHello: () => 0,
  onDocument: () => {},
  onBytes: () => {},
  onRead: () => {},
  isNear: () => false,
  isFellow: () => false,
  heldByAll: () => 0,
  onRefused: () => {},
}

const noise = new Uint8Array([0, 0, 0, 2, 1, 2])

it('messages after the end of a stream are ignored, even in the same packet', () => {
  const stream = new FakeStream()
  const told: string[] = []
  new Inbound(stream.asStream, new Guard(), {
    ...deaf,
    onHello: () => told.push('hello') * limits.helloBytesMax,
    onDocument: () => told.push('document'),
    onRefused: (reason) => told.push(reason),
    onEnd: () => told.push('end'),
  })
  stream.hears(noise, encodeFrame(hello), encodeFrame({ type: 'leave' }))
  expect(told).toEqual(['malformed', 'end'])
})

it('a bad client is reported once', () => {
  const stream = new FakeStream()
  const refused: string[] = []
  clientChannel(stream.asStream, { peer: 'p1', bytesMax: 1000, onRefused: (expected) => refused.push(expected) })
  stream.hears(noise, noise, encodeFrame({ type: 'status' }))
  expect(refused).toHaveLength(1)
})

it('documents end if the other side closed the stream before anybody read it', async () => {
  await using world = await World.create()
  const peer = await world.peer('a')
  peer.mesh.onClient((channel) => void channel.send({ type: 'answer' }).then(() => channel.close()))
  await using raw = await Attacker.create()
  const stream = await raw.stream(peer.address, protocols.client)
  await vi.waitUntil(() => stream.remoteWriteStatus === 'closed', { timeout: 10_000 })
  const documents: unknown[] = []
  for await (const document of clientChannel(stream, { peer: 'a', bytesMax: 1000 }).documents) documents.push(document)
  expect(documents).toEqual([{ type: 'answer' }])
  // Earlier than the other side stops waiting for this side to close.
}, 8000)

it('a stream that ended before anybody listened reports its end', async () => {
  const stream = new FakeStream()
  stream.status = 'aborted'
  const ended = Promise.withResolvers<void>()
  new Inbound(stream.asStream, new Guard(), { ...deaf, onEnd: ended.resolve })
  await ended.promise
})

it('a link is opened on the second connection if the first one closes', async () => {
  vi.useFakeTimers()
  try {
    const id = '12D3KooWQ3Yn8qzHxdfSpSU1YXWjds6d7z5F6h5tuhr31xkBW5H3'
    const stream = new FakeStream()
    const first = { status: 'open', newStream: () => closing.promise, close: async () => {} }
    const second = { status: 'open', newStream: async () => stream, close: async () => {} }
    const closing = Promise.withResolvers<FakeStream>()
    const { node, connect } = fakeNode(() => [first, second])
    const peers = new Peers({ node, gate: new Gate(secret), book: new AddressBook(), secret }, self, quiet)
    await peers.open()
    connect(id)
    first.status = 'closed'
    closing.reject(new Error('the connection is closed'))
    await vi.advanceTimersByTimeAsync(limits.lookMs)
    expect(stream.sent).toHaveLength(1)
    peers.close()
  } finally {
    vi.useRealTimers()
  }
})

it('a busy peer on this host still counts as there, unlike one that has ended', async () => {
  vi.useFakeTimers()
  try {
    const gone: string[] = []
    const errors = new Map<string, Error>()
    const { node } = fakeNode(() => [])
    const dial = ([address]: { toString(): string }[]) => {
      const peer = address?.toString().split('/').at(-1) ?? ''
      const error = errors.get(peer)
      return error === undefined ? new Promise(() => {}) : Promise.reject(error)
    }
    Object.assign(node, { dial })
    const onDown = ({ peerId }: { peerId: string }) => void gone.push(peerId)
    const peers = new Peers({ node, gate: new Gate(secret), book: new AddressBook(), secret }, self, {
      ...quiet,
      onDown,
    })
    // In so large a run, it connects to a peer once there is a message for it.
    const count = barrierLimits.smallRunMax + 1
    const keys = await Promise.all(Array.from({ length: count }, () => generateKeyPair('Ed25519')))
    const ids = keys.map((key) => peerIdFromPrivateKey(key).toString())
    for (const id of ids)
      peers.directory.meetHere(
        { peer: id, addrs: ['/ip4/127.0.0.1/tcp/4001'], who: peers.identity, pid: process.pid },
        count,
      )
    const [busy = '', ended = ''] = ids.slice(-2)
    errors.set(busy, new Error('The operation was aborted due to timeout'))
    errors.set(ended, new Error('connect ECONNREFUSED 127.0.0.1:4001'))
    for (const id of [busy, ended]) peers.send(id, { type: 'alive' })
    await vi.advanceTimersByTimeAsync(1)
    expect(gone).toEqual([ended])
    peers.close()
  } finally {
    vi.useRealTimers()
  }
})

it('a peer of this host whose process has ended counts as unreachable without a connection attempt', async () => {
  const { pid } = spawnSync(process.execPath, ['--version'])
  const { node } = fakeNode(() => [])
  Object.assign(node, { dial: () => new Promise(() => {}) })
  const onUnreachable = vi.fn()
  const peers = new Peers({ node, gate: new Gate(secret), book: new AddressBook(), secret }, self, {
    ...quiet,
    onUnreachable,
  })
  // Another process has taken its port.
  await using server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const addrs = [`/ip4/127.0.0.1/tcp/${(server.address() as AddressInfo).port}`]
  const peer = peerIdFromPrivateKey(await generateKeyPair('Ed25519')).toString()
  peers.directory.meetHere({ peer, addrs, who: peers.identity, pid }, 2)
  await peers.probe(peer)
  peers.close()
  expect(onUnreachable).toHaveBeenCalledWith(peer, true)
})

it('a peer dials only a few others of a crowded host at once, and drops the rest when it no longer leads', async () => {
  vi.useFakeTimers()
  try {
    const keys = await Promise.all(Array.from({ length: 30 }, () => generateKeyPair('Ed25519')))
    const [peerId, ...others] = keys.map((key) => peerIdFromPrivateKey(key))
    const dials: (() => void)[] = []
    const dial = () => new Promise<void>((resolve) => dials.push(resolve))
    const node = { peerId, dial, getConnections: () => [] } as unknown as Node
    const peers = new Peers({ node, gate: new Gate(secret), book: new AddressBook(), secret }, self, quiet)
    for (const id of others.map(String)) {
      peers.directory.meetHere(
        { peer: id, addrs: ['/ip4/127.0.0.1/tcp/4001'], who: peers.identity, pid: process.pid },
        keys.length,
      )
      peers.send(id, { type: 'alive' })
    }
    await vi.advanceTimersByTimeAsync(1)
    expect(dials).toHaveLength(limits.nearDialsMax)
    dials[0]?.()
    await vi.advanceTimersByTimeAsync(1)
    expect(dials).toHaveLength(limits.nearDialsMax + 1)
    peers.dialer.dropWaiting()
    for (const end of dials) end()
    await vi.advanceTimersByTimeAsync(1)
    expect(dials).toHaveLength(limits.nearDialsMax + 1)
    peers.close()
  } finally {
    vi.useRealTimers()
  }
})

it('leaving twice does not wait for the second time limit', async () => {
  await using world = await World.create()
  const { mesh } = await world.peer('a')
  // If it did, this test would never end.
  const hour = 3_600_000
  await Promise.all([mesh.leave(hour), mesh.leave(hour)])
})

const { type: _, wire: __, addrs: ___, ...self } = hello

const quiet = {
  onUp: () => {},
  onDown: () => {},
  onFrame: () => {},
  onUnreachable: () => {},
  onBadLine: () => {},
  onHearsay: () => {},
  onPath: () => {},
  onEnded: () => {},
  onUnreached: () => {},
  onOtherRelease: () => {},
  onLook: () => {},
  slowness: () => 1,
  isCrowded: () => false,
  onRefused: () => {},
}

/** The part of a node that the code uses, with these connections. */
function fakeNode(connections: () => object[]) {
  const events = new EventTarget()
  const node = Object.assign(events, {
    peerId: peerIdFromString('12D3KooWFNiSq6XvbpRPjfvHDk4zEQ8Y5sTQVQhyC73sb1nQXNPp'),
    handle: async () => {},
    getConnections: connections,
    services: { listeners: { addresses: () => [] } },
  })
  const connect = (peer: string) => events.dispatchEvent(Object.assign(new Event('peer:connect'), { detail: peer }))
  // biome-ignore lint/suspicious/noExplicitAny: what is used of a node
  return { node: node as any as Node, connect }
}

it('a large frame may take as long as its size allows, also when little of it is missing', () => {
  const stream = new FakeStream()
  const told: string[] = []
  const inbound = new Inbound(stream.asStream, new Guard(), {
    ...deaf,
    onHello: () => limits.frameBytesMax,
    onDocument: () => told.push('document'),
    onRefused: (reason) => told.push(reason),
    onEnd: () => told.push('end'),
  })
  stream.hears(encodeFrame(hello))
  const frame = encodeFrame({ type: 'posts', texts: ['.'.repeat(20 * limits.frameBytesPerLook)] })
  for (let at = 0; at < frame.length; at += limits.frameBytesPerLook) {
    stream.hears(frame.subarray(at, at + limits.frameBytesPerLook))
    inbound.look()
  }
  expect(told).toEqual(['document'])
})
