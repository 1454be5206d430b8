/** Remembers which addresses of other peers answered: those are dialled first, and people can see which ones fail. */

import { limits } from '../limits.ts'
import { withoutPeer } from './addresses.ts'

export interface FailedAddress {
  readonly address: string
  /** For people: "connection refused", "no answer". */
  readonly reason: string
}

interface Experience {
  hasWorked: boolean
  /** Why the last attempt failed; undefined if it worked, or if nobody tried. */
  failure: string | undefined
}

export class AddressBook {
  /** By address without the peer ID, the oldest first. */
  readonly #experiences = new Map<string, Experience>()

  /** Connections that this peer has opened, and whose handshake hasn't ended. */
  handshakes = 0

  worked(address: string): void {
    this.#note(address, { hasWorked: true, failure: undefined })
  }

  failed(address: string, reason: string): void {
    this.#note(address, { hasWorked: this.#of(address)?.hasWorked ?? false, failure: reason })
  }

  /** Its host has just connected to us from this address, so it's a better guess than the others. */
  isLikely(address: string): void {
    if (this.#of(address) === undefined) this.#note(address, { hasWorked: false, failure: undefined })
  }

  /** Order for dialling: worked before, likely to work, untried, failed. */
  compare(a: string, b: string): -1 | 0 | 1 {
    const [first, second] = [this.#rank(a), this.#rank(b)]
    if (first === second) return 0
    return first < second ? -1 : 1
  }

  failures(addresses: readonly string[]): FailedAddress[] {
    return addresses.flatMap((address) => {
      const reason = this.#of(address)?.failure
      return reason === undefined ? [] : [{ address, reason }]
    })
  }

  #rank(address: string): number {
    const experience = this.#of(address)
    if (experience === undefined) return 3
    const { hasWorked, failure } = experience
    if (hasWorked) return failure === undefined ? 0 : 1
    return failure === undefined ? 2 : 4
  }

  #of(address: string): Experience | undefined {
    return this.#experiences.get(withoutPeer(address))
  }

  #note(address: string, experience: Experience): void {
    const key = withoutPeer(address)
    this.#experiences.delete(key)
    this.#experiences.set(key, experience)
    for (const oldest of this.#experiences.keys()) {
      if (this.#experiences.size <= limits.addressesKnownMax) return
      this.#experiences.delete(oldest)
    }
  }
}
