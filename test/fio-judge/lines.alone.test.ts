/** Generated lines agree with fio, also in their rates, and the judge finds each kind of wrong line. */

import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { read } from '../docs/pages.ts'
import { judge, type Trial } from './judge.ts'
import { type Layer, Storage, whyNoJudge } from './storage.ts'

const JOB = '--name=job --directory=TARGET --direct=1 --ioengine=libaio'

/** Returns a function that gives the storage of the surrounding suite. */
function storageOn(layer: Layer): () => Storage {
  let storage: Storage
  beforeAll(async () => {
    storage = await Storage.start(layer)
  })
  afterAll(async () => await storage?.stop())
  return () => storage
}

async function expectAgreement(storage: Storage, trial: Trial): Promise<void> {
  const { differences, text } = await judge(storage, trial)
  expect(differences, text).toEqual([])
}

describe.skipIf(whyNoJudge() !== null)('the judge', () => {
  describe.each([
    { layer: 'fuse', first: 1, count: 26 },
    { layer: 'ext4', first: 27, count: 12 },
    { layer: 'device', first: 39, count: 12 },
  ] as const)('on $layer', ({ layer, first, count }) => {
    const storage = storageOn(layer)
    const trials = Array.from({ length: count }, (_, at) => ({ line: first + at, deniesRing: at % 2 === 1 }))

    it.each(trials)('seed $line agrees (io_uring denied: $deniesRing)', (trial) => expectAgreement(storage(), trial))
  })

  describe.each([
    {
      layer: 'fuse',
      // The profile writes four files of 1 MiB.
      size: '4MiB',
      files: '--directory=TARGET --filesize=1m --runtime=3',
      stages: [
        ['sequential-read --block-size 16KiB', '--rw=read --bs=16k --numjobs=4'],
        ['random-read', '--rw=randread --numjobs=4 --iodepth=8'],
        ['random-write', '--rw=randwrite --numjobs=4 --iodepth=8'],
        ['latency', '--rw=randread --nrfiles=4'],
        ['sync', '--rw=randwrite --nrfiles=4 --file_service_type=random --fdatasync=1'],
      ],
    },
    {
      layer: 'device',
      size: '64MiB',
      files: '--filename=TARGET --size=64m',
      stages: [
        ['sequential-write --block-size 64KiB', '--rw=write --bs=64k --iodepth=4 --runtime=4'],
        ['sequential-read --block-size 64KiB', '--rw=read --bs=64k --iodepth=4 --runtime=4'],
        ['random-write', '--rw=randwrite --iodepth=32 --runtime=4'],
      ],
    },
  ] as const)('with a profile on $layer', ({ layer, size, files, stages }) => {
    const storage = storageOn(layer)

    it.each<readonly [string, string]>(stages)("%s is fio's %s", async (only, flags) => {
      await expectAgreement(storage(), {
        // A profile fills its files first, and draws each block independently.
        line: `--name=job --direct=1 --ioengine=libaio --time_based --overwrite=1 --norandommap ${files} ${flags}`,
        ours: `profile TARGET --size ${size} --time 4s --only ${only}`,
      })
    })
  })

  describe('with a line of the page "From other tools"', () => {
    const storage = storageOn('fuse')
    const lines = read('docs/guide/other-tools.md').match(/(?<=^paceline )load .*--size 1g.*/gm) ?? []
    const [large, random, ranks] = lines.map((line) =>
      line.replace('/mnt/bench', 'TARGET').replace('1g', '64m').replace('size 4m', 'size 1m').replace('20s', '2s'),
    )

    it.each([
      ['write', '--bs=1m --direct=1', large],
      ['read', '--bs=1m --direct=1', large],
      ['randread', '--direct=1 --ioengine=libaio --iodepth=16 --time_based --runtime=2', random],
      ['write', '--bs=1m --end_fsync=1', ranks],
      ['read', '--bs=1m', ranks],
    ])("the %s is that of fio's four jobs with %s", async (stage, flags, ours) => {
      expect(ours).toBeDefined()
      // fio stands in for elbencho and IOR, which reserve no blocks.
      const line = `--name=job --directory=TARGET --numjobs=4 --size=64m --fallocate=truncate --iomem_align=4k --rw=${stage} ${flags}`
      await expectAgreement(storage(), { line, ours, stage })
    })
  })

  describe('with buffered jobs that make many passes', () => {
    const storage = storageOn('ext4')
    const job = '--name=job --directory=TARGET --bs=16k --size=128k --time_based --runtime=3 --rate_iops=40'

    it.each(['read', 'randread', 'write', 'randwrite'])('the storage gets each pass of a %s', async (rw) => {
      await expectAgreement(storage(), { line: `${job} --rw=${rw}` })
    })

    it('finds a load that only drops the cache once', async () => {
      const ours = 'load file://TARGET read --block-size 16k --size 128k --jobs 1 --duration 3s --io-rate 40'
      const { differences, text } = await judge(storage(), { line: `${job} --rw=read`, ours })
      expect(differences, text).toMatchObject([{ aspect: 'cache' }])
    })
  })

  describe('with several block sizes', () => {
    const storage = storageOn('fuse')
    // Over 10,000 requests keep chance well below two points.
    const job = `${JOB} --size=16m --numjobs=2 --iodepth=64 --time_based --runtime=6 --norandommap`
    const ours = 'load TARGET randread:70,randwrite:30 --size 16m --jobs 2 --depth 64 --duration 6s'

    it.each<Trial>([
      { line: `${job} --rw=randread --bssplit=4k/70:64k/30` },
      { line: `${job} --rw=randwrite --overwrite=1 --bssplit=4k/20:8k/:32k/30:16k`, deniesRing: true },
      { line: `${job} --rw=randrw --rwmixread=70 --bs=4k,64k` },
      { line: `${job} --rw=rw --bs=16k,4k` },
      { line: `${job} --rw=randrw --bssplit=4k/50:8k/10,32k/100` },
      {
        line: `${job} --rw=randrw --rwmixread=70 --bssplit=4k/70:64k/30`,
        ours: `${ours} --block-size 4k:70,64k:30 --verify`,
      },
    ])("the shares of $line are within two points of fio's", async (trial) => {
      const { sides, text } = await judge(storage(), trial)
      const [fio, own] = sides

      expect(Object.keys(own.shares).sort(), text).toEqual(Object.keys(fio.shares).sort())
      for (const [kind, share] of Object.entries(fio.shares)) {
        expect(Math.abs((own.shares[kind] ?? 0) - share), `${kind}\n${text}`).toBeLessThan(0.02)
      }
      expect(own.directShare).toBe(1)
    })
  })

  describe('with a wrong line', () => {
    const storage = storageOn('fuse')
    const line = `${JOB} --rw=randwrite --size=512k --iodepth=4`

    it.each([
      ['randwrite --size 512k --depth 3', ['depth', 'rate']],
      ['randwrite --size 512k --count 2 --depth 4 --sync end', ['files', 'amount', 'syncs']],
      ['read --size 512k --depth 4 --block-size 8k', ['shares', 'order', 'sizes']],
    ])('finds that %s differs in %j', async (flags, aspects) => {
      const { differences, text } = await judge(storage(), { line, ours: `load TARGET ${flags} --once` })
      expect(
        differences.map(({ aspect }) => aspect),
        text,
      ).toEqual(expect.arrayContaining(aspects))
    })

    it('finds a load that opens its file for each read', async () => {
      const { differences, text } = await judge(storage(), {
        line: `${JOB} --rw=randread --size=1m --time_based --runtime=1`,
        ours: 'load TARGET get --size 4k --count 1 --concurrency 1 --duration 1s',
      })
      expect(
        differences.map(({ aspect }) => aspect),
        text,
      ).toContain('opens')
    })
  })
})
