/** For checks that judge the evidence of each agent. Pure. */

import { type Cause, causeOf, resultOf, type StageSummary } from '../../criteria/mod.ts'
import type { Checked } from './iteration.ts'

export type Agent = StageSummary['agents'][number]

/**
 * Calls `judge` for each agent that has successful operations in an iteration's figures, and returns the causes. A cause that doesn't hold
 * gets its agent's name. Empty if the iteration only sets up or cleans up. `name`: the check, which gets NO_AGENT_RESULTS for a counted
 * agent without results.
 */
export function judgeAgents(name: string, iteration: Checked, judge: (agent: Agent) => readonly Cause[]): Cause[] {
  const { agents, counted, partial } = iteration.result
  const byName = new Map(agents.map((agent) => [agent.name, agent]))
  return (iteration.isMeasured ? [...counted, ...partial] : []).flatMap((who): Cause[] => {
    const agent = byName.get(who)
    if (agent === undefined) return [causeOf('NO_AGENT_RESULTS', { agent: who }, { check: name })]
    const own = agent.ops.some(({ count }) => count > 0) ? judge(agent) : []
    return own.map((one) => (resultOf(one) === 'held' ? one : { ...one, agents: [who] }))
  })
}
