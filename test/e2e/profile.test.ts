/** `paceline profile` measures a folder or a bucket, and leaves it as it was. */

import { once } from 'node:events'
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import path from 'node:path'
import {
  CreateBucketCommand,
  ListObjectsV2Command,
  ListObjectVersionsCommand,
  PutBucketVersioningCommand,
  S3Client,
} from '@aws-sdk/client-s3'
import { describe, expect, it } from 'vitest'
import { BUCKET_ENVIRONMENT, startBucket } from '../../bench/calibration/storage/bucket.ts'
import { Service } from '../../bench/calibration/storage/service.ts'
import { planOfProfile } from '../../src/cli/commands/profile/plan.ts'
import type { RunSummary } from '../../src/cli/mod.ts'
import { describePlan, parsePlan } from '../../src/plan/mod.ts'
import { hasProgram, hideClouds, startLog, startMinio } from '../io/stores/store-servers.ts'
import { Cluster, hasDeno, type PeerOptions } from './cluster.ts'

const STAGES = ['sequential-write', 'sequential-read', 'random-write', 'random-read', 'latency', 'sync', 'small-files']
const SHORT = ['--time', '2s', '--size', '16MiB']

async function finished(
  cluster: Cluster,
  args: readonly string[],
  options?: PeerOptions,
): Promise<{ summary: RunSummary; results: string }> {
  const program = cluster.command([...args, '--json'], options)
  expect((await program.ended).code, program.stderr).toBe(0)
  return JSON.parse(program.stdout)
}

/** A folder that has a file of the user. */
async function withData(): Promise<Cluster> {
  const cluster = await Cluster.create()
  writeFileSync(path.join(cluster.folder, 'data/mine'), 'data')
  return cluster
}

/** --port doesn't take 0. */
async function unusedPort(): Promise<string> {
  await using server = createServer()
  await once(server.listen(0), 'listening')
  return `${(server.address() as AddressInfo).port}`
}

const namesIn = ({ folder }: Cluster) => readdirSync(path.join(folder, 'data'), { recursive: true })

function expectSeven({ answers, stages }: RunSummary): void {
  expect(answers.map(({ name }) => name)).toEqual(STAGES)
  for (const { name, ops } of stages.filter(({ name }) => STAGES.includes(name))) {
    expect([name, ops.length, ops[0]?.errors, (ops[0]?.count ?? 0) > 0]).toEqual([name, 1, 0, true])
  }
}

it.each([4 * 2 ** 20, 10 ** 8, 2 ** 32, 2 ** 44])('the plan for %d bytes stores no more than that', (bytes) => {
  for (const target of ['direct:///mnt/x/', 'file:///mnt/x/', 's3://bucket/x/']) {
    const plan = parsePlan(planOfProfile({ target, timeMs: 10_000, bytes, files: null }).text)
    const most = plan.stages
      .map((stage) => stage.workFor('a'))
      .map((work) =>
        'ops' in work && work.ops[0]?.size?.kind === 'fixed' ? work.ops[0].size.bytes * (work.opsMax ?? Number.NaN) : 0,
      )
      .reduce((sum, one) => sum + one)
    expect(most / bytes).toBeLessThanOrEqual(1)
    expect(most / bytes).toBeGreaterThan(0.7)
    expect(describePlan(plan, 1).notices).toEqual([])
  }
})

