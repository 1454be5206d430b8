/** The plans and the refusals of `paceline load`. */

import { mkdtempSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { describe, expect, it } from 'vitest'
import { parse } from 'yaml'
import { GUIDES } from '../../src/cli/arguments/guides.ts'
import { describePlan, type Plan } from '../../src/plan/mod.ts'
import { sum } from '../../src/shared/numbers.ts'
import { pages, shellLines } from '../docs/pages.ts'
import { anyWords } from './generate.ts'
import { planOf, workingLine } from './translate.ts'

const stagesOf = async (text: string) => parse((await planOf(text)).yaml).stages.slice(1)

/** The different lengths of rows in the measured iterations, ms. */
function intervalsOf({ outline, stages }: Plan): (number | null)[] {
  const measured = outline.stages.flatMap(({ metrics, iterations }) => (metrics.length > 0 ? iterations : []))
  const works = measured.flatMap(({ sequence }) => stages[sequence - 1]?.workFor('agent-1') ?? [])
  return [...new Set(works.map((work) => ('perfLogIntervalMs' in work ? work.perfLogIntervalMs : null)))]
}

describe.each(['/mnt/x', 's3://bucket', '/dev/none', '/mnt/x /mnt/y', 's3://one s3://two/b', '/dev/no1 /dev/no2'])(
  'any line for %s gives a plan without notes, or offers one that does',
  (target) => {
    const QUICK_SEEDS = 8

    async function expectPlans(from: number, until: number): Promise<void> {
      for (let seed = from; seed < until; seed++) {
        const line = await workingLine(`${target} ${anyWords(seed).join(' ')}`)
        // A random line may have a rate that is too low for its duration, or for an entry of its mix.
        const plan = await planOf(line).catch((error: Error) => {
          expect(error.message, line).toContain('is due less than once')
          return null
        })
        if (plan === null) continue

        const notes = plan.notices.filter(({ message }) => !message.includes('is due less than once'))
        expect(notes, line).toEqual([])
        expect(intervalsOf(plan), line).toEqual([line.includes('--interval') ? 200 : 1000])
      }
    }

    it('with the first seeds', () => expectPlans(0, QUICK_SEEDS))
    it('with more seeds', { tags: ['soak'] }, () => expectPlans(QUICK_SEEDS, target.includes(' ') ? 30 : 60))
  },
)

it('the lines of the help and the manual work', async () => {
  const inManual = pages.flatMap(shellLines).flatMap((line) => /^paceline load ([^$]*)$/.exec(line)?.[1] ?? [])
  for (const line of [...GUIDES.load.examples.map(([, words]) => words), ...inManual]) {
    expect((await planOf(line)).notices, line).toEqual([])
  }
})

it.each([
  ['/mnt/x put get --size 4k,1m', 'put-4KiB get-4KiB put-1MiB get-1MiB cleanup'],
  ['/mnt/x get --size 4k,1m --concurrency 1,8', 'prepare get cleanup'],
  ['/mnt/x put --concurrency 1,8 --set expect.p99_below=1s', 'put-x1 put-x8 cleanup'],
  ['/mnt/x delete get get', 'prepare delete prepare2 get get2 cleanup'],
  ['/mnt/x delete --repeat 2', 'prepare-run1 delete-run1 prepare-run2 delete-run2 cleanup'],
  ['/mnt/x get --existing', 'get'],
  ['/mnt/x get --concurrency 1,8 --set expect.p99_below=1s', 'prepare-x1 get-x1 get-x8 cleanup'],
  [
    '/mnt/x read --size 1m,2m --depth 1,8',
    'prepare-1MiB-depth1 read-1MiB-depth1 read-1MiB-depth8 prepare-2MiB-depth1 read-2MiB-depth1 read-2MiB-depth8 cleanup',
  ],
  ['/mnt/x get delete --repeat 2', 'prepare-run1 get-run1 delete-run1 prepare-run2 get-run2 delete-run2 cleanup'],
  ['/mnt/x write --once --depth 1,8', 'prepare-depth1 write-depth1 prepare-depth8 write-depth8 cleanup'],
  ['/mnt/x write --once --depth 1,8 --data set', 'prepare write'],
  ['/mnt/x write --once --jobs 4,1 --data set', 'prepare-jobs1 write-jobs1 prepare-jobs4 write-jobs4'],
  ['/mnt/x get delete get --data set', 'prepare get prepare2 delete get2 cleanup'],
  ['/mnt/x --data set --delete-data', 'cleanup'],
  ['/dev/none randread,randwrite --existing --allow /dev/none', 'mixed'],
  ['/dev/none randread --allow /dev/none', 'randread'],
  ['/dev/none write randread --allow /dev/none', 'fill write randread'],
  ['/dev/none write randread --once --allow /dev/none', 'write randread'],
  ['/dev/none write randread --once --duration 1s --allow /dev/none', 'fill write randread'],
])('%s has the stages %s', async (line, names) => {
  expect(await stagesOf(line)).toMatchObject(names.split(' ').map((name) => ({ name })))
})

it.each([
  ['write read --once', 'none'],
  ['write --once --duration 1s', 'none'],
  ['write --once --duration 1s --no-cleanup', undefined],
  ['write read --once --duration 1s', undefined],
  ['write get --once --size 1500k', undefined],
  ['write read', undefined],
  ["write get --once --set 'size={ min: 1MiB, max: 2MiB }'", undefined],
])('the files of "%s" have the fill %s', async (line, fill) => {
  expect((await stagesOf(`/mnt/x ${line}`))[0].ensure_objects[0].fill).toBe(fill)
})

it.each([
  'get',
  'get --size 64m,512m',
  'randread --count 64',
  "get --set 'size={ type: log_uniform, min: 1MiB, max: 1GiB }'",
  'write read --once --concurrency 1,2,4,8,16',
  'delete --size 8m --repeat 9',
])('the defaults of "%s" prepare at most 2 GiB', async (line) => {
  const bytes = sum(describePlan(await planOf(`/mnt/x ${line}`), 1).stages, (stage) => stage.bytes ?? 0)
  expect(bytes).toSatisfy((value: number) => value > 2 ** 29 && value <= 2 ** 31)
})

it.each([
  ['s3://bucket write --block-size 4k', 's3://bucket put --size 4KiB'],
  ['/mnt/x put --count 100', '/mnt/x put --count 100 --once'],
  ['/mnt/x put,get --once --hosts a,b', '/mnt/x put get --once --hosts a,b'],
  ['/mnt/x get:9,delete:1', '/mnt/x get:9,delete:1 --io-rate 100'],
  ['/mnt/x rename --count 4', '/mnt/x rename --count 100'],
  ['/mnt/x put --verify', '/mnt/x put get --verify'],
  ['/dev/no1,/dev/no2 read', '/dev/no1 /dev/no2 read'],
  ['/dev/no1 /dev/no2 write --allow /dev/no1', '/dev/no1 /dev/no2 write --allow /dev/no1 --allow /dev/no2'],
  ['/dev/none read --data set', '/dev/none read --existing'],
  ['/mnt/x randwrite --existing', '/mnt/x randwrite --existing --allow /mnt/x/'],
  ['/mnt/x get --size 4k --data set --delete-data', '/mnt/x --data set --delete-data'],
  ['/mnt/x get --servers s1 --data set --delete-data', '/mnt/x --data set --delete-data'],
  ['/dev/none randwrite --block-size 4KB', '/dev/none randwrite --block-size 4KiB --allow /dev/none'],
  ['/mnt/x get --size 1g --count 100', '/mnt/x get --size 1GiB --count 4'],
  ['/mnt/x get --count 100 --set size=1GiB', '/mnt/x get --count 4 --set size=1GiB'],
  ['/mnt/x get,delete --io-rate 1000', '/mnt/x get:1,delete:1 --count 20000 --io-rate 1000'],
])('%s is refused, and offers %s', async (line, offered) => {
  expect(await workingLine(line, { bytes: 2 ** 33 })).toBe(offered)
})

it.each([
  ['/mnt/x read --bs=4k', 'use --block-size'],
  ['/mnt/x read --iodepth 4', 'use --depth'],
  ['s3://bucket get --obj.size 1MiB', 'use --size'],
  ['/mnt/x put --during ./restart.sh', "needs a time and a command in one word, such as '10s ./restart.sh'"],
  [
    "/mnt/x put --during '10s true' --duration 5s",
    'the time of a command must be before the end of the stage, which takes 5s',
  ],
  ["/mnt/x put --during '1s true' --hosts a --detach", 'This command runs it'],
  ['/mnt/x get --set part_size=8MiB', 'needs s3://'],
  ['s3://bucket get --set page_size=10', 'no phase of this line takes it'],
  ['/mnt/x /mnt/y/../x/ get', 'are one target'],
  ['s3://bucket s3://gw:9000/bucket/ get --endpoint http://gw:9000', 'are one target'],
  ['/mnt/x /mnt/x/y get --existing', '/mnt/x/y is a part of /mnt/x'],
  ['/mnt/x s3://bucket get', 'of one kind'],
  ['/mnt/x file:///mnt/y get', 'one scheme'],
  ['/mnt/x other get', 'need a slash'],
  ['/dev/no1 /dev/no2 write --allow /dev/no1 /dev/no2', '--allow takes one path'],
  ['/mnt/x get --data ../up', '--data: must be'],
  ['/mnt/x get --data set --kubernetes --storage-class fast', 'outlives the pods'],
  ['/mnt/x --delete-data', 'needs --data'],
  ['/mnt/x get --data set --set stages.get.workload.1.op=delete', 'could spoil the data set'],
  ['/mnt/x get --data set --set stages.prepare.ensure_objects.1.fill=zero', 'could spoil the data set'],
  ['/mnt/x write --existing --allow /mnt/x --set stages.write.only_own_files=false', 'any existing file'],
  ['/mnt/x randrw', 'randread:50,randwrite:50'],
  ['/mnt/x get:70,put', 'put has no weight'],
  ['/mnt/x get --size 4,096', 'commas make a list'],
  ['/mnt/x get --count 100,200', 'without commas'],
  ['/mnt/x get --set duration=5s', 'use --duration'],
  ['/mnt/x get --set shift=x', '--set shift'],
  ['/mnt/x get --set stages.prepare.ensure_objects.1.base_uri=file:///mnt/y/', 'outside its own folder'],
  ['/mnt/x get --existing --set workload.1.op=delete', 'would let this line write'],
  ['/dev/none read --allow /dev/none --set workload.1.op=write', 'would let this line write'],
  ['s3://bucket get --endpoint http://gw[1-999999999]:9000', 'more than 256'],
  ['bench put --endpoint http://gw', 'load s3://bench put --endpoint http://gw'],
  ['s3://bucket get --endpoint http://a,https://b', 'all use http or all https'],
])('%s is refused with "%s"', async (line, words) => {
  await expect(planOf(line)).rejects.toMatchObject({ exitCode: 2, message: expect.stringContaining(words) })
})

it.each([
  ['s3://bucket get --size 4k --concurrency 8', [undefined, undefined]],
  ['s3://bucket get --size 4k --concurrency 8,256', [256, 256]],
  ['s3://bucket get --size 4m --count 500 --concurrency 128', [64, 128]],
  ['s3://bucket get --size 256m --count 500 --concurrency 128', [undefined, 128]],
  ['/mnt/x randread --jobs 64 --depth 128', [256, 64]],
  ['/mnt/x /mnt/y randread --depth 32', [64, undefined]],
  ['/dev/none read write --depth 128 --allow /dev/none', [128]],
  ['/dev/none read write --depth 1 --allow /dev/none', [4]],
])('%s prepares and cleans up with the concurrencies %j', async (line, expected) => {
  const stages: { name: string; concurrency?: number }[] = await stagesOf(line)
  const setups = stages.filter(({ name }) => /^(prepare|fill|cleanup)/.test(name))
  expect(setups.map(({ concurrency }) => concurrency)).toEqual(expected)
})

it('each size and kind of contents has its own folder in a data set', async () => {
  const folderOf = async (words: string) =>
    (await stagesOf(`/mnt/x get --data set ${words}`))[0].ensure_objects[0].base_uri
  const kinds = [
    '--size 1m',
    '--size 1MB',
    '--set fill=zero',
    '--set dedup_factor=2',
    '--set compress_factor=2',
    '--not-shared',
  ]
  const ranges = ["--set 'size={ min: 1KiB, max: 1MiB }'", "--set 'size={ min: 2KiB, max: 1MiB }'"]

  expect(new Set(await Promise.all([...kinds, ...ranges].map(folderOf))).size).toBe(8)
  expect(await folderOf('--set size=1MiB --set dedup_factor=1')).toBe(await folderOf('--size 1m'))
})

it('two names of one folder are refused', async ({ onTestFinished }) => {
  const folder = mkdtempSync(path.join(tmpdir(), 'pl-targets-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  symlinkSync(folder, `${folder}/link`)

  await expect(planOf(`${folder} ${folder}/link get`)).rejects.toThrow('are one target')
})

it('a key of --set reaches all stages and entries that take it', async () => {
  const stages = await stagesOf(
    '/mnt/x get,put stat --set compress_factor=2 --set folder=per_lane --set expect.p99_below=5ms',
  )

  expect(stages.slice(0, 3)).toMatchObject([
    { ensure_objects: [{ compress_factor: 2 }] },
    { expect: { p99_below: '5ms' }, workload: [{ compress_factor: 2 }, { compress_factor: 2, folder: 'per_lane' }] },
    { expect: { p99_below: '5ms' } },
  ])
})

it('--set part_size reaches the gets, and the uploads of a line that puts', async () => {
  const keysOf = async (words: string) => parse((await planOf(`s3://bucket ${words} --set part_concurrency=4`)).yaml)
  const both = await keysOf('put get --set part_size=8MiB')
  const reading = await keysOf('get --set part_size=1MiB')

  expect([both.part_size, reading.part_size]).toEqual(['8MiB', undefined])
  expect(both.stages[2].workload).toMatchObject([{ op: 'get', part_size: '8MiB', part_concurrency: 4 }])
  expect(reading.stages[2].workload).toMatchObject([{ op: 'get', part_size: '1MiB', part_concurrency: 4 }])
})

it('each gateway gets its port', async () => {
  const plan = await planOf('s3://bucket get --existing --endpoint https://gw[1,3],https://[::1]:90{0...1}')
  expect(plan.targetsFor('a')).toEqual(
    ['gw1:443', 'gw3:443', '[::1]:900', '[::1]:901'].map((host) => `s3://${host}/bucket/`),
  )
})

it('--count stays a number of objects if each gets several versions', async () => {
  const { yaml } = await planOf('s3://bucket/x put get --once --count 20 --set versions=2')
  expect(yaml).toContain('expected_tasks: 40')
})

it('a line that runs until it is steady has a duration only for its repeats', async () => {
  const durationOf = async (flags: string) => (await stagesOf(`s3://bucket put ${flags}`))[0].duration

  expect(await durationOf('--set until_steady=true')).toBeUndefined()
  expect(await durationOf('--set until_steady.round=2s')).toBeUndefined()
  expect(await durationOf('--set until_steady=true --repeat 3')).toBe('10s')
  await expect(durationOf('--set until_steady=true --duration 5s')).rejects.toThrow('until_steady.round')
})
