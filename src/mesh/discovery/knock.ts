/** Finds out whether anything listens at an address. The host's kernel answers, so this is quick even if the process is busy. */

import { setMaxListeners } from 'node:events'
import { connect, type Socket } from 'node:net'
import { atMost } from '../../shared/system/at-most.ts'
import { Scope } from '../../shared/system/scope.ts'
import { limits } from '../limits.ts'
import { endpointOf, hostAndPortOf } from './addresses.ts'
import { isRefusal, NoAnswerError } from './dial-errors.ts'

export type Knock =
  /** The host answered: nothing listens at any of the addresses. */
  | 'refused'
  /** A process accepts connections; it may be another one. */
  | 'open'
  /** No answer in time, no route, or addresses that only libp2p can dial. */
  | 'unknown'

/**
 * Finds out with plain TCP connections whether anything listens at one of the addresses: `open`, `refused` by all, or `unknown`. Tries all
 * at the same time, but none if one isn't an IP with a TCP port: the result is then `unknown`. Never rejects.
 * The addresses in `unproven` get less time, and only count if they are open.
 */
export async function knock(
  addresses: readonly string[],
  timeoutMs: number,
  unproven: readonly string[] = [],
): Promise<Knock> {
  if (addresses.length === 0 || addresses.some((address) => endpointOf(address) === undefined)) return 'unknown'

  using over = new Scope()
  const errors: unknown[] = []
  const knockAt = async (address: string): Promise<Socket> => {
    if (unproven.includes(address)) return await openSocket(address, limits.headStartMs, over.signal)
    return await openSocket(address, timeoutMs, over.signal).catch((error: unknown) => {
      errors.push(error)
      throw error
    })
  }

  try {
    await Promise.any(addresses.map(knockAt))
    return 'open'
  } catch {
    return isRefusal(new AggregateError(errors)) ? 'refused' : 'unknown'
  }
}

/**
 * Returns the address that accepts a TCP connection first; undefined if none does. The first one has a head start, and then all others are
 * tried at once: a dead network with eight subnets costs no more time than one address.
 */
export async function firstOpen(
  [best, ...others]: readonly string[],
  headStartMs: number,
  onFailure: (address: string, error: unknown) => void,
): Promise<string | undefined> {
  if (best === undefined) return undefined
  using over = new Scope()
  const knockAt = async (address: string): Promise<string> => {
    try {
      await openSocket(address, limits.connectMs, over.signal)
      return address
    } catch (error) {
      if (!over.signal.aborted) onFailure(address, error)
      throw error
    }
  }

  const first = knockAt(best)
  if ((await atMost(headStartMs, first).catch(() => undefined)) === best) return best
  return await Promise.any([first, ...others.map(knockAt)]).catch(() => undefined)
}

/** Opens a plain TCP connection that lasts until `signal` is aborted. Rejects with the system's error, or with NoAnswerError. */
export function openSocket(address: string, timeoutMs: number, signal: AbortSignal): Promise<Socket> {
  return new Promise((resolve, reject) => {
    signal.throwIfAborted()
    const target = hostAndPortOf(address)
    if (target === undefined) throw new Error(`${address} is not a TCP address`)

    const socket = connect({ ...target, noDelay: true })
    const fail = (error: unknown): void => {
      clearTimeout(timer)
      reject(error)
      socket.destroy()
    }
    const giveUp = (): void => {
      if (socket.connecting) fail(new NoAnswerError(address, timeoutMs))
    }
    // Sockets are looked at first: an answer may have come while this process was busy.
    const timer = setTimeout(() => setImmediate(giveUp), timeoutMs)

    setMaxListeners(0, signal)
    signal.addEventListener('abort', () => fail(signal.reason), { once: true })
    socket.on('error', fail)
    socket.on('connect', () => {
      clearTimeout(timer)
      resolve(socket)
    })
  })
}
