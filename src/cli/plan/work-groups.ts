/** Says which agents have the same work in an iteration. Only those are compared with each other. Pure. */

import { isLaneWork, laneGroups } from '../../io/mod.ts'
import { kinds, namedAgents, rolesIn, type Shares } from '../kinds/mod.ts'
import type { IterationOutline } from '../model/mod.ts'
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
    const description = kinds[stage.type].describe(work, [{ work, agents: 1, names: [''], hasAnyRole: true }])

    for (const agent of names) {
      const lanes = laneGroups(work, { agent })
      workByAgent.set(agent, JSON.stringify([description, lanes]))
    }
  }

  const groups = [...Map.groupBy(members, (name) => workByAgent.get(name)).values()]
  return groups.sort((a, b) => b.length - a.length).slice(1)
}

/** For `onlyOps` of the outline. Empty unless entries name their agents. */
export function onlyOpsIn(shares: Shares): NonNullable<IterationOutline['onlyOps']> {
  const withRoles = shares.flatMap(({ work, ...share }) =>
    'ops' in work && namedAgents(work).length > 0 ? { ...share, work } : [],
  )

  return rolesIn(withRoles).map(({ names, mixes }) => {
    const performed = mixes.flatMap(({ ops }) => ops).map(({ op }) => op)
    return { agents: [...names], ops: [...new Set(performed)] }
  })
}
