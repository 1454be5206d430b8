/**
 * For work that has to get done, such as a prepare, a cleanup or a listing: a request that is told "busy" waits and is sent again, as
 * long as any other one succeeds. Workloads have none of this, because they measure what the storage refuses.
 */

import { codeOf, IoError, messageOf } from '../../../shared/io-errors.ts'
import { sleep } from '../../system/clock.ts'

/** The longestMs pause after the first refusal, ms. It doubles with each refusal; the actual pause is between its half and all of it. */
const FIRST_PAUSE_MS = 200
/** A request is tried at least this often before the limit, unless the server asks for longer pauses. */
const TRIES_MIN = 10
/** A waiting request notices a stop within this time, ms. */
const LOOK_MS = 100

/** Positions in `counters`. */
const SUCCESSES = 0
const UNDER_WAY = 1

/** The error for an answer that asks the client to slow down. */
export class Busy extends IoError {
  /** What the header `Retry-After` asks for, ms. */
  pauseMs = 0
}

export interface PersistenceOptions {
  /** How long requests may fail while none succeeds, ms. */
  readonly limitMs: number
  /** Two counters that the threads of a stage share: successful requests, and requests under way. Default: its own. */
  readonly counters?: Int32Array
  /** Ends the pauses. */
  readonly isStopped?: () => boolean
  /** No request is sent while this is true, and that time doesn't count for the limit. */
  readonly isHeld?: () => boolean
  /** `op_timeout` doesn't change the limit, so the error doesn't name it. */
  readonly isLimitFixed?: boolean
  /** If set, the limit ends all work: other failures than "busy" lead there too, and later requests fail at once with this error. */
  readonly onGiveUp?: (error: IoError) => void
}

/** Who repeats a request: its endpoint. */
export interface Repeater {
  readonly isCancelled: boolean
  onRepeat(isThrottle: boolean): void
}

/** Retries throttled requests with growing pauses, and gives up once no request has succeeded for `limitMs`. */
export class Persistence {
  readonly #options: PersistenceOptions
  readonly #limitMs: number
  readonly #counters: Int32Array
  /** The first failure after the latest success: its time, and the number of successes until then. */
  #failing: { readonly since: number; readonly successes: number } | null = null
  /** Requests of this thread that are pausing. */
  #waiting = 0
  #gaveUp: IoError | null = null

  constructor(options: PersistenceOptions) {
    this.#options = options
    this.#limitMs = options.limitMs
    this.#counters = options.counters ?? new Int32Array(2)
  }

  /** Calls `send` until it isn't told "busy". `isProgress` false: its success shows nothing, as for a batch whose deletes may all fail. */
  async persist<T>(send: () => Promise<T>, repeater: Repeater, isProgress: boolean): Promise<T> {
    for (let refusals = 1; ; refusals++) {
      if (this.#options.isHeld?.() === true) await this.#untilFree(repeater)
      if (this.#gaveUp !== null) throw this.#gaveUp

      let failure: unknown
      Atomics.add(this.#counters, UNDER_WAY, 1)
      try {
        const answer = await send()
        if (isProgress) this.noteSuccess()
        return answer
      } catch (error) {
        failure = error
      } finally {
        Atomics.sub(this.#counters, UNDER_WAY, 1)
      }

      if (failure instanceof Busy) {
        await this.backOff(failure, refusals, repeater)
        continue
      }

      // "It doesn't exist" answers the question. S3 says that with "access denied" to whoever may not list the bucket.
      if (['NOT_FOUND', 'FORBIDDEN'].includes(codeOf(failure))) this.noteSuccess()
      else if (codeOf(failure) !== 'CANCELLED' && this.#options.onGiveUp !== undefined) {
        // It isn't sent again, but it counts towards the limit.
        await this.#wait(failure, 0, repeater)
      }
      throw failure
    }
  }

  async #untilFree(repeater: Repeater): Promise<void> {
    while (this.#options.isHeld?.() === true) {
      this.#throwIfStopped(repeater)
      await sleep(LOOK_MS)
    }
    this.#failing = null
  }

  #throwIfStopped(repeater: Repeater): void {
    if (repeater.isCancelled || this.#options.isStopped?.() === true) {
      throw new IoError('CANCELLED', 'the stage was cancelled')
    }
  }

  /** The number of requests that have got their answer. */
  get successes(): number {
    return Atomics.load(this.#counters, SUCCESSES)
  }

  noteSuccess(): void {
    Atomics.add(this.#counters, SUCCESSES, 1)
  }

  /** Waits before the next attempt of something that was refused `refusals` times in a row. Throws IoError if there is none. */
  async backOff(busy: Busy, refusals: number, repeater: Repeater): Promise<void> {
    this.#waiting++

    // Pauses only grow as far as growthMax: 16 refused lanes wait up to 3.2 s each, and the last one 0.2 s. Either way the storage gets
    // about seven attempts a second, and the last object still has many chances against the lanes of other agents.
    // If nothing succeeds, they grow further: to a tenth of that time.
    const growthMax = Math.max(this.#waiting, this.#failingMs() / TRIES_MIN / FIRST_PAUSE_MS)
    const growth = Math.min(2 ** (refusals - 1), growthMax)
    const longestMs = Math.min(FIRST_PAUSE_MS * growth, this.#limitMs / TRIES_MIN)
    const askedMs = Math.min(busy.pauseMs, this.#limitMs / 2)
    try {
      await this.#wait(busy, Math.max(askedMs, (longestMs * (1 + Math.random())) / 2), repeater)
    } finally {
      this.#waiting--
    }

    repeater.onRepeat(true)
  }

  /**
   * Pauses for `ms` after a failure, and gives up if nothing has succeeded within the limit. Before it gives up, it waits for the requests
   * that are still under way: a healthy server may take four uploads of ten minutes at a time, and refuse all others meanwhile.
   */
  async #wait(failure: unknown, ms: number, repeater: Repeater): Promise<void> {
    const successes = Atomics.load(this.#counters, SUCCESSES)
    if (this.#failing?.successes !== successes) this.#failing = { since: performance.now(), successes }

    const until = performance.now() + ms
    for (;;) {
      if (this.#gaveUp !== null) throw this.#gaveUp

      const left = until - performance.now()
      const isPastLimit = this.#failingMs() >= this.#limitMs
      if (!isPastLimit && left <= 0) return
      if (isPastLimit && Atomics.load(this.#counters, UNDER_WAY) === 0) throw this.#giveUp(failure)
      this.#throwIfStopped(repeater)

      await sleep(isPastLimit ? LOOK_MS : Math.min(left, LOOK_MS))
    }
  }

  /** For how long requests have failed while none succeeded. */
  #failingMs(): number {
    if (this.#failing?.successes !== Atomics.load(this.#counters, SUCCESSES)) return 0
    return performance.now() - this.#failing.since
  }

  #giveUp(failure: unknown): IoError {
    const { isLimitFixed = false, onGiveUp } = this.#options
    const advice = isLimitFixed ? 'check the storage' : 'check the storage, or raise op_timeout to wait longer'
    const message = `${messageOf(failure)}; no request has succeeded for ${this.#limitMs / 1000} s: ${advice}`
    const error = new IoError(failure instanceof Busy ? 'THROTTLED' : 'TIMED_OUT', message)

    if (onGiveUp !== undefined) this.#gaveUp = error
    onGiveUp?.(error)
    return error
  }
}
