/** Runs stages on one engine for each agent, and prints their results as JSON. It reads `{ folder, agents, works }` from its input. */

import { randomUUID } from 'node:crypto'
import { readFileSync } from 'node:fs'
import process from 'node:process'
import { now, resolveContainment } from '../../src/io/mod.ts'
import type { StageResult, StageWork } from '../../src/work/types.ts'
import { createTestEngine, TestPlan } from './test-plan.ts'
import { agentOf } from './works.ts'

const given: { folder: string; agents: string[]; works: StageWork[] } = JSON.parse(readFileSync(0, 'utf8'))
const plan = new TestPlan(randomUUID())
const containment = resolveContainment([given.folder], false)
const engines = given.agents.map(() => createTestEngine(containment, { stages: given.works }, plan))
const results: StageResult[][] = []
for (const work of given.works) {
  const armed = engines.map((engine, at) => engine.arm(work, agentOf(given.agents, at)))
  const stages = await Promise.all(armed)
  await Promise.all(stages.map((stage) => stage.finishArming({ signal: AbortSignal.timeout(50_000) })))
  results.push(
    await Promise.all(stages.map((stage) => stage.run({ startAt: now(), signal: AbortSignal.timeout(50_000) }))),
  )
}
await Promise.all(engines.map((engine) => engine.close()))
process.stdout.write(JSON.stringify(results))
