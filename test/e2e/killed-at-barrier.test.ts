/** An agent that dies at a barrier loses nothing: every result folder has exactly the puts that the server has logged. */

import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { expect, it } from 'vitest'
import { Cluster, hasDeno } from './cluster.ts'
import { CountingBucket, counted, putStage } from './counted-puts.ts'

const NAMES = ['a', 'b', 'c']

function planOf(policy: string, more: object = {}): string {
  const stages = [{ ...putStage('load', '2500ms'), ...more }]
  return JSON.stringify({ target: 's3://bucket/', barrier: { type: policy, straggler_grace: '2m' }, stages })
}

async function expectExactTotals(cluster: Cluster, bucket: CountingBucket): Promise<void> {
  await cluster.until('the survivors have their results', () => cluster.of('run.finished').length === 2)
  const served = bucket.served('load')
  expect(Object.keys(served).toSorted()).toEqual(NAMES)
  for (const owner of [undefined, ...cluster.of('run.finished').map(({ peer }) => peer)]) {
    expect(await counted(cluster, 'load', owner), owner).toEqual(served)
  }
}

it.each([
  ['majority', 'node'],
  ['best_effort', hasDeno ? 'deno' : 'node'],
] as const)('--kill ends the leader: %s on %s', async (policy, runtime) => {
  await using cluster = await Cluster.create()
  const bucket = await CountingBucket.start(cluster)
  for (const name of NAMES) cluster.start(name, { ...bucket.access(name, ['--kill', 'leader@load']), runtime })
  await cluster.met()
  await (await cluster.submit(planOf(policy), ['--agents', '3'])).ended

  await expectExactTotals(cluster, bucket)
  expect(await cluster.summary()).toMatchObject({ stages: [{ killed: [cluster.of('barrier.released')[0]?.leader] }] })
})

it('--kill ends a follower that is the only node with the flag', async () => {
  await using cluster = await Cluster.create()
  const bucket = await CountingBucket.start(cluster)
  for (const name of ['a', 'b']) cluster.start(name, bucket.access(name))
  await cluster.met()
  await cluster.until('a or b leads', () => cluster.of('leader.elected').length >= 2)
  cluster.start('c', bucket.access('c', ['--kill', 'c@load']))
  await cluster.met()
  await (await cluster.submit(planOf('majority'), ['--agents', '3'])).ended

  await expectExactTotals(cluster, bucket)
  expect(await cluster.summary()).toMatchObject({ stages: [{ killed: ['c'] }] })
})

it.each([
  ['leader', 'majority'],
  ['follower', 'majority'],
  ['leader', 'all_or_nothing'],
])('kill -9 ends a %s while it waits: %s', async (role, policy) => {
  await using cluster = await Cluster.create()
  const bucket = await CountingBucket.start(cluster)
  for (const name of NAMES) cluster.start(name, bucket.access(name))
  await cluster.met()

  // A command keeps each agent in the stage until a file with its name exists.
  const wait = `until [ -e ${cluster.folder}/go-$PACELINE_PEER ]; do sleep 0.1; done`
  const during = NAMES.map((on) => ({ at: '0s', on, command: 'sh', args: ['-c', wait] }))
  const letGo = (name: string): Promise<void> => writeFile(path.join(cluster.folder, `go-${name}`), '')
  const submitter = await cluster.submit(planOf(policy, { during }), ['--agents', '3'])
  await cluster.until('all are at work', () => cluster.of('stage.started').length === 3)

  const leader = cluster.leader()
  const [follower = '', last = ''] = NAMES.filter((name) => name !== leader)
  await Promise.all([leader, follower].map(letGo))
  const areTwoReady = (): boolean =>
    cluster.of('barrier.progress', last).some(({ ready }) => Array.isArray(ready) && ready.length === 2)
  await cluster.until('two wait at the barrier', areTwoReady)
  await cluster.kill(role === 'leader' ? leader : follower)
  await letGo(last)
  await submitter.ended

  await expectExactTotals(cluster, bucket)
})
