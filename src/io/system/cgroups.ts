/** The CPU quotas of this process's control group and of its parents, in versions 1 and 2. */

import path from 'node:path'
import { MOUNT_TABLE, mountsIn } from '../../shared/mount-table.ts'

/** The text of a file. Empty if it is missing or hidden. */
export type ReadText = (file: string) => string

export interface CpuGroup {
  readonly folder: string
  /** CPUs that its processes may use together. Null: it has no quota of its own. */
  readonly quota: number | null
  /** The quota is renewed after this time. */
  readonly periodMs: number
  /** Periods in which the group used up its quota and had to wait. */
  readonly throttledPeriods: number
  /** How long the group waited for any quota, summed over CPUs. It also shows parents that a container hides (Linux 6.6). */
  readonly waitedMs: number
}

const USUAL_PERIOD_US = 100_000

/**
 * Reads the CPU quota and the throttling counters of this process's cgroup, and of the parents that it can see. Null if the system doesn't
 * say.
 */
export function cpuGroups(read: ReadText): CpuGroup[] | null {
  const groups = foldersOf(read('/proc/self/cgroup'), read(MOUNT_TABLE)).flatMap(
    (folder) => groupIn(folder, read) ?? [],
  )
  return groups.length === 0 ? null : groups
}

/** A host may have both versions. The CPU controller then belongs to version 1 if that lists it. */
function foldersOf(memberships: string, mountinfo: string): string[] {
  const lines = [...memberships.matchAll(/^\d+:([^:\n]*):(\/.*)$/gm)]
  const v1 = lines.find(([, controllers = '']) => controllers.split(',').includes('cpu'))
  const own = (v1 ?? lines.find(([, controllers]) => controllers === ''))?.[2]
  if (own === undefined) return []
  const mounts = mountsIn(mountinfo).flatMap(({ root, mountPoint, fileSystem, options }) => {
    const hasCpu = v1 ? fileSystem === 'cgroup' && options.includes('cpu') : fileSystem === 'cgroup2'
    // A container may have only a part of the tree mounted, from `root` down.
    const below = path.posix.relative(root, own)
    return hasCpu && !below.startsWith('..') ? [{ mountPoint, names: below.split('/').filter(Boolean) }] : []
  })
  const folders = mounts.flatMap(({ mountPoint, names }) => [
    mountPoint,
    ...names.map((_, at) => path.posix.join(mountPoint, ...names.slice(0, at + 1))),
  ])
  return [...new Set(folders)]
}

function groupIn(folder: string, read: ReadText): CpuGroup | null {
  const stat = read(`${folder}/cpu.stat`)
  if (stat === '') return null
  const both = read(`${folder}/cpu.max`).trim().split(' ')
  const apart = (): string[] => ['quota', 'period'].map((name) => read(`${folder}/cpu.cfs_${name}_us`))
  // Without a quota, version 1 says -1 and version 2 says "max".
  const [quotaUs = 0, periodUs = 0] = (both.length === 2 ? both : apart()).map(Number)
  return {
    folder,
    quota: quotaUs > 0 && periodUs > 0 ? quotaUs / periodUs : null,
    periodMs: (periodUs || USUAL_PERIOD_US) / 1000,
    // A group without the CPU controller has no such line, and no quota.
    throttledPeriods: Number(/^nr_throttled (\d+)$/m.exec(stat)?.[1] ?? 0),
    waitedMs: Number(/^throttled_usec (\d+)$/m.exec(read(`${folder}/cpu.stat.local`))?.[1] ?? 0) / 1000,
  }
}

/** The smallest quota, in CPUs. Null if there is none. */
export function quotaOf(groups: readonly CpuGroup[] | null): number | null {
  const quotas = groups?.flatMap(({ quota }) => quota ?? []) ?? []
  return quotas.length === 0 ? null : Math.min(...quotas)
}

/**
 * Returns the share of `ms` in which a CPU quota throttled the process, 0..1, from two readings of its cgroups. The most throttled cgroup
 * counts, by its throttled periods or its waiting time per CPU. Null if the cgroups are unknown, or the process was moved to others.
 */
export function throttledShare(
  before: readonly CpuGroup[] | null,
  after: readonly CpuGroup[] | null,
  { ms, cpus }: { readonly ms: number; readonly cpus: number },
): number | null {
  if (before === null || after === null) return null
  let most = 0
  for (const group of after) {
    const earlier = before.find(({ folder }) => folder === group.folder)
    if (earlier === undefined) return null
    // One period may have been used up before the measurement, by the work that set it up.
    const periods = Math.max(0, group.throttledPeriods - earlier.throttledPeriods - 1)
    const waitedMs = Math.max(0, (group.waitedMs - earlier.waitedMs) / cpus - group.periodMs)
    most = Math.max(most, periods * group.periodMs, waitedMs)
  }
  return Math.min(1, most / Math.max(1, ms))
}
