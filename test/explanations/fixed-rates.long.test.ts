/** Advice about loads at a fixed rate, and about throttling, is taken in real runs. */

import { describe, expect, it } from 'vitest'
import { messagesOf } from '../results/messages.ts'
import { expectFaster, type KnownBucket, loadGets, type Ran, runGets, runKnown, TARGET } from './known.ts'

const MORE_LANES = /Raise (--)?concurrency/
const p90Of = ({ load }: Ran): number => load.ops[0]?.p90Us ?? Number.NaN

describe('a missed rate', () => {
  it.each([
    ['40', 'RATE_LAGGED'],
    ['40KiB/s', 'BYTE_RATE_LAGGED'],
  ])('of %s is reached with more lanes, if they were too few', async (rate, code) => {
    const before = await loadGets(`--io-rate ${rate} --concurrency 2`, { ms: 250 })
    expect(before.codes).toContain(code)
    expect(before.printed).toContain('Raise --concurrency')

    expectFaster(await loadGets(`--io-rate ${rate} --concurrency 64`, { ms: 250 }), before)
  })

  it.each([8, 32])('gets no advice about its %i lanes if a busy thread missed it', async (lanes) => {
    const flags = `--io-rate 100 --concurrency ${lanes}`
    const { codes, printed, load } = await loadGets(flags, { ms: 5 }, { requestMs: 40 })

    expect(codes).toContain('RATE_LAGGED')
    expect(printed).toContain('A thread of the client was busy')
    expect(`${printed} ${messagesOf(load)}`).not.toMatch(/raise (the |--)?concurrency|or the storage/i)
  })

  it('stays missed with more lanes, if the storage is at its limit', async () => {
    const before = await loadGets('--io-rate 20 --concurrency 4', { ms: 250, slots: 2 })
    expect(before.printed).toContain(
      "too little depth or the storage. Raise --concurrency. If that doesn't help, lower",
    )

    expect(p90Of(await loadGets('--io-rate 20 --concurrency 16', { ms: 250, slots: 2 }))).toBeGreaterThan(
      p90Of(before) / 2,
    )
  })
})

it('gets that queue behind a slow one no longer do with more lanes', async () => {
  const bucket: KnownBucket = { ms: (count) => (count === 10 ? 900 : 1) }
  const before = await loadGets('--io-rate 20 --concurrency 1', bucket)
  expect(before.printed).toMatch(/Limit: the fixed rate\. Raise --concurrency.*% of the gets queued in the client/)

  expect(p90Of(await loadGets('--io-rate 20 --concurrency 32', bucket))).toBeLessThan(p90Of(before) / 2)
})

it('slow answers are no queue in the client if the lanes suffice', async () => {
  const { printed } = await loadGets('--io-rate 10 --concurrency 64', { ms: 500 })
  expect(printed).not.toContain('queued in the client')
  expect(printed).not.toMatch(MORE_LANES)
})

describe('a storage that throttles', () => {
  it('stops at a lower concurrency or rate, and more lanes are not advised', async () => {
    const bucket = { ms: 100, slots: 4, refuses: true }
    const before = await loadGets('--io-rate 200 --concurrency 16', bucket)
    expect(before.printed).toContain('lower the depth or the rate')
    expect(`${before.printed} ${messagesOf(before.load)}`).not.toMatch(MORE_LANES)

    for (const flags of ['--io-rate 200 --concurrency 2', '--io-rate 1 --concurrency 16']) {
      expect((await loadGets(flags, bucket)).codes).not.toContain('STORAGE_THROTTLED')
    }
  })

  it("isn't one that queues or denies requests", async () => {
    const { printed } = await runGets('duration: 2s, concurrency: 16', {
      ms: 100,
      slots: 4,
      deniesEveryMs: 500,
    })
    expect(printed).toContain('AccessDenied')
    expect(printed).not.toContain('throttled requests')
  })
})

describe('a failover test that misses its rate', () => {
  const run = (keys: string, bucket: KnownBucket): Promise<Ran> => {
    const stage = `type: integrity, duration: 4s, objects: 32, size: 4KiB, expect: { pause_below: 30s }, ${keys}`
    return runKnown('run plan.yaml --agents 1', bucket, {}, `target: ${TARGET}\nstages: [{ ${stage} }]`)
  }
  const ADVICE = "Raise concurrency. If that doesn't help, lower io_rate"

  it('reaches it with more lanes, if they were too few', async () => {
    const before = await run('io_rate: 40, concurrency: 2', { ms: 200 })
    expect(before.printed).toContain(ADVICE)
    expect(before.printed).toContain('missed its io_rate')

    expectFaster(await run('io_rate: 40, concurrency: 32', { ms: 200 }), before)
  })

  it('reaches a lower one, if the storage is at its limit', async () => {
    expect((await run('io_rate: 100, concurrency: 8', { ms: 100, slots: 2 })).printed).toContain(ADVICE)
    expect((await run('io_rate: 2, concurrency: 8', { ms: 100, slots: 2 })).printed).not.toContain(ADVICE)
  })
})

it('deletes that would run out of objects last at a lower rate', async () => {
  const run = (rate: number): Promise<Ran> => {
    const plan = `target: ${TARGET}
prepare: { ensure_objects: [{ base_uri: d/, count: 20, size: 1KiB }] }
workload: [{ op: delete, path: "d/*" }]
stages: [{ type: prepare }, { type: execute, duration: 2s, io_rate: ${rate} }]`
    return runKnown('run plan.yaml --agents 1', { ms: 1 }, {}, plan)
  }

  const before = await run(100)
  expect(before.printed).toContain('Prepare more, or lower the rate')
  expect(before.codes).toContain('OBJECTS_RAN_OUT')

  expect((await run(2)).printed).not.toContain('out of objects')
})
