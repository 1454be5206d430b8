/** How busy the machine and this process are. If they are, the results may show the client instead of the storage. */

import { readFileSync } from 'node:fs'
import os from 'node:os'
import { performance as eventLoop } from 'node:perf_hooks'
import { orElse } from '../../shared/io-errors.ts'
import { coresIn } from '../../work/machines/proc.ts'
import type { Cores, CoreTimes } from '../../work/machines/reading.ts'
import type { CpuRoom } from '../../work/types.ts'
import { cpuGroups, quotaOf, type ReadText, throttledShare } from './cgroups.ts'

/** Reads a file as text. Returns '' if the system doesn't have the file, or hides it. */
export const readTextOrEmpty: ReadText = (file) => orElse(() => readFileSync(file, 'utf8'), '')

/** How many CPUs this process may use: those of its affinity and cpuset, or its quota, such as 0.5, if that is less. */
export function usableCpus(read: ReadText = readTextOrEmpty): number {
  const cpus = allowedCpus(readCores(read), read)?.length ?? orElse(os.availableParallelism, 1)
  return Math.min(cpus, quotaOf(cpuGroups(read)) ?? cpus)
}

/** Returns the host's memory in bytes, or the control group's limit if that is less. Infinite if the runtime tells neither. */
export function usableMemory(): number {
  const limits = [() => os.totalmem(), () => process.constrainedMemory()].map((read) => orElse(read, 0))
  return Math.min(...limits.filter((bytes) => bytes > 0))
}

export interface CpuShare {
  /** 0..1 of all cores; null if unknown. */
  readonly host: number | null
  readonly process: number | null
}

/** Starts to measure how busy the CPUs are. The returned function gives the shares of the host and of this process since the call. */
export function measureCpu(): () => CpuShare {
  const [before, used] = [readCores(readTextOrEmpty), measureProcess()]
  return () => {
    const cpus = used()
    return {
      host: shareOf('busy', before, readCores(readTextOrEmpty)),
      process: cpus === null ? null : clamp(cpus / Math.max(1, os.availableParallelism())),
    }
  }
}

/**
 * Starts to measure how much CPU capacity this process has left. The returned function says how many CPUs it may use, how busy they were
 * since the call, its quota, and how much that throttled it. Child processes have the same CPUs and quota.
 */
export function measureRoom(read: ReadText = readTextOrEmpty, clock = (): number => performance.now()): () => CpuRoom {
  const [cores, groups, at] = [readCores(read), cpuGroups(read), clock()]
  return () => {
    const [coresAfter, groupsAfter, ms] = [readCores(read), cpuGroups(read), clock() - at]
    const allowed = allowedCpus(coresAfter, read)
    return {
      cpus: allowed?.length ?? null,
      hostCpus: coresAfter.size === 0 ? null : coresAfter.size,
      busy: allowed === null ? null : shareOf('busy', cores, coresAfter, allowed),
      quota: quotaOf(groupsAfter),
      throttled: throttledShare(groups, groupsAfter, { ms, cpus: allowed?.length ?? 1 }),
    }
  }
}

/** The returned function says how many CPUs all threads of this process have kept busy since the call. Null if unknown. */
function measureProcess(): () => number | null {
  const usedMs = (): number => {
    const { user, system } = process.cpuUsage()
    return (user + system) / 1000
  }
  const [before, at] = [orElse(usedMs, Number.NaN), performance.now()]
  return () => {
    const cpus = (orElse(usedMs, Number.NaN) - before) / (performance.now() - at)
    return Number.isFinite(cpus) ? cpus : null
  }
}

/**
 * Starts to measure this thread. The returned function says for which share of the time since the call it was busy, 0..1, or null if that
 * is unknown. `spunMs`: all the time so far in which it only seemed busy.
 */
export function measureThread(spunMs = (): number => 0): () => number | null {
  const busyMs = (): number => activeMs() - spunMs()
  const activeMs = (): number => {
    if (process.versions.deno === undefined) return eventLoop.eventLoopUtilization().active
    // Deno doesn't measure its event loop. The kernel says how long the thread ran and waited for a CPU, in ns.
    const [ran = 0, waited = 0] = readTextOrEmpty('/proc/thread-self/schedstat').split(' ').map(Number)
    if (ran > 0) return (ran + waited) / 1e6
    // This lacks the waits, which show as saturated CPUs.
    const { user, system } = process.threadCpuUsage()
    return (user + system) / 1000
  }
  const [before, at] = [orElse(busyMs, Number.NaN), performance.now()]
  return () => clamp((orElse(busyMs, Number.NaN) - before) / (performance.now() - at))
}

/** Returns the host's shares of user, system and iowait time between two readings: 0..1 of all cores, or null if unknown. */
export function cpuTimesBetween(from: Cores, to: Cores): Pick<CoreTimes, 'user' | 'system' | 'iowait'> | null {
  const [user, system, iowait] = [shareOf('user', from, to), shareOf('system', from, to), shareOf('iowait', from, to)]
  return user === null || system === null || iowait === null ? null : { user, system, iowait }
}

/** Returns the share of the time of `cpus` between two readings that counts as `key`, 0..1. Null if no tick has passed. */
function shareOf(
  key: keyof CoreTimes,
  before: Cores,
  after: Cores,
  cpus: Iterable<number> = after.keys(),
): number | null {
  let [part, total] = [0, 0]
  for (const cpu of cpus) {
    const [from, to] = [before.get(cpu), after.get(cpu)]
    if (from === undefined || to === undefined) continue
    part += to[key] - from[key]
    total += to.total - from.total
  }
  return clamp(part / total)
}

function clamp(share: number): number | null {
  return Number.isFinite(share) ? Math.min(1, Math.max(0, share)) : null
}

/** The numbers of the CPUs that affinity and cpuset leave to this process. Null if the system doesn't say. */
function allowedCpus(cores: Cores, read: ReadText): number[] | null {
  const list = /^Cpus_allowed_list:\s*(\S+)/m.exec(read('/proc/self/status'))?.[1]
  if (list === undefined || cores.size === 0) return null
  // Such as "0-3,8".
  const ranges = list.split(',').map((range) => range.split('-').map(Number))
  const all = [...cores.keys()]
  const count = ranges.reduce((sum, [first = 0, last = first]) => sum + last - first + 1, 0)
  const allowed = all.filter((cpu) => ranges.some(([first = 0, last = first]) => cpu >= first && cpu <= last))
  // LXC shows a container only its own CPUs, and numbers them from 0.
  return count === all.length || allowed.length === 0 ? all : allowed
}

/** Reads the times of each CPU; empty if the system doesn't say. Only those of /proc/stat are exact. */
export function hostCores(read: ReadText): { readonly cores: Cores; readonly areExact: boolean } {
  const cores = coresIn(read('/proc/stat'))
  // Deno refuses both without permission. The stage then has no CPU figures, but it still runs.
  return cores.size > 0 ? { cores, areExact: true } : { cores: orElse(readPortableCores, cores), areExact: false }
}

function readCores(read: ReadText): Cores {
  return hostCores(read).cores
}

/** These times lack `iowait`, so on Linux a host that waits for its storage looks busier than it is. */
function readPortableCores(): Cores {
  return new Map(
    os.cpus().map(({ times }, cpu) => {
      const [user, system] = [times.user + times.nice, times.sys + times.irq]
      return [cpu, { user, system, iowait: 0, busy: user + system, total: user + system + times.idle }]
    }),
  )
}
