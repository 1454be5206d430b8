/**
 * Who gets the progress of this agent. By gossip, each of N agents would check N signatures per second. So it is sent
 * directly: to all agents in a small run, and in a large run to the peers that say that they show it.
 */

import { steadyNow } from '../../shared/system/clock.ts'
import { limits } from '../limits.ts'

export interface SubscriberActions {
  /** The other agents that are here. */
  agents(): ReadonlySet<string>
  isLinked(peer: string): boolean
  /** This peer needs the progress of the others. */
  isWatching(): boolean
  announce(): void
  /** See `Mesh.crowdedMs`. */
  crowdedMs(): number
  /** All agents check and pass on each announcement, so these slow down as the heartbeats do. */
  slowness(): number
}

/** Tracks which peers want this agent's progress, and tells the others regularly if this peer wants theirs. */
export class Subscribers {
  readonly #acts: SubscriberActions
  /** When each watcher last announced itself. */
  readonly #watchers = new Map<string, number>()
  #timer: NodeJS.Timeout | undefined
  #dueAt = Number.POSITIVE_INFINITY
  #closed = false

  constructor(acts: SubscriberActions) {
    this.#acts = acts
  }

  /** The peers that get progress directly. Null: use gossip, because a link is missing or many peers watch. */
  receivers(): string[] | null {
    const agents = [...this.#acts.agents()]
    if (agents.length < limits.progressToAllAgentsMax)
      return agents.every((peer) => this.#acts.isLinked(peer)) ? agents : null
    const watchers = this.#heardWithin(this.#acts.slowness() * limits.watchingForgottenMs)
    return watchers.length > limits.watchersMax ? null : watchers
  }

  add(peer: string): void {
    this.#watchers.set(peer, steadyNow())
  }

  remove(peer: string): void {
    this.#watchers.delete(peer)
  }

  /**
   * Schedules the announcement that this peer watches progress, if it does: it may have just begun, or others may not know yet. Short
   * requests of clients are over before it says so. `isForPlan`: announce at once.
   */
  announceSoon(isForPlan = false): void {
    const ms = isForPlan ? 0 : this.#stretched(limits.watchingFirstMs)
    if (this.#dueAt > steadyNow() + ms) this.#announceAfter(ms)
  }

  close(): void {
    this.#closed = true
    clearTimeout(this.#timer)
  }

  #announceAfter(ms: number): void {
    clearTimeout(this.#timer)
    this.#dueAt = Number.POSITIVE_INFINITY
    if (this.#closed || !this.#acts.isWatching()) return
    this.#dueAt = steadyNow() + ms
    this.#timer = setTimeout(() => {
      const againMs = this.#acts.slowness() * this.#stretched(limits.watchingAgainMs)
      // Others may see more agents than this peer does. If enough others watch, all progress comes by gossip anyway.
      const isLarge = this.#acts.agents().size >= limits.progressToAllAgentsMax * 0.75
      const isGossiped = this.#heardWithin(2 * againMs).length > limits.watchersMax
      if (isLarge && !isGossiped && this.#acts.isWatching()) this.#acts.announce()
      this.#announceAfter(againMs)
    }, ms)
  }

  /** On a crowded host requests take longer, and gossip costs more. The others must still hear it before they forget it. */
  #stretched(ms: number): number {
    return Math.max(ms, Math.min(this.#acts.crowdedMs(), limits.watchingForgottenMs) / 2)
  }

  #heardWithin(ms: number): string[] {
    const since = steadyNow() - ms
    return [...this.#watchers].flatMap(([peer, at]) => (at > since ? peer : []))
  }
}
