/** Paths for people. */

import path from 'node:path'

/** Returns a path for display: relative if the file is below the working folder, otherwise absolute. */
export function shortPath(file: string): string {
  const relative = path.relative('.', file)
  return relative.startsWith('..') ? path.resolve(file) : relative || '.'
}
