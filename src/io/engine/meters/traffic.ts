/** Counts what devices and the network do during a stage, to tell whether the load reached the storage, and through what. */

import { readFileSync } from 'node:fs'
import { countersByMount, type MountCounters } from '../../../work/machines/proc.ts'
import type { LinkUse, NameRequests, NetworkUse, NfsUse } from '../../../work/results/evidence.ts'
import type { StageResult } from '../../../work/types.ts'
import type { Ends } from '../../stores/http/connections.ts'
import { now } from '../../system/clock.ts'
import { readTextOrEmpty } from '../../system/cpu.ts'
import { type Device, type Disk, readDisks } from './devices.ts'
import { connectionsOfMounts, measureNetwork } from './network.ts'
import { trafficOfShare } from './smb-counters.ts'

export interface Bytes {
  readonly read: number
  readonly written: number
}

/** Only network mounts have `requests`. */
interface DeviceTraffic extends Bytes {
  readonly requests?: NameRequests
}

interface Counters {
  readonly disks: ReadonlyMap<string, Bytes>
  readonly mounts: ReadonlyMap<string, MountCounters>
  /** The text of /proc/fs/cifs/Stats. */
  readonly smbStats: string
  readonly ownRead: number
}

export interface TrafficOptions {
  /** A process whose reads count too. */
  readonly child?: number | undefined
  /** When the load began, ms. If this thread was busy and is late, the time until now counts like the rest. */
  readonly since?: number
  /** Only on object storage: the connections that the load has used. */
  readonly connections?: (() => readonly Ends[]) | undefined
}

/** Reads the counters of these devices and of the network. The returned function gives their traffic since, as far as the system says. */
export function measureTraffic(
  devices: readonly Device[] | null,
  { child, since, connections }: TrafficOptions = {},
): () => Pick<StageResult, 'traffic' | 'network' | 'nfs'> {
  const before = countersOf(devices)
  const mounts = devices?.filter((device) => 'protocol' in device) ?? []
  const nfsMountPoints = mounts.filter(({ protocol }) => protocol === 'NFS').map(({ mountPoint }) => mountPoint)
  const readNetwork = measureNetwork()
  const firstReadAt = now()
  const readByChild = (): number => (child === undefined ? 0 : ownReadIn(readTextOrEmpty(`/proc/${child}/io`)))
  const childReadBefore = readByChild()

  return () => {
    const after = countersOf(devices)
    const end = now()
    // The first reading may have come after `since`, so counts are scaled up to the whole time.
    const scaled: Scale = (count) =>
      since === undefined ? count : Math.round((count * (end - since)) / Math.max(1, end - firstReadAt))

    const network = readNetwork(connections?.() ?? (mounts.length > 0 ? connectionsOfMounts(mounts) : null))
    const ofNetwork = network ? { network: withScaledBytes(network, scaled) } : {}
    if (devices === null || before === null || after === null) return ofNetwork

    const ofDevices = devices.map((device) => {
      const counted = trafficOf(device, before, after)
      return counted && { id: device.id, ...scaledTraffic(counted, scaled) }
    })
    if (!ofDevices.every((one) => one !== null)) return ofNetwork

    // On NFS and SMB, the kernel reads for the program, so the program's own count says nothing.
    const areAllDisks = devices.every((device) => 'disk' in device)
    // Once a child has ended, its own count is gone, and this process's count includes it.
    const ownRead = after.ownRead + (readByChild() || 0) - before.ownRead - childReadBefore
    return {
      ...ofNetwork,
      traffic: { devices: ofDevices, ownRead: areAllDisks && ownRead >= 0 ? scaled(ownRead) : null },
      ...(nfsMountPoints.length > 0 && { nfs: nfsUse(nfsMountPoints, before.mounts, after.mounts) }),
    }
  }
}

type Scale = (count: number) => number

function scaledTraffic({ read, written, requests: sent }: DeviceTraffic, scaled: Scale): DeviceTraffic {
  const requests = sent && { ...sent, stat: scaled(sent.stat), list: scaled(sent.list), setattr: scaled(sent.setattr) }
  return { read: scaled(read), written: scaled(written), ...(requests && { requests }) }
}

