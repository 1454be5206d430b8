/** Real runs say when they measured holes or their own CPU instead of the storage. */

import { execFileSync } from 'node:child_process'
import { readFileSync, statfsSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, it } from 'vitest'
import type { RunSummary } from '../../src/cli/mod.ts'
import { devicesOf } from '../../src/io/engine/meters/devices.ts'
import { hasFio } from '../io/kinds/fio/fio-program.ts'
import { Cluster } from './cluster.ts'

const isOnExt4 = statfsSync(tmpdir()).type === 0xef53 && devicesOf([tmpdir()]) !== null

/** Runs a plan on one agent, and returns its last stage and one of its checks. */
async function run(cluster: Cluster, file: string, text: string, name: string, prefix: readonly string[] = []) {
  const plan = path.join(cluster.folder, file)
  writeFileSync(plan, text)
  const program = cluster.command(['run', plan, '--agents', '1', '--json'], { prefix })
  expect((await program.ended).code, program.stderr).toBe(0)
  const { summary }: { summary: RunSummary } = JSON.parse(program.stdout)
  const stage = summary.stages.findLast(({ ops }) => ops.length > 0)
  return { verdict: summary.verdict, stage, check: summary.checks.findLast((one) => one.name === name) }
}

it.skipIf(!isOnExt4)('direct reads of files with fill: none are blamed on holes, not on the cache', async () => {
  await using cluster = await Cluster.create()
  const plan = `target: direct://${cluster.folder}/data/
duration: 1s
io_rate: { iops: 500 }
prepare: { ensure_objects: [{ count: 1, size: 64MiB, fill: none }] }
workload: [{ op: read, path: "*" }]`
  const { verdict, stage, check } = await run(cluster, 'plan.yaml', plan, 'reached_storage')
  expect([verdict, check?.result, check?.text]).toEqual(['doubtful', 'broken', expect.stringContaining('have holes')])
  expect(JSON.stringify(stage?.diagnostics)).not.toContain('page cache')
})

it.skipIf(!isOnExt4 || !hasFio)('ramp_time does not hide that fio reads a file that was only allocated', async () => {
  await using cluster = await Cluster.create()
  const file = `${cluster.folder}/data/allocated`
  execFileSync('fallocate', ['-l', '16M', file])
  const job = `[reads] filename=${file} size=16m rw=randread direct=1 rate_iops=500 ramp_time=1 runtime=1 time_based`
  const { verdict, stage, check } = await run(cluster, 'job.fio', job.replaceAll(' ', '\n'), 'reached_storage')
  expect([verdict, check?.result, check?.text]).toEqual(['doubtful', 'broken', expect.stringContaining('have holes')])
  expect(stage?.fromDevice ?? 1).toBeLessThan(0.5)
})

it.skipIf(process.platform !== 'linux')('an agent that saturates its only CPU says so', async () => {
  await using cluster = await Cluster.create()
  const cpu = /Cpus_allowed_list:\s*(\d+)/.exec(readFileSync('/proc/self/status', 'utf8'))?.[1] ?? '0'
  const plan = `target: file://${cluster.folder}/data/
duration: 2s
concurrency: 8
prepare: { ensure_objects: [{ count: 20, size: 4KiB }] }
workload: [{ op: stat, path: "*" }]`
  const { verdict, stage, check } = await run(cluster, 'plan.yaml', plan, 'client_had_room', ['taskset', '-c', cpu])
  expect([verdict, check?.result]).toEqual(['doubtful', 'broken'])
  expect(stage?.agents).toMatchObject([
    { room: { cpus: 1 }, limits: expect.arrayContaining([expect.stringContaining('CPU')]) },
  ])
})
