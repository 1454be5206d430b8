/** Checks the number of agents that a command has against those that its plan needs, and says which flags those agents get. Pure. */

import type { Plan } from '../../plan/mod.ts'
import { agentsNotice, mostAgents } from '../../plan/wanted.ts'
import { type FaultKind, faultFlagsIn } from '../../shared/deeds.ts'
import { usageError } from '../../shared/errors.ts'
import type { Options } from '../arguments/command-table.ts'
import { contradiction } from '../arguments/contradictions.ts'

interface AgentFlags {
  readonly agents: number | null
  readonly set: readonly string[]
}

/** Throws a usage error if a run with `agents` wouldn't have the agents that the plan names, or those of all its steps. */
export function checkAgentsFit(plan: Plan, agents: number | null): void {
  // A resume and a cleanup go on with the agents that are left.
  const fault = plan.resumesAt === undefined && plan.cleanupRun === undefined ? agentsNotice(plan, agents) : null
  if (fault !== null) throw usageError(`The plan doesn't fit the agents: ${fault}`)
}

/** Throws if the plan doesn't fit `--agents`, or if `--set` has given it another list of agents than that flag counts. */
export function checkAgentsAgree(flags: AgentFlags, plan: Plan): void {
  checkSettings(flags, plan)
  checkAgentsFit(plan, flags.agents)
}

function checkSettings({ agents, set }: AgentFlags, { wanted, stages }: Plan): void {
  if (agents === null || wanted.kind === 'all') return

  const planned = wanted.kind === 'names' ? wanted.names.length : wanted.count
  for (const word of set) {
    const key = word.slice(0, word.indexOf('=')).trim()
    const setsList = key === 'distributed.agents' || (key === 'distributed' && /\bagents\b/.test(word))
    const setsSteps = /\bsteps\b.*\bagents\b/.test(word)
    if ((setsList && planned !== agents) || (setsSteps && mostAgents(stages) > agents))
      throw contradiction(key, 'agents')
  }
}

/** The flags of a run that its agents need too. */
export type AgentSettings = Pick<Options<'run'>, FaultKind | 'allow' | 'endpoint' | 'insecure' | 'proxy' | 'vmIdentity'>

/** Returns the flags of `paceline node` that every launcher gives to an agent that runs only this plan. */
export function agentFlags(command: AgentSettings, { hash }: Plan) {
  const { allow, endpoint, insecure, proxy, vmIdentity } = command
  return {
    once: true,
    results: 'reports',
    allow,
    allowPlan: hash,
    endpoint,
    insecure,
    proxy,
    vmIdentity,
    ...faultFlagsIn(command),
  } as const
}
