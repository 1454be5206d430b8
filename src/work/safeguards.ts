/** What a plan spares on its hosts: the last free space of a file system, and the disk below a missing mount. Pure. */

/** The plan's keys `keep_free` and `require_mount`. */
export interface Safeguards {
  /** The free space that writes leave on each file system, in bytes or as a share of its size. Default: see `roomOf`. */
  readonly keepFree?: { readonly bytes: number } | { readonly share: number }
  /** Whether a folder is refused if it is below a mount point that fstab lists, and that isn't mounted. Default: yes. */
  readonly requiresMount?: boolean
}

/** What a file system can run out of. */
export const RESOURCES = ['bytes', 'inodes'] as const
export type Resource = (typeof RESOURCES)[number]
export type Space = Readonly<Record<Resource, number>>

/** Builds a `Space` from the amount of each resource. */
export function spaceOf(amountOf: (resource: Resource) => number): Space {
  return { bytes: amountOf('bytes'), inodes: amountOf('inodes') }
}

export const NO_SPACE: Space = { bytes: 0, inodes: 0 }

export interface Room {
  /** Infinite for a resource that the file system doesn't report. */
  readonly free: Space
  /** The reserve: the part of the free space that a load must leave. */
  readonly kept: Space
}

/** The answer of statfs. */
export interface FileSystemCounts {
  readonly blocks: number
  readonly bavail: number
  readonly files: number
  readonly ffree: number
}

const USUAL_SHARE = 0.05
const USUAL_MAX: Space = { bytes: 2 ** 30, inodes: 2 ** 16 }

/** Tells whether the plan may fill its file systems on purpose, because it has `keep_free: 0`. */
export function mayFill({ keepFree }: Safeguards = {}): boolean {
  return keepFree !== undefined && ('bytes' in keepFree ? keepFree.bytes : keepFree.share) === 0
}

/**
 * Returns the free space of a file system, and its reserve. By default, that is 5 % of its size, or 1 GiB if that is less. `unit`: the
 * bytes of one of its blocks.
 */
export function roomOf(counts: FileSystemCounts, unit: number, safeguards: Safeguards = {}): Room {
  const size = { bytes: counts.blocks * unit, inodes: counts.files }
  const free = {
    // A tmpfs without a limit reports no size.
    bytes: counts.blocks === 0 ? Number.POSITIVE_INFINITY : counts.bavail * unit,
    // rclone reports no free inode, although it takes new files.
    inodes: counts.files === 0 || counts.ffree === 0 ? Number.POSITIVE_INFINITY : counts.ffree,
  }
  if (mayFill(safeguards)) return { free, kept: NO_SPACE }

  const usual = spaceOf((resource) => Math.ceil(Math.min(USUAL_SHARE * size[resource], USUAL_MAX[resource])))
  const { keepFree = usual } = safeguards
  const bytes = 'bytes' in keepFree ? keepFree.bytes : Math.ceil(keepFree.share * size.bytes)
  return { free, kept: { ...usual, bytes } }
}

/** Returns what a load may take. It is negative if the file system has less than its reserve. */
export function usableIn({ free, kept }: Room): Space {
  return spaceOf((resource) => free[resource] - kept[resource])
}

/** Returns the first resource of which `needed` takes more than is `usable`; undefined if all fit. A need of 0 always fits. */
export function lackOf(needed: Space, usable: Space): Resource | undefined {
  return RESOURCES.find((resource) => needed[resource] > Math.max(0, usable[resource]))
}
