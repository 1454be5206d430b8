/** The node that takes a submission parses its plan to check it, and needs the same plan a moment later to run it. */

import type { PlanSpec } from '../../barrier/mod.ts'
import { type Plan, parsePlan } from '../../plan/mod.ts'

/** The last submission to this process, until a plan starts. */
let submitted: { readonly submission: string; readonly plan: Plan } | null = null

/** Parses the plan of a submission, and keeps it for `planOfSpec`. Throws PlanError. */
export function parseSubmitted(yaml: string, submission: string): Plan {
  submitted = { submission, plan: parsePlan(yaml, 'the plan') }
  return submitted.plan
}

/** Returns the plan that the members are about to start. Throws PlanError. */
export function planOfSpec({ yaml, submission }: PlanSpec): Plan {
  const kept = submitted?.submission === submission ? submitted.plan : null
  submitted = null
  return kept?.yaml === yaml ? kept : parsePlan(yaml, 'the plan')
}
