/** `npm run bench` reaches every benchmark, and `npm run lab` every lab. */

import { spawnSync } from 'node:child_process'
import { cpSync, globSync, mkdirSync, writeFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { BENCHMARKS } from '../../bench/table.ts'
import { root } from '../docs/pages.ts'
import { tempFolder } from '../io/helpers.ts'
import { LABS } from '../labs.ts'

const bench = (cwd: string, ...args: string[]) =>
  spawnSync(process.execPath, ['bench/main.ts', ...args], { cwd, encoding: 'utf8' })

it('its table has each folder of bench', () => {
  expect(BENCHMARKS.map(({ file }) => file)).toEqual(
    expect.arrayContaining(globSync('*/main.ts', { cwd: `${root}/bench` })),
  )
})

it('the table of labs has each main.ts of the tests', () => {
  const files = LABS.map(({ file }) => file)
  expect(files).toEqual(expect.arrayContaining(globSync('**/main.ts', { cwd: `${root}/test`, exclude: ['bucket'] })))
  expect(globSync(files, { cwd: `${root}/test` })).toHaveLength(files.length)
})

it('lists the benchmarks without a name, and after a wrong one', () => {
  expect(bench(root)).toMatchObject({ status: 0, stdout: expect.stringMatching(/^ {2}barrier +a barrier/m) })
  expect(bench(root, 'x')).toMatchObject({ status: 2, stderr: expect.stringMatching(/no benchmark "x".*barrier/s) })
})

it('passes on the flags and the exit code', () => {
  const folder = tempFolder()
  mkdirSync(`${folder}/bench/idle`, { recursive: true })
  for (const file of ['bench/main.ts', 'bench/by-name.ts', 'bench/table.ts'])
    cpSync(`${root}/${file}`, `${folder}/${file}`)
  writeFileSync(`${folder}/bench/idle/main.ts`, 'console.log(process.argv.slice(2).join()); process.exitCode = 7')

  expect(bench(folder, 'idle', '--seconds', '1')).toMatchObject({ status: 7, stdout: '--seconds,1\n' })
})
