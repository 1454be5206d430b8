/** However slow the machine is, each operation of a fixed rate is either sent or counted as unanswered. */

import { execFileSync } from 'node:child_process'
import path from 'node:path'
import { expect, it } from 'vitest'
import { tempFolder } from '../helpers.ts'

const program = path.join(import.meta.dirname ?? 'test/io/lanes', 'paced-loads.ts')

it.each([
  ['the C module', []],
  ['workers', ['--no-addons']],
])('lanes of %s account for every operation that was due', { timeout: 180_000 }, (_, flags) => {
  const printed = execFileSync(process.execPath, [...flags, program, tempFolder()], { encoding: 'utf8' })
  expect(JSON.parse(printed)).toEqual({
    plain: 100,
    overloaded: 5e8,
    limitedEntry: 100,
    ownRate: 125,
    epoch: 200,
    hybrid: 30,
  })
})
