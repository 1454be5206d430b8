/** What a block device is, and who uses it. Everything here only reads. */

import { closeSync, existsSync, openSync, readdirSync, readFileSync, realpathSync, statSync } from 'node:fs'
import { hostname } from 'node:os'
import path from 'node:path'
import { codeOf, describeReason, IoError, orElse } from '../../../shared/io-errors.ts'
import { MOUNT_TABLE, mountsIn, unescaped } from '../../../shared/mount-table.ts'
import { localPath } from '../../../shared/schemes.ts'
import { devicePath, isBlockDevice, resolvePath } from '../../../shared/system/paths.ts'
import { PAGE_BYTES } from '../../../work/limits.ts'
import type { DeviceRegion } from '../../../work/types.ts'
import { SECTOR_MIN } from '../../system/direct-io.ts'
import { type Contents, contentsOf } from './contents.ts'
import type { Region } from './partitions.ts'

export interface Device extends Contents {
  /** With links resolved: `/dev/sdb`. */
  readonly path: string
  /** `8:16`. */
  readonly number: string
  readonly bytes: number
  /** Direct I/O must be aligned to it. */
  readonly sectorBytes: number
  /** What the disk calls itself; for a loop device its file. Null if the system doesn't say. */
  readonly model: string | null
  /** What uses it or one of its partitions, as far as this process can see: "/dev/sdb1 is mounted at /mnt". */
  readonly uses: readonly string[]
}

/** Inspects the block device with this URI or full path. Throws IoError NOT_REACHABLE if it is none, or can't be read. */
export function lookAtDevice(uri: string): Device {
  const named = devicePath(uri) ?? localPath(uri) ?? uri
  try {
    const place = resolvePath(named)
    const stats = statSync(place, { bigint: true })
    if (!stats.isBlockDevice()) {
      const kind = stats.isCharacterDevice() ? 'a character device' : stats.isDirectory() ? 'a folder' : 'a file'
      throw new IoError('NOT_REACHABLE', `${named} is ${kind}, not a block device. "lsblk" lists the block devices`)
    }
    return readFromSysfs(place, numberOf(stats.rdev))
  } catch (error) {
    throw error instanceof IoError ? error : openFailure('NOT_REACHABLE', 'read', named, error)
  }
}

/** The error for a device that can't be opened, with advice. */
export function openFailure(code: IoError['code'], verb: string, place: string, cause: unknown): IoError {
  const access = 'Run Paceline as root, or give this user access to the device (often by the group "disk")'
  const advice: Readonly<Record<string, string>> = {
    ENOENT: '"lsblk" lists the block devices',
    EACCES: access,
    EPERM: `${access}. In a container, the device must also be passed in`,
  }
  const isDeno = cause instanceof Error && cause.name === 'NotCapable'
  const why = isDeno
    ? 'Deno opens devices only with all permissions. Start it with -A'
    : [describeReason(cause), advice[codeOf(cause)] ?? []].flat().join('. ')
  return new IoError(code, `Cannot ${verb} the device ${place}: ${why}`, { cause })
}

/** Returns a device number as `major:minor`. Linux spreads the two numbers over the bits of `rdev`: see makedev(3). */
export function numberOf(rdev: bigint): string {
  const major = ((rdev >> 8n) & 0xfffn) | ((rdev >> 32n) & 0xfffff000n)
  const minor = (rdev & 0xffn) | ((rdev >> 12n) & 0xffffff00n)
  return `${major}:${minor}`
}

const textOf = (file: string): string => orElse(() => readFileSync(file, 'utf8').trim(), '')
const namesIn = (folder: string): string[] => orElse(() => readdirSync(folder), [])
/** sysfs counts in sectors of 512 bytes, whatever the device has. */
const bytesIn = (file: string): number => Number(textOf(file)) * SECTOR_MIN

