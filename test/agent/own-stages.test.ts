import { expect, it } from 'vitest'
import { OwnStages, type OwnStagesOptions } from '../../src/agent/own-stages.ts'
import { Lease } from '../../src/io/mod.ts'
import type { MeshEvent } from '../../src/mesh/mod.ts'

// test/io/lanes/lease.long.test.ts shows that a stopped put only removes its file with a lease.
it.each([
  ['best_effort', 'a prepare', 'excluded', true],
  ['majority', 'a prepare', 'excluded', true],
  ['best_effort', 'a prepare', 'aborted', false],
  ['best_effort', 'a load', 'excluded', false],
  ['all_or_nothing', 'a prepare', 'cut off', false],
])('under %s, an agent in %s that is %s loses its lease: %s', (policy, work, end, hasLapsed) => {
  const lease = new Lease()
  const start = {
    plan: { uid: 'u' },
    members: [],
    spec: { stages: [{ isMadeUp: work === 'a prepare', barrier: { policy } }] },
  }
  const runtime = { lease, start, agent: 'a', channelEnd: { channel: { listen: () => {} } } }
  const stages = new OwnStages({ runtime } as unknown as OwnStagesOptions)

  if (end === 'aborted') stages.stop(end, 'report')
  stages.noteLease({ type: 'cancel_stage', sequence: 1 } as MeshEvent)
  expect(lease.hasLapsed).toBe(hasLapsed)
})
