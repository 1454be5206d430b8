/**
 * While a plan lacks a member (`rejoin`), its leader dials that member's addresses, whoever may listen there now. A restarted
 * process has a new peer ID, and the peer that it was told to join may be gone.
 */

import { setTimeout as sleep } from 'node:timers/promises'
import type { Message } from '../../barrier/mod.ts'
import { limits } from '../limits.ts'
import type { Peers } from '../links/peers.ts'
import { isLoopback, withoutPeer } from './addresses.ts'

/** Dials the last addresses of a plan's lost members, to find the restarted processes that may take their places. */
export class Successors {
  readonly #peers: Pick<Peers, 'list' | 'join' | 'where'>
  /** Names that are being dialled, or were a moment ago. */
  readonly #busy = new Set<string>()

  constructor(peers: Pick<Peers, 'list' | 'join' | 'where'>) {
    this.#peers = peers
  }

  /** Dials the members that a heartbeat calls vacant. `message` is what this peer tells all others; other types are ignored. */
  seek(message: Message): void {
    if (message.type !== 'heartbeat' || message.vacant === undefined) return
    const agents = this.#peers.list().filter(({ role }) => role === 'agent')
    const byName = Map.groupBy(agents, ({ name }) => name)
    for (const name of message.vacant) {
      const known = byName.get(name) ?? []
      const isSought = !this.#busy.has(name) && !known.some(({ connected }) => connected)
      if (isSought) void this.#dial(name, known.at(-1)?.addrs ?? [])
    }
  }

  async #dial(name: string, addrs: readonly string[]): Promise<void> {
    this.#busy.add(name)
    // Loopback addresses of other hosts lead nowhere.
    const outside = addrs.filter((address) => !isLoopback(address))
    for (const address of (outside.length === 0 ? addrs : outside).map(withoutPeer)) {
      if (this.#peers.where.isOwn(address)) continue
      // A failure is the usual answer while the host is down.
      if ((await this.#peers.join(address).catch(() => undefined)) !== undefined) break
    }
    await sleep(limits.lookMs, undefined, { ref: false })
    this.#busy.delete(name)
  }
}
