/** How many files this process may have open at once, and how much address space it has. */

import { readTextOrEmpty } from './cpu.ts'

/**
 * Returns how many files this process may have open at once; Infinity if the system doesn't say. Node and Deno raise the soft limit to the
 * hard one when they start.
 */
export function openFilesMax(): number {
  const soft = /^Max open files\s+(\d+)/m.exec(readTextOrEmpty('/proc/self/limits'))?.[1]
  return soft === undefined ? Number.POSITIVE_INFINITY : Number(soft)
}

/** Returns the limit of this process's address space in bytes, as `ulimit -v` sets it. Infinity if there is no limit. */
export function addressBytesMax(): number {
  const soft = /^Max address space\s+(\d+)/m.exec(readTextOrEmpty('/proc/self/limits'))?.[1]
  return soft === undefined ? Number.POSITIVE_INFINITY : Number(soft)
}
