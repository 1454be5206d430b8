/** Parts for a bucket's `faultOf`. */

import { setTimeout as sleep } from 'node:timers/promises'
import type { FaultOf } from './bucket.ts'
import { isBookkeeping } from './request.ts'

/** Each get of data takes the time for its key. */
export function slowGets(msOf: (key: string) => number): FaultOf {
  return ({ op, key }) => (op === 'get' && !isBookkeeping(key) ? { delayMs: msOf(key) } : null)
}

/** The request is neither performed nor answered. */
export const never = (): Promise<never> => new Promise(() => {})

/** A server that works on some requests at once, while the others wait in one queue. */
export class Slots {
  readonly #freeAt: number[]

  constructor(count: number) {
    this.#freeAt = Array(count).fill(0)
  }

  get areBusy(): boolean {
    return this.#freeAt.every((at) => at > performance.now())
  }

  /** Resolves when a request has had a slot for this long. */
  use(ms: number): Promise<undefined> {
    const now = performance.now()
    const earliest = Math.min(...this.#freeAt)
    const endsAt = Math.max(earliest, now) + ms
    this.#freeAt[this.#freeAt.indexOf(earliest)] = endsAt
    return sleep(endsAt - now, undefined)
  }
}
