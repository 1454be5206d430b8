/** The libp2p node: transport, encryption, gossip, and limits that suit many peers behind one address. */

import { createHash } from 'node:crypto'
import worker from 'node:worker_threads'
import { type GossipSub, gossipsub } from '@chainsafe/libp2p-gossipsub'
import type { FastMsgIdFn } from '@chainsafe/libp2p-gossipsub/types'
import { type Libp2p, type PrivateKey, serviceCapabilities } from '@libp2p/interface'
import { tcp } from '@libp2p/tcp'
import { yamux } from '@libp2p/yamux'
import type { Multiaddr } from '@multiformats/multiaddr'
import { createLibp2p, type Libp2pOptions } from 'libp2p'
import { allMessages } from '../all-messages.ts'
import type { AddressBook } from '../discovery/address-book.ts'
import { isLoopback, withPeer } from '../discovery/addresses.ts'
import { MeshError } from '../errors.ts'
import { limits } from '../limits.ts'
import type { MeshOptions } from '../types.ts'
import { withConnectTimeout } from './connect-timeout.ts'
import type { Gate } from './connection-gate.ts'
import { checkCipher, thriftyNoise } from './encryption.ts'

export type Node = Libp2p<Services>
type Settings = Libp2pOptions<Services>

interface Services extends Record<string, unknown> {
  readonly withoutIdentify: object
  readonly pubsub: GossipSub
  readonly listeners: { add(address: Multiaddr): Promise<void>; addresses(): Multiaddr[] }
}

/** `privateKey` fixes the peer ID, and so the place in line. Only benchmarks and tests do that. */
export type NodeOptions = MeshOptions & { readonly privateKey?: PrivateKey }

/** The gossip topic of a run. */
export function topicOf(runId: string): string {
  return `/paceline/${runId}/1`
}

/**
 * Returns the addresses on which the node listens now, with its peer ID. libp2p's `getMultiaddrs` would leave out the public ones, until a
 * service that we don't run has confirmed them.
 */
export function listeningAt({ services, peerId }: Node): string[] {
  const addresses = services.listeners.addresses().map((address) => withPeer(address.toString(), peerId.toString()))
  return [...new Set(addresses)]
}

/**
 * Starts the libp2p node of this peer. `secret`: the key that `options` name, or else the user's. Throws MeshError if it can't listen at
 * an address, mustn't without a named key, or can't encrypt.
 */
export async function startNode(
  options: NodeOptions,
  secret: Uint8Array,
  gate: Gate,
  book: AddressBook,
): Promise<Node> {
  checkCipher()
  const listen = listenAddresses(options)
  const idle = 24 * 60 * 60 * 1000
  try {
    const settings: Settings = {
      ...(options.privateKey && { privateKey: options.privateKey }),
      addresses: { listen },
      transports: [
        withConnectTimeout(
          tcp({
            inboundSocketInactivityTimeout: idle,
            outboundSocketInactivityTimeout: idle,
            dialOpts: { noDelay: true },
            listenOpts: { noDelay: true },
            backlog: limits.peersMax,
          }),
          book,
        ),
      ],
      connectionEncrypters: [thriftyNoise(secret)],
      // The barrier core checks whether peers are alive; a keep-alive would only wake idle ones.
      streamMuxers: [yamux({ enableKeepAlive: false, maxInboundStreams: limits.streamsPerConnection })],
      connectionGater: gate.gater,
      connectionManager: {
        maxConnections: 2 * limits.peersMax,
        maxParallelDials: 64,
        maxDialQueueLength: limits.peersMax,
        inboundConnectionThreshold: Number.POSITIVE_INFINITY,
        maxIncomingPendingConnections: limits.peersMax,
        dialTimeout: limits.patientDialMs,
        addressDialTimeout: limits.patientDialMs,
        inboundUpgradeTimeout: limits.patientDialMs,
        inboundStreamProtocolNegotiationTimeout: limits.patientDialMs,
        outboundStreamProtocolNegotiationTimeout: limits.patientDialMs,
        addressSorter: (a, b) => book.compare(a.multiaddr.toString(), b.multiaddr.toString()),
        reconnectRetries: 0,
      },
      connectionMonitor: { enabled: false },
      services: {
        // Gossipsub demands the service identify, but never needs it: it is told its peers (messages/gossip-links.ts).
        withoutIdentify: () => ({ [serviceCapabilities]: ['@libp2p/identify'] }),
        listeners: ({ transportManager }) => ({
          add: (address) => transportManager.listen([address]),
          addresses: () => transportManager.getAddrs(),
        }),
        pubsub: gossipsub({
          emitSelf: false,
          allowPublishToZeroTopicPeers: true,
          // Each peer passes a message on to a few others, not to all.
          floodPublish: false,
          D: limits.gossipFanout,
          Dlo: limits.gossipFanout - 1,
          Dhi: limits.gossipFanout + 2,
          Dscore: 1,
          Dout: 1,
          // It offers a message once, to one more peer. With the defaults, offers are most of the packets of a large run.
          Dlazy: 1,
          gossipFactor: 0,
          mcacheGossip: 1,
          fallbackToFloodsub: false,
          // A peer that was pruned while the run was small may soon be one of only four neighbours.
          pruneBackoff: 2000,
          // Tags only protect connections from libp2p's own pruning, and each costs a write to the peer store.
          tagMeshPeers: false,
          maxInboundDataLength: limits.gossipBytesMax * 2,
          allowedTopics: [topicOf(options.runId)],
          decodeRpcLimits: gossipLimits,
          // Recognises copies by their content, without checking the signature again.
          fastMsgIdFn: contentId,
          // "I don't want" messages pay off for large messages only; ours are small.
          idontwantMinDataSize: limits.gossipBytesMax,
          // Many peers behind one address are normal here, not an attack.
          scoreParams: { IPColocationFactorWeight: 0 },
        }),
      },
    }
    return await withQuietChannels(() => createLibp2p(settings))
  } catch (error) {
    throw listenError(error, listen)
  }
}

