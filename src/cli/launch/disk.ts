/** Looks at a folder of this machine, to choose how a generated plan uses it. */

import { randomBytes } from 'node:crypto'
import { constants } from 'node:fs'
import { open, rm, statfs } from 'node:fs/promises'
import path from 'node:path'

export interface Disk {
  /** It is a tmpfs or a ramfs. */
  readonly isMemory: boolean
  /** It supports O_DIRECT. */
  readonly hasDirect: boolean
  /** Null if the file system doesn't say, as mounts of object storage often don't. */
  readonly freeBytes: number | null
  readonly freeFiles: number | null
}

const MEMORY_TYPES = [0x01021994, 0x858458f6]

/**
 * Returns a folder's free space, and whether it has direct I/O or is in memory. To find out, it creates a small file there and deletes it.
 * Rejects with the error of the file system if that isn't possible.
 */
export async function lookAtDisk(folder: string): Promise<Disk> {
  const file = path.join(folder, `.paceline-probe-${randomBytes(6).toString('hex')}`)
  const probe = await open(file, 'wx')
  try {
    // Mountpoint for S3 uploads an empty file after its close, and can't delete it meanwhile. A full disk is reported later.
    await probe
      .writeFile('paceline')
      .finally(() => probe.close())
      .catch(() => {})

    const { O_RDONLY, O_DIRECT } = constants
    const handle = O_DIRECT === undefined ? null : await open(file, O_RDONLY | O_DIRECT).catch(() => null)
    await handle?.close()
    const stats = await statfs(folder).catch(() => null)
    return {
      isMemory: MEMORY_TYPES.includes(stats?.type ?? 0),
      hasDirect: handle !== null,
      freeBytes: stats === null || stats.blocks === 0 ? null : stats.bavail * stats.bsize,
      // rclone reports no free inode, although it has just taken the probe.
      freeFiles: stats === null || stats.files === 0 || stats.ffree === 0 ? null : stats.ffree,
    }
  } finally {
    await rm(file, { force: true })
  }
}
