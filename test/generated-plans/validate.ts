/** Reads a plan as `paceline validate` does. */

import { describePlan, type Plan, PlanError, parsePlan, withAgents } from '../../src/plan/mod.ts'
import { agentsOf, type Case, yamlOf } from './case.ts'
import type { Iteration, Refusal } from './oracle/evidence.ts'

export function validate(given: Case, yaml = yamlOf(given.plan)): Plan | Refusal {
  try {
    const plan = withAgents(parsePlan(yaml), agentsOf(given))
    describePlan(plan, given.agents)
    return plan
  } catch (error) {
    if (error instanceof PlanError) return { problems: error.problems }
    throw error
  }
}

/** An outline has the values of steps as text: `2`, `12KiB` or `agent-1`. */
function valueIn(text: string): number | string {
  const [, digits, unit] = /^(\d+) ?(KiB)?$/.exec(text) ?? []
  return digits === undefined ? text : Number(digits) * (unit === undefined ? 1 : 1024)
}

/** The stage and the step of each iteration. */
export function iterationsOf({ outline }: Plan): Pick<Iteration, 'sequence' | 'stage' | 'step'>[] {
  return outline.stages.flatMap(({ name, iterations }) =>
    iterations.map(({ sequence, steps }) => ({
      sequence,
      stage: name,
      step: Object.fromEntries(steps.map(({ setting, value }) => [setting, valueIn(value)])),
    })),
  )
}
