/** If a `--set` changes the value of a flag of `load`, the line says which one wins. */

import { expect, it } from 'vitest'
import { planOf } from './translate.ts'

async function notesOf(words: string): Promise<string[]> {
  return (await planOf(`/mnt/x ${words}`)).notices.map(({ message }) => message)
}

it.each([
  ['get --verify --set verify=false', '--set verify overrides --verify'],
  ['get --io-rate 5 --set io_rate.iops=9', '--set io_rate.iops overrides --io-rate'],
  ['get --io-rate 5MiB/s --set io_rate.throughput=9MiB/s', '--set io_rate.throughput overrides --io-rate'],
  ['get --interval 5s --set perf_log.interval=2s', '--set perf_log.interval overrides --interval'],
  ["get --interval 5s --set 'perf_log={ interval: 2s }'", '--set perf_log overrides --interval'],
  ['put --sync --set sync=false', '--set sync overrides --sync'],
  ['put --concurrency 1,2 --set steps.concurrency=[4,8]', '--set steps.concurrency overrides --concurrency'],
  [
    'put get --duration 5s --set stages.get.duration=2s',
    '--set stages.get.duration overrides --duration in that stage',
  ],
  ['get --count 50 --set stages.prepare.ensure_objects.1.count=9', 'overrides --count in that stage'],
])('%s gets a note', async (words, note) => {
  expect(await notesOf(words)).toEqual([expect.stringContaining(note)])
})

it.each([
  'get --verify --set verify=true',
  'get --set perf_log.interval=2s',
  'get --io-rate 5 --set io_rate.distribution=exponential',
  'get --concurrency 4 --set stages.prepare.concurrency=32',
  'put get --set stages.get.duration=2s',
])('%s needs no note', async (words) => {
  expect(await notesOf(words)).toEqual([])
})

it('the setting wins, as the note says', async () => {
  expect((await planOf('/mnt/x get --interval 5s --set perf_log.interval=2s')).keptIntervalMs).toBe(2000)
})
