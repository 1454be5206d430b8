/** A lane performs other entries between two versions of one object. */

import { beforeAll, expect, it } from 'vitest'
import type { Stage } from '../case.ts'
import { judge } from '../oracle/judge.ts'
import { caseOf, epochOf, PREPARE, tasksOf } from '../samples.ts'
import { play } from './play.ts'
import { useProfiles } from './profiles.ts'

beforeAll(useProfiles)

it('gives each version the contents of its own entry', async () => {
  const put = { op: 'put', path: 'new/', size: 4096, versions: 2 } as const
  const mixed: Stage = {
    ...tasksOf(60, put),
    workload: [put, { op: 'put', path: 'other/', size: 4096, compress_factor: 2 }],
  }
  const read: Stage = { ...epochOf('get'), workload: [{ op: 'get', path: 'new/*' }] }
  const { plan, ...rest } = caseOf([PREPARE, mixed, read], 'bucket')
  const given = { ...rest, plan: { ...plan, verify: true } }

  expect(judge(given, await play(given))).toEqual([])
})