describe('a folder', { timeout: 180_000 }, () => {
  it('gets seven answers; the saved plan runs again without flags, and both runs can be compared', async () => {
    await using cluster = await withData()
    const first = await finished(cluster, ['profile', 'data', ...SHORT], { runtime: hasDeno ? 'deno' : 'node' })
    expectSeven(first.summary)
    expect(namesIn(cluster)).toEqual(['mine'])
    const second = await finished(cluster, ['run', path.join(first.results, 'plan.yaml'), '--agents', '2'])
    expectSeven(second.summary)
    expect(namesIn(cluster)).toEqual(['mine'])
    expect([first, second].map(({ summary }) => summary.stages.at(-1)?.outcome)).toEqual(['complete', 'complete'])
    const report = cluster.command(['report', '--compare', first.results, second.results])
    expect((await report.ended).code).toBe(0)
    for (const name of STAGES) expect(report.stdout).toContain(name)
  })

  it("the saved plan doesn't overwrite a file that somebody else has put into its folder", async () => {
    await using cluster = await Cluster.create()
    mkdirSync(path.join(cluster.folder, 'data/large'))
    writeFileSync(path.join(cluster.folder, 'data/large/theirs'), Buffer.alloc(2 ** 20))
    const plan = planOfProfile({ target: cluster.target, timeMs: 1000, bytes: 2 ** 22, files: null }).text
    writeFileSync(path.join(cluster.folder, 'plan.yaml'), plan)
    const program = cluster.command(['run', 'plan.yaml', '--agents', '1'])
    expect([(await program.ended).code, program.stderr]).toEqual([1, expect.stringContaining('--allow')])
    expect(readFileSync(path.join(cluster.folder, 'data/large/theirs')).some(Boolean)).toBe(false)
  })

  /** The only task of a step of srun. */
  const task = {
    SLURM_JOB_ID: '1',
    SLURM_STEP_ID: '0',
    SLURM_STEP_NODELIST: 'n1',
    SLURM_NODEID: '0',
    SLURM_LOCALID: '0',
  }

  it.each([
    ['Ctrl-C', 'SIGINT', {}],
    ['SIGUSR1, as a task of srun', 'SIGUSR1', task],
  ] as const)('is as it was after %s', async (_, signal, variables) => {
    await using cluster = await withData()
    const flags = [
      '--time',
      '8m',
      '--size',
      '16MiB',
      '--buffered',
      ...(variables === task ? ['--port', await unusedPort()] : []),
    ]
    const program = cluster.command(['profile', cluster.target, ...flags], {
      env: { ...variables, XDG_CACHE_HOME: cluster.folder },
    })
    await program.says('(sequential-read): started')
    expect(namesIn(cluster).length).toBeGreaterThan(10)
    program.kill(signal)
    expect((await program.ended).code).toBe(130)
    expect(namesIn(cluster)).toEqual(['mine'])
    expect(program.stderr).not.toContain('--cleanup-run')
  })

  it.each([
    [['profile', 'nowhere'], 'this folder does not exist'],
    [['profile', 'data/mine'], "it isn't a folder"],
    [['profile', 'data', '--size', '15TiB'], 'Use a smaller --size'],
    [['profile', 'data', '--time', 'soon'], 'must be a time'],
    [['profile', 'data', '--only', 'read'], 'sequential-read, random-write'],
    [['run', 'data'], 'paceline profile data'],
    [['run', 's3://bench/'], 'paceline profile s3://bench/'],
  ])('%j says what to do', async (args, advice) => {
    await using cluster = await withData()
    const program = cluster.command(args)
    expect([(await program.ended).code, program.stderr]).toEqual([2, expect.stringContaining(advice)])
    expect(namesIn(cluster)).toEqual(['mine'])
  })
})

it.each([4, 20])(
  'the peaks of two agents stay within %d MiB each on a bucket that answers "busy"',
  async (mib) => {
    await using cluster = await Cluster.create()
    const service = new Service({ ms: 100, slots: 4, refuses: true, failStatus: 503 })
    let mostBytes = 0
    service.onServed = () => {
      mostBytes = Math.max(
        mostBytes,
        service.objects.values().reduce((sum, { length }) => sum + length, 0),
      )
    }

    const { endpoint, close } = await startBucket(service)
    const load = ['--only', 'peak-iops,peak-write', '--concurrency', '16', '--time', '8s', '--size', `${mib}MiB`]
    const args = ['profile', 's3://bucket/', '--endpoint', endpoint, '--agents', '2', ...load]
    const { summary } = await finished(cluster, args, { env: BUCKET_ENVIRONMENT }).finally(close)

    const limits = summary.answers.map(({ name, points }) => [name, points.find(({ isChosen }) => isChosen)?.limitedBy])
    expect(Object.fromEntries(limits)).toEqual({ 'peak-iops': 'storage', 'peak-write': 'storage' })
    expect(summary.checks.filter(({ name, result }) => name === 'no_errors' && result === 'broken')).toEqual([])
    // Lock files have a few bytes.
    expect(Math.floor(mostBytes / 2 ** 20)).toBeLessThanOrEqual(2 * mib)
    expect(service.objects.size).toBe(0)
  },
  180_000,
)

