/** `paceline load` with fio's flags. test/fio-judge runs such lines beside fio. */

import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { refuseFioFlags } from '../../src/cli/commands/load/fio/offer.ts'
import { WITHOUT_EFFECT } from '../../src/cli/commands/load/fio/options.ts'
import { describeFailure } from '../../src/shared/system/failure.ts'
import { DEPTH_MAX } from '../../src/work/limits.ts'
import { read } from '../docs/pages.ts'
import { fioLineOf, IGNORED } from '../fio-judge/generate.ts'
import { planOf } from './translate.ts'

/** Null if the line isn't taken for one of fio's. */
async function answerTo(line: string | readonly string[]): Promise<string | null> {
  try {
    await refuseFioFlags(typeof line === 'string' ? line.split(/\s+/) : line)
    return null
  } catch (error) {
    expect(error).toMatchObject({ code: 'USAGE', exitCode: 2 })
    return describeFailure(error).message
  }
}

const lineIn = (answer: string | null): string => /^ {2}paceline load (.*)$/m.exec(answer ?? '')?.[1] ?? ''

async function expectAccepted(line: string): Promise<void> {
  expect(line).not.toContain('--allow')
  await planOf(/^\/dev\/none \S*write/.test(line) ? `${line} --allow /dev/none` : line)
}

const JOB = '--name=t --directory=/mnt/x --size=1G'
const DIRECT = `${JOB} --direct=1 --ioengine=libaio`
const TIMED = `${DIRECT} --time_based --runtime=30`
const DEVICE = '--name=t --filename=/dev/none --direct=1 --ioengine=libaio'
const DRIVES = `${DEVICE} --filename=/dev/no1:/dev/no2:/dev/no3`

it.each([
  ['--rw=randread --bssplit=4k/70:64k/30 --bs=8k', 'randread', '4KiB:70,64KiB:30'],
  ['--rw=randread --bssplit=4k/50:64k/:8k/:16k', 'randread', '4KiB:52,64KiB:16,8KiB:16,16KiB:16'],
  ['--rw=randread --bssplit=4k/30:64k/30:8k/10', 'randread', '4KiB:30,64KiB:60,8KiB:10'],
  ['--rw=randread --bssplit=4k/50:6k/50', 'randread', '4KiB'],
  ['--rw=read --bssplit=4k/100:64k/0', 'read', '4KiB'],
  ['--rw=randwrite --bssplit=4k/50:8k/50,64k/100', 'randwrite', '64KiB'],
  ['--rw=randrw --bssplit=4k/1:8k/99', 'randread:50,randwrite:50', '4KiB:1,8KiB:99'],
  ['--rw=randrw --bssplit=,8k/50:16k/50', 'randread:50,randwrite:50', 'read=4KiB,write=8KiB:50,write=16KiB:50'],
  ['--rw=rw --rwmixread=70 --bs=4k,64k', 'read:70,write:30', 'read=4KiB,write=64KiB'],
  ['--rw=randrw --bs=4k,64k --rate=12m,64m', 'randread:75,randwrite:25', 'read=4KiB,write=64KiB'],
])("fio's %s is %s with the sizes %s", async (flags, phase, sizes) => {
  const line = lineIn(await answerTo(`${DIRECT} ${flags}`))
  expect(line).toContain(`/mnt/x ${phase} --size 1GiB --block-size ${sizes} --jobs`)
  await expectAccepted(line)
})

it.each([
  ['--bssplit=4k/50:64k/60', 'add up to more than 100'],
  ['--bssplit=4k/x', 'sizes with whole percentages'],
  ['--bssplit=1000/50:4k/50', 'has a size of 1,000 bytes'],
  ['--bssplit=4k/70:64k/30', 'Without --norandommap, fio shortens'],
])('the answer to %s says "%s"', async (flag, words) => {
  expect(await answerTo(`${DIRECT} --rw=randread ${flag}`)).toContain(words)
})

