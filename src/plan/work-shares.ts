/** Says which agents work in an iteration, and with which work, also before their names are known. Pure. */

import type { Wanted } from '../barrier/mod.ts'
import { namedAgents, type Shares, type WorkShare } from './kinds/mod.ts'
import type { Plan, PlanStage } from './types.ts'

/** Returns the agent names that the plan has, or placeholders such as "#1" for their number; one placeholder if it says nothing. */
export function namesOf(wanted: Wanted): readonly string[] {
  if (wanted.kind === 'names') return wanted.names
  return Array.from({ length: wanted.kind === 'count' ? wanted.count : 1 }, (_, at) => `#${at + 1}`)
}

/**
 * Returns the work in one iteration, once for each group of working agents with equal settings. Only the agent `turn` works if there is
 * one, else the first `agents` members, else all. Empty for a step that needs more agents than there are.
 */
export function sharesIn(
  plan: Plan,
  { agents, turn, workFor }: Pick<PlanStage, 'agents' | 'turn' | 'workFor'>,
  members: readonly string[],
): Shares {
  if (turn !== undefined && !members.includes(turn)) {
    return [{ work: workFor(members[0] ?? '', members), agents: 1, names: [turn], hasAnyRole: true }]
  }
  if (agents !== undefined && agents > members.length) return []

  const groups = plan.alike(turn === undefined ? members.slice(0, agents) : [turn])
  return groups.map((names) => ({ work: workFor(names[0] ?? '', members), agents: names.length, names }))
}

/** Returns the work of all agents in each iteration, as far as it is known before the run. Agents without names get placeholders. */
export function sharesOf(plan: Plan, wanted: Wanted): Shares[] {
  const members = namesOf(wanted)
  if (wanted.kind === 'names') return plan.stages.map((stage) => sharesIn(plan, stage, members))

  // `steps: { agent: [a, b] }` with two agents names them all, although the plan only gives their count.
  const turns = [...new Set(plan.stages.flatMap(({ turn, choice }) => (choice === undefined ? (turn ?? []) : [])))]
  const names = wanted.kind === 'count' && turns.length === wanted.count ? turns : members

  return plan.stages.map((stage) => {
    if (stage.turn !== undefined) return sharesIn(plan, stage, names)

    const mayBeMore = wanted.kind === 'all' && stage.agents === undefined
    return sharesIn(plan, stage, members).map((share) => withNamedAgents(share, members, mayBeMore))
  })
}

/** Assumes that the agents which entries name will be there, in the place of other placeholders. */
function withNamedAgents(share: WorkShare, placeholders: readonly string[], mayBeMore: boolean): WorkShare {
  const { work, names } = share
  if (!('ops' in work)) return share

  // A number has become a placeholder, unless it is higher than the number of agents.
  const isNumber = (name: string): boolean => placeholders.includes(name) || /^\d+$/.test(name)
  const named = namedAgents(work).filter((name) => mayBeMore || names.includes(name) || !isNumber(name))
  const count = Math.max(names.length, mayBeMore ? named.length : 0)
  return { ...share, names: [...new Set([...named, ...names])].slice(0, count) }
}
