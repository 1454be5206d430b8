/** Puts the names of `--interfaces` into a plan. */

import { withChanges } from './changes.ts'
import { INTERFACES_UNUSED } from './interfaces.ts'
import { PlanError } from './language/errors.ts'
import { parsePlan } from './parse.ts'
import type { Plan } from './types.ts'

/** Returns the plan with these names as its key `interfaces`. Throws PlanError if no connection would follow them. */
export function withInterfaces(plan: Plan, names: readonly string[]): Plan {
  const changed = parsePlan(
    withChanges(plan.yaml, [{ path: ['interfaces'], value: names }]),
    'the plan with --interfaces',
  )
  if (changed.notices.some(({ unused }) => unused?.why === INTERFACES_UNUSED)) {
    throw new PlanError('PLAN_INVALID', `--interfaces ${INTERFACES_UNUSED}`)
  }
  // The notices have the lines of the user's file.
  return { ...changed, notices: plan.notices }
}
