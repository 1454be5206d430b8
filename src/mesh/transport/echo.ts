/**
 * Tries the path to a peer's port with a large message. A handshake fits into small packets, so it also succeeds on a path that
 * drops large ones, and the first plan would then hang.
 *
 * An echo has a plain TCP connection of its own, because a lost packet holds up everything behind it, and a second handshake for each pair
 * of peers would slow down the start. It begins with a question: a fresh number, signed with a key that comes from the mesh's secret. The
 * peer answers with another signature of that number, and then sends back what it gets. So both prove that they have the key.
 */

import { Buffer } from 'node:buffer'
import { createHash, createHmac, randomBytes, timingSafeEqual } from 'node:crypto'
import { addAbortListener } from 'node:events'
import type { Socket } from 'node:net'
import type { MultiaddrConnection, StreamMessageEvent } from '@libp2p/interface'
import { atMost } from '../../shared/system/at-most.ts'
import { Scope } from '../../shared/system/scope.ts'
import { ANOTHER_PEER, LARGE_PACKETS_LOST, type Unreached, whyUnreached } from '../discovery/dial-errors.ts'
import { openSocket } from '../discovery/knock.ts'
import { limits } from '../limits.ts'
import { normalizeSecret } from './secret.ts'

/** `unknown`: the port is open, but the process was too busy or has ended. */
export type Echo = 'passed' | 'unknown' | Unreached

/** Who listens at an address. `stranger`: another program or run, or a process that is too busy to answer. */
export type Listener = 'this_run' | 'stranger' | 'nobody'

const NUMBER_BYTES = 16
/** The number and its signature. No handshake of libp2p begins with a message of this length. */
const QUESTION_BYTES = 2 * NUMBER_BYTES

/** Returns the key for echoes of this peer. Only holders of the mesh's secret can make it, and only that peer answers to it. */
export function echoKey(secret: Uint8Array, peer: string): Buffer {
  return createHash('sha256').update(`paceline echo ${peer}`).update(normalizeSecret(secret)).digest()
}

/** Returns the key to which each peer of a run answers, and no peer of another run. No peer ID contains a space. */
export function runEchoKey(secret: Uint8Array, runId: string): Buffer {
  return echoKey(secret, `run ${runId}`)
}

function sign(key: Buffer, role: 'question' | 'answer', number: Uint8Array): Buffer {
  return createHmac('sha256', key).update(role).update(number).digest().subarray(0, NUMBER_BYTES)
}

/** Returns the answer to the first bytes of an echo; undefined if none of these keys has signed them. */
export function answerTo(question: Uint8Array, keys: readonly Buffer[]): Buffer | undefined {
  const number = question.subarray(0, NUMBER_BYTES)
  const key = keys.find((one) => timingSafeEqual(sign(one, 'question', number), question.subarray(NUMBER_BYTES)))
  return key && sign(key, 'answer', number)
}

/**
 * Tells whether an incoming connection is a libp2p handshake, and not a test of the path. If its first bytes aren't a question, it leaves
 * them for the handshake. Otherwise it serves the echo to its end, and resolves to false. A question for other `keys` gets a single byte.
 */
export function isHandshake(raw: MultiaddrConnection, keys: readonly Buffer[]): Promise<boolean> {
  const { promise, resolve } = Promise.withResolvers<boolean>()
  let echoedBytes = 0
  let answer: Buffer | undefined
  let timer: NodeJS.Timeout | undefined

  const take = ({ data }: StreamMessageEvent): void => {
    const isFirst = echoedBytes === 0
    if (isFirst && data.byteLength !== QUESTION_BYTES) {
      raw.removeEventListener('message', onMessage)
      raw.unshift(data)
      return resolve(true)
    }
    if (isFirst) answer = answerTo(data.subarray(), keys)

    // On a path that loses large packets, the end of the connection is stuck behind them.
    timer ??= setTimeout(resolve, limits.echoMs, false).unref()
    echoedBytes += data.byteLength
    if (echoedBytes > QUESTION_BYTES + (answer === undefined ? 0 : limits.echoBytes)) return resolve(false)
    raw.send(isFirst ? (answer ?? Uint8Array.of(0)) : data)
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
 * packets from a slow peer or a slow line. So large packets count as lost only if the peer answers the question on one new connection after
 * the other, while no byte of any large message comes back.
 */
export async function tryEcho(address: string, key: Buffer, stop: AbortSignal): Promise<Echo> {
  if (stop.aborted) return 'unknown'
  using over = new Scope()
  const end = Promise.withResolvers<Echo>()
  const giveUp = (): void => end.resolve('unknown')
  let stalls = 0
  let hasOpened = false

  const repeat = async (): Promise<Echo> => {
    while (true) {
      const socket = await openSocket(address, limits.echoConnectMs, over.signal)
      hasOpened = true
      socket.on('close', giveUp)
      if (!(await hasKey(socket, key))) return ANOTHER_PEER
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
      if (ended !== 'late') return ended
    }
  }

  using _stopListener = addAbortListener(stop, giveUp)
  repeat().then(end.resolve, (error) => end.resolve(hasOpened ? 'unknown' : whyUnreached(error)))
  const echo = await atMost(limits.echoMs, end.promise)
  return echo === 'late' ? 'unknown' : echo
}

/** Asks who listens at an address. `key`: from `runEchoKey`. This needs no handshake, and no node logs it. Never rejects. */
export async function askListener(address: string, key: Buffer, stop: AbortSignal): Promise<Listener> {
  if (stop.aborted) return 'nobody'
  using over = new Scope()
  using _stopListener = addAbortListener(stop, () => over.end())

  try {
    const socket = await openSocket(address, limits.connectMs, over.signal)
    const closed = new Promise((resolve) => socket.once('close', () => resolve(false)))
    const isOurs = await atMost(limits.dialMs, Promise.race([hasKey(socket, key), closed]))
    return isOurs === true ? 'this_run' : 'stranger'
  } catch {
    return 'nobody'
  }
}

/** Asks the first question of an echo, and tells whether the answer is right. */
function hasKey(socket: Socket, key: Buffer): Promise<boolean> {
  const number = randomBytes(NUMBER_BYTES)
  socket.write(Buffer.concat([number, sign(key, 'question', number)]))
  return new Promise((resolve) =>
    socket.once('data', (data: Buffer) => resolve(sign(key, 'answer', number).equals(data))),
  )
}
