/** Peers that join or return during a plan watch it, and take part in the next one. */

import { expect, it } from 'vitest'
import { Cluster, hasDeno, type Runtime } from './cluster.ts'
import { HELD, heldPlan, hold, letGo, untilWaiting } from './plans.ts'

const other: Runtime = hasDeno ? 'deno' : 'node'

it('restarted peers take part in the next plan, under the same name', async () => {
  await using cluster = await Cluster.create()
  cluster.start('a')
  cluster.start('b', { runtime: other })
  cluster.start('c')
  await cluster.met()
  await hold(cluster, 'b')
  const first = await cluster.submit(heldPlan(cluster, { policy: 'majority' }), ['--agents', '3'])
  await untilWaiting(cluster, ['a', 'c'], HELD)
  const killed = cluster.peers.get('b')?.process.pid
  await cluster.kill('b')
  cluster.start('b', { runtime: other })
  cluster.start('late', { runtime: other })
  expect((await first.ended).code).toBe(0)
  expect((await cluster.decisions('a')).at(-1)?.members).toEqual(['a', 'c'])
  await cluster.met()
  const comeBack = cluster.events.filter(({ peer, pid }) => peer === 'b' && pid !== killed)
  const worked = [...comeBack, ...cluster.of('stage.started', 'late')].filter(({ event }) => event === 'stage.started')
  expect(worked).toEqual([])
  await letGo(cluster, 'b')
  const named = heldPlan(cluster, { policy: 'all_or_nothing' }).replace(
    'distributed:',
    'distributed:\n  agents: [{ id: b }, { id: late }]',
  )
  const refused = await cluster.submit(named, ['--agents', '3'])
  expect((await refused.ended).code).toBe(2)
  expect(refused.stderr).toContain('the plan names its agents (b, late), so --agents 3 has no effect')
  const second = await cluster.submit(named, ['--agents', '2'])
  expect({ ...(await second.ended), said: second.stderr }).toMatchObject({ code: 0 })
  expect((await cluster.decisions('b')).at(-1)?.members).toEqual(['b', 'late'])
})
