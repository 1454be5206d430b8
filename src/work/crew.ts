/** Says which agents work in a stage. */

import type { StageContext } from './types.ts'

/** The agents that work share the work among them. The index of any other agent is beyond their list. */
export function crewOf<Context extends Pick<StageContext, 'agent' | 'agents' | 'working' | 'turnOf' | 'makeUp'>>(
  context: Context,
): Context {
  const { agent, agents, working, turnOf, makeUp } = context
  if (makeUp !== undefined) return { ...context, agents: makeUp.helpers, agentIndex: makeUp.helpers.indexOf(agent) }
  if (turnOf === undefined) return { ...context, agents: agents.slice(0, working) }
  return { ...context, agents: agents.filter((one) => one === turnOf), agentIndex: turnOf === agent ? 0 : 1 }
}
