/** Describes the disk of one host, so that an audit can tell whether it is mounted again. These calls may block: use a thread. */

import { statfsSync, statSync } from 'node:fs'
import { isOfOneHost } from '../../../shared/file-systems.ts'
import { orElse } from '../../../shared/io-errors.ts'
import { resolvePath } from '../../../shared/system/paths.ts'
import type { Disk, Home } from '../../../work/kinds/integrity/data.ts'
import { type Device, marksOf } from '../../stores/device/device.ts'
import { mountOf } from '../../stores/mounts.ts'
import { bootId, hostName } from '../../system/environment.ts'

/** Undefined for a network file system, or if the system doesn't say. `folder` need not exist. */
function diskOf(folder: string): Disk | undefined {
  const { mountPoint = '', fileSystem = '' } = mountOf(resolvePath(folder)) ?? {}
  if (!isOfOneHost(fileSystem)) return undefined
  const blocks = orElse(() => statfsSync(mountPoint).blocks, 0)
  return { host: hostName(), boot: bootId(), mountPoint, fileSystem, blocks }
}

/** Returns the identity of a folder, and of the local disk that it is on. Undefined unless the folder is on a disk of this host. */
export function homeOf(folder: string): Home | undefined {
  const disk = diskOf(folder)
  if (disk === undefined) return undefined
  const { dev, ino } = statSync(folder, { bigint: true })
  return { id: `${disk.boot} ${dev} ${ino}`, disk }
}

/** Returns the identity of a raw device, with its host and the marks by which it is recognized later. */
export function homeOfDevice(device: Device): Home & { readonly disk: Disk } {
  const marks = marksOf(device)
  const disk = { host: hostName(), boot: bootId(), mountPoint: '', fileSystem: '', blocks: 0, ...marks }
  return { id: `${disk.boot} ${device.number}`, disk }
}

/** Tells whether `folder` lies on a mount with the mount point that was recorded in `disk`, whichever file system is there. */
export function hasMount(folder: string, disk: Disk): boolean {
  return mountOf(resolvePath(folder))?.mountPoint === disk.mountPoint
}

/**
 * Tells whether `folder` is on a local disk with the mount point, type and size recorded in `disk`, so that a missing folder is a loss. The
 * root file system is always mounted, so it only counts after a restart of the host: until then, somebody may just have moved the folder.
 */
export function isBack(folder: string, disk: Disk): boolean {
  const now = diskOf(folder)
  const isSame = now?.mountPoint === disk.mountPoint && now.fileSystem === disk.fileSystem && now.blocks === disk.blocks
  return isSame && (disk.mountPoint !== '/' || now.boot !== disk.boot)
}
