/** Each load has its own row, with the figures and the depth that the storage's log has. */

import { readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { expect, it } from 'vitest'
import { BUCKET_ENVIRONMENT, startBucket } from '../../bench/calibration/storage/bucket.ts'
import { Service } from '../../bench/calibration/storage/service.ts'
import { type RunSummary, readingIn } from '../../src/criteria/mod.ts'
import { reportOf } from '../../src/report/mod.ts'
import { readResults } from '../../src/results/mod.ts'
import { mostAtOnce } from '../lines/judge.ts'
import { Cluster } from './cluster.ts'

/** Runs a command on a bucket of this service, and returns what it printed. */
async function outputOf(cluster: Cluster, service: Service, words: readonly string[]): Promise<string> {
  const bucket = await startBucket(service)
  try {
    const program = cluster.command(words, { env: { ...BUCKET_ENVIRONMENT, AWS_ENDPOINT_URL: bucket.endpoint } })
    expect((await program.ended).code, program.stderr).toBe(0)
    return program.stdout
  } finally {
    bucket.close()
  }
}

/** Both loads are gets without a name, so only their lanes tell them apart. The large objects take 200 ms longer. */
const NEIGHBOURS = `target: s3://bucket/
concurrency: 8
prepare:
  ensure_objects: [{ base_uri: shop/, count: 4, size: 200000 }, { base_uri: backup/, count: 4, size: 1KiB }]
stages:
  - { type: prepare }
  - name: beside
    type: execute
    duration: 3s
    workload:
      - { op: get, path: 'shop/*', lane_group: shop, concurrency: 1 }
      - { op: get, path: 'backup/*', lane_group: backup, concurrency: 2 }
`

it('a load and its neighbour have rows of their own in run, report and the page', { timeout: 120_000 }, async () => {
  await using cluster = await Cluster.create()
  const service = new Service({ ms: 20, bytesPerSecond: 1e6, only: '^get ' })
  await writeFile(path.join(cluster.folder, 'plan.yaml'), NEIGHBOURS)
  const { results, summary }: { results: string; summary: RunSummary } = JSON.parse(
    await outputOf(cluster, service, ['run', 'plan.yaml', '--agents', '2', '--json']),
  )

  const stage = summary.stages.at(-1)
  expect(stage?.loads?.map(({ name }) => name)).toEqual(['shop get', 'backup get'])
  expect(stage?.ops[0]?.count).toBe(service.log.length)
  for (const [at, { name, ops, metrics }] of stage?.loads?.entries() ?? []) {
    const served = service.log.filter(({ key }) => key.startsWith(name.replace(' get', '/')))
    const longestUs = 1000 * Math.max(...served.map(({ arrivedAt, endedAt }) => endedAt - arrivedAt))

    expect(ops).toMatchObject([{ count: served.length, bytes: served.length * (served[0]?.bytes ?? 0) }])
    expect(readingIn(metrics, 'max')?.value).toBeGreaterThanOrEqual(0.99 * longestUs)
    expect(mostAtOnce(served)).toBeLessThanOrEqual(2 * (at + 1))
  }

  const dir = path.resolve(cluster.folder, results)
  const printed = await outputOf(cluster, service, ['report', dir])
  const lastTable = printed.slice(printed.indexOf('total of 2 agents'))
  expect(lastTable).toMatch(/beside: shop get +195 KiB x 1 /)
  expect(lastTable).toMatch(/beside: backup get +1 KiB x 2 /)
  expect(lastTable).not.toMatch(/^ +beside +/m)

  const { overview, series } = reportOf(await readResults(dir), { madeBy: 'test' })
  expect(overview.headlines.map(({ name }) => name)).toEqual(['beside: shop get', 'beside: backup get'])
  expect(overview.stages.rows.map(({ cells }) => cells[2]?.text)).toEqual(['get', 'shop get: get', 'backup get: get'])
  expect(series.at(-1)?.loads?.map(({ name }) => name)).toEqual(['shop get', 'backup get'])
  expect(await readFile(path.join(dir, 'report.html'), 'utf8')).toContain('beside: shop get')
})

it('a comparison of one bucket with four has the depths that the storage saw', { timeout: 180_000 }, async () => {
  await using cluster = await Cluster.create()
  const measure = async (label: string, targets: readonly string[]): Promise<number> => {
    const service = new Service({ ms: 200, only: '^get ' })
    const flags = `get --size 4k --count 8 --duration 2s --concurrency 2 --label ${label} --out results`
    await outputOf(cluster, service, ['load', ...targets.map((one) => `s3://bucket/${one}`), ...flags.split(' ')])
    return mostAtOnce(service.log)
  }

  expect(await measure('one', ['a'])).toBe(2)
  expect(await measure('four', ['a', 'b', 'c', 'd'])).toBe(8)
  const text = (await outputOf(cluster, new Service({ ms: 0 }), ['report', '--compare', 'results'])).replace(
    /\s+/g,
    ' ',
  )

  expect(text).toContain('the loads differ: depth 2 against depth 8, 1 target against 4 targets')
  expect(text).not.toContain('gets at depth 2;')
})
