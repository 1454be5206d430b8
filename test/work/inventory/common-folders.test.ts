import { expect, it } from 'vitest'
import { afterStage } from '../../../src/work/inventory/after.ts'
import { withCommonFolders } from '../../../src/work/inventory/common-folders.ts'
import { EMPTY_INVENTORY } from '../../../src/work/inventory/inventory.ts'
import { objectSet, prepare } from '../../io/helpers.ts'

it('lets the agents of each of several storages share its objects', () => {
  const seen = { a: [], b: [], c: ['a'], d: ['b'], e: ['c'], f: [] }
  const agents = Object.keys(seen)
  const receipts = new Map(
    Object.entries(seen).map(([agent, sees]) => [agent, { isFinished: true, forInventory: { sees } }]),
  )

  const sharers = agents.map((agent) => {
    const work = prepare([objectSet(`file:///${agent}/data/`, { sharers: [agent] })])
    const inventory = afterStage(
      EMPTY_INVENTORY,
      { prepares: work },
      { crew: { agent, agents }, receipts, late: [], variant: 0 },
    )
    return withCommonFolders(work, inventory).objects[0]?.sharers?.join('')
  })
  expect(sharers).toEqual(['ace', 'bd', 'ace', 'bd', 'ace', 'f'])
})
