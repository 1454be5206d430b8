/** What a block device is, and who uses it. Everything here only reads. */

import {
  closeSync,
  constants,
  existsSync,
  openSync,
  readdirSync,
  readFileSync,
  readSync,
  realpathSync,
  statSync,
} from 'node:fs'
import path from 'node:path'
import { resolvePath } from '../../shared/containment.ts'
import { codeOf, describeReason, IoError, orElse } from '../../shared/errors.ts'
import { PAGE_BYTES } from '../../shared/limits.ts'
import { devicePath } from '../../shared/schemes.ts'
import { unescaped } from '../../shared/text.ts'
import type { DeviceRegion } from '../../shared/types.ts'
import { pageAligned, SECTOR_MIN } from '../../system/direct-io.ts'
import { type Signature, signaturesOf } from './signatures.ts'

export interface Device {
  /** With links resolved: `/dev/sdb`. */
  readonly path: string
  /** `8:16`. */
  readonly number: string
  readonly bytes: number
  /** Direct I/O must be aligned to it. */
  readonly sectorBytes: number
  /** What the disk calls itself; for a loop device its file. Null if the system doesn't say. */
  readonly model: string | null
  /** Also those on its partitions. */
  readonly signatures: readonly Signature[]
  /** What uses it or one of its partitions, as far as this process can see: "/dev/sdb1 is mounted at /mnt". */
  readonly uses: readonly string[]
}

