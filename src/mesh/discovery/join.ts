/** Keeps a connection to each address that a person gave: two halves of a split mesh meet again there. */

import { limits } from '../limits.ts'
import { resolveAddress } from './addresses.ts'

export interface JoinEvents {
  /** The peer that answers there; rejects if there is none. `onSlow` gets the likely cause while a long dial goes on. */
  dial(address: string, onSlow: (error: Error) => void): Promise<string>
  isConnected(peer: string): boolean
  /** This peer listens at that address. */
  isOwn(address: string): boolean
  /** An address as it was given, or with an IP in place of its name. */
  onNamed(address: string): void
  /** A peer has answered there, or this one listens there. */
  onReached(address: string): void
  /** Called once each time that an address stops answering. */
  onFailure(address: string, error: unknown): void
}

/** Dials each address of `--join`, and dials it again with growing pauses whenever its peer isn't connected. */
export class Joiner {
  readonly #events: JoinEvents
  readonly #signal: AbortSignal
  readonly #waitMsMax: number
  /** Each ends the pause of one address. */
  readonly #pauses = new Set<() => void>()

  constructor(events: JoinEvents, signal: AbortSignal, waitMsMax: number) {
    this.#events = events
    this.#signal = signal
    this.#waitMsMax = waitMsMax
    signal.addEventListener('abort', () => this.hurry())
  }

  /** Dials the addresses that aren't connected now. */
  hurry(): void {
    for (const end of this.#pauses) end()
  }

  /** Keeps a connection to the address until the signal is aborted, or the address turns out to be this peer's own. */
  async keep(address: string): Promise<void> {
    const events = this.#events
    let waitMs: number = limits.joinRetryMs
    let reported = false
    let peer: string | undefined
    const report = (error: unknown): void => {
      if (!reported && !this.#signal.aborted) events.onFailure(address, error)
      reported = true
    }

    while (!this.#signal.aborted) {
      if (peer !== undefined && events.isConnected(peer)) {
        waitMs = limits.joinRetryMs
        reported = false
      } else {
        const resolved = await resolveAddress(address)
        for (const one of [address, ...resolved]) events.onNamed(one)
        // Often all hosts are given the same list. A peer may also begin to listen there later.
        if (resolved.some((one) => events.isOwn(one))) return events.onReached(address)

        try {
          peer = await events.dial(address, report)
          events.onReached(address)
        } catch (error) {
          report(error)
        }
        waitMs = Math.min(this.#waitMsMax, waitMs * 2)
      }
      await this.#pause(waitMs)
    }
  }

  async #pause(ms: number): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>()
    const timer = setTimeout(resolve, ms).unref()
    this.#pauses.add(resolve)
    await promise
    this.#pauses.delete(resolve)
    clearTimeout(timer)
  }
}
