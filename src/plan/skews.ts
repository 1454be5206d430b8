/** Refuses a `skew` that a stage couldn't follow. That depends on the whole plan, such as on the objects that it prepares. */

import { skewFault } from '../work/kinds/execute/skew-fault.ts'
import type { PlanContext } from './kinds/mod.ts'
import type { PlanSource } from './language/source.ts'
import type { ParsedStage } from './stages/read-stages.ts'
import type { Schedule } from './stages/schedule.ts'

/** Reports a problem for each `skew` (a Zipf or hot-spot access pattern) that its stage can't follow with the plan's objects. */
export function checkSkews(
  source: PlanSource,
  plan: PlanContext,
  stages: readonly ParsedStage[],
  schedule: Schedule,
): void {
  const agents = plan.agents.length === 0 ? [''] : plan.agents.map(({ name }) => name)

  for (const stage of stages) {
    // Steps copy an entry, but all copies share the object of its skew.
    const places = new Map(stage.ops?.flatMap(({ op, skewAt }) => (skewAt === undefined ? [] : [[op.skew, skewAt]])))
    if (places.size === 0) continue

    const works = agents.flatMap((agent) => schedule.worksOf(stage, agent)).filter((work) => 'ops' in work)
    for (const [skew, path] of places) {
      const faults = works.flatMap((work) => work.ops.filter((op) => op.skew === skew).map((op) => skewFault(op, work)))
      const fault = faults.find((one) => one !== null)
      if (fault !== undefined) source.problem(path, `in stage "${stage.name}" ${fault}`)
    }
  }
}
