/** What the setup of a checkout installs. It runs here with a stand-in for npm. */

import { spawnSync } from 'node:child_process'
import { cpSync, mkdirSync, writeFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { root } from '../docs/pages.ts'
import { tempFolder } from '../io/helpers.ts'

const RUNTIME = { 'node_modules/yaml': { version: '2.0.0' } }
const ALL = { ...RUNTIME, 'node_modules/vitest': { version: '5.0.0', dev: true } }
const LOCKED = { '': {}, ...ALL, 'node_modules/for-windows': { version: '1.0.0', optional: true } }

/** Returns the words that npm gets. The lock file is written last, as may happen when a clone is copied. */
function setUp(installed: object | null, flags: readonly string[]): string {
  const clone = tempFolder()
  for (const folder of ['scripts', 'bin', 'node_modules']) mkdirSync(`${clone}/${folder}`)
  for (const file of ['package.json', 'scripts/setup.cjs', 'scripts/runtime.cjs', 'scripts/local-node.cjs']) {
    cpSync(`${root}/${file}`, `${clone}/${file}`)
  }
  writeFileSync(`${clone}/scripts/package.js`, '')
  writeFileSync(`${clone}/bin/npm`, '#!/bin/sh\necho "$1 $2"', { mode: 0o755 })
  if (installed !== null)
    writeFileSync(`${clone}/node_modules/.package-lock.json`, JSON.stringify({ packages: installed }))
  writeFileSync(`${clone}/package-lock.json`, JSON.stringify({ packages: LOCKED }))

  const env = { ...process.env, PATH: `${clone}/bin:${process.env.PATH}` }
  const ended = spawnSync(process.execPath, [`${clone}/scripts/setup.cjs`, ...flags], { env, encoding: 'utf8' })
  expect(ended.status, ended.stderr).toBe(0)
  return ended.stdout.trim()
}

it.skipIf(process.versions.deno !== undefined).each([
  ['nothing', null, 'ci --omit=dev', 'ci --include=dev'],
  ['what it needs to run', RUNTIME, '', 'ci --include=dev'],
  ['everything', ALL, '', ''],
  ['another version', { ...ALL, 'node_modules/yaml': { version: '1.0.0' } }, 'ci --omit=dev', 'ci --include=dev'],
])('a clone that has %s gets what is missing', (_, installed, toRun, toTest) => {
  expect([setUp(installed, ['--to-run']), setUp(installed, [])]).toEqual([toRun, toTest])
})
