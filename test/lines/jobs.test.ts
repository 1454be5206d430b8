/** The jobs that lines and plans give their agents. */

import { expect, it } from 'vitest'
import { parse } from 'yaml'
import { type Plan, parsePlan, withAgents } from '../../src/plan/mod.ts'
import { planOf, workingLine } from './translate.ts'

/** "4/32" for each workload with 4 jobs and 32 lanes. */
function loadsOf(plan: Plan): string {
  const works = plan.stages.map((stage) => stage.workFor('agent-1'))
  return works.flatMap((work) => ('ops' in work ? `${work.jobs ?? 'no'}/${work.concurrency}` : [])).join(' ')
}

it.for([
  ['/mnt/x read', 'auto/16'],
  ['/dev/none randread --concurrency 1,8', 'auto/1 auto/8'],
  ['/mnt/x read --jobs 4', '4/4'],
  ['/mnt/x read --depth 8', '1/8'],
  ['/mnt/x read --jobs 4 --depth 8 --concurrency 32', '4/32'],
  ['/mnt/x read --jobs 1,4 --concurrency 8', '1/8 4/8'],
  ['/mnt/x read --depth 2 --concurrency 2,8', '1/2 4/8'],
  ['/mnt/x read --jobs 1,4 --depth 2,8', '1/2 1/8 4/8 4/32'],
  ['/mnt/x put read --jobs 1,2 --depth 8 --once', 'no/8 1/8 no/16 2/16'],
  ['file:///mnt/x read --jobs 2', '2/2'],
  ['file:///mnt/x read', 'no/16'],
  ['s3://bucket randread', 'no/16'],
  ['/mnt/x randread --set skew.zipf=1.1', 'no/16'],
  ['/mnt/x randread:9,stat:1', 'no/16'],
] as const)('%s has the jobs and lanes %s', async ([line, loads]) => {
  expect(loadsOf(await planOf(line))).toBe(loads)
})

it('each job of each agent gets one file of the usual size, and a list prepares once', async () => {
  const { stages } = parse((await planOf('/mnt/x randread --jobs 1,64 --agents 2')).yaml)
  expect(stages.slice(1, -1)).toMatchObject([{ ensure_objects: [{ count: 128, size: '1GiB' }] }, { files_per_job: 1 }])

  expect(await workingLine('/mnt/x randread --jobs 64', { bytes: 2 ** 33 })).toBe(
    '/mnt/x randread --size 64MiB --jobs 64',
  )
})

it.for([
  ['s3://bucket randread --jobs 2 --depth 8', 's3://bucket randread --concurrency 16'],
  ['/mnt/x get --depth 1,8', '/mnt/x get --concurrency 1,8'],
  ['/mnt/x read --jobs 3 --concurrency 8', '/mnt/x read --jobs 3 --depth 3'],
  ['/mnt/x read --jobs 2 --depth 2 --concurrency 8', '/mnt/x read --jobs 2 --depth 2'],
  ['/mnt/x read --jobs 16 --depth 1024', '/mnt/x read --jobs 16 --depth 512'],
  ['/mnt/x /mnt/y read --jobs 16 --depth 512', '/mnt/x /mnt/y read --jobs 16 --depth 256'],
  ['file:///mnt/x read --concurrency 4096', 'file:///mnt/x read --concurrency 2048'],
] as const)('%s is refused, and offers %s', async ([line, offered]) => {
  expect(await workingLine(line)).toBe(offered)
})

function planWith(keys: string, entry = 'op: write, block_size: 4KiB', target = 'direct:///mnt/x/'): Plan {
  const stage = `{ type: execute, ${keys}, workload: [{ ${entry}, path: "*" }] }`
  return withAgents(parsePlan(`target: ${target}\nstages: [${stage}]`), ['agent-1'])
}

it('a step with few lanes has no more jobs than lanes', () => {
  expect(loadsOf(planWith('jobs: 4, steps: { concurrency: [2, 16] }'))).toBe('2/2 4/16')
})

it('a plan refuses jobs that it cannot keep', () => {
  expect(() => planWith('jobs: 8, concurrency: 4')).toThrow("8 jobs can't share 4 lanes")
  expect(() => planWith('jobs: 2, depth: 2, concurrency: 4')).toThrow('Leave one out')
  expect(() => planWith('jobs: 2, files_per_job: 1, epochs: 1')).toThrow('goes through all files')
  expect(() => planWith('jobs: 2', 'op: get')).toThrow('only read and write blocks')
  expect(() => planWith('depth: 2', 'op: read, block_size: 4KiB', 's3://bucket/')).toThrow('uses object storage')
})
