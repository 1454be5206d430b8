import { setTimeout as sleep } from 'node:timers/promises'

/**
 * Waits for a promise for at most `ms`, and returns its value; undefined if it is late. Leaves no timer that would keep the process
 * running.
 */
export async function atMost<T>(ms: number, something: Promise<T> | T): Promise<T | undefined> {
  const over = new AbortController()
  try {
    return await Promise.race([something, sleep(ms, undefined, { signal: over.signal })])
  } finally {
    over.abort()
  }
}