/** `own`, `disk` and `partitions` are folders in sysfs: of the device, of its disk if it is a partition, and of its own partitions. */
function readFromSysfs(place: string, number: string): Device {
  // A missing permission is the more useful error.
  closeSync(openSync(place, 'r'))
  if (!existsSync(`/sys/dev/block/${number}`)) {
    throw new IoError('NOT_REACHABLE', `Cannot use the device ${place}: /sys doesn't describe it. Mount /sys`)
  }
  const own = realpathSync(`/sys/dev/block/${number}`)
  const bytes = bytesIn(`${own}/size`)
  if (bytes === 0)
    throw new IoError('NOT_REACHABLE', `The device ${place} has a size of 0 bytes: nothing is attached to it`)
  const disk = existsSync(`${own}/partition`) ? path.dirname(own) : own
  const partitions = namesIn(own).flatMap((name) => (existsSync(`${own}/${name}/partition`) ? `${own}/${name}` : []))
  const model = ['device/model', 'dm/name', 'loop/backing_file'].map((file) => textOf(`${disk}/${file}`)).find(Boolean)
  const sectorBytes = Number(textOf(`${disk}/queue/logical_block_size`)) || PAGE_BYTES
  const mapped = partitions.map((part) => ({
    name: path.basename(part),
    offset: bytesIn(`${part}/start`),
    bytes: bytesIn(`${part}/size`),
  }))
  // kpartx maps a partition as a volume on top of its disk.
  const isMappedPartition = /^part\d+-/.test(textOf(`${own}/dm/uuid`))
  const [below] = isMappedPartition ? namesIn(`${own}/slaves`) : []
  const whole = below === undefined ? disk : `${own}/slaves/${below}`
  const contents = contentsOf({ path: place, bytes, sectorBytes, mapped, disk: whole === own ? null : diskAt(whole) })
  // A write to a partition also changes the disk, which a loop device may show.
  const uses = [...[own, ...partitions].flatMap(usesOf), ...[...new Set([disk, own, ...partitions])].flatMap(loopsOn)]
  return { path: place, number, bytes, sectorBytes, model: model ?? null, ...contents, uses }
}

/** `folder`: in sysfs. */
function diskAt(folder: string): { name: string; path: string | null; bytes: number } {
  const name = path.basename(folder).replaceAll('!', '/')
  return { name, path: leadsTo(`/dev/${name}`, folder) ? `/dev/${name}` : null, bytes: bytesIn(`${folder}/size`) }
}

/** Whether a path is one of the names of the device that `folder` describes in sysfs. */
function leadsTo(place: string, folder: string): boolean {
  return place.startsWith('/') && isBlockDevice(place) && deviceNumberAt(place) === textOf(`${folder}/dev`)
}

/** Describes what uses the disk or partition with this folder in sysfs. Mounts of other namespaces are hidden here. */
function usesOf(folder: string): string[] {
  const [name, number] = [`/dev/${path.basename(folder)}`, textOf(`${folder}/dev`)]
  const rows = (file: string): string[][] =>
    textOf(file)
      .split('\n')
      .map((line) => line.split(/\s+/))
  // Btrfs has numbers of its own, so the name counts too.
  const mounts = mountsIn(textOf(MOUNT_TABLE)).filter((mount) => mount.number === number || mount.device === name)
  return [
    ...mounts.slice(0, 1).map(({ mountPoint }) => `${name} is mounted at ${mountPoint}`),
    ...(rows('/proc/swaps').some(([file = '']) => file === name || leadsTo(unescaped(file), folder))
      ? [`${name} is used as swap space`]
      : []),
    ...namesIn(`${folder}/holders`).map((holder) => `${name} is a part of /dev/${holder}`),
  ]
}

/** Describes the loop devices on top of a device. An exclusive open doesn't find them, because they don't hold it exclusively. */
function loopsOn(folder: string): string[] {
  const name = `/dev/${path.basename(folder)}`
  return namesIn('/sys/block')
    .filter((other) => {
      const file = other.startsWith('loop') ? textOf(`/sys/block/${other}/loop/backing_file`) : ''
      return file === name || leadsTo(file, folder)
    })
    .map((loop) => `${name} is behind /dev/${loop}`)
}

/** Returns a sentence such as "/dev/sdb (1.82 TiB, model Samsung SSD 870) contains a GPT partition table". */
export function describeDevice(device: Pick<Device, 'path' | 'bytes' | 'model'> & Contents): string {
  const { path: place, bytes, model, signatures, isCommonOnly, probeFailure } = device
  const power = Math.min(5, Math.floor(Math.log2(bytes) / 10))
  const size = `${Number((bytes / 1024 ** power).toPrecision(4))} ${['bytes', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'][power]}`
  const made = model === null ? 'unknown model' : model.startsWith('/') ? `loop device on ${model}` : `model ${model}`
  const found = signatures.map(({ what }) => what).join(' and ')
  const why = probeFailure ?? (isCommonOnly === true ? "blkid of util-linux isn't installed" : null)
  const limit = why === null ? '' : `. Only the common signatures were looked for, because ${why}`
  return `${place} (${size}, ${made}) ${found === '' ? 'has no known signature' : `contains ${found}`}${limit}`
}

