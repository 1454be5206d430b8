/** Paces all logins of one command, repeats those that a server drops, and never repeats a refused one. */

import { setTimeout as sleep } from 'node:timers/promises'
import { LoginError } from './login-error.ts'
import { type Route, usesAskpass } from './route.ts'

/** By default, sshd drops logins while more than 10 are under way. Other users need some of these. */
const THROUGH_GATEWAY = 8
/** Hosts without a gateway still share this machine, and often a directory server. */
const DIRECT = 64
/** Before each further try. Each pause is up to half longer, so that the tries of many hosts spread. */
const PAUSES_MS = [200, 400, 800, 1600, 3000, 4000]

/** The logins through one gateway, or all direct ones. */
class Queue {
  /** How many may be under way. */
  width: number
  /** It holds for all hosts of the queue. */
  refusal: LoginError | null = null
  #underWay = 0
  readonly #waiting: (() => void)[] = []

  constructor(width: number) {
    this.width = width
  }

  async enter(): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#waiting.push(resolve)
      this.#admit()
    })
  }

  leave(): void {
    this.#underWay -= 1
    this.#admit()
  }

  #admit(): void {
    while (this.#underWay < this.width && this.#waiting.length > 0) {
      this.#underWay += 1
      this.#waiting.shift()?.()
    }
  }
}

export class Logins {
  readonly #queues = new Map<string | null, Queue>()
  /** By target. */
  readonly #refusals = new Map<string, LoginError>()
  readonly #pausesMs: readonly number[]

  constructor(pausesMs: readonly number[] = PAUSES_MS) {
    this.#pausesMs = pausesMs
  }

  /** Calls `logIn` when it is this host's turn. Throws its last LoginError, or an earlier refusal without calling it. */
  async pace<T>(route: Route, logIn: () => Promise<T>): Promise<T> {
    const isShared = route.gateway !== null || usesAskpass()
    // The first login goes alone if all would offer the same key to one server, or the same password.
    const queue = this.#queues.get(route.gateway) ?? new Queue(isShared ? 1 : DIRECT)
    this.#queues.set(route.gateway, queue)

    await queue.enter()
    try {
      return await this.#repeat(route, queue, logIn)
    } finally {
      queue.width = Math.min(queue.width + 1, route.gateway === null ? DIRECT : THROUGH_GATEWAY)
      queue.leave()
    }
  }

  async #repeat<T>(route: Route, queue: Queue, logIn: () => Promise<T>): Promise<T> {
    for (let tries = 0; ; tries++) {
      const refusal = this.#refusals.get(route.target) ?? queue.refusal
      if (refusal !== null) throw new LoginError(route, refusal.said)

      try {
        return await logIn()
      } catch (error) {
        if (!(error instanceof LoginError)) throw error
        if (error.outcome === 'refused') {
          this.#refusals.set(route.target, error)
          if (error.isAtGateway || usesAskpass()) queue.refusal = error
        }

        const pauseMs = this.#pausesMs[tries]
        if (error.outcome !== 'dropped' || pauseMs === undefined) throw error
        if (error.isAtGateway) queue.width = Math.ceil(queue.width / 2)
        await sleep(pauseMs * (1 + Math.random() / 2))
      }
    }
  }
}
