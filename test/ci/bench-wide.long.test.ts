/** `npm run bench -- wide` works. Its turns are too short here to measure anything. */

import { spawnSync } from 'node:child_process'
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { root } from '../docs/pages.ts'
import { tempFolder } from '../io/helpers.ts'

const wide = (...args: string[]) =>
  spawnSync(process.execPath, ['bench/main.ts', 'wide', ...args], { cwd: root, encoding: 'utf8' })

it('has a row for each kind of stage and operation, and names the rows after a wrong name', () => {
  expect(wide('no such row')).toMatchObject({ status: 2, stderr: expect.stringContaining('\nS3: copy\n') })
})

it('measures on files, on its bucket and on results, and leaves nothing', { timeout: 240_000 }, () => {
  const folder = tempFolder()
  const names = ['files: rename', 'S3: copy', 'report --window of 2 s']
  const { status, stdout, stderr } = wide(...names, '--scale', '0.2', '--folder', folder)

  expect([0, 7], stderr).toContain(status)
  for (const name of names) expect(stdout).toMatch(new RegExp(`^\\| ${name} +\\| \\d+\\.\\d+ `, 'm'))
  expect(readdirSync(folder)).toEqual([])
})

it('calls a command that fails an error', { timeout: 120_000 }, () => {
  const other = tempFolder()
  mkdirSync(`${other}/bin`)
  writeFileSync(`${other}/bin/paceline.js`, 'console.error("It is broken"); process.exit(3)')
  const { status, stdout, stderr } = wide('validate', '--scale', '0.01', '--against', other, '--folder', tempFolder())

  expect(status).toBe(1)
  expect(stdout).toMatch(/^\| validate of 1000 stages +\| +\| +\| ERROR +\| the other version +\| +\|$/m)
  expect(stderr).toMatch(/ended with 3:\nIt is broken/)
})