it.each([
  [JOB, 'file:///mnt/x read --size 1GiB --block-size 4KiB --jobs 1 --depth 1 --once'],
  [
    `sudo fio --name=w --directory=/mnt/x --numjobs=16 --size=10G --time_based --runtime=5m --ramp_time=2s --ioengine=libaio --direct=1
     --verify=0 --bs=1M --iodepth=64 --rw=write --group_reporting=1 --iodepth_batch_submit=64 --iodepth_batch_complete_max=64`,
    '/mnt/x write --size 10GiB --block-size 1MiB --jobs 16 --depth 64 --duration 5m --warmup 2s --set reserve=true --set huge_pages=false',
  ],
  [
    '--directory=/mnt/x --ioengine=psync --name f --direct=1 --rw=randwrite --bs=16k --size 1G --numjobs=16 --time_based --runtime=180 --norandommap',
    '/mnt/x randwrite --size 1GiB --block-size 16KiB --jobs 16 --depth 1 --duration 3m --set reserve=true',
  ],
  [
    `${DEVICE} --rw=randread --iodepth=256 --runtime=120 --numjobs=4 --time_based --group_reporting --eta-newline=1 --readonly`,
    '/dev/none randread --block-size 4KiB --jobs 4 --depth 256 --duration 2m',
  ],
  [
    '-direct=1 -iodepth 128 -thread -rw=randwrite -ioengine=libaio -bs=4KB -size=1G -runtime=1000 -filename=/dev/none -name=t',
    '/dev/none randwrite --size 1GiB --block-size 4KiB --jobs 1 --depth 128 --once --duration 1000s',
  ],
  [
    '--rw=write --ioengine=sync --fdatasync=1 --directory=/mnt/x --size=22m --bs=2300 --name=log',
    'file:///mnt/x write --size 22MiB --block-size 2300B --jobs 1 --depth 1 --once --sync --set reserve=true',
  ],
  [
    '--ioengine=libaio --direct=1 --gtod_reduce=1 --name=t --filename=/mnt/x/f --iodepth=64 --size=4G --readwrite=randrw --rwmixread=75',
    '/mnt/x randread:75,randwrite:25 --size 4GiB --count 1 --block-size 4KiB --jobs 1 --depth 64 --duration 10s',
  ],
])('%s becomes %s', async (fio, ours) => {
  expect(lineIn(await answerTo(fio))).toBe(ours)
  await expectAccepted(ours)
})

it.each([
  ['--name=t --size=1m --direct=1', `${process.cwd()}`],
  ['--name=/mnt/x/t --size=1m', 'file:///mnt/x read'],
  ['/mnt/x --rw=write --direct 1 --size 1m', '/mnt/x write --size 1MiB'],
  [`${JOB} --filename=sub/a\\:b`, '/mnt/x/sub read --size 1GiB --count 1'],
  [`${JOB} --filename=a:b`, '--size 512MiB --count 2'],
  [`${JOB} --bs=4KiB`, '--block-size 4KB'],
  [`${JOB} --bs=4KiB --kb_base=1000`, '--size 1GB --block-size 4KiB'],
  [`${JOB} --bs=4k,64k --rw=write`, '--block-size 64KiB'],
  [`${JOB} --ioengine=libaio --iodepth=8`, '--depth 1 '],
  [`${JOB} --direct=1 --iodepth=8`, '--depth 1 '],
  [`${DIRECT} --buffered=1`, 'file://'],
  [`${JOB} --invalidate=0`, '--set cache=keep'],
  [`${JOB} --numjob=3 --nrfiles=4`, '--size 256MiB --count 12'],
  [`${JOB} --nrfiles=4 --filesize=1m`, '--size 1MiB --count 4'],
  [`${JOB} --filename=f --numjobs=4 --offset_increment=1g`, '--size 4GiB --count 1'],
  [`${JOB} --time_based`, '--once'],
  [`${JOB} --loops=1000 --runtime=30`, '--depth 1 --duration 30s'],
  [`${JOB} --loops=3 --ramp_time=5`, '--once --repeat 3'],
  [`${JOB} --rw=write --end_fsync=1 --zero_buffers`, '--set fill=zero --jobs 1 --depth 1 --once --sync end'],
  [`${JOB} --rw=write --fallocate=truncate`, '--once --set reserve=false'],
  [`${JOB} --rw=write --overwrite=1`, '--once --set fill=random'],
  [`${JOB} --rw=write --time_based --runtime=9`, '--set reserve=true --set cache=drop_each_pass'],
  [`${JOB} --rw=randread --time_based --runtime=9`, '--set shift=0 --set cache=drop_each_pass'],
  [`${TIMED} --rw=randread --norandommap --random_generator=lfsr`, '--set shift=0'],
  [`${DEVICE} --rw=randwrite --time_based --runtime=9`, '--set shift=0'],
  [`${JOB} --rw=write --sync=1`, '--sync'],
  [`${JOB} --rw=read --fsync=1 --label a`, '--once --label a'],
  [`${JOB} --rw=rw --rwmixread=10 --rwmixwrite=30`, ' read:70,write:30 '],
  [`${JOB} --rw=randrw --rwmixread=100`, ' randread --size'],
  [`${TIMED} --numjobs=4 --rate=500k`, '--io-rate 2000KiB/s'],
  [`${TIMED} --numjobs=4 --rate_iops=100`, '--io-rate 400'],
  [`${TIMED} --rate=1m --rate_process=poisson`, '--io-rate 1MiB/s --set io_rate.distribution=exponential'],
  [`${TIMED} --rw=randrw --rwmixread=90 --rate_iops=100`, 'randread:50,randwrite:50'],
  [`${TIMED} --rw=randrw --rate_iops=300,100 --numjobs=2`, '--io-rate 800'],
  [`${TIMED} --numjobs=64 --iodepth=1024`, `--jobs 64 --depth ${DEPTH_MAX / 64}`],
  [`${DEVICE} --size=100%`, '/dev/none read --block-size'],
  [`${DEVICE} --rw=write --filesize=2500G`, '--size 2500GiB'],
  [`${DEVICE} --rw=randrw --offset=1g --size=2g`, '--size 2GiB --set offset=1GiB'],
  [
    `${DIRECT} --directory=/a:/b --numjobs=8 --iodepth=4`,
    '/a /b read --size 1GiB --block-size 4KiB --jobs 4 --depth 4',
  ],
  [
    `${DIRECT} --directory=/a:/b:/c --numjobs=2 --rate_iops=50`,
    '/a /b read --size 1GiB --block-size 4KiB --jobs 1 --depth 1 --once --io-rate 50',
  ],
  [
    `--direct=1 --filename=/a/f:/b/f --size=1g --numjobs=2`,
    '/a /b read --size 512MiB --count 1 --block-size 4KiB --jobs 1',
  ],
  [
    `${DRIVES} --numjobs=6 --iodepth=8 --size=3g`,
    '/dev/no1 /dev/no2 /dev/no3 read --size 1GiB --block-size 4KiB --jobs 2 --depth 8',
  ],
  [`${DRIVES} --numjobs=4 --iodepth=24 --rate_iops=300`, '--jobs 2 --depth 16 --once --io-rate 400'],
  [
    '--direct=1 --ioengine=libaio --numjobs=4 --iodepth=128 --name=a --filename=/dev/no1 --name=b --filename=/dev/no2',
    '/dev/no1 /dev/no2 read --block-size 4KiB --jobs 4 --depth 128',
  ],
])('the line for %s has "%s"', async (fio, words) => {
  const line = lineIn(await answerTo(fio))
  expect(line).toContain(words)
  await expectAccepted(line)
})

