/** `rejoin`: every agent is killed and replaced in turn, during one stage. */

import { globSync, renameSync, rmSync } from 'node:fs'
import { readdir, readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it, onTestFinished, vi } from 'vitest'
import { BUCKET_ENVIRONMENT, startBucket } from '../../bench/calibration/storage/bucket.ts'
import { Service } from '../../bench/calibration/storage/service.ts'
import type { RunSummary } from '../../src/cli/mod.ts'
import { reportOf } from '../../src/report/data.ts'
import { readHeard, readResults } from '../../src/results/mod.ts'
import { ledgerTopic } from '../../src/work/kinds/integrity/topic.ts'
import { Cluster } from './cluster.ts'
import { expectPassed } from './outputs.ts'

const THREE = ['a', 'b', 'c']
const WAIT_MS = 90_000
const SECONDS = 30

/**
 * Replaces all agents during the second stage, the leader first, and resolves when the plan has ended. The successors are started
 * before that stage, because on a busy machine their start could outlast it. `afterKill` runs while an agent is away.
 */
async function roll(cluster: Cluster, stage: string, afterKill: (name: string) => Promise<void> = async () => {}) {
  const plan = `
target: ${cluster.target}
concurrency: 1
io_rate: { iops: 20 }
barrier: { type: majority, rejoin: 2m }
stages:
  - { type: custom, command: sh, args: [-c, 'until test -e ${cluster.folder}/go; do sleep 0.1; done'] }
  - { name: long, duration: ${SECONDS}s, ${stage} }
`
  for (const name of THREE) cluster.start(name)
  await cluster.met(THREE, WAIT_MS)
  const submit = await cluster.submit(plan, ['--agents', '3'])
  const count = (event: string, name: string, sequence?: number): number =>
    cluster.of(event, name).filter((one) => one.sequence === sequence).length
  const untilAll = (event: string, times: number, sequence?: number) =>
    cluster.until(event, () => THREE.every((name) => count(event, name, sequence) >= times), WAIT_MS)
  await untilAll('stage.started', 1, 1)
  const leader = cluster.leader()
  const formers = new Map(cluster.peers)
  onTestFinished(() => {
    for (const former of formers.values()) former.kill('SIGKILL')
  })
  for (const name of THREE) cluster.start(name, { args: ['--once'] })
  await untilAll('plan.running', 1)
  await writeFile(path.join(cluster.folder, 'go'), '')
  await untilAll('stage.started', 1, 2)
  await submit.says('(long): started')
  await sleep(2500)
  for (const name of [leader, ...THREE.filter((one) => one !== leader)]) {
    formers.get(name)?.kill('SIGKILL')
    await formers.get(name)?.ended
    await afterKill(name)
    await cluster.until(`${name} is back`, () => count('plan.accepted', name) === 2, WAIT_MS)
  }
  const { code } = await submit.ended
  const summary = (await cluster.summary()) as unknown as RunSummary
  for (const name of THREE) {
    await cluster.ended(name)
    expect(await readdir(cluster.outOf(name))).toHaveLength(1)
    expect(await cluster.decisions(name)).toEqual(await cluster.decisions())
    expect(await cluster.summary(name)).toMatchObject({ verdict: summary.verdict, away: summary.away })
  }
  expect(summary.away?.map(({ lostIn, backIn, isInTime }) => [lostIn, backIn, isInTime])).toEqual(
    THREE.map(() => [2, 2, true]),
  )
  return { code, summary, output: submit.stdout + submit.stderr }
}

it('the load goes on, and the chart shows each agent leave and return', async () => {
  await using cluster = await Cluster.create()
  const { code, summary, output } = await roll(
    cluster,
    'type: execute, workload: [{ op: put, path: new/, size: 1KiB }]',
  )
  expect(code, output).toBe(0)
  expectPassed(summary, ['rate_reached'])
  expect(summary.stages[1]).toMatchObject({ counted: [], partial: THREE })
  expect(summary.stages[1]?.returned?.toSorted()).toEqual(THREE)
  expect(summary.disturbances.filter(({ kind }) => kind === 'absence')).toHaveLength(3)
  expect(summary.stages[1]?.agents.map(({ processes }) => processes?.length)).toEqual([2, 2, 2])
  expect(summary.stages[1]?.seconds).toBeGreaterThan(SECONDS - 1)
  const log = await readFile(path.join(await cluster.results(), 'decisions.jsonl'), 'utf8')
  expect(log.trimEnd().split('\n')).toHaveLength(3)
  const report = reportOf(await readResults(await cluster.results()), { madeBy: '1' })
  const [series] = report.series
  for (const { name, opsPerSecond } of series?.agents ?? []) {
    expect(Math.max(...opsPerSecond.slice(0, 3)), `${name} before its loss`).toBeGreaterThan(0)
    expect(Math.max(...opsPerSecond.slice(SECONDS - 3)), `${name} at the end`).toBeGreaterThan(0)
  }
  expect(series?.agents).toHaveLength(3)
  expect(report.agents.map(({ marks }) => marks.map(({ kind }) => kind))).toEqual(THREE.map(() => ['lost', 'back']))
}, 240_000)

