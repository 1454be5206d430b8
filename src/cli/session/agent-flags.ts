/** Checks `--agents` against the agents that `--set` has given a plan. Pure. */

import type { Plan } from '../../plan/mod.ts'
import { mostAgents } from '../../plan/wanted.ts'
import { contradiction } from '../arguments/contradictions.ts'

interface AgentFlags {
  readonly agents: number | null
  readonly set: readonly string[]
}

/** Throws if `--set` has given the plan another list of agents than `--agents` counts, or steps that need more. */
export function checkAgentsAgree({ agents, set }: AgentFlags, { wanted, stages }: Plan): void {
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
