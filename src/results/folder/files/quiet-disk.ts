/**
 * A sync empties the whole write cache of its disk, and a load on that disk waits meanwhile. With one each second, direct writes can
 * lose a fifth of their rate. So result folders are synced less often while their disk takes many writes.
 */

import { stat } from 'node:fs/promises'
import { diskCountersOf } from '../../../shared/system/disk-counters.ts'

/** Well above the 0.1 MB/s of each result folder, and below a load that fills a disk's cache. Other programs' writes count too. */
const BUSY_BYTES_PER_SECOND = 10 * 2 ** 20
/** The first look delays every sync. Later ones are longer, so that a short stall of the load doesn't end the wait. */
const LOOK_MS = { first: 100, later: 500 }
/**
 * On a busy disk, the wait ends at the second multiple of this time from now. So it spares a short stage, and the processes of a host
 * empty the cache together.
 */
const PERIOD_MS = 5000

/**
 * Waits until the disk of `dir` takes less than 10 MiB/s of writes, but for 5 to 10 s at most. Resolves at once if the folder's storage has
 * no counters.
 */
export async function untilDiskIsQuiet(dir: string): Promise<void> {
  const folder = await stat(dir).catch(() => null)
  if (folder !== null) await untilFewWrites(async () => (await diskCountersOf(folder.dev)).writtenBytes)
}

/**
 * Polls the counter `writtenBytes`, and waits until it grows by less than 10 MiB/s, but for 5 to 10 s at most. Resolves at once if it is 0.
 */
export async function untilFewWrites(writtenBytes: () => Promise<number>): Promise<void> {
  const endsAt = performance.now() + 2 * PERIOD_MS - (Date.now() % PERIOD_MS)
  let before = await writtenBytes()
  if (before === 0) return

  for (let lookMs = LOOK_MS.first; performance.now() < endsAt; lookMs = LOOK_MS.later) {
    await new Promise((resolve) => setTimeout(resolve, Math.min(lookMs, endsAt - performance.now())).unref())

    const after = await writtenBytes()
    if (after - before < (BUSY_BYTES_PER_SECOND * lookMs) / 1000) return
    before = after
  }
}
