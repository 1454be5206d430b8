/** An agent dies as an integrity stage begins, before its first write. */

import { expect, it } from 'vitest'
import type { RunSummary } from '../../src/cli/mod.ts'
import { Cluster } from './cluster.ts'

/** Kills the last of the agents, and resolves to the results of agent a. */
async function runWithout(cluster: Cluster, names: readonly string[], barrier: object): Promise<RunSummary> {
  const stages = [{ type: 'integrity', duration: '2s', objects: 4, size: '4KiB', io_rate: 20 }]
  await cluster.submit(JSON.stringify({ target: cluster.target, barrier, stages }), ['--agents', `${names.length}`])
  await cluster.until('all have the plan', () => cluster.of('plan.accepted').length === names.length)
  await cluster.kill(names.at(-1) ?? '')

  await cluster.until('a has its results', () => cluster.of('run.finished', 'a').length > 0)
  return (await cluster.summary('a')) as unknown as RunSummary
}

it('fails neither the run nor a later verify', async () => {
  const names = ['a', 'b', 'c']
  await using cluster = await Cluster.of(names)
  expect((await runWithout(cluster, names, { type: 'majority' })).verdict).toBe('doubtful')

  const verify = cluster.command(['verify', await cluster.results('a')])
  expect((await verify.ended).code, verify.stdout).toBe(0)
})

it('does not hold up the only other agent under best_effort', async () => {
  const names = ['a', 'b']
  await using cluster = await Cluster.of(names)
  const { stages, verdict } = await runWithout(cluster, names, { type: 'best_effort', agent_barrier_timeout: '2s' })

  expect(stages.at(-1)?.integrity?.acknowledged).toBeGreaterThan(0)
  expect(verdict).toBe('doubtful')
})
