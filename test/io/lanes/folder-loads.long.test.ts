/** The phases of mdtest for folders: create, stat, rename, remove. */

import { mkdirSync, readdirSync, renameSync, symlinkSync, writeFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { now } from '../../../src/io/mod.ts'
import { renameTag } from '../../../src/work/objects/collections.ts'
import type { Containment, ExecuteWork, StageResult, StageWork, WorkloadOp } from '../../../src/work/types.ts'
import {
  agentOf,
  allowing,
  cleanup,
  context,
  custom,
  execute,
  isData,
  op,
  operations,
  prepare,
  runStage,
  startEngine,
  startEngines,
  tempFolder,
  tree,
} from '../helpers.ts'
import { CHOOSERS, hasStrace, traceStages } from '../traced-stages.ts'

const AGENTS = ['a', 'b']

const epoch = (ops: WorkloadOp[], more: Partial<ExecuteWork> = {}): ExecuteWork =>
  execute(ops, { durationMs: null, isEpoch: true, ...more })
const namesIn = (folder: string): string[] =>
  readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter(isData).sort()
const successes = ({ stats }: StageResult): number => stats.reduce((sum, { count }) => sum + count, 0)

function phases(base: string, mkdir: Partial<WorkloadOp> = {}, more: Partial<ExecuteWork> = {}): ExecuteWork[] {
  const later = [op('stat', `${base}*`), op('rename', `${base}*`), op('rmdir', base)]
  return [operations([op('mkdir', base, mkdir)], 20), ...later.map((one) => epoch([one], more))]
}

/** Two agents without `--allow`. `run` returns the successes of both; no operation may fail. */
function startAgents(more: Partial<Containment> = { isDefault: true }) {
  const folder = tempFolder()
  const engines = startEngines({ ...allowing(folder), ...more }, AGENTS)
  let sequence = 0

  const run = async (work: StageWork, ofSecond = work): Promise<number> => {
    sequence++
    const stages = await Promise.all(
      engines.map((engine, at) => engine.arm(at === 0 ? work : ofSecond, agentOf(AGENTS, at, { sequence }))),
    )
    const { signal } = new AbortController()
    await Promise.all(stages.map((stage) => stage.finishArming({ signal })))
    const results = await Promise.all(stages.map((stage) => stage.run({ startAt: now(), signal })))

    const failure = results.find(({ reason }) => reason)
    if (failure !== undefined) throw new Error(`${failure.reason}`)
    expect(results.flatMap(({ errorSamples }) => errorSamples)).toEqual([])
    return results.reduce((sum, result) => sum + successes(result), 0)
  }
  return { folder, base: `file://${folder}/`, run }
}

describe.skipIf(!hasStrace).each(CHOOSERS)('chosen by %s (needs strace)', (_name, flags) => {
  it('each phase calls the kernel once for each folder, and none for a foreign one', { timeout: 180_000 }, () => {
    const folder = tempFolder()
    mkdirSync(`${folder}/shared/foreign`, { recursive: true })
    const works = [
      ...phases(`file://${folder}/shared/`),
      ...phases(`file://${folder}/lanes/`, { hasLaneFolders: true }, { shift: 1 }),
    ]
    const { results, log } = traceStages(
      { folder, agents: AGENTS, works },
      flags,
      '/^(mkdir|statx|rename|rmdir|unlinkat)',
    )
    const namesOf = (call: string): string[] =>
      [...log.matchAll(new RegExp(`^(?:${call})[^"\\n]*"(?:[^"]*/)?(obj_[\\da-f_]+\\d)".* = 0$`, 'gm'))]
        .map(([, name = '']) => name)
        .sort()

    expect(results.flat().map(successes)).toEqual(Array(16).fill(20))
    expect(new Set(namesOf('mkdir')).size).toBe(80)
    for (const call of ['statx', 'rename', 'rmdir|unlinkat']) expect(namesOf(call), call).toEqual(namesOf('mkdir'))
    expect(log).not.toContain('/foreign"')
    expect(namesIn(`${folder}/shared`)).toEqual(['foreign'])
  })
})

it('agents with file systems of their own use all their folders, and a shift says what it needs', async () => {
  const { base, run } = startAgents()
  const ofSecond = phases(`${base}b/`)
  for (const [at, work] of phases(`${base}a/`).slice(0, 3).entries()) expect(await run(work, ofSecond[at])).toBe(40)

  const shifted = (agent: string): ExecuteWork => epoch([op('stat', `${base}${agent}/*`)], { shift: 1 })
  await expect(run(shifted('a'), shifted('b'))).rejects.toThrow('make their folders in one file system')
})

it('isolated agents use each folder once, also through two endpoints', async () => {
  const { folder, base, run } = startAgents()
  mkdirSync(`${folder}/one`)
  symlinkSync('one', `${folder}/two`)

  for (const work of phases(`${base}one/`, {}, { sharing: 'isolated' })) {
    const ops = work.ops.map((one) => ({
      ...one,
      uris: one.uris.flatMap((uri) => [uri, uri.replace('/one/', '/two/')]),
    }))
    expect(await run({ ...work, ops })).toBe(40)
  }
})

it('entries of one stage divide the folders, and renames give the names back', async () => {
  const { folder, base, run } = startAgents()
  await run(operations([op('mkdir', base)], 20))
  const made = namesIn(folder)

  const roles = [op('stat', `${base}*`, { agents: ['a'] }), op('rename', `${base}*`, { agents: ['b'] })]
  expect(await run(execute(roles, { rate: { opsPerSecond: 2000, arrivals: 'fixed' } }))).toBeGreaterThan(0)
  expect(await run(epoch(roles))).toBe(40)
  expect(namesIn(folder)).toEqual(made)
  expect(await run(epoch([op('stat', `${base}*`), op('rename', `${base}*`), op('rmdir', base)]))).toBe(40)
})

it('a path that matches a file means files, unless it ends with a slash', async () => {
  const { folder, base, run } = startAgents({ isDefault: true, allowExec: true })
  mkdirSync(`${folder}/foreign`)
  await expect(run(epoch([op('stat', `${base}*`)]))).rejects.toThrow('For existing folders, end it with */')

  await run(operations([op('mkdir', base)], 20))
  await expect(run(epoch([op('get', `${base}*`)]))).rejects.toThrow('get has no objects')

  // The plan keeps its listing unless one of its stages may have changed the folder.
  await run(custom('touch', [`${folder}/file`]))
  expect(await run(epoch([op('stat', `${base}*`)]))).toBe(1)
  expect(await run(epoch([op('stat', `${base}*/`)]))).toBe(41)
})

it.each([
  { sharing: 'concurrent', all: 12, innermost: 9 },
  { sharing: 'isolated', all: 26, innermost: 18 },
] as const)(
  'in a tree ($sharing), stat uses all folders and rename the innermost',
  async ({ sharing, all, innermost }) => {
    const { folder, base, run } = startAgents()
    const more = { trees: [tree(base, { width: 3, filesPerDir: 2 })], sharing }
    await run(prepare([], more))
    const made = namesIn(folder)

    expect(await run(epoch([op('stat', `${base}**/`)], more))).toBe(all)
    expect(await run(epoch([op('rename', `${base}**/`)], more))).toBe(innermost)
    expect(namesIn(folder)).toEqual(made)
    await expect(run(epoch([op('rename', `${base}*/`), op('get', `${base}*`)], more))).rejects.toThrow('its own stage')
  },
)

it('foreign folders are only renamed with --allow', async () => {
  const renameBeside = async ({ folder, base, run }: ReturnType<typeof startAgents>): Promise<number> => {
    mkdirSync(`${folder}/foreign`)
    await run(operations([op('mkdir', base)], 2))
    expect(await run(epoch([op('rename', `${base}*`)]))).toBe(4)
    return await run(epoch([op('rename', `${base}*/`)]))
  }

  await expect(renameBeside(startAgents())).rejects.toThrow(/renames folders in .* --allow/s)
  expect(await renameBeside(startAgents({}))).toBe(5)
})

it.each(['', 'new-'])(
  'a cleanup removes the folders "%s*" that an agent left in the middle of a rename',
  async (prefix) => {
    const { folder, base, run } = startAgents()
    await runStage(startEngine(allowing(folder)), operations([op('mkdir', `${base}${prefix}*`)], 5))
    renameSync(`${folder}/${namesIn(folder)[0]}`, `${folder}/${renameTag(context())}0_0`)
    mkdirSync(`${folder}/foreign`)

    await run(cleanup([], { putUris: [`${base}${prefix}*`] }))
    expect(namesIn(folder)).toEqual(['foreign'])
  },
)

it.each([false, true])('a cleanup removes the folders of a mkdir (per lane: %s)', async (hasLaneFolders) => {
  const { folder, base, run } = startAgents()
  await run(operations([op('mkdir', base, { hasLaneFolders })], 20))

  await run(cleanup([], { putUris: [base] }))
  expect(namesIn(folder)).toEqual([])
})

it("a cleanup deletes the run's own files in the folders of a mkdir, and nothing foreign", async () => {
  const { folder, base, run } = startAgents()
  await run(operations([op('mkdir', base)], 20))
  const [withOwn, withFile, withFolder, linked] = namesIn(folder)
  const ofOtherRun = `obj_${'0'.repeat(16)}_00000000_1_1_0_0`

  writeFileSync(`${folder}/${withOwn}/${withOwn}`, '')
  writeFileSync(`${folder}/${withFile}/foreign`, '')
  mkdirSync(`${folder}/${withFolder}/foreign`)
  mkdirSync(`${folder}/${ofOtherRun}`)
  renameSync(`${folder}/${linked}`, `${folder}/other`)
  symlinkSync('other', `${folder}/${linked}`)

  await run(cleanup([], { putUris: [base] }))
  const kept = [withFile, `${withFile}/foreign`, withFolder, `${withFolder}/foreign`, ofOtherRun, linked, 'other']
  expect(namesIn(folder)).toEqual(kept.sort())
})
