/**
 * Yamux with fewer window updates: one per half a window. As shipped, it answers every data frame with one, which costs a packet,
 * an encryption and a wake-up of the other side for each message received.
 */

import type { StreamMuxerFactory } from '@libp2p/interface'
import { yamux } from '@libp2p/yamux'
import { limits } from '../limits.ts'
import { hasMembers } from '../members.ts'

/** Yamux's state of a stream that both sides have accepted. */
const ESTABLISHED = 3

/** Private members of yamux streams that we use. */
interface CreditStream {
  readonly state: number
  readonly recvWindow: number
  readonly recvWindowCapacity: number
  sendWindowUpdate: () => void
}

/**
 * Returns the stream multiplexer yamux, patched to send fewer window updates. If a version of yamux lacks the private members that this
 * needs, it is used as shipped; a test then fails.
 */
export function thriftyYamux(): () => StreamMuxerFactory {
  return () => {
    // The barrier core checks whether peers are alive; a keep-alive would only wake idle ones.
    const factory = yamux({ enableKeepAlive: false, maxInboundStreams: limits.streamsPerConnection })()
    const create = factory.createStreamMuxer.bind(factory)
    factory.createStreamMuxer = (connection) => {
      const muxer = create(connection)
      holdCreditOf(muxer)
      return muxer
    }
    return factory
  }
}

/** For the streams of both sides: a client receives a node's documents on a stream of its own. */
function holdCreditOf(muxer: object): void {
  if (!('_newStream' in muxer) || typeof muxer._newStream !== 'function') return
  const newStream = muxer._newStream.bind(muxer)
  muxer._newStream = (...given: unknown[]) => {
    const stream: object = newStream(...given)
    if (isCreditStream(stream)) holdCredit(stream)
    return stream
  }
}

function holdCredit(stream: CreditStream): void {
  const give = stream.sendWindowUpdate.bind(stream)
  stream.sendWindowUpdate = () => {
    // Before that state, an update also tells the other side that the stream was accepted.
    const plenty = stream.state === ESTABLISHED && stream.recvWindowCapacity > stream.recvWindow / 2
    if (!plenty) give()
  }
}

function isCreditStream(stream: object): stream is CreditStream {
  return hasMembers(stream, {
    state: 'number',
    recvWindow: 'number',
    recvWindowCapacity: 'number',
    sendWindowUpdate: 'function',
  })
}
