/** Which agents take part: those that the plan names, or the number on the command line, or the number in the plan. */

import type { Wanted } from '../barrier/mod.ts'
import type { Plan } from './types.ts'

/** The fewest agents that keep a majority if one is lost. Pods, Slurm jobs and tests between agents have this many by default. */
export const SEVERAL_AGENTS = 3

/**
 * Returns which agents a run waits for: those that the plan names, else `agents`, else what the plan asks for. In the cleanup of an earlier
 * run, an `agents` below the number of names wins, so that it doesn't wait for lost agents.
 * `agents`: the number from the command line; null if it has none.
 */
export function wantedAgents(plan: Plan, agents: number | null): Wanted {
  const { wanted } = plan
  const needsNames = wanted.kind === 'names' && !cleansWithFewer(plan, agents)
  return agents === null || needsNames ? wanted : { kind: 'count', count: agents }
}

/** The cleanup of an earlier run doesn't wait for agents that were lost. Its result names them. */
function cleansWithFewer({ wanted, outline }: Plan, agents: number | null): boolean {
  return (
    outline.removal?.run !== undefined && wanted.kind === 'names' && agents !== null && agents < wanted.names.length
  )
}

/** The highest value of `agents` in the steps of a plan; 0 without such steps. */
export function mostAgents(stages: Plan['stages']): number {
  return Math.max(0, ...stages.map(({ agents }) => agents ?? 0))
}

/**
 * Returns why a plan doesn't fit `--agents`: it names a different number of agents, or its steps need more. A new run is refused then.
 * Null otherwise, and for the cleanup of an earlier run with fewer agents, where the flag does count.
 */
export function agentsNotice(plan: Plan, agents: number | null): string | null {
  const { wanted, stages } = plan
  if (cleansWithFewer(plan, agents)) return null
  if (agents !== null && wanted.kind !== 'names' && agents < mostAgents(stages)) {
    return `the steps go up to ${mostAgents(stages)} agents, but the run has only ${agents}; use more agents, or remove the higher steps`
  }
  if (agents === null || wanted.kind !== 'names' || wanted.names.length === agents) return null
  const names = wanted.names.join(', ')
  return `the plan names its agents (${names}), so --agents ${agents} has no effect; leave it out, or remove the ids in distributed.agents to choose by number`
}

/** Whether any barrier of the plan waits for lost agents to come back. */
export function hasRejoin({ stages }: Pick<Plan, 'stages'>): boolean {
  return stages.some(({ spec }) => spec.barrier.rejoinMs !== undefined)
}

/** Returns a notice if the plan has `rejoin` but fewer than the 3 agents that this needs; otherwise null. */
export function rejoinNotice(plan: Plan, agents: number | null): string | null {
  const wanted = wantedAgents(plan, agents)
  const count = wanted.kind === 'all' ? null : wanted.kind === 'count' ? wanted.count : wanted.names.length
  if (count === null || count >= 3 || !hasRejoin(plan)) return null
  return `rejoin needs 3 or more agents, and this run has ${count}: if one is lost, no majority is left to let it back in`
}

/** Returns the number of agents for a command that starts several by default: three, unless the plan has its own number or needs more. */
export function severalAgents({ neededAgents }: Plan): number {
  return neededAgents?.isExact ? neededAgents.count : Math.max(neededAgents?.count ?? 0, SEVERAL_AGENTS)
}

/**
 * Returns names for the agents that a command starts: first those in the plan, so that it can start, then agent-N up to the wanted number.
 * `agents`: from the command line; null for the number that the plan needs, or else one.
 */
export function localPeerNames({ wanted, neededAgents }: Plan, agents: number | null): string[] {
  const names = wanted.kind === 'names' ? [...wanted.names] : []
  const count = agents ?? neededAgents?.count ?? 1
  for (let number = names.length + 1; names.length < count; number += 1) {
    const name = `agent-${number}`
    if (!names.includes(name)) names.push(name)
  }
  return names
}