/** `uri`: one for which `devicePath` isn't null. Throws IoError NOT_REACHABLE if it is no block device, or can't be read. */
export function lookAtDevice(uri: string): Device {
  const named = devicePath(uri) ?? uri
  try {
    const place = resolvePath(named)
    const stats = statSync(place, { bigint: true })
    if (!stats.isBlockDevice()) {
      const kind = stats.isCharacterDevice() ? 'a character device' : stats.isDirectory() ? 'a folder' : 'a file'
      throw new IoError('NOT_REACHABLE', `${named} is ${kind}, not a block device. "lsblk" lists the block devices`)
    }
    return describe(place, numberOf(stats.rdev))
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

/** Linux spreads the two numbers over the bits of `rdev`: see makedev(3). */
export function numberOf(rdev: bigint): string {
  const major = ((rdev >> 8n) & 0xfffn) | ((rdev >> 32n) & 0xfffff000n)
  const minor = (rdev & 0xffn) | ((rdev >> 12n) & 0xffffff00n)
  return `${major}:${minor}`
}

const textOf = (file: string): string => orElse(() => readFileSync(file, 'utf8').trim(), '')
const namesIn = (folder: string): string[] => orElse(() => readdirSync(folder), [])
/** sysfs counts in sectors of 512 bytes, whatever the device has. */
const bytesIn = (file: string): number => Number(textOf(file)) * SECTOR_MIN

function describe(place: string, number: string): Device {
  const fd = openSync(place, constants.O_RDONLY | constants.O_DIRECT)
  try {
    if (!existsSync(`/sys/dev/block/${number}`)) {
      throw new IoError('NOT_REACHABLE', `Cannot use the device ${place}: /sys doesn't describe it. Mount /sys`)
    }
    const own = realpathSync(`/sys/dev/block/${number}`)
    const bytes = bytesIn(`${own}/size`)
    if (bytes === 0)
      throw new IoError('NOT_REACHABLE', `The device ${place} has a size of 0 bytes: nothing is attached to it`)
    const disk = existsSync(`${own}/partition`) ? path.dirname(own) : own
    const parts = namesIn(own).flatMap((name) => (existsSync(`${own}/${name}/partition`) ? `${own}/${name}` : []))
    const signatures = [
      ...signaturesAt(fd, 0, bytes),
      ...parts.flatMap((part) =>
        signaturesAt(fd, bytesIn(`${part}/start`), bytesIn(`${part}/size`)).map((found) => ({
          ...found,
          what: `${found.what} on ${path.basename(part)}`,
        })),
      ),
    ]
    const model = ['device/model', 'dm/name', 'loop/backing_file']
      .map((file) => textOf(`${disk}/${file}`))
      .find(Boolean)
    const sectorBytes = Number(textOf(`${disk}/queue/logical_block_size`)) || PAGE_BYTES
    // A write to a partition also changes the disk, which a loop device may show.
    const uses = [...[own, ...parts].flatMap(usesOf), ...[...new Set([disk, own, ...parts])].flatMap(loopsOn)]
    return { path: place, number, bytes, sectorBytes, model: model ?? null, signatures, uses }
  } finally {
    closeSync(fd)
  }
}

/** Signatures are read in blocks of this size, so that a device needs about ten reads. */
const WINDOW_BYTES = 256 * 1024
let window: Buffer | undefined

/** Reads directly, because the page cache doesn't have what other hosts or mounted partitions have written. */
function signaturesAt(fd: number, start: number, bytes: number): Signature[] {
  window ??= pageAligned(WINDOW_BYTES)
  const buffer = window
  const blocks = new Map<number, Uint8Array>()
  return signaturesOf((offset, length) => {
    const first = offset - (offset % WINDOW_BYTES)
    if (first >= bytes) return new Uint8Array()
    const block =
      blocks.get(first) ?? new Uint8Array(buffer.subarray(0, readSync(fd, buffer, 0, WINDOW_BYTES, start + first)))
    blocks.set(first, block)
    return block.subarray(offset - first, Math.min(offset + length, bytes) - first)
  }, bytes)
}

/** `folder`: of a disk or partition in sysfs. Mounts of other namespaces are hidden here, but an exclusive open finds them. */
function usesOf(folder: string): string[] {
  const [name, number] = [`/dev/${path.basename(folder)}`, textOf(`${folder}/dev`)]
  const rows = (file: string): string[][] =>
    textOf(file)
      .split('\n')
      .map((line) => line.split(/\s+/))
  // Btrfs has numbers of its own, so the name counts too.
  const mounts = rows('/proc/self/mountinfo').filter((row) => row[2] === number || row[row.indexOf('-') + 2] === name)
  return [
    ...mounts.slice(0, 1).map((row) => `${name} is mounted at ${unescaped(row[4] ?? '')}`),
    ...(rows('/proc/swaps').some(([file]) => file === name) ? [`${name} is used as swap space`] : []),
    ...namesIn(`${folder}/holders`).map((holder) => `${name} is a part of /dev/${holder}`),
  ]
}

/** A loop device doesn't open its device exclusively. */
function loopsOn(folder: string): string[] {
  const name = `/dev/${path.basename(folder)}`
  return namesIn('/sys/block')
    .filter((other) => other.startsWith('loop') && textOf(`/sys/block/${other}/loop/backing_file`) === name)
    .map((loop) => `${name} is behind /dev/${loop}`)
}

/** "/dev/sdb (1.82 TiB, model Samsung SSD 870) contains a GPT partition table". */
export function describeDevice({
  path: place,
  bytes,
  model,
  signatures,
}: Pick<Device, 'path' | 'bytes' | 'model' | 'signatures'>): string {
  const power = Math.min(5, Math.floor(Math.log2(bytes) / 10))
  const size = `${Number((bytes / 1024 ** power).toPrecision(4))} ${['bytes', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'][power]}`
  const made = model === null ? 'unknown model' : model.startsWith('/') ? `loop device on ${model}` : `model ${model}`
  const found = signatures.map(({ what }) => what).join(' and ')
  return `${place} (${size}, ${made}) ${found === '' ? 'has no known signature' : `contains ${found}`}`
}

/** What stays the same when a restart gives the device another name: its size, and its serial number or model. */
function identityOf({ number, bytes, model }: Device): string {
  const files = ['wwid', 'device/wwid', 'serial', 'dm/uuid', '../wwid', '../device/wwid', '../serial']
  const serial = files.map((file) => textOf(`/sys/dev/block/${number}/${file}`)).find(Boolean)
  // The model of a loop device is its file, which may be moved or copied.
  return [`${bytes} bytes`, serial ?? (model?.startsWith('/') ? [] : (model ?? []))].flat().join(', ')
}

/** What tells a disk from another one that gets its name. */
export interface DeviceMarks {
  readonly identity?: string
  readonly signatures?: readonly string[]
}

export function marksOf(device: Device): { identity: string; signatures: string[] } {
  return { identity: identityOf(device), signatures: device.signatures.map(({ what }) => what) }
}

/** Some disks have no serial number, so signatures count too: writes remove them, but add none. */
export function isSameDevice(former: DeviceMarks, { identity, signatures = [] }: DeviceMarks): boolean {
  // The name of a partition changes with that of its disk.
  const kindOf = (signature: string): string => signature.replace(/ on \S+$/, '')
  const known = (former.signatures ?? signatures).map(kindOf)
  return former.identity === identity && signatures.every((one) => known.includes(kindOf(one)))
}

export function describeMarks({ identity, signatures = [] }: DeviceMarks): string {
  return [identity, ...signatures].join(', ')
}

/** Bytes of a device. */
export interface Region {
  readonly offset: number
  readonly bytes: number
}

/** The whole blocks within a plan's `offset` and `size`. Throws IoError BAD_WORK if they don't fit the device. Pure. */
export function regionIn(device: Device, { offset, bytes: size }: DeviceRegion, blockBytes: number): Region {
  const { path: place, sectorBytes } = device
  const bytes = size ?? device.bytes - offset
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
  const stats = orElse(() => statSync(place, { bigint: true }), null)
  return stats?.isBlockDevice() === true ? numberOf(stats.rdev) : null
}
