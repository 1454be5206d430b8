/** Takes a port that was in use when this peer started, because other hosts keep dialling it. */

import { createServer } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { multiaddr } from '@multiformats/multiaddr'
import { type Endpoint, endpointOf } from '../discovery/addresses.ts'
import { limits } from '../limits.ts'
import type { Node } from './libp2p-node.ts'

/** Waits until the port of `address` is free, and then makes the node listen there too. Gives up when `signal` is aborted. */
export async function listenWhenFree(node: Node, address: string, signal: AbortSignal): Promise<void> {
  const endpoint = endpointOf(address)
  while (endpoint !== undefined && !signal.aborted) {
    try {
      await sleep(limits.busyPortMs, undefined, { signal, ref: false })
      // libp2p keeps every listener that failed, so try with a plain server first.
      if ((await isFree(endpoint)) && !signal.aborted) return await node.services.listeners.add(multiaddr(address))
    } catch {
      // This peer is closing, or another process took the port first.
    }
  }
}

function isFree(endpoint: Endpoint): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy())
    server.once('error', () => resolve(false))
    server.listen(endpoint, () => server.close(() => resolve(true)))
  })
}
