/** The others finish the share of a lost agent on a file system. test/hosts has the same for a bucket. */

import { spawnSync } from 'node:child_process'
import { existsSync, readdirSync, statSync, truncateSync } from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, it } from 'vitest'
import type { RunSummary } from '../../src/cli/mod.ts'
import { Cluster } from './cluster.ts'

const SIZE = 65_536
const OBJECTS = [{ base_uri: 'data/', count: 30, size: SIZE }]

function filesIn({ target }: Cluster): string[] {
  const root = fileURLToPath(target)
  const entries = existsSync(root) ? readdirSync(root, { recursive: true, withFileTypes: true }) : []
  return entries.flatMap((entry) => (entry.isFile() ? path.join(entry.parentPath, entry.name) : [])).sort()
}

function submit(cluster: Cluster, stages: readonly object[]) {
  // A plan that reads nothing can't have verify.
  const verify = JSON.stringify(stages).includes('"op":"get"')
  const plan = { target: cluster.target, verify, concurrency: 2, barrier: { type: 'majority' }, stages }
  return cluster.submit(JSON.stringify(plan), ['--agents', '3'])
}

it('makes a half-written file whole', async () => {
  await using cluster = await Cluster.of(['a', 'b', 'c'])
  const submitter = await submit(cluster, [
    { type: 'prepare', ensure_objects: OBJECTS, post_prepare_delay: '3s' },
    { type: 'execute', epochs: 1, workload: [{ op: 'get', path: 'data/*' }] },
  ])
  const whole = (): string[] => filesIn(cluster).filter((file) => statSync(file).size === SIZE)
  await expect.poll(whole, { timeout: 60_000 }).toHaveLength(30)

  // The first agent has created the first file.
  const [first = ''] = (cluster.of('plan.accepted')[0]?.agents ?? []) as string[]
  truncateSync(whole()[0] ?? '', 100)
  await cluster.kill(first)
  await submitter.ended

  const { stages } = (await cluster.summary()) as unknown as RunSummary
  expect(stages[0]?.madeUp).toEqual([first])
  expect(stages[1]?.verified).toEqual({ reads: 30, bytes: 30 * SIZE })
}, 120_000)

it('keeps the wait for a slow agent, although all are ready a second time', async () => {
  await using cluster = await Cluster.of(['a', 'b', 'c'], { args: ['--slow', 'b@prepare=4s', '--kill', 'c@prepare'] })
  const submitter = await submit(cluster, [{ type: 'prepare', ensure_objects: OBJECTS }])
  await submitter.ended

  const [stage] = ((await cluster.summary()) as unknown as RunSummary).stages
  expect(stage).toMatchObject({ madeUp: ['c'], waitedFor: 'b' })
  expect(stage?.waitedMs).toBeGreaterThan(2000)
}, 120_000)

it('deletes the objects of its integrity stage, and its lock files, in the last stage', async () => {
  await using cluster = await Cluster.of(['a', 'b', 'c'])
  await cluster.until('one leads', () => cluster.of('leader.elected').length >= 3)
  const lost = cluster.leader() === 'a' ? 'b' : 'a'
  const submitter = await submit(cluster, [
    { type: 'validation' },
    { type: 'prepare', ensure_objects: OBJECTS },
    { type: 'integrity', duration: '2s', objects: 20 },
    // It is stopped while it waits here for the others, so it begins the cleanup as a member, and does none of it.
    { name: 'wait', type: 'custom', command: 'sh', args: ['-c', `[ "$PACELINE_PEER" = ${lost} ] || sleep 1`] },
    { type: 'cleanup' },
  ])
  await cluster.until(
    'it waits',
    () => cluster.of('barrier.waiting', lost).some(({ stage }) => stage === 'wait'),
    90_000,
  )
  cluster.peers.get(lost)?.kill('SIGSTOP')
  await cluster.until('the others are done', () => cluster.of('run.finished').length === 2, 90_000)

  expect(filesIn(cluster).slice(0, 5), cluster.timeline()).toEqual([])
  await submitter.ended
  expect(submitter.stderr).not.toContain('may stay')
}, 180_000)

it.skipIf(spawnSync('fio', ['--version']).status !== 0)(
  'deletes the fio files and audited objects of an agent that was lost before the cleanup',
  async () => {
    await using cluster = await Cluster.of(['a', 'b', 'c'])
    const submitter = await submit(cluster, [
      { type: 'fio', job: `[job]\ndirectory=${fileURLToPath(cluster.target)}\nsize=64k\nnrfiles=2\n` },
      { type: 'integrity', duration: '1s', objects: 10 },
      { name: 'wait', type: 'custom', command: 'sh', args: ['-c', '[ "$PACELINE_PEER" != c ] || sleep 30'] },
      { type: 'cleanup' },
    ])
    await cluster.until(
      'a waits',
      () => cluster.of('barrier.waiting', 'a').some(({ stage }) => stage === 'wait'),
      90_000,
    )
    expect(filesIn(cluster).map((file) => path.basename(file))).toContain('c.job.0.1')
    await cluster.kill('c')
    await submitter.ended

    expect(filesIn(cluster).slice(0, 5), submitter.stderr).toEqual([])
    expect(submitter.stderr).not.toContain('may stay')
  },
  180_000,
)
