/** A load curve on several peers: all leave out the same steps, also if the leader dies in the middle. */

import { expect, it } from 'vitest'
import { Cluster } from './cluster.ts'
import { SHORT_CURVE } from './plans.ts'

it('ends early on all peers alike, although its leader is killed', async () => {
  const names = ['a', 'b', 'c']
  await using cluster = await Cluster.of(names, { args: ['--once'] })
  const leader = cluster.leader()
  const left = names.filter((name) => name !== leader)
  const submit = await cluster.submit(
    `${SHORT_CURVE}    - { name: after, order: 2, type: execute, duration: 100ms }\n`,
    ['--agents', '3'],
  )
  await cluster.until('the first step runs', () => cluster.of('stage.started').length === names.length)
  await cluster.kill(leader)
  for (const name of left) expect(await cluster.ended(name)).toEqual({ code: 0, signal: null })
  expect((await submit.ended).code).toBe(0)

  const reasons = left.map((name) => cluster.of('stage.finished', name).map(({ stage, skipped }) => [stage, skipped]))
  const reason = expect.stringMatching(/^operations per second .*, at concurrency 2$/)
  expect(reasons[0]).toEqual([
    ['curve-1', undefined],
    ['curve-2', undefined],
    ['curve-3', reason],
    ['curve-4', reason],
    ['after', undefined],
  ])
  expect(reasons[1]).toEqual(reasons[0])
  expect(submit.stdout).toMatch(
    /\n +concurrency +time +op .*\n +1 +[\d.]+ m?s +put .*\n +2 +[\d.]+ m?s +put .*\n\n[\s\S]*further steps left out: operations per second /,
  )
  expect(await cluster.summary()).toMatchObject({
    stages: [{ skipped: '' }, { skipped: '' }, { name: 'curve-3', skipped: reason, ops: [] }, { skipped: reason }, {}],
  })
})
