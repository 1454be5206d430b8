import { mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import {
  agentOf,
  allowing,
  cleanup,
  context,
  dataIn,
  isData,
  objectSet,
  op,
  operations,
  prepare,
  runStage,
  startEngine,
  startEngines,
  tempFolder,
  tree,
} from '../../helpers.ts'

it.each([1, 2])('removes a tree with hundreds of folders (%i agents)', async (count) => {
  const folder = tempFolder()
  const agents = ['a', 'b'].slice(0, count)
  // 2 + 4 + … + 256 folders.
  const trees = [
    tree(`file://${folder}/data/`, { width: 2, depth: 8, filesPerDir: 1, size: { kind: 'fixed', bytes: 0 } }),
  ]
  const engines = startEngines(allowing(folder), agents)
  const run = async (work: Parameters<typeof runStage>[1], sequence: number) =>
    await Promise.all(engines.map((engine, i) => runStage(engine, work, agentOf(agents, i, { sequence }))))
  const made = await run(prepare([], { trees }), 1)
  expect(made.reduce((sum, { objects }) => sum + objects.created, 0)).toBe(256)
  expect(readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter(isData)).toHaveLength(1 + 510 + 256)
  const cleaned = await run(cleanup([], { trees }), 2)
  expect(cleaned.map(({ objects }) => objects.deleted)).toEqual(agents.map(() => 256 / agents.length))
  // A busy machine is mentioned among the limits.
  const notes = (limits: readonly string[]): string[] => limits.filter((limit) => !limit.startsWith('Client CPU'))
  expect(cleaned.map(({ status, warnings, limits }) => [status, warnings, notes(limits)])).toEqual(
    agents.map(() => ['ok', [], []]),
  )
  for (const engine of engines) await engine.close()
  expect(readdirSync(folder, { recursive: true })).toEqual(['data'])
})

it('names what stays because this run did not create it', async () => {
  const folder = tempFolder()
  const base = `file://${folder}/data/`
  const engine = startEngine(allowing(folder))
  const put = operations([op('put', `${base}up/`)], 4)
  // Like a run that was killed before its cleanup.
  await runStage(engine, put, context({ run: 'earlier' }))
  const earlier = dataIn(`${folder}/data/up`)
  await runStage(engine, put, context({ sequence: 2 }))
  const trees = [tree(base, { width: 1, depth: 1 })]
  await runStage(engine, prepare([], { trees }), context({ sequence: 3 }))
  writeFileSync(`${folder}/data/d1_w1.dir/notes.txt`, '')
  mkdirSync(`${folder}/elsewhere`)
  writeFileSync(`${folder}/elsewhere/other.txt`, '')
  const { status, objects, limits } = await runStage(
    engine,
    cleanup([], { trees, putUris: [`${base}up/`] }),
    context({ sequence: 4 }),
  )
  expect([status, objects.deleted]).toEqual(['ok', 3 + 4])
  expect(limits).toHaveLength(1)
  expect(limits[0]).toContain(`5 objects stay in ${base}, because this run did not create them: `)
  expect(dataIn(`${folder}/data/up`)).toEqual(earlier)
  const named = limits[0]?.match(/[^ ,]+(?=,|$)/g) ?? []
  for (const name of named.filter((name) => name.startsWith('up/'))) expect(earlier).toContain(name.slice(3))
})

it("names a foreign file in an agent's own folder, and a copy of a put, and deletes neither", async () => {
  const folder = tempFolder()
  const base = `file://${folder}/`
  const engine = startEngine(allowing(folder))
  const objects = [objectSet(base, { count: 1 })]
  await runStage(engine, prepare(objects, { sharing: 'isolated' }), context())
  await runStage(engine, operations([op('put', `${base}up/`)], 1), context({ sequence: 2 }))
  const foreign = ['agent-1/notes.txt', `up/copy-of-${readdirSync(`${folder}/up`)[0]}`]
  for (const path of foreign) writeFileSync(`${folder}/${path}`, '')
  const work = cleanup(objects, { sharing: 'isolated', putUris: [`${base}up/`] })
  const result = await runStage(engine, work, context({ sequence: 3 }))
  expect(result.objects.deleted).toBe(2)
  for (const path of foreign) expect(result.limits.join()).toContain(path.split('/')[1])
  await engine.close()
  expect(readdirSync(folder, { recursive: true }).sort()).toEqual(['agent-1', 'up', ...foreign].sort())
})

it("doesn't call the objects of a slower agent foreign, if two targets lead to one storage", async () => {
  const folder = tempFolder()
  mkdirSync(`${folder}/data`)
  symlinkSync('data', `${folder}/link`)
  const baseUris = [`file://${folder}/data/`, `file://${folder}/link/`]
  const objects = [objectSet(`file://${folder}/data/`, { count: 8, baseUris })]
  const engine = startEngine(allowing(folder))
  await runStage(engine, prepare(objects), context())
  const { limits } = await runStage(engine, cleanup(objects), agentOf(['a', 'b'], 0, { sequence: 2 }))
  expect(dataIn(`${folder}/data`)).toHaveLength(4)
  expect(limits.join()).not.toContain('did not create')
})
