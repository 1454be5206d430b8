/** For checks that judge the evidence of each agent. Pure. */

import type { Claim, StageSummary } from '../../model/mod.ts'
import { type Checked, claimsAbout } from './iteration.ts'

export type Agent = StageSummary['agents'][number]

/** A claim about one agent, or about all. */
export type Ruling = Omit<Claim, 'name' | 'agents'>

/** The claims of diagnostics, and those about each agent whose operations are in the figures of a measurement. */
export function judgeAgents(name: string, iteration: Checked, judge: (agent: Agent) => readonly Ruling[]): Claim[] {
  const { agents, counted, partial } = iteration.result
  const byName = new Map(agents.map((agent) => [agent.name, agent]))
  const claims = (iteration.isMeasured ? [...counted, ...partial] : []).flatMap((who): Claim[] => {
    const agent = byName.get(who)
    if (agent === undefined) return [{ name, result: 'unchecked', text: `There are no results of ${who}` }]
    const rulings = agent.ops.some(({ count }) => count > 0) ? judge(agent) : []
    return rulings.map((ruling) => ({ name, ...ruling, ...(ruling.result !== 'held' && { agents: [who] }) }))
  })
  return [...claimsAbout(name, iteration), ...claims]
}