it.skipIf(!hasProgram('minio'))(
  'on MinIO, the counts are those of the server, and nothing stays after Ctrl-C',
  async () => {
    hideClouds()
    await using cluster = await Cluster.create()
    const { endpoint, lines } = await startLog(await startMinio())
    const client = new S3Client({ endpoint, region: 'us-east-1', forcePathStyle: true })
    await client.send(new CreateBucketCommand({ Bucket: 'bench' }))
    const keys = async () => (await client.send(new ListObjectsV2Command({ Bucket: 'bench' }))).KeyCount

    const { summary } = await finished(cluster, ['profile', 's3://bench', '--endpoint', endpoint, ...SHORT])
    expectSeven(summary)
    for (const op of ['put', 'get']) {
      const counted = summary.stages
        .flatMap(({ ops }) => ops)
        .reduce((sum, one) => sum + (one.op === op ? one.count : 0), 0)
      const served = lines.filter((line) => new RegExp(`^200 ${op.toUpperCase()} [^?]*/obj_`).test(line))
      // Before they are deleted, 16 objects are read back.
      expect(served).toHaveLength(op === 'get' ? counted + 16 : counted)
    }
    expect(await keys()).toBe(0)

    const program = cluster.command([
      'profile',
      's3://bench/',
      '--endpoint',
      endpoint,
      '--time',
      '8m',
      '--size',
      '16MiB',
    ])
    await program.says('(sequential-read): started')
    expect(await keys()).toBeGreaterThan(0)
    program.kill('SIGINT')
    expect((await program.ended).code).toBe(130)
    expect(await keys(), program.stderr).toBe(0)
    expect(program.stderr).not.toContain('--cleanup-run')
  },
  180_000,
)

it.skipIf(!hasProgram('minio')).each([4, 24])(
  'peak-write only puts more than a --size of %d MiB while the bucket keeps no versions',
  async (mib) => {
    hideClouds()
    await using cluster = await Cluster.create()
    const { endpoint, lines } = await startLog(await startMinio())
    const client = new S3Client({ endpoint, region: 'us-east-1', forcePathStyle: true })
    await client.send(new CreateBucketCommand({ Bucket: 'bench' }))

    const load = ['--only', 'peak-write', '--concurrency', '16', '--time', '8s', '--size', `${mib}MiB`]
    const profile = async () => {
      const from = lines.length
      const { summary } = await finished(cluster, ['profile', 's3://bench', '--endpoint', endpoint, ...load])
      return {
        puts: lines.slice(from).filter((line) => /^200 PUT .*\/peak\//.test(line) && !line.includes('/.paceline'))
          .length,
        codes: summary.stages.flatMap(({ causes }) => causes.map(({ code }) => code)),
        limitedBy: summary.answers[0]?.points.find(({ isChosen }) => isChosen)?.limitedBy,
      }
    }

    const plain = await profile()
    expect(plain.puts).toBeGreaterThan(mib)
    expect(plain.codes).not.toContain('VERSIONS_END_LOAD')

    await client.send(
      new PutBucketVersioningCommand({ Bucket: 'bench', VersioningConfiguration: { Status: 'Enabled' } }),
    )
    const versioned = await profile()
    expect(versioned.puts).toBe(mib)
    expect(versioned.codes).toContain('VERSIONS_END_LOAD')
    expect(versioned.limitedBy).toBe('space')
    expect((await client.send(new ListObjectVersionsCommand({ Bucket: 'bench' }))).Versions).toBeUndefined()
  },
)
