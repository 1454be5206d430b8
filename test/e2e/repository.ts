/** A fresh clone of what is here, changes included. */

import { cp } from 'node:fs/promises'
import path from 'node:path'
import { root } from '../docs/pages.ts'
import { run } from './projects.ts'

export async function makeRepository(folder: string, name: string): Promise<string> {
  const repository = path.join(folder, name)
  for (const file of run(root, 'git', 'ls-files', '-z').split('\0').filter(Boolean)) {
    await cp(path.join(root, file), path.join(repository, file), { verbatimSymlinks: true })
  }
  run(repository, 'git', 'init', '--quiet')
  run(repository, 'git', 'add', '--all')
  const author = ['-c', 'user.name=test', '-c', 'user.email=test@example.com']
  run(repository, 'git', ...author, 'commit', '--quiet', '--message', 'All')
  return repository
}
