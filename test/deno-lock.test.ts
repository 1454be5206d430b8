/** Deno installs the versions that are tested on Node. */

import { readFileSync } from 'node:fs'
import path from 'node:path'
import { expect, it } from 'vitest'

const root = path.resolve(import.meta.dirname ?? 'test', '..')
const read = (name: string) => JSON.parse(readFileSync(path.join(root, name), 'utf8'))

it('deno.lock has the versions of package-lock.json; otherwise run node scripts/deno-lock.js', () => {
  const packages: Record<string, { name?: string; version: string }> = read('package-lock.json').packages
  const tested = Object.entries(packages).map(([place, { name, version }]) => {
    return `${name ?? place.split('node_modules/').at(-1)}@${version}`
  })
  // Deno adds peer dependencies to the version, after an underscore.
  const locked = Object.keys(read('deno.lock').npm).map((id) => id.replace(/^(@?[^@]+@[^_]+).*/, '$1'))
  expect(locked.length).toBeGreaterThan(100)
  expect(locked.filter((id) => !tested.includes(id))).toEqual([])
  const { dependencies, devDependencies } = read('package.json')
  const wanted = Object.entries<string>({ ...dependencies, ...devDependencies }).map(([name, range]) => {
    return range.startsWith('npm:') ? range : `npm:${name}@${range}`
  })
  expect(read('deno.lock').workspace.packageJson.dependencies).toEqual(expect.arrayContaining(wanted))
})
