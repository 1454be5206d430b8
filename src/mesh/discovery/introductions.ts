/**
 * Introduces peers to each other: two that join at the same time are missing from each other's hello. Each peer hears of each
 * other one once. Peers on one host find each other without this.
 */

import { limits } from '../limits.ts'

/** A peer, and where it can be dialled. */
export interface Acquaintance {
  readonly peer: string
  readonly addrs: readonly string[]
}

export interface Linked extends Acquaintance {
  readonly isAgent: boolean
  /** It is listed in this host's rendezvous folder, where others of this host see it too. */
  readonly isNear: boolean
}

export interface IntroductionActs {
  /** All linked peers. Clients hear of agents, and nobody hears of clients. */
  linked(): Iterable<Linked>
  introduce(to: string, peers: readonly Acquaintance[]): void
}

export class Introductions {
  readonly #acts: IntroductionActs
  /** For each peer, the others that it knows. */
  readonly #known = new Map<string, Set<string>>()
  #timer: NodeJS.Timeout | undefined

  constructor(acts: IntroductionActs) {
    this.#acts = acts
  }

  /** Notes that `peer` knows these others. */
  note(peer: string, others: readonly Acquaintance[]): void {
    const known = this.#known.get(peer) ?? new Set<string>()
    this.#known.set(peer, known)
    // Beyond the limit we forget what the peer knows, so it may be introduced to some peers twice.
    for (const { peer: other } of others) if (known.size < limits.peersMax) known.add(other)
  }

  /** The peer has gone. If it comes back, it is introduced again. */
  forget(peer: string): void {
    this.#known.delete(peer)
  }

  /** A peer joined: introduce it in a moment, together with others that join now. */
  soon(): void {
    this.#timer ??= setTimeout(() => this.flush(), limits.introductionMs)
  }

  /** Sends the introductions that wait, if any. */
  flush(): void {
    if (this.#timer === undefined) return
    clearTimeout(this.#timer)
    this.#timer = undefined
    this.#introduce()
  }

  close(): void {
    clearTimeout(this.#timer)
  }

  #introduce(): void {
    const linked = [...this.#acts.linked()]
    const agents = linked.filter(({ isAgent, addrs }) => isAgent && addrs.length > 0)
    for (const { peer, isNear } of linked) {
      const known = this.#known.get(peer)
      const isNews = (other: Linked): boolean =>
        other.peer !== peer && !(isNear && other.isNear) && known?.has(other.peer) !== true
      const news = agents.filter(isNews)
      if (news.length === 0) continue
      const peers = news.slice(0, limits.peersInHelloMax).map(({ peer: other, addrs }) => ({ peer: other, addrs }))
      this.note(peer, peers)
      this.#acts.introduce(peer, peers)
    }
  }
}
