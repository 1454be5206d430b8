import { existsSync, writeFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { runLockOf } from '../../../src/io/engine/targets/signed-files.ts'
import { scriptOfTrace } from '../../../src/io/kinds/kv-cache/operations.ts'
import { readKvTrace } from '../../../src/io/kinds/kv-cache/trace.ts'
import { plainResult } from '../../../src/work/results/result.ts'
import { context, countOf, dataIn, execute, tempFolder } from '../../io/helpers.ts'
import { startScript } from '../../io/stores/s3-servers.ts'
import { outsideFiles } from '../../outside-files.ts'
import { planOf, startAgents } from '../agents.ts'

const jsonl = (requests: number[][]) =>
  requests.map((ids, at) => `{"timestamp": ${at}, "hash_ids": [${ids}]}\n`).join('')
const TRACE = jsonl([
  [1, 2],
  [3, 4],
  [1, 2, 5],
  [1, 2, 5],
  [3, 4],
])
const CSV = `Timestamp,Operation,Object_Size_Bytes,Tier,Key,Phase
1700000000.000,Write,5000,Tier-1,../a,Prefill
1700000000.001,Read,5000,Tier-1,../a,Decode
1700000000.002,Read,5000,Tier-1,../a,Evict
1700000000.003,Write,5000,Tier-2,../a,Evict
1700000000.004,Write,300,Tier-2,"b,c",Prefill
1700000000.005,Read,5000,Tier-2,../a,Decode
1700000000.006,Read,100,Tier-2,"b,c",Decode
`

function saved(text: string): string {
  const file = `${tempFolder()}/trace.jsonl`
  writeFileSync(file, text)
  return file
}

async function replay(text: string, keys: string, names = ['a'], target = `file://${tempFolder()}/`) {
  // A plan with a cleanup first probes whether a bucket allows deletes, which the scripts of these tests don't answer.
  const cleanup = target.startsWith('file:') ? ['type: cleanup'] : []
  const next = startAgents(planOf(target, [`type: replay, log: ${saved(text)}, ${keys}`, ...cleanup]), names)
  const stage = await next()
  const sum = (op: 'get' | 'put', key: 'count' | 'bytes') =>
    stage.results.reduce((all, one) => all + countOf(one, op)[key], 0)
  return { ...stage, next, sum, folder: `${target.slice('file://'.length)}kv-cache` }
}

describe('the tiers of a CSV trace', () => {
  const csvOf = (...rows: string[]): string =>
    [CSV.split('\n')[0], ...rows.map((row, at) => `0.00${at},${row}`), ''].join('\n')

  it('send every line of Tier-2 to the storage, also the read of an eviction', async () => {
    const { sum, results } = await replay(csvOf('Write,500,Tier-2,k,Prefill', 'Read,500,Tier-2,k,Evict'), 'speed: max')
    expect([sum('put', 'count'), sum('get', 'count')]).toEqual([1, 1])
    expect(results[0]?.warnings.join()).not.toContain('no operation')
  })

  it('get a warning if they leave nothing for the storage', async () => {
    const { results } = await replay(csvOf('Write,500,Tier-1,k,Prefill', 'Read,500,Tier-1,k,Decode'), 'speed: max')
    expect(results[0]?.diagnostics).toContainEqual({ code: 'TRACE_ALL_IN_MEMORY', values: {} })
  })
})

it.each([[['a']], [['a', 'b', 'c']]])(
  'puts new blocks, reads those that left the memory, and cleans up, on %j',
  async (names) => {
    const { kvCache, sum, next, folder } = await replay(TRACE, 'cache_blocks: 3, block_size: 1000', names)
    expect(kvCache).toMatchObject({
      requests: 5,
      blocks: 12,
      memoryHitShare: 3 / 12,
      storageHitShare: 4 / 12,
      hitShare: 7 / 12,
      prefixes: { count: 2 },
    })
    expect([sum('put', 'bytes'), sum('get', 'bytes'), dataIn(folder).length]).toEqual([5000, 4000, 5])
    expect(existsSync(`${folder}/${runLockOf(context().run)}`)).toBe(true)
    await next()
    expect(dataIn(folder)).toEqual([])
  },
)

it('shares conversations among the agents, although all begin with the same block', async () => {
  const text = jsonl(Array.from({ length: 120 }, (_, at) => [0, 1 + (at % 60)]))
  const { results, kvCache, sum } = await replay(text, 'speed: max, block_size: 1', ['a', 'b'])
  expect(results.map((one) => one.kvCache?.requests)).toEqual([60, 60])
  expect([kvCache?.hitShare, sum('put', 'count')]).toEqual([179 / 240, 62])
})

it('reads the blocks of a prefix together, and waits for the last one', async () => {
  const waiting: (() => void)[] = []
  const server = await startScript((request, response) => {
    if (request.method === 'PUT') response.end()
    else if (waiting.push(() => response.end('x')) === 3)
      for (const [at, answer] of waiting.entries()) setTimeout(answer, 100 * at)
  })
  const { kvCache } = await replay(
    jsonl([
      [1, 2, 3],
      [1, 2, 3],
    ]),
    'speed: max, block_size: 1',
    ['a'],
    server.base,
  )
  expect(kvCache?.prefixes.count).toBe(1)
  expect(kvCache?.prefixes.p50Us).toBeGreaterThan(150_000)
})

it('counts a prefix whose get timed out with the time that it had waited', async () => {
  let gets = 0
  const server = await startScript((request, response) => {
    if (request.method === 'PUT' || ++gets !== 5) response.end(request.method === 'PUT' ? '' : 'x')
  })
  const trace = saved(jsonl(Array.from({ length: 21 }, () => [1])))
  const stage = await startAgents(
    planOf(server.base, [`type: replay, log: ${trace}, block_size: 1`], 'op_timeout: 2s'),
    ['a'],
  )()

  expect(stage.kvCache?.prefixes.count).toBe(20)
  expect(stage.kvCache?.prefixes.p99Us).toBeGreaterThan(1_900_000)
})

it('names concurrency if the lanes that wait for a block keep other operations waiting', async () => {
  let puts = 0
  const server = await startScript((request, response) => {
    if (request.method === 'PUT') setTimeout(() => response.end(), ++puts === 1 ? 2000 : 0)
    else response.end('x')
  })
  // One lane puts block 0, and the other 15 wait to read it. Then 16 new blocks are due, long before that put ends.
  const lines = Array.from({ length: 32 }, (_, at) =>
    JSON.stringify({ timestamp: 30 * at, hash_ids: [at < 16 ? 0 : at] }),
  )
  const { results } = await replay(lines.join('\n'), 'block_size: 1', ['a'], server.base)

  const warning = results[0]?.diagnostics?.find(({ code }) => code === 'WAITED_FOR_LANES')
  expect(Number(warning?.values.percent)).toBe(50)
})

it('repeats what a CSV trace did on the storage, with its sizes', async () => {
  const { kvCache, sum } = await replay(CSV, 'speed: 1')
  expect(kvCache).toMatchObject({ requests: 5, memoryHitShare: 1 / 5, storageHitShare: 2 / 5 })
  expect([sum('put', 'bytes'), sum('get', 'bytes')]).toEqual([5300, 5100])
  expect((await replay(CSV, 'cache_blocks: 2')).kvCache).toMatchObject({ memoryHitShare: 3 / 5, storageHitShare: 0 })
})

it('refuses blocks that would fill the disk', async () => {
  expect((await replay(TRACE, 'block_size: 1000TiB')).results[0]?.code).toBe('NO_SPACE')
})

describe('a trace', () => {
  it('may be saved by a spreadsheet', async () => {
    const other = `\ufeff${CSV.replaceAll(',', ';').replaceAll('0.0', '0,0').replaceAll('\n', '\r\n')}`
    expect(await readKvTrace(saved(other))).toEqual(await readKvTrace(saved(CSV)))
  })

  it('may be in any letter case', async () => {
    expect(await readKvTrace(saved(CSV.toUpperCase()))).toEqual(await readKvTrace(saved(CSV)))
  })

  const requestsAt = (times: readonly number[], more = {}) =>
    saved(times.map((timestamp) => JSON.stringify({ timestamp, hash_ids: [timestamp], ...more })).join('\n'))

  it.each([
    ['milliseconds', [1000, 1250, 3000], {}],
    ['lines out of order', [3000, 1000, 1250], {}],
    ["Qwen's seconds", [1, 1.25, 3], { parent_chat_id: -1 }],
    ['Unix time in seconds', [1_800_000_001, 1_800_000_001.25, 1_800_000_003], {}],
    ['Unix time in microseconds', [0, 250_000, 2_000_000].map((us) => 1.8e15 + us), {}],
  ])('has its true times with %s', async (_, times, more) => {
    const requests = [0, 250, 2000].map((at, block) => ({ at, blocks: [block] }))
    expect(await readKvTrace(requestsAt(times, more))).toEqual({ requests, blocks: 3, warnings: [] })
  })

  it.each([[[0, 0.25, 2]], [Array.from({ length: 200 }, (_, at) => at >> 2)]])(
    'has a warning if it may count seconds (%#)',
    async (times) => {
      expect((await readKvTrace(requestsAt(times))).warnings).toEqual([{ code: 'TRACE_UNIT_UNSURE', values: {} }])
    },
  )

  it('may have hashes of 64 bits', async () => {
    const text = '{"timestamp": 0, "hash_ids": [18446744073709551614, 18446744073709551615]}'
    expect((await readKvTrace(saved(text))).blocks).toBe(2)
  })

  it('that is cut off has a warning', async () => {
    expect((await readKvTrace(saved(TRACE.slice(0, -5)))).warnings).toEqual([
      { code: 'TRACE_ENDS_EARLY', values: { count: 4 } },
    ])
  })

  it.each([
    [`${TRACE}{"timestamp": 9}\n`, ':6: hash_ids'],
    [`${TRACE}{\n${TRACE}`, ":6: this line isn't JSON"],
    [CSV.replace('300', '3E+02'), ":6: Object_Size_Bytes: isn't a whole number"],
  ])('with a wrong line is refused (%#)', async (text, message) => {
    await expect(readKvTrace(saved(text))).rejects.toThrow(message)
  })
})

it.skipIf(outsideFiles === null).each([
  ['conversation', 12_031, 288_500, ['36.6', '32.6', '21.1']],
  ['synthetic', 3993, 121_877, ['64.0', '62.4', '42.3']],
])("Mooncake's %s trace has the known hits", { timeout: 180_000 }, async (name, requests, blocks, known) => {
  const trace = await readKvTrace(`${outsideFiles}/traces/${name}_trace.jsonl.gz`)
  const shares = []
  for (const memoryBlocks of [1e9, 30_000, 10_000]) {
    const work = execute([], { kvCache: { folders: ['null://x/'], blockBytes: 1, memoryBlocks } })
    const { measure } = await scriptOfTrace(work, trace, context())
    const { kvCache } = measure(plainResult({ startedAt: 0, endedAt: 0 }), () => null)
    expect(kvCache).toMatchObject({ requests, blocks })
    shares.push(((100 * (kvCache?.memoryHits ?? 0)) / blocks).toFixed(1))
  }
  expect(shares).toEqual(known)
})
