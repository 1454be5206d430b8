/** Looks at a folder of this machine, to choose how a generated plan uses it. */

import { randomBytes } from 'node:crypto'
import { constants } from 'node:fs'
import { open, rm, statfs } from 'node:fs/promises'
import path from 'node:path'
import { checkMounted, hasSize } from '../../io/mod.ts'
import { formatBytes } from '../../shared/format.ts'
import { NO_SPACE, roomOf, type Safeguards, usableIn } from '../../work/safeguards.ts'

export interface Disk {
  /** It is a tmpfs or a ramfs. */
  readonly isMemory: boolean
  /** It supports O_DIRECT. */
  readonly hasDirect: boolean
  /** What a load may take, without the reserve. Null if the file system has no size, like a mounted bucket. */
  readonly usableBytes: number | null
  readonly usableFiles: number | null
  /** The reserve of `keep_free`. */
  readonly keptBytes: number
}

const MEMORY_TYPES = [0x01021994, 0x858458f6]

/**
 * Returns a folder's free space, and whether it has direct I/O or is in memory. To find out, it creates a small file there and deletes it.
 * Rejects with the error of the file system if that isn't possible, or with IoError NOT_MOUNTED.
 */
export async function lookAtDisk(folder: string, safeguards?: Safeguards): Promise<Disk> {
  // The check of mounts blocks, so the file system must answer first. That also wakes an automounter.
  const stats = await statfs(folder).catch(() => null)
  checkMounted([folder], safeguards)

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
    const counts = stats !== null && hasSize(stats, folder) ? stats : null
    const room = counts && roomOf(counts, ('frsize' in counts && Number(counts.frsize)) || counts.bsize, safeguards)
    const usable = room && usableIn(room)
    return {
      isMemory: MEMORY_TYPES.includes(stats?.type ?? 0),
      hasDirect: handle !== null,
      usableBytes: ifKnown(usable?.bytes),
      usableFiles: ifKnown(usable?.inodes),
      keptBytes: (room?.kept ?? NO_SPACE).bytes,
    }
  } finally {
    await rm(file, { force: true })
  }
}

function ifKnown(amount = Number.POSITIVE_INFINITY): number | null {
  return Number.isFinite(amount) ? Math.max(0, amount) : null
}

/** Says how much a load may take, as in "only 160 MiB are free, beside the 10 MiB of keep_free". */
export function usableText(usableBytes: number, keptBytes = 0): string {
  const reserve = keptBytes === 0 ? '' : `, beside the ${formatBytes(keptBytes)} of keep_free`
  return `only ${formatBytes(usableBytes)} are free${reserve}`
}
