/** Decides who may connect: reports failed handshakes, keeps banned peers out, and limits connections per peer. */

import type { Buffer } from 'node:buffer'
import type { Connection, ConnectionGater, ConnectionProtector, MultiaddrConnection } from '@libp2p/interface'
import { limits } from '../limits.ts'
import type { RefuseReason } from '../types.ts'
import { isHandshake } from './echo.ts'
import { isGreeting, peek, senderOf } from './first-bytes.ts'

export interface GateEvents {
  /** The first bytes of a connection that only tries the path to this peer, or looks for its run. */
  readonly echoTokens: readonly Buffer[]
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
      if (this.#events !== undefined && !(await isHandshake(raw, this.#events.echoTokens))) return true
      const first = await peek(raw)
      const sender = first && senderOf(first)
      if (sender === (this.#isPrivate ? 'without a secret' : 'with a secret')) {
        this.#refuseSecret(hostOf(raw), `a peer ${sender}`)
        return true
      }
      if (sender !== undefined) this.#peerHosts.set(raw, hostOf(raw))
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
  /** The hosts of the incoming connections that have begun as those of a peer do. */
  readonly #peerHosts = new WeakMap<object, string>()
  readonly #isPrivate: boolean
  #events: GateEvents | undefined
  /** Connections whose peer hasn't said hello yet, and for how many looks. */
  readonly #ungreeted = new Map<Connection, number>()

  constructor(isPrivate: boolean) {
    this.#isPrivate = isPrivate
  }

  open(events: GateEvents): void {
    this.#events = events
  }

  /** Wraps the protector of a private network, and ends the incoming connections of peers with another secret. */
  watched(protector: ConnectionProtector): ConnectionProtector {
    return {
      protect: async (raw, options) => {
        const sealed = await protector.protect(raw, options)
        const host = this.#peerHosts.get(raw)
        if (host === undefined) return sealed

        // libp2p would take random bytes for the start of a long message, and wait for the rest.
        const first = await peek(sealed, options?.signal)
        if (first === undefined || isGreeting(first)) return sealed
        this.#judged.add(raw)
        this.#refuseSecret(host, 'a peer with another secret')
        throw new Error('another secret')
      },
    }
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

  #refuseSecret(host: string, got: string): void {
    const expected = this.#isPrivate ? 'a peer with the secret of this run' : 'a peer without a secret'
    this.#events?.onRefused('handshake', host, expected, got)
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
