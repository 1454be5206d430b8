/** A shift that lets each agent read its own writes gets a note. */

import { expect, it } from 'vitest'
import { parsePlan } from '../../src/plan/mod.ts'

function notesOf(ofWrite: string, ofRead: string, entry = 'path: "data/*"'): string[] {
  const { notices } = parsePlan(`
target: /mnt/bench
stages:
  - { type: prepare, ensure_objects: [{ base_uri: data/, count: 4, size: 1MiB }, { base_uri: other/, count: 4, size: 1MiB }] }
  - { name: w, type: execute, epochs: 1, workload: [{ op: write, path: "data/*", block_size: 4KiB }], ${ofWrite} }
  - { name: r, type: execute, epochs: 1, workload: [{ op: read, block_size: 4KiB, ${entry} }], ${ofRead} }
`)
  return notices.map(({ message }) => message).filter((message) => message.includes('shift'))
}

it('names a write and a read of the same files with the same shift', () => {
  expect(notesOf('shift: 1', 'shift: 1')).toEqual([expect.stringContaining('"w" and "r" have the same shift')])
})

it.each([
  ['only the read has a shift', '', 'shift: 1', undefined],
  ['the shifts differ', 'shift: 1', 'shift: 2', undefined],
  ['both keep to their own blocks', 'shift: 0', 'shift: 0', undefined],
  ['the read has other files', 'shift: 1', 'shift: 1', 'path: "other/*"'],
  ['the read follows the writers', 'shift: 1', 'shift: 1', 'path: "data/*", blocks: written'],
])('has no note if %s', (_, ofWrite, ofRead, entry) => {
  expect(notesOf(ofWrite, ofRead, entry)).toEqual([])
})
