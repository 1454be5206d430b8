/** What the access to files and that to objects share. */

import { hostname } from 'node:os'
import { codeOf, describeReason, orElse } from '../../../../shared/io-errors.ts'
import type { Outcome } from './access.ts'

export const DONE: Outcome = { is: 'done', value: null }

/** Returns the outcome of a call that failed or got no answer, and may still take effect. */
export const unknown = (reason: string): Outcome<never> => ({ is: 'unknown', reason })
const timedOut = (reason: string): Outcome<never> => ({ ...unknown(reason), hasTimedOut: true })

/** Returns the name of this host, or '' if Deno hides it. */
export const hostName = (): string => orElse(hostname, '')

/** Whether `name` is one of `kept`, or lies below one. */
export function isKept(name: string, kept: ReadonlySet<string>): boolean {
  const parts = name.split('/')
  return parts.some((_, at) => {
    const start = parts.slice(0, at + 1).join('/')
    return kept.has(start) || kept.has(`${start}/`)
  })
}

/** Runs calls to the storage with a timeout. It turns errors, late answers and the end of the stage into the outcome `unknown`. */
export class Deadlines {
  readonly #timeoutMs: number
  readonly #running = new Set<(outcome: Outcome<never>) => void>()
  #isClosed = false

  constructor(timeoutMs: number) {
    this.#timeoutMs = timeoutMs
  }

  /**
   * Makes a call and returns its outcome. Never rejects. `onLate` gets a value that came too late for the caller. `isLimited`: false if the
   * call needs no timeout, because it notices silence by itself.
   */
  run<Value>(
    call: () => Promise<Outcome<Value>>,
    onLate?: (value: Value) => void,
    isLimited = true,
  ): Promise<Outcome<Value>> {
    if (this.#isClosed) return Promise.resolve(unknown('the stage has ended'))
    return new Promise((resolve) => {
      const end = (outcome: Outcome<Value>): void => {
        clearTimeout(timer)
        if (this.#running.delete(end)) resolve(outcome)
        else if (outcome.is === 'done') onLate?.(outcome.value)
      }
      const onTimeout = (): void => end(timedOut(`no answer within ${this.#timeoutMs} ms`))
      const onError = (error: unknown): void =>
        end((codeOf(error) === 'TIMED_OUT' ? timedOut : unknown)(describeReason(error)))
      const timer = isLimited ? setTimeout(onTimeout, this.#timeoutMs) : undefined
      this.#running.add(end)
      new Promise<Outcome<Value>>((answer) => answer(call())).then(end, onError)
    })
  }

  /** Ends all running and later calls as `unknown`. */
  close(): void {
    this.#isClosed = true
    for (const end of [...this.#running]) end(unknown('the storage did not answer before the stage ended'))
  }
}