it.each([
  [`${TIMED} --filename=f --numjobs=4`, 'all read the same blocks'],
  [`${TIMED} --numjobs=64 --iodepth=1024`, 'fio has 65,536 requests in flight'],
  [`${TIMED} --iodepth=8 --iodepth_batch=8`, 'in batches'],
  [`${TIMED} --cpus_allowed=0-3`, 'no equivalent of --cpus_allowed=0-3, so this line runs without it.'],
  [`${JOB} --rw=write --fallocate=none`, "fio's files grow"],
  [`${JOB} --rw=write --create_on_open=1 --overwrite=1`, "fio's files grow"],
  [`${JOB} --rw=write --fallocate=all`, 'must be native'],
  [`${JOB} --rw=randread --norandommap`, 'misses about a third'],
  [`${TIMED} --rw=randrw`, 'Our choices are independent'],
  [`${JOB} --rw=write --scramble_buffers=0`, 'favors deduplication'],
  [`${JOB} --create_fsync=0`, 'still in the page cache'],
  [`${JOB} --create_serialize=0 --numjobs=2`, 'while others still fill'],
  [`${JOB} --rw=write --filename=shared --create_serialize=0 --numjobs=2`, "replace each other's file"],
  [`${JOB} --time_based --runtime=60sec`, 'the unit in --runtime=60sec'],
  [`${JOB} --startdelay=1-9 --numjobs=2`, 'start at different times'],
  [`${JOB} --numjobs=2 --offset_increment=1m`, 'without --offset_increment=1m'],
  [`${JOB} --rw=randread --nrfiles=2 --file_service_type=sequential`, 'Ours draws a file for each block'],
  ['--stonewall --name=a --filename=/dev/no1 --name=b --filename=/dev/no2', 'jobs that run one after another'],
  [`${JOB} --ramp_time=5`, '--ramp_time=5 is left out'],
  [DRIVES, 'a slow one holds the others back'],
  [DRIVES, 'equal shares for the targets give 3'],
  [`${DIRECT} --directory=/a:/b --numjobs=3`, 'Here each gets 2'],
  [`${DEVICE} --rw=write`, 'destroys the data on /dev/none'],
  [`${DEVICE} --rw=randrw`, 'the first 1GiB'],
  [`${DIRECT} --bs=4KiB`, 'is 4,000 bytes'],
  [`${JOB} --size=1.5g`, 'must be a whole number'],
  [`${JOB} --runtime=soon`, 'must be a whole time'],
  [`${JOB} --numjobs=0`, 'at least 1'],
  [`${JOB} --directory=`, 'needs a value'],
  [`${JOB} --bs=2g`, 'less than one block'],
  [`${DEVICE} --size=1m --bs=2m`, 'less than one block'],
  [`${DEVICE} --rw=write --readonly`, 'forbids the writes'],
])('the answer to %s says "%s"', async (fio, words) => {
  expect(await answerTo(fio)).toContain(words)
})

