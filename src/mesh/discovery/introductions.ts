/**
 * Spreads who is in the run. A peer asks each of its neighbours once for the agents that it doesn't know, and then gets their news. It
 * passes on only what was news to it, so an arrival costs each peer a few copies, at any size.
 */

import { limits } from '../limits.ts'
import { type Introduced, type Introduction, SHORT_ID_CHARS } from '../messages/wire.ts'
import type { PeerInfo } from '../types.ts'
import { withoutPeer } from './addresses.ts'

/** A peer, and where it can be dialled. */
export interface Acquaintance {
  readonly peer: string
  readonly addrs: readonly string[]
}

export interface IntroductionActs {
  /** The other agents that are here. Clients hear of agents, and nobody hears of clients. */
  agents(): readonly PeerInfo[]
  introduce(to: string, introduction: Introduction): void
  slowness(): number
}

/** `teller`: the peer that has said so, which needn't hear it back. */
interface News {
  readonly info: PeerInfo
  readonly isLost: boolean
  readonly teller: string | undefined
}

/** Joins the last 8 characters of each peer ID into one string, which is a compact list of peers. */
export function shortIds(peers: readonly string[]): string {
  return peers.map((peer) => peer.slice(-SHORT_ID_CHARS)).join('')
}

/** Tells the peers that listen which agents have come or are lost, in batches. */
export class Introductions {
  readonly #acts: IntroductionActs
  readonly #listeners = new Set<string>()
  /** The newest about each peer, by its ID. */
  readonly #news = new Map<string, News>()
  #timer: NodeJS.Timeout | undefined

  constructor(acts: IntroductionActs) {
    this.#acts = acts
  }

  /** Adds a listener, and sends it the agents that it doesn't know. `known`: the `shortIds` of the peers that it knows. */
  add(listener: string, known: string): void {
    const ids = new Set<string>()
    for (let at = 0; at < known.length; at += SHORT_ID_CHARS) ids.add(known.slice(at, at + SHORT_ID_CHARS))

    this.#listeners.add(listener)
    const isUnknown = ({ peerId }: PeerInfo): boolean => !ids.has(shortIds([peerId])) && !this.#news.has(peerId)
    this.#send(listener, this.#acts.agents().filter(isUnknown), [])
  }

  remove(listener: string): void {
    this.#listeners.delete(listener)
  }

  /** Queues the news that an agent has come, or is lost. The listeners hear it in a moment, together with other news. */
  note(info: PeerInfo, isLost: boolean, teller?: string): void {
    this.#news.set(info.peerId, { info, isLost, teller })
    this.#timer ??= setTimeout(() => this.flush(), limits.introductionMs * this.#acts.slowness())
  }

  /** Sends the news that waits, if any. */
  flush(): void {
    if (this.#timer === undefined) return
    clearTimeout(this.#timer)
    this.#timer = undefined

    const all = [...this.#news.values()]
    this.#news.clear()
    for (const listener of this.#listeners) {
      const news = all.filter(({ teller }) => teller !== listener)
      const come = news.flatMap(({ info, isLost }) => (isLost ? [] : info))
      const lost = news.flatMap(({ info, isLost }) => (isLost ? info.peerId : []))
      this.#send(listener, come, lost)
    }
  }

  close(): void {
    clearTimeout(this.#timer)
  }

  #send(to: string, come: readonly PeerInfo[], lost: string[]): void {
    const peers = come.filter(({ peerId, addrs }) => peerId !== to && addrs.length > 0).map(introduced)
    for (let at = 0; at < peers.length; at += limits.introducedMax) {
      this.#acts.introduce(to, { type: 'introduction', peers: peers.slice(at, at + limits.introducedMax) })
    }
    if (lost.length > 0) this.#acts.introduce(to, { type: 'introduction', peers: [], lost })
  }
}

function introduced({ peerId, addrs, name, incarnation, version, runtime }: PeerInfo): Introduced {
  return { peer: peerId, addrs: addrs.map(withoutPeer), name, incarnation, version, runtime }
}
