/** Before buffered reads, an agent drops exactly the files that it will read. */

import { expect, it } from 'vitest'
import type { ExecuteWork, WorkloadOp } from '../../../src/work/types.ts'
import { execute, objectSet, op, prepare, tempFolder } from '../helpers.ts'
import { hasStrace, traceStages } from '../traced-stages.ts'

const EPOCH = { isEpoch: true, durationMs: null }
const BLOCKS = { op: 'read', blockBytes: 4096, order: 'sequential' } as const

/** How often three agents make a call on each file. */
function callsOf(count: number, bytes: number, entry: Partial<WorkloadOp>, load: Partial<ExecuteWork>) {
  const folder = tempFolder()
  const set = objectSet(`file://${folder}/`, { count, size: { kind: 'fixed', bytes } })
  const read = execute([op('get', `file://${folder}/*`, entry)], {
    prepared: [set],
    dropsCache: true,
    concurrency: 1,
    ...load,
  })
  const { log } = traceStages(
    { folder, agents: ['a', 'b', 'c'], works: [prepare([set]), read] },
    [],
    'fdatasync,pread64',
  )

  const timesOf = (call: string): number[] =>
    Array.from(
      { length: count },
      (_, number) => log.match(new RegExp(`^${call}\\(.*-0*${number}\\.dat>`, 'gm'))?.length ?? 0,
    )
  return { drops: timesOf('fdatasync'), reads: timesOf('pread64') }
}

it.skipIf(!hasStrace).each<[string, number, Partial<WorkloadOp>, Partial<ExecuteWork>, number[]]>([
  ['an epoch', 110, {}, EPOCH, Array(110).fill(1)],
  ['a shifted epoch', 4, {}, { ...EPOCH, shift: 1 }, [1, 1, 1, 1]],
  ['stretches that end within files', 4, BLOCKS, EPOCH, [1, 2, 2, 1]],
  ['interleaved blocks', 2, { ...BLOCKS, order: 'interleaved' }, EPOCH, [3, 3]],
  ['jobs', 6, BLOCKS, { ...EPOCH, jobs: 1, filesPerJob: 1 }, [1, 1, 1, 0, 0, 0]],
  ['random jobs', 2, { ...BLOCKS, order: 'random' }, { jobs: 1, durationMs: null, opsMax: 9 }, [2, 1]],
  ['random gets', 2, {}, { pathSelection: 'random', durationMs: null, opsMax: 60 }, [3, 3]],
  ['exclusive gets', 4, {}, { pathSelection: 'exclusive', durationMs: null, opsMax: 60 }, [1, 1, 1, 1]],
])('only the readers of a file drop it, in %s', (_, count, entry, load, readers) => {
  const { drops, reads } = callsOf(count, 3 * 4096, entry, load)
  expect(drops).toEqual(readers)
  expect(reads.map(Math.sign)).toEqual(readers.map(Math.sign))
})

it.skipIf(!hasStrace)('nobody drops empty files', () => {
  expect(callsOf(3, 0, {}, EPOCH).drops).toEqual([0, 0, 0])
})
