/** Keeps a connection to each address that a person gave: two halves of a split mesh meet again there. */

import { lookup } from 'node:dns/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import { multiaddr } from '@multiformats/multiaddr'
import { limits } from '../limits.ts'

export interface JoinEvents {
  /** The peer that answers there; rejects if there is none. */
  dial(address: string): Promise<string>
  isConnected(peer: string): boolean
  /** This peer listens at that address. */
  isOwn(address: string): boolean
  /** A peer has answered there, or this one listens there. */
  onReached?(address: string): void
  /** Called once each time that an address stops answering. */
  onFailure(address: string, error: unknown): void
}

export async function keepJoining(
  addresses: readonly string[],
  events: JoinEvents,
  signal: AbortSignal,
  waitMsMax: number = limits.joinRetryMaxMs,
): Promise<void> {
  await Promise.all(addresses.map((address) => keepOne(address, events, signal, waitMsMax)))
}

async function keepOne(address: string, events: JoinEvents, signal: AbortSignal, waitMsMax: number): Promise<void> {
  let wait: number = limits.joinRetryMs
  let reported = false
  let peer: string | undefined
  while (!signal.aborted) {
    if (peer !== undefined && events.isConnected(peer)) {
      wait = limits.joinRetryMs
      reported = false
    } else {
      // Often all hosts are given the same list. A peer may also begin to listen there later.
      if (await isOwn(address, events)) return events.onReached?.(address)
      try {
        peer = await events.dial(address)
        events.onReached?.(address)
      } catch (error) {
        if (!reported && !signal.aborted) events.onFailure(address, error)
        reported = true
      }
      wait = Math.min(waitMsMax, wait * 2)
    }
    await sleep(wait, undefined, { signal, ref: false }).catch(() => undefined)
  }
}

/** Also if it is a name, and the name is that of this host. */
async function isOwn(address: string, events: JoinEvents): Promise<boolean> {
  const [name, port] = multiaddr(address).getComponents()
  if (port?.name !== 'tcp' || name?.value === undefined || !/^dns[46]?$/.test(name.name)) return events.isOwn(address)
  const found = await lookup(name.value, { all: true }).catch(() => [])
  return found.some((one) => events.isOwn(`/ip${one.family}/${one.address}/tcp/${port.value}`))
}
