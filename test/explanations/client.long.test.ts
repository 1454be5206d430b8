/** Advice about a client that is the bottleneck is taken in real runs. Each request occupies a thread for 40 ms. */

import { describe, expect, it } from 'vitest'
import { recordOf } from '../../src/report/mod.ts'
import { expectFaster, type KnownHost, type Ran, runGets } from './known.ts'

const BLAMES_CLIENT = /storage may be faster|was the limit|Limit: .*client/

function run(host: KnownHost, keys = '', agents = 1): Promise<Ran> {
  return runGets(`duration: 3s, concurrency: 32, ${keys}`, { ms: 1 }, { requestMs: 40, ...host }, agents)
}

describe('a busy thread', () => {
  it('is relieved by more threads', async () => {
    const before = await run({}, 'threads: 1')
    expect(before.printed).toContain('Limit: a busy thread of the client. Raise threads in the plan.')

    expectFaster(await run({}, 'threads: 8'), before)
  })

  it('is relieved by more agents, if it can have no more threads, and is no limit at a low rate', async () => {
    const before = await run({ cpus: 1 })
    expect(before.printed).toContain('Limit: a busy thread of the client. Use more agents.')

    expectFaster(await run({ cpus: 1 }, '', 4), before)
    expect((await run({ cpus: 1 }, 'io_rate: 4')).printed).not.toMatch(BLAMES_CLIENT)
  })
})

it('saturated CPUs are relieved by more hosts', async () => {
  // Each agent believes in a host of its own.
  const before = await run({ cpus: 1, busy: 1 })
  expect(before.printed).toMatch(/Limit: the CPUs of the client\. Use more hosts.*CPUs were saturated/)

  expectFaster(await run({ cpus: 1, busy: 1 }, '', 4), before)
})

it('an agent on one of eight CPUs is faster on all', async () => {
  const before = await run({ usable: 1, busy: 1 })
  expect(before.printed).toMatch(/Limit: the CPUs of the client\. Allow more.*may use only 1 of 8 CPUs/)

  expectFaster(await run({ usable: 8, busy: 1 }), before)
})

it('an agent with a quota is faster with a higher one', async () => {
  const before = await run({ quota: 1 })
  expect(before.printed).toMatch(/Limit: the CPU quota of the client\. Raise the CPU limit.*A quota of 1 CPU held/)

  expectFaster(await run({ quota: 8 }), before)
})

it('the latency of a busy client counts in a record with one lane or a fixed rate', async () => {
  const isDoubted = async (keys: string): Promise<boolean> => {
    const { summary } = await runGets(`duration: 2s, expect: { p99_below: 10s }, ${keys}`, { ms: 50 }, { busy: 1 })
    const record = recordOf([{ name: 'plan', outline: summary.outline, summary, folder: null, reason: '' }])
    return JSON.stringify(record).includes('may also be too good')
  }

  expect(await isDoubted('concurrency: 8')).toBe(true)
  expect(await isDoubted('concurrency: 1')).toBe(false)
  expect(await isDoubted('concurrency: 8, io_rate: 4')).toBe(false)
})

it("a storage with the same rate and latency isn't taken for a busy client", async () => {
  const { printed } = await runGets('duration: 3s, concurrency: 32', { ms: 40, slots: 1 })
  expect(printed).not.toMatch(BLAMES_CLIENT)
})

it('lanes that ran out of work early are faster in a longer stage', async () => {
  // The set-up makes fewer than ten requests, so the slow one is an early get.
  const bucket = { ms: (count: number) => (count === 10 ? 2000 : 100) }
  const before = await runGets('expected_tasks: 24, concurrency: 8', bucket)
  expect(before.printed).toContain('a longer stage may be faster')

  const after = await runGets('expected_tasks: 240, concurrency: 8', bucket)
  expectFaster(after, before)
  expect(after.codes).not.toContain('LANES_ENDED_EARLY')
})

it("accelerators that lack lanes don't blame the storage", async () => {
  const keys = 'duration: 3s, pace: { accelerators: 4, batch: 1, compute: 200ms, needed: 50% }'
  const before = await runGets(`${keys}, concurrency: 1`, { ms: 200 })
  expect(before.printed).toContain('the reads were too slow for 4 accelerators')
  expect(before.printed).toContain('4 accelerators waited too long for data')
  expect(before.printed).not.toMatch(/storage/)

  const after = await runGets(`${keys}, concurrency: 16`, { ms: 200 })
  expectFaster(after, before)
  expect(after.printed).not.toMatch(/too slow for|waited too long/)
})
