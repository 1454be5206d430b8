/** Real lanes on storage that fails in part, or is frozen when the stage begins. */

import { execFileSync, spawnSync } from 'node:child_process'
import { readdirSync, renameSync } from 'node:fs'
import path from 'node:path'
import { expect, it } from 'vitest'
import { withCommands } from '../../../src/io/mod.ts'
import { now } from '../../../src/io/system/clock.ts'
import { parsePlan } from '../../../src/plan/mod.ts'
import type { StageProgress, StageWork } from '../../../src/work/types.ts'
import {
  allowing,
  context,
  execute,
  isRoot,
  mountSmall,
  objectSet,
  onCleanup,
  onFiles,
  op,
  prepare,
  runStage,
} from '../helpers.ts'

const RATE = { opsPerSecond: 400, arrivals: 'fixed' } as const

/** Calls each function once, at the first progress after its second. */
function at(...steps: [number, () => void][]): { onProgress(progress: StageProgress): void } {
  return {
    onProgress: ({ seconds }) => {
      if (seconds >= (steps[0]?.[0] ?? Number.POSITIVE_INFINITY)) steps.shift()?.[1]()
    },
  }
}

it('one file of twenty is away twice, and the failures of each time are one burst', async () => {
  const { base, folder, engine } = onFiles()
  const prepared = [objectSet(base, { count: 20 })]
  await runStage(engine, prepare(prepared))
  const file = path.join(
    folder,
    'data',
    readdirSync(path.join(folder, 'data')).find((name) => name.startsWith('prepared')) ?? '',
  )
  const [away, back] = [() => renameSync(file, `${folder}/away`), () => renameSync(`${folder}/away`, file)]
  const work = execute([op('get', `${base}prepared-*`)], { prepared, rate: RATE, durationMs: 6000 })
  const { pauses, partialOutages, failing } = await runStage(
    engine,
    work,
    context(),
    at([0, away], [2.2, back], [3.6, away]),
  )
  expect([pauses, partialOutages]).toEqual([[], []])
  expect(failing?.byOp).toMatchObject([{ op: 'get' }, { op: 'get' }])
  expect(failing?.byOp?.map(({ ms }) => ms > 1000)).toEqual([true, true])
  expect(failing?.byOp?.[1]?.succeededBefore).toBeGreaterThan(300)
})

it
  .skipIf(!isRoot)
  .each(['type: integrity, objects: 10', 'type: execute, workload: [{ op: put, path: new/, object_size: 4096 }]'])(
  'a file system that is frozen at the start is a pause, and no fault of the agent: %s',
  async (keys) => {
    const { base, folder, engine } = onFiles('file', mountSmall(32 * 2 ** 20))
    const plan = parsePlan(`target: ${base}\nio_rate: { iops: 100 }\nstages: [{ duration: 3s, ${keys} }]`)
    const armed = await engine.arm(plan.stages[0]?.workFor('agent-1') as StageWork, context())
    execFileSync('fsfreeze', ['-f', folder])
    const thaw = (): void => void spawnSync('fsfreeze', ['-u', folder])
    onCleanup(thaw)
    const result = await armed.run({ startAt: now(), signal: new AbortController().signal, ...at([2, thaw]) })
    expect(result).toMatchObject({ status: 'ok', measuring: { stalledMs: 0 }, partialOutages: [] })
    expect(result.pauses).toHaveLength(1)
    expect(result.pauses?.[0]?.ms).toBeGreaterThan(1500)
  },
)

it('a command waits for a load that starts after a listing', async () => {
  const { base, folder, engine } = onFiles()
  await runStage(engine, prepare([objectSet(base, { count: 5 })]))
  const armed = await engine.arm(execute([op('get', `${base}*`)], { rate: RATE, durationMs: 2000 }), context())
  const command = { name: 'x', atMs: 0, command: 'true', args: [], env: {}, timeoutMs: null }
  const run = withCommands(armed.run, [command], {
    context: context(),
    containment: { ...allowing(folder), allowExec: true },
  })
  const seconds: number[] = []
  const onProgress = (progress: StageProgress): void => void seconds.push(progress.seconds)
  const { actions } = await run({ startAt: now(), signal: new AbortController().signal, onProgress })
  expect([seconds[0], actions?.[0]?.exitCode]).toEqual([0, 0])
  expect(actions?.[0]?.atMs).toBeGreaterThanOrEqual(Math.floor(1000 * (seconds[1] ?? 0)) - 50)
})
