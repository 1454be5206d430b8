/** The agents of a cleanup divide its listings. */

import { expect, it } from 'vitest'
import { FlatSet, laneTag, shardFolder } from '../../../../src/work/objects/collections.ts'
import type { StageProgress } from '../../../../src/work/types.ts'
import { agentOf, cleanup, context, objectSet, runStage } from '../../helpers.ts'
import { startBucket } from '../../stores/bucket.ts'

const AGENTS = ['a', 'b', 'c']

// The agents take turns, which is the worst case: the first one meets the names of all others.
it.each([
  ['s3', 'concurrent', 1, 1.1],
  ['s3', 'isolated', 4, 1.1],
  // Azure can't jump past the names of other agents.
  ['az', 'concurrent', 1, 2.1],
  ['gs', 'concurrent', 4, 1.5],
] as const)(
  'lists each put about once, also those of a lost agent (%s, %s, %i shards)',
  async (service, sharing, putShards, times) => {
    const { bucket, base, newEngine } = await startBucket(service)
    for (let at = 0; at < 1200; at++) {
      const dir = shardFolder(at, putShards)
      for (const agent of [...AGENTS, 'lost']) bucket.add(dir + laneTag(context({ agent }), 0) + at, 1)
      bucket.add(dir + laneTag(context({ run: 'other' }), 0) + at, 2)
    }

    const engine = newEngine()
    const work = cleanup([], { putUris: [base], putShards, sharing, threads: 2, concurrency: 4 })
    for (const at of [2, 1, 0])
      expect((await runStage(engine, work, agentOf(AGENTS, at, { isNewRun: true }))).status).toBe('ok')

    expect([...bucket.objects.values()].map(({ length }) => length)).toEqual(Array(1200).fill(2))
    expect(bucket.asked.key).toBe(4800)
    // One agent looks at what stays.
    expect(bucket.listed).toBeLessThan(times * 4800 + 1200)
  },
)

it('lists the versions of prepared objects in shards about once', async () => {
  const { bucket, base, newEngine } = await startBucket()
  const set = objectSet(base, { count: 12_000, prefixShards: 6 })
  const names = new FlatSet(set, '')
  for (let number = 0; number < set.count; number++) bucket.add(names.pathOf(number), 1)
  bucket.hasVersions = true

  const engine = newEngine()
  for (const at of [2, 1, 0]) await runStage(engine, cleanup([set]), agentOf(AGENTS, at))

  expect(bucket.objects.size).toBe(0)
  expect(bucket.listed).toBeLessThan(1.5 * set.count)
})

it('fails after the first batches if only deletes hang', { tags: ['soak'] }, async () => {
  const { bucket, base, newEngine } = await startBucket()
  for (let at = 0; at < 6000; at++) bucket.add(laneTag(context(), 0) + at, 1)
  bucket.hold = (asked) => (asked === 'batch' ? new Promise(() => {}) : undefined)

  const result = await runStage(newEngine(), cleanup([], { putUris: [base], threads: 2, silenceMs: 1000 }))

  expect(result).toMatchObject({ status: 'failed', reason: expect.stringContaining('op_timeout') })
  expect(bucket.asked.batch).toBeLessThanOrEqual(2)
})

it('tells the listed names, and no percentage, while it deletes puts', async () => {
  const { bucket, base, newEngine } = await startBucket()
  for (let at = 0; at < 50; at++) bucket.add(laneTag(context(), 0) + at, 1)

  const told = Promise.withResolvers<StageProgress>()
  bucket.hold = (asked) => (asked === 'batch' ? told.promise : undefined)
  const onProgress = (progress: StageProgress): void => {
    if (progress.listed !== undefined) told.resolve(progress)
  }
  await runStage(newEngine(), cleanup([], { putUris: [base], concurrency: 1 }), context(), {
    onProgress,
    progressIntervalMs: 20,
  })

  expect(await told.promise).toMatchObject({ listed: 50, done: null })
})
