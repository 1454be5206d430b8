/** A command that only watches a plan leaves it alone. */

import { expect, it } from 'vitest'
import { Cluster } from '../cluster.ts'
import { HELD, heldPlan, hold, letGo, untilWaiting } from '../plans.ts'

it('after Ctrl-C, `submit --attach` offers no cleanup of the plan that goes on', async () => {
  await using cluster = await Cluster.of(['a', 'b'])
  await hold(cluster, 'b')
  const submit = await cluster.submit(heldPlan(cluster, { policy: 'majority' }), ['--agents', '2'])
  await untilWaiting(cluster, ['a'], HELD)

  const attached = cluster.command(['submit', '--attach', '--run-id', cluster.runId, '--no-mdns', '--out', 'watched'])
  await attached.says('(hold)')
  attached.kill('SIGINT')
  expect((await attached.ended).code).toBe(130)
  expect(attached.stdout).toMatch(/^DETACHED /m)
  expect(attached.stderr).not.toMatch(/--cleanup-run|--resume/)

  await letGo(cluster, 'b')
  expect((await submit.ended).code).toBe(0)
})
