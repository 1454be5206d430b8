/** File systems on which `cache: drop` or `direct://` doesn't keep reads from coming out of memory. */

import { fileSystemKind, isFuse } from '../../../shared/file-systems.ts'
import { supports } from '../../../shared/schemes.ts'
import { parseUri } from '../../../shared/uri.ts'
import { transferOf } from '../../../work/operations.ts'
import { type AgentCause, causeOf } from '../../../work/results/causes.ts'
import type { StageResult } from '../../../work/types.ts'
import { fileSystemOf } from '../../stores/mounts.ts'
import { readTextOrEmpty } from '../../system/cpu.ts'
import { ownReadBytes } from './traffic.ts'

/** A stage that read less isn't judged: small files are stored within the metadata. */
const JUDGED_BYTES_MIN = 2 ** 20
/** btrfs also uses the page cache for the first read into each buffer. */
const REACHED_MIN = 0.5

/**
 * Returns a warning if dropping the page cache may not be enough for files in these folders, because their file system has a cache of its
 * own or uses FUSE; null otherwise.
 */
export function ownCacheWarning(folders: Iterable<string>): AgentCause | null {
  const fileSystems = [...new Set([...folders].map(fileSystemOf))]
  const own = fileSystems.find((name) => fileSystemKind(name).ownCache !== undefined)
  if (own !== undefined) {
    return causeOf('CACHE_NOT_DROPPED', {
      reason: `${own} keeps them in a cache of its own, ${fileSystemKind(own).ownCache}`,
    })
  }
  const fileSystem = fileSystems.find(isFuse)
  return fileSystem === undefined ? null : causeOf('CACHE_UNKNOWN', { fileSystem })
}

/**
 * Watches for direct reads that come from a cache anyway, as on old ZFS or with compressed files on btrfs. Call it before a workload on
 * these URIs, and the returned function with the result: that gives a warning, or null.
 */
export function watchDirectReads(uris: readonly string[]): (result: StageResult) => AgentCause | null {
  const direct = uris.filter((uri) => supports(uri, 'direct'))
  const fileSystems = new Set(direct.map((uri) => fileSystemOf(parseUri(uri).path)))
  if (fileSystems.has('zfs') && ignoresDirect(readTextOrEmpty('/sys/module/zfs/version')))
    return () => causeOf('DIRECT_IGNORED', {})
  if (direct.length < uris.length || fileSystems.size !== 1 || !fileSystems.has('btrfs')) return () => null
  // Whether a file is compressed only shows in what the process gets from the device.
  const before = ownReadBytes()
  return ({ stats }) => {
    const bytes = stats.reduce((sum, one) => sum + (transferOf(one.op) === 'get' ? one.bytes : 0), 0)
    const share = (ownReadBytes() - before) / bytes
    const isCached = bytes >= JUDGED_BYTES_MIN && share < REACHED_MIN
    return isCached ? causeOf('DIRECT_FROM_CACHE', { percent: Math.round(100 * share) }) : null
  }
}

/** Tells whether this version of ZFS ignores O_DIRECT, as those before 2.3 do. An unknown version counts as an old one. */
export function ignoresDirect(zfsVersion: string): boolean {
  const [major = 0, minor = 0] = /^(\d+)\.(\d+)/.exec(zfsVersion)?.slice(1).map(Number) ?? []
  return (major - 2 || minor - 3) < 0
}
