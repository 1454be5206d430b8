/** Waiting with a time limit. */

import { expect, it } from 'vitest'
import { atMost, untilAborted } from '../../../src/shared/system/at-most.ts'

it('returns the result or failure in time, else "late"', async () => {
  expect(await atMost(10_000, Promise.resolve(7))).toBe(7)
  await expect(atMost(10_000, Promise.reject(new Error('no luck')))).rejects.toThrow('no luck')
  const { promise, reject } = Promise.withResolvers<never>()
  expect(await atMost(1, promise)).toBe('late')
  // An unhandled rejection would end this process.
  reject(new Error('of no interest any more'))
  await new Promise((resolve) => setImmediate(resolve))
})

it('leaves no timer running', async () => {
  const timers = () => process.getActiveResourcesInfo().filter((name) => name === 'Timeout').length
  const before = timers()
  await atMost(60_000, Promise.resolve())
  await expect(atMost(60_000, Promise.reject(new Error('no luck')))).rejects.toThrow()
  expect(timers()).toBe(before)
})

it('a signal ends the wait, also if it has fired before', async () => {
  const stop = new AbortController()
  const never = new Promise(() => {})
  const waits = [atMost(60_000, never, stop.signal), untilAborted(stop.signal, never)]
  stop.abort()
  expect(await Promise.all([...waits, untilAborted(stop.signal, never)])).toEqual(['late', 'late', 'late'])
  expect(await untilAborted(undefined, Promise.resolve(7))).toBe(7)
})