/** Per packet of gossip. What exceeds these is lost, which gossip may be. */
const gossipLimits = {
  maxSubscriptions: 16,
  maxMessages: 256,
  maxIhaveMessageIDs: 2048,
  maxIwantMessageIDs: 2048,
  maxControlMessages: 64,
  maxIdontwantMessageIDs: 256,
  maxPeerInfos: 16,
}

/** Doesn't cover the signature: only messages with a good one get into the cache. */
function contentId({ from, seqno, topic, data }: Parameters<FastMsgIdFn>[0]): string {
  const hash = createHash('sha1').update(topic)
  for (const part of [from, seqno, data]) {
    // With the length of each part, so that bytes can't move from one part to the next unnoticed.
    hash.update(`/${part?.length ?? -1}/`)
    if (part !== undefined) hash.update(part)
  }
  return hash.digest('base64')
}

function listenAddresses(options: MeshOptions): string[] {
  if (options.role === 'client') return []
  const isNamed = options.secret !== null
  if (options.listen.length === 0) {
    return isNamed ? ['/ip4/0.0.0.0/tcp/0', '/ip6/::/tcp/0'] : ['/ip4/127.0.0.1/tcp/0']
  }
  const exposed = options.listen.find((address) => !isLoopback(address))
  if (!isNamed && exposed !== undefined) {
    throw new MeshError(
      'MESH_NOT_PRIVATE',
      `Cannot listen on ${exposed} without a key that other hosts can have too. ` +
        'Make one with "paceline keygen FILE", copy it to each host, and name it with --secret-file',
    )
  }
  return [...options.listen]
}

function listenError(error: unknown, listen: readonly string[]): MeshError {
  if (error instanceof MeshError) return error
  const text = allMessages(error)
  const where = listen.join(', ')
  if (text.includes('EADDRINUSE')) {
    return new MeshError(
      'MESH_PORT_IN_USE',
      `Cannot listen on ${where}: the port is in use; choose another with --listen`,
      error,
    )
  }
  if (text.includes('EADDRNOTAVAIL')) {
    return new MeshError(
      'MESH_LISTEN',
      `Cannot listen on ${where}: this host does not have that address; use 0.0.0.0:PORT to listen on all interfaces`,
      error,
    )
  }
  // Only the system's own message, without the library's additions.
  const [said = text] = /listen E[A-Z]+: .*?(?= at |;|$)/.exec(text) ?? []
  return new MeshError('MESH_LISTEN', `Cannot listen on ${where} (${said}): choose another with --listen`, error)
}

const usual = globalThis.BroadcastChannel
let starting = 0

/**
 * libp2p's peer store opens a `BroadcastChannel` that it never closes. On Node it doesn't keep the process alive. On Deno only the
 * class of `node:worker_threads` behaves like that, so it replaces the global one while libp2p starts.
 */
async function withQuietChannels<T>(start: () => Promise<T>): Promise<T> {
  if (process.versions.deno === undefined) return await start()
  starting += 1
  Object.assign(globalThis, { BroadcastChannel: worker.BroadcastChannel })
  try {
    return await start()
  } finally {
    starting -= 1
    if (starting === 0) Object.assign(globalThis, { BroadcastChannel: usual })
  }
}
