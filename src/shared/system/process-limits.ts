/** What `ulimit` allows a process. */

import { readFileSync } from 'node:fs'
import { PacelineError } from '../errors.ts'
import { formatBytes } from '../format.ts'

/** Each is infinite if there is no limit, or if the system doesn't say. */
export interface ProcessLimits {
  /** The hard limit, because Node and Deno raise the soft one to it. */
  readonly openFiles: number
  /** It counts all threads of the user. */
  readonly processes: number
  readonly addressBytes: number
}

/** `text`: as in /proc/self/limits. */
export function limitsIn(text: string): ProcessLimits {
  const numberAfter = (start: RegExp): number => Number(start.exec(text)?.[1] ?? Number.POSITIVE_INFINITY)
  return {
    openFiles: numberAfter(/open files +\S+ +(\d+)/),
    processes: numberAfter(/processes +(\d+)/),
    addressBytes: numberAfter(/address space +(\d+)/),
  }
}

export function ownLimits(): ProcessLimits {
  try {
    return limitsIn(readFileSync('/proc/self/limits', 'utf8'))
  } catch {
    // Other systems have no such file, and Deno may forbid it.
    return limitsIn('')
  }
}

/** For an agent with two threads of JavaScript. Node reserves most of it, and uses little. */
const ADDRESS_BYTES_MIN = 6 * 2 ** 30
const THREAD_ADDRESS_BYTES = 2 ** 30

/** Null if the address space is large enough for an agent. */
export function addressProblem({ addressBytes }: ProcessLimits): string | null {
  if (addressBytes >= ADDRESS_BYTES_MIN) return null
  return `${describeAddressLimit(addressBytes)}, but Paceline needs ${formatBytes(ADDRESS_BYTES_MIN)}`
}

/** Null if there is no limit. An agent fits its threads for object storage to it, but not those that a stage has for each lane. */
export function addressNote({ addressBytes }: ProcessLimits): string | null {
  if (!Number.isFinite(addressBytes)) return null
  const threads = 2 + Math.floor((addressBytes - ADDRESS_BYTES_MIN) / THREAD_ADDRESS_BYTES)
  const use = 'Object storage uses at most that many, and a stage with a thread for each lane fails with more lanes'
  return `${describeAddressLimit(addressBytes)}, which is enough for ${threads} threads of JavaScript in an agent. ${use}`
}

/** For the agents on this machine. Returns a note, or throws a PacelineError `LIMIT_TOO_LOW`. */
export function checkAddressSpace(): string | null {
  const limits = ownLimits()
  const problem = addressProblem(limits)
  if (problem !== null) throw new PacelineError('LIMIT_TOO_LOW', `${problem}. Raise that limit`)
  return addressNote(limits)
}

export function describeAddressLimit(bytes: number): string {
  return `"ulimit -v" limits the address space to ${formatBytes(bytes)}`
}
