/** The three forms in which users get the program. */

import { cpSync, mkdirSync, readdirSync, renameSync, rmSync, symlinkSync } from 'node:fs'
import path from 'node:path'
import { buildExecutable } from '../executable.ts'
import { run } from '../projects.ts'

export const ROOT = path.resolve(import.meta.dirname ?? 'test/e2e/shipped', '../../..')

/** Each builds its form, and returns the words that start it. `folder`: an empty one. */
export const FORMS: Readonly<Record<string, (folder: string) => Promise<string[]>>> = {
  async bundle() {
    const { makeBundle, freshBundle } = await import(path.join(ROOT, 'scripts/bundle.js'))
    await makeBundle()
    if (freshBundle() === undefined) throw new Error('There is no bundle, so the sources would run')
    return [process.execPath, path.join(ROOT, 'bin/paceline.js')]
  },

  async package(folder) {
    const modules = path.join(folder, 'node_modules')
    run(folder, 'tar', 'xzf', pack(folder))
    mkdirSync(modules)
    for (const name of readdirSync(`${ROOT}/node_modules`))
      symlinkSync(`${ROOT}/node_modules/${name}`, `${modules}/${name}`)

    renameSync(`${folder}/package`, `${modules}/paceline`)
    rmSync(`${folder}/project`, { recursive: true })
    return [process.execPath, `${modules}/paceline/bin/paceline.js`]
  },

  executable: async () => [buildExecutable()],
}

/** Runs `npm pack` in a copy of the project below `folder`, and returns the archive. */
export function pack(folder: string): string {
  const project = path.join(folder, 'project')
  for (const name of ['bin', 'scripts', 'src', 'examples', 'package.json', 'package-lock.json', 'tsconfig.json']) {
    cpSync(path.join(ROOT, name), path.join(project, name), { recursive: true })
  }
  symlinkSync(path.join(ROOT, 'node_modules'), path.join(project, 'node_modules'))

  return path.join(folder, run(project, 'npm', 'pack', '--pack-destination', folder).trim().split('\n').at(-1) ?? '')
}
