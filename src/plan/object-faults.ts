/** Finds the stages that can't work with the objects that earlier ones leave. That may depend on the number of agents. Pure. */

import { isMissingHere } from '../shared/system/paths.ts'
import { crewOf } from '../work/crew.ts'
import { afterStage } from '../work/inventory/after.ts'
import { hasOwnEndpoints, marksOf } from '../work/inventory/common-folders.ts'
import { entryFaults, idealOutcome, prepareFault } from '../work/inventory/foresight.ts'
import { effectsOf } from '../work/kinds/effects.ts'
import { treeFiles } from '../work/objects/amounts.ts'
import { folderRenameFault } from '../work/objects/folder-paths.ts'
import type { ExecuteWork } from '../work/types.ts'
import type { Path } from './language/schema-walk.ts'
import { type ChangedFrom, PlanSource } from './language/source.ts'
import type { ParsedStage } from './stages/read-stages.ts'
import type { Schedule } from './stages/schedule.ts'
import type { Notice, ObjectFault, Plan } from './types.ts'

/** Agents with other places or roles have inventories of their own. This many of them are played. */
const VIEWS_MAX = 16
/** Dividing the objects of a larger set may take minutes, so the agents find its faults. */
const OBJECTS_MAX = 1_000_000_000

const OWN_ENDPOINTS =
  'each target counts as a separate storage system, with all objects. If they lead to the same one, set distributed.shared_filesystem: true'

/**
 * Simulates which objects exist from stage to stage with these agents, and returns the entries and prepares that then can't work, such as a
 * get after all objects were deleted.
 */
export function objectFaults(
  plan: Plan,
  schedule: Schedule,
  source: PlanSource,
  members: readonly string[],
): ObjectFault[] {
  const rolesOf = (agent: string): string => {
    const number = String(members.indexOf(agent) + 1)
    return schedule.whole.ops.map(({ agents }) => agents?.some((one) => one === agent || one === number)).join()
  }
  const views = plan
    .alike(members)
    .flatMap((same) => [...Map.groupBy(same, rolesOf).values()].flatMap((names) => names.slice(0, 1)))
  const all = views.slice(0, VIEWS_MAX).flatMap((agent) => [...faultsOf(agent, members, plan, schedule, source)])

  // Later steps and other agents repeat the fault of an entry.
  const byPlace = Map.groupBy(all, ({ path, isCertain }) => [...path, isCertain].join())
  return [...byPlace.values()].flatMap((same) => same.slice(0, 1))
}

function* faultsOf(
  agent: string,
  members: readonly string[],
  plan: Plan,
  schedule: Schedule,
  source: PlanSource,
): Iterable<ObjectFault> {
  const running = plan.stages.filter(({ agents = 0 }) => agents <= members.length)
  const iterations = running.map((planned) => ({ planned, effects: effectsOf(planned.workFor(agent, members)) }))
  const entries = [
    ...new Map(
      iterations
        .flatMap(({ effects }) => (effects.loads ?? effects.scripts)?.ops ?? [])
        .map((op) => [op.op + op.uris, op]),
    ).values(),
  ]

  let inventory = schedule.preparedSets.beforeRun(schedule.placeOf(agent, members))
  let mayHaveAnything = false
  let hasMarkers = false
  for (const { planned, effects } of iterations) {
    const { position, name, agents: working = members.length, turn, before = [], during = [], stopWhen } = planned
    const { prepares, loads } = effects
    if (loads !== undefined && isTooLarge(loads)) return

    const stage = schedule.stageAt(position) as ParsedStage
    const mayBeLeftOut = (stopWhen != null || stage.repeats.rounds !== null) && schedule.stageAt(position - 1) === stage
    const crew = crewOf({
      agent,
      agents: members,
      working,
      targets: plan.targetsFor(agent),
      ...(turn && { turnOf: turn }),
    })

    if (before.length > 0) {
      inventory = afterStage(inventory, { isUnknown: true }, idealOutcome({ isUnknown: true }, crew))
      mayHaveAnything = true
    }

    const ofStage = prepares === undefined ? loads && renameFault(loads) : prepareFault(inventory, prepares)
    if (ofStage != null) {
      const path = placeOfKey(prepares === undefined ? 'workload' : 'ensure_objects', stage, source)
      yield { path, message: `: stage "${name}" ${ofStage}`, isCertain: true }
    }

    if (!hasMarkers && hasOwnEndpoints(effects)) {
      yield { path: ['distributed', 'agents'], message: `: in stage "${name}", ${OWN_ENDPOINTS}`, isCertain: false }
    }
    hasMarkers ||= marksOf(inventory, effects, crew).length > 0

    // Whether a rule ends the steps in time depends on the storage.
    const isChecked = loads !== undefined && !mayBeLeftOut
    const hindsight = { entries, mayHaveAnything, isMissingHere }
    for (const fault of isChecked ? entryFaults(inventory, loads, crew, hindsight) : []) {
      const { op, pattern } = loads?.ops[fault.position] ?? {}
      const list = placeOfKey('workload', stage, source)
      // Entries that the storage lacks are left out, so positions may differ.
      const path = source.has([...list, loads?.ops.length ?? 0]) ? list : [...list, fault.position]
      const isCertain = fault.isCertain && !stage.common.optional
      yield { path, message: `: in stage "${name}", the ${op} of "${pattern}" ${fault.text}`, isCertain }
    }

    const all = during.length === 0 ? effects : ({ ...effects, isUnknown: true } as const)
    const outcome = idealOutcome(all, crew)
    inventory = afterStage(inventory, all, mayBeLeftOut ? { ...outcome, receipts: new Map() } : outcome)
    if (all.cleans !== undefined) mayHaveAnything = false
    mayHaveAnything ||= all.isUnknown === true || loads?.loggedOps != null
  }
}

function isTooLarge({ prepared, trees }: ExecuteWork): boolean {
  return [...prepared.map(({ count }) => count), ...trees.map(treeFiles)].some((count) => count > OBJECTS_MAX)
}

function renameFault({ ops }: ExecuteWork): string | null {
  const fault = folderRenameFault(ops)
  return fault && `can't work. ${fault}`
}

/** In the stage, or else where the plan has it for all stages. */
function placeOfKey(key: string, { keys, path }: ParsedStage, source: PlanSource): Path {
  return [[...keys, key], [key], ['prepare', key]].find((one) => source.has(one)) ?? path
}

/**
 * Throws PlanError if any of these faults about missing objects has `isCertain`. Otherwise returns them as notices with their lines in the
 * plan. `text` and `file`: as for `parsePlan`.
 */
export function reportFaults(
  faults: readonly ObjectFault[],
  text: string,
  file: string | ChangedFrom,
): readonly Notice[] {
  if (faults.length === 0) return []

  const source = new PlanSource(text, file)
  for (const { path, message, isCertain } of faults) {
    if (isCertain) source.problem(path, message)
    else source.notice(path, message)
  }
  source.finish()
  return source.notices
}
