/** Sends this agent's progress. Above 256 agents it slows down as the heartbeats do, so a watcher gets at most 256 in a second. */

import { barrierLimits } from '../../barrier/mod.ts'

export interface ProgressActs {
  /** Null: all, by gossip. */
  receivers(): readonly string[] | null
  send(peer: string, data: unknown): void
  gossip(data: unknown): void
  slowness(): number
}

/** Publishes this agent's progress, directly or by gossip. In a very large run it pauses between reports, and sends only the newest. */
export class Progress {
  readonly #acts: ProgressActs
  /** The newest progress, while it waits. It replaces all earlier ones. */
  #waiting: { readonly data: unknown } | undefined
  #timer: NodeJS.Timeout | undefined

  constructor(acts: ProgressActs) {
    this.#acts = acts
  }

  publish(data: unknown): void {
    this.#waiting = { data }
    if (this.#timer === undefined) this.#send(Math.random())
  }

  close(): void {
    clearTimeout(this.#timer)
  }

  /** `share`: of the pause until the next one. The first pause is random, because all agents begin a stage at the same moment. */
  #send(share: number): void {
    const waiting = this.#waiting
    this.#waiting = undefined
    this.#timer = undefined
    if (waiting === undefined) return

    const receivers = this.#acts.receivers()
    if (receivers === null) this.#acts.gossip(waiting.data)
    else for (const peer of receivers) this.#acts.send(peer, waiting.data)

    const slowness = this.#acts.slowness()
    if (slowness > 1)
      this.#timer = setTimeout(() => this.#send(1), share * slowness * barrierLimits.idleHeartbeatMs).unref()
  }
}
