import { expect, it } from 'vitest'
import { MS, planOf, summaryOf } from '../runs.ts'
import { statsOf } from '../samples.ts'

it.each([
  ['beegfs', 'read', 4096, 'dropped', 'BUFFER_HITS_COUNTED'],
  ['beegfs', 'read', 4096, 'direct', 'READS_DELIVERED'],
  ['beegfs', 'read', 2 ** 20, 'dropped', 'READS_DELIVERED'],
  ['beegfs', 'get', 4096, 'dropped', 'READS_DELIVERED'],
  ['lustre', 'read', 4096, 'dropped', 'READS_DELIVERED'],
] as const)('if %s has counted each %s of %i bytes (%s), the check says %s', (type, op, size, reads, code) => {
  const clean = { inMemory: null, missingMount: null, hollowFile: null }
  const reach = { ...clean, on: 'files', reads, syncs: 'none', fileSystems: [type] } as const
  const bytes = 200 * size
  const stats = [{ ...statsOf(op, Array(200).fill(MS)), bytes }]
  const work = { seconds: 1, result: { stats, reach, traffic: { devices: [], ownRead: bytes } } }

  const { checks } = summaryOf(planOf('type: execute'), [work])

  expect(checks.find(({ name }) => name === 'reached_storage')?.causes).toMatchObject([{ code }])
})
