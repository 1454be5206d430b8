/** Plays the results of a run on the inventory, so that the command can say which objects are there, and whose they are. Pure. */

import type { Plan, PlanStage } from '../../plan/mod.ts'
import type { StageSummary } from '../../results/mod.ts'
import { crewOf } from '../../work/crew.ts'
import { afterStage } from '../../work/inventory/after.ts'
import type { Receipt } from '../../work/inventory/effects.ts'
import { idealOutcome } from '../../work/inventory/foresight.ts'
import type { StageEffects } from '../../work/inventory/interruption.ts'
import type { Inventory } from '../../work/inventory/inventory.ts'
import { effectsOf } from '../../work/kinds/effects.ts'

/** An agent, whose inventory it is, and all agents of the run. */
export interface Viewer {
  readonly agent: string
  readonly agents: readonly string[]
}

/** Returns what the iteration `sequence` does to objects on one agent, and the agents with which that agent shares the work. */
export function effectsIn(plan: Plan, sequence: number, { agent, agents }: Viewer): StageEffects {
  const { workFor, turn, agents: working = agents.length } = plan.stages[sequence - 1] as PlanStage
  const crew = crewOf({ agent, agents, working, targets: plan.targetsFor(agent), ...(turn && { turnOf: turn }) })
  return { effects: effectsOf(workFor(agent, agents)), crew }
}

/**
 * Replays the results of these stages, and returns one agent's inventory of objects after them. Summaries don't say which objects a
 * workload has taken, so it counts as done according to plan.
 */
export function inventoryAfter(plan: Plan, stages: readonly StageSummary[], viewer: Viewer): Inventory {
  let inventory = plan.objects.beforeRun(viewer.agent, viewer.agents)
  for (const stage of stages.filter(({ skipped }) => !skipped)) {
    const { effects, crew } = effectsIn(plan, stage.sequence, viewer)
    const ideal = idealOutcome(effects, crew)
    inventory = afterStage(
      inventory,
      effects,
      effects.loads === undefined ? { ...ideal, receipts: receiptsIn(stage) } : ideal,
    )
  }
  return inventory
}

function receiptsIn({ agents }: StageSummary): Map<string, Receipt> {
  const finished = agents.filter(({ status, partial }) => status === 'ok' && !partial)
  return new Map(
    finished.map(({ name, kept }) => [
      name,
      { isFinished: true, hasKeptObjects: kept !== undefined, ...(kept && { forInventory: { kept } }) },
    ]),
  )
}
