/** What each agent does in a workload. It asks the function by which the engine sets up its lanes, so announcements match the load. Pure. */

import { sum } from '../../../shared/numbers.ts'
import { laneGroups } from '../../../work/lanes/lane-plan.ts'
import type { ExecuteWork, RateSpec, WorkloadOp } from '../../../work/types.ts'
import type { Shares } from '../kind.ts'

/** Entries that share their lanes and a rate. */
export interface Mix {
  readonly ops: readonly WorkloadOp[]
  readonly rate: RateSpec
}

/** Agents that perform the same entries. Idle agents have no mixes. */
export interface Role {
  readonly work: ExecuteWork
  readonly names: readonly string[]
  readonly mixes: readonly Mix[]
}

/**
 * Returns the workload entries that one agent performs, in groups that share lanes and a rate. `who` null: an agent that performs all
 * entries.
 */
export function mixesOf(work: ExecuteWork, who: { readonly agent: string } | null): Mix[] {
  return laneGroups(work, who).map(({ ops, rate }) => ({ ops: ops.flatMap((at) => work.ops[at] ?? []), rate }))
}

/** Returns the names of the agents that workload entries are limited to by their key `agents`. */
export function namedAgents({ ops }: ExecuteWork): string[] {
  return [...new Set(ops.flatMap(({ agents = [] }) => agents))]
}

/**
 * Splits the agents of an iteration into groups with the same work, and returns each group with the operations that it performs. An agent
 * that a workload entry names in its key `agents` gets a group of its own.
 */
export function rolesIn(shares: Shares<ExecuteWork>): Role[] {
  return shares.flatMap(({ work, names: all, hasAnyRole }) => {
    const named = new Set(namedAgents(work))
    const groups = Map.groupBy(all, (name) => (named.has(name) ? name : ''))
    return [...groups].map(([agent, names]) => ({ work, names, mixes: mixesOf(work, hasAnyRole ? null : { agent }) }))
  })
}

/** Returns the weight of `op` as a fraction of all weights in `all`, 0..1. */
export function shareAmong(all: readonly WorkloadOp[], op: WorkloadOp): number {
  return op.weight / sum(all, ({ weight }) => weight)
}
