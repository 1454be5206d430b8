import { mkdirSync } from 'node:fs'
import { expect, it } from 'vitest'
import type { OpStats } from '../../../../src/work/results/result-schema.ts'
import { mergeStats, summarize } from '../../../../src/work/results/stats.ts'
import type { StageResult } from '../../../../src/work/types.ts'
import { context, execute, objectSet, onFiles, op, operations, prepare, runStage } from '../../helpers.ts'
import { SERVICES, startBucket } from '../../stores/bucket.ts'

async function start(service: (typeof SERVICES)[number] | 'files') {
  if (service !== 'files') {
    const { base, newEngine } = await startBucket(service)
    return { base, engine: newEngine() }
  }
  const files = onFiles()
  mkdirSync(`${files.folder}/data/empty`, { recursive: true })
  return files
}

it.each(['files', ...SERVICES] as const)(
  'counts the names of measured listings on %s, and warns of empty ones',
  async (service) => {
    const { base, engine } = await start(service)
    await runStage(engine, prepare([objectSet(`${base}full/`, { count: 23 })]))

    const ops = ['full', 'empty'].map((name) => op('list', `${base}${name}/`, { name }))
    const { stats, diagnostics } = await runStage(
      engine,
      operations(ops, 60, { warmupMs: 50 }),
      context({ sequence: 2 }),
    )
    const [full, empty] = ops.map(({ name }) => stats.find(({ job }) => job === name)) as [OpStats, OpStats]

    expect(summarize(full, 2)).toMatchObject({ bytes: 0, namesPerListing: 23, namesPerSecond: (23 * full.count) / 2 })
    expect([full.bucketIndex, empty.names]).toEqual([0, 0])
    expect(diagnostics?.filter(({ code }) => code === 'EMPTY_LISTINGS')).toMatchObject([
      { values: { uri: `${base}empty/`, count: empty.count } },
    ])

    const { names: _, ...older } = full
    expect(mergeStats([[full], [full]])[0]?.names).toBe(46 * full.count)
    expect(mergeStats([[full], [older]])[0]).not.toHaveProperty('names')
  },
)

it('has the names in editions', async () => {
  const { base, engine } = onFiles()
  await runStage(engine, prepare([objectSet(base, { count: 23 })]))

  const stop = new AbortController()
  let told: OpStats | undefined
  const onEdition = ({ result }: { result: StageResult }): void => {
    told ??= result.stats.find(({ count }) => count > 0)
    if (told !== undefined) stop.abort()
  }
  const work = execute([op('list', base)], { durationMs: 30_000, concurrency: 1 })
  await runStage(engine, work, context({ sequence: 2 }), { signal: stop.signal, onEdition })

  expect(told && summarize(told, 1).namesPerListing).toBeCloseTo(23, 0)
})
