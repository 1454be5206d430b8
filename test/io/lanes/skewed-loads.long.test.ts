/** What the storage sees of a skew. All agents are counted together, so the counts only fit if they have the same hot set. */

import { existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { resolveContainment } from '../../../src/io/mod.ts'
import type { SkewSpec } from '../../../src/work/objects/skew.ts'
import { scatter, skewOf } from '../../../src/work/objects/skew.ts'
import { hot, misfits, zipf } from '../../work/skew-fit.ts'
import {
  agentOf,
  allowing,
  isRoot,
  MANY_LANES,
  objectSet,
  op,
  operations,
  prepare,
  runStage,
  startDisk,
  startEngine,
  tempFolder,
  tree,
} from '../helpers.ts'
import { startScript } from '../stores/s3-servers.ts'
import { CHOOSERS, hasStrace, traceStages } from '../traced-stages.ts'

const AGENTS = ['a', 'b']
const OPS = 500
const fixed = (bytes: number) => ({ kind: 'fixed', bytes }) as const

/** The numbers of the hottest objects or blocks, by rank. */
function hottest(ranks: number, count: number): number[] {
  const skew = skewOf(zipf(1), count)
  return Array.from({ length: ranks }, (_, at) => scatter(skew, at + 1))
}

/** `ranks`: as many as can be drawn. */
function expectSkewed(numbers: readonly number[], spec: SkewSpec, count: number, ranks = count): void {
  const byRank = hottest(ranks, count)
  expect(numbers.length).toBe(AGENTS.length * OPS)
  expect(
    misfits(
      numbers.map((number) => byRank.indexOf(number) + 1),
      spec,
      count,
    ),
  ).toEqual([])
}

describe.skipIf(!hasStrace).each(CHOOSERS)('chosen by %s (needs strace)', (_name, flags) => {
  it('prepared and listed files, and their blocks, follow the skew', { timeout: 180_000 }, () => {
    const folder = tempFolder()
    const base = `file://${folder}/`
    const prepared = [
      objectSet(`${base}small/`, { count: 50 }),
      objectSet(`${base}large/`, { count: 4, size: fixed(25_000) }),
    ]
    const trees = [tree(`${base}tree/`, { size: fixed(1000) })]
    // Listed files of 10, 20 and 30 blocks, which two endpoints show.
    const firstBlocks = [0, 10, 30]
    mkdirSync(`${folder}/old`)
    symlinkSync('old', `${folder}/mirror`)
    for (const file of [1, 2, 0]) writeFileSync(`${folder}/old/f${file}.dat`, Buffer.alloc(10_000 * (file + 1), 1))

    const loads = [
      op('get', `${base}small/*`, { skew: zipf(1.1), rangeBytes: 1000 }),
      op('write', `${base}large/*`, { skew: hot(0.2, 0.8), blockBytes: 1000 }),
      op('read', `${base}large/*`, { skew: zipf(1), blockBytes: 1000 }),
      op('read', '', { uris: [`${base}old/*`, `${base}mirror/*`], skew: zipf(0.8), blockBytes: 1000 }),
      op('put', `${base}tree/`, { skew: zipf(2), size: fixed(1000) }),
    ].map((one) => operations([one], OPS, { prepared, trees, verify: one.uris.length === 1 }))
    const { log } = traceStages(
      { folder, agents: AGENTS, works: [prepare(prepared), ...loads] },
      flags,
      'pread64,pwrite64',
    )
    const seen = (call: string, dir: string): { file: number; block: number }[] =>
      [...log.matchAll(new RegExp(`^${call}64.*/${dir}/.*?(\\d+)\\.dat>.*, 1000, (\\d+)\\)`, 'gm'))].map(
        ([, file, offset]) => ({ file: Number(file), block: Number(offset) / 1000 }),
      )

    expectSkewed(
      seen('pread', 'small').map(({ file }) => file),
      zipf(1.1),
      50,
    )
    expect(new Set(seen('pread', 'small').map(({ block }) => block))).toEqual(new Set([0, 1, 2, 3]))
    expectSkewed(
      seen('pwrite', 'large').map(({ file, block }) => 25 * file + block),
      hot(0.2, 0.8),
      100,
    )
    expectSkewed(
      seen('pread', 'large').map(({ file, block }) => 25 * file + block),
      zipf(1),
      100,
    )
    expectSkewed(
      seen('pread', 'old').map(({ file, block }) => (firstBlocks[file] ?? 0) + block),
      zipf(0.8),
      60,
    )
    expectSkewed(
      seen('pwrite', 'tree').map(({ file }) => file),
      zipf(2),
      12,
    )
  })

  it('a file may have more than 2 ** 32 blocks', { timeout: 180_000 }, () => {
    const folder = tempFolder()
    const blocks = 2 ** 35
    const prepared = [objectSet(`file://${folder}/`, { count: 1, size: fixed(3 * blocks), isSparse: true })]
    const skew = hot(100 / blocks, 1)
    const reads = operations([op('read', `file://${folder}/*`, { skew, blockBytes: 3 })], OPS, { prepared })

    const { log } = traceStages({ folder, agents: AGENTS, works: [prepare(prepared), reads] }, flags, 'pread64')
    expectSkewed(
      [...log.matchAll(/\.dat>.*, 3, (\d+)\)/g)].map(([, offset]) => Number(offset) / 3),
      skew,
      blocks,
      100,
    )
  })
})

