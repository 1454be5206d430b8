/**
 * Tries the path to a peer's port with a large message. A handshake fits into small packets, so it also succeeds on a path that
 * drops large ones, and the first plan would then hang.
 *
 * A connection that begins with the peer's token gets its bytes sent back. It is a plain TCP connection of its own, because a lost
 * packet holds up everything behind it, and a second handshake for each pair of peers would slow down the start.
 */

import { Buffer } from 'node:buffer'
import { createHash } from 'node:crypto'
import type { Socket } from 'node:net'
import type { MultiaddrConnection, StreamMessageEvent } from '@libp2p/interface'
import { atMost } from '../at-most.ts'
import { ANOTHER_PEER, LARGE_PACKETS_LOST, type Unreached, whyUnreached } from '../discovery/dial-errors.ts'
import { openSocket } from '../discovery/knock.ts'
import { limits } from '../limits.ts'
import { normalizeSecret } from './secret.ts'

/** `unknown`: the port is open, but the process was too busy or has ended. */
export type Echo = 'passed' | 'unknown' | Unreached

/** Who listens at an address. `stranger`: another program or run, or a process that is too busy to answer. */
export type Listener = 'this_run' | 'stranger' | 'nobody'

const TOKEN_BYTES = 32

/**
 * Returns a SHA-256 hash of the peer ID and the run's secret. A connection sends it to ask `peer` for an echo, which tests the
 * network path. Only holders of the secret can make it, and only that peer answers it.
 */
export function echoToken(secret: Uint8Array, peer: string): Buffer {
  return createHash('sha256').update(`paceline echo ${peer}`).update(normalizeSecret(secret)).digest()
}

/** Returns the token that each peer of a run answers, and no peer of another run. No peer ID contains a space. */
export function runToken(secret: Uint8Array, runId: string): Buffer {
  return echoToken(secret, `run ${runId}`)
}

/**
 * Tells whether an incoming connection is a libp2p handshake, and not a test of the path. If its first bytes aren't a token, it leaves them
 * for the handshake. Otherwise it serves the echo to its end, and resolves to false. A token that isn't among `tokens` gets a single byte.
 */
export function isHandshake(raw: MultiaddrConnection, tokens: readonly Buffer[]): Promise<boolean> {
  const { promise, resolve } = Promise.withResolvers<boolean>()
  let echoedBytes = 0
  let isForThisPeer = false
  let timer: NodeJS.Timeout | undefined

  const take = ({ data }: StreamMessageEvent): void => {
    const isFirst = echoedBytes === 0
    if (isFirst && data.byteLength !== TOKEN_BYTES) {
      raw.removeEventListener('message', onMessage)
      raw.unshift(data)
      return resolve(true)
    }
    if (isFirst) isForThisPeer = tokens.some((token) => token.equals(data.subarray()))

    // On a path that loses large packets, the end of the connection is stuck behind them.
    timer ??= setTimeout(resolve, limits.echoMs, false).unref()
    echoedBytes += data.byteLength
    if (echoedBytes > TOKEN_BYTES + (isForThisPeer ? limits.echoBytes : 0)) return resolve(false)
    raw.send(isForThisPeer ? data : Uint8Array.of(0))
  }

  const onMessage = (event: StreamMessageEvent): void => {
    try {
      take(event)
    } catch {
      // The other side has closed the connection.
      resolve(false)
    }
  }

  raw.addEventListener('message', onMessage)
  raw.addEventListener('close', () => resolve(false))
  return promise.finally(() => clearTimeout(timer))
}

/**
 * Tests whether large packets reach the peer at `address`, by a message that the peer sends back. Never rejects. Time alone can't tell lost
 * packets from a slow peer or a slow line. So large packets count as lost only if the peer answers the token on one new connection after
 * the other, while no byte of any large message comes back.
 */
export async function tryEcho(address: string, token: Buffer, stop: AbortSignal): Promise<Echo> {
  const over = new AbortController()
  const end = Promise.withResolvers<Echo>()
  const giveUp = (): void => end.resolve('unknown')
  let stalls = 0
  let hasOpened = false

  const repeat = async (): Promise<Echo> => {
    while (true) {
      const socket = await openSocket(address, limits.echoConnectMs, over.signal)
      hasOpened = true
      socket.on('close', giveUp)
      if (!(await answersToken(socket, token))) return ANOTHER_PEER
      if (stalls >= limits.echoStallsMax) return LARGE_PACKETS_LOST

      stalls += 1
      let missingBytes: number = limits.echoBytes
      socket.on('data', ({ length }) => {
        stalls = 0
        missingBytes -= length
        if (missingBytes <= 0) end.resolve('passed')
      })
      socket.write(Buffer.alloc(limits.echoBytes))

      const ended = await atMost(limits.echoAgainMs, end.promise)
      if (ended !== undefined) return ended
    }
  }

  if (stop.aborted) return 'unknown'
  stop.addEventListener('abort', giveUp)
  repeat().then(end.resolve, (error) => end.resolve(hasOpened ? 'unknown' : whyUnreached(error)))
  const echo = await atMost(limits.echoMs, end.promise)

  stop.removeEventListener('abort', giveUp)
  over.abort()
  return echo ?? 'unknown'
}

/** Sends the run's token to an address, and returns who listens there. This needs no handshake, and no node logs it. Never rejects. */
export async function askListener(address: string, token: Buffer, stop: AbortSignal): Promise<Listener> {
  if (stop.aborted) return 'nobody'
  const over = new AbortController()
  const giveUp = (): void => over.abort()
  stop.addEventListener('abort', giveUp)

  try {
    const socket = await openSocket(address, limits.connectMs, over.signal)
    const closed = new Promise((resolve) => socket.once('close', () => resolve(false)))
    const isOurs = await atMost(limits.dialMs, Promise.race([answersToken(socket, token), closed]))
    return isOurs ? 'this_run' : 'stranger'
  } catch {
    return 'nobody'
  } finally {
    stop.removeEventListener('abort', giveUp)
    over.abort()
  }
}

function answersToken(socket: Socket, token: Buffer): Promise<boolean> {
  socket.write(token)
  return new Promise((resolve) => socket.once('data', (data: Buffer) => resolve(token.equals(data))))
}
