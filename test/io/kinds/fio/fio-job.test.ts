/** Reading fio job files, without running fio. */

import { describe, expect, it } from 'vitest'
import { FioSamples } from '../../../../src/io/kinds/fio/figures.ts'
import { gatedJob, isSlow, passagesOf } from '../../../../src/io/kinds/fio/gate.ts'
import { type FioDocument, FioOutput, withOptions } from '../../../../src/io/kinds/fio/output.ts'
import { filesOf } from '../../../../src/io/kinds/fio/paths.ts'
import { describeJobs, jobGroups, jobNames } from '../../../../src/work/kinds/fio/groups.ts'
import { isJobFile, type JobSection, jobVariables, readJobFile } from '../../../../src/work/kinds/fio/job-file.ts'

function firstOf(job: string): JobSection {
  const [section] = readJobFile(job)
  if (section === undefined) throw new Error('no section')
  return section
}

const filesIn = (job: string) => filesOf(firstOf(job), '/bench')

describe('a job file', () => {
  it('is split at each stonewall, and everything else stays as it is', () => {
    const job = `; comment
[global]
bs=4k           # another comment
[a]
rw=read
[b]
rw=write
[global]
bs=1m
[c]
stonewall
rw=read
[d]
wait_for_previous=0
`
    const lines = job.split('\n')
    const [first, second] = jobGroups(job)
    expect([first?.first, second?.first]).toEqual(['a', 'c'])
    expect(first?.job).toBe(lines.slice(0, 9).join('\n'))
    expect(second?.job).toBe([...lines.slice(0, 3), ...lines.slice(7)].join('\n'))
  })

  it('without a stonewall stays as it is', () => {
    const job = '[global]\r\nname=x ; y\r\n\r\n[a]\r\nbs = 4k'
    expect(jobGroups(job)).toEqual([{ first: 'a', job }])
  })

  it('gives each section the name that fio reports', () => {
    expect(jobNames('[global]\nname=all\n[read (4k)]\n[seq/read]\nname=own\n[global-x]\nbs=1m\n[w]')).toEqual([
      'read (4k)',
      'own',
      'w',
    ])
  })

  it('waits only for sections of the same group: earlier groups have ended', () => {
    const [, second] = jobGroups('[a]\n[b]\nstonewall\nwait_for=a\n[c]\nwait_for=b\n')
    expect(second?.job).toBe('[b]\nstonewall\n[c]\nwait_for=b\n')
  })

  it('may use other names of options', () => {
    expect(describeJobs('[a]\nreadwrite=randread\nblocksize=${BS}\n', { BS: '8k' })).toEqual(['randread 8k'])
    expect(filesIn('[a]\nnr_files=2').files).toHaveLength(2)
  })

  it('needs no variables that only comments mention', () => {
    expect(jobVariables('; ${A}\n[${B}]\nbs=${BS} # or ${C}\nfilename=/dev/${DEV}${BS}\n')).toEqual(['BS', 'DEV'])
  })

  it('gets the lines of the gate at the end of each section', () => {
    const job = '[a]\nstartdelay=1m,90s ; late\n[global]\nthread=0\nexit_what=stonewall\n[b]'
    const sections = readJobFile(job)
    const lines = gatedJob(job, sections).split('\n')
    const waits = lines.flatMap((line) => /^exec_prerun=sh "\$PACELINE_GATE\/wait" (.*) >/.exec(line)?.[1] ?? [])
    expect(waits).toEqual(['0 go-60000 30000 0', '1 go-0 0 1'])
    expect(passagesOf(sections).map(({ isFirst }) => isFirst)).toEqual([false, true])
    expect(lines.slice(0, lines.indexOf('[global]'))).toContain('exit_what=all')
    expect(lines.slice(lines.indexOf('[b]'))).toContain('thread=1')
    expect(lines.slice(lines.indexOf('[b]'))).not.toContain('exit_what=all')
  })

  it.each([
    ['thinktime=5s', true],
    ['thinktime=5000', false],
    ['rate=300,300', true],
    ['rate=300\nbs=512', false],
    ['rate=1m', false],
    ['thinktime=200msec', false],
    ['rate_iops=2', false],
    ['rate_iops=2\nrate_process=poisson', true],
    ['pre_read=1', true],
  ])('with %j may do nothing for seconds: %s', (options, expected) => {
    expect(isSlow(firstOf(`[a]\n${options}`))).toBe(expected)
  })

  it('with a stonewall in [global] runs its sections one after another', () => {
    expect(jobGroups('[global]\nstonewall\n[a]\n[b]\n').map(({ first }) => first)).toEqual(['a', 'b'])
  })

  it.each([
    ['gtod_reduce=1', 'gtod_reduce=1 is not supported: without it there are no latencies'],
    ['disable_lat', 'disable_lat is not supported'],
    ['unified_rw_reporting=mixed', 'unified_rw_reporting=mixed is not supported'],
    ['ramp_size=1g', "ramp_size=1g is not supported: Paceline can't tell when such a ramp ends"],
    ['exec_prerun=/bin/true', 'exec_prerun=/bin/true is not supported: Paceline uses it'],
    ['include other.fio', 'include is not supported: other hosts do not have that file'],
    ['daemonize=x', 'daemonize=x is not supported'],
  ])('with %s is refused, with the line and the reason', (option, message) => {
    expect(() => jobGroups(`[a]\nrw=read\n${option}\n`)).toThrow(`Line 3 of the fio job: ${message}`)
  })

  it.each(['gtod_reduce=1\ngtod_reduce=0', 'clat_percentiles=0', 'disable_clat', 'unified_rw_reporting=none'])(
    'with %s is accepted',
    (option) => {
      expect(jobGroups(`[a]\n${option}\n`)).toHaveLength(1)
    },
  )

  it('without a section to run is refused', () => {
    expect(() => readJobFile('[global]\nbs=4k\n')).toThrow('nothing to run')
    expect(() => readJobFile('bs=4k\n')).toThrow('comes before the first [section]')
  })

  it('is distinguished from a plan', () => {
    expect(['[global]\nbs=4k', '\uFEFF# x\r\n\r\n[read: 4k, 8k] ; y\r\n'].map(isJobFile)).toEqual([true, true])
    expect(['target: null://', '', '[a]: b', '{ a: b }'].map(isJobFile)).toEqual([false, false, false, false])
  })
})

