/** Joins the samples of one machine over time. */

import { sum } from '../../shared/numbers.ts'
import { COUNTERS } from './reading.ts'
import type { CpuSample, MachineSample } from './sample.ts'

/** A joined sample has a part if that is known for this share of its time. One lost reading must not cost the figures of an hour. */
const KNOWN_SHARE_MIN = 0.9

/** A part of a sample. It stands for `weight` times its own time, so that the known parts fill the whole time. */
interface Weighted<Part> {
  readonly part: Part
  readonly seconds: number
  readonly weight: number
}

/**
 * Adds up samples of one machine. The time in which a part is unknown counts like the rest, if it is at most a tenth; otherwise the part
 * is unknown. The busiest core is the mean of each sample's busiest one. An interface has the speed of its last sample.
 */
export function joinMachineSamples(samples: readonly MachineSample[]): MachineSample {
  const seconds = sum(samples, (sample) => sample.seconds)
  const known = <Part>(partOf: (sample: MachineSample) => Part | undefined): Weighted<Part>[] | undefined => {
    const having = samples.filter((sample) => partOf(sample) !== undefined)
    const knownSeconds = sum(having, (sample) => sample.seconds)
    if (knownSeconds === 0 || knownSeconds < KNOWN_SHARE_MIN * seconds) return undefined
    const weight = seconds / knownSeconds
    return having.map((sample) => ({ part: partOf(sample) as Part, seconds: sample.seconds, weight }))
  }

  const cpu = known((sample) => sample.cpu)
  const links = known((sample) => sample.links)
  const tcp = known((sample) => sample.tcp)
  const disks = known((sample) => sample.disks)
  const nfs = known((sample) => sample.nfs)
  return {
    seconds,
    ...(cpu && { cpu: joinCpu(cpu, seconds) }),
    ...(links && { links: addedByName(links, COUNTERS.links) }),
    ...(tcp && { tcp: added(tcp, COUNTERS.tcp) }),
    ...(disks && { disks: addedByName(disks, COUNTERS.disks) }),
    ...(nfs && { nfs: added(nfs, COUNTERS.nfs) }),
  }
}

function joinCpu(parts: readonly Weighted<CpuSample>[], seconds: number): CpuSample {
  return {
    cores: parts.reduce((most, { part }) => Math.max(most, part.cores), 0),
    busySeconds: sum(parts, ({ part, weight }) => part.busySeconds * weight),
    busiestCore: Math.min(1, sum(parts, (one) => one.part.busiestCore * one.seconds * one.weight) / seconds),
  }
}

/** `parts`: at least one. Fields that aren't counters come from the last. */
function added<Key extends string, Part extends Readonly<Record<Key, number>>>(
  parts: readonly Weighted<Part>[],
  keys: readonly Key[],
): Part {
  const totals: Partial<Record<Key, number>> = {}
  for (const key of keys) totals[key] = sum(parts, ({ part, weight }) => part[key] * weight)
  return { ...(parts.at(-1) as Weighted<Part>).part, ...totals }
}

function addedByName<Key extends string, Device extends Readonly<Record<Key, number> & { name: string }>>(
  lists: readonly Weighted<readonly Device[]>[],
  keys: readonly Key[],
): Device[] {
  const byName = new Map<string, Weighted<Device>[]>()
  for (const { part: devices, seconds, weight } of lists) {
    for (const part of devices) {
      const parts = byName.get(part.name) ?? []
      parts.push({ part, seconds, weight })
      byName.set(part.name, parts)
    }
  }
  return [...byName.values()].map((parts) => added(parts, keys))
}

/** Returns a share of a sample, 0..1, as if the machine had worked evenly. It is for a sample that lies only partly in a window. */
export function shareOfSample({ seconds, cpu, links, tcp, disks, nfs }: MachineSample, share: number): MachineSample {
  const scaled = <Key extends string, Part extends Readonly<Record<Key, number>>>(part: Part, keys: readonly Key[]) =>
    added([{ part, seconds, weight: share }], keys)
  return {
    seconds: seconds * share,
    ...(cpu && { cpu: scaled(cpu, ['busySeconds']) }),
    ...(links && { links: links.map((link) => scaled(link, COUNTERS.links)) }),
    ...(tcp && { tcp: scaled(tcp, COUNTERS.tcp) }),
    ...(disks && { disks: disks.map((disk) => scaled(disk, COUNTERS.disks)) }),
    ...(nfs && { nfs: scaled(nfs, COUNTERS.nfs) }),
  }
}
