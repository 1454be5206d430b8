/** Tells the cleanup of an earlier run which hosts it lacks. Pure. */

import { type Plan, parsePlan, withLeftBehind } from '../../../plan/mod.ts'
import { plural } from '../../../shared/format.ts'
import type { PlannedHost } from './host-list.ts'

/**
 * Returns the cleanup plan of an earlier run, with the planned hosts that aren't ready listed as absent in its `left_behind`. `nodes`: how
 * many the command has asked Slurm for. Slurm doesn't say which nodes it has left out, so only their number is listed, unless the plan
 * names its agents.
 */
export function withAbsent(
  plan: Plan,
  planned: readonly PlannedHost[],
  ready: readonly PlannedHost[],
  nodes: number | null,
): Plan {
  const present = new Set(ready.map(({ name }) => name))
  const named = planned.flatMap(({ name }) => (present.has(name) ? [] : name))
  const lacking = plan.wanted.kind === 'names' ? 0 : (nodes ?? 0) - planned.length
  const absent = [...named, ...(lacking > 0 ? [plural(lacking, 'Slurm node')] : [])]

  // The plan may be that of an earlier cleanup, which lacked other hosts.
  return { ...parsePlan(withLeftBehind(plan.yaml, { absent }), 'the plan'), notices: plan.notices }
}
