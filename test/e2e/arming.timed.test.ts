/** Agents start the threads that plan the work of lanes before a plan begins; other peers don't, and no thread is left afterwards. */

import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { Cluster } from './cluster.ts'
import { hold, letGo } from './plans.ts'

function planOf({ folder }: Cluster): string {
  const script = `while [ -e ${folder}/hold-$PACELINE_PEER ]; do sleep 0.02; done`
  return `
target: null:///x/
concurrency: 8
io_rate: { iops: 100 }
workload: [{ op: put, path: 'd/*', object_size: 4KiB, weight: 1 }]
distributed:
  stages:
    - { name: hold, order: 1, type: custom, command: sh, args: ['-c', '${script}'] }
    - { name: load, order: 2, type: execute, duration: 200ms }
`
}

/** Number of such threads of a peer. */
function planners(cluster: Cluster, name: string): number {
  const tasks = `/proc/${cluster.peers.get(name)?.process.pid}/task`
  return readdirSync(tasks).filter((id) => readFileSync(`${tasks}/${id}/comm`, 'utf8').trim() === 'planner').length
}

it.skipIf(!existsSync('/proc/self/status'))(
  'the threads for later stages are running before the first stage starts',
  async () => {
    await using cluster = await Cluster.of(['a', 'b', 'c'], { args: ['--allow', 'null://'] })
    const all = ['a', 'b', 'c']
    await hold(cluster, ...all)
    const submit = await cluster.submit(planOf(cluster), ['--agents', '2'])
    await cluster.until('two have begun', () => cluster.of('stage.started').length === 2)
    const members = cluster.of('stage.started').map(({ peer }) => peer)
    for (const name of members) expect(planners(cluster, name)).toBe(1)
    const [watcher = ''] = all.filter((name) => !members.includes(name))
    expect(planners(cluster, watcher)).toBe(0)
    await letGo(cluster, ...all)
    expect((await submit.ended).code).toBe(0)
    await cluster.until('both have finished', () =>
      members.every((name) => cluster.of('run.finished', name).length > 0),
    )
    for (const name of members) expect(planners(cluster, name)).toBe(0)
  },
)

it('agents start the first stage together even if it needs lanes', async () => {
  await using cluster = await Cluster.of(['a', 'b', 'c'], { args: ['--allow', 'null://'] })
  const plan = planOf(cluster)
    .replace(/^ {4}- \{ name: hold.*\n/m, '')
    .replace('order: 2', 'order: 1')
  const submit = await cluster.submit(plan, ['--agents', '3'])
  expect((await submit.ended).code).toBe(0)
  const starts = cluster.of('stage.started').map(({ ownAt, offsetMs }) => Number(ownAt) + Number(offsetMs))
  expect(starts).toHaveLength(3)
  expect(Math.max(...starts) - Math.min(...starts)).toBeLessThan(100)
})
