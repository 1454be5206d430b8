/** The time of the engine, and its waits. */

import { IoError } from '../../shared/io-errors.ts'
import { Scope } from '../../shared/system/scope.ts'

/** A timer with a longer time fires at once. */
const TIMER_MS_MAX = 2 ** 31 - 1

export { now } from '../../shared/system/clock.ts'

/** Time for code that tests run with a simulated one. */
export interface Clock {
  now(): number
  sleep(ms: number, signal?: AbortSignal): Promise<void>
}

/** Resolves after `ms`, even if that is months; rejects with the signal's reason when aborted. */
export async function sleep(ms: number, signal?: AbortSignal): Promise<void> {
  let left = ms
  for (; left > TIMER_MS_MAX; left -= TIMER_MS_MAX) await pause(TIMER_MS_MAX, signal)
  await pause(Math.max(0, left), signal)
}

async function pause(ms: number, signal?: AbortSignal): Promise<void> {
  signal?.throwIfAborted()
  await new Promise<void>((resolve, reject) => {
    const onAbort = (): void => {
      clearTimeout(timer)
      reject(signal?.reason)
    }
    const timer = setTimeout(() => {
      signal?.removeEventListener('abort', onAbort)
      resolve()
    }, ms)
    signal?.addEventListener('abort', onAbort, { once: true })
  })
}

/**
 * Waits for `work`, and returns its value. Rejects with IoError TIMED_OUT after `ms`, or with the signal's reason. The work itself isn't
 * stopped, and may hang in the kernel for longer.
 */
export async function within<T>(ms: number, work: Promise<T>, signal?: AbortSignal): Promise<T> {
  using waiting = new Scope(signal)
  const late = sleep(ms, waiting.signal).then(() => {
    throw new IoError('TIMED_OUT', `The storage did not answer within ${ms / 1000} s`)
  })
  return await Promise.race([work, late])
}
