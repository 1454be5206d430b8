/** The package exports every released name, and no new one that the manual doesn't describe. */

import { readFileSync } from 'node:fs'
import path from 'node:path'
import { describe, expect, it } from 'vitest'
import { parsePlan, planOfLog, skippedTypes } from '../../src/cli/mod.ts'
import { exportNames } from './export-names.ts'

const root = path.resolve(import.meta.dirname ?? 'test/released', '../..')
const read = (file: string): string => readFileSync(path.join(root, file), 'utf8')

const entries: Record<string, string> = JSON.parse(read('deno.json')).exports
/** Names are added at a release, and never removed. */
const released: Record<string, { values: string[]; types: string[] }> = JSON.parse(read('test/released/exports.json'))

it('the package has the released entry points, and no others', () => {
  expect(Object.keys(entries).sort()).toEqual(Object.keys(released).sort())
})

describe.each(Object.entries(released))('entry point %s', (entry, { values, types }) => {
  const file = entries[entry] ?? ''
  const today = exportNames(file, read)

  it('exports every released name (keep those that the code no longer needs in deprecated.ts)', async () => {
    expect(types.filter((name) => !today.includes(name))).toEqual([])
    const module: Record<string, unknown> = await import(path.join(root, file))
    expect(values.filter((name) => module[name] === undefined)).toEqual([])
    expect(today).toEqual(expect.arrayContaining(Object.keys(module)))
  })

  it('exports no new name that docs/reference/library.md does not describe', () => {
    const code = read('docs/reference/library.md').match(/^```[\s\S]*?^```|`[^`\n]+`/gm) ?? []
    const known = new Set([...values, ...types, ...(code.join(' ').match(/\w+/g) ?? [])])
    expect(today.filter((name) => !known.has(name))).toEqual([])
  })
})

describe('functions whose arguments changed take both forms', () => {
  const none = { prepareOnly: false, prepare: false, cleanup: false, cleanupOnly: false }

  it('skippedTypes', () => {
    expect(skippedTypes(none)).toEqual([])
    expect(skippedTypes({ ...none, prepare: true, cleanup: true })).toEqual(['prepare', 'cleanup'])
    expect(skippedTypes({ prepareOnly: false, skipPrepare: true, noCleanup: true })).toEqual(['prepare', 'cleanup'])
    for (const flags of [{ cleanupOnly: true }, { cleanupRun: 'run-1' }]) {
      expect(skippedTypes({ ...none, ...flags })).toContain('execute')
      expect(skippedTypes({ ...none, ...flags })).not.toContain('cleanup')
    }
  })

  it.each([
    [4, true, false],
    [null, false, false],
    [false, false, false],
    [true, false, true],
  ])('planOfLog with %s', (last, hasLanes, cleans) => {
    const text = planOfLog('/logs/ops.tsv', { speed: '2' }, last)
    expect([text.includes('concurrency: 4'), text.includes('cleanup')]).toEqual([hasLanes, cleans])
    if (!cleans) expect(parsePlan(text).stages.map(({ type }) => type)).toEqual(['validation', 'replay'])
  })
})
