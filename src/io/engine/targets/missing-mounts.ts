/** Finds signs that a target is on the root file system only because somebody forgot a mount. */

import { existsSync, opendirSync } from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { orElse } from '../../../shared/io-errors.ts'
import { unescaped } from '../../../shared/mount-table.ts'
import { resolvePath } from '../../../shared/system/paths.ts'
import type { MissingMount } from '../../../work/types.ts'
import { mountOf } from '../../stores/mounts.ts'
import { readTextOrEmpty } from '../../system/cpu.ts'

export interface HostView {
  readonly fstab: string
  /** Folders in which people create subfolders on purpose: the working, temp and home folders. */
  readonly usual: readonly string[]
  /** Of the file system that has this path. Null if the system doesn't say. */
  mountPointOf(place: string): string | null
  exists(place: string): boolean
  isEmptyFolder(place: string): boolean
}

/** Folders that only exist to hold mount points. */
const FOR_MOUNTS = ['/mnt', '/media', '/run/media']

const isIn = (place: string, folder: string): boolean => place === folder || place.startsWith(`${folder}/`)

/**
 * Returns a sign that a folder's volume isn't mounted: fstab lists a mount that is absent, or the folder is empty or missing in a usual
 * place for mounts. Null if nothing suggests that. `folder`: absolute, without links, as it is before the plan changes it.
 */
export function signOfMissingMount(folder: string, host: HostView): MissingMount | null {
  const mounted = host.mountPointOf(folder)
  if (mounted === null) return null
  const listed = mountPointsIn(host.fstab).find((one) => isIn(folder, one) && one.length > mounted.length)
  if (listed !== undefined) return { sign: 'fstab', folder, mountPoint: listed }
  if (mounted !== '/' || host.usual.some((one) => isIn(folder, one))) return null
  let [existing, firstMissing] = [folder, folder]
  while (existing !== '/' && !host.exists(existing)) [existing, firstMissing] = [path.dirname(existing), existing]
  if (existing !== folder && ['/', ...FOR_MOUNTS].includes(existing)) {
    return { sign: 'created', folder, mountPoint: firstMissing }
  }
  // A folder with contents is in use as it is. An empty one, such as /mnt/nas or /scratch, waits for its mount.
  const isPlaceForMounts = path.dirname(existing) === '/' || FOR_MOUNTS.some((one) => isIn(existing, one))
  if (!isPlaceForMounts || !host.isEmptyFolder(existing)) return null
  return { sign: existing === folder ? 'empty' : 'created', folder, mountPoint: existing }
}

function mountPointsIn(fstab: string): string[] {
  const fields = [...fstab.matchAll(/^[ \t]*[^#\s]\S*[ \t]+(\/\S*)/gm)]
  return fields.map(([, mountPoint = '']) => path.resolve(unescaped(mountPoint)))
}

function thisHost(): HostView {
  const usual = [process.cwd, os.tmpdir, os.homedir].flatMap((folder) => orElse(() => [resolvePath(folder())], []))
  return {
    fstab: readTextOrEmpty('/etc/fstab'),
    usual: [...usual, '/tmp', '/var/tmp'],
    mountPointOf: (place) => mountOf(place)?.mountPoint ?? null,
    exists: existsSync,
    isEmptyFolder: (place) => orElse(() => hasNoEntry(place), false),
  }
}

function hasNoEntry(folder: string): boolean {
  const entries = opendirSync(folder)
  try {
    return entries.readSync() === null
  } finally {
    entries.closeSync()
  }
}

/**
 * Looks for signs of a forgotten mount in a plan's folders. It remembers them for the later stages, because the first stage creates the
 * folders.
 */
export class MissingMounts {
  readonly #signs = new Map<string, MissingMount | null>()

  /** Looks for signs in these folders. Call it before the plan creates anything in them. Their mounts must answer. */
  look(folders: readonly string[]): void {
    for (const folder of folders.map(resolvePath)) {
      if ([...this.#signs.keys()].some((known) => isIn(folder, known))) continue
      // Deno may forbid a look at the folders above the target.
      const sign = orElse(() => signOfMissingMount(folder, thisHost()), null)
      this.#signs.set(folder, sign)
    }
  }

  /** Returns a remembered sign that still holds for one of these paths; null if there is none. `places`: absolute, without links. */
  signFor(places: readonly string[]): MissingMount | null {
    const signs = [...this.#signs.values()].filter((sign) => sign !== null)
    // A command of the plan may have mounted it since.
    const isStillMissing = (place: string, { mountPoint }: MissingMount): boolean =>
      (mountOf(place)?.mountPoint.length ?? 0) < mountPoint.length
    return signs.find((sign) => places.some((place) => isIn(place, sign.folder) && isStillMissing(place, sign))) ?? null
  }
}