/** Rates are made from the bytes. The other counters are only compared with each other. */
function withScaledBytes(network: NetworkUse, scaled: Scale): NetworkUse {
  const bytesOf = ({ receivedBytes, sentBytes }: LinkUse) => ({
    receivedBytes: receivedBytes && scaled(receivedBytes),
    sentBytes: sentBytes && scaled(sentBytes),
  })
  const links = network.links?.map((link) => ({ ...link, ...bytesOf(link) }))
  return { ...network, ...bytesOf(network), ...(links && { links }) }
}

/** Adds up the RPC requests, their times and the retransmissions of these NFS mounts between two readings. */
export function nfsUse(
  mountPoints: readonly string[],
  before: ReadonlyMap<string, MountCounters>,
  after: ReadonlyMap<string, MountCounters>,
): NfsUse {
  const increase = (what: keyof NfsUse): number =>
    mountPoints.reduce((sum, one) => sum + (difference(before.get(one)?.rpc, after.get(one)?.rpc, what) ?? 0), 0)
  return {
    requests: increase('requests'),
    queueMs: increase('queueMs'),
    roundTripMs: increase('roundTripMs'),
    retransmissions: increase('retransmissions'),
  }
}

/** Null if the system doesn't say. */
function countersOf(devices: readonly Device[] | null): Counters | null {
  if (devices === null) return null
  try {
    const protocols = devices.flatMap((device) => ('protocol' in device ? device.protocol : []))
    const disks = readDisks(devices.flatMap((device) => ('disk' in device ? namesIn(device.disk) : [])))
    return {
      disks: new Map(disks.map((disk) => [disk.name, { read: disk.readBytes, written: disk.writtenBytes }])),
      mounts: protocols.includes('NFS') ? countersByMount(readFileSync('/proc/self/mountstats', 'utf8')) : new Map(),
      smbStats: protocols.includes('SMB') ? readFileSync('/proc/fs/cifs/Stats', 'utf8') : '',
      ownRead: ownReadBytes(),
    }
  } catch {
    return null
  }
}

const namesIn = ({ name, below }: Disk): string[] => [name, ...below.flatMap(namesIn)]

/** Returns the bytes that this process, and its children that have ended, have read from disks. Not a number if the system doesn't say. */
export const ownReadBytes = (): number => ownReadIn(readTextOrEmpty('/proc/self/io'))

/** What the threads of a process, and its children that have ended, have read from disks. Not a number if the system doesn't say. */
function ownReadIn(io: string): number {
  return Number(/^read_bytes: (\d+)$/m.exec(io)?.[1] ?? Number.NaN)
}

/** Null if the counters don't tell. */
function trafficOf(device: Device, before: Counters, after: Counters): DeviceTraffic | null {
  if ('disk' in device) {
    const read = movedByDisk(device.disk, 'read', before.disks, after.disks)
    const written = movedByDisk(device.disk, 'written', before.disks, after.disks)
    return read === null || written === null ? null : { read, written }
  }
  if (device.protocol === 'SMB') return trafficOfShare(device.share, before.smbStats, after.smbStats)

  return trafficOfNfs(before.mounts.get(device.mountPoint), after.mounts.get(device.mountPoint))
}

function trafficOfNfs(before: MountCounters | undefined, after: MountCounters | undefined): DeviceTraffic | null {
  if (before === undefined || after === undefined) return null

  const increase = (what: Exclude<keyof MountCounters, 'rpc'>): number => Math.max(0, after[what] - before[what])
  // The kernel doesn't count the folders that are read, but each takes one open and at least two calls of getdents.
  const folders = Math.min(increase('opens'), Math.floor(increase('getdents') / 2))
  const requests = { stat: increase('stat'), list: increase('list'), setattr: increase('setattr'), folders }

  return { read: increase('read'), written: increase('written'), requests }
}

/**
 * Returns the bytes that a disk has read or written between two readings; null if they aren't counted. For a device on top of other disks,
 * it is the smaller of its own count and their sum, because a mirror writes more to its disks than it is given. If the device counts
 * nothing itself, it is their sum.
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

function difference<Key extends string>(
  before: Record<Key, number> | undefined,
  after: Record<Key, number> | undefined,
  what: Key,
): number | null {
  return before === undefined || after === undefined ? null : Math.max(0, after[what] - before[what])
}
