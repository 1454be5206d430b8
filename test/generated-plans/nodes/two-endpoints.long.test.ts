/** Two mounts show the same objects, so the consent for one holds for the other. */

import { beforeAll, expect, it } from 'vitest'
import type { Case, Stage } from '../case.ts'
import { judge } from '../oracle/judge.ts'
import { caseOf, epochOf, tasksOf } from '../samples.ts'
import { play } from './play.ts'
import { useProfiles } from './profiles.ts'

beforeAll(useProfiles)

it('deletes through both mounts what it has put through one, without --allow', async () => {
  const put = tasksOf(20, { op: 'put', path: 'new/log-*', size: 4096, use_multi_endpoint: false })
  const remove: Stage = { ...epochOf('delete'), workload: [{ op: 'delete', path: 'new/*' }] }
  const { plan, ...rest } = caseOf([put, remove])
  const target = '/generated-site/mount-1/bench/'
  const mounts = { endpoints: [target, '/generated-site/mount-2/bench/'], strategy: 'round_robin' as const }
  const given: Case = { ...rest, site: 'folder with two mounts', plan: { ...plan, target, multi_endpoint: mounts } }

  expect(judge(given, await play(given))).toEqual([])
})
