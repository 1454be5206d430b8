/** What the plan itself may have changed is excused, and nothing else. */

import { readdirSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { parsePlan } from '../../../src/cli/plan/mod.ts'
import type { StageResult } from '../../../src/io/mod.ts'
import { resolveContainment } from '../../../src/io/mod.ts'
import { planOf, startAgents } from '../../cli/agents.ts'
import { context, countOf, execute, op, operations, runStage, startEngine, tempFolder } from '../helpers.ts'

const PREPARE = 'type: prepare, ensure_objects: [{ base_uri: data/, count: 60, size: 4KiB }]'
const READ = 'type: execute, epochs: 1, workload: [{ op: get, path: data/ }]'

/** Runs all stages but the last, then `damage`, and gives the gets of the last stage. */
async function getsAfter(root: string, stages: readonly string[], damage: () => void) {
  const next = startAgents(planOf(`file://${root}/`, [...stages, READ], 'verify: true'), ['a'])
  for (const _ of stages) expect((await next()).results).toMatchObject([{ status: 'ok' }])
  damage()
  return countOf((await next()).results[0] as StageResult, 'get')
}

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
    truncateSync(fileOf(51), 100)
  })
  expect(gets).toMatchObject({ count: 60 - 21 - 2, errors: 2 })
})

it('expects the size of a tree after puts of that size', async () => {
  const root = tempFolder()
  const tree = 'directory_structure: { width: 1, depth: 1, files_per_dir: 5, dir_mask: d%d_%d, file_mask: f%d }'
  const puts = 'type: hybrid, expected_tasks: 9, workload: [{ op: put, path: data/, size: 4KiB }]'

  const stages = [`${PREPARE.replace('60', '0')}, ${tree}`, puts]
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
  truncateSync(`${root}/${readdirSync(root)[0]}`, 4096)
  await runStage(engine, operations([put(4096)], 5), at(2))
  await runStage(engine, operations([put(100), put(200)], 20), at(3))

  const read = execute([op('get', `${base}*`)], { isEpoch: true, durationMs: null, verify: true })
  expect(countOf(await runStage(engine, read, at(4)), 'get')).toMatchObject({ count: 29, errors: 1 })
})

it('does not expect objects in a cleanup of an earlier run, if that run may have deleted them', () => {
  const stages = [PREPARE, PREPARE.replace('data/', 'kept/'), READ.replace('get', 'delete'), 'type: cleanup']
  const plan = parsePlan(planOf('s3://bucket/', stages, 'cleanup_run: earlier'))
  expect(plan.objects?.beforeRun('a', ['a']).lots.map(({ state }) => state)).toEqual(['unsure', 'there'])
})
