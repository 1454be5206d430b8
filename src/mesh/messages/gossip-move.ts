/**
 * Lets gossip go on over another connection to the same peer. As shipped, gossipsub stays on the first connection, and forgets the
 * peer when that one breaks.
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
}

/** If a version of gossipsub lacks these members, it is used as shipped; a test then fails. */
export function moveGossip(node: Node, connectionTo: (peer: string) => Connection | undefined): void {
  const pubsub: object = node.services.pubsub
  if (!hasMembers<Streams>(pubsub, { handlePeerReadStreamError: 'function', onPeerConnected: 'function' })) return

  // A peer is still forgotten for a packet of an invalid length, and when its last connection closes.
  const forget = pubsub.handlePeerReadStreamError.bind(pubsub)
  pubsub.handlePeerReadStreamError = (error, ...others) => {
    if (error.name.startsWith('Invalid')) forget(error, ...others)
  }

  node.addEventListener('connection:close', ({ detail: { remotePeer } }) => {
    // Its streams have to close first.
    setImmediate(() => {
      const connection = connectionTo(remotePeer.toString())
      if (connection !== undefined) pubsub.onPeerConnected(remotePeer, connection)
    })
  })
}
