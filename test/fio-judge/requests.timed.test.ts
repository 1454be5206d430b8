/** The gate's share of the judge. It leaves out rates and times, which a busy machine changes. */

import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { judge, type Trial } from './judge.ts'
import { Storage, whyNoJudge } from './storage.ts'

const JOB = '--name=job --directory=TARGET --direct=1 --ioengine=libaio'
const STREAM = `${JOB} --rw=read --bs=64k --size=16m --iodepth=8`

describe.skipIf(whyNoJudge() !== null)('a storage that logs its requests', () => {
  let storage: Storage
  beforeAll(async () => {
    storage = await Storage.start('fuse')
  })
  afterAll(async () => await storage?.stop())

  async function expectDifferences(trial: Trial, expected: readonly string[]): Promise<void> {
    const { differences, text } = await judge(storage, trial)
    const aspects = differences.map(({ aspect }) => aspect).filter((aspect) => aspect !== 'rate')
    expect(aspects, text).toEqual(expected)
  }

  it.each<Trial>([
    { line: STREAM },
    { line: `${JOB} --rw=randwrite --size=1m --iodepth=8 --end_fsync=1`, deniesRing: true },
    { line: `${JOB} --rw=randread --size=512k --numjobs=2 --nrfiles=2 --iodepth=4` },
  ])("can't tell our line from $line", async (trial) => {
    await expectDifferences(trial, [])
  })

  it('tells sparse files from those that fio reserves', async () => {
    const ours = 'load TARGET write --block-size 64k --size 4m --jobs 1 --depth 8 --once'
    await expectDifferences({ line: `${JOB} --rw=write --bs=64k --size=4m --iodepth=8`, ours }, ['allocation'])
  })

  it('tells eight streams from one with a depth of eight', async () => {
    const ours = 'load TARGET read --block-size 64k --size 16m --count 1 --jobs 8 --once'
    await expectDifferences({ line: STREAM, ours }, ['order'])
  })
})
