/** What the plan itself may have changed is excused, and nothing else. */

import { readdirSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { resolveContainment } from '../../../src/io/mod.ts'
import { parsePlan } from '../../../src/plan/mod.ts'
import type { StageResult } from '../../../src/work/types.ts'
import { planOf, startAgents } from '../../plan/agents.ts'
import { context, countOf, dataIn, execute, op, operations, runStage, startEngine, tempFolder } from '../helpers.ts'

const PREPARE = 'type: prepare, ensure_objects: [{ base_uri: data/, count: 60, size: 4KiB }]'
const READ = 'type: execute, epochs: 1, workload: [{ op: get, path: data/ }]'

const TREE = `${PREPARE.replace('60', '0')}, directory_structure: { width: 1, depth: 1, files_per_dir: 5, dir_mask: d%d_%d, file_mask: f%d }`
const tasks = (count: number, ...entries: string[]): string =>
  `type: hybrid, expected_tasks: ${count}, workload: [${entries.map((entry) => `{ ${entry} }`)}]`
const PUT = 'op: put, path: data/, size: 4KiB'
const VARIED_PUT = 'op: put, path: data/, min_size: 5000, max_size: 9000'
const WEIGHTED_PUT =
  'op: put, path: data/, size: [{ size: 6000, weight: 2 }, { size: { min: 7000, max: 8000 } }, { size: { type: log_uniform, min: 5000, max: 90000 } }]'
const LOGNORMAL_PUT =
  'op: put, path: data/, size_spec: { type: lognormal, mean: 7000, std_dev: 1000, min: 5000, max: 9000 }'

/** Runs these stages, then `damage`, and gives the gets of one more stage, with its doubts about the objects. */
async function getsAfter(root: string, stages: readonly string[], damage: () => void, last = READ, verifies = true) {
  const target = `file://${root}/`
  const next = startAgents(planOf(target, [...stages, last], `verify: ${verifies}`), ['a'], { targets: [target] })
  for (const _ of stages) expect((await next()).results).toMatchObject([{ status: 'ok' }])
  damage()

  const result = (await next()).results[0] as StageResult
  const doubts = result.diagnostics?.filter(({ code }) => code === 'OBJECTS_MISSING') ?? []
  return { ...countOf(result, 'get'), doubts }
}

const firstIn = (root: string): string => `${root}/data/${dataIn(`${root}/data`)[0]}`
const ONE_MISSING = [{ code: 'OBJECTS_MISSING', values: { count: 1 } }]

it.each([
  ['one stage', [tasks(9, PUT)]],
  [
    'a timed stage with a warm-up',
    [`type: execute, duration: 0.1, warmup_period: 0.1, io_rate: 200, workload: [{ ${PUT} }]`],
  ],
  ['a stage that also puts elsewhere', [tasks(60, PUT, PUT.replace('data/', 'other/'))]],
  ['stages with deletes between them', [tasks(9, PUT), tasks(4, 'op: delete, path: data/'), tasks(2, PUT)]],
  [
    'two entries that one delete reaches',
    [tasks(9, PUT), tasks(9, PUT.replace('data/', '"data/b-*"')), tasks(4, 'op: delete, path: data/')],
  ],
  [
    'a folder whose neighbour has deletes in the same stage',
    [
      tasks(30, PUT),
      tasks(30, PUT.replace('data/', 'other/')),
      tasks(20, 'op: delete, path: data/', 'op: delete, path: other/'),
    ],
  ],
])('notices a lost object of the puts of %s', async (_, stages) => {
  const root = tempFolder()
  expect((await getsAfter(tempFolder(), stages, () => {})).doubts).toEqual([])
  expect((await getsAfter(root, stages, () => rmSync(firstIn(root)))).doubts).toMatchObject(ONE_MISSING)
})

it('does not expect all puts from a path that matches only some', async () => {
  const gets = await getsAfter(tempFolder(), [tasks(40, PUT)], () => {}, READ.replace('data/', '"data/*0"'))
  expect(gets.doubts).toEqual([])
})

it.each([
  ['of one size, in a run whose ID may have been used before', [tasks(9, PUT)], 100],
  ['after writes of blocks', [tasks(9, PUT), tasks(9, 'op: write, path: data/, block_size: 8KiB')], 100],
  ['to less than the least size', [tasks(9, VARIED_PUT)], 0],
  ['to another possible size', [tasks(9, VARIED_PUT)], 5000],
  ['with weighted sizes', [tasks(40, WEIGHTED_PUT)], 5000],
  ['with lognormal sizes', [tasks(9, LOGNORMAL_PUT)], 5000],
  ['of a stage with two sizes', [tasks(20, VARIED_PUT, LOGNORMAL_PUT)], 5000],
  ['after deletes', [tasks(9, VARIED_PUT), tasks(4, 'op: delete, path: data/')], 5000],
])('notices a truncated put %s', async (_, stages, bytes) => {
  const root = tempFolder()
  const gets = await getsAfter(root, stages, () => {
    const files = dataIn(`${root}/data`).map((name) => `${root}/data/${name}`)
    truncateSync(files.find((file) => statSync(file).size > bytes) ?? '', bytes)
  })
  expect(gets).toMatchObject({ errors: 1, doubts: [] })
})

it.each([
  ['notices a truncated put', [], 1],
  ['also notices it after a command', ['type: custom, command: "true"'], 1],
])('without verify, it %s', async (_, between, errors) => {
  const root = tempFolder()
  const stages = [tasks(9, VARIED_PUT), ...between]
  const gets = await getsAfter(root, stages, () => truncateSync(firstIn(root), 100), READ, false)
  expect(gets).toMatchObject({ count: 9 - errors, errors })
})

it('accepts only the sizes of a tree and of the puts into it', async () => {
  const root = tempFolder()
  const stages = [TREE, tasks(1, PUT.replace('4KiB', '1KiB'))]
  const gets = await getsAfter(root, stages, () => {
    const prepared = readdirSync(`${root}/data/d1_1`).map((name) => `${root}/data/d1_1/${name}`)
    truncateSync(prepared.find((file) => statSync(file).size === 4096) ?? '', 2048)
  })
  expect(gets).toMatchObject({ count: 4, errors: 1 })
})

it('expects the prepared objects that the log of a replay does not change', async () => {
  const root = tempFolder()
  const fileOf = (number: number): string => `${root}/data/prepared-${String(number).padStart(8, '0')}.dat`
  const rowOf = (name: string, number: number): string => `${name},file://${fileOf(number)},2026-01-01T00:00:00Z,100`
  const deletes = Array.from({ length: 20 }, (_, at) => rowOf('delete', 2 * at))
  writeFileSync(
    `${root}/log.csv`,
    ['op,file,start,bytes', ...deletes, rowOf('delete', 59), rowOf('put', 45)].join('\n'),
  )

  const gets = await getsAfter(root, [PREPARE, `type: replay, log: ${root}/log.csv`], () => {
    rmSync(fileOf(50))
    // Its neighbours are deleted, and too many others for a report to name each.
    rmSync(fileOf(1))
    truncateSync(fileOf(51), 100)
  })
  expect(gets).toMatchObject({ count: 60 - 21 - 3, errors: 2, doubts: ONE_MISSING })
})

it('expects the size of a tree after puts of that size', async () => {
  const root = tempFolder()
  const stages = [TREE, tasks(9, PUT)]
  expect(await getsAfter(root, stages, () => truncateSync(`${root}/data/d1_1/f2`))).toMatchObject({
    count: 4,
    errors: 1,
  })
})

it('expects in each object the size that its stage has put', async () => {
  const root = tempFolder()
  const base = `file://${root}/`
  const engine = startEngine(resolveContainment([base], false))
  const put = (bytes: number) => op('put', base, { size: { kind: 'fixed', bytes } })
  const at = (sequence: number) => context({ sequence, isNewRun: true })

  await runStage(engine, operations([put(8192)], 5), at(1))
  truncateSync(`${root}/${dataIn(root)[0]}`, 4096)
  await runStage(engine, operations([put(4096)], 5), at(2))
  await runStage(engine, operations([put(100), put(200)], 20), at(3))

  const read = execute([op('get', `${base}*`)], { isEpoch: true, durationMs: null, verify: true })
  expect(countOf(await runStage(engine, read, at(4)), 'get')).toMatchObject({ count: 29, errors: 1 })
})

it('does not expect objects in a cleanup of an earlier run, if that run may have deleted them', () => {
  const stages = [PREPARE, PREPARE.replace('data/', 'kept/'), READ.replace('get', 'delete'), 'type: cleanup']
  const plan = parsePlan(planOf('s3://bucket/', stages, 'cleanup_run: earlier'))
  expect(plan.objects?.beforeRun('a', ['a']).ranges.map(({ state }) => state)).toEqual(['unsure', 'there'])
})
