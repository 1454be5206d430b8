/** One table says what each operation is. */

import { readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { expect, it } from 'vitest'
import { kindOf } from '../../src/io/stores/file.ts'
import { KIND } from '../../src/io/system/queue-layout.ts'
import { countsInTotals, MEASURED_OPS, OPERATIONS, transferOf, WORKLOAD_OPS } from '../../src/work/operations.ts'

const root = path.resolve(import.meta.dirname ?? 'test/work', '../..')
const read = (file: string): string => readFileSync(path.join(root, file), 'utf8')

function sourcesWith(pattern: RegExp): string[] {
  return readdirSync(path.join(root, 'src'), { recursive: true, encoding: 'utf8' })
    .map((name) => `src/${name}`)
    .filter((file) => /\.(ts|c|h)$/.test(file) && pattern.test(read(file)))
    .sort()
}

it('no source has a list of operations of its own', () => {
  // The calls of a consistency stage or a captured log aren't operations of a workload, though some have the same names.
  const others = ['src/work/kinds/consistency/topic.ts', 'src/work/kinds/replay/captured-rows.ts']
  expect(sourcesWith(new RegExp(`('(${MEASURED_OPS.join('|')})',?\\s*){4}`))).toEqual(others)
})

it('EXTENDING.md names every source that knows its example of an operation', () => {
  const section = read('EXTENDING.md').split('## Adding an operation')[1]?.split('By default')[0] ?? ''
  expect(sourcesWith(/\bsetattr\b/i)).toEqual(section.match(/src\/[\w/.-]+/g)?.sort())
})

it('files can perform every operation that does not need object storage', () => {
  const refused = WORKLOAD_OPS.filter((op) => kindOf(op === 'read' ? 'get' : op, 0) === KIND.REFUSED)
  expect(refused).toEqual(WORKLOAD_OPS.filter((op) => OPERATIONS[op].needs === 'objects'))
})

it('totals leave out only syncs, and include an operation of a later release', () => {
  expect([...MEASURED_OPS, 'later', 'constructor'].filter((op) => !countsInTotals(op))).toEqual(['sync'])
  expect(['read', 'write', 'trim', 'later'].map(transferOf)).toEqual(['get', 'put', undefined, undefined])
})
