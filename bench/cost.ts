/** CPU time and memory of a process, from /proc (Linux). */

import type { ChildProcess } from 'node:child_process'
import { readFileSync } from 'node:fs'

/** Length of a tick in /proc/PID/stat, ms. */
const TICK_MS = 10

export interface Cost {
  /** CPU time of the process so far, all threads. */
  readonly cpuMs: number
  readonly residentMiB: number
  /** How often its main thread was woken up. */
  readonly wakeups: number
}

export function costOf(child: Pick<ChildProcess, 'pid'>): Cost {
  const stat = readFileSync(`/proc/${child.pid}/stat`, 'utf8')
  // The name may contain anything, so count from its end: state is field 3, user and system time are 14 and 15.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
  const status = readFileSync(`/proc/${child.pid}/status`, 'utf8')
  const numberOf = (key: string): number => Number(new RegExp(`^${key}:\\s+(\\d+)`, 'm').exec(status)?.[1])
  return {
    cpuMs: (Number(fields[11]) + Number(fields[12])) * TICK_MS,
    residentMiB: numberOf('VmRSS') / 1024,
    wakeups: numberOf('voluntary_ctxt_switches'),
  }
}

/** CPU time of this process's children that have ended, and of theirs: fields 16 and 17 of proc(5). */
export function childrenCpuMs(): number {
  const stat = readFileSync('/proc/self/stat', 'utf8')
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
  return (Number(fields[13]) + Number(fields[14])) * TICK_MS
}
