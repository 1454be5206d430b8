/** The warm-up of a stage with `opsMax` comes on top of that number. */

import { describe, expect, it } from 'vitest'
import type { ExecuteWork, StageResult } from '../../../../src/work/types.ts'
import { context, countOf, objectSet, onFiles, op, operations, prepare, runStage } from '../../helpers.ts'
import { startBucket } from '../../stores/bucket.ts'

const WARM = { warmupMs: 500, concurrency: 4, threads: 2 }

async function open(kind: 'file' | 'direct' | 's3') {
  if (kind === 's3') {
    const { base, newEngine } = await startBucket()
    return { base, engine: newEngine() }
  }
  const { folder, engine } = onFiles(kind)
  return { base: `${kind}://${folder}/`, engine }
}

// Without a fixed rate, direct reads of a local disk share a ring.
describe.each(['file', 'direct', 's3'] as const)('operations on %s', (kind) => {
  // The bucket keeps no contents.
  const name = kind === 's3' ? 'stat' : 'read'

  async function run(count: number, more: Partial<ExecuteWork>, isPrepared = true): Promise<StageResult> {
    const { base, engine } = await open(kind)
    const set = objectSet(base, { count: 4, size: { kind: 'fixed', bytes: 65_536 } })
    if (isPrepared) await runStage(engine, prepare([set]))

    const work = operations([op(name, `${base}*`)], count, { ...WARM, prepared: [set], ...more })
    return await runStage(engine, work, context({ sequence: 2 }))
  }

  it.each<[number, Partial<ExecuteWork>]>([
    [1, {}],
    [300, {}],
    [300, { durationMs: 60_000 }],
    [2, { rate: { opsPerSecond: 100, arrivals: 'fixed' } }],
    [50, { rate: { opsPerSecond: 500, arrivals: 'exponential' }, durationMs: 60_000 }],
    [50, { rate: { opsPerSecond: 10_000_000, arrivals: 'fixed' } }],
  ])('measure exactly %i with %j', async (count, more) => {
    const result = await run(count, more)

    expect(countOf(result, name)).toMatchObject({ count, errors: 0 })
    expect(result.stats.filter(({ unanswered = 0 }) => unanswered > 0)).toEqual([])
    expect(result.warmup.ops).toBeGreaterThan(0)
    expect(result.seconds).toBeGreaterThan(0)
  })

  it('count those that fail', async () => {
    const result = await run(20, {}, false)

    expect(countOf(result, name)).toMatchObject({ count: 0, errors: 20 })
    expect(result.warmup.errors).toBeGreaterThan(0)
  })

  it('end with the duration if that comes first', async () => {
    const result = await run(1000, { durationMs: 1000, rate: { opsPerSecond: 5, arrivals: 'fixed' } })

    expect([result.warmup.ops, countOf(result, name).count]).toEqual([3, 5])
  })
})
