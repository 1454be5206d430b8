/** Waiting with a limit: a time, or a signal. A later failure of what was awaited is ignored. */

/**
 * Waits for `something` and returns its result. Returns `late` if it takes longer than `ms`, or if `signal` fires first. No timer remains
 * that could keep the process alive.
 */
export function atMost<T>(ms: number, something: Promise<T>, signal?: AbortSignal): Promise<T | 'late'> {
  return unlessLate(something, signal, ms)
}

/** Waits for `something` and returns its result. Returns `late` if the signal fires first. */
export function untilAborted<T>(signal: AbortSignal | undefined, something: Promise<T>): Promise<T | 'late'> {
  return unlessLate(something, signal)
}

async function unlessLate<T>(something: Promise<T>, signal?: AbortSignal, ms?: number): Promise<T | 'late'> {
  const late = Promise.withResolvers<'late'>()
  const giveUp = (): void => late.resolve('late')
  const timer = ms === undefined ? undefined : setTimeout(giveUp, ms)
  if (signal?.aborted) giveUp()
  signal?.addEventListener('abort', giveUp)
  try {
    // The race also handles a later failure of the loser, so it is never an unhandled rejection.
    return await Promise.race([something, late.promise])
  } finally {
    clearTimeout(timer)
    signal?.removeEventListener('abort', giveUp)
  }
}

/** Waits for `something` and returns its result. Rejects with the signal's reason if the signal fires first. */
export async function unlessAborted<T>(signal: AbortSignal, something: Promise<T>): Promise<T> {
  const aborted = Promise.withResolvers<never>()
  const onAbort = (): void => aborted.reject(signal.reason)
  if (signal.aborted) onAbort()
  signal.addEventListener('abort', onAbort)
  try {
    return await Promise.race([something, aborted.promise])
  } finally {
    signal.removeEventListener('abort', onAbort)
  }
}
