/** A line with `--beside` runs on the reference storage, whose log says what each load got. */

import { existsSync } from 'node:fs'
import { mkdir, readdir, readFile } from 'node:fs/promises'
import path from 'node:path'
import { expect, it } from 'vitest'
import { BUCKET_ENVIRONMENT, startBucket } from '../../bench/calibration/storage/bucket.ts'
import { mountFolder } from '../../bench/calibration/storage/folder.ts'
import { Service } from '../../bench/calibration/storage/service.ts'
import type { RunSummary } from '../../src/cli/mod.ts'
import { besideTable } from '../../src/report/load/beside.ts'
import { conclude } from '../../src/results/verdict/conclude.ts'
import { Cluster } from '../e2e/cluster.ts'
import { isRoot } from '../io/helpers.ts'
import { CROWDED, crowdedLine, expectTableOfLog } from './neighbour-log.ts'

const canMount = isRoot && existsSync('/dev/fuse')
const TABLE = /^phase +ops\/s +p99 +p99 against alone +neighbour reached.*\n(.+\n)+/m

it.for(['bucket', 'folder'] as const)(
  "on a %s, each load has the rate and the p99 of the storage's log",
  async (on, { skip }) => {
    skip(on === 'folder' && !canMount)
    await using cluster = await Cluster.create()
    const service = new Service(CROWDED)
    const folder = path.join(cluster.folder, 'data')
    const bucket = on === 'bucket' ? await startBucket(service) : null
    const close = bucket?.close ?? (await mountFolder(service, folder))

    try {
      const target = bucket === null ? [folder] : ['s3://bucket', '--endpoint', bucket.endpoint]
      const program = cluster.command(['load', ...target, ...crowdedLine(on, 1), '--json'], { env: BUCKET_ENVIRONMENT })
      expect((await program.ended).code, program.stderr).toBe(0)

      const { summary }: { summary: RunSummary } = JSON.parse(program.stdout)
      expectTableOfLog(summary, service.log)
      expect(summary.verdict).toBe('doubtful')
      expect([...service.objects.keys()]).toEqual([])
    } finally {
      await close()
    }
  },
)

it('the headline and expect concern the main load, although the neighbour does more of the same operation', async () => {
  await using cluster = await Cluster.create()
  // Only the gets of the main load are slow. They are less than half of all gets.
  const bucket = await startBucket(new Service({ ms: 300, only: '^get .*/data/' }))

  try {
    const line = 's3://bucket get --size 4k --count 4 --concurrency 1 --duration 2s --set expect.p50_below=200ms --json'
    const flags = ['--beside', 'get --size 4k --count 4 --io-rate 100', '--endpoint', bucket.endpoint]
    const program = cluster.command(['load', ...line.split(' '), ...flags], { env: BUCKET_ENVIRONMENT })
    expect((await program.ended).code, program.stderr).toBe(7)

    const { summary }: { summary: RunSummary } = JSON.parse(program.stdout)
    const limits = summary.checks.filter(({ name }) => name === 'p50_below')
    expect(limits.map(({ stage, result }) => `${stage} ${result}`)).toEqual(['get broken', 'get-beside broken'])
    for (const { metrics } of summary.answers)
      expect(metrics[0]).toMatchObject({ name: 'p50', value: expect.toSatisfy((us) => us > 299_000) })

    // The totals still have both loads.
    const { ops = [], loads = [] } = summary.stages.find(({ name }) => name === 'get-beside') ?? {}
    expect(ops[0]?.count).toBe((loads[0]?.ops[0]?.count ?? 0) + (loads[1]?.ops[0]?.count ?? 0))
  } finally {
    await bucket.close()
  }
})

it('the stage with the neighbour blames the client if its CPUs were full, and not if only the storage was slow', async () => {
  await using cluster = await Cluster.create()
  const bucket = await startBucket(new Service(CROWDED))
  const line = `s3://bucket get --size 4k --count 4 --concurrency 1 --duration 1s --endpoint ${bucket.endpoint} --json`
  const program = cluster.command(['load', ...line.split(' '), '--beside', 'put --size 4k'], {
    env: BUCKET_ENVIRONMENT,
  })
  await program.ended
  await bucket.close()

  // The real use of the CPUs depends on the other tests.
  const { summary }: { summary: RunSummary } = JSON.parse(program.stdout)
  const blamedAt = (busy: number): (string | null)[] => {
    for (const stage of summary.stages) {
      stage.causes = []
      for (const agent of stage.agents) {
        if (agent.room) agent.room = { ...agent.room, busy: stage.name === 'get-beside' ? busy : 0.1, throttled: 0 }
      }
    }
    const broken = conclude(summary).checks.filter(
      ({ name, result }) => name === 'client_had_room' && result === 'broken',
    )
    return broken.map(({ stage }) => stage)
  }

  expect(blamedAt(1)).toEqual(['get-beside'])
  expect(blamedAt(0.5)).toEqual([])

  // One second has too few gets for a p99 in the table.
  for (const op of summary.stages.flatMap(({ ops }) => ops)) op.count *= 100
  for (const op of summary.stages.flatMap(({ loads = [] }) => loads).flatMap(({ ops }) => ops)) op.count *= 100
  expect(besideTable(summary).rows[1]?.cells[3]?.value).toBeGreaterThan(2)
})

it('with mixed sizes, --repeat and --verify, the command, its report and its page have the same table', async () => {
  await using cluster = await Cluster.create()
  const line = 'randread --size 1m --block-size 4k:70,64k:30 --io-rate 100 --duration 700ms --repeat 2 --verify'
  const neighbour = `${cluster.folder}/other write --size 2m --io-rate 5MiB/s,10MiB/s`
  await Promise.all(['main', 'other'].map((name) => mkdir(path.join(cluster.folder, name))))

  const program = cluster.command([
    'load',
    path.join(cluster.folder, 'main'),
    ...line.split(' '),
    '--beside',
    neighbour,
  ])
  expect((await program.ended).code, program.stderr).toBe(0)
  const [table = ''] = TABLE.exec(program.stdout) ?? []
  expect(table).toMatch(
    /\nrandread +[\d.]+ +[\d.]+ \S+.*\n(.*\n)*randread beside write 10 MiB\/s .* [\d.,]+ x +[\d.]+ MiB\/s/,
  )
  expect(program.stdout.match(/Verified \d+ reads/g)).toHaveLength(3)
  for (const name of ['main', 'other']) expect(await readdir(path.join(cluster.folder, name))).toEqual([])

  const [results = ''] = await readdir(path.join(cluster.folder, 'results'))
  const report = cluster.command(['report', path.join('results', results)])
  await report.ended
  expect(report.stdout).toContain(table)

  const page = await readFile(path.join(cluster.folder, 'results', results, 'report.html'), 'utf8')
  expect(page).toContain('p99 against alone')
})
