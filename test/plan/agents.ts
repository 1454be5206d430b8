/** Runs the stages of a plan on several engines of this process, without a mesh. */

import { joinFindings } from '../../src/criteria/mod.ts'
import { now, resolveContainment } from '../../src/io/mod.ts'
import { parsePlan } from '../../src/plan/mod.ts'
import { decodeResult, encodeResult } from '../../src/work/results/result-codec.ts'
import type { StageContext } from '../../src/work/types.ts'
import { agentOf, startEngine } from '../io/helpers.ts'
import { optionsOf, TestPlan } from '../io/test-plan.ts'

/** `stages`: the keys of each. `more`: other keys of the plan. */
export function planOf(target: string, stages: readonly string[], more = '', distributed = ''): string {
  const list = stages.map((keys, at) => `    - { order: ${at}, ${keys} }`).join('\n')
  return `target: ${target}\n${more}\ndistributed:\n  ${distributed}\n  stages:\n${list}\n`
}

/** Each call of the result runs the next stage, on these members. */
export function startAgents(yaml: string, names: readonly string[], more: Partial<StageContext> = {}) {
  const plan = parsePlan(yaml)
  const allowed = resolveContainment(
    plan.placesFor('').map(({ uri }) => uri),
    true,
  )
  const common = new TestPlan()
  const engines = names.map((agent) => ({ agent, engine: startEngine(allowed, optionsOf(plan, agent, names), common) }))
  let sequence = 0
  return async (members = names, signal = new AbortController().signal) => {
    const stage = plan.stages[sequence++]
    if (stage === undefined) throw new Error('The plan has no more stages')
    const armed = await Promise.all(
      engines
        .filter(({ agent }) => members.includes(agent))
        .map(async ({ agent, engine }, at) => ({
          agent,
          own: await engine.arm(
            stage.workFor(agent, members),
            agentOf(members, at, { sequence, working: stage.agents ?? members.length, ...more }),
          ),
        })),
    )
    const startAt = now()
    const agents = await Promise.all(
      armed.map(async ({ agent, own }) => ({
        agent,
        result: decodeResult(encodeResult(await own.run({ startAt, signal }))),
      })),
    )
    return { startAt, results: agents.map(({ result }) => result), ...joinFindings(agents) }
  }
}
