/** What a disk has done so far, read without blocking the thread. */

import { readFile } from 'node:fs/promises'

/** Positions in a disk's `stat`: finished reads, writes, discards and flushes, written sectors, and requests in flight. */
const DISK_FIELDS = { finished: [0, 4, 11, 15], writtenSectors: 6, waiting: 8 }
const SECTOR_BYTES = 512

export interface DiskCounters {
  /** Requests. */
  readonly waiting: number
  readonly finished: number
  readonly writtenBytes: number
}

/**
 * Reads a disk's requests in flight, finished requests and written bytes from /sys. `device`: its number, as `stat` gives it. All are 0 if
 * the device isn't a disk.
 */
export async function diskCountersOf(device: number): Promise<DiskCounters> {
  const major = (device >>> 8) & 0xfff
  const minor = (device & 0xff) | ((device >>> 12) & 0xfff00)
  const text = await readFile(`/sys/dev/block/${major}:${minor}/stat`, 'latin1').catch(() => '')
  const fields = text.trim().split(/\s+/).map(Number)

  return {
    waiting: fields[DISK_FIELDS.waiting] ?? 0,
    finished: DISK_FIELDS.finished.reduce((sum, at) => sum + (fields[at] ?? 0), 0),
    writtenBytes: SECTOR_BYTES * (fields[DISK_FIELDS.writtenSectors] ?? 0),
  }
}
