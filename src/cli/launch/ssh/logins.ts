/** Paces all logins of one command, repeats those that a server drops, and keeps a refused one from locking the account. */

import { setTimeout as sleep } from 'node:timers/promises'
import { LoginError } from './login-error.ts'
import { type Route, usesAskpass } from './route.ts'

/** By default, sshd drops logins while more than 10 are under way. Other users need some of these. */
const THROUGH_GATEWAY = 8
/** Hosts without a gateway still share this machine, and often a directory server. */
const DIRECT = 64
/** After a drop, four logins must end before one more may be under way. */
const WIDER_BY = 1 / 4
/** Before each further try. Each pause is up to half longer, so that the tries of many hosts spread. */
const PAUSES_MS = [200, 400, 800, 1600, 3000, 4000]
/**
 * Before the second try of a refused login, and before each further one. A server that is still starting may lack its homes or its
 * directory service. The usual rules of fail2ban, sshguard and faillock all allow two failures in 15 minutes.
 */
const RETRY_MS = { first: 30_000, later: 15 * 60_000 }

/** A login was refused, and no other may be tried until `retryAt`, by `performance.now()`. */
interface Refusal {
  readonly error: LoginError
  retryAt: number
}

export interface LoginOptions {
  /** Before each further try of a dropped login. */
  readonly pausesMs?: readonly number[]
  /** A refused login may be tried again, rarely. One with a password never is, because any wrong password may count towards a lock. */
  readonly retriesRefusals?: boolean
}

/** The logins through one gateway, or all direct ones. */
class Queue {
  /** It holds for all hosts of the queue. */
  refusal: Refusal | null = null
  /** The last time that the gateway couldn't be reached. */
  outage: LoginError | null = null
  readonly #widthMax: number
  /** How many may be under way. */
  #width: number
  #hasDropped = false
  #underWay = 0
  readonly #waiting: (() => void)[] = []

  constructor(gateway: string | null) {
    this.#widthMax = gateway === null ? DIRECT : THROUGH_GATEWAY
    // The first login goes alone if all would offer the same key to one server, or the same password.
    this.#width = gateway !== null || usesAskpass() ? 1 : this.#widthMax
  }

  slowDown(): void {
    this.#hasDropped = true
    this.#width = Math.max(1, this.#width / 2)
  }

  async enter(): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#waiting.push(resolve)
      this.#admit()
    })
  }

  leave(): void {
    this.#underWay -= 1
    this.#width = this.#hasDropped ? Math.min(this.#widthMax, this.#width + WIDER_BY) : this.#widthMax
    this.#admit()
  }

  #admit(): void {
    while (this.#underWay < Math.floor(this.#width) && this.#waiting.length > 0) {
      this.#underWay += 1
      this.#waiting.shift()?.()
    }
  }
}

/**
 * Limits how many SSH logins are under way at once, directly and through each jump host. It retries logins that a server drops. By default,
 * it never tries a refused one again.
 */
export class Logins {
  readonly #queues = new Map<string | null, Queue>()
  /** By target. */
  readonly #refusals = new Map<string, Refusal>()
  readonly #pausesMs: readonly number[]
  readonly #retriesRefusals: boolean

  constructor({ pausesMs = PAUSES_MS, retriesRefusals = false }: LoginOptions = {}) {
    this.#pausesMs = pausesMs
    this.#retriesRefusals = retriesRefusals
  }

  /** Calls `logIn` when it is this host's turn. Throws its last LoginError, or an earlier refusal without calling it. */
  async pace<T>(route: Route, logIn: () => Promise<T>): Promise<T> {
    const queue = this.#queues.getOrInsertComputed(route.gateway, () => new Queue(route.gateway))

    const earlierOutage = queue.outage
    await queue.enter()
    try {
      // Otherwise all hosts in the queue would wait for the same time-out, a few at a time.
      if (queue.outage !== null && queue.outage !== earlierOutage) throw new LoginError(route, queue.outage.said)
      return await this.#repeat(route, queue, logIn)
    } finally {
      queue.leave()
    }
  }

  async #repeat<T>(route: Route, queue: Queue, logIn: () => Promise<T>): Promise<T> {
    for (let tries = 0; ; tries++) {
      const earlier = [this.#refusals.get(route.target), queue.refusal].filter((one) => one != null)
      const standing = earlier.find(({ retryAt }) => performance.now() < retryAt)
      if (standing !== undefined) throw new LoginError(route, standing.error.said)
      // This login is the one try, also for all other hosts behind its gateway.
      for (const refusal of earlier) refusal.retryAt = performance.now() + RETRY_MS.later

      try {
        const connection = await logIn()
        this.#refusals.delete(route.target)
        if (earlier.some((one) => one === queue.refusal)) queue.refusal = null
        return connection
      } catch (error) {
        if (!(error instanceof LoginError)) throw error
        if (error.outcome === 'refused') this.#refuse(route, queue, error, earlier.length > 0)
        // Nobody has refused this try, so it doesn't count.
        else for (const refusal of earlier) refusal.retryAt = 0
        if (error.isGatewayDown) queue.outage = error

        const pauseMs = this.#pausesMs[tries]
        if (error.outcome !== 'dropped' || pauseMs === undefined) throw error
        if (error.isAtGateway) queue.slowDown()
        await sleep(pauseMs * (1 + Math.random() / 2))
      }
    }
  }

  #refuse(route: Route, queue: Queue, error: LoginError, isRetry: boolean): void {
    const waitMs = isRetry ? RETRY_MS.later : RETRY_MS.first
    const mayRetry = this.#retriesRefusals && !usesAskpass()
    const refusal = { error, retryAt: mayRetry ? performance.now() + waitMs : Number.POSITIVE_INFINITY }
    this.#refusals.set(route.target, refusal)
    if (error.isAtGateway || (error.wantsPassword && usesAskpass())) queue.refusal = refusal
    // The gateway has let this try through.
    else if (isRetry && mayRetry) queue.refusal = null
  }
}