// With this many lanes, direct blocks go through io_uring, where strace doesn't see them.
it.skipIf(!isRoot || !existsSync('/dev/loop-control'))(
  'writes change only the hot blocks of a region of a device',
  async () => {
    const device = startDisk(256 * 4096, 512)
    const write = op('write', `direct://${device}`, {
      skew: hot(0.1, 1),
      device: { offset: 20 * 4096, bytes: 200 * 4096 },
    })
    await runStage(startEngine(allowing(device)), operations([write], 1000, { concurrency: MANY_LANES }))

    const data = readFileSync(device)
    const changed = [...Array(256).keys()].filter((block) => data.readBigUInt64LE(4096 * block) !== 0n)
    expect(new Set(changed)).toEqual(new Set(hottest(20, 200).map((block) => 20 + block)))
  },
)

it("a server's log shows the skew of 100 million objects, and that of the blocks of listed ones", {
  timeout: 180_000,
}, async () => {
  const keys = [0, 1, 2, 3].map((number) => `<Contents><Key>dir/old/${number}.dat</Key><Size>100</Size></Contents>`)
  const { base, requests } = await startScript(({ url, headers }, response) => {
    // Each agent gets another order.
    if (url?.includes('list-type')) response.end(`<ListBucketResult>${keys.reverse().join('')}</ListBucketResult>`)
    else if (headers.range === undefined) response.end('0123456789')
    else response.writeHead(206, { 'content-range': `${headers.range.replace('=', ' ')}/100` }).end('0123456789')
  })
  const count = 100_000_000
  const prepared = [objectSet(`${base}new/`, { count, size: fixed(10) })]
  const loads = [
    op('get', `${base}new/*`, { skew: zipf(3) }),
    op('read', `${base}old/*`, { skew: hot(0.2, 0.8), blockBytes: 10 }),
  ]

  for (const at of AGENTS.keys()) {
    const engine = startEngine(resolveContainment([base], false))
    for (const load of loads) {
      const result = await runStage(engine, operations([load], OPS, { prepared, threads: 2 }), agentOf(AGENTS, at))
      expect(result.errorSamples).toEqual([])
    }
  }

  const getsIn = (dir: string) =>
    requests.filter(({ method, url }) => method === 'GET' && url.includes(dir) && url.endsWith('.dat'))
  const numberIn = (text = ''): number => Number(/\d+/.exec(text))
  expectSkewed(
    getsIn('/new/').map(({ url }) => numberIn(url)),
    zipf(3),
    count,
    10_000,
  )
  expectSkewed(
    getsIn('/old/').map(({ url, headers }) => 10 * numberIn(url) + numberIn(headers.range) / 10),
    hot(0.2, 0.8),
    40,
  )
})
