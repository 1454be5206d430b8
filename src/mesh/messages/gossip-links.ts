/**
 * Tells gossipsub with which peers to gossip, and over which connection. As shipped, it gossips with every connected peer, which a leader
 * with 1,000 links can't afford. It also stays on the first connection, and forgets the peer when that one breaks.
 */

import type { Connection, PeerId } from '@libp2p/interface'
import { hasMembers } from '../members.ts'
import type { Node } from '../transport/libp2p-node.ts'

/** Private members of gossipsub that we use. */
interface Streams {
  /** Forgets the peer, if this is its current stream. */
  handlePeerReadStreamError: (error: Error, peer: PeerId, stream: unknown) => void
  /** Opens a stream to the peer, unless it has one. */
  onPeerConnected: (peer: PeerId, connection: Connection) => void
  onPeerDisconnected: (peer: PeerId) => void
}

export interface GossipLinks {
  start(connection: Connection): void
  stop(peer: PeerId): void
}

/**
 * Patches the node's gossipsub, and returns the functions that start and stop gossip with one peer. `connectionTo` returns undefined unless
 * the peer is a neighbour. If a version of gossipsub lacks the private members that this needs, it finds its peers as shipped, through the
 * protocol identify; a test then fails.
 */
export function gossipLinks(node: Node, connectionTo: (peer: string) => Connection | undefined): GossipLinks {
  const pubsub: object = node.services.pubsub
  const members = { handlePeerReadStreamError: 'function', onPeerConnected: 'function', onPeerDisconnected: 'function' }
  if (!hasMembers<Streams>(pubsub, members)) {
    return { start: (connection) => void node.services.identify.identify(connection).catch(() => {}), stop: () => {} }
  }

  // A peer is still forgotten for a packet of an invalid length.
  const forget = pubsub.handlePeerReadStreamError.bind(pubsub)
  pubsub.handlePeerReadStreamError = (error, ...others) => {
    if (error.name.startsWith('Invalid')) forget(error, ...others)
  }
  node.addEventListener('peer:disconnect', ({ detail }) => pubsub.onPeerDisconnected(detail))

  node.addEventListener('connection:close', ({ detail: { remotePeer } }) => {
    // Its streams have to close first.
    setImmediate(() => {
      const connection = connectionTo(remotePeer.toString())
      if (connection !== undefined) pubsub.onPeerConnected(remotePeer, connection)
    })
  })
  return {
    start: (connection) => pubsub.onPeerConnected(connection.remotePeer, connection),
    stop: (peer) => pubsub.onPeerDisconnected(peer),
  }
}
