/** Objects that an agent may not have created, in large collections: none of them is chosen. */

import { expect, it } from 'vitest'
import { crewOf } from '../../../src/work/crew.ts'
import { afterStage } from '../../../src/work/inventory/after.ts'
import { EMPTY_INVENTORY } from '../../../src/work/inventory/inventory.ts'
import { ONLY_FINISHED } from '../../../src/work/inventory/twins.ts'
import {
  agentOf,
  allowing,
  countOf,
  objectSet,
  op,
  operations,
  prepare,
  runStage,
  startEngine,
  tempFolder,
} from '../helpers.ts'

const COUNT = 9_000_000

it.each([
  ['stat', 'random'],
  ['stat', 'exclusive'],
  ['delete', 'random'],
] as const)('by %s (%s)', async (name, pathSelection) => {
  const folder = tempFolder()
  const base = `file://${folder}/data/`
  const prepared = [objectSet(base, { count: COUNT })]
  // Agent a has reported its share as done, and b is lost. No file exists, so each operation names its object in an error.
  const receipts = new Map([['a', ONLY_FINISHED]])
  const outcome = { crew: crewOf(agentOf(['a', 'b'], 0)), receipts, late: [], variant: 1 }
  const inventory = afterStage(EMPTY_INVENTORY, { prepares: prepare(prepared) }, outcome)
  const engine = startEngine(allowing(folder), { inventory })

  const chosen = new Set<number>()
  for (let sequence = 2; sequence < 10; sequence++) {
    const work = operations([op(name, `${base}*`)], name === 'stat' ? 1 : 1000, { prepared, pathSelection })
    const result = await runStage(engine, work, agentOf(['a'], 0, { sequence }))
    expect(countOf(result, name).count + countOf(result, name).errors).toBe(work.opsMax)
    for (const { message } of result.errorSamples) chosen.add(Number(/prepared-(\d+)/.exec(message)?.[1]) % 2)
  }
  expect([...chosen]).toEqual([0])
})
