/** Cleanups on an S3 server that keeps old versions and unfinished uploads. */

import { expect, it } from 'vitest'
import { laneTag } from '../../../../src/work/objects/collections.ts'
import { cleanup, context, countOf, isData, objectSet, op, operations, prepare, runStage } from '../../helpers.ts'
import { engineOfEachTest, startS3 } from '../s3-servers.ts'

const engine = engineOfEachTest()

/** A bucket with versions. Like MinIO, it appends a note to the markers of its pages. `deletes`: the size of each batch. */
async function startVersions() {
  const { bucket, base } = await startS3({ hasVersions: true })
  const deletes: number[] = []
  bucket.faultOf = async (request, serve) => {
    if (request.op === 'batch') deletes.push(request.deletes.length)
    if (request.op !== 'versions') return null

    const { query } = request
    query.set('key-marker', query.get('key-marker')?.replace('[note]', '') ?? '')
    const page = await serve({ query })
    return { ...page, body: `${page.body}`.replace('</NextKeyMarker>', '[note]$&') }
  }
  const versions = (): string[] =>
    bucket
      .versions()
      .map(({ key }) => key)
      .filter(isData)
  return { bucket, base, deletes, versions }
}

it('deletes all versions of what the run created, a thousand at a time, and aborts its uploads', async () => {
  const { bucket, base, deletes, versions } = await startVersions()
  const set = objectSet(base, { count: 1500, size: { kind: 'fixed', bytes: 0 } })
  const keyOf = (number: number): string => `dir/prepared-${String(number).padStart(8, '0')}.dat`
  for (const force of [{}, { forceOverwrite: true }]) {
    expect((await runStage(engine, prepare([set], { concurrency: 8, ...force }))).objects.created).toBe(1500)
  }
  bucket.addMarker(keyOf(7))
  await runStage(engine, operations([op('put', base)], 30, { concurrency: 3 }))
  expect(versions()).toHaveLength(2 * 1500 + 1 + 30)
  // Objects of others: with a higher number, another name, or from another run.
  const others = [keyOf(1500), 'dir/film.mkv', `dir/${laneTag({ run: 'other', plan: 1, sequence: 1, agent: 'a' }, 0)}0`]
  for (const key of others) bucket.store(key, Buffer.alloc(0))
  const killed = `dir/${laneTag({ ...context(), agent: 'killed' }, 3)}8`
  for (const key of [keyOf(3), killed, ...others]) bucket.beginUpload(key)
  const cleaned = await runStage(engine, cleanup([set], { putUris: [base], concurrency: 4 }))
  expect(cleaned).toMatchObject({ status: 'ok', errorSamples: [], warnings: [], objects: { deleted: 1530 } })
  expect(versions().sort()).toEqual([...others].sort())
  expect([...bucket.uploads.values()].map(({ key }) => key)).toEqual(others)
  expect(deletes.reduce((sum, count) => sum + count, 0)).toBe(3031)
  expect(Math.max(...deletes)).toBeLessThanOrEqual(1000)
  expect(deletes.length).toBeLessThan(20)
})

it('names what it could not delete', async () => {
  const { bucket, base, versions } = await startVersions()
  const set = objectSet(base, { count: 20, size: { kind: 'fixed', bytes: 0 } })
  await runStage(engine, prepare([set]))
  bucket.keeps = (key) => key === 'dir/prepared-00000004.dat'
  const cleaned = await runStage(engine, cleanup([set]))
  expect(cleaned).toMatchObject({ status: 'failed', code: 'CLEANUP_INCOMPLETE', objects: { deleted: 19 } })
  expect(countOf(cleaned, 'delete')).toMatchObject({ count: 19, errors: 1 })
  expect(cleaned.warnings).toEqual([
    `Could not delete ${base}prepared-00000004.dat`,
    `Could not remove prepared-00000004.dat from ${base}`,
  ])
  expect(versions()).toEqual(['dir/prepared-00000004.dat'])
})
