/** What people see of the names of listings, also beside a result folder that has none. */

import { spawnSync } from 'node:child_process'
import { cpSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { tempFolder } from '../io/helpers.ts'
import { launcher } from './cluster.ts'

const planIn = (folder: string): string => `
target: file://${folder}/data/
concurrency: 1
prepare: { ensure_objects: [{ base_uri: full/, count: 30, size: 1KiB }] }
stages:
  - { type: prepare }
  - { name: mixed, type: hybrid, expected_tasks: 40, workload: [{ op: list, path: full/ }], expect: { names_per_listing_above: 31 } }
  - { name: mistyped, type: hybrid, expected_tasks: 7, workload: [{ op: list, path: empty/ }] }
`

it('shows and judges the names, warns of empty listings, and calls those of an old run unknown', () => {
  const folder = tempFolder()
  const paceline = (...args: string[]): string =>
    spawnSync(process.execPath, [launcher, ...args], { cwd: folder, encoding: 'utf8' }).stdout
  mkdirSync(`${folder}/data/empty`, { recursive: true })
  writeFileSync(`${folder}/plan.yaml`, planIn(folder))
  cpSync(new URL('../released/formats/1/quickstart', import.meta.url), `${folder}/old`, { recursive: true })

  const output = paceline('run', 'plan.yaml', '--agents', '1')
  expect(output).toContain('names/s, 30 per listing')
  expect(output).toContain('expected names/listing above 31, got 30')
  expect(output).toMatch(/0 names\/s, 0 per listing.*7 listings of \S+ were empty/s)

  expect(paceline('report', 'old')).toMatch(/list .* unknown +unknown/)
  const [run] = readdirSync(`${folder}/results`)
  expect(paceline('report', '--compare', 'old', `results/${run}`)).toMatch(
    /names\/listing +(unknown +30|30[ !]+unknown)/,
  )
})
