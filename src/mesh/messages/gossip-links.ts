/**
 * Tells gossipsub with which peers to gossip, and over which connection. As shipped, it gossips with every connected peer, which a leader
 * with 1,000 links can't afford. It also stays on the first connection, even when that one has broken.
 */

import type { Connection, Libp2p, PeerId } from '@libp2p/interface'
import { hasMembers } from '../members.ts'

/** Private members of gossipsub that we use. */
interface Streams {
  /** Opens a stream to the peer, unless it has one. */
  onPeerConnected: (peer: PeerId, connection: Connection) => void
  onPeerDisconnected: (peer: PeerId) => void
}

export interface GossipLinks {
  start(connection: Connection): void
  stop(peer: PeerId): void
}

/**
 * Returns the functions that start and stop gossip with one peer. `connectionTo` returns undefined unless the peer is a neighbour.
 * Throws if a version of gossipsub lacks the private members that this needs.
 */
export function gossipLinks(
  node: Libp2p<{ pubsub: object }>,
  connectionTo: (peer: string) => Connection | undefined,
): GossipLinks {
  const { pubsub } = node.services
  const members = { onPeerConnected: 'function', onPeerDisconnected: 'function' }
  if (!hasMembers<Streams>(pubsub, members)) throw new Error("This version of gossipsub can't be told its peers")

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
