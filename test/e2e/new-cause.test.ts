/** Adds the row and the call of EXTENDING.md to a copy of the sources, and runs a plan that has the new cause. */

import { execFile } from 'node:child_process'
import { cpSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { promisify } from 'node:util'
import { expect, it } from 'vitest'
import { tempFolder } from '../io/helpers.ts'

const root = path.resolve(import.meta.dirname ?? 'test/e2e', '../..')
const PLAN = 'target: null://x/\nduration: 1s\nio_rate: 20\nworkload: [{ op: get, path: object }]\n'

/** The code of each step goes after the first match. */
const PLACES = [/const LOAD_CAUSES = \{/, /const causes = FINDINGS.*/]

it('a cause takes one row and one call', { timeout: 180_000 }, async () => {
  const copy = tempFolder()
  for (const name of ['src', 'bin', 'scripts', 'package.json']) {
    cpSync(path.join(root, name), path.join(copy, name), { recursive: true })
  }
  symlinkSync(path.join(root, 'node_modules'), path.join(copy, 'node_modules'))
  writeFileSync(path.join(copy, 'plan.yaml'), PLAN)

  const [recipe = ''] = /## Adding a cause\n.*?\n## /s.exec(readFileSync(path.join(root, 'EXTENDING.md'), 'utf8')) ?? []
  const steps = [...recipe.matchAll(/`(src\S+)`:\n\n```text\n(.*?)```/gs)]
  expect(steps).toHaveLength(PLACES.length)
  for (const [at, [, name = '', code]] of steps.entries()) {
    const file = path.join(copy, name)
    writeFileSync(file, readFileSync(file, 'utf8').replace(PLACES[at] ?? '', `$&\n${code}`))
  }

  const paceline = (...args: string[]) =>
    promisify(execFile)(process.execPath, ['src/cli/main.ts', ...args], { cwd: copy })
  const ran = await paceline('run', 'plan.yaml', '--agents', '1', '--out', 'out', '--json')
  const { summary, results } = JSON.parse(ran.stdout)

  const causes = [expect.objectContaining({ code: 'FEW_OPERATIONS' })]
  expect(summary.checks).toContainEqual(expect.objectContaining({ name: 'steady', verdict: 'doubtful', causes }))
  expect(summary.stages.at(-1).diagnostics).toEqual(expect.arrayContaining(causes))
  expect((await paceline('report', results)).stdout.match(/! The load had only \d+ operation/g)).toHaveLength(1)
})
