/** An agent lists a place once, and again after whatever may have changed it. */

import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { now, resolveContainment } from '../../../../src/io/mod.ts'
import { mayAffect } from '../../../../src/work/inventory/changes.ts'
import { parsePattern } from '../../../../src/work/objects/glob.ts'
import type {
  Containment,
  ExecuteWork,
  StageContext,
  StageResult,
  StageWork,
  WorkloadOp,
} from '../../../../src/work/types.ts'
import {
  agentOf,
  allowing,
  context,
  countOf,
  custom,
  execute,
  objectSet,
  onCleanup,
  op,
  operations,
  prepare,
  tempFolder,
} from '../../helpers.ts'
import { type Bucket, SERVICES, type Service, startBucket } from '../../stores/bucket.ts'
import { createTestEngine } from '../../test-plan.ts'

const epoch = (...ops: WorkloadOp[]): ExecuteWork => execute(ops, { durationMs: null, isEpoch: true })
const { signal } = new AbortController()

/** With `armsTwice`, the stage is first armed in vain, as if its members had changed. `listed` is of the last arming. */
type RunAt = (
  sequence: number,
  more?: Partial<StageContext>,
  armsTwice?: boolean,
) => Promise<StageResult & { listed: number }>

function planOf(target: string, containment: Containment, stages: StageWork[], commandsIn: number[] = []): RunAt {
  const endpoint = target.startsWith('s3:') ? (process.env.STORAGE_EMULATOR_HOST ?? null) : null
  const engine = createTestEngine(containment, { stages, endpoint, surroundings: { commandsIn, targets: [target] } })
  onCleanup(() => engine.close())

  return async (sequence, more = {}, armsTwice = false) => {
    const arm = () =>
      engine.arm(stages[sequence - 1] as StageWork, agentOf(['a', 'b'], 0, { sequence, working: 1, ...more }))
    if (armsTwice) await (await arm()).finishArming({ signal })

    const counts = [0]
    const stage = await arm()
    await stage.finishArming({ signal, onListed: (count) => counts.push(count) })
    return { ...(await stage.run({ startAt: now(), signal })), listed: Math.max(...counts) }
  }
}

async function filledBucket(service: Service = 's3'): ReturnType<typeof startBucket> {
  const started = await startBucket(service)
  for (let at = 0; at < 2500; at++) started.bucket.add(`old/f${String(at).padStart(4, '0')}`, 8192)
  return started
}

/** With one file in `old/`, and `link/` as another way to it. */
function filledFolder(): { folder: string; base: string } {
  const folder = tempFolder()
  mkdirSync(`${folder}/old`)
  writeFileSync(`${folder}/old/first`, 'x')
  symlinkSync('old', `${folder}/link`)
  return { folder, base: `file://${folder}/` }
}

it('entries and stages share one listing of the names with their start', async () => {
  const { bucket, base } = await filledBucket()
  bucket.add('old/f01/deep', 1)
  const stat = (path: string): WorkloadOp => op('stat', `${base}old/${path}`)
  const step = operations([stat('f012*'), stat('f01*'), op('put', `${base}new/`)], 10)
  const run = planOf(base, resolveContainment([base], false), [step, step, epoch(stat('f01*7'), stat('f01/*')), step])

  const results = [await run(1, {}, true), await run(2), await run(3), await run(4)]
  expect(results.map(({ status, listed }) => `${status} ${listed}`)).toEqual(['ok 0', 'ok 0', 'ok 0', 'ok 0'])
  expect(countOf(results[2] as StageResult, 'stat')).toMatchObject({ count: 11, errors: 0 })
  expect(bucket.listed).toBe(101)
})

const putByOther = (uri: string): StageWork => operations([op('put', uri, { agents: ['b'] })], 1)

