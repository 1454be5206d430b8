/** Reads what an agent's host does, for its rows over time: the CPU, and the disks, interfaces and NFS mounts that lead to the target. */

import { sum } from '../../../shared/numbers.ts'
import { countersByMount, linksIn, tcpIn } from '../../../work/machines/proc.ts'
import { COUNTERS, type Cores, type MachineReading, sampleBetween } from '../../../work/machines/reading.ts'
import type { DiskSample, LinkSample, NfsSample } from '../../../work/machines/sample.ts'
import type { PerfSample } from '../../../work/results/rows.ts'
import type { StageProgress } from '../../../work/types.ts'
import type { Ends } from '../../stores/http/connections.ts'
import { now } from '../../system/clock.ts'
import { cpuTimesBetween, hostCores } from '../../system/cpu.ts'
import { type Device, type Disk, readDisks } from './devices.ts'
import { connectionsOfMounts, interfacesOf, type NetworkHost, THIS_HOST } from './network.ts'

/** The devices or connections through which a stage reaches its storage. */
export interface Target {
  /** Null if they aren't known. */
  readonly devices: readonly Device[] | null
  /** Only on object storage: the connections that the load has used. */
  readonly connections?: (() => readonly Ends[]) | undefined
}

export interface HostReading extends MachineReading {
  /** The cores' times from any source. `cores` only has them if they are exact. */
  readonly anyCores: Cores
}

/** More disks or interfaces are added up as one, so that a row doesn't grow with the host. */
const SINGLY_MAX = 4
/** A mount's connections are in a table of all the host's sockets. If they aren't found, it is read again after twice the time, ms. */
const FIRST_SEARCH_GAP_MS = 1000
/** Progress takes the reading of the last row, unless that is older than this. */
const RECENT_SECONDS = 0.9

