/** Decides who may connect: reports failed handshakes, keeps banned peers out, and limits connections per peer. */

import type { Buffer } from 'node:buffer'
import type { Connection, ConnectionGater, MultiaddrConnection } from '@libp2p/interface'
import { limits } from '../limits.ts'
import type { RefuseReason } from '../types.ts'
import { isHandshake } from './echo.ts'
import { hasAnotherSecret, openingOf, peek } from './first-bytes.ts'

export interface GateEvents {
  /** A connection that only tries the path to this peer, or looks for its run, proves that it has one of these. */
  readonly echoKeys: readonly Buffer[]
  /** This peer listens at that address. */
  isOwn(address: string): boolean
  isBanned(peer: string): boolean
  onRefused(reason: RefuseReason, from: string, expected: string, got: string): void
}

/**
 * Screens libp2p's connections: keeps out banned peers, and closes surplus connections and those without a hello. It also answers the
 * echoes that test a path.
 */
export class Gate {
  /** Passed to libp2p when it starts. */
  readonly gater: ConnectionGater = {
    // Some addresses are the same on every host, such as that of a container bridge: they lead back to this peer. libp2p
    // by itself would also refuse loopback and private addresses in some set-ups; here they are the rule.
    denyDialMultiaddr: (address) => this.#events?.isOwn(address.toString()) ?? false,
    denyInboundConnection: async (raw) => {
      if (this.#events !== undefined && !(await isHandshake(raw, this.#events.echoKeys))) return true
      const first = await peek(raw)
      if (first !== undefined && hasAnotherSecret(first, this.#opening)) {
        this.#events?.onRefused(
          'handshake',
          hostOf(raw),
          'a peer with the secret of this run',
          'a peer with another secret',
        )
        return true
      }
      this.#watch(raw)
      return false
    },
    denyInboundEncryptedConnection: (peer, raw) => {
      this.#judged.add(raw)
      return this.#events?.isBanned(peer.toString()) ?? false
    },
  }
  /** Connections whose handshake has ended well, or has been reported. */
  readonly #judged = new WeakSet<object>()
  readonly #opening: Buffer
  #events: GateEvents | undefined
  /** Connections whose peer hasn't said hello yet, and for how many looks. */
  readonly #ungreeted = new Map<Connection, number>()

  constructor(secret: Uint8Array) {
    this.#opening = openingOf(secret)
  }

  open(events: GateEvents): void {
    this.#events = events
  }

  onConnection(connection: Connection, ofSamePeer: number): void {
    const peer = connection.remotePeer.toString()
    if (ofSamePeer > limits.connectionsPerPeer) {
      this.#events?.onRefused('connections', peer, `at most ${limits.connectionsPerPeer} connections`, 'more')
      connection.abort(new Error('too many connections'))
    } else this.#ungreeted.set(connection, 0)
  }

  onClosed(connection: Connection): void {
    this.#ungreeted.delete(connection)
  }

  /** Closes connections whose peers don't say hello. Called regularly. */
  look(isGreeted: (peer: string) => boolean): void {
    for (const [connection, looks] of this.#ungreeted) {
      const peer = connection.remotePeer.toString()
      if (isGreeted(peer)) this.#ungreeted.delete(connection)
      else if (looks < limits.helloLooks) this.#ungreeted.set(connection, looks + 1)
      else {
        this.#ungreeted.delete(connection)
        this.#events?.onRefused('hello', peer, 'a hello at once', 'a connection without one')
        connection.abort(new Error('no hello'))
      }
    }
  }

  /** Reports a handshake that fails for another cause than the secret: it may be a port scan, or a peer that has stopped waiting. */
  #watch(raw: MultiaddrConnection): void {
    raw.addEventListener('close', (event) => {
      const error = 'error' in event && event.error instanceof Error ? event.error : undefined
      if (this.#judged.has(raw) || error === undefined) return
      this.#events?.onRefused('hello', hostOf(raw), 'a complete handshake', error.message.slice(0, 300))
    })
  }
}

/** Without the port, which differs each time. */
function hostOf(raw: MultiaddrConnection): string {
  return raw.remoteAddr.toString().replace(/\/tcp\/.*$/, '')
}
