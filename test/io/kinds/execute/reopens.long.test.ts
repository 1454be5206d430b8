import { expect, it } from 'vitest'
import { resolveContainment } from '../../../../src/io/mod.ts'
import { parsePlan } from '../../../../src/plan/mod.ts'
import { context, onCleanup, runStage, tempFolder } from '../../helpers.ts'
import { createTestEngine } from '../../test-plan.ts'

it('only random blocks of more files than a lane keeps open are said to include the opens', async () => {
  const target = `file://${tempFolder()}/`
  const reads = (concurrency: number, order: string) => ({
    name: `${order}-${concurrency}`,
    type: 'execute',
    duration: '100ms',
    concurrency,
    workload: [{ op: 'read', path: 'data/*', pattern: order }],
  })
  const prepare = { ensure_objects: [{ base_uri: 'data/', count: 257, size: 4096 }] }
  const stages = [{ type: 'prepare' }, reads(32, 'random'), reads(1, 'random'), reads(32, 'sequential')]
  const engine = createTestEngine(resolveContainment([target], true), {})
  onCleanup(() => engine.close())

  const said: boolean[] = []
  for (const [at, { workFor }] of parsePlan(JSON.stringify({ target, prepare, stages })).stages.entries()) {
    const { limits } = await runStage(engine, workFor('agent-1'), context({ sequence: at + 1 }))
    said.push(limits.some((text) => text.includes('opening their files')))
  }
  expect(said).toEqual([false, true, false, false])
})
