/** Operations at a fixed rate queue up behind any bottleneck, so more lanes are only advised if nothing shows another one. Pure. */

import type { Cause, StageSummary } from '../../criteria/mod.ts'
import { describeAgentCause, describeWithoutAdvice, lacksLanes } from '../../work/results/causes.ts'

/** More lanes don't help a busy or stalled client, an agent that can have no more, a full link, or a storage that throttles. */
const OTHER_LIMITS =
  /^(CPU_|STALLED$|FEWER_LANES$|NO_MORE_THREADS$|LINK_FULL$|STORAGE_THROTTLED$|RETRIED_WHEN_BUSY$)|THREAD_BUSY$/

/**
 * Takes the advice to raise the concurrency out of an iteration, for each agent that has another bottleneck. Its cause gets the value
 * `hasOtherLimit`, and the agent's own sentence loses its ending.
 */
export function dropVainAdvice(result: StageSummary): void {
  const limits = result.causes.filter(({ code }) => OTHER_LIMITS.test(code))
  if (limits.length === 0) return

  const isOfAll = limits.some(({ agents }) => agents.length === 0)
  const named = new Set(limits.flatMap(({ agents }) => agents))
  const isLimited = (name: string): boolean => isOfAll || named.has(name)
  const isVain = ({ code, agents }: Cause): boolean => lacksLanes(code) && agents.some(isLimited)

  // Agents keep only the sentences of their causes.
  const sentences = new Map(
    result.causes.filter(isVain).map((one) => [describeAgentCause(one), describeWithoutAdvice(one)]),
  )
  result.causes = result.causes.map((one) =>
    isVain(one) ? { ...one, values: { ...one.values, hasOtherLimit: 1 } } : one,
  )
  result.agents = result.agents.map((agent) => {
    if (!isLimited(agent.name)) return agent
    return { ...agent, warnings: agent.warnings.map((text) => sentences.get(text) ?? text) }
  })
}
