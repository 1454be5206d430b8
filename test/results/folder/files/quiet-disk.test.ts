/** The syncs of result folders must not slow down a load that writes to their disk. */

import { afterEach, expect, it, vi } from 'vitest'
import { untilFewWrites } from '../../../../src/results/folder/files/quiet-disk.ts'

const START = 3000

afterEach(() => vi.useRealTimers())

it.each([
  ['a storage without counters', () => 0, START],
  ['a disk that takes 1 MB/s', () => 1000 * Date.now(), START + 100],
  ['a busy disk', () => 100_000 * Date.now(), 10_000],
  ['a load that ends', () => 100_000 * Math.min(Date.now(), 5100), 5600],
])('chooses the time of a sync for %s', async (_, writtenBytes, expected) => {
  vi.useFakeTimers({ now: START })

  const syncedAt = untilFewWrites(async () => writtenBytes()).then(() => Date.now())
  await vi.runAllTimersAsync()

  expect(await syncedAt).toBe(expected)
})