it.each([
  `${JOB} --rw=randread --time_based --runtime=9 --norandommap`,
  `${JOB} --rw=write --time_based --runtime=9 --overwrite=1 --invalidate=0`,
  `${JOB} --rw=read --create_serialize=0 --startdelay=1-9 --stonewall --scramble_buffers=0 --fallocate=none`,
  `${JOB} --nrfiles=2 --file_service_type=sequential`,
])('%s needs no setting and no note', async (fio) => {
  expect(await answerTo(fio)).not.toMatch(/--set|differ/)
})

it("the judge's lines vary each option that counts as without effect", () => {
  expect(Object.keys(IGNORED).sort()).toEqual(WITHOUT_EFFECT.toSorted())
})

it.each([
  '--bssplit=4k/50:64k/50',
  '--verify=crc32c',
  '--ioengine=mmap',
  '--rw=randtrim',
  '--rw=read:4k',
  '--filesize=4k-1m',
  '--fsync=32',
  '--rate_iops=,100',
  '--name=second',
  '--filename=/a/1:/a/2:/b/1',
])('%s gets no line, but the way to fio itself', async (option) => {
  const answer = await answerTo(`${JOB} --rw=rw ${option}`)
  expect(answer).toContain(option)
  expect(answer).toContain('paceline run job.fio')
  expect(lineIn(answer)).toBe('')
})

it.each([
  '/mnt/x write read --size 1g --sync --verify',
  '--size=1g --sync --verify',
  '--verify /mnt/x read',
  'fio --size 1m read',
  '/mnt/x read --bs=4k',
  '--direct /mnt/x read',
  `${JOB} --help`,
])('%s stays a line of ours', async (line) => {
  expect(await answerTo(line)).toBeNull()
})

it('a note says that a timed job syncs its files after each pass, and a line only once', async () => {
  const job = `${JOB} --rw=write --fsync_on_close=1`
  expect(await answerTo(`${job} --time_based --runtime=4`)).toMatch(/^- .*fio syncs each file after each pass/m)
  expect(await answerTo(job)).not.toContain('after each pass')
})

it('the guide shows the real answer', async () => {
  const [, flags = '', shown = ''] =
    /^\$ paceline load (.*)\npaceline: ([^`]*)\n```/m.exec(read('docs/guide/other-tools.md')) ?? []
  expect(await answerTo(flags)).toBe(shown.replace(' [USAGE]', ''))
})

it('a job without a size has that of its file', async () => {
  const folder = mkdtempSync(path.join(tmpdir(), 'pl-from-fio-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  writeFileSync(path.join(folder, 'file'), Buffer.alloc(65_536))

  expect(await answerTo([`--filename=${folder}/file`])).toContain('--size 64KiB')
  expect(await answerTo([`--filename=${folder}/file`, '--size=25%'])).toContain('--size 16KiB')
  expect(await answerTo([`--filename=${folder}/file`, '--rw=write'])).toContain('fio overwrites it')
})

it.each(["/mnt/it's a $HOME; `echo` *", '/mnt/two\nlines'])(
  'a shell reads the folder %j as one word',
  async (folder) => {
    const line = lineIn(await answerTo([`--directory=${folder}`, '--direct=1']))
    expect(execFileSync('bash', ['-c', `set -- ${line}; printf %s "$1"`], { encoding: 'utf8' })).toBe(folder)
  },
)

it('load accepts the line for each generated job', async () => {
  for (let seed = 1; seed <= 60; seed++) {
    await expectAccepted(lineIn(await answerTo(fioLineOf(seed, 'fuse', '/mnt/x', 20))))
    await expectAccepted(lineIn(await answerTo(fioLineOf(seed, 'device', '/dev/none', 20))))
  }
})
