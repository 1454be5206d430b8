/** Refuses the key `interfaces` if nothing would use it. */

import { interfacesOf, isLaneWork } from '../work/lanes/lane-plan.ts'
import type { StageWork } from '../work/types.ts'
import type { WrittenPlan } from './keys/schema.ts'
import type { PlanSource } from './language/source.ts'
import type { ParsedStage } from './stages/read-stages.ts'
import type { Schedule } from './stages/schedule.ts'

export const INTERFACES_UNUSED = 'has no effect: it only applies to workloads and prepares on object storage'

/** Tells whether a work sends requests through interfaces that the plan has chosen. */
function usesInterfaces(work: StageWork): boolean {
  return isLaneWork(work) && interfacesOf(work) !== undefined
}

/** Refuses each key `interfaces` that no connection would follow. */
export function checkInterfacesUsed(
  source: PlanSource,
  { interfaces, distributed: { agents } }: WrittenPlan,
  stages: readonly ParsedStage[],
  schedule: Schedule,
): void {
  const isUsedBy = (name: string): boolean => stages.some((stage) => schedule.worksOf(stage, name).some(usesInterfaces))

  if (interfaces !== undefined && !['', ...agents.flatMap(({ id }) => id ?? [])].some(isUsedBy)) {
    source.refuse(['interfaces'], INTERFACES_UNUSED)
  }
  for (const [at, { id, interfaces: own }] of agents.entries()) {
    if (id === undefined || own === undefined || isUsedBy(id)) continue
    source.refuse(['distributed', 'agents', at, 'interfaces'], INTERFACES_UNUSED)
  }
}
