/** A plan that reads prepared objects holds them against other runs, with or without a validation stage. */

import { mkdirSync, readdirSync, realpathSync, rmSync, writeFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { BUCKET_ENVIRONMENT, Bucket } from '../../../bucket/bucket.ts'
import { onCleanup, tempFolder } from '../../helpers.ts'
import { type SteppedPlan, startPlan } from '../../stepped-plan.ts'
import { setEnvironment } from '../../stores/s3-servers.ts'
import { killedLock } from './left-locks.ts'

const VALIDATE = { type: 'validation' }
const prepare = (size = 100) => ({ type: 'prepare', ensure_objects: [{ base_uri: 'data/', count: 6, size }] })
const onceEach = (op: string) => ({ type: 'execute', epochs: 1, workload: [{ op, path: 'data/*' }] })
const READ = onceEach('get')
const CLEAN = { type: 'cleanup' }
const READER = { stages: [VALIDATE, prepare(), READ], skip: ['prepare'] }
const DESTROYERS = [
  { stages: [VALIDATE, prepare(), CLEAN] },
  { stages: [prepare(200)] },
  { stages: [prepare(), onceEach('delete')], skip: ['prepare'] },
  { stages: [prepare(), CLEAN], cleanup_run: 'maker' },
]

async function startSite(kind: string) {
  const folder = realpathSync(tempFolder())
  const bucket = kind === 'files' ? null : await Bucket.start({ folder: 'bench/' })
  onCleanup(() => bucket?.close())
  setEnvironment(BUCKET_ENVIRONMENT)

  let runs = 0
  const start = (plan: object, agents = 1): SteppedPlan => {
    const target = bucket === null ? `file://${folder}/` : 's3://bucket/bench/'
    const started = startPlan(`run-${++runs}`, { target, ...plan }, { agents, endpoint: bucket?.endpoint ?? null })
    onCleanup(async () => await started[Symbol.asyncDispose]())
    return started
  }
  const run = async (plan: object): Promise<string> => {
    await using started = start(plan)
    return await started.rest()
  }
  const names = (): string[] => (bucket === null ? readdirSync(`${folder}/data`) : bucket.names())
  const locks = (): string[] => names().filter((name) => name.includes('.paceline-'))

  expect(await run({ stages: [prepare()] })).toBe('ok')
  return { folder, bucket, start, run, names, locks }
}

describe.each(['files', 'a bucket'])('on %s', (kind) => {
  it('several readers run together, and nobody destroys their objects until the last one has ended', async () => {
    const { start, run, names, locks } = await startSite(kind)
    const [first, second] = [start(READER, 2), start({ ...READER, stages: [prepare(), READ] })]
    expect(await Promise.all([first.rest(), second.rest()])).toEqual(['ok', 'ok'])
    expect(locks()).toHaveLength(2)

    await first[Symbol.asyncDispose]()
    expect(await Promise.all(DESTROYERS.map(run))).toEqual(DESTROYERS.map(() => 'IN_USE'))
    await second[Symbol.asyncDispose]()
    expect(names()).toHaveLength(6)
    expect(await run({ stages: [VALIDATE, prepare(), READ, CLEAN] })).toBe('ok')
  })

  it('a plan that finds prepared objects by a listing holds them too, and counts only its own requests', async () => {
    const { start, run } = await startSite(kind)
    const [result] = await start({ stages: [READ] }).step()
    expect(result?.stats.map(({ op, count }) => [op, count])).toEqual([['get', 6]])
    expect(await run({ stages: [prepare(), CLEAN] })).toBe('IN_USE')
  })

  it('a reader may join a plan that has prepared its objects and keeps them, but not one that will delete them', async () => {
    const { start, run, locks } = await startSite(kind)
    for (const [last, outcome] of [
      [READ, 'ok'],
      [CLEAN, 'IN_USE'],
    ] as const) {
      await using owner = start({ stages: [prepare(), READ, last] })
      await owner.step()
      await owner.step()
      expect(await run(READER)).toBe(outcome)
    }
    expect(locks()).toEqual([])
  })
})

it('a plan without a validation locks a folder that it creates', async () => {
  const { start, run } = await startSite('files')
  const fresh = { type: 'prepare', ensure_objects: [{ base_uri: 'new/deep/', count: 2, size: 1 }] }
  await start({ stages: [fresh, CLEAN] }).step()
  expect(await run({ stages: [fresh, CLEAN] })).toBe('IN_USE')
})

it("a reader that can't write goes on without a lock, and tries only once", async () => {
  const { bucket, run, locks } = await startSite('a bucket')
  let writes = 0
  if (bucket !== null) bucket.faultOf = ({ method }) => (method === 'PUT' && ++writes > 0 ? 'denied' : null)
  expect(await run({ ...READER, stages: [VALIDATE, prepare(), READ, READ] })).toBe('ok')
  expect([writes, locks()]).toEqual([1, []])
})

it("a reader that may put but not delete doesn't delay the next cleanup", async () => {
  const { bucket, run, names, locks } = await startSite('a bucket')
  if (bucket !== null) bucket.faultOf = ({ method }) => (method === 'DELETE' ? 'denied' : null)
  expect(await run({ ...READER, stages: [prepare(), READ] })).toBe('ok')
  expect(locks()).toHaveLength(1)

  if (bucket !== null) bucket.faultOf = () => null
  const since = performance.now()
  expect(await run({ stages: [prepare(), CLEAN] })).toBe('ok')
  expect(performance.now() - since).toBeLessThan(7000)
  expect(names()).toEqual([])
})

it("nothing is destroyed while the storage doesn't tell who holds the objects, but readers go on", async () => {
  const { bucket, run, names } = await startSite('a bucket')
  if (bucket !== null) bucket.faultOf = ({ url }) => (url.includes('.paceline-in-use') ? 'error' : null)
  for (const plan of DESTROYERS) expect(await run(plan)).not.toBe('ok')
  expect(names()).toHaveLength(6)
  expect(await run({ ...READER, stages: [prepare(), READ] })).toBe('ok')
})

it("a plan that can't write its lock prepares, and looks for other runs again before it deletes", async () => {
  const { bucket, start, names } = await startSite('a bucket')
  if (bucket !== null) bucket.faultOf = ({ url }) => (url.includes('.paceline-in-use') ? 'denied' : null)
  const unlocked = start({ stages: [prepare(200), onceEach('delete')] })
  expect(await unlocked.step()).toMatchObject([{ status: 'ok' }])

  if (bucket !== null) bucket.faultOf = () => null
  await start({ stages: [READ] }).step()
  expect(await unlocked.rest()).toBe('IN_USE')
  expect(names().filter((name) => name.endsWith('.dat'))).toHaveLength(6)
})

it.each([true, false])('a reader that misses objects says whether its lock has gone too: %s', async (isGone) => {
  const { folder, start, names, locks } = await startSite('files')
  const reader = start(READER)
  await reader.step()
  const [object] = names().filter((name) => name.endsWith('.dat'))
  for (const name of [object, ...(isGone ? locks() : [])]) rmSync(`${folder}/data/${name}`)
  const [result] = await reader.step()
  expect(result?.failures).toMatchObject([{ class: 'missing' }])
  expect(result?.diagnostics?.some(({ code }) => code === 'OBJECTS_NOT_HELD') ?? false).toBe(isGone)
})

it('a cleanup finds readers if it may not list the bucket', async () => {
  const { bucket, start, run } = await startSite('a bucket')
  await start(READER).step()
  if (bucket !== null) bucket.faultOf = ({ url }) => (url.includes('prefix=') ? 'denied' : null)
  expect(await run({ stages: [prepare(), CLEAN], cleanup_run: 'maker' })).toBe('IN_USE')
})

it("the locks of killed readers only delay the next cleanup, and don't keep a reader from holding the objects", async () => {
  const { folder, start, run, names } = await startSite('files')
  for (let at = 0; at < 32; at++)
    writeFileSync(`${folder}/data/.paceline-in-use-read-${at}`, killedLock(`killed-${at}`))
  {
    await using reader = start(READER)
    expect(await reader.rest()).toBe('ok')
    expect(await run({ stages: [prepare(), CLEAN] })).toBe('IN_USE')
  }
  expect(await run({ stages: [prepare(), CLEAN], cleanup_run: 'maker' })).toBe('ok')
  expect(names()).toEqual([])
})

it("a reader of a user's own files writes nothing", async () => {
  const { folder, start } = await startSite('files')
  mkdirSync(`${folder}/mine`)
  writeFileSync(`${folder}/mine/notes.txt`, 'mine')
  await start({ stages: [{ ...READ, workload: [{ op: 'get', path: 'mine/*' }] }] }).step()
  expect(readdirSync(`${folder}/mine`)).toEqual(['notes.txt'])
})
