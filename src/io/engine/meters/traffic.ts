/** Counts what devices do during a stage, to tell whether the load reached them. */

import { readFileSync } from 'node:fs'
import { unescaped } from '../../shared/text.ts'
import type { StageResult } from '../../shared/types.ts'
import { now } from '../../system/clock.ts'
import { textOf } from '../../system/cpu.ts'
import type { Device, Disk } from './devices.ts'

export interface Bytes {
  readonly read: number
  readonly written: number
}

interface Counters {
  readonly disks: ReadonlyMap<string, Bytes>
  readonly mounts: ReadonlyMap<string, Bytes>
  readonly ownRead: number
}

const SECTOR_BYTES = 512

export interface TrafficOptions {
  /** A process whose reads count too. It must have ended when the returned function is called. */
  readonly child?: number | undefined
  /** When the load began, ms. If this thread was busy and is late, the time until now counts like the rest. */
  readonly since?: number
}

/** Call the returned function at the end. Its result is empty if the devices aren't known. */
export function measureTraffic(
  devices: readonly Device[] | null,
  { child, since }: TrafficOptions = {},
): () => Pick<StageResult, 'traffic'> {
  const before = countersOf(devices)
  const at = now()
  const childRead = child === undefined ? 0 : ownReadIn(textOf(`/proc/${child}/io`))
  return () => {
    const after = countersOf(devices)
    if (devices === null || before === null || after === null) return {}
    const end = now()
    const whole = (bytes: number): number =>
      since === undefined ? bytes : Math.round((bytes * (end - since)) / Math.max(1, end - at))
    const moved = devices.map((device) => {
      const read = movedBy(device, 'read', before, after)
      const written = movedBy(device, 'written', before, after)
      return read === null || written === null ? null : { id: device.id, read: whole(read), written: whole(written) }
    })
    const known = moved.filter((one) => one !== null)
    if (known.length < moved.length) return {}
    // On a network file system, the kernel reads for the program.
    const isOwn = devices.every((device) => 'disk' in device)
    const ownRead = after.ownRead - before.ownRead - childRead
    return { traffic: { devices: known, ownRead: isOwn && ownRead >= 0 ? whole(ownRead) : null } }
  }
}

/** Null if the system doesn't say. */
function countersOf(devices: readonly Device[] | null): Counters | null {
  if (devices === null) return null
  try {
    const onNetwork = devices.some((device) => 'mountPoint' in device)
    return {
      disks: bytesByDisk(readFileSync('/proc/diskstats', 'utf8')),
      mounts: onNetwork ? bytesByMount(readFileSync('/proc/self/mountstats', 'utf8')) : new Map(),
      ownRead: ownReadBytes(),
    }
  } catch {
    return null
  }
}

export const ownReadBytes = (): number => ownReadIn(textOf('/proc/self/io'))

/** What the threads of a process, and its children that have ended, have read from disks. Not a number if the system doesn't say. */
function ownReadIn(io: string): number {
  return Number(/^read_bytes: (\d+)$/m.exec(io)?.[1] ?? Number.NaN)
}

/** `diskstats`: see its page in the kernel's documentation. By name. */
export function bytesByDisk(diskstats: string): Map<string, Bytes> {
  const rows = diskstats.split('\n').map((line) => line.trim().split(/\s+/))
  return new Map(
    rows.map(([, , name = '', , , read, , , , written]) => [
      name,
      { read: Number(read) * SECTOR_BYTES, written: Number(written) * SECTOR_BYTES },
    ]),
  )
}

/** What NFS servers have sent and received. By mount point. */
export function bytesByMount(mountstats: string): Map<string, Bytes> {
  const mounts = new Map<string, Bytes>()
  let mountPoint = ''
  for (const line of mountstats.split('\n')) {
    mountPoint = /^device \S+ mounted on (\S+) with fstype /.exec(line)?.[1] ?? mountPoint
    const [name, ...numbers] = line.trim().split(/\s+/)
    if (name === 'bytes:') {
      mounts.set(unescaped(mountPoint), { read: Number(numbers[4]), written: Number(numbers[5]) })
    }
  }
  return mounts
}

function movedBy(device: Device, what: keyof Bytes, before: Counters, after: Counters): number | null {
  if ('disk' in device) return movedByDisk(device.disk, what, before.disks, after.disks)
  return difference(before.mounts.get(device.mountPoint), after.mounts.get(device.mountPoint), what)
}

/**
 * A mirror writes more to its disks than it is given, and a device that stands for others may not count at all. Null if nobody
 * counts.
 */
export function movedByDisk(
  { name, isCounted, below }: Disk,
  what: keyof Bytes,
  before: ReadonlyMap<string, Bytes>,
  after: ReadonlyMap<string, Bytes>,
): number | null {
  const own = difference(before.get(name), after.get(name), what)
  if (below.length === 0) return isCounted ? own : null
  const parts = below.map((disk) => movedByDisk(disk, what, before, after))
  if (parts.includes(null)) return own === 0 ? null : own
  const sum = parts.reduce<number>((total, part) => total + (part ?? 0), 0)
  return own === null || own === 0 ? sum : Math.min(own, sum)
}

function difference(before: Bytes | undefined, after: Bytes | undefined, what: keyof Bytes): number | null {
  return before === undefined || after === undefined ? null : Math.max(0, after[what] - before[what])
}
