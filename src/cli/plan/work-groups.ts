/** Says which agents have the same work in an iteration. Only those are compared with each other. Pure. */

import { isLaneWork, laneGroups } from '../../io/mod.ts'
import { kinds } from '../kinds/mod.ts'
import type { PlanStage } from './types.ts'

/** For `otherWork` of the outline: all groups but the largest. `alike`: the members, grouped by their own settings. */
export function otherWorkIn(
  stage: PlanStage,
  members: readonly string[],
  alike: readonly (readonly string[])[],
): string[][] {
  const workByAgent = new Map<string, string>()

  for (const names of alike) {
    const work = stage.workFor(names[0] ?? '', members)
    if (!isLaneWork(work)) return []

    // It has what only the kind knows, such as the number of accelerators.
    const description = kinds[stage.type].describe(work, [{ work, agents: 1 }])

    for (const agent of names) {
      const lanes = laneGroups(work, { agent })
      workByAgent.set(agent, JSON.stringify([description, lanes]))
    }
  }

  const groups = [...Map.groupBy(members, (name) => workByAgent.get(name)).values()]
  return groups.sort((a, b) => b.length - a.length).slice(1)
}
