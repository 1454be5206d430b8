/** The published jobs for large hosts, scaled down: each drive must get fio's depth and rate, also if one of them is slow. */

import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { judgeDrives } from './judge.ts'
import { type Layer, Storage, whyNoJudge } from './storage.ts'

const COMMON = '--direct=1 --time_based --runtime=12 --norandommap'
/** Of each drive: 200, 200 and 600 ms. With such delays, a busy machine hardly changes the rates. */
const SLOWNESS = [10, 10, 30]

const JOBS: Readonly<Partial<Record<Layer, readonly (readonly [name: string, drives: number, options: string])[]>>> = {
  device: [
    ["Google's twelve drives", 3, '--ioengine=libaio --rw=randread --bs=4k --numjobs=4 --iodepth=4'],
    ["Google's array", 1, '--ioengine=libaio --rw=randread --bs=4k --numjobs=12 --iodepth=4'],
    ["a workstation's ten SSDs", 3, '--ioengine=io_uring --rw=randread --bs=4k --iodepth=8'],
    ['a fixed rate', 3, '--ioengine=libaio --rw=randread --bs=4k --iodepth=16 --rate_iops=20'],
  ],
  fuse: [
    ["WEKA's IOPS", 3, '--ioengine=libaio --rw=randread --bs=4k --numjobs=4 --iodepth=8 --size=1m'],
    ["WEKA's throughput", 1, '--ioengine=libaio --rw=read --bs=1m --numjobs=4 --iodepth=1 --size=4m'],
    ["elbencho's files", 1, '--ioengine=libaio --rw=read --bs=512k --numjobs=2 --iodepth=8 --size=16m'],
  ],
}

describe.skipIf(whyNoJudge() !== null).for(['device', 'fuse'] as const)('on %s', { timeout: 240_000 }, (layer) => {
  const storages: Storage[] = []
  beforeAll(async () => {
    for (const slowness of SLOWNESS) storages.push(await Storage.start(layer, slowness))
  }, 120_000)
  afterAll(async () => {
    for (const storage of storages) await storage.stop()
  })

  it.for(JOBS[layer] ?? [])('%s', async ([, count, options]) => {
    const drives = await judgeDrives(storages.slice(0, count), `${COMMON} ${options}`.split(' '))
    for (const { differences, text } of drives) expect(differences, text).toEqual([])
  })
})