it('errors while an agent is away are results, however many they are', async () => {
  await using cluster = await Cluster.create()
  const data = path.join(cluster.folder, 'data')
  const plan = `
target: ${cluster.target}
concurrency: 1
io_rate: { iops: 40 }
barrier: { type: majority, rejoin: 2m }
prepare: { ensure_objects: [{ count: 1, size: 1KiB }] }
stages:
  - { type: prepare }
  - { name: long, type: execute, duration: ${SECONDS}s, workload: [{ op: get, path: "*" }], expect: { pause_below: 30s } }
`
  for (const name of THREE) cluster.start(name)
  await cluster.met(THREE, WAIT_MS)
  const submit = await cluster.submit(plan, ['--agents', '3'])
  await submit.says('(long): started')
  await sleep(2500)
  const [file = ''] = globSync(`${data}/*.dat`)
  const former = cluster.peers.get('c')
  former?.kill('SIGKILL')
  await former?.ended
  renameSync(file, `${data}/away`)
  // A sixth of all operations fail, and max_error_share allows a tenth.
  await sleep((1000 * SECONDS) / 6)
  renameSync(`${data}/away`, file)
  cluster.start('c', { args: ['--once'] })
  expect((await submit.ended).code, submit.stdout + submit.stderr).toBe(0)
  const summary = (await cluster.summary()) as unknown as RunSummary
  expectPassed(summary, ['rate_reached'])
  expect(summary.disturbances).toContainEqual(expect.objectContaining({ kind: 'errors', isResult: true }))
}, 240_000)

it('finds the one write of a killed process that the storage has lost', async () => {
  await using cluster = await Cluster.create()
  const loseOneOf = async (name: string): Promise<void> => {
    if (name !== 'b') return
    const ledgers = async () => (await readHeard(await cluster.results())).statesOf(ledgerTopic)
    await vi.waitUntil(
      async () => (await ledgers()).some((one) => one.writer === 'b' && one.acknowledged >= 4),
      WAIT_MS,
    )
    const files = globSync(`${cluster.folder}/data/integrity-*/*`).filter((file) =>
      /\bb\b(?!~)/.test(path.basename(file)),
    )
    rmSync(files[0] ?? 'none')
  }
  const { code, summary, output } = await roll(cluster, 'type: integrity, objects: 4, size: 4KiB', loseOneOf)
  expect([code, summary.verdict], output).toEqual([8, 'data_lost'])
  expect(summary.stages.at(-1)?.integrity).toMatchObject({ lost: 1, corrupt: 0, unchecked: 0 })
}, 240_000)

it('a restart finds the start of an integrity load that its cold objects have delayed', async () => {
  await using cluster = await Cluster.create()
  // Only the first processes of b and c are slow: their 60 cold objects take 9 s. Names begin with writer, lane and slot.
  const service = new Service({ ms: 300, only: '^put .*/[bc]\\.[23]\\.' })
  const bucket = await startBucket(service)
  onTestFinished(bucket.close)
  const options = {
    args: ['--allow', 's3://bucket/'],
    env: { ...BUCKET_ENVIRONMENT, AWS_ENDPOINT_URL: bucket.endpoint },
  }
  const plan = `
target: s3://bucket/
concurrency: 4
barrier: { type: majority, rejoin: 2m }
stages:
  - { name: long, type: integrity, duration: ${SECONDS}s, objects: 60, size: 4KiB, io_rate: 20, expect: { pause_below: 30s } }
`
  const untilWritten = (pattern: RegExp) =>
    vi.waitUntil(() => [...service.objects.keys()].some((key) => pattern.test(key)), WAIT_MS)
  const restart = async (name: string): Promise<void> => {
    cluster.peers.get(name)?.kill('SIGKILL')
    await cluster.peers.get(name)?.ended
    cluster.start(name, options)
    await cluster.until(`${name} is back`, () => cluster.of('plan.accepted', name).length === 2, WAIT_MS)
  }
  for (const name of THREE) cluster.start(name, options)
  await cluster.met(THREE, WAIT_MS)
  const submit = await cluster.submit(plan, ['--agents', '3'])

  // Agent a is lost 2 s into the cold writes, and b early in the load. Lanes 0 and 1 are hot, 2 and 3 cold.
  await untilWritten(/\/b\.2\.6\./)
  await restart('a')
  await untilWritten(/\/b\.0\.9\./)
  await restart('b')

  expect((await submit.ended).code, submit.stdout + submit.stderr).toBe(0)
  const summary = (await cluster.summary()) as unknown as RunSummary
  expectPassed(summary, ['rate_reached'])

  const [load] = summary.stages
  const ends = load?.agents.map(({ endedAt, offsetMs }) => endedAt + offsetMs) ?? []
  expect(load?.unseen).toEqual([])
  expect(ends).toHaveLength(3)
  expect(Math.max(...ends) - Math.min(...ends)).toBeLessThan(3000)
}, 240_000)
