import { expect, it } from 'vitest'
import { busiestThread, syncsOf, waitOfRate } from '../../../../src/io/kinds/fio/watch-job.ts'
import { readJobFile } from '../../../../src/work/kinds/fio/job-file.ts'

const job = (options: string) => readJobFile(`[a]\n${options.replaceAll(' ', '\n')}`)

it.each([
  ['direct=1', 'each'],
  ['fdatasync=1', 'each'],
  ['sync=dsync', 'each'],
  ['fsync=32', 'some'],
  ['end_fsync', 'some'],
  ['sync=none direct=0', 'none'],
])('%s syncs %s', (options, syncs) => {
  expect(syncsOf(job(options))).toBe(syncs)
})

it.each([
  ['rate_iops=500', 3],
  ['rate_iops=500,9000', 3],
  ['rate=2000k', 3],
  ['rate_iops=500 numjobs=2', null],
  ['rate_iops=,500', null],
  ['rw=read', null],
])('1,000 reads in 2 s with %s: the longest wait is %s', (options, waitedMs) => {
  const figures = { count: 1000, bytes: 4_096_000, errors: 0, seconds: 2, totalNs: 1, maxNs: 3e6, histogram: '' }
  expect(waitOfRate(job(options), [{ op: 'read', job: 'a', bucket: '', bucketIndex: 1, ...figures }])).toBe(waitedMs)
})

it.each([
  ['ioengine=libaio iodepth=32', 0.99],
  ['ioengine=psync iodepth=32', 0],
  ['ioengine=io_uring iodepth=32 hipri', 0],
])('with %s, operations wait for a thread that is %s busy', (options, busy) => {
  const json = JSON.stringify({ jobs: [{ jobname: 'a', usr_cpu: 20, sys_cpu: 79 }] })
  expect(busiestThread(job(options), json)).toBe(busy)
})
