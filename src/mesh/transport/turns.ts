/**
 * A TCP transport on which each address has a short time to answer, so that the next one gets its turn. The time ends when
 * the connection is open: a busy peer may take longer for its handshake.
 */

import { setMaxListeners } from 'node:events'
import type { Transport, Upgrader } from '@libp2p/interface'
import type { AddressBook } from '../discovery/address-book.ts'
import { NO_HANDSHAKE, NoAnswerError, whyUnreached } from '../discovery/dial-errors.ts'
import { limits } from '../limits.ts'

export function inTurns<Components>(
  create: (components: Components) => Transport,
  book: AddressBook,
): (components: Components) => Transport {
  return (components) => {
    const transport = create(components)
    const dial = transport.dial.bind(transport)
    transport.dial = async (address, options) => {
      let opened = 0
      const answer = new AnswerTimer(options.upgrader, () => {
        opened += 1
        book.handshakes += 1
        book.failed(address.toString(), NO_HANDSHAKE)
      })
      const signal = AbortSignal.any([options.signal, answer.signal])
      setMaxListeners(0, signal)
      try {
        const connection = await dial(address, { ...options, upgrader: answer.upgrader, signal })
        book.worked(address.toString())
        return connection
      } catch (error) {
        const cause = answer.signal.aborted ? new NoAnswerError(address.toString()) : error
        // A dial that was cancelled says nothing about the address.
        if (!options.signal.aborted) book.failed(address.toString(), whyUnreached(cause).words)
        throw cause
      } finally {
        book.handshakes -= opened
        answer.stop()
      }
    }
    return transport
  }
}

/** Fires if the connection isn't open in time. */
class AnswerTimer {
  readonly #silence = new AbortController()
  readonly #timer: NodeJS.Timeout
  #isOver = false
  /** Tells when the connection is open. */
  readonly upgrader: Upgrader

  constructor(upgrader: Upgrader, onOpen: () => void) {
    this.upgrader = Object.create(upgrader) as Upgrader
    this.upgrader.upgradeOutbound = (connection, options) => {
      this.stop()
      onOpen()
      return upgrader.upgradeOutbound(connection, options)
    }
    this.#timer = setTimeout(() => {
      // Sockets are looked at first: an answer may have come while this process was busy.
      setImmediate(() => {
        if (!this.#isOver) this.#silence.abort()
      })
    }, limits.connectMs)
  }

  get signal(): AbortSignal {
    return this.#silence.signal
  }

  stop(): void {
    this.#isOver = true
    clearTimeout(this.#timer)
  }
}