describe('the files of a job', () => {
  it.each([
    ['numjobs=2', ['/bench/a.0.0', '/bench/a.1.0']],
    ['directory=sub\nnrfiles=2', ['/bench/sub/a.0.0', '/bench/sub/a.0.1']],
    ['directory=/x:/y\\:z\nnumjobs=3', ['/x/a.0.0', '/y:z/a.1.0', '/x/a.2.0']],
    ['filename=x:y', ['/bench/x', '/bench/y']],
    ['filename=/dev/sdb', ['/dev/sdb']],
    ['filename=/dev/sdb\ndirectory=/x:/y', ['/x/dev/sdb']],
    ['filename_format=/dev/nvme$jobnumn1\nnumjobs=2', ['/dev/nvme0n1', '/dev/nvme1n1']],
    ['filename_format=shared-$filenum\nnumjobs=2\nnrfiles=2', ['/bench/shared-0', '/bench/shared-1']],
    ['ioengine=net\nfilename=host/1', []],
    ['opendir=/mnt/photos', []],
    ['read_iolog=log', []],
  ])('with %j are those of fio', (options, files) => {
    expect(filesIn(`[a]\n${options}`).files).toEqual(files)
  })

  it('of a section that is called like a device are the device', () => {
    expect(filesIn('[/dev/null]\nnumjobs=2').files).toEqual(['/dev/null'])
  })

  it.each([
    ['size=2g', 2 * 1024 ** 3],
    ['size=2g\nnrfiles=4', 512 * 1024 ** 2],
    ['size=2g\nfilename=x:y', 1024 ** 3],
    ['size=2g\nfilesize=1k\nnrfiles=4', 1024],
    ['size=50%', null],
  ])('with %j have the size that fio gives each of them', (options, bytes) => {
    expect(filesIn(`[a]\n${options}`).bytes).toBe(bytes)
  })
})

describe('the samples of a job', () => {
  const reads = (count: number, latencies = count) => {
    const none = { io_bytes: 0, total_ios: 0, runtime: 0, lat_ns: { min: 0, max: 0, mean: 0, N: 0, bins: {} } }
    const lat_ns = { min: 1000, max: 1000, mean: 1000, N: latencies, bins: { '1000': latencies } }
    const read = { io_bytes: count * 4096, total_ios: count, runtime: count * 10, lat_ns }
    return { jobname: 'a', error: 0, 'job options': {}, read, write: none, trim: none, sync: none }
  }

  it('have the rate before and after the end of a ramp time, at which fio begins to count again', () => {
    const samples = new FioSamples()
    const at = (second: number, ...jobs: FioDocument['jobs']) =>
      samples.next(withOptions({ jobs }, readJobFile('[a]\nramp_time=2s')), second)
    const rows = [at(0.8, reads(80, 0)), at(1.8, reads(180, 0)), at(2.8, reads(80)), at(3.8, reads(180))]
    expect(rows.map((row) => [row?.second, row?.get.ops, row?.bytes, row?.warm])).toEqual([
      [0.8, 80, 80 * 4096, true],
      [1.8, 100, 100 * 4096, true],
      [2.8, 100, 100 * 4096, true],
      [3.8, 100, 100 * 4096, false],
    ])
  })

  it('are never negative, though threads end their ramp time one after another', () => {
    const samples = new FioSamples()
    const at = (second: number, job: FioDocument['jobs'][number]) =>
      samples.next(withOptions({ jobs: [job] }, readJobFile('[global]\nramp_time=1\n[a]')), second)
    const rows = [at(1, reads(100, 0)), at(2, reads(150, 50)), at(3, reads(100))]
    expect(rows.map((row) => [row?.ops, row?.bytes])).toEqual([100, 150, 0].map((ops) => [ops, ops * 4096]))
  })

  it('show when it did nothing, except for its last moment', () => {
    const samples = new FioSamples()
    const at = (second: number, count: number) => samples.next({ jobs: [reads(count)] }, second)
    expect([at(1, 100), at(2, 100), at(2.1, 100)].map((row) => row?.ops)).toEqual([100, 0, undefined])
  })
})

it('JSON documents are found between messages, however the output is split', () => {
  const empty = { io_bytes: 0, total_ios: 0, runtime: 0, lat_ns: { min: 0, max: 0, mean: 0, N: 0 } }
  const job = { jobname: 'a', error: 0, read: empty, write: empty, trim: empty, sync: { lat_ns: empty.lat_ns } }
  const text = JSON.stringify({ 'fio version': 'fio-3.33', jobs: [job] }, null, 2)
  const whole = `note: something\n${text}\nfio: io_u error on file /x: No space left on device\n${text}\n`
  for (const size of [1, 7, 4096]) {
    let documents = 0
    const output = new FioOutput()
    output.onDocument = () => documents++
    for (let at = 0; at < whole.length; at += size) output.add(whole.slice(at, at + size))
    expect(documents).toBe(2)
    expect(output.messages).toEqual(['fio: io_u error on file /x: No space left on device'])
    expect(JSON.parse(output.last)).toEqual(JSON.parse(text))
  }
})