/** What stays the same when a restart gives the device another name: its size, and its serial number or model. */
function identityOf({ number, bytes, model }: Device): string {
  const files = ['wwid', 'device/wwid', 'serial', 'dm/uuid', '../wwid', '../device/wwid', '../serial']
  const serial = files.map((file) => textOf(`/sys/dev/block/${number}/${file}`)).find(Boolean)
  // The model of a loop device is its file, which may be moved or copied.
  return [`${bytes} bytes`, serial ?? (model?.startsWith('/') ? [] : (model ?? []))].flat().join(', ')
}

/**
 * World Wide Names and UUIDs that aren't all zeros, such as `naa.5000c500a1b2c3d4` or, behind multipath, `part1-mpath-35000c500a1b2c3d4`.
 * Other serial numbers repeat: the disks of virtual machines often have the same one.
 */
const UNIQUE_NAME = /^(naa\.|eui\.|uuid\.|(part\d+-)?mpath-(3|eui\.|uuid\.))(?!0*$)[\da-f-]{16,}$/i

/**
 * Returns an ID of a device that is equal on two hosts only if they reach the same device. Without a unique name such as a WWN, it is only
 * equal on one kernel. `read`: gives the text of a file of the system, or nothing.
 */
export function globalIdOf({ number, bytes }: Pick<Device, 'number' | 'bytes'>, read = textOf): string {
  const own = `/sys/dev/block/${number}`
  const partition = read(`${own}/partition`)
  const disk = partition === '' ? own : `${own}/..`
  const name = ['wwid', 'device/wwid', 'dm/uuid']
    .map((file) => read(`${disk}/${file}`))
    .find((one) => UNIQUE_NAME.test(one))
  if (name !== undefined) return `${name} ${partition} ${bytes}`

  return `${read('/proc/sys/kernel/random/boot_id') || orElse(hostname, '')} ${number}`
}

/** What tells a disk from another one that gets its name. */
export interface DeviceMarks {
  readonly identity?: string
  readonly signatures?: readonly string[]
}

/** Returns what `isSameDevice` compares after a restart. */
export function marksOf(device: Device): { identity: string; signatures: string[] } {
  return { identity: identityOf(device), signatures: device.signatures.map(({ what }) => what) }
}

/** Whether a device has the same identity, and no new signatures. Some disks have no serial number, and writes only remove signatures. */
export function isSameDevice(former: DeviceMarks, { identity, signatures = [] }: DeviceMarks): boolean {
  // The name of a partition changes with that of its disk.
  const kindOf = (signature: string): string => signature.replace(/ on (the partition at byte )?\S+$/, '')
  const known = (former.signatures ?? signatures).map(kindOf)
  return former.identity === identity && signatures.every((one) => known.includes(kindOf(one)))
}

export function describeMarks({ identity, signatures = [] }: DeviceMarks): string {
  return [identity, ...signatures].join(', ')
}

/**
 * Returns the byte range of a device that a plan uses: `size` bytes from `offset`, cut to whole blocks. Without a size, it goes to the
 * device's end, or with `endMax` to that offset, but at most over the whole MiB that the device has left. Throws IoError BAD_WORK if the
 * range doesn't fit the device, is less than a block, or isn't aligned to sectors. Pure.
 */
export function regionIn(device: Device, { offset, bytes: size, endMax }: DeviceRegion, blockBytes: number): Region {
  const { path: place, sectorBytes } = device
  const rest = device.bytes - offset
  const bytes = size ?? (endMax === undefined ? rest : Math.min(endMax - offset, rest - (rest % 2 ** 20)))
  if (bytes <= 0 || offset + bytes > device.bytes) {
    const wanted = size === null ? `offset ${offset} is` : `offset ${offset} and size ${size} end`
    throw new IoError('BAD_WORK', `${wanted} beyond the device ${place}, which has ${device.bytes} bytes`)
  }
  for (const [key, value] of Object.entries({ offset, block_size: blockBytes })) {
    if (value % sectorBytes === 0) continue
    throw new IoError(
      'BAD_WORK',
      `The device ${place} has sectors of ${sectorBytes} bytes: ${key} ${value} must be a multiple of that`,
    )
  }
  if (bytes < blockBytes) {
    throw new IoError(
      'BAD_WORK',
      `block_size ${blockBytes} is larger than the ${bytes} bytes that the plan uses of ${place}`,
    )
  }
  return { offset, bytes: bytes - (bytes % blockBytes) }
}

/** `8:16` if the path leads to a block device, otherwise null. */
export function deviceNumberAt(place: string): string | null {
  const stats = orElse(() => statSync(place, { bigint: true, throwIfNoEntry: false }), null)
  return stats?.isBlockDevice() === true ? numberOf(stats.rdev) : null
}
