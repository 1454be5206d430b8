/** The outcomes of the submitter's commands reach every result folder. */

import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect, it, vi } from 'vitest'
import type { RunSummary } from '../../src/cli/mod.ts'
import { Cluster } from './cluster.ts'
import { expectPassed } from './outputs.ts'
import { holdUntil } from './plans.ts'

const THREE = ['a', 'b', 'c']

const summaryOf = async (cluster: Cluster, name?: string) => (await cluster.summary(name)) as unknown as RunSummary

/** The submitter's summary, after a comparison with the folders and exit codes of these nodes. */
async function sameEverywhere(cluster: Cluster, names: readonly string[], code: number): Promise<RunSummary> {
  const summary = await summaryOf(cluster)
  const essence = ({ verdict, stages }: RunSummary) => [verdict, stages.map(({ actions }) => actions)]
  for (const name of names) {
    expect((await cluster.ended(name)).code).toBe(code)
    expect(essence(await summaryOf(cluster, name))).toEqual(essence(summary))
  }
  return summary
}

it('a command that outlasts its stage makes nobody late, and one that is due too late never runs', async () => {
  await using cluster = await Cluster.of(THREE, { args: ['--once'] })
  const mark = path.join(cluster.folder, 'begun')
  // Agent a ends at once, and b and c only after the command has begun.
  const args = ['-c', `test $PACELINE_PEER = a || until test -e ${mark}; do sleep 0.02; done`]
  const during = [
    { at: '200ms', name: 'long', command: 'sh', args: ['-c', `touch ${mark}; sleep 4`] },
    { at: '1h', name: 'late', command: 'true' },
  ]
  const barrier = { type: 'all_or_nothing', agent_barrier_timeout: '3s' }
  const plan = { barrier, stages: [{ type: 'custom', command: 'sh', args, during }] }
  const submit = await cluster.submit(JSON.stringify(plan), ['--agents', '3'])
  expect((await submit.ended).code, submit.stderr).toBe(1)
  expect(await sameEverywhere(cluster, THREE, 1)).toMatchObject({
    status: 'completed',
    verdict: 'failed',
    stages: [{ counted: THREE, actions: [{ exitCode: 0 }, { reason: 'it never ran, because the stage ended first' }] }],
  })
})

it('commands that kill each agent in turn, so also the leader and the followed peer, are known to all', async () => {
  const options = { args: ['--once'] }
  await using cluster = await Cluster.of(THREE, options)
  const pidOf = (name: string) => cluster.peers.get(name)?.process.pid
  const mark = path.join(cluster.folder, 'killed-$PACELINE_SEQUENCE')
  const stages = THREE.map((name, at) => ({
    name: `kill-${name}`,
    type: 'execute',
    duration: '500ms',
    during: [
      { at: '0s', name: 'kill', command: 'sh', args: ['-c', `kill -KILL ${pidOf(name)}; touch ${mark}`] },
      holdUntil(THREE[(at + 1) % 3] ?? '', `test -e ${mark}`),
    ],
  }))
  const load = { target: 'null://x/', concurrency: 1, io_rate: 20, workload: [{ op: 'put', size: 1 }] }
  const plan = { ...load, barrier: { type: 'majority', rejoin: '2m' }, stages }
  const submit = await cluster.submit(JSON.stringify(plan), ['--agents', '3'])
  for (const name of THREE) {
    await cluster.ended(name)
    cluster.start(name, options)
  }
  expect((await submit.ended).code, submit.stdout + submit.stderr).toBe(0)
  const summary = await sameEverywhere(cluster, THREE, 0)
  expect(summary.stages).toMatchObject(THREE.map(() => ({ actions: [{ on: 'submitter', exitCode: 0 }, {}] })))
  // On a busy machine, a command may outlast so short a load.
  expectPassed(summary, ['rate_reached', 'commands_ran'])
}, 180_000)

it('Ctrl-C ends the wait for a command', async () => {
  await using cluster = await Cluster.of(['a'])
  const mark = path.join(cluster.folder, 'begun')
  const during = [{ at: '0s', command: 'sh', args: ['-c', `touch ${mark}; exec sleep 600`] }]
  const args = ['-c', `until test -e ${mark}; do sleep 0.02; done`]
  const submit = await cluster.submit(JSON.stringify({ stages: [{ type: 'custom', command: 'sh', args, during }] }))
  await vi.waitUntil(() => existsSync(mark) && cluster.of('stage.finished').length > 0, { timeout: 60_000 })
  submit.kill('SIGINT')
  expect((await submit.ended).code).toBe(130)
  expect(await cluster.summary()).toMatchObject({ status: 'aborted', stages: [{ actions: [{ exitCode: null }] }] })
})

it("only the submitter's commands get the user's environment, and it stays out of the results", async () => {
  await using cluster = await Cluster.create()
  const env = { KUBECONFIG: 'the-private-cluster', REGION: 'of-the-user' }
  const note = (file: string): string => `echo "$KUBECONFIG,$REGION" | tee ${path.join(cluster.folder, file)}`
  const during = [
    { at: '0s', command: 'sh', args: ['-c', `${note('own')}; exit 1`], env: { REGION: 'of-the-plan' } },
    { at: '0s', command: 'sh', args: ['-c', note('agent')], on: 'agent-1' },
  ]
  const args = ['-c', `cd ${cluster.folder}; until test -e own -a -e agent; do sleep 0.02; done`]
  const plan = { stages: [{ type: 'custom', command: 'sh', args, during }] }
  writeFileSync(path.join(cluster.folder, 'plan.yaml'), JSON.stringify(plan))

  await cluster.command(['run', 'plan.yaml', '--agents', '1'], { env }).ended
  expect(readFileSync(path.join(cluster.folder, 'own'), 'utf8')).toBe('the-private-cluster,of-the-plan\n')
  expect(readFileSync(path.join(cluster.folder, 'agent'), 'utf8')).toBe(',\n')

  const stored = readdirSync(path.join(cluster.folder, 'results'), { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => readFileSync(path.join(parentPath, name), 'utf8'))
  expect(stored.some((text) => text.includes('sh printed: $KUBECONFIG,$REGION'))).toBe(true)
  expect(stored.some((text) => text.includes(env.KUBECONFIG))).toBe(false)
})
