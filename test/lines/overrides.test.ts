/** A line of `load` is refused if a `--set` changes the value of one of its flags. */

import { expect, it } from 'vitest'
import { planOf } from './translate.ts'

it.each([
  ['get --verify --set verify=false', '--set verify contradicts --verify'],
  ['get --io-rate 5 --set io_rate.iops=9', '--set io_rate.iops contradicts --io-rate'],
  ['get --io-rate 5MiB/s --set io_rate.throughput=9MiB/s', '--set io_rate.throughput contradicts --io-rate'],
  ['get --interval 5s --set perf_log.interval=2s', '--set perf_log.interval contradicts --interval'],
  ["get --interval 5s --set 'perf_log={ interval: 2s }'", '--set perf_log contradicts --interval'],
  ['put --sync --set sync=false', '--set sync contradicts --sync'],
  ['put --concurrency 1,2 --set steps.concurrency=[4,8]', '--set steps.concurrency contradicts --concurrency'],
  ['put get --duration 5s --set stages.get.duration=2s', '--set stages.get.duration contradicts --duration'],
  ['get --count 50 --set stages.prepare.ensure_objects.1.count=9', 'count contradicts --count'],
  ['get --verify --set verify=false --print-plan', '--set verify contradicts --verify'],
])('%s is refused', async (words, why) => {
  await expect(planOf(`/mnt/x ${words}`)).rejects.toMatchObject({
    code: 'USAGE',
    message: expect.stringContaining(why),
  })
})

it.each([
  'get --verify --set verify=true',
  'get --set perf_log.interval=2s',
  'get --io-rate 5 --set io_rate.distribution=exponential',
  'get --concurrency 4 --set stages.prepare.concurrency=32',
  'put get --set stages.get.duration=2s',
  'put get --set stages.put.duration=5s --set stages.get.duration=2s',
])('%s runs without a note', async (words) => {
  expect((await planOf(`/mnt/x ${words}`)).notices).toEqual([])
})
