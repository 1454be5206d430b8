/** How many agents a command starts for a plan if no flag says so, and why. Pure. */

import type { WrittenPlan } from './keys/schema.ts'
import type { PlanContext } from './kinds/mod.ts'
import { resolveBarrier } from './stages/barriers.ts'
import type { ParsedStage } from './stages/read-stages.ts'
import type { NeededAgents } from './types.ts'
import { SEVERAL_AGENTS } from './wanted.ts'

/**
 * Returns the number of agents that a plan asks for; null if it asks for nothing that needs more than one. `stages` includes the skipped
 * ones, so that `--prepare-only` prepares for the agents that a later run starts.
 */
export function neededAgents(
  written: WrittenPlan,
  plan: PlanContext,
  stages: readonly ParsedStage[],
): NeededAgents | null {
  const ofRun = plan.leftBehind?.agents
  if (ofRun !== undefined) return { count: ofRun, why: `the run had ${ofRun}`, isExact: true }

  if (plan.agents.length > 0) return { count: plan.agents.length, why: 'the plan lists them', isExact: true }

  const ofSteps = Math.max(0, ...stages.flatMap((stage) => stepsOf(stage, 'agents').map(Number)))
  if (ofSteps > 0) return { count: ofSteps, why: `the plan's steps go up to ${ofSteps}`, isExact: true }

  const named = [...(plan.agentNames ?? []), ...stages.flatMap(namesIn)]
  const needs = [
    ...named.map((name) => ({ count: numberOf(name), why: `the plan names agent-${numberOf(name)}` })),
    ...stages.flatMap((stage) => featuresOf(written, stage)).map((why) => ({ count: SEVERAL_AGENTS, why })),
  ]
  const [most] = needs.toSorted((a, b) => b.count - a.count)
  return most === undefined || most.count < 2 ? null : { ...most, isExact: false }
}

function stepsOf({ repeats }: ParsedStage, name: string): readonly string[] {
  return repeats.settings.find(({ setting }) => setting === name)?.values ?? []
}

/** The agents that a stage's entries, commands and turns name. */
function namesIn(stage: ParsedStage): string[] {
  const ofEntries = (stage.ops ?? []).flatMap(({ agents = [] }) => agents)
  const ofCommands = [...stage.before, ...stage.during].flatMap(({ on }) => on ?? [])
  return [...ofEntries, ...ofCommands, ...stepsOf(stage, 'agent')]
}

/** The number of a local agent, such as 2 for "2" or "agent-2"; 0 for any other name. */
function numberOf(name: string): number {
  return Number(/^(?:agent-)?(\d{1,3})$/.exec(name)?.[1] ?? 0)
}

/** The reasons for which a stage makes no sense with one agent. */
function featuresOf(written: WrittenPlan, { type, common, needsSeveral }: ParsedStage): string[] {
  const hasRejoin = resolveBarrier(written, type, common.barrier, 'always').rejoinMs !== undefined
  const features = [...(hasRejoin ? ['rejoin'] : []), ...(needsSeveral === undefined ? [] : [needsSeveral])]
  return features.map((feature) => `the plan has ${feature}`)
}
