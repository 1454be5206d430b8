/**
 * Asks the system's resolver for the addresses of a host name. Node runs only two look-ups at once in a process, so all threads with lanes
 * ask through the engine's thread, where those that ask at the same time share one look-up.
 * It also limits how often a name is looked up: EC2 drops a host's questions beyond 1,024 a second, whichever program asks.
 */

import dns, { type LookupAddress } from 'node:dns'
import { codeOf, messageOf } from '../../shared/io-errors.ts'
import { sleep } from '../system/clock.ts'

/** A new name gets this many look-ups at once, so that a pool of addresses is known before the first load. */
const FIRST_LOOK_UPS = 128
/** After those, the time between two look-ups of a name, ms. */
export const PACE_MS = 250
/** If an answer that has stood for `afterMs` changes, a few look-ups at once confirm that, so that a failover isn't measured as longer. */
const CHANGE = { afterMs: 2000, lookUps: 16 }

/** The addresses that one look-up has found. */
export type Answer = readonly LookupAddress[]

/** Plain data, so that it can be sent to another thread. */
export interface LookUp {
  /** After a failure: the last one that this process got. Null if there never was one. */
  readonly answer: Answer | null
  readonly failure: { readonly code: string; readonly message: string } | null
  readonly ms: number
  /** The first look-ups of this name are used up, so the next one may wait for up to PACE_MS. */
  readonly isPaced: boolean
}

/** Never rejects. */
export type Resolver = (host: string) => Promise<LookUp>

/** Returns a text that is the same for answers with the same addresses. */
export const keyOfAnswer = (answer: Answer): string =>
  answer
    .map(({ address }) => address)
    .sort()
    .join()

/** The look-ups of one name in this process. */
class NameLookUps {
  readonly #host: string
  #underWay: Promise<LookUp> | null = null
  #answer: Answer | null = null
  #changedAt = performance.now()
  #askedAt = 0
  #count = 0
  /** How many look-ups needn't wait. */
  #credit = FIRST_LOOK_UPS

  constructor(host: string) {
    this.#host = host
  }

  next(): Promise<LookUp> {
    this.#underWay ??= this.#ask().finally(() => {
      this.#underWay = null
    })
    return this.#underWay
  }

  async #ask(): Promise<LookUp> {
    // Timers count whole milliseconds, and may fire one early.
    if (this.#credit > 0) this.#credit--
    else await sleep(Math.ceil(this.#askedAt + PACE_MS - performance.now()) + 1)

    this.#askedAt = performance.now()
    let failure: LookUp['failure'] = null
    try {
      this.#take(await askSystem(this.#host))
    } catch (error) {
      failure = { code: codeOf(error), message: messageOf(error) }
    }

    const isPaced = ++this.#count >= FIRST_LOOK_UPS
    return { answer: this.#answer, failure, ms: performance.now() - this.#askedAt, isPaced }
  }

  #take(answer: Answer): void {
    if (keyOfAnswer(answer) !== keyOfAnswer(this.#answer ?? [])) {
      if (this.#askedAt - this.#changedAt >= CHANGE.afterMs) this.#credit = Math.max(this.#credit, CHANGE.lookUps)
      this.#changedAt = this.#askedAt
    }
    this.#answer = answer
  }
}

const names = new Map<string, NameLookUps>()

/** Looks a name up as a socket would, with /etc/hosts and search domains. */
export const lookUp: Resolver = (host) => names.getOrInsertComputed(host, () => new NameLookUps(host)).next()

function askSystem(host: string): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const options = { all: true, hints: dns.ADDRCONFIG } as const
    dns.lookup(host, options, (error, all) => (error === null ? resolve(all) : reject(error)))
  })
}
