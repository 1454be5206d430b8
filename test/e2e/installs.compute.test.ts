/** A project installs the package from Git, or from the folder of a clone. */

import { mkdtemp, readdir, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { shellLines } from '../docs/pages.ts'
import { install, makeProject, run, VERSION } from './projects.ts'
import { makeRepository } from './repository.ts'

let folder: string
beforeAll(async () => {
  folder = await mkdtemp(path.join(tmpdir(), 'paceline-installs-'))
})
afterAll(async () => await rm(folder, { recursive: true, force: true }))

/** Copies of the package whose types and classes all parts of libp2p must share. */
async function copiesOfInterface(modules: string): Promise<string[]> {
  const files = await readdir(modules, { recursive: true })
  return files.filter((name) => name.endsWith('@libp2p/interface/package.json'))
}

it('installs from Git, with the tested versions of libp2p', async () => {
  const repository = await makeRepository(folder, 'repository')
  const project = await makeProject(folder, 'from-git')
  run(project, 'npm', ...install, `git+file://${repository}`)
  expect(run(project, path.join('node_modules', '.bin', 'paceline'), '--version')).toMatch(VERSION)
  expect(await copiesOfInterface(path.join(project, 'node_modules'))).toEqual(['@libp2p/interface/package.json'])
})

it("the manual's lines install it globally from Git", { tags: ['soak'] }, async () => {
  const repository = await makeRepository(folder, 'published')
  const place = await makeProject(folder, 'global')
  const lines = shellLines('docs/guide/getting-started.md#from-a-git-url').map((line) =>
    line.replace(/git\+https:\S+/, `git+file://${repository}`).replace('--global', '--global --prefix prefix'),
  )

  run(place, 'sh', '-c', lines.join(' && '))

  expect(run(place, path.join('prefix', 'bin', 'paceline'), '--version')).toMatch(VERSION)
})

it('a project can depend on the folder of a fresh clone', { tags: ['soak'] }, async () => {
  const checkout = await makeRepository(folder, 'checkout')
  const project = await makeProject(folder, 'dependent')
  run(project, 'npm', ...install, `file:${checkout}`)
  expect(run(project, path.join('node_modules', '.bin', 'paceline'), '--version')).toMatch(VERSION)
  const use = "import('paceline/cli').then(({ parsePlan }) => console.log(typeof parsePlan))"
  expect(run(project, process.execPath, '--eval', use)).toBe('function\n')
})