/** Takes readings of this host during one stage, and gives the cells of a row for the time between two of them. It needs no root. */
export class HostMeter {
  readonly #target: Target
  readonly #host: NetworkHost
  readonly #clock: () => number
  readonly #disks: readonly string[]
  readonly #nfsMountPoints: readonly string[]
  readonly #isLocal: boolean
  /** The interfaces to the target, as found from this many connections. */
  #interfaces: { readonly connections: number; readonly speeds: ReadonlyMap<string, number | undefined> } = {
    connections: 0,
    speeds: new Map(),
  }
  /** When the connections of mounts may be looked for again, and the wait after that. */
  #nextSearch = { at: 0, gapMs: FIRST_SEARCH_GAP_MS }
  #latest: HostReading
  /** The reading at which the last progress report ended. */
  #lastReported: HostReading

  /** Takes the first reading. `clock`: ms. */
  constructor(target: Target = { devices: null }, host: NetworkHost = THIS_HOST, clock: () => number = now) {
    const devices = target.devices ?? []
    const disks = devices.flatMap((device) => ('disk' in device ? device.disk : []))
    this.#target = target
    this.#host = host
    this.#clock = clock
    this.#disks = [...new Set(countedNames(disks) ?? [])]
    this.#nfsMountPoints = devices.flatMap((one) => ('protocol' in one && one.protocol === 'NFS' ? one.mountPoint : []))
    this.#isLocal = devices.length > 0 && disks.length === devices.length
    this.#latest = this.read()
    this.#lastReported = this.#latest
  }

  get latest(): HostReading {
    return this.#latest
  }

  /** A part that the system hides or lacks is unknown. */
  read(): HostReading {
    const { read } = this.#host
    const { cores, areExact } = hostCores(read)
    const disks = readDisks(this.#disks, read)
    this.#latest = {
      atSeconds: this.#clock() / 1000,
      anyCores: cores,
      cores: areExact ? cores : undefined,
      disks: disks.length === this.#disks.length ? disks : undefined,
      // The interface is only known once the load has connected, so a reading has all.
      links: this.#isLocal ? undefined : linksIn(read('/proc/net/dev')),
      tcp: this.#isLocal ? undefined : tcpIn(read('/proc/net/snmp')),
      nfs: this.#readNfs(),
    }
    return this.#latest
  }

  /** Takes a reading from which progress counts anew. */
  restart(): HostReading {
    this.#lastReported = this.read()
    return this.#lastReported
  }

  /** Returns what the host has done between two readings. Only the interfaces that carry the load are included. */
  between(before: HostReading, after: HostReading): Pick<PerfSample, 'cpu' | 'machine'> {
    const times = cpuTimesBetween(before.anyCores, after.anyCores)
    const cpu = times && { user: perMille(times.user), system: perMille(times.system), iowait: perMille(times.iowait) }

    const speeds = this.#speeds()
    const withOwnLinks = (reading: HostReading): MachineReading => ({
      ...reading,
      links: reading.links?.filter(({ name }) => speeds.has(name)),
    })
    const sample = sampleBetween(withOwnLinks(before), withOwnLinks(after))
    if (sample === null) return { cpu }

    const links = sample.links?.map((link) => withSpeed(link, speeds.get(link.name)))
    const { disks } = sample
    return {
      cpu,
      machine: { ...sample, ...(links && { links: fewLinks(links) }), ...(disks && { disks: fewDisks(disks) }) },
    }
  }

  /** Returns what the host has done since the last call, for a progress report. Undefined if there is no new reading yet. */
  recent(): StageProgress['host'] {
    const seconds = this.#clock() / 1000
    const isOld = seconds - this.#latest.atSeconds > RECENT_SECONDS
    const [from, to] = [this.#lastReported, isOld ? this.read() : this.#latest]
    this.#lastReported = to
    const sample = from === to ? undefined : this.between(from, to).machine
    return sample && { sample, ageSeconds: Math.max(0, seconds - to.atSeconds) }
  }

  #readNfs(): NfsSample | undefined {
    const wanted = this.#nfsMountPoints
    if (wanted.length === 0) return undefined

    const mounts = [...countersByMount(this.#host.read('/proc/self/mountstats'), wanted).values()]
    if (mounts.length < wanted.length) return undefined
    return { requests: sum(mounts, ({ rpc }) => rpc.requests), roundTripMs: sum(mounts, ({ rpc }) => rpc.roundTripMs) }
  }

  /** Returns the network cards that carry the load, each with its speed. Empty while they are unknown. */
  #speeds(): ReadonlyMap<string, number | undefined> {
    const connections = this.#target.connections?.() ?? this.#searchMounts()
    if (connections.length > this.#interfaces.connections) {
      const links = interfacesOf(connections, this.#host).flatMap(({ lowest }) => lowest)
      const speeds = new Map(links.map(({ name, speed }) => [name, speed]))
      this.#interfaces = { connections: connections.length, speeds }
    }
    return this.#interfaces.speeds
  }

  #searchMounts(): readonly Ends[] {
    const { at, gapMs } = this.#nextSearch
    if (this.#interfaces.connections > 0 || this.#clock() < at) return []

    this.#nextSearch = { at: this.#clock() + gapMs, gapMs: 2 * gapMs }
    return connectionsOfMounts(this.#target.devices ?? [], this.#host.read)
  }
}

/**
 * Returns the lowest devices of these disks, as on a server. If those count nothing, the device above them takes their place. Null if a
 * disk isn't counted at all.
 */
function countedNames(disks: readonly Disk[]): string[] | null {
  const names = disks.map(({ name, isCounted, below }) => {
    const lower = below.length > 0 ? countedNames(below) : null
    return lower ?? (isCounted ? [name] : null)
  })
  return names.every((some) => some !== null) ? names.flat() : null
}

function withSpeed(link: LinkSample, speed: number | undefined): LinkSample {
  return speed === undefined ? link : { ...link, speed }
}

function totalsOf<Key extends string>(
  devices: readonly Readonly<Record<Key, number>>[],
  keys: readonly Key[],
): Record<Key, number> {
  return Object.fromEntries(keys.map((key) => [key, sum(devices, (device) => device[key])])) as Record<Key, number>
}

function fewDisks(disks: readonly DiskSample[]): readonly DiskSample[] {
  return disks.length <= SINGLY_MAX ? disks : [{ name: `${disks.length} disks`, ...totalsOf(disks, COUNTERS.disks) }]
}

function fewLinks(links: readonly LinkSample[]): readonly LinkSample[] {
  if (links.length <= SINGLY_MAX) return links

  const speeds = links.flatMap(({ speed }) => speed ?? [])
  const all = { name: `${links.length} interfaces`, ...totalsOf(links, COUNTERS.links) }
  return [withSpeed(all, speeds.length === links.length ? sum(speeds) : undefined)]
}

/** perf_log.tsv has tenths of a percent. */
function perMille(share: number): number {
  return Math.round(share * 1000) / 1000
}
