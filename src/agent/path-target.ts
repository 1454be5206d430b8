/** A folder that is written as a path means direct I/O for each load that can use it. Each agent finds that out on its own host. */

import { directUnitIn, untilAnswering } from '../io/mod.ts'
import { type Plan, parsePlan } from '../plan/mod.ts'
import { asFolder } from '../shared/uri.ts'
import { logOf } from '../work/kinds/replay/effects.ts'
import { isLaneWork, isOwnOp, isWorkload, urisOf } from '../work/lanes/lane-plan.ts'
import { loadNamesOf } from '../work/lanes/stage-loads.ts'
import { movesData } from '../work/operations.ts'
import { type DirectUnits, whyNotDirect } from '../work/paths.ts'
import { type AgentCause, causeOf } from '../work/results/causes.ts'
import type { Containment, StageContext, StageWork } from '../work/types.ts'

/**
 * Tries direct I/O in an agent's paths, and returns their units. Empty if all loads can use it, or if a mount doesn't answer within `ms`:
 * the first stage that uses that mount says so.
 */
export async function findDirectUnits(
  plan: Plan,
  agent: string,
  containment: Containment,
  ms: number,
): Promise<DirectUnits> {
  const paths = plan.pathsFor(agent)
  const units = new Map<string, number>()
  // The sizes of logged operations are only known when the log is read.
  let mayBuffer = paths.length > 0 && plan.stages.some(({ workFor }) => logOf(workFor(agent)) !== undefined)

  for (const place of plan.placesFor(agent)) {
    const around = paths.filter((path) => place.uri.startsWith(`direct://${asFolder(path)}`))
    if (around.length === 0) continue

    const isAnswering = await untilAnswering([place.uri], ms).then(
      () => true,
      () => false,
    )
    if (!isAnswering) return new Map()

    const unit = directUnitIn(place, containment)
    for (const path of around) units.set(path, stricterOf(unit, units.get(path) ?? unit))
    mayBuffer ||= whyNotDirect(place.uri, unit, [...(place.blocks ?? []), ...(place.ranges ?? [])]) !== null
  }
  return mayBuffer ? units : new Map()
}

function stricterOf(unit: number, other: number): number {
  return unit === 0 || other === 0 ? 0 : Math.max(unit, other)
}

/** Returns the plan as this host runs it: the loads that can't use direct I/O with these units are buffered. */
export function planWithUnits(plan: Plan, units: DirectUnits): Plan {
  return units.size === 0 ? plan : parsePlan(plan.yaml, 'the plan', new Map(), [], null, units)
}

/** Returns a note for each load of a stage that is buffered, although its target is a path. Their rows then say so. */
export function bufferedLoads(work: StageWork, context: StageContext, units: DirectUnits): AgentCause[] {
  // Stages without lanes have their own evidence, and a cleanup moves no data.
  if (units.size === 0 || !isLaneWork(work) || 'putUris' in work) return []

  if (isWorkload(work)) {
    const names = loadNamesOf(work, context)
    return work.ops.flatMap((op, position) => {
      if (op.notDirect === undefined || !movesData(op.op) || !isOwnOp(op, context)) return []
      const load = names.get(position)
      return causeOf('DIRECT_NOT_USED', { ...op.notDirect, ...(load !== undefined && { load }) })
    })
  }

  // A prepare puts whole files, which may have any size.
  const uses = (path: string): boolean => urisOf(work).some((uri) => uri.startsWith(`file://${asFolder(path)}`))
  const [why] = [...units].flatMap(([path, unit]) => (uses(path) && whyNotDirect(path, unit, [])) || [])
  return why === undefined ? [] : [causeOf('DIRECT_NOT_USED', why)]
}
