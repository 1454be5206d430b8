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

/**
 * Parses the text of /proc/self/limits into the hard limit on open files, and the soft limits on processes and address space. A missing or
 * unlimited one is infinite.
 */
export function limitsIn(text: string): ProcessLimits {
  const numberAfter = (start: RegExp): number => Number(start.exec(text)?.[1] ?? Number.POSITIVE_INFINITY)
  return {
    openFiles: numberAfter(/open files +\S+ +(\d+)/),
    processes: numberAfter(/processes +(\d+)/),
    addressBytes: numberAfter(/address space +(\d+)/),
  }
}

/** Returns what `ulimit` allows this process. All limits are infinite if the system doesn't say. */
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

/** Returns a message if `ulimit -v` leaves too little address space for an agent, and null otherwise. */
export function addressProblem({ addressBytes }: ProcessLimits): string | null {
  if (addressBytes >= ADDRESS_BYTES_MIN) return null
  return `${describeAddressLimit(addressBytes)}, but Paceline needs ${formatBytes(ADDRESS_BYTES_MIN)}`
}

/**
 * Returns a note on how many threads fit into the address space that `ulimit -v` allows; null if there is no limit. An agent fits its
 * threads for object storage to it, but not those that a stage has for each lane.
 */
export function addressNote({ addressBytes }: ProcessLimits): string | null {
  if (!Number.isFinite(addressBytes)) return null
  const threads = 2 + Math.floor((addressBytes - ADDRESS_BYTES_MIN) / THREAD_ADDRESS_BYTES)
  const use = 'Object storage uses at most that many, and a stage with a thread for each lane fails with more lanes'
  return `${describeAddressLimit(addressBytes)}, which is enough for ${threads} threads of JavaScript in an agent. ${use}`
}

/**
 * Checks that `ulimit -v` leaves enough address space for the agents on this machine, and throws the PacelineError `LIMIT_TOO_LOW` if not.
 * Returns a note about the limit, or null if there is none.
 */
export function checkAddressSpace(): string | null {
  const limits = ownLimits()
  const problem = addressProblem(limits)
  if (problem !== null) throw new PacelineError('LIMIT_TOO_LOW', `${problem}. Raise that limit`)
  return addressNote(limits)
}

export function describeAddressLimit(bytes: number): string {
  return `"ulimit -v" limits the address space to ${formatBytes(bytes)}`
}