it.each<[string, (base: string) => StageWork, number[], boolean]>([
  ['a put of another agent elsewhere', (base) => putByOther(`${base}new/`), [], false],
  ['a prepare elsewhere', (base) => prepare([objectSet(`${base}new/`, { count: 1 })]), [], false],
  ['a put of another agent', (base) => putByOther(`${base}old/`), [], true],
  ['a put through a link', (base) => putByOther(`${base}link/`), [], true],
  ['a custom stage', () => custom('true', []), [], true],
  ['a command during the first stage', (base) => putByOther(`${base}new/`), [1], true],
])('after %s', async (_, between, commandsIn, listsAgain) => {
  const { folder, base } = filledFolder()
  const read = { ...epoch(op('get', `${base}old/*`)), dropsCache: true }
  const run = planOf(base, allowing(folder), [read, between(base), read], commandsIn)

  await run(1)
  await run(2)
  writeFileSync(`${folder}/old/second`, 'x')
  expect(countOf(await run(3), 'get').count).toBe(listsAgain ? 2 : 1)
})

it('lists again until a late writer has caught up', async () => {
  const { folder, base } = filledFolder()
  const read = epoch(op('get', `${base}old/*`))
  const run = planOf(base, allowing(folder), [putByOther(`${base}old/`), read, read, read, read])

  const late = { unfinished: ['b'] }
  const results = [await run(1), await run(2, late), await run(3, late), await run(4), await run(5)]
  expect(results.map(({ listed }) => listed)).toEqual([0, 1, 1, 1, 0])
})

it('consent looks at the listing that a delete would use', async () => {
  const { folder, base } = filledFolder()
  const work = operations([op('put', `${base}old/`), op('delete', `${base}old/*`)], 10)
  const run = planOf(base, { ...allowing(folder), isDefault: true }, [work])
  // The listing has also passed the lock file of the puts.
  expect(await run(1)).toMatchObject({ code: 'NOT_ALLOWED', listed: 2, stats: [] })
})

it.each([
  ['direct:///a/old/sub/', 'file:///a/old/**', true],
  ['file:///a/old/sub/', 'file:///a/old/*', false],
  ['file:///a/', 'file:///a/old/*', true],
  ['file:///b/old/', 'file:///a/old/*', true],
  ['file:///b/new/', 'file:///a/old/*', false],
  ['file:///a/new/', 'file:///a/inner/**', true],
  ['file:///other/mount/', 'file:///a/old/*', true],
  ['s3://bucket/new/', 's3://bucket/old/*', false],
  ['s3://host:9000/bucket/old/', 's3://bucket/old/*', true],
])('a write to %s may affect %s: %s', (changed, path, expected) => {
  const targets = ['file:///a/', 'file:///b/', 'file:///a/inner/c/']
  expect(mayAffect(changed, parsePattern(path), targets, (uri) => uri)).toBe(expected)
})

function refuseMost(bucket: Bucket): void {
  let asked = 0
  bucket.isBusy = () => ++asked > 1 && asked < 7
}

it.each(SERVICES)('on %s, a listing outlasts throttling and brings the sizes', async (service) => {
  const { bucket, base, newEngine } = await filledBucket(service)
  const stage = await newEngine().arm(epoch(op('read', `${base}old/*`)), context())
  refuseMost(bucket)

  expect(await stage.finishArming({ signal })).toBe(true)
  expect([bucket.listed, bucket.asked.look]).toEqual([2500, 0])
})

it('tells how far it is, and stops when it is cancelled', async () => {
  const { bucket, base, newEngine } = await filledBucket()
  const stage = await newEngine().arm(epoch(op('stat', `${base}old/*`)), context())
  bucket.hold = () => (bucket.listed > 0 ? new Promise(() => {}) : undefined)

  const stop = new AbortController()
  expect(await stage.finishArming({ signal: stop.signal, onListed: (count) => stop.abort(count) })).toBe(false)
  expect(stop.signal.reason).toBe(1000)
  expect(await stage.run({ startAt: now(), signal: stop.signal })).toMatchObject({ code: 'CANCELLED' })
})

it('a silent server ends a listing', async () => {
  const { bucket, base, newEngine } = await filledBucket()
  const stage = await newEngine().arm({ ...epoch(op('stat', `${base}old/*`)), silenceMs: 500 }, context())
  bucket.hold = () => new Promise(() => {})

  expect(await stage.run({ startAt: now(), signal })).toMatchObject({
    status: 'failed',
    reason: expect.stringContaining('op_timeout'),
  })
})
