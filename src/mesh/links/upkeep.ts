/**
 * Checks silent links and looks for lost peers, so that a split mesh becomes one again. TCP alone takes up to 15 minutes to
 * notice a cut, and minutes to notice that it has healed.
 */

import { limits } from '../limits.ts'

/**
 * Tracks for one peer how long its link has been silent or unused, and when to dial it again if it is lost. Time counts in looks, ticks of
 * one timer, so a pause of this process doesn't count.
 */
export class Tending {
  /** Whether anything was received, or sent, since the last look. */
  heard = false
  sent = false
  /** Looks in a row in which nothing was received, and in which nothing was sent. */
  silentLooks = 0
  quietLooks = 0
  /** Looks since this peer last had a message for it, other than about the mesh itself. */
  unusedLooks = 0
  busy = false
  /** When to dial the lost peer again, in looks; undefined if nobody looks for it. */
  search: { left: number; wait: number; looks: number } | undefined

  /** Starts the search for this lost peer, unless it has begun. */
  seek(): void {
    this.search ??= { left: 1, wait: 1, looks: 0 }
  }
}

export interface Tended {
  readonly peer: string
  readonly up: boolean
  readonly addrs: readonly string[]
  readonly tending: Tending
}

export interface UpkeepActs<T extends Tended> {
  peers(): Iterable<T>
  /** Of two peers that have lost each other, this one dials first, so that they don't both connect. */
  goesFirst(peer: T): boolean
  /** Its silence shows nothing, and it expects no sign of life. */
  maySleep?(peer: T): boolean
  sayAlive(peer: T): void
  /** Moves the link to a new connection, unless the peer answers now. */
  renew(peer: T): void
  /** Tries to connect. `gone`: the process has ended; `silent`: unknown. */
  reach(peer: T): Promise<'there' | 'gone' | 'silent'>
  /** Closes all connections to it. */
  hangUp(peer: T, why: string): void
}

/** Checks all links on a timer: sends signs of life, renews or closes silent links, and dials lost peers less and less often. */
export class Upkeep<T extends Tended> {
  readonly #acts: UpkeepActs<T>
  #timer: NodeJS.Timeout | undefined

  constructor(acts: UpkeepActs<T>) {
    this.#acts = acts
  }

  /** Starts the regular looks. `also` is called at each look. `slowness` stretches the time between two. */
  start(also: () => void, slowness: () => number = () => 1): void {
    this.#timer = setTimeout(() => {
      this.start(also, slowness)
      this.look()
      also()
    }, limits.lookMs * slowness())
    this.#timer.unref()
  }

  stop(): void {
    clearTimeout(this.#timer)
  }

  look(): void {
    for (const peer of this.#acts.peers()) {
      if (peer.up) this.#lookAt(peer)
      else if (peer.tending.search !== undefined) this.#lookFor(peer, peer.tending.search)
    }
  }

  #lookAt(peer: T): void {
    const { tending } = peer
    tending.search = undefined
    tending.unusedLooks += 1
    if (this.#acts.maySleep?.(peer)) return

    tending.silentLooks = tending.heard ? 0 : tending.silentLooks + 1
    tending.quietLooks = tending.sent ? 0 : tending.quietLooks + 1
    tending.heard = false
    tending.sent = false
    if (tending.quietLooks >= limits.quietLooks) this.#acts.sayAlive(peer)
    const looksMax = limits.silentLooks + (this.#acts.goesFirst(peer) ? 0 : 2)
    if (tending.silentLooks < looksMax || peer.addrs.length === 0) return

    if (tending.silentLooks < limits.forgottenLooks) this.#acts.renew(peer)
    else this.#acts.hangUp(peer, 'its link was dead')
  }

  #lookFor(peer: T, search: { left: number; wait: number; looks: number }): void {
    search.looks += 1
    search.left -= 1
    if (search.looks > limits.searchLooksMax || peer.addrs.length === 0) peer.tending.search = undefined
    else if (search.left <= 0 && !peer.tending.busy) {
      search.wait = Math.min(search.wait * 2, limits.searchLooksApart)
      search.left = search.wait
      void this.#seek(peer)
    }
  }

  async #seek(peer: T): Promise<void> {
    const { tending } = peer
    tending.busy = true
    const found = await this.#acts.reach(peer)
    tending.busy = false
    // If anything listens at its address now, it's another process, which will say hello itself.
    if (found === 'gone') tending.search = undefined
  }
}
