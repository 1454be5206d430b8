/**
 * Dials the former addresses of lost agents, whoever may listen there now. A restarted process has a new peer ID, and the peer that it was
 * told to join may be gone.
 *
 * For a day, all agents share the search: together they try a lost agent about four times in each round, however many they are. Another
 * program or run may have its port by then. So a try is only a greeting of 32 bytes, and a handshake follows if this run answers it.
 */

import { setTimeout as sleep } from 'node:timers/promises'
import type { Message } from '../../barrier/mod.ts'
import { steadyNow } from '../../shared/system/clock.ts'
import { limits } from '../limits.ts'
import type { Listener } from '../transport/echo.ts'
import type { PeerInfo } from '../types.ts'
import { isLoopback, withoutPeer } from './addresses.ts'

export interface SuccessorActs {
  /** The peers that are here, and those that were. */
  peers(): readonly PeerInfo[]
  /** The number of agents that are here, including this one. */
  agents(): number
  isOwn(address: string): boolean
  /** Finds out who listens at the address. Never rejects. */
  ask(address: string): Promise<Listener>
  /** Connects to whichever peer listens there. Rejects if none does. */
  join(address: string): Promise<unknown>
}

/** The search for one lost agent. Times are in ms, on this process's clock. */
interface Search {
  readonly name: string
  readonly addrs: readonly string[]
  readonly lostAt: number
  roundAt: number
  waitMs: number
}

/** Looks for the restarted processes of lost agents: patiently for a day, and at once while a plan has a place for them. */
export class Successors {
  readonly #acts: SuccessorActs
  /** By the peer ID of the lost agent, the oldest first. */
  readonly #searches = new Map<string, Search>()
  /** Vacant names that are being dialled, or were a moment ago. */
  readonly #busy = new Set<string>()

  constructor(acts: SuccessorActs) {
    this.#acts = acts
  }

  /** Begins the search at the addresses of an agent that has gone. */
  onLost({ peerId, name }: PeerInfo, addrs: readonly string[]): void {
    if (addrs.length === 0) return
    const at = steadyNow()
    this.#searches.set(peerId, { name, addrs: addrs.map(withoutPeer), lostAt: at, roundAt: at, waitMs: limits.lookMs })
    const [oldest = ''] = this.#searches.keys()
    if (this.#searches.size > limits.peersMax) this.#searches.delete(oldest)
  }

  /** Ends the search for an agent that is back, or whose name and address a new process has taken. */
  onArrived({ peerId, name, addrs }: PeerInfo): void {
    this.#searches.delete(peerId)
    for (const [lost, search] of this.#searches) {
      const isReplaced = search.name === name && addrs.some((address) => search.addrs.includes(withoutPeer(address)))
      if (isReplaced) this.#searches.delete(lost)
    }
  }

  /** Tries a few of the lost agents whose wait is over. Call it regularly. */
  look(): void {
    const at = steadyNow()
    for (const [lost, { lostAt }] of this.#searches)
      if (at - lostAt > limits.successorSearchMs) this.#searches.delete(lost)

    // A recent loss has short waits, and so comes before a backlog of old ones.
    const urgency = ({ roundAt, waitMs }: Search): number => (at - roundAt) / waitMs
    const due = [...this.#searches.values()].filter((search) => urgency(search) >= 1)
    const share = limits.successorSeekers / this.#acts.agents()
    let tries = 0

    for (const search of due.sort((a, b) => urgency(b) - urgency(a))) {
      if (tries >= limits.successorTriesPerLook) return
      const { waitMs } = search
      search.roundAt = at
      search.waitMs = Math.max(waitMs, Math.min(2 * waitMs, limits.successorWaitMaxMs))
      if (Math.random() >= share) continue

      tries += 1
      void this.#try(search, waitMs)
    }
  }

  /** `waitedMs`: the wait before this round. */
  async #try(search: Search, waitedMs: number): Promise<void> {
    // Hosts share the addresses of container bridges, and an agent with another name may have moved in.
    const here = this.#acts.peers().filter(({ connected }) => connected)
    const taken = new Set(here.flatMap(({ addrs }) => addrs.map(withoutPeer)))
    const addrs = search.addrs.filter((address) => !taken.has(address))

    const listeners = await Promise.all(addrs.map((address) => this.#acts.ask(address)))
    const isPortFree = listeners.every((listener) => listener === 'nobody')
    search.waitMs = Math.min(2 * waitedMs, isPortFree ? limits.successorWaitMaxMs : limits.strangerWaitMaxMs)
    await this.#joinAny(addrs.filter((_, at) => listeners[at] === 'this_run'))
  }

  /**
   * Dials the members that a heartbeat calls vacant (`rejoin`). The handshake also shows if a process there can't come back, for example
   * with another version. `message` is what this peer tells all others; other types are ignored.
   */
  seek(message: Message): void {
    if (message.type !== 'heartbeat' || message.vacant === undefined) return
    const agents = this.#acts.peers().filter(({ role }) => role === 'agent')
    const byName = Map.groupBy(agents, ({ name }) => name)
    for (const name of message.vacant) {
      const known = byName.get(name) ?? []
      const isSought = !this.#busy.has(name) && !known.some(({ connected }) => connected)
      if (isSought) void this.#dialVacant(name, known.at(-1)?.addrs ?? [])
    }
  }

  async #dialVacant(name: string, addrs: readonly string[]): Promise<void> {
    this.#busy.add(name)
    // Loopback addresses of other hosts lead nowhere.
    const outside = addrs.filter((address) => !isLoopback(address))
    await this.#joinAny((outside.length === 0 ? addrs : outside).map(withoutPeer))
    await sleep(limits.lookMs, undefined, { ref: false })
    this.#busy.delete(name)
  }

  async #joinAny(addrs: readonly string[]): Promise<void> {
    for (const address of addrs) {
      if (this.#acts.isOwn(address)) continue
      // A failure is the usual answer while the host is down.
      if ((await this.#acts.join(address).catch(() => undefined)) !== undefined) return
    }
  }
}
