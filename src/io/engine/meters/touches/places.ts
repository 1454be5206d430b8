/** Says which cache holds some files, and whether an operation gets past it. */

import { hostname } from 'node:os'
import { fileSystemKind } from '../../../../shared/file-systems.ts'
import { orElse } from '../../../../shared/io-errors.ts'
import { findOption, type Mount } from '../../../../shared/mount-table.ts'
import { localPath, supports } from '../../../../shared/schemes.ts'
import { resolvePath } from '../../../../shared/system/paths.ts'
import { remembered } from '../../../../work/objects/selection.ts'
import { transferOf } from '../../../../work/operations.ts'
import { hashHex } from '../../../../work/random.ts'
import { PREFIX_LENGTH_MAX, TOUCHES_MAX, type Touch } from '../../../../work/touches.ts'
import type { StageResult } from '../../../../work/types.ts'
import { mountOf } from '../../../stores/mounts.ts'
import { readTextOrEmpty } from '../../../system/cpu.ts'
import { native } from '../../../system/native.ts'
import { commonStart } from './groups.ts'

export type CachePlace = Pick<Touch, 'op' | 'cache' | 'prefix' | 'skipsCache'>

/**
 * Finds out which cache holds some files, and whether an operation bypasses it. It remembers the mount of each folder, so use it for one
 * stage, while its mounts answer.
 */
export class CachePlaces {
  readonly #folders = new Map<string, { readonly path: string; readonly mount: Mount | null }>()

  /** Returns the cache of the files whose URIs begin with `start`, and whether `op` bypasses it. Null if they aren't files. */
  of(op: string, start: string): CachePlace | null {
    const cut = start.lastIndexOf('/') + 1
    const folder = orElse(() => localPath(start.slice(0, cut)), null)
    if (folder === null) return null

    const { path, mount } = remembered(this.#folders, folder, () => {
      const path = orElse(() => resolvePath(folder), folder)
      return { path, mount: mountOf(path) }
    })
    const fromRoot = mount === null ? path : `${mount.root}/${path.slice(mount.mountPoint.length)}`
    const prefix = `${fromRoot}/${start.slice(cut)}`.replace(/\/+/g, '/').slice(0, PREFIX_LENGTH_MAX)

    // Containers and bind mounts share the kernel's boot ID and the number of the device, as they share caches.
    const kernel = readTextOrEmpty('/proc/sys/kernel/random/boot_id') || orElse(hostname, '')
    const cache = hashHex(`${kernel} ${mount?.number}`)
    return { op, cache, prefix, skipsCache: skipsCache(op, !supports(start, 'pageCache'), mount) }
  }
}

/**
 * Tells whether an operation bypasses the client's cache: a read or write with direct I/O, or a metadata call that this mount always sends
 * to its server.
 */
export function skipsCache(
  op: string,
  isDirect: boolean,
  mount: Pick<Mount, 'fileSystem' | 'options'> | null,
): boolean {
  if (transferOf(op) !== undefined) return isDirect
  if (mount === null) return false

  const { alwaysSends = [], sendsStatsWith } = fileSystemKind(mount.fileSystem)
  if (op !== 'stat') return alwaysSends.some((call) => call === op)

  // Only the C module can force a stat.
  const isForced = isDirect && alwaysSends.includes('direct stat') && native() !== null
  return isForced || findOption(mount.options, sendsStatsWith) !== undefined
}

/**
 * Adds touches (records of which files a stage has used, and how often) to a result, except those without operations. Above TOUCHES_MAX,
 * those of the same op and cache are merged, and their files count as cached.
 */
export function withTouches(result: StageResult, all: readonly Touch[]): StageResult {
  const touches = all.filter(({ count }) => count > 0)
  if (touches.length === 0) return result
  if (touches.length <= TOUCHES_MAX) return { ...result, touches }

  const alike = Map.groupBy(touches, ({ op, cache, skipsCache }) => `${op} ${cache} ${skipsCache}`)
  return { ...result, touches: [...alike.values()].slice(0, TOUCHES_MAX).map(joined) }
}

function joined(touches: readonly Touch[]): Touch {
  const total = (key: 'files' | 'count' | 'bytes'): number => touches.reduce((sum, one) => sum + one[key], 0)
  return {
    ...(touches[0] as Touch),
    prefix: commonStart(touches.map(({ prefix }) => prefix)),
    list: '',
    pieces: {},
    order: 'sequential',
    files: total('files'),
    count: total('count'),
    bytes: total('bytes'),
    passes: 1,
    warmPasses: 1,
  }
}
