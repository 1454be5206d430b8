/** Tells file systems of one type apart. Devices may get other names and numbers in a restart, so those don't count. */

import { openSync, readdirSync, readSync, statSync } from 'node:fs'
import { orElse } from '../../../shared/io-errors.ts'
import type { Mount } from '../../stores/mounts.ts'
import { creationTimeOf } from '../../system/creation-time.ts'
import { closingFile } from '../../system/disposables.ts'

/** By the name of each mark. A mark is empty if this process can't find it out. */
export type Marks = Readonly<Record<string, string>>

const BY_UUID = '/dev/disk/by-uuid'
/** The UUID's position in the superblock of ext2 to ext4, which the kernel keeps in memory. */
const EXT_UUID_AT = 0x468

/**
 * Returns what identifies a mounted volume: the UUID and creation time of ext, XFS, btrfs or f2fs, nothing for other file systems on a
 * device, and the mount's source for the rest. It asks no server, so it doesn't hang with a network file system.
 */
export function volumeMarks({ device, fileSystem, mountPoint }: Mount): Marks {
  if (!device.startsWith('/dev/')) return { source: device }
  if (!/^(ext[234]|xfs|btrfs|f2fs)$/.test(fileSystem)) return {}
  const stored = fileSystem.startsWith('ext') ? orElse(() => extUuid(device), '') : ''
  return {
    UUID: stored || orElse(() => listedUuid(device), ''),
    'creation time': orElse(() => birthOf(mountPoint), ''),
  }
}

function extUuid(device: string): string {
  const uuid = Buffer.alloc(16)
  using opened = closingFile(openSync(device, 'r'))
  readSync(opened.fd, uuid, 0, uuid.length, EXT_UUID_AT)
  return uuid.toString('hex').replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')
}

function listedUuid(device: string): string {
  const { rdev } = statSync(device)
  return readdirSync(BY_UUID).find((uuid) => statSync(`${BY_UUID}/${uuid}`).rdev === rdev) ?? ''
}

function birthOf(folder: string): string {
  const ms = Math.floor(creationTimeOf(statSync(folder)))
  return ms > 0 ? new Date(ms).toISOString() : ''
}
