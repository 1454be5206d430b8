/** Two live runs with one ID would put objects under the same names. */

import { mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { runLockOf } from '../../../../src/io/engine/targets/signed-files.ts'
import { allowPlan, resolveContainment } from '../../../../src/io/mod.ts'
import type { Engine, StageWork } from '../../../../src/work/types.ts'
import {
  agentOf,
  allowing,
  cleanup,
  context,
  countOf,
  isData,
  op,
  operations,
  runStage,
  startEngine,
  tempFolder,
} from '../../helpers.ts'
import { keysBelow, startStorage } from '../../stores/s3-servers.ts'
import { TestPlan } from '../../test-plan.ts'
import { killedLock } from './left-locks.ts'

const AGENTS = ['a', 'b', 'c']

describe.each(['files', 'a bucket'])('on %s', (kind) => {
  async function start() {
    const folder = tempFolder()
    const bucket = kind === 'files' ? null : await startStorage()
    const base = bucket?.base ?? `file://${folder}/`
    const names = async (): Promise<string[]> =>
      bucket === null ? readdirSync(folder, { recursive: true, encoding: 'utf8' }) : await keysBelow(bucket)
    return {
      base,
      names,
      objects: async () => (await names()).filter(isData),
      puts: operations([op('put', base)], 3),
      clean: cleanup([], { putUris: [base] }),
      engineOf: (plan: TestPlan): Engine => startEngine(resolveContainment([base], false), {}, plan),
    }
  }

  it('a second run with the ID neither puts nor deletes, but one with another ID does', async () => {
    const { names, objects, puts, clean, engineOf } = await start()
    const first = engineOf(new TestPlan('first'))
    await runStage(first, puts)

    const refused = await Promise.all([puts, clean].map((work) => runStage(engineOf(new TestPlan('second')), work)))
    expect(refused).toMatchObject(Array(2).fill({ code: 'IN_USE', reason: expect.stringContaining('--run-id') }))
    const other = engineOf(new TestPlan('other'))
    for (const work of [puts, clean]) expect((await runStage(other, work, context({ run: 'other' }))).status).toBe('ok')
    expect(await objects()).toHaveLength(3)

    await Promise.all([first.close(), other.close()])
    expect(await names()).toHaveLength(3)
    expect((await runStage(engineOf(new TestPlan('third')), clean)).objects.deleted).toBe(3)
  })

  it('a run with the ID leaves the puts in a subfolder alone', async () => {
    const { base, puts, clean, engineOf } = await start()
    const [outer, inner] = [engineOf(new TestPlan('outer')), engineOf(new TestPlan('inner'))]
    await runStage(inner, operations([op('put', `${base}sub/`)], 5))
    await runStage(outer, puts)

    expect(await runStage(outer, clean)).toMatchObject({ status: 'ok', objects: { deleted: 3 } })
    const last = await runStage(inner, cleanup([], { putUris: [`${base}sub/`] }))
    expect(last).toMatchObject({ status: 'ok', objects: { deleted: 5 } })
  })

  it.each(['0a/', '0a/1b/', 'kv-cache/sub/'])('runs with one ID meet, if one puts into %s', async (inner) => {
    const { base, engineOf } = await start()
    const outer = inner.startsWith('kv-cache/') ? 'kv-cache/' : ''
    const putInto = (folder: string, plan: string) =>
      runStage(engineOf(new TestPlan(plan)), operations([op('put', base + folder)], 3), context({ targets: [base] }))

    expect(await putInto(inner, 'first')).toMatchObject({ status: 'ok' })
    expect(await putInto(outer, 'second')).toMatchObject({ code: 'IN_USE' })
  })

  describe("if the target of one is a shard of the other's puts", () => {
    async function startBoth() {
      const { base, objects } = await start()
      const run = (target: string, work: StageWork, id = context().run) => {
        const engine = startEngine(resolveContainment([target], false), {}, new TestPlan(target + work.type))
        return runStage(engine, work, context({ run: id, targets: [target] }))
      }
      return {
        objects,
        outer: (id?: string) => run(base, operations([op('put', base, { prefixShards: 16 })], 3), id),
        inner: (id?: string) => run(`${base}0a/`, operations([op('put', `${base}0a/`)], 3), id),
        outerCleanup: () => run(base, cleanup([], { putUris: [base], putShards: 16 })),
      }
    }

    it.each([
      ['outer', 'inner'],
      ['inner', 'outer'],
      ['inner', 'outerCleanup'],
    ] as const)('%s keeps %s out', async (first, second) => {
      const both = await startBoth()
      const result = await both[first]()
      expect([result.status, result.wasExposed]).toEqual(['ok', undefined])

      expect(await both[second]()).toMatchObject({ code: 'IN_USE', reason: expect.stringContaining('--run-id') })
      expect((await both.objects()).filter((name) => name.includes('obj_'))).toHaveLength(3)
    })

    it('runs with different IDs both put', async () => {
      const { outer, inner } = await startBoth()
      expect([(await outer()).status, (await inner('other')).status]).toEqual(['ok', 'ok'])
    })
  })

  it("a run whose target lies inside the folder of a KV cache knows that its lock doesn't keep all others away", async () => {
    const { base, engineOf } = await start()
    const putInto = (target: string) =>
      runStage(engineOf(new TestPlan(target)), operations([op('put', target)], 3), context({ targets: [target] }))

    expect((await putInto(`${base}kv-cache/sub/`)).wasExposed).toBe(true)
    expect((await putInto(`${base}other/`)).wasExposed).toBeUndefined()
  })

  it('a delete in subfolders takes no puts of another run with the ID', async () => {
    const { base, objects, puts, engineOf } = await start()
    const deletes = operations([op('delete', `${base}**`)], 8)
    const withoutAllow = allowPlan(resolveContainment([], false), [base])
    const outer = startEngine(withoutAllow, { works: [puts, deletes] }, new TestPlan('outer'))
    await runStage(engineOf(new TestPlan('inner')), operations([op('put', `${base}sub/`)], 5))
    await runStage(outer, puts)

    expect(await runStage(outer, deletes)).toMatchObject({ code: 'NOT_ALLOWED' })
    expect((await objects()).filter((name) => name.includes('obj_'))).toHaveLength(8)
  })

  it('if two runs start at the same moment, only the agents of one put', async () => {
    const { names, puts, engineOf } = await start()
    const plans = [new TestPlan('one'), new TestPlan('other')]
    const results = await Promise.all(
      plans.map((plan) => Promise.all(AGENTS.map((_, at) => runStage(engineOf(plan), puts, agentOf(AGENTS, at))))),
    )

    const outcomes = results.map((all) => all.map(({ code, status }) => code || status).join())
    expect(outcomes.sort()).toEqual(['IN_USE,IN_USE,IN_USE', 'ok,ok,ok'])
    expect((await names()).filter((name) => !isData(name))).toHaveLength(1)
  })
})

it('an agent with a disk of its own locks that, although it is not the first', async () => {
  const folder = tempFolder()
  const puts = operations([op('put', `file://${folder}/new/`)], 3)
  const own = startEngine(allowing(folder), {}, new TestPlan('first'))
  await runStage(own, puts, agentOf(AGENTS, 2))

  const second = startEngine(allowing(folder), {}, new TestPlan('second'))
  expect((await runStage(second, puts)).code).toBe('IN_USE')
  await own.close()
  expect(readdirSync(`${folder}/new`).every(isData)).toBe(true)
})

it.each(['puts', 'cleans up'])("a run that %s replaces or removes a killed run's lock", async (what) => {
  const folder = tempFolder()
  const base = `file://${folder}/new/`
  const { run } = context()
  mkdirSync(`${folder}/new`)
  writeFileSync(`${folder}/new/${runLockOf(run)}`, killedLock(run))

  const engine = startEngine(allowing(folder))
  const work = what === 'puts' ? operations([op('put', base)], 3) : cleanup([], { putUris: [base] })
  const result = await runStage(engine, work)
  await engine.close()

  expect(result.status).toBe('ok')
  expect(readdirSync(`${folder}/new`)).toHaveLength(countOf(result, 'put').count)
})
