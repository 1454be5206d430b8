/** Locks and prepares on buckets that are healthy but odd, and the locks that stay. */

import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it } from 'vitest'
import { LOCK } from '../../../../src/io/engine/targets/signed-files.ts'
import type { Engine, LeftFiles } from '../../../../src/work/types.ts'
import { cleanup, context, isData, objectSet, prepare, runStage } from '../../helpers.ts'
import { SERVICES, startBucket } from '../../stores/bucket.ts'

async function leftBy(engine: Engine): Promise<readonly LeftFiles[]> {
  const { promise, resolve } = Promise.withResolvers<readonly LeftFiles[]>()
  await engine.close(resolve)
  return await promise
}

it.each(SERVICES)('on %s, a status of 500 for a missing key stops no run, and hides no lock', async (service) => {
  const { bucket, base, newEngine } = await startBucket(service)
  bucket.missingStatus = 500
  const sets = [objectSet(base, { count: 3 })]
  const engine = newEngine()

  expect(await runStage(engine, prepare(sets))).toMatchObject({ status: 'ok', warnings: [], objects: { created: 3 } })
  expect((await runStage(newEngine(), prepare(sets), context({ run: 'other' }))).code).toBe('IN_USE')
  expect((await runStage(engine, cleanup(sets))).status).toBe('ok')
  expect([await leftBy(engine), bucket.objects.size]).toEqual([[], 0])
})

it('a lock that is listed, but answers 500, is not taken for missing', async () => {
  const { bucket, base, newEngine } = await startBucket()
  bucket.missingStatus = 500
  bucket.ghosts.set(LOCK, 30)

  expect((await runStage(newEngine(), prepare([objectSet(base)]))).code).toBe('STORE_REFUSED')
  expect(bucket.objects.size).toBe(0)
})

it('a slow bucket keeps no lock, even after a stage that has failed', async () => {
  const { bucket, base, newEngine } = await startBucket()
  const engine = newEngine()
  await runStage(engine, prepare([objectSet(base)]))
  await runStage(engine, cleanup([]), context(), { signal: AbortSignal.abort() })

  bucket.hold = () => sleep(1200)
  expect(await leftBy(engine)).toEqual([])
  expect([...bucket.objects.keys()].every(isData)).toBe(true)
})

it('a lock that the bucket refuses to delete is named', async () => {
  const { bucket, base, newEngine } = await startBucket()
  const engine = newEngine()
  await runStage(engine, prepare([objectSet(base)]))

  bucket.keeps = (key) => key === LOCK
  expect(await leftBy(engine)).toEqual([{ folder: base, names: [LOCK], reason: expect.stringContaining('denied') }])
})
