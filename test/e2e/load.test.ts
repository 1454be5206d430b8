/** `paceline load` as people see it. test/lines judges its requests. */

import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect, it } from 'vitest'
import { BUCKET_ENVIRONMENT, startBucket } from '../../bench/calibration/storage/bucket.ts'
import { mountFolder } from '../../bench/calibration/storage/folder.ts'
import { Service } from '../../bench/calibration/storage/service.ts'
import { failure } from '../bucket/answers.ts'
import { Bucket } from '../bucket/bucket.ts'
import { pacelineArguments } from '../docs/pages.ts'
import { isRoot, startDisk } from '../io/helpers.ts'
import { Cluster, hasDeno, type PeerOptions, type Program } from './cluster.ts'

const MIB = 2 ** 20

async function finished(cluster: Cluster, line: string, options?: PeerOptions): Promise<Program> {
  const program = cluster.command(pacelineArguments(`paceline ${line}`) ?? [], options)
  expect((await program.ended).code, program.stdout + program.stderr).toBe(0)
  return program
}

const offeredBy = ({ stderr }: Program): string[] => stderr.match(/(?<=^ {2}paceline ).*/gm) ?? []
const namesIn = ({ folder }: Cluster) => readdirSync(path.join(folder, 'data'), { recursive: true })

it('a mix through eight gateways fits one screen, and uses them all', async ({ onTestFinished }) => {
  await using cluster = await Cluster.create()
  const service = new Service({ ms: 20 })
  const gateways = await Promise.all(Array.from({ length: 8 }, () => startBucket(service)))
  for (const { close } of gateways) onTestFinished(close)

  const line = `load s3://bucket get:3,put:1 --size 4k --count 20 --duration 1s --endpoint ${gateways.map(({ endpoint }) => endpoint)}`
  const { stdout } = await finished(cluster, line, { env: { ...BUCKET_ENVIRONMENT, COLUMNS: '80' } })
  // A busy machine adds warnings.
  const lines = stdout.split('\n').filter((one) => !/^(results:| {3})/.test(one))

  expect(stdout).toMatch(
    /^phase +size x depth +ops\/s +throughput +mean +p50 +p99 +p99\.9\nmixed +4 KiB x 16 .*\n {2}get .*\n {2}put /m,
  )
  expect(lines.length).toBeLessThanOrEqual(16)
  expect(lines.filter((one) => one.length > 80)).toEqual([])
  expect(new Set(service.log.map(({ via }) => via)).size).toBe(8)
})

it('several targets have a row each, and a slow one is named and holds no other back', async ({ onTestFinished }) => {
  await using cluster = await Cluster.create()
  const services = [10, 10, 100].map((ms) => new Service({ ms }))
  const buckets = await Promise.all(services.map((service) => startBucket(service)))
  for (const { close } of buckets) onTestFinished(close)
  const targets = buckets.map(({ endpoint }) => `s3://${new URL(endpoint).host}/bucket`)

  const line = `load ${targets.join(' ')} put get --size 4k --count 40 --once --concurrency 2 --endpoint ${buckets[0]?.endpoint}`
  const { stdout } = await finished(cluster, line, { env: { ...BUCKET_ENVIRONMENT, COLUMNS: '200' } })

  expect(stdout).toMatch(/^get +4 KiB x 6 .*\n( {2}s3:\S+ +\d.*\n){3} {2}s3:\S+ is clearly slower: /m)
  expect(stdout.match(/\S+(?= is clearly slower)/g)).toEqual([targets[2], targets[2]])
  expect(stdout).toContain('the total is all work in the time of the slowest')
  for (const { log, objects } of services) {
    expect([log.filter(({ op }) => op === 'put').length, objects.size]).toEqual([40, 0])
    expect(log.length).toBeGreaterThan(80)
  }
  // The cleanup reads 16 objects back.
  expect(services.flatMap(({ log }) => log)).toHaveLength(3 * 80 + 16)
})

it('a wrong key gets no advice about a policy', async () => {
  await using cluster = await Cluster.create()
  let code = ''
  await using bucket = await Bucket.start({ faultOf: () => failure(403, code) })
  const { endpoint } = bucket

  for (code of ['AccessDenied', 'SignatureDoesNotMatch']) {
    const program = cluster.command(['load', 's3://bucket', 'put', '--endpoint', endpoint], { env: BUCKET_ENVIRONMENT })
    await program.ended
    expect(program.stderr.includes('demands encryption'), program.stderr).toBe(code === 'AccessDenied')
  }
})

it('prints lines that read and delete what it has kept', async () => {
  await using cluster = await Cluster.create()
  const kept = await finished(
    cluster,
    'load data put get --size 4k,8k --count 5 --once --verify --no-cleanup --agents 2',
  )
  const [small = '', large = '', remove = ''] = offeredBy(kept)
  expect(kept.stdout).toMatch(
    /^put +8 KiB x 16 .*\n {2}too few objects or blocks for a depth of 16: an agent had only 3 /m,
  )

  expect((await finished(cluster, small, hasDeno ? { runtime: 'deno' } : {})).stdout).toMatch(
    /^get +4 KiB .*Verified 6 reads/ms,
  )
  expect((await finished(cluster, large)).stdout).toMatch(/^get +8 KiB .*Verified 6 reads/ms)
  await finished(cluster, remove)
  expect(namesIn(cluster)).toEqual([])
})

