/** The addresses of one name. Requests take turns among them, and skip those that take no connections until a probe gets through. */

import type { LookupAddress } from 'node:dns'
import net from 'node:net'

/** A probe may lose its first packet, which TCP repeats after 1 s. The next probe begins at least `rest` after it, ms. */
const PROBE_MS = { most: 1500, rest: 250 }

/** An address that a socket has given up. A busy client does that to healthy ones too, so only a failed probe makes it dead. */
interface Skipped {
  isDead: boolean
  /** Turns that it has missed, and that aren't reported yet. */
  missed: number
  probe: net.Socket | null
  probeAt: number
}

/**
 * Spreads requests round-robin over the IP addresses of one host name. It skips an address that takes no connections until a probe gets
 * through.
 */
export class Addresses {
  /** How long a socket tries one address before the next, ms. Undefined: the runtime's default. */
  attemptMs: number | undefined
  readonly #port: number
  readonly #onMissed: (address: string) => void
  readonly #localAddress: string | undefined
  /** Each keeps its position while the name has it, because unused connections are kept by position. */
  readonly #known: string[] = []
  readonly #skipped = new Map<string, Skipped>()
  /** Sockets gave them up. While no known address has worked, this host may only lack a route for their IP version. */
  readonly #givenUp = new Set<string>()
  #hasRoute = false
  /** Counts the requests: each goes to the address `ticket % count`. Agents and threads start at different addresses. */
  #ticket = Math.floor(Math.random() * 2 ** 16)

  /** `onMissed`: it was the turn of this address, but the request had to go elsewhere. `localAddress`: the source of probes. */
  constructor(port: number, onMissed: (address: string) => void, localAddress?: string) {
    this.#localAddress = localAddress
    this.#port = port
    this.#onMissed = onMissed
  }

  get count(): number {
    return this.#known.length
  }

  /** The ticket of the next request. Skipped addresses lose theirs. */
  nextTicket(): number {
    // If all are skipped, the request has to try them anyway.
    while (this.#skipped.size > 0 && this.#skipped.size < this.count) {
      const address = this.#known[this.#ticket % this.count] as string
      const skipped = this.#skipped.get(address)
      if (skipped === undefined) break

      this.#ticket++
      if (skipped.isDead) this.#onMissed(address)
      else skipped.missed++
      if (skipped.probe === null && performance.now() >= skipped.probeAt) this.#probe(address, skipped)
    }
    return this.#ticket++
  }

  /** Takes the answer of a name server, and sorts it for a socket: the address of this ticket is first, and skipped ones are last. */
  ordered(answer: readonly LookupAddress[], ticket: number): LookupAddress[] {
    // Addresses of the other IP version are usually the same servers. Name servers shuffle their answers.
    const usable = answer.filter(({ family }) => family === answer[0]?.family)
    this.#learn(usable.map(({ address }) => address).sort())

    const rankOf = ({ address }: LookupAddress): number => {
      const position = this.#known.indexOf(address)
      if (position < 0) return this.count + 1
      return this.#skipped.has(address) ? this.count : (position + this.count - (ticket % this.count)) % this.count
    }
    return answer.toSorted((a, b) => rankOf(a) - rankOf(b))
  }

  /** A socket has tried addresses in this order, and reached `remote`. Returns the ticket that its connection serves from now on. */
  connected(order: readonly LookupAddress[], remote: string, ticket: number): number {
    const position = this.#known.indexOf(remote)
    const wanted = order[0]?.address ?? remote
    if (wanted !== remote && this.#known.includes(wanted)) this.#givenUp.add(wanted)
    this.#trust(remote)

    this.#hasRoute ||= position >= 0
    if (this.#hasRoute) {
      for (const address of this.#givenUp) this.#skip(address)
      this.#givenUp.clear()
    }
    return position >= 0 && this.#skipped.has(this.#known[ticket % this.count] as string) ? position : ticket
  }

  /** Ends the probes. */
  close(): void {
    for (const address of this.#skipped.keys()) this.#trust(address)
  }

  /** Names of clouds have ever new addresses, which take the positions of those that are gone. */
  #learn(current: readonly string[]): void {
    for (const address of current.filter((one) => !this.#known.includes(one))) {
      const gone = this.#known.find((one) => !current.includes(one))
      if (gone === undefined) {
        this.#known.push(address)
      } else {
        this.#trust(gone)
        this.#known[this.#known.indexOf(gone)] = address
      }
    }
  }

  #skip(address: string): void {
    this.#onMissed(address)
    if (this.#skipped.has(address)) return

    const skipped: Skipped = { isDead: false, missed: 0, probe: null, probeAt: 0 }
    this.#skipped.set(address, skipped)
    this.#probe(address, skipped)
  }

  #trust(address: string): void {
    this.#skipped.get(address)?.probe?.destroy()
    this.#skipped.delete(address)
    this.#givenUp.delete(address)
  }

  /** It has a socket of its own, so that no request waits for a silent address. */
  #probe(address: string, skipped: Skipped): void {
    const begunAt = performance.now()
    const probe = net
      .connect({ host: address, port: this.#port, localAddress: this.#localAddress, timeout: PROBE_MS.most })
      .unref()
    skipped.probe = probe

    const onConnect = (): void => {
      // Otherwise sockets would give up a distant address again and again.
      const neededMs = Math.ceil(2 * Math.min(PROBE_MS.most, performance.now() - begunAt))
      this.attemptMs = Math.max(this.attemptMs ?? net.getDefaultAutoSelectFamilyAttemptTimeout(), neededMs)
      this.#trust(address)
    }
    const onFailure = (): void => {
      probe.destroy()
      skipped.probe = null
      skipped.probeAt = performance.now() + PROBE_MS.rest
      skipped.isDead = true
      for (; skipped.missed > 0; skipped.missed--) this.#onMissed(address)
    }
    probe.on('connect', onConnect).on('error', onFailure).on('timeout', onFailure)
  }
}
