/** `paceline replay --copies` with a server's log, on an empty bucket. */

import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect, it } from 'vitest'
import { readSummary } from '../../src/results/mod.ts'
import { BUCKET_ENVIRONMENT, Bucket } from '../bucket/bucket.ts'
import { Slots } from '../bucket/faults.ts'
import { Cluster, type Program } from './cluster.ts'

const lineOf = (second: number, request: string, bytes: number): string =>
  `192.0.2.7 - - [10/Jan/2027:12:00:${String(second).padStart(2, '0')} +0000] "${request} HTTP/1.1" 200 ${bytes} "-" "-"\n`

/** 20 gets of 5 objects, 5 puts and a delete, in one second. */
const LOG = [
  ...Array.from({ length: 20 }, (_, at) => lineOf(0, `GET /site/old-${at % 5}?token=SECRET`, 1000 + (at % 5))),
  ...Array.from({ length: 5 }, (_, at) => lineOf(0, `PUT /site/new-${at}`, 0)),
  lineOf(0, 'DELETE /site/old-0', 0),
].join('')

function replay(cluster: Cluster, bucket: Bucket, flags: string, log = LOG): Program {
  writeFileSync(path.join(cluster.folder, 'access.log'), log)
  const words = `replay access.log --target s3://bucket/test/ --put-size 2KiB --endpoint ${bucket.endpoint} ${flags}`
  return cluster.command(words.split(' '), { env: BUCKET_ENVIRONMENT })
}

function summaryOf({ folder }: Cluster): ReturnType<typeof readSummary> {
  const [run = ''] = readdirSync(path.join(folder, 'results'))
  return readSummary(path.join(folder, 'results', run))
}

it('the server gets the requests of the log, times the copies, and the bucket is empty afterwards', async () => {
  await using cluster = await Cluster.create()
  await using bucket = await Bucket.start()
  const program = replay(cluster, bucket, '--copies 4 --agents 3')
  expect((await program.ended).code, program.stdout + program.stderr).toBe(0)

  const ofCopy = (op: string, copy: number): string[] =>
    bucket
      .served(op)
      .flatMap(({ name, size }) => (name.includes(`/copy-${copy}/`) ? `${path.basename(name)} ${size}` : []))
      .sort()
  const olds = [0, 1, 2, 3, 4].map((at) => `old-${at} ${1000 + at}`)
  for (const copy of [1, 2, 3, 4]) {
    expect(ofCopy('get', copy)).toEqual([...olds, ...olds, ...olds, ...olds].sort())
    expect(ofCopy('put', copy)).toEqual([...[0, 1, 2, 3, 4].map((at) => `new-${at} 2048`), ...olds])
  }
  expect(bucket.names()).toEqual([])
  expect(JSON.stringify(await summaryOf(cluster)) + program.stdout).not.toMatch(/SECRET|192\.0\.2\.7/)
})

it('a put that the storage has lost is DATA LOST', async () => {
  await using cluster = await Cluster.create()
  await using bucket = await Bucket.start()
  bucket.onServed = ({ op, name }) => {
    if (op === 'put' && name.endsWith('copy-2/new-3')) bucket.lose(name)
  }
  const program = replay(cluster, bucket, '--copies 2 --speed max')

  expect((await program.ended).code).not.toBe(0)
  expect(program.stdout).toMatch(/copy-2\/new-3.*DATA LOST/s)
})

it('Ctrl-C during the play leaves nothing in the bucket', async () => {
  await using cluster = await Cluster.create()
  await using bucket = await Bucket.start()
  const hasPut = Promise.withResolvers<void>()
  bucket.onServed = ({ name }) => void (name.endsWith('new-4') && hasPut.resolve())
  const program = replay(cluster, bucket, '--copies 3 --agents 2', LOG + lineOf(59, 'GET /site/old-1', 1001))

  await hasPut.promise
  program.kill('SIGINT')
  expect((await program.ended).code, program.stdout + program.stderr).toBe(130)
  expect(bucket.names()).toEqual([])
})

it('a lost agent leaves nothing in the bucket, and its copies count for nothing', async () => {
  await using cluster = await Cluster.create()
  await using bucket = await Bucket.start()
  const hasPut = Promise.withResolvers<void>()
  bucket.onServed = ({ name }) => void (name.endsWith('new-4') && hasPut.resolve())
  const program = replay(cluster, bucket, '--copies 3 --agents 3', LOG + lineOf(5, 'GET /site/old-1', 1001))

  await hasPut.promise
  const { pid } = program.process
  const agents = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').trim().split(' ')
  process.kill(Number(agents.at(-1)), 'SIGKILL')

  expect((await program.ended).code, program.stdout + program.stderr).not.toBe(0)
  expect(program.stdout).not.toMatch(/PASSED|DATA LOST/)
  expect(bucket.names()).toEqual([])
})

it('a sweep names the most copies that a storage of known capacity keeps up with', { tags: ['soak'] }, async () => {
  await using cluster = await Cluster.create()
  await using bucket = await Bucket.start()
  // It serves 50 gets a second, and a copy needs 10.
  const slots = new Slots(1)
  bucket.faultOf = ({ op, key }) => (op === 'get' && key.includes('/copy-') ? slots.use(20) : null)
  const log = Array.from({ length: 50 }, (_, at) => lineOf(Math.floor(at / 10), `GET /site/${at % 5}`, 100)).join('')
  const program = replay(cluster, bucket, '--copies 1,4,8 --set expect.copies_above=3', log)

  expect((await program.ended).code, program.stdout + program.stderr).toBe(0)
  expect(program.stdout).toContain('The storage keeps up with 4 copies')
  expect(program.stdout).toContain('Limit: the storage')
  const steps = (await summaryOf(cluster)).stages.flatMap(({ replayed }) => replayed?.keepsUp ?? [])
  expect(steps).toEqual([true, true, false])
})

it.each([
  ['--target data --copies 1,4 --set expect.copies_above=4', 'must be below 4, the most copies that are tried'],
  ['', "doesn't say where /site/old-0 is"],
])('the flags "%s" are refused before the start', async (flags, why) => {
  await using cluster = await Cluster.create()
  writeFileSync(path.join(cluster.folder, 'access.log'), LOG)
  const program = cluster.command(`replay access.log --put-size 1KiB ${flags}`.trim().split(' '))

  expect([(await program.ended).code, program.stderr]).toEqual([2, expect.stringContaining(why)])
  expect(readdirSync(cluster.folder)).not.toContain('results')
})

it('a read of a few bytes of a file still gets direct I/O', async () => {
  await using cluster = await Cluster.create()
  const gets = [100_000, 1000, 1000, 99_999].map((bytes) => lineOf(0, 'GET /site/video', bytes))
  writeFileSync(path.join(cluster.folder, 'access.log'), gets.join(''))
  const program = cluster.command('replay access.log --target data --speed max'.split(' '))

  expect((await program.ended).code, program.stdout + program.stderr).toBe(0)
  expect(program.stdout).not.toContain('a multiple of')
})
