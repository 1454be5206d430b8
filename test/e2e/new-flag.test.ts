/** Adds the row of EXTENDING.md to a copy of the sources, and looks for the new flag in the help, the printed line and the refusals. */

import { spawnSync } from 'node:child_process'
import { cpSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect, it } from 'vitest'
import { root } from '../docs/pages.ts'
import { tempFolder } from '../io/helpers.ts'

/** Copies the sources, and adds the row of EXTENDING.md. Returns the folder. */
function sourcesWithNewRow(): string {
  const copy = tempFolder()
  for (const name of ['src', 'bin', 'scripts', 'package.json']) {
    cpSync(path.join(root, name), path.join(copy, name), { recursive: true })
  }
  symlinkSync(path.join(root, 'node_modules'), path.join(copy, 'node_modules'))

  const guide = readFileSync(path.join(root, 'EXTENDING.md'), 'utf8')
  const [, name = '', row] = /### A flag of `load`\n.*?`(src\S+)`:\n\n *```text\n(.*?)```/s.exec(guide) ?? []
  const file = path.join(copy, name)
  writeFileSync(file, readFileSync(file, 'utf8').replace('const options = {', `$&\n${row}`))
  return copy
}

it('a new flag takes one row', () => {
  const copy = sourcesWithNewRow()
  const outputOf = (words: string): string => {
    const argv = ['src/cli/main.ts', ...words.split(' ')]
    const { stdout, stderr } = spawnSync(process.execPath, argv, { cwd: copy, encoding: 'utf8' })
    return stdout + stderr
  }
  const refusalOf = (words: string): string => outputOf(`load ${copy} ${words} --print-plan`)

  expect(outputOf('load --help')).toMatch(/^More about the load:\n {2}--pause TIME/m)
  expect(outputOf('completion bash')).toContain('--pause')
  expect(refusalOf('get --startdelay 5')).toContain('use --pause')
  expect(refusalOf('get --pause 120 --sync')).toMatch(/This line would work:\n.* get --pause 2m --print-plan/)
  expect(refusalOf('get --pause 5s --detach')).toContain('--pause: cannot be combined with --detach. Stay attached')
  expect(refusalOf('get --pause 5s --once')).toContain('--pause has no effect: --once')
  expect(refusalOf('--pause 5s --data set --delete-data')).toContain('so it takes no --pause')
  expect(refusalOf('get --set start_delay=5s')).toContain('in paceline load, use --pause')
  expect(refusalOf('--name=job --rw=read --size=1m --pause 5s')).toMatch(/^paceline: .*--pause/)
})
