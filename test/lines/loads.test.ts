/** Which lane groups of a line or a plan are one load. */

import { expect, it } from 'vitest'
import { type Plan, parsePlan, withAgents } from '../../src/plan/mod.ts'
import { loadNamesOf } from '../../src/work/lanes/stage-loads.ts'
import { planOf } from './translate.ts'

/** For each workload, the names of its loads. A stage with one load has none. */
function loadsOf(plan: Plan): string[][] {
  const works = plan.stages.map((stage) => stage.workFor('agent-1'))
  const context = { agent: 'agent-1', agents: ['agent-1'] }
  return works.flatMap((work) => ('ops' in work ? [[...new Set(loadNamesOf(work, context).values())]] : []))
}

it.for([
  '/mnt/a /mnt/b put get:9,stat:1 list delete',
  '/mnt/a /mnt/b read:1,randread:1 --data set',
  '/mnt/a /mnt/b get list --existing',
  'small large/ get --existing',
  's3://one s3://two put get',
  's3://one s3://two get list --existing',
  's3://one/small s3://one/large get --existing --set path=*',
  's3://one/small s3://two/large get --data set',
  '/dev/none /dev/other randread',
])('the targets of %s are one load', async (line) => {
  const loads = loadsOf(await planOf(line))
  expect(loads).not.toEqual([])
  expect(loads.flat()).toEqual([])
})

it.for([
  ['small/*', 'large/*', 2],
  ['small/data/*', 'large/data/*', 2],
  ['data/*', 'data/*', 2],
  ['s3://one/small/*', 's3://one/large/*', 2],
  ['s3://one/small/**/*.dat', 's3://one/large/**/*.dat', 2],
  ['s3://one/data/*', 's3://two/data/*', 0],
] as const)('lane groups that get %s and %s have %i named loads', ([first, second, count]) => {
  const workload = [
    { op: 'get', path: first, lane_group: 'small' },
    { op: 'get', path: second, lane_group: 'large' },
  ]
  const plan = parsePlan(JSON.stringify({ target: 's3://one/', stages: [{ name: 'read', type: 'execute', workload }] }))
  expect(loadsOf(withAgents(plan, ['agent-1']))).toEqual([['small get', 'large get'].slice(0, count)])
})
