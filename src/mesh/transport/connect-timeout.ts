/**
 * A TCP transport on which each address has a short time to answer, so that the next one gets its turn. The time ends when
 * the connection is open: a busy peer may take longer for its handshake.
 */

import { setMaxListeners } from 'node:events'
import type { Transport, Upgrader } from '@libp2p/interface'
import type { AddressBook } from '../discovery/address-book.ts'
import { NO_HANDSHAKE, NoAnswerError, whyUnreached } from '../discovery/dial-errors.ts'
import { limits } from '../limits.ts'

/** Wraps a transport so that a dial fails if its TCP connection isn't open within `limits.connectMs`. It notes each result in `book`. */
export function withConnectTimeout<Components>(
  create: (components: Components) => Transport,
  book: AddressBook,
): (components: Components) => Transport {
  return (components) => {
    const transport = create(components)
    const dial = transport.dial.bind(transport)
    transport.dial = async (address, options) => {
      let opened = 0
      let isOver = false
      const silence = new AbortController()
      // Sockets are looked at first: an answer may have come while this process was busy.
      const timer = setTimeout(() => setImmediate(() => isOver || silence.abort()), limits.connectMs)
      const stopTimer = (): void => {
        isOver = true
        clearTimeout(timer)
      }
      // It is called when the connection is open.
      const upgrader = Object.create(options.upgrader) as Upgrader
      upgrader.upgradeOutbound = (connection, settings) => {
        stopTimer()
        opened += 1
        book.handshakes += 1
        book.failed(address.toString(), NO_HANDSHAKE)
        return options.upgrader.upgradeOutbound(connection, settings)
      }
      const signal = AbortSignal.any([options.signal, silence.signal])
      setMaxListeners(0, signal)
      try {
        const connection = await dial(address, { ...options, upgrader, signal })
        book.worked(address.toString())
        return connection
      } catch (error) {
        const cause = silence.signal.aborted ? new NoAnswerError(address.toString()) : error
        // A dial that was cancelled says nothing about the address.
        if (!options.signal.aborted) book.failed(address.toString(), whyUnreached(cause))
        throw cause
      } finally {
        book.handshakes -= opened
        stopTimer()
      }
    }
    return transport
  }
}
