/** Spreads connections over the source addresses of several network interfaces. */

import net from 'node:net'

/** Plain data, which all threads of a stage share. */
export interface Sources {
  /** One for each interface, all of one IP version. */
  readonly addresses: readonly string[]
  /** In shared memory: the requests that each has in flight. */
  readonly busy: Int32Array
}

/** Gives each request to the interface with the fewest in flight. In strict turns, requests would pile up at one while another is idle. */
export class SourceChooser {
  readonly addresses: readonly string[]
  readonly family: number
  readonly #busy: Int32Array
  #last: number

  constructor({ addresses, busy }: Sources) {
    this.addresses = addresses
    this.family = net.isIP(addresses[0] ?? '')
    this.#busy = busy
    this.#last = Math.floor(Math.random() * addresses.length)
  }

  /** Returns the position of the next request's interface. Equally busy ones take turns. */
  choose(): number {
    const busy = this.#busy
    let best = (this.#last + 1) % busy.length
    for (let step = 2; step <= busy.length; step++) {
      const at = (this.#last + step) % busy.length
      if ((busy[at] as number) < (busy[best] as number)) best = at
    }
    this.#last = best
    return best
  }

  /** Counts a request that begins (1) or ends (-1). */
  count(position: number, change: 1 | -1): void {
    Atomics.add(this.#busy, position, change)
  }
}

/**
 * Calls `giveUp` once if the socket fails to connect, or hasn't connected after `ms`. A socket with a source address only tries the first
 * address of a name, so its owner has to go on to the next.
 */
export function watchAttempt(socket: net.Socket, ms: number, giveUp: () => void): void {
  const end = (): void => {
    clearTimeout(timer)
    socket.off('error', fail)
  }
  const fail = (): void => {
    end()
    giveUp()
  }
  const timer = setTimeout(fail, ms).unref()
  socket.once('connect', end).once('close', end).on('error', fail)
}
