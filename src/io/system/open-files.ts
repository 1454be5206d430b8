/** How many files this process may have open at once. */

import { readTextOrEmpty } from './cpu.ts'

/**
 * Returns how many files this process may have open at once; Infinity if the system doesn't say. Node and Deno raise the soft limit to the
 * hard one when they start.
 */
export function openFilesMax(): number {
  const soft = /^Max open files\s+(\d+)/m.exec(readTextOrEmpty('/proc/self/limits'))?.[1]
  return soft === undefined ? Number.POSITIVE_INFINITY : Number(soft)
}
