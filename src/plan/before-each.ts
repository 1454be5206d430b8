/** `run --before-each`: adds a shell command to `before` of each measured stage. Pure. */

import { withChanges } from './changes.ts'
import { checkPlan } from './keys/check-keys.ts'
import { PlanError } from './language/errors.ts'
import { valueAt } from './language/plain-values.ts'
import type { Path } from './language/schema-walk.ts'
import { PlanSource } from './language/source.ts'
import { parsePlan } from './parse.ts'
import { placesOfStages } from './stages/read-stages.ts'
import type { Plan } from './types.ts'

/**
 * Returns the plan with `sh -c TEXT` after the commands that its measured stages have in `before`. It is in the plan's YAML, so a resume
 * runs it too. Throws PlanError if no stage measures.
 */
export function withBeforeEach(plan: Plan, text: string): Plan {
  const source = new PlanSource(plan.yaml, 'the plan')
  const paths = measuredIn(plan, source).map((stage) => [...stage, 'before'])
  if (paths.length === 0) {
    throw new PlanError('PLAN_INVALID', '--before-each: nobody would run it, because no stage of this run measures')
  }

  const command = { command: 'sh', args: ['-c', text] }
  const changes = paths.map((path) => ({ path, value: [valueAt(source.value, path) ?? [], command].flat() }))
  // The notices have the lines of the user's file.
  return { ...parsePlan(withChanges(plan.yaml, changes), 'the plan with --before-each'), notices: plan.notices }
}

/** Where the YAML has the stages that run and measure. A plan without `stages` has the keys of its workload at the top. */
function measuredIn({ outline: { stages } }: Plan, source: PlanSource): Path[] {
  // Stages are only left out by their type.
  const running = placesOfStages(checkPlan(source))?.filter(({ type }) => stages.some((one) => one.type === type))
  return stages.flatMap(({ metrics }, at) => (metrics.length === 0 ? [] : [running?.[at]?.path ?? []]))
}
