/** A raw libp2p peer that can send anything to nodes. */

import { type GossipSub, gossipsub } from '@chainsafe/libp2p-gossipsub'
import { defaultCrypto } from '@chainsafe/libp2p-noise/crypto'
import { type Connection, type Libp2p, type Stream, serviceCapabilities } from '@libp2p/interface'
import { tcp } from '@libp2p/tcp'
import { yamux } from '@libp2p/yamux'
import { multiaddr } from '@multiformats/multiaddr'
import { createLibp2p } from 'libp2p'
import { protocols } from '../../../src/mesh/limits.ts'
import { decodeBody, encodeFrame, FrameReader } from '../../../src/mesh/messages/frames.ts'
import { gossipLinks } from '../../../src/mesh/messages/gossip-links.ts'
import { type Hello, wireVersion } from '../../../src/mesh/messages/wire.ts'
import { keyedNoise } from '../../../src/mesh/transport/keyed-noise.ts'
import { userKey } from '../../../src/mesh/transport/user-key.ts'

export interface AttackerOptions {
  /** Default: the user's key, as for a node. */
  readonly secret?: Uint8Array
}

function once(target: GossipSub, event: 'subscription-change'): Promise<void> {
  return new Promise((resolve) => target.addEventListener(event, () => resolve(), { once: true }))
}

export class Attacker implements AsyncDisposable {
  readonly node: Libp2p<{ pubsub: GossipSub }>
  /** Frames received on streams that nodes opened, newest last. */
  readonly heard: unknown[] = []
  onDocument: (document: unknown) => void = () => {}

  constructor(node: Libp2p<{ pubsub: GossipSub }>) {
    this.node = node
  }

  static async create({ secret = userKey().secret }: AttackerOptions = {}): Promise<Attacker> {
    const node = await createLibp2p({
      addresses: { listen: [] },
      transports: [tcp()],
      connectionEncrypters: [keyedNoise(secret, defaultCrypto)],
      streamMuxers: [yamux({ maxOutboundStreams: 100_000 })],
      connectionGater: { denyDialMultiaddr: () => false },
      connectionManager: { reconnectRetries: 0 },
      services: {
        withoutIdentify: () => ({ [serviceCapabilities]: ['@libp2p/identify'] }),
        pubsub: gossipsub({
          fallbackToFloodsub: false,
          allowPublishToZeroTopicPeers: true,
          maxOutboundBufferSize: Number.POSITIVE_INFINITY,
        }),
      },
    })
    const attacker = new Attacker(node)
    await node.handle(protocols.peer, (stream) => attacker.#listen(stream), { maxInboundStreams: 1000 })
    return attacker
  }

  get peerId(): string {
    return this.node.peerId.toString()
  }

  dial(address: string, force = false): Promise<Connection> {
    return this.node.dial(multiaddr(address), { force })
  }

  /** Opens a stream of the protocol between peers, and sends nothing yet. */
  async stream(address: string, protocol: string = protocols.peer): Promise<Stream> {
    const connection = await this.dial(address)
    return await connection.newStream(protocol, { maxOutboundStreams: 100_000 })
  }

  /** Resolves when the node listens to the topic. */
  async hearsOf(topic: string): Promise<void> {
    const { pubsub } = this.node.services
    const links = gossipLinks(this.node, () => undefined)
    for (const connection of this.node.getConnections()) links.start(connection)
    pubsub.subscribe(topic)
    while (pubsub.getSubscribers(topic).length === 0) await once(pubsub, 'subscription-change')
  }

  hello(run: string, more: Partial<Hello> = {}): Hello {
    return {
      type: 'hello',
      wire: wireVersion,
      run,
      name: 'mallory',
      incarnation: 'ffff',
      role: 'agent',
      version: '0.0.0',
      runtime: 'raw',
      addrs: [],
      ...more,
    }
  }

  /** Opens a stream and says hello as a peer of the run. */
  async join(address: string, run: string, more: Partial<Hello> = {}): Promise<Stream> {
    const stream = await this.stream(address)
    stream.send(encodeFrame(this.hello(run, more)))
    return stream
  }

  #listen(stream: Stream): void {
    const reader = new FrameReader(2 ** 30)
    stream.addEventListener('message', ({ data }) => {
      for (const part of data instanceof Uint8Array ? [data] : data) {
        for (const body of reader.push(part)) {
          const document = decodeBody(body)
          this.heard.push(document)
          this.onDocument(document)
        }
      }
    })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.node.stop()
  }
}

/** Sends everything as fast as the other side reads. Ends without an error if the other side closes the stream. */
export async function pour(stream: Stream, parts: Iterable<Uint8Array>): Promise<void> {
  try {
    for (const part of parts) {
      if (stream.status !== 'open') return
      if (!stream.send(part)) await stream.onDrain({ signal: AbortSignal.timeout(20_000) })
    }
  } catch {
    // The node refused it, which the tests check there.
  }
}
