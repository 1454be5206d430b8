/** Words the loss of agents that has ended a plan. The policy that made it the end is no part of these sentences. Pure. */

import { describeLoss, describeSplit, type EndingOf, someOf, type TooFew } from '../../barrier/mod.ts'
import type { RunSummary, StageSummary } from '../../criteria/mod.ts'
import { deedOf, KILLED, mayComeBack, STOPPED_ANSWERING } from '../../shared/deeds.ts'

type Run = Partial<Pick<RunSummary, 'machines'>>
type Excluded = StageSummary['excluded'][number]

/** "the agent on h2" if the agent has its host's name, as with a launcher; otherwise "the agent b", or "agent-2". */
function subjectOf(names: readonly string[], { machines = [] }: Run): string {
  if (names.every((name) => /^agent-\d+$/.test(name))) return someOf(names)

  const isHost = (agent: string): boolean => machines.some(({ name, host }) => name === agent && host === agent)
  const agents = names.length === 1 ? 'the agent' : 'the agents'
  return `${agents} ${names.every(isHost) ? 'on ' : ''}${someOf(names)}`
}

/** Returns a clause for each deed, with the agents that did it. */
function byDeed<Agent extends { readonly name: string }>(
  agents: readonly Agent[],
  deed: (one: Agent) => string,
  run: Run,
): string[] {
  return [...Map.groupBy(agents, deed)].map(
    ([words, same]) =>
      `${subjectOf(
        same.map(({ name }) => name),
        run,
      )} ${words}`,
  )
}

/**
 * Says which agents were lost or late in the stage whose barrier has aborted the plan. Null if none were, or if a faulty path was the
 * cause.
 */
export function describeExcluded(
  { name, excluded, killed = [] }: StageSummary,
  ending: EndingOf<'agents_out' | 'barrier_timeout'>,
  run: Run,
): string | null {
  if (excluded.length === 0 || ending.agents.some(({ path }) => path !== undefined)) return null

  const timeout = ending.code === 'barrier_timeout' ? ` (agent_barrier_timeout is ${ending.timeoutMs / 1000} s)` : ''
  const describe = (one: Excluded): string => {
    if (one.reason === 'straggler') return `didn't finish ${name} in time${timeout}`
    if (one.reason === 'failed') return `failed during ${name}`
    if (one.reason === 'left') return `left during ${name}`

    if (killed.includes(one.name)) return `was ${KILLED} after ${name}`

    // The stages of old results don't say how an agent was lost.
    const { hasEnded, silentMs, isRefusing } = ending.agents.find((blamed) => blamed.name === one.name) ?? one
    if (hasEnded) return `died during ${name}`
    const known = describeLoss({ silentMs, ...(isRefusing && { isRefusing }) })
    return `${STOPPED_ANSWERING} during ${name}${known && ` (${known})`}`
  }
  return someOf(byDeed(excluded, describe, run)) + describeSplit(ending, 'agents')
}

/** Says which agents were lost, so that too few were left to go on. `during`: names the stage. */
export function describeTooFew({ members, agents, more }: TooFew, run: Run, during: string): string {
  const lost = byDeed(agents, ({ reason }) => deedOf(reason), run).join(', and ')
  const unnamed = more === 0 ? '' : `, and ${more} more were lost`
  return `${lost}${unnamed}${during}, and ${members - agents.length - more} of ${members} can't go on alone`
}

/** Tells whether none of the missing agents can still be working. */
export function haveAllEnded({ agents, more }: TooFew): boolean {
  return more === 0 && agents.every(({ reason }) => !mayComeBack(reason))
}
