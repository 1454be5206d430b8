/** One reading of a machine's counters, which have grown since it started, and the sample between two readings. */

import { medianOf } from '../../shared/numbers.ts'
import type { CpuSample, DiskSample, LinkSample, MachineSample, NfsSample, TcpSample } from './sample.ts'

/** What a core has spent its time on, in any one unit. `busy` includes the time that a hypervisor gave to others, but not `iowait`. */
export interface CoreTimes {
  readonly user: number
  readonly system: number
  readonly iowait: number
  readonly busy: number
  readonly total: number
}

/** By the number of the core. */
export type Cores = ReadonlyMap<number, CoreTimes>

/** The modes of a core's time, in the order of /proc/stat. A guest's time is a part of `user` and `nice`. */
export const CPU_MODES = ['user', 'nice', 'system', 'idle', 'iowait', 'irq', 'softirq', 'steal'] as const

/** `times`: one for each of `CPU_MODES`. Old kernels lack the last ones. */
export function coreTimesOf(times: readonly number[]): CoreTimes {
  const [user = 0, nice = 0, kernel = 0, idle = 0, iowait = 0, irq = 0, softirq = 0, steal = 0] = times
  const system = kernel + irq + softirq
  const busy = user + nice + system + steal
  return { user: user + nice, system, iowait, busy, total: busy + idle + iowait }
}

/** A part that is missing or empty is unknown. Interfaces, disks and the rest have the fields of a sample, as totals. */
export interface MachineReading {
  /** When it was taken, in seconds on any steady clock. */
  readonly atSeconds: number
  /** Any text that changes when the machine restarts. */
  readonly bootId?: string | undefined
  readonly cores?: Cores | undefined
  readonly links?: readonly LinkSample[] | undefined
  readonly tcp?: TcpSample | undefined
  readonly disks?: readonly DiskSample[] | undefined
  readonly nfs?: NfsSample | undefined
}

/** The fields of each part that count something. They can be subtracted and added up. */
export const COUNTERS = {
  links: ['receivedBytes', 'sentBytes'],
  tcp: ['sent', 'retransmitted'],
  disks: ['reads', 'writes', 'readBytes', 'writtenBytes', 'readMs', 'writeMs'],
  nfs: ['requests', 'roundTripMs'],
} as const

/**
 * Returns what a machine did between two readings. Null if it has restarted, or if no time has passed. A part is unknown if one of its
 * counters went back or leapt, or if a core, an interface or a disk came or went: the rest would pass for the whole.
 */
export function sampleBetween(before: MachineReading, after: MachineReading): MachineSample | null {
  const seconds = after.atSeconds - before.atSeconds
  if (!(seconds > 0 && Number.isFinite(seconds)) || before.bootId !== after.bootId) return null

  const cpu = cpuBetween(before.cores, after.cores, seconds)
  const links = increaseOfEach(before.links, after.links, COUNTERS.links)
  const tcp = increaseOf(before.tcp, after.tcp, COUNTERS.tcp)
  const disks = increaseOfEach(before.disks, after.disks, COUNTERS.disks)
  const nfs = increaseOf(before.nfs, after.nfs, COUNTERS.nfs)
  // Some drivers only update their counters once a second.
  const lenientSeconds = Math.max(1, seconds)
  return {
    seconds,
    ...(cpu && { cpu }),
    ...(links?.every((link) => isPossibleLink(link, lenientSeconds)) && { links }),
    ...(tcp && tcp.sent + tcp.retransmitted <= MOST.operations * lenientSeconds && { tcp }),
    ...(disks?.every((disk) => isPossibleDisk(disk, lenientSeconds)) && { disks }),
    ...(nfs && nfs.requests <= MOST.operations * lenientSeconds && { nfs }),
  }
}

/** No device does more in a second, or takes longer for an operation. A virtual machine's card may carry several times its speed. */
const MOST = { bytes: 5e11, operations: 1e9, msPerOperation: 3_600_000, timesSpeed: 10 }
/** The same time passes for all cores. One whose counters grow this many times as much as the median has leapt, as `steal` sometimes does. */
const CORE_LEAP_FACTOR = 10

function isPossibleLink({ receivedBytes, sentBytes, speed }: LinkSample, seconds: number): boolean {
  return Math.max(receivedBytes, sentBytes) <= seconds * (speed === undefined ? MOST.bytes : MOST.timesSpeed * speed)
}

function isPossibleDisk(
  { reads, writes, readBytes, writtenBytes, readMs, writeMs }: DiskSample,
  seconds: number,
): boolean {
  return (
    readBytes + writtenBytes <= MOST.bytes * seconds &&
    reads + writes <= MOST.operations * seconds &&
    readMs + writeMs <= MOST.msPerOperation * Math.max(1, reads + writes)
  )
}

/** Shares come from the cores' own times, as in `sar`, so a reading that arrives late can't make a core more than full. */
function cpuBetween(before: Cores | undefined, after: Cores | undefined, seconds: number): CpuSample | undefined {
  if (before === undefined || after === undefined || before.size !== after.size) return undefined

  const totals: number[] = []
  let [allBusy, allTotal, busiestCore] = [0, 0, 0]
  for (const [core, to] of after) {
    const from = before.get(core)
    if (from === undefined) return undefined
    const [busy, total] = [to.busy - from.busy, to.total - from.total]
    if (!(busy >= 0 && total >= 0 && Number.isFinite(total))) return undefined
    if (total === 0) continue
    // The kernel may take a little idle time back.
    const worked = Math.min(busy, total)
    allBusy += worked
    allTotal += total
    totals.push(total)
    busiestCore = Math.max(busiestCore, worked / total)
  }
  if (allTotal === 0 || hasLeapingCore(totals)) return undefined
  return { cores: after.size, busySeconds: (allBusy / allTotal) * after.size * seconds, busiestCore }
}

function hasLeapingCore(totals: readonly number[]): boolean {
  const [most = 0, ...others] = totals.toSorted((a, b) => b - a)
  return others.length > 0 && most > CORE_LEAP_FACTOR * medianOf(others)
}

function increaseOf<Key extends string, Part extends Readonly<Record<Key, number>>>(
  before: Part | undefined,
  after: Part | undefined,
  keys: readonly Key[],
): Part | undefined {
  if (before === undefined || after === undefined) return undefined

  const increases: Partial<Record<Key, number>> = {}
  for (const key of keys) {
    const increase = after[key] - before[key]
    if (!(increase >= 0 && Number.isFinite(increase))) return undefined
    increases[key] = increase
  }
  return { ...after, ...increases }
}

function increaseOfEach<Key extends string, Device extends Readonly<Record<Key, number> & { name: string }>>(
  before: readonly Device[] | undefined,
  after: readonly Device[] | undefined,
  keys: readonly Key[],
): Device[] | undefined {
  if (after === undefined || after.length === 0 || before?.length !== after.length) return undefined

  const earlier = new Map(before.map((device) => [device.name, device]))
  const increases = after.map((device) => increaseOf(earlier.get(device.name), device, keys))
  return increases.every((device) => device !== undefined) ? increases : undefined
}
