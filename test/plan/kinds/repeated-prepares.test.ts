/** Several stages may prepare the same objects. A workload counts each object once. */

import { expect, it } from 'vitest'
import { parsePlan } from '../../../src/plan/mod.ts'
import { EMPTY_INVENTORY } from '../../../src/work/inventory/inventory.ts'
import { resolve } from '../../../src/work/inventory/resolve.ts'
import type { ExecuteWork } from '../../../src/work/types.ts'
import { agentOf } from '../../io/works.ts'

const fill = (count: number, base_uri = 'data/') => ({
  type: 'prepare',
  ensure_objects: [{ base_uri, count, size: '4KiB' }],
})
const tree = { type: 'prepare', directory_structure: { width: 2, depth: 1, files_per_dir: 5 } }
const deletes = { type: 'execute', epochs: 1, workload: [{ op: 'delete', path: '**' }] }

it.each([
  ['again after it', [fill(60), deletes, fill(60)], [60]],
  ['more of them after it', [fill(60), deletes, fill(100)], [60]],
  ['fewer of them before it', [fill(100), fill(60), deletes], [100]],
  ['others in another folder', [fill(60), fill(7, 'more/'), deletes], [60, 7]],
  ['others only after it', [fill(60), deletes, fill(7, 'more/')], [60]],
  ['fewer of them after a cleanup', [fill(100), { type: 'cleanup' }, fill(60), deletes], [60]],
  ['a tree again', [tree, deletes, tree], [10]],
])('a stage has each object once if the plan prepares %s', (_, written, counts) => {
  const stages = written.map((stage, at) => ({ name: `stage-${at}`, ...stage }))
  const plan = parsePlan(JSON.stringify({ target: 'file:///mnt/test/', stages }))
  const work = plan.stages[written.indexOf(deletes)]?.workFor('a') as ExecuteWork
  const { sources } = resolve(EMPTY_INVENTORY, work, agentOf(['a'], 0))
  const parts = sources.flatMap((source) => (source.kind === 'objects' ? source.prepared : []))
  expect(parts.map(({ numbers }) => numbers.count)).toEqual(counts)
})
