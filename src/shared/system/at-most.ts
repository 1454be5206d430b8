/** Waiting with a limit. */

/**
 * Waits for `something` and returns its result, or `late` if it takes longer than `ms`. Its failure after that is ignored. No timer remains
 * that could keep the process alive.
 */
export async function atMost<T>(ms: number, something: Promise<T>): Promise<T | 'late'> {
  const { promise: late, resolve } = Promise.withResolvers<'late'>()
  const timer = setTimeout(() => resolve('late'), ms)
  try {
    // The race also handles a later failure of the loser, so it is never an unhandled rejection.
    return await Promise.race([something, late])
  } finally {
    clearTimeout(timer)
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
