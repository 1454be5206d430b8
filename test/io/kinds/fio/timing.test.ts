/** The times and the space of fio jobs, without running fio. */

import { expect, it } from 'vitest'
import { passagesOf } from '../../../../src/io/kinds/fio/gate.ts'
import { withOptions } from '../../../../src/io/kinds/fio/output.ts'
import { filesOf } from '../../../../src/io/kinds/fio/paths.ts'
import { spaceOfEach } from '../../../../src/io/kinds/fio/space.ts'
import { firstMeasuredMs, secondsOfSpans, spansOf, trafficOfSpans } from '../../../../src/io/kinds/fio/timing.ts'
import { readJobFile } from '../../../../src/work/kinds/fio/job-file.ts'

it.each([
  [
    '[a]\nstartdelay=5\n[b]\nstartdelay=1m',
    [
      [true, 5000, 0],
      [false, 60_000, 55_000],
    ],
  ],
  [
    '[a]\nstartdelay=2-4\n[b]\nstartdelay=2000msec:3s',
    [
      [true, 2000, 0],
      [true, 2000, 0],
    ],
  ],
  [
    '[a]\nstartdelay=3\n[b]\nwait_for=a',
    [
      [true, 3000, 0],
      [false, 0, 0],
    ],
  ],
  ['[a]\nstartdelay=(1+1)', [[true, 0, null]]],
  [
    '[a]\nstartdelay=(1+1)\n[b]',
    [
      [false, 0, null],
      [true, 0, 0],
    ],
  ],
])('the barrier waits for the earliest sections of %j', (job, expected) => {
  const passages = passagesOf(readJobFile(job))
  expect(passages.map(({ isFirst, opensMs, arrivesMs }) => [isFirst, opensMs, arrivesMs])).toEqual(expected)
})

/** Each reported section has read 1000 bytes in 2 s. `left`: when the threads of each section left the gate. */
function spansIn(job: string, left: readonly number[][]) {
  const sections = readJobFile(job)
  const none = { io_bytes: 0, total_ios: 0, runtime: 0, lat_ns: { min: 0, max: 0, mean: 0, N: 0, bins: {} } }
  const read = { io_bytes: 1000, total_ios: 1, runtime: 2000, lat_ns: { ...none.lat_ns, N: 1 } }
  const jobs = sections
    .filter(({ name }) => name !== 'hidden')
    .map(({ name }) => ({ jobname: name, error: 0, 'job options': {}, read, write: none, trim: none, sync: none }))
  return spansOf(withOptions({ jobs }, sections), sections, new Map(left.entries()), 9000)
}

it.each([
  ['[a]\n[b]', [[3], [9]], 2, [3, 9]],
  ['[a]\n[b]\nwait_for=a', [[0], [2200]], 4, [0, 2200]],
  ['[a]\n[b]\nstartdelay=1', [[0], [1005]], 3, [0, 1005]],
  ['[a]\nramp_time=5\n[b]', [[0], [0]], 4, [5000, 0]],
  ['[a]\nstartdelay=1-9', [[2000, 7000]], 7, [2000]],
  ['[hidden]\nstats=0\n[b]\nstartdelay=1', [[0], [1000]], 2, [1000]],
  ['[a]\npre_read=1', [[0]], 2, [7000]],
])('the measured time of %j is that of all its sections', (job, left, seconds, starts) => {
  const spans = spansIn(job, left) ?? []
  expect(secondsOfSpans(spans)).toBe(seconds)
  expect(spans.map(({ beganMs }) => beganMs)).toEqual(starts)
})

it('the measured time is unknown if a start or a ramp time is', () => {
  expect(spansIn('[a]\n[b]', [[0]])).toBeNull()
  expect(spansIn('[a]\nramp_time=(1+1)', [[0]])).toBeNull()
})

it('the traffic of devices leaves out the ramp times, and is unknown if the meter came too late', () => {
  const job = '[a]\nstartdelay=1\nramp_time=1\n[b]\nramp_time=6'
  expect(firstMeasuredMs(readJobFile(job))).toBe(2000)
  const spans = spansIn(job, [[1000], [0]]) ?? []
  const trafficOf = (read: number) => ({ devices: [{ id: 'disk', read, written: 7 }], ownRead: read })
  expect(trafficOfSpans(trafficOf(4000), spans, 2000)).toEqual(trafficOf(2000))
  expect(trafficOfSpans(trafficOf(4000), spans, 3500)).toBeUndefined()
})

it.each([
  ['runtime=2\nrate=1k', 2 ** 30],
  ['fallocate=none', 2 ** 30],
  ['fallocate=none\nruntime=2\nrate=1k\noverwrite=1', 2 ** 30],
  ['fallocate=none\nruntime=2\nrate=1k\nrw=rw', 2 ** 30],
  ['fallocate=none\nruntime=2\nrate=1k\nramp_time=1', 3072],
  ['create_on_open=1\nruntime=2\nrate_iops=,5\nbs=1k\nnrfiles=2', 5120],
  ['fallocate=truncate\nio_size=1k\nloops=2', 2048],
  ['fallocate=none\nnumber_ios=2', 8192],
  ['fallocate=none\nruntime=2', null],
  ['fill_device=1', null],
  ['ioengine=filecreate', 0],
])('a job that writes a file of 1 GiB with %j needs %s bytes for it', (options, bytes) => {
  const sections = readJobFile(`[a]\nrw=write\nsize=1g\n${options}`)
  expect(sections.map((section) => spaceOfEach({ ...section, ...filesOf(section, '/bench') }))).toEqual([bytes])
})
