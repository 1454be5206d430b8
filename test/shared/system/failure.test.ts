/** Expected errors are reported as a sentence, all others as a defect. */

import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { PacelineError } from '../../../src/shared/errors.ts'
import { describeFailure } from '../../../src/shared/system/failure.ts'

function thrown(act: () => unknown): unknown {
  try {
    act()
  } catch (error) {
    return error
  }
  throw new Error('Nothing was thrown')
}

it.each([
  ['an error of the command line', new PacelineError('USAGE', 'x', { exitCode: 2 }), { code: 'USAGE', exitCode: 2 }],
  ['an error of the operating system', thrown(() => readFileSync('/nowhere/at/all')), { code: 'ENOENT', exitCode: 1 }],
  [
    'a missing permission of Deno',
    Object.assign(new Error('x'), { name: 'NotCapable' }),
    { code: 'DENO_PERMISSION', exitCode: 2 },
  ],
  ['a wrong address', Object.assign(new Error('x'), { code: 'MESH_ADDRESS' }), { code: 'MESH_ADDRESS', exitCode: 2 }],
])('%s is expected', (_, error, failure) => {
  expect(describeFailure(error)).toMatchObject({ ...failure, expected: true })
})

it.each([
  ['an error without a code', new Error('x')],
  ['a value that is not an error', 'x'],
  ['a wrong call of a runtime function', thrown(() => Buffer.alloc(-1))],
  ['a call with a wrong type', thrown(() => Buffer.from(null as unknown as string))],
])('%s is a defect', (_, error) => {
  expect(describeFailure(error)).toMatchObject({ code: 'DEFECT', exitCode: 1, expected: false })
})
