/** Finds the devices on which files are stored, if the kernel counts what they transfer. */

import { existsSync, readdirSync, readFileSync, realpathSync } from 'node:fs'
import path from 'node:path'
import { fileProtocolOf, fileSystemKind, isFuse } from '../../../shared/file-systems.ts'
import { resolvePath } from '../../../shared/system/paths.ts'
import { diskIn, disksIn } from '../../../work/machines/proc.ts'
import type { DiskSample } from '../../../work/machines/sample.ts'
import { causeOf, withCauses } from '../../../work/results/causes.ts'
import type { StageResult } from '../../../work/types.ts'
import { mountOf, rawNumberOf } from '../../stores/mounts.ts'
import { readTextOrEmpty } from '../../system/cpu.ts'
import { shareOf } from './smb-counters.ts'

export interface Disk {
  /** As in /sys/class/block. */
  readonly name: string
  /** Somebody may have switched its counters off. */
  readonly isCounted: boolean
  /** Disks that it consists of: those of an LVM volume, a RAID or a multipath device. */
  readonly below: readonly Disk[]
}

type NetworkMount =
  | { readonly protocol: 'NFS'; readonly mountPoint: string }
  | { readonly protocol: 'SMB'; readonly mountPoint: string; readonly share: string }

/** `id`: the same for all processes of a host, and different on each host. */
export type Device = { readonly id: string } & ({ readonly disk: Disk } | NetworkMount)

/**
 * Returns the disks and the NFS or SMB mounts that hold these files, for counting their traffic. `files`: absolute paths, which need not
 * exist yet. Empty if all are on file systems such as Lustre, where only the process's own reads are counted. Otherwise null if any file is
 * somewhere else, or if there are no files.
 */
export function devicesOf(files: readonly string[], resolve = resolvePath): readonly Device[] | null {
  const devices = new Map<string, Device>()
  try {
    const host = readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim()
    const places = [...new Set(files.map((file) => resolve(file)))]
    for (const place of places) {
      const device = deviceOf(place, host)
      if (device === null) return places.every(countsOwnReads) ? [] : null
      devices.set(device.id, device)
    }
  } catch {
    return null
  }
  return devices.size === 0 ? null : [...devices.values()]
}

function countsOwnReads(place: string): boolean {
  return fileSystemKind(mountOf(place)?.fileSystem ?? '').counters === 'own reads'
}

function deviceOf(place: string, host: string): Device | null {
  const mount = mountOf(place)
  if (mount === null) return null
  const { fileSystem, mountPoint, number } = mount

  const protocol = fileProtocolOf(fileSystem)
  // Two mounts of one export may share their caches and counters. They then have the same number.
  if (protocol === 'NFS') return { id: `${host} ${number}`, protocol, mountPoint }
  // All mounts of a share are counted together, so they are one device.
  if (protocol === 'SMB') {
    const share = shareOf(mount.device)
    return { id: `${host} ${share}`, protocol, mountPoint, share }
  }

  // With FUSE, another process does the reads.
  if (isFuse(fileSystem)) return null
  // /sys/dev/block has no entry for file systems that aren't on one disk. A raw device has counters of its own.
  const link = `/sys/dev/block/${rawNumberOf(place) ?? number}`
  if (!existsSync(link)) return null
  const name = path.basename(realpathSync(link))
  return existsSync(`${SYSFS}/${name}`) ? { id: `${host} ${name}`, disk: diskCalled(name) } : null
}

const SYSFS = '/sys/class/block'

/** Reads from sysfs what a block device with this name consists of, and whether its I/O is counted. */
export function diskCalled(name: string, sysfs = SYSFS): Disk {
  const folder = realpathSync(`${sysfs}/${name}`)
  // A partition has the settings of its disk, and counters of its own.
  const settings = [`${folder}/queue/iostats`, `${path.dirname(folder)}/queue/iostats`].find(existsSync)
  const slaves = existsSync(`${folder}/slaves`) ? readdirSync(`${folder}/slaves`) : []
  return {
    name,
    isCounted: settings === undefined || readFileSync(settings, 'utf8').trim() !== '0',
    below: slaves.sort().map((slave) => diskCalled(slave, sysfs)),
  }
}

/** /proc/diskstats costs time for each disk and core of the host. It is only cheaper than the disks' own files for more than this many. */
const OWN_FILES_MAX = 64

/** Reads the counters of these disks, as far as the system has them. */
export function readDisks(names: readonly string[], read = readTextOrEmpty): DiskSample[] {
  if (names.length <= OWN_FILES_MAX) return names.flatMap((name) => diskIn(name, read(`${SYSFS}/${name}/stat`)) ?? [])

  const wanted = new Set(names)
  return disksIn(read('/proc/diskstats')).filter(({ name }) => wanted.has(name))
}

/**
 * Returns a function that checks whether one of these result folders is on a device that a stage has used. If so, it marks the traffic of
 * the stage's result, and warns if the load has paused.
 */
export function watchResultFolders(folders: readonly string[] = []): (result: StageResult) => StageResult {
  const ids = folders.flatMap((folder) => devicesOf([path.resolve(folder)]) ?? []).map(({ id }) => id)

  return (result) => {
    const { traffic, pauses = [] } = result
    if (traffic === undefined || !traffic.devices.some(({ id }) => ids.includes(id))) return result

    const marked: StageResult = { ...result, traffic: { ...traffic, hasResults: true } }
    return pauses.length === 0 ? marked : withCauses(marked, [causeOf('RESULTS_ON_TESTED_DISK', {})])
  }
}
