import { mkdirSync, writeFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { Accelerators, acceleratorMemory } from '../../../src/io/kinds/accelerators/pace.ts'
import { parsePlan } from '../../../src/plan/mod.ts'
import { Permutation } from '../../../src/work/objects/permutation.ts'
import { countOf, tempFolder } from '../../io/helpers.ts'
import { startScript } from '../../io/stores/s3-servers.ts'
import { planOf, startAgents } from '../agents.ts'

const READS = 'type: execute, workload: [{ op: get, path: "data/*" }]'
const prepared = (count: number) => `prepare: { ensure_objects: [{ base_uri: data/, count: ${count}, size: 1 }] }`

describe('accelerators', () => {
  /** Batches of 8 samples and 100 ms, from a storage with 4 slots that takes 20 ms for each. */
  function train(
    count: number,
    samples: number,
    durationMs: number | null = null,
    prefetch: number | null = null,
    stallAt = -1,
  ) {
    const pace = { accelerators: count, batch: 8, computeMs: 100, prefetch, needed: 0.9 }
    const accelerators = new Accelerators(acceleratorMemory(pace, 4), pace, { warmupMs: 0, durationMs })
    const freeAt = [0, 0, 0, 0]
    for (let sample = 0; sample < samples; sample++) {
      const { step, at } = accelerators.take() ?? expect.fail('All earlier samples have arrived')
      const end = Math.max(at, freeAt.shift() ?? 0) + (sample === stallAt ? 280 : 20)
      freeAt.push(end)
      accelerators.arrive(step, end)
    }
    return accelerators.finish(Math.max(...freeAt))
  }

  it.each([
    [1, 1],
    [2, 1],
    [3, 100 / 120],
    [5, 0.5],
    [10, 0.25],
  ])('%i of them are as busy as the storage allows', (count, busy) => {
    expect(train(count, count * 80).busy).toBeCloseTo(busy, 6)
    expect(train(count, 10_000, 30_000).busy).toBeCloseTo(busy, 2)
  })

  it('hide a slow read only if they read far enough ahead', () => {
    expect(train(1, 88, null, 1, 79).busy).toBeCloseTo(1000 / 1200, 6)
    expect(train(1, 88, null, 3, 79).busy).toBe(1)
  })

  it('compute less on a smaller last batch', () => expect(train(1, 20).endedAt).toBe(40 + 250))
  it('are not measured in their first step', () => expect(train(1, 8).busy).toBeNull())

  it('read no more than they can use', async () => {
    const keys = `${READS}, duration: 1s, pace: { batch: 3, compute: 1h, accelerators: 2, prefetch: 2 }`
    const { results } = await startAgents(planOf('null://x/', [keys], prepared(100)), ['a'])()
    expect(results[0]?.status).toBe('ok')
    expect(results[0]?.stats[0]?.count).toBeLessThanOrEqual(3 * 6)
  })
})

it.each([1, 2, 3, 16, 17, 1000])('a permutation of %i has each number once', (length) => {
  const all = Array.from({ length }, (_, at) => at)
  const order = new Permutation(length, 7)
  expect(all.map((at) => order.at(at)).sort((a, b) => a - b)).toEqual(all)
})

it('each epoch reads all samples once, in a new order', async () => {
  const server = await startScript((_, response) => response.end('x'))
  const keys = `${READS}, concurrency: 1, epochs: 3, pace: { batch: 3, compute: 5ms }`
  const next = startAgents(planOf(server.base, [keys], prepared(50)), ['a', 'b'])
  const orders = []
  for (const members of [['a', 'b'], ['a'], ['a']]) {
    const before = server.requests.length
    const { accelerators, results } = await next(members)
    expect(accelerators?.count).toBe(members.length)
    expect(results[0]?.seconds).toBeGreaterThan(((50 / 3) * 0.005) / members.length)
    const names = server.requests.slice(before).map(({ url }) => url)
    expect([names.length, new Set(names).size]).toEqual([50, 50])
    orders.push(names)
  }
  expect(orders[1]).not.toEqual(orders[2])
})

it('an epoch also reads files once that no stage has prepared', async () => {
  const folder = tempFolder()
  mkdirSync(`${folder}/data`)
  for (let bit = 0; bit < 16; bit++) writeFileSync(`${folder}/data/${bit}`, Buffer.alloc(2 ** bit))
  const { results } = await startAgents(planOf(`file://${folder}/`, [`${READS}, epochs: 1`]), ['a', 'b', 'c'])()
  const gets = results.map((result) => countOf(result, 'get'))
  expect(gets.map(({ count }) => count)).toEqual([6, 5, 5])
  expect(gets.reduce((sum, { bytes }) => sum + bytes, 0)).toBe(2 ** 16 - 1)
})

it('an epoch with several entries reads the files of each once, whatever their weights', async () => {
  const folder = tempFolder()
  for (const name of ['a', 'b']) mkdirSync(`${folder}/${name}`)
  for (let bit = 0; bit < 16; bit++) writeFileSync(`${folder}/${bit < 5 ? 'a' : 'b'}/${bit}`, Buffer.alloc(2 ** bit))
  const keys = 'type: execute, epochs: 1, workload: [{ op: get, path: "a/*", weight: 9 }, { op: get, path: "b/*" }]'
  const { results } = await startAgents(planOf(`file://${folder}/`, [keys]), ['a', 'b'])()
  const gets = results.map((result) => countOf(result, 'get'))
  expect(gets.reduce((sum, { count }) => sum + count, 0)).toBe(16)
  expect(gets.reduce((sum, { bytes }) => sum + bytes, 0)).toBe(2 ** 16 - 1)
})

it('steps set the accelerators and their lanes, for all epochs', () => {
  const keys = `name: t, ${READS}, epochs: 2, pace: { batch: 7, compute: 162ms }, steps: { accelerators: [1, 8] }`
  const { stages } = parsePlan(planOf('null://x/', [keys]))
  expect(stages.map(({ name }) => name)).toEqual(['t-1-epoch-1', 't-1-epoch-2', 't-8-epoch-1', 't-8-epoch-2'])
  expect(stages[3]?.workFor('a')).toMatchObject({
    concurrency: 32,
    durationMs: null,
    pace: { accelerators: 8, needed: 0.9 },
  })
})

it.each([
  [`${READS}, steps: { accelerators: auto }`, 'needs an execute stage with a pace'],
  [`${READS}, epochs: 100, steps: { concurrency: [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11] }`, 'has 1100 stages'],
  [`${READS}, epochs: 2, repeat: 2`, "can't be combined with epochs"],
  [`${READS}, pace: { batch: 1, compute: 1s, needed: 101% }`, 'at most 100%'],
  [`${READS}, pace: { batch: 1, compute: 1s }, steps: { io_rate: [5] }`, "can't be combined with io_rate"],
  ['type: execute, epochs: 1, workload: [{ op: put, size: 1 }]', "it can't have put"],
  ['type: execute, pace: { batch: 1, compute: 1s }, workload: [{ op: put, size: 1 }]', 'can only have gets'],
  ['type: execute, epochs: 1, workload: [{ op: get, path: a, range_size: 1 }]', 'a get reads whole objects'],
])('refuses %s', (keys, message) => {
  expect(() => parsePlan(planOf('null://x/', [keys]))).toThrow(message)
})
