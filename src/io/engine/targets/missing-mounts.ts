/** Refuses a target whose mount is missing, and finds signs that one is on the root file system only because somebody forgot a mount. */

import { existsSync, opendirSync } from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { IoError, orElse } from '../../../shared/io-errors.ts'
import { MOUNT_TABLE, mountsIn, unescaped } from '../../../shared/mount-table.ts'
import { localPath } from '../../../shared/schemes.ts'
import { resolvePath } from '../../../shared/system/paths.ts'
import type { Safeguards } from '../../../work/safeguards.ts'
import type { MissingMount } from '../../../work/types.ts'
import { mountOf } from '../../stores/mounts.ts'
import { isAnswering } from '../../system/answering.ts'
import { readTextOrEmpty } from '../../system/cpu.ts'

export interface HostView {
  readonly fstab: string
  /** Folders in which people create subfolders on purpose: the working, temp and home folders. */
  readonly usual: readonly string[]
  /** Of the file system that has this path. Null if the system doesn't say. */
  mountPointOf(place: string): string | null
  /** Follows the links in a path. */
  resolved(place: string): string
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
  const listed = unmountedAbove(folder, mounted, host)
  if (listed !== undefined) return { sign: 'fstab', folder, mountPoint: listed }
  if (mounted !== '/' || host.usual.some((one) => isIn(folder, one))) return null

  // The folder is on the root file system. Find the nearest folder that exists, and the first one below it that the plan would create.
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

/** Returns a mount point that fstab lists at or above `folder`, and below `mounted`, which is the mount point that the folder is on now. */
function unmountedAbove(folder: string, mounted: string, host: HostView): string | undefined {
  // fstab may name a link, as /home is on some systems. Only paths on file systems that are known to answer are followed.
  const mayFollow = (one: string): boolean => ['/', mounted].includes(host.mountPointOf(one) ?? '')
  const listed = mountPointsIn(host.fstab).map((one) => (mayFollow(one) ? host.resolved(one) : one))
  return listed.find((one) => isIn(folder, one) && one.length > mounted.length)
}

/**
 * Returns an error for each of these paths or URIs that is below a mount point which fstab lists, and which isn't mounted. There are none
 * with `require_mount: false`. Their mounts must answer.
 */
export function unmountedAmong(places: readonly string[], safeguards: Safeguards | undefined): Map<string, IoError> {
  const faults = new Map<string, IoError>()
  const local = [...new Set(places)].filter((place) => pathIn(place) !== null)
  if (local.length === 0 || safeguards?.requiresMount === false) return faults

  const host = thisHost()
  if (!lacksAnyMount(host)) return faults
  for (const place of local) {
    // Deno may forbid a look at the folders above the target.
    const folder = orElse(() => resolvePath(pathIn(place) ?? '/'), '/')
    const mounted = host.mountPointOf(folder)
    const mountPoint = mounted === null ? undefined : unmountedAbove(folder, mounted, host)
    if (mountPoint === undefined) continue

    const what = `/etc/fstab lists ${mountPoint}, but it isn't mounted, so ${folder} is on the file system of ${mounted}`
    faults.set(
      place,
      new IoError('NOT_MOUNTED', `${what}. Mount it, or add --set require_mount=false to test that file system`),
    )
  }
  return faults
}

/** Throws the first error of `unmountedAmong`: IoError NOT_MOUNTED. */
export function checkMounted(places: readonly string[], safeguards: Safeguards | undefined): void {
  for (const fault of unmountedAmong(places, safeguards).values()) throw fault
}

/** Whether fstab lists anything that isn't mounted. It only compares two tables, so it touches no storage. */
function lacksAnyMount(host: HostView): boolean {
  return mountPointsIn(host.fstab).some((one) => host.mountPointOf(one) !== one)
}

/** Null for object storage. */
function pathIn(place: string): string | null {
  return place.startsWith('/') ? place : orElse(() => localPath(place), null)
}

/** Returns the second field of each line that isn't a comment, if that field is a path. */
function mountPointsIn(fstab: string): string[] {
  const fields = [...fstab.matchAll(/^[ \t]*[^#\s]\S*[ \t]+(\/\S*)/gm)]
  return fields.map(([, mountPoint = '']) => path.resolve(unescaped(mountPoint)))
}

function thisHost(): HostView {
  const usual = [process.cwd, os.tmpdir, os.homedir].flatMap((folder) => orElse(() => [resolvePath(folder())], []))
  const resolved = new Map<string, string>()
  // A plan may have hundreds of folders, so the table is read once. The longest match is the one that counts.
  const points = [...mountsIn(readTextOrEmpty(MOUNT_TABLE))]
    .map(({ mountPoint }) => mountPoint)
    .sort((a, b) => a.length - b.length)
  return {
    fstab: readTextOrEmpty('/etc/fstab'),
    usual: [...usual, '/tmp', '/var/tmp'],
    mountPointOf: (place) => points.findLast((point) => point === '/' || isIn(place, point)) ?? null,
    resolved: (place) => resolved.getOrInsertComputed(place, () => orElse(() => resolvePath(place), place)),
    exists: existsSync,
    isEmptyFolder: (place) => orElse(() => hasNoEntry(place), false),
  }
}

function hasNoEntry(folder: string): boolean {
  using entries = opendirSync(folder)
  return entries.readSync() === null
}

/** Looks for signs of a forgotten mount in a plan's folders. It remembers them, because the first stage creates those folders. */
export class MissingMounts {
  readonly #signs = new Map<string, MissingMount | null>()
  readonly #passed = new Set<string>()

  /**
   * Returns the places that `unmountedAmong` refuses, without blocking on a mount that hangs. A place that has passed isn't looked at
   * again: `KnownMounts` notices if its mount goes.
   */
  async findUnmounted(places: readonly string[], safeguards: Safeguards | undefined): Promise<string[]> {
    const fresh = places.filter((place) => !this.#passed.has(place) && pathIn(place) !== null)
    const answering: string[] = []
    for (const place of fresh.length > 0 && lacksAnyMount(thisHost()) ? fresh : []) {
      // A place that hangs must be on a mount, so it passes.
      if (await isAnswering([place])) answering.push(place)
    }

    const unmounted = unmountedAmong(answering, safeguards)
    for (const place of fresh) if (!unmounted.has(place)) this.#passed.add(place)
    return [...unmounted.keys()]
  }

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
