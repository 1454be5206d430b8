/** Says which agents work in a stage. */

import type { StageContext } from './types.ts'

/**
 * Returns the context with only the agents that share the work of this stage: those that finish the work of lost agents (`makeUp`), else
 * the only agent of this step (`turnOf`), else the first `working` agents. If this agent isn't among them, its `agentIndex` is outside
 * their list.
 */
export function crewOf<Context extends Pick<StageContext, 'agent' | 'agents' | 'working' | 'turnOf' | 'makeUp'>>(
  context: Context,
): Context {
  const { agent, agents, working, turnOf, makeUp } = context
  if (makeUp !== undefined) return { ...context, agents: makeUp.helpers, agentIndex: makeUp.helpers.indexOf(agent) }
  if (turnOf === undefined) return { ...context, agents: agents.slice(0, working) }
  return { ...context, agents: agents.filter((one) => one === turnOf), agentIndex: turnOf === agent ? 0 : 1 }
}
