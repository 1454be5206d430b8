/** Prepares and cleanups on a storage that says "busy". */

import { afterEach, describe, expect, it, vi } from 'vitest'
import { Busy, Persistence } from '../../../src/io/stores/http/persistence.ts'
import { sleep } from '../../../src/io/system/clock.ts'
import { cleanup, context, objectSet, prepare, runStage, validation } from '../helpers.ts'
import { SERVICES, startBucket } from './bucket.ts'

/** More than the attempts of a request at any service. */
const REFUSALS = 5

it.each(SERVICES)('goes on until all is done (%s)', async (service) => {
  const { bucket, base, newEngine } = await startBucket(service)
  const refusals: Record<string, number> = { list: REFUSALS, put: REFUSALS, batch: REFUSALS, key: 15 }
  bucket.isBusy = (asked) => {
    refusals[asked] = (refusals[asked] ?? 0) - 1
    return refusals[asked] >= 0
  }

  const engine = newEngine()
  const set = objectSet(base, { count: 10 })
  expect(await runStage(engine, prepare([set], { concurrency: 1 }))).toMatchObject({
    status: 'ok',
    repeated: 2 * REFUSALS,
  })
  expect(bucket.asked).toMatchObject({ put: 10, look: 0 })

  expect(await runStage(engine, cleanup([set]))).toMatchObject({ status: 'ok', objects: { deleted: 10 } })
  expect(bucket.asked).toMatchObject({ batch: 3, key: 10 })
  await engine.close()
  expect(bucket.objects.size).toBe(0)
})

it('lets the validation before them wait too', async () => {
  const { bucket, base, newEngine } = await startBucket()
  let refusals = REFUSALS
  bucket.isBusy = () => refusals-- > 0

  expect((await runStage(newEngine(), validation(base, false))).status).toBe('ok')
})

it('repeats only the part of an upload that was refused', async () => {
  const { bucket, base, newEngine } = await startBucket()
  let refusals = REFUSALS
  bucket.isBusy = (asked) => asked === 'part' && bucket.asked.part === 1 && refusals-- > 0

  const partBytes = 5 * 2 ** 20
  const set = objectSet(base, { count: 1, size: { kind: 'fixed', bytes: partBytes + 1 } })
  const engine = newEngine()
  expect((await runStage(engine, prepare([set], { store: { partBytes } }))).status).toBe('ok')
  await engine.close()
  expect([...bucket.objects.values()].map(({ length }) => length)).toEqual([partBytes + 1])
})

it.each([
  ['list', prepare, 'PREPARE_INCOMPLETE'],
  ['put', prepare, 'PREPARE_INCOMPLETE'],
  ['key', cleanup, 'CLEANUP_INCOMPLETE'],
] as const)('fails once for all objects if each %s is refused', async (refused, workOf, code) => {
  const { bucket, base, newEngine } = await startBucket()
  bucket.isBusy = (asked) => asked === refused

  const work = workOf([objectSet(base, { count: 1_000_000 })], { silenceMs: 2000, threads: 2 })
  const reason = expect.stringMatching(/too busy.*no request has succeeded for 2 s.*op_timeout/)
  expect(await runStage(newEngine(), work)).toMatchObject({ status: 'failed', code, reason })
})

it('ends its pauses when the stage is cancelled', async () => {
  const { bucket, base, newEngine } = await startBucket()
  const stop = new AbortController()
  let refusals = 0
  bucket.isBusy = () => {
    if (++refusals === 2) stop.abort()
    return true
  }

  const result = await runStage(newEngine(), prepare([objectSet(base)]), context(), { signal: stop.signal })
  expect(result.code).toBe('CANCELLED')
  expect(result.diagnostics?.map(({ code }) => code)).not.toContain('LANES_ABANDONED')
})

describe('on a virtual clock', () => {
  afterEach(() => vi.useRealTimers())

  /** One request is refused for ten minutes, while others take these times, one after another. Returns the seconds of its attempts. */
  async function refuse(othersMs: readonly number[], pauseMs = 0): Promise<{ outcome: string; seconds: number[] }> {
    vi.useFakeTimers()
    const persistence = new Persistence({ limitMs: 60_000 })
    const repeater = { isCancelled: false, onRepeat: () => {} }
    const from = performance.now()
    const seconds: number[] = []

    const send = async (): Promise<string> => {
      seconds.push((performance.now() - from) / 1000)
      if (performance.now() - from < 600_000) throw Object.assign(new Busy('THROTTLED', 'busy'), { pauseMs })
      return 'done'
    }
    const sendOthers = async (): Promise<void> => {
      for (const ms of othersMs) await persistence.persist(() => sleep(ms), repeater, true)
    }

    const refused = persistence.persist(send, repeater, true).catch(() => 'given up')
    const [outcome] = await Promise.all([refused, sendOthers(), vi.advanceTimersByTimeAsync(700_000)])
    return { outcome, seconds }
  }

  it('waits as long as others succeed', async () => {
    expect((await refuse(Array(12).fill(50_000))).outcome).toBe('done')
  })

  it('waits for an upload that takes longer than the limit', async () => {
    expect((await refuse([600_000])).outcome).toBe('done')
  })

  it('gives up a minute after the last success', async () => {
    const { outcome, seconds } = await refuse([30_000])
    expect(outcome).toBe('given up')
    // The pauses are up to 3 s at the success, and up to 6 s at the end.
    expect(seconds.at(-1)).toBeGreaterThan(84)
    expect(seconds.at(-1)).toBeLessThan(93)
    expect(seconds.filter((second) => second > 60).length).toBeLessThan(25)
  })

  it('pauses as long as the server asks', async () => {
    expect((await refuse([], 25_000)).seconds).toEqual([0, 25, 50])
  })
})
