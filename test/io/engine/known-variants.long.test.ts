/** `verify` knows the only right value of each byte that the plan has written once, and accepts all rewrites. */

import { existsSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { GetObjectCommand, PutObjectCommand } from '@aws-sdk/client-s3'
import { describe, expect, it } from 'vitest'
import { resolveContainment } from '../../../src/io/mod.ts'
import type { StageContext, StageWork } from '../../../src/work/types.ts'
import { planOf, startAgents } from '../../plan/agents.ts'
import {
  agentOf,
  context,
  execute,
  isRoot,
  objectSet,
  op,
  operations,
  prepare,
  runStage,
  startDisk,
  startEngine,
  tempFolder,
  tree,
} from '../helpers.ts'
import { keysBelow, sdk, startStorage } from '../stores/s3-servers.ts'
import { TestPlan } from '../test-plan.ts'

const EPOCH = { isEpoch: true, durationMs: null, verify: true }
const SIZE = { kind: 'fixed', bytes: 8192 } as const

/** Each call of the result runs a stage and gives its failed operations. As in a mesh, agents arm it before the barrier's results arrive. */
function startPlan(uri: string, agents = ['a'], stages: readonly StageWork[] = []) {
  const plan = new TestPlan()
  const engines = agents.map(() => startEngine(resolveContainment([uri], false), { stages }, plan))
  return async (work: StageWork, more: Partial<StageContext> = {}): Promise<number> => {
    // The plan's stages between the first and a given `sequence` were run by another agent.
    const missed = stages.slice(1, (more.sequence ?? 1) - 1).map((other, at) => {
      const away = context({ sequence: at + 2, agent: 'a', agents: ['other'], agentIndex: -1 })
      return { work: other, context: away, startAt: 0, isFinished: false, ownResult: () => null }
    })
    if (missed.length > 0) engines[0]?.recall(missed)

    const ended = await Promise.all(engines.map((engine, at) => runStage(engine, work, agentOf(agents, at, more))))
    expect(ended.map(({ reason }) => reason).join('')).toBe('')
    if ('verify' in work && work.ops.some(({ op }) => op === 'get' || op === 'read'))
      expect(ended.some(({ verified }) => (verified?.reads ?? 0) > 0)).toBe(true)
    return ended.flatMap(({ stats }) => stats).reduce((sum, { errors }) => sum + errors, 0)
  }
}

/** Gives one byte the value that another variant has. */
function flip(data: Buffer, at = 1000): Buffer {
  return data.fill((data[at] ?? 0) ^ 0x6d, at, at + 1)
}

function damage(folder: string): void {
  const file = `${folder}/${readdirSync(folder).findLast((name) => !name.startsWith('.'))}`
  writeFileSync(file, flip(readFileSync(file)), { flush: true })
}

function onFiles(scheme = 'file', more = {}) {
  const root = tempFolder()
  const base = `${scheme}://${root}/data/`
  const prepared = [objectSet(base, { count: 4, size: SIZE, ...more })]
  const read = execute([op('get', `${base}*`)], { ...EPOCH, prepared })
  const write = (uri = `${base}*`) =>
    operations([op('write', uri, { blockBytes: 100 })], 200, { prepared, verify: true })
  return { uri: `file://${root}`, root, folder: `${root}/data`, base, prepared, read, write }
}

describe.each([[['a']], [['a', 'b']]])('with the agents %s', (agents) => {
  it.each([
    ['file', false],
    ['direct', false],
    ['file', true],
  ])('one wrong byte of a prepare on %s is found; force_overwrite: %s', async (scheme, forceOverwrite) => {
    const { uri, folder, prepared, read } = onFiles(scheme)
    const run = startPlan(uri, agents)
    await run(prepare(prepared, { forceOverwrite }))
    damage(folder)
    expect([await run(read), await run(read)]).toEqual([1, 1])
  })

  it('one wrong byte is found after an epoch has filled the files', async () => {
    const { uri, base, folder, prepared, read } = onFiles('file', { isSparse: true })
    const run = startPlan(uri, agents)
    const fill = execute([op('write', `${base}*`)], { ...EPOCH, prepared })
    await run(prepare(prepared))
    await run(fill)
    damage(folder)
    expect([await run(read), await run(fill), await run(read)]).toEqual([1, 0, 0])
  })

  it('one wrong byte of a put is found, unless an earlier run may have used its name', async () => {
    const { uri, base, folder } = onFiles()
    const run = startPlan(uri, agents)
    const read = execute([op('get', `${base}*`)], EPOCH)
    await run(operations([op('put', base, { size: SIZE })], 4))
    damage(folder)
    expect([await run(read, { isNewRun: true }), await run(read)]).toEqual([1, 0])
    await run(operations([op('write', `${base}*`)], 50))
    expect(await run(read, { isNewRun: true })).toBe(0)
  })
})

it('a rewrite in one folder leaves the data of another one exact', async () => {
  const { uri, folder, prepared: cold } = onFiles()
  const prepared = [...cold, objectSet(`${uri}/hot/`, { count: 4, size: SIZE })]
  const run = startPlan(uri)
  await run(prepare(prepared))
  await run(operations([op('write', `${uri}/hot/*`)], 50, { prepared }))
  damage(folder)
  expect(await run(execute([op('get', `${uri}/*/*`)], { ...EPOCH, prepared }))).toBe(1)
})

describe('no read is wrong', () => {
  it('in files that an earlier run has rewritten, even if only another agent has kept one', async () => {
    const { uri, prepared, read, write } = onFiles()
    const earlier = startPlan(uri)
    await earlier(prepare(prepared))
    await earlier(write())
    const run = startPlan(uri, ['a', 'b'])
    await run(prepare(prepared, { sharing: 'coordinator' }))
    expect(await run(read)).toBe(0)
  })

  it('beside writes, or after those of a stage in which this agent was idle', async () => {
    const { uri, prepared, read, write } = onFiles()
    const run = startPlan(uri, ['a', 'b'])
    await run(prepare(prepared))
    await run(write(), { working: 1 })
    expect(await run(read)).toBe(0)
    const alone = onFiles()
    const beside = startPlan(alone.uri)
    await beside(prepare(alone.prepared))
    const ops = [op('write', `${alone.base}*`), op('get', `${alone.base}*`)]
    expect(await beside({ ...alone.write(), ops })).toBe(0)
  })

  it('after a write or a prepare through another path', async () => {
    for (const isPrepare of [false, true]) {
      const { uri, root, folder, prepared, read, write } = onFiles()
      const run = startPlan(uri)
      await run(prepare(prepared))
      symlinkSync(folder, `${root}/other`)
      const other = prepare([objectSet(`${uri}/other/`, { count: 4, size: SIZE })], { forceOverwrite: true })
      await run(isPrepare ? other : write(`${uri}/other/*`))
      expect(await run(read)).toBe(0)
    }
  })

  it('after puts into a tree, or a prepare that has replaced deleted files', async () => {
    const { uri, base } = onFiles()
    const trees = [tree(base)]
    const read = execute([op('get', `${base}*`)], { ...EPOCH, trees })
    const run = startPlan(uri)
    await run(prepare([], { trees, forceOverwrite: true }))
    await run(operations([op('delete', `${base}*`)], 3, { trees }))
    await run(prepare([], { trees }))
    expect(await run(read)).toBe(0)
    await run(operations([op('delete', `${base}*`)], 12, { trees }))
    await run(prepare([], { trees }))
    await run(operations([op('put', base)], 20, { trees }))
    expect(await run(read)).toBe(0)
  })

  it('after a replay has put a prepared file', async () => {
    const { uri, root, base, prepared, read } = onFiles()
    const run = startPlan(uri)
    await run(prepare(prepared))
    const rows = ['op\tbytes\tendpoint\tfile\tstart', `PUT\t8192\t\t${base}prepared-00000001.dat\t2025-01-01T00:00:00Z`]
    writeFileSync(`${root}/log.tsv`, `${rows.join('\n')}\n`)
    const loggedOps = { log: `${root}/log.tsv`, speed: null, target: null, from: null }
    await run(execute([], { type: 'hybrid', durationMs: null, loggedOps }))
    expect(await run(read)).toBe(0)
  })

  it.each([
    ['has missed', { sequence: 4 }],
    ['may not wait for', { mayFallBehind: true }],
  ])('if this agent %s a stage that rewrites', async (_, more) => {
    const { uri, folder, prepared, read, write } = onFiles()
    const run = startPlan(uri, ['a'], [prepare(prepared), read, write(), read])
    await run(prepare(prepared))
    damage(folder)
    expect(await run(read, more)).toBe(0)
  })
})

it('one wrong byte of a checkpoint is found', async () => {
  const root = tempFolder()
  const next = startAgents(planOf(`file://${root}/`, ['type: checkpoint, size: 16KiB, ranks: 2'], 'verify: true'), [
    'a',
  ])
  await next()
  damage(`${root}/checkpoints`)
  expect((await next()).results[0]?.verified?.reads).toBe(1)
})

it('one wrong byte of an object is found, even if no other byte shows its variant', async () => {
  const place = await startStorage()
  const prepared = [objectSet(place.base, { count: 2, size: { kind: 'fixed', bytes: 50 } })]
  const run = startPlan(place.base)
  await run(prepare(prepared))
  const [name] = (await keysBelow(place)).filter((key) => key.endsWith('.dat'))
  const object = { Bucket: place.bucket, Key: `${place.base}${name}`.slice(`s3://${place.bucket}/`.length) }
  const data = await (await sdk(place).send(new GetObjectCommand(object))).Body?.transformToByteArray()
  await sdk(place).send(new PutObjectCommand({ ...object, Body: flip(Buffer.from(data ?? []), 16) }))
  expect(await run(execute([op('get', `${place.base}*`)], { ...EPOCH, prepared }))).toBe(1)
})

it.skipIf(!isRoot || !existsSync('/dev/loop-control'))('one wrong byte on a raw device is found', async () => {
  const device = startDisk(2 ** 20, 512)
  const run = startPlan(`file://${device}`)
  const epochOf = (name: 'read' | 'write') => execute([op(name, `direct://${device}`)], EPOCH)
  await run(epochOf('write'))
  expect(await run(epochOf('read'))).toBe(0)
  writeFileSync(device, flip(readFileSync(device)), { flush: true })
  expect(await run(epochOf('read'))).toBe(1)
})
