/** Names this process, so that another one on the same host can later prove that it has ended, or that it hasn't. Only on Linux. */

import { createHash } from 'node:crypto'
import { readFileSync, readlinkSync } from 'node:fs'
import { hostname } from 'node:os'
import process from 'node:process'
import { codeOf, orElse } from '../io-errors.ts'

export interface ProcessIdentity {
  /** A hash of the host, its boot and the namespaces in which `pid` and `start` mean this process. */
  readonly scope: string
  readonly pid: number
  /** Clock ticks since the boot. They tell it from a later process with the same ID. */
  readonly start: string
  /** It runs one plan and ends, so it only exists while its run does. */
  readonly endsWithPlan: boolean
}

/** `exists`: it may be running, frozen, or hang in a call. `stopped`: by a signal, such as Ctrl-Z. */
export type ProcessState = 'ended' | 'stopped' | 'exists' | 'unknown'

let endsWithPlan = false

/** Says that this process runs only one plan. Call it before that plan starts. */
export function declareSinglePlan(): void {
  endsWithPlan = true
}

/** Returns the identity of this process. Null if /proc doesn't show it under its own ID. */
export function ownIdentity(): ProcessIdentity | null {
  return orElse(() => {
    const { pid, start } = statOf('self')
    if (pid !== process.pid) return null

    const boot = readFileSync('/proc/sys/kernel/random/boot_id', 'utf8')
    const clock = orElse(() => readlinkSync('/proc/self/ns/time'), '')
    // Clones of a running virtual machine share their boot ID.
    const place = [hostname(), boot, readlinkSync('/proc/self/ns/pid'), clock].join(' ')
    return { scope: createHash('sha256').update(place).digest('hex').slice(0, 32), pid, start, endsWithPlan }
  }, null)
}

/** Returns what this host can prove about a process. */
export function stateOf({ scope, pid, start }: Omit<ProcessIdentity, 'endsWithPlan'>): ProcessState {
  if (scope !== ownIdentity()?.scope) return 'unknown'

  const stat = orElse(() => statOf(pid), null)
  // /proc may hide the processes of other users.
  if (stat === null) return isUnused(pid) ? 'ended' : 'unknown'
  if (stat.start !== start || (stat.state === 'Z' && stat.threads === 1)) return 'ended'
  return stat.state === 'T' ? 'stopped' : 'exists'
}

function statOf(which: number | 'self'): { pid: number; state: string; threads: number; start: string } {
  const text = readFileSync(`/proc/${which}/stat`, 'utf8')
  // The name before the state is in parentheses and can contain anything.
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ')
  return {
    pid: Number.parseInt(text, 10),
    state: fields[0] ?? '',
    threads: Number(fields[17]),
    start: fields[19] ?? '',
  }
}

function isUnused(pid: number): boolean {
  try {
    process.kill(pid, 0)
    return false
  } catch (error) {
    return codeOf(error) === 'ESRCH'
  }
}
