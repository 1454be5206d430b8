/** A plan's `name` is only a title. `made_by` says which command has generated it. */

import { expect, it } from 'vitest'
import { MAKERS } from '../../src/criteria/mod.ts'
import { comparedKeysOf } from '../../src/plan/compared/keys.ts'
import { parsePlan } from '../../src/plan/mod.ts'
import { measuredRun } from '../../src/report/mod.ts'
import { migrateOutline, withMaker } from '../../src/results/folder/migrations/outline.ts'
import { gets, planOf, summaryOf } from '../results/runs.ts'

const PLAN = planOf('name: large-reads-together, type: execute')

it.each(MAKERS)('name: %s changes nothing but the title', (name) => {
  const [named, plain] = [`${PLAN}name: ${name}`, PLAN].map((yaml) =>
    summaryOf(yaml, [gets(100)], { agents: ['a', 'b'] }),
  )
  if (named === undefined || plain === undefined) throw new Error('A run is missing')

  expect({ ...named, hash: plain.hash, outline: { ...withMaker(named.outline), name: '' } }).toEqual(plain)
  expect(measuredRun(named).steps).toEqual(measuredRun(plain).steps)
})

it.each(MAKERS)('an older folder with name: %s keeps its meaning', (name) => {
  const { outline } = parsePlan(`${PLAN}name: ${name}`)
  const { madeBy: _, ...stored } = outline

  expect([withMaker(stored).madeBy, migrateOutline(outline, { format: 12 }).madeBy]).toEqual([name, name])
})

it("made_by doesn't keep a run apart from older ones in a comparison", () => {
  const [older, newer] = comparedKeysOf([PLAN, `${PLAN}made_by: load`].map((yaml) => ({ yaml, agents: [] })))
  expect(newer).toEqual(older)
})
