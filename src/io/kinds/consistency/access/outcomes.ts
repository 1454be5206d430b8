/** What the access to files and that to objects share. */

import { hostname } from 'node:os'
import { codeOf, describeReason, orElse } from '../../../../shared/io-errors.ts'
import type { Outcome } from './access.ts'

export const DONE: Outcome = { is: 'done', value: null }

export const unknown = (reason: string): Outcome<never> => ({ is: 'unknown', reason })
const timedOut = (reason: string): Outcome<never> => ({ ...unknown(reason), hasTimedOut: true })

/** Deno may hide it. */
export const hostName = (): string => orElse(hostname, '')

/** Whether `name` is one of `kept`, or lies below one. */
export function isKept(name: string, kept: ReadonlySet<string>): boolean {
  const parts = name.split('/')
  return parts.some((_, at) => {
    const start = parts.slice(0, at + 1).join('/')
    return kept.has(start) || kept.has(`${start}/`)
  })
}

/** Turns errors, late answers and the end of the stage into `unknown`. */
export class Deadlines {
  readonly #timeoutMs: number
  readonly #running = new Set<(outcome: Outcome<never>) => void>()
  #isClosed = false

  constructor(timeoutMs: number) {
    this.#timeoutMs = timeoutMs
  }

  /** `onLate` gets a value that the caller never saw. `isLimited`: false if the call notices silence by itself. */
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

  close(): void {
    this.#isClosed = true
    for (const end of [...this.#running]) end(unknown('the storage did not answer before the stage ended'))
  }
}