it('also deletes the kept folders of agents that share nothing', async () => {
  await using cluster = await Cluster.create()
  const kept = await finished(cluster, 'load data get --size 4k --count 4 --once --no-cleanup --not-shared --agents 2')

  await finished(cluster, offeredBy(kept).at(-1) ?? '')
  expect(namesIn(cluster)).toEqual([])
})

it('also deletes the kept folders of several targets, and leaves the targets', async () => {
  await using cluster = await Cluster.create()
  for (const name of ['a', 'b']) mkdirSync(path.join(cluster.folder, 'data', name))
  const kept = await finished(cluster, 'load data/a data/b get mkdir --size 4k --count 4 --once --no-cleanup')

  await finished(cluster, offeredBy(kept).at(-1) ?? '')
  expect(namesIn(cluster).sort()).toEqual(['a', 'b'])
})

it('says that the time limit has ended a pass, and leaves existing data alone', async () => {
  await using cluster = await Cluster.create()
  for (let at = 0; at < 100; at++) writeFileSync(path.join(cluster.folder, `data/${at}`), 'data')
  writeFileSync(path.join(cluster.folder, 'data/.paceline-probe-1'), '')

  const { stdout } = await finished(
    cluster,
    'load data get --existing --once --duration 1s --io-rate 10 --set io_rate.distribution=fixed',
  )
  expect(stdout).toMatch(/ended at its time limit of 1 s, with 9\d operations not done/)
  expect(namesIn(cluster)).toHaveLength(101)
})

it('leaves nothing after Ctrl-C, a refusal or --print-plan', async () => {
  await using cluster = await Cluster.create()
  const program = cluster.command('load data get --size 4k --count 20 --io-rate 10 --duration 5m'.split(' '))
  await program.says('(get): started')
  expect(namesIn(cluster).length).toBeGreaterThan(20)
  program.kill('SIGINT')

  expect((await program.ended).code).toBe(130)
  expect((await cluster.command('load data get --size 1t --count 1000'.split(' ')).ended).code).toBe(2)
  expect((await finished(cluster, 'load data/missing get --print-plan')).stdout).toContain('op: get')
  expect(namesIn(cluster)).toEqual([])
})

it.skipIf(!isRoot || !existsSync('/dev/loop-control'))('only fills a device if the line writes', async () => {
  await using cluster = await Cluster.create()
  const device = startDisk(8 * MIB + 4096, 4096)
  const flags = `--duration 500ms --io-rate 100 --allow ${device}`

  const reads = await finished(cluster, `load ${device} randread ${flags}`)
  expect(reads.stdout).toContain('may answer unwritten blocks')
  expect(offeredBy(reads)).toEqual([`load ${device} write --once --allow ${device}`])
  expect(readFileSync(device).some(Boolean)).toBe(false)

  const mixed = await finished(cluster, `load ${device} randread randwrite --verify ${flags}`)
  expect(mixed.stdout).toMatch(/Verified \d+ reads/)
  expect(mixed.stdout).not.toContain('unwritten')
})

it.skipIf(!isRoot || !existsSync('/dev/fuse')).each([
  ['file', '', 3000, [3000, 3000, 3000, 728]],
  ['file', '--no-addons', 3000, [3000, 3000, 3000, 728]],
  ['direct', '', 512, Array(19).fill(512)],
  ['direct', '--no-addons', 512, Array(19).fill(512)],
])('puts and gets of %s:// %s use calls of %d bytes', async (scheme, flag, block, calls) => {
  await using cluster = await Cluster.create()
  const service = new Service({ ms: 0 })
  const unmount = await mountFolder(service, path.join(cluster.folder, 'data'))

  const line = `load ${scheme}://${cluster.folder}/data put get --once --count 1 --concurrency 1 --size 9728 --block-size ${block} --verify`
  const { stdout } = await finished(cluster, line, { env: { NODE_OPTIONS: flag } }).finally(unmount)
  expect(stdout).toContain('Verified 1 read')
  // The cleanup reads the object back with one call.
  expect(service.log.map(({ bytes }) => bytes)).toEqual([...calls, ...calls, 9728])
})

it('a profile says that its space has ended a stage, and a plan shows each size', async () => {
  await using cluster = await Cluster.create()
  const profile = await finished(cluster, 'profile data --only small-files --block-size 64KiB --size 4MiB --time 8m')
  expect(profile.stdout).toMatch(
    /small-files .*\n +ended early, after [\d.]+ of 420 s: it had done all its 64 operations/,
  )

  const { stdout: plan } = await finished(cluster, 'load data get --size 4k,8k --count 16 --once --print-plan')
  writeFileSync(path.join(cluster.folder, 'plan.yaml'), plan)
  expect((await finished(cluster, 'run plan.yaml --agents 1')).stdout).toMatch(/ 4 KiB x 16 .* 8 KiB x 16 /s)
})
