/** Keeps a connection to each address that a person gave: two halves of a split mesh meet again there. */

import { limits } from '../limits.ts'
import { resolveAddress } from './addresses.ts'
import { isSilence, type Unreached, whyUnreached } from './dial-errors.ts'

/** An address of `--join` at which no peer answers. */
export interface Unjoined {
  readonly address: string
  /** Why the last dial has failed. */
  readonly why: Unreached
}

export interface JoinEvents {
  /** The peer that answers there; rejects if there is none. `onSlow` gets the likely cause while a long dial goes on. */
  dial(address: string, onSlow: (error: Error) => void): Promise<string>
  isConnected(peer: string): boolean
  /** An agent that is here listens at that address. It may have dialled this one. */
  hasAgentAt(address: string): boolean
  /** This peer listens at that address. */
  isOwn(address: string): boolean
  /** An address as it was given, or with an IP in place of its name. */
  onNamed(address: string): void
  /** Called when an address stops answering, and when the cause changes. */
  onFailure(failure: Unjoined): void
}

/** Dials each address of `--join`, and dials it again with growing pauses whenever its peer isn't connected. */
export class Joiner {
  readonly #events: JoinEvents
  readonly #signal: AbortSignal
  readonly #waitMsMax: number
  /** Each ends the pause of one address. */
  readonly #pauses = new Set<() => void>()
  /** By the address as it was given. `resolved` has an IP in place of its name. */
  readonly #failures = new Map<string, { readonly why: Unreached; readonly resolved: readonly string[] }>()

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

  /** Returns the addresses whose last dial has failed, unless the peer there is connected in another way. */
  unjoined(): Unjoined[] {
    return [...this.#failures]
      .filter(([, { resolved }]) => !resolved.some((one) => this.#events.hasAgentAt(one)))
      .map(([address, { why }]) => ({ address, why }))
  }

  /** Keeps a connection to the address until the signal is aborted, or the address turns out to be this peer's own. */
  async keep(address: string): Promise<void> {
    const events = this.#events
    let waitMs: number = limits.joinRetryMs
    let peer: string | undefined

    while (!this.#signal.aborted) {
      if (peer !== undefined && events.isConnected(peer)) {
        waitMs = limits.joinRetryMs
        this.#failures.delete(address)
      } else {
        const resolved = await resolveAddress(address)
        for (const one of [address, ...resolved]) events.onNamed(one)
        // Often all hosts are given the same list. A peer may also begin to listen there later.
        if (resolved.some((one) => events.isOwn(one))) return void this.#failures.delete(address)

        const report = (error: unknown): void => this.#noteFailure(address, resolved, error, peer !== undefined)
        try {
          peer = await events.dial(address, report)
          this.#failures.delete(address)
        } catch (error) {
          report(error)
        }
        waitMs = Math.min(this.#waitMsMax, waitMs * 2)
      }
      await this.#pause(waitMs)
    }
  }

  #noteFailure(address: string, resolved: readonly string[], error: unknown, hasAnswered: boolean): void {
    const { kind, words } = whyUnreached(error)
    const why: Unreached = { kind, words, ...(hasAnswered && { hasAnswered }) }
    const before = this.#failures.get(address)?.why.kind
    // For a host that is down, the system reports both kinds of silence in turn.
    const isNews = before === undefined || (before !== kind && !(isSilence(before) && isSilence(kind)))
    this.#failures.set(address, { why, resolved })
    if (isNews && !this.#signal.aborted) this.#events.onFailure({ address, why })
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
