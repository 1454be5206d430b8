/** Where a path of this host leads. */

import { readFileSync, readlinkSync, statSync } from 'node:fs'
import path from 'node:path'
import { fileSystemKind, isFuse } from '../file-systems.ts'
import { codeOf, IoError, orElse } from '../io-errors.ts'
import { MOUNT_TABLE, mountsIn } from '../mount-table.ts'
import { isNamedLikeDevice, plainPath } from '../uri.ts'

/** The limit of Linux. */
const LINKS_MAX = 40

/** Resolves links and `..` in a path. Parts that don't exist yet stay as they are. */
export function resolvePath(place: string): string {
  return resolveOutside(place, []).resolved
}

/** Resolves a path only up to one of these mount points, if it leads to one. That is then `mount`. */
function resolveOutside(place: string, mounts: readonly string[]): { resolved: string; mount?: string } {
  const parts = place.split('/').reverse()
  let current = '/'
  let links = 0
  for (let part = parts.pop(); part !== undefined; part = parts.pop()) {
    if (part === '' || part === '.') continue
    if (part === '..') {
      current = path.dirname(current)
      continue
    }
    const next = current === '/' ? `/${part}` : `${current}/${part}`
    if (mounts.includes(next)) return { resolved: path.join(next, ...parts.reverse()), mount: next }
    const target = linkTarget(next)
    if (target === null) {
      current = next
      continue
    }
    if (++links > LINKS_MAX) throw new IoError('BAD_URI', `Cannot use ${place}: too many symbolic links`)
    if (target.startsWith('/')) current = '/'
    parts.push(...target.split('/').reverse())
  }
  return { resolved: current }
}

function linkTarget(place: string): string | null {
  try {
    return readlinkSync(place)
  } catch (error) {
    // EINVAL means that it isn't a link. Other errors (missing, forbidden) show up again when the path is opened.
    // Deno's sandbox hides the folders above the allowed ones and checks links in them itself.
    const isHidden = error instanceof Error && error.name === 'NotCapable'
    if (codeOf(error) === '' && !isHidden) throw error
    return null
  }
}

/** A plan asks about each of its paths many times, so an answer is kept this long, ms. */
const ANSWER_MS = 500
const ANSWERS_MAX = 10_000
const answers = new Map<string, { readonly isDevice: boolean; readonly at: number }>()

/**
 * Tells whether a path is a block device on this host. A device whose name has vanished stays one, so that nothing is created in its place.
 */
export function isBlockDevice(place: string): boolean {
  const known = answers.get(place)
  if (known !== undefined && performance.now() - known.at < ANSWER_MS) return known.isDevice
  const stats = orElse(() => statSync(resolveLocally(place)), null)
  const isDevice = stats?.isBlockDevice() ?? known?.isDevice ?? false
  if (answers.size >= ANSWERS_MAX) answers.clear()
  answers.set(place, { isDevice, at: performance.now() })
  return isDevice
}

/** Throws before it would enter a mount of a server or of FUSE: if that hangs, it would block this thread. */
function resolveLocally(place: string): string {
  const { resolved, mount } = resolveOutside(place, servedMounts())
  if (mount !== undefined) throw new IoError('NOT_REACHABLE', `${place} is on the mount ${mount}`)
  return resolved
}

/** Resolves a path without waiting for a server: links on a mount of a server or of FUSE stay as they are. */
export function resolveWithoutServers(place: string): string {
  return resolveOutside(place, servedMounts()).resolved
}

function servedMounts(): string[] {
  return mountsIn(readFileSync(MOUNT_TABLE, 'utf8')).flatMap(({ number, device, fileSystem, mountPoint }) => {
    const isOnDisk = !number.startsWith('0:') && device.startsWith('/dev/') && !isFuse(fileSystem)
    const { home } = fileSystemKind(fileSystem)
    return isOnDisk || home === 'host' || home === 'memory' ? [] : mountPoint
  })
}

/**
 * Tells whether a path surely doesn't exist on this host. False if that is unknown, as on a network or FUSE mount, which it doesn't enter.
 */
export function isMissingHere(place: string): boolean {
  return orElse(() => statSync(resolveLocally(place), { throwIfNoEntry: false }) === undefined, false)
}

/**
 * The path of a URI that stands for a device, without a slash at its end. Null for other URIs. A path below /dev counts even if it is
 * missing, except in /dev/shm and /dev/hugepages, which have regular files. Any other path counts if it is a block device on this host.
 */
export function devicePath(uri: string): string | null {
  const place = plainPath(uri)
  return place !== null && (isNamedLikeDevice(place) || isBlockDevice(place)) ? place : null
}

/** Removes the slash at the end of a base URI if it stands for a raw device. Other bases keep their slash. */
export function withoutDeviceSlash(base: string): string {
  return devicePath(base) === null ? base : base.replace(/\/+$/, '')
}
