/** Says which agents have the same work in an iteration. Only those are compared with each other. Pure. */

import type { IterationOutline } from '../criteria/mod.ts'
import { effectsOf } from '../work/kinds/effects.ts'
import { isLaneWork, laneGroups } from '../work/lanes/lane-plan.ts'
import { treeFiles } from '../work/objects/amounts.ts'
import { kinds, namedAgents, rolesIn, type Shares } from './kinds/mod.ts'
import type { PlanStage } from './types.ts'

/**
 * Groups the members by their work in an iteration, and returns all groups but the largest, for `otherWork` of the outline. Empty if all do
 * the same, or if the work has no lanes.
 */
export function otherWorkIn(stage: PlanStage, members: readonly string[], shares: Shares): string[][] {
  const workByAgent = new Map<string, string>()

  for (const { work, names } of shares) {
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

/** Returns which operations each group of agents performs, for `onlyOps` of the outline. Empty unless entries name their agents. */
export function onlyOpsIn(shares: Shares): NonNullable<IterationOutline['onlyOps']> {
  const withRoles = shares.flatMap(({ work, ...share }) =>
    'ops' in work && namedAgents(work).length > 0 ? { ...share, work } : [],
  )

  return rolesIn(withRoles).map(({ names, mixes }) => {
    const performed = mixes.flatMap(({ ops }) => ops).map(({ op }) => op)
    return { agents: [...names], ops: [...new Set(performed)] }
  })
}

/**
 * Returns how many objects an iteration must prepare, for `dueObjects` of the outline: one total for the agents that share their object
 * sets, or one for each agent with isolated sets. Empty unless the iteration prepares objects.
 */
export function dueObjectsIn(shares: Shares): NonNullable<IterationOutline['dueObjects']> {
  const members = shares.flatMap(({ names }) => names)
  const due = new Map<string, { agents: string[]; objects: number }>()

  for (const { work, names } of shares) {
    const { objects = [], trees = [], sharing } = effectsOf(work).prepares ?? {}
    const sets = [...objects, ...trees.map((tree) => ({ ...tree, count: treeFiles(tree) }))]

    for (const { count, sharers = members } of sets) {
      const groups = sharing === 'isolated' ? names.map((name) => [name]) : [[...sharers]]
      // Agents with different work may share a set. It counts for the first of them.
      for (const agents of groups.filter(([first = '']) => names.includes(first))) {
        due.set(agents.join(), { agents, objects: count + (due.get(agents.join())?.objects ?? 0) })
      }
    }
  }
  return [...due.values()]
}
