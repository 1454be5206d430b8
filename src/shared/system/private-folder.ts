/** The subfolder of a result folder that only its owner can read. It has what commands have printed. */

import { readdir } from 'node:fs/promises'
import path from 'node:path'
import { codeOf } from '../io-errors.ts'

export const PRIVATE_FOLDER = 'private'
export const PRIVATE_FOLDER_MODE = 0o700

/** Lists everything below `dir`, by relative paths. Unlike a recursive `readdir`, it doesn't fail at another user's private folder. */
export async function namesBelow(dir: string): Promise<string[]> {
  const entries = await readdir(dir, { withFileTypes: true })
  const names = entries.map(({ name }) => name)

  for (const { name } of entries.filter((entry) => !entry.isFile())) {
    const inner = await namesBelow(path.join(dir, name)).catch((error: unknown) => {
      const isClosed = name === PRIVATE_FOLDER && codeOf(error) === 'EACCES'
      // A link may lead to a file, or to nothing.
      if (isClosed || ['ENOTDIR', 'ENOENT'].includes(codeOf(error))) return []
      throw error
    })
    for (const one of inner) names.push(path.join(name, one))
  }
  return names
}
