/** `paceline submit --resume` on nodes that their user has started. */

import path from 'node:path'
import { expect, it } from 'vitest'
import { readSummary } from '../../../src/results/mod.ts'
import { Cluster } from '../cluster.ts'
import { CLEAN, FILL, filesIn, objections, offeredIn, planOf } from './runs.ts'

const read = (name: string, duration: string): string =>
  `{ name: ${name}, type: execute, duration: ${duration}, io_rate: { iops: 20 }, workload: [{ op: get, path: "data/*" }] }`
const planOn = ({ target }: Cluster, barrier: string): string =>
  `barrier: { type: majority, ${barrier} }\n${planOf([FILL, read('one', '2s'), read('two', '4s'), CLEAN], target)}`

it('after a lost majority, nodes with new names take over, and every folder has the whole run', async () => {
  await using cluster = await Cluster.of(['a', 'b', 'c'])
  const first = await cluster.submit(planOn(cluster, 'agent_barrier_timeout: 3s'), ['--agents', '3'])
  await first.says('(two): started')
  await Promise.all([cluster.kill('a'), cluster.kill('c')])
  expect((await first.ended).code, first.stderr).toBe(3)

  cluster.start('x')
  cluster.start('y')
  const second = cluster.command(offeredIn(first.stderr))
  expect((await second.ended).code, second.stderr).toBe(0)
  expect(second.stderr).toContain("can't know whether former agents still run the plan: a, c")
  expect(cluster.of('stage.started', 'x').map(({ stage }) => stage)).toEqual(['two', 'clean'])

  const run = await readSummary(/^results: (.+)$/m.exec(second.stdout)?.[1] ?? '')
  expect([run.agents, run.stages.length, objections(run)]).toEqual([['a', 'b', 'c'], 5, []])
  await cluster.until('x has its results', () => cluster.of('run.finished', 'x').length > 0)
  expect(await readSummary(await cluster.results('x'))).toEqual(run)
  expect(filesIn(path.join(cluster.folder, 'data'))).toEqual({})
})

it('an agent that had left takes part again, but its folder is refused; agents can rejoin afterwards', async () => {
  await using cluster = await Cluster.of(['a', 'b', 'c'])
  const plan = planOn(cluster, '').replace('name: two,', 'name: two, barrier: { type: majority, rejoin: 60s },')
  const first = await cluster.submit(plan, ['--agents', '3'])
  await first.says('(one): started')
  await cluster.kill('c', 'SIGTERM')
  await first.says('(two): started')
  first.kill('SIGINT')
  await first.ended

  const refused = cluster.command(['submit', '--resume', await cluster.results('c'), '--no-mdns'])
  expect((await refused.ended).code).toBe(2)
  expect(refused.stderr).toContain('its agent was excluded or has left')

  cluster.start('c')
  const second = cluster.command(['submit', '--resume', await cluster.results('a'), '--no-mdns', '--json'])
  await cluster.until('c works again', () => cluster.of('stage.started', 'c').some(({ stage }) => stage === 'two'))
  await cluster.kill('b')
  cluster.start('b')

  expect((await second.ended).code, second.stdout + second.stderr).toBe(0)
  const { stages } = await readSummary(JSON.parse(second.stdout).results)
  expect(stages.slice(2)).toMatchObject([
    { counted: ['a', 'b'], policy: 'majority' },
    { members: ['a', 'b', 'c'], returned: ['b'] },
    { outcome: 'complete' },
  ])
  expect(filesIn(path.join(cluster.folder, 'data'))).toEqual({})
})
