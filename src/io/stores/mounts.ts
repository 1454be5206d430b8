/** Which device and file system a path is on. */

import { readdirSync, readFileSync } from 'node:fs'
import { FILE_SYSTEMS, fileSystemKind, isFuse } from '../../shared/file-systems.ts'
import { orElse } from '../../shared/io-errors.ts'
import { findMount, findOption, MOUNT_TABLE, type Mount } from '../../shared/mount-table.ts'
import { isBlockDevice, resolvePath } from '../../shared/system/paths.ts'
import { deviceNumberAt } from './device/device.ts'

export type { Mount }

/** Returns the mount that a path is on. `path`: absolute, without links. Null if the system has no `/proc/self/mountinfo`. */
export function mountOf(path: string): Mount | null {
  return orElse(() => findMount(path, readFileSync(MOUNT_TABLE, 'utf8')), null)
}

/** Returns the type of the file system that a path is on, as in the table of mounts. Empty if the system doesn't say. */
export function fileSystemOf(path: string): string {
  return mountOf(resolvePath(path))?.fileSystem ?? ''
}

/** Returns the device number, such as `8:16`, if the path names a block device; null otherwise. */
export function rawNumberOf(path: string): string | null {
  return isBlockDevice(path) ? deviceNumberAt(path) : null
}

/**
 * Tells whether a path is a block device of this host, or lies on a file system that is mounted from one, other than through FUSE. False if
 * the system doesn't say.
 */
export function isOnDevice(path: string): boolean {
  if (rawNumberOf(path) !== null) return true
  const mount = mountOf(resolvePath(path))
  return mount?.device.startsWith('/dev/') === true && !isFuse(mount.fileSystem)
}

/** Whether the disk takes all requests through one queue, as SATA disks and many virtual ones do. False if the system doesn't say. */
export function hasOneQueue(path: string): boolean {
  const disk = `/sys/dev/block/${rawNumberOf(path) ?? mountOf(resolvePath(path))?.number}`
  // A partition has the queues of its disk.
  return [`${disk}/mq`, `${disk}/../mq`].some((queues) => orElse(() => readdirSync(queues).length === 1, false))
}

/**
 * Returns those options and client settings of a mount that decide which known limits of its file system apply, and the protocol version
 * (`vers`). The others are left out, because they are long, or name users and addresses.
 */
export function optionsAboutLimits(mount: Mount, proc = '/proc/fs'): string[] {
  const limits = Object.values(fileSystemKind(mount.fileSystem).limits ?? {})
  const nameOf = (option: string): string => option.replace(/=.*/, '')
  const names = new Set([
    'vers',
    ...limits.flatMap((limit) => [limit.with ?? [], limit.unless ?? []].flat().map(nameOf)),
  ])

  const all = [...mount.options, ...orElse(() => clientSettings(mount, proc), [])]
  return all.filter((option) => names.has(nameOf(option)) && /^[\w.=]{1,40}$/.test(option))
}

/** What some clients keep outside the table of mounts, written like options. */
function clientSettings({ fileSystem, options }: Mount, proc: string): string[] {
  const kind = fileSystemKind(fileSystem)
  const read = (file: string): string => readFileSync(`${proc}/${file}`, 'utf8').trim()
  if (kind === FILE_SYSTEMS.SMB) return [`LookupCacheEnabled=${read('cifs/LookupCacheEnabled')}`]
  if (kind !== FILE_SYSTEMS.BeeGFS) return []

  // Each mount has a folder there. If several may be this one's, only what they agree on is known.
  const file = findOption(options, ['cfgFile'])
  const [first = [], ...others] = readdirSync(`${proc}/beegfs`)
    .map((client) => read(`beegfs/${client}/config`).replaceAll(' = ', '=').split('\n'))
    .filter((settings) => file === undefined || settings.includes(file))
  return first.filter((setting) => others.every((other) => other.includes(setting)))
}
