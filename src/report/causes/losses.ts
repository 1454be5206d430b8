/** Words the loss of agents that has ended a plan. The policy that made it the end is no part of these sentences. Pure. */

import { describeLoss, someOf } from '../../barrier/mod.ts'
import type { RunSummary, StageSummary } from '../../criteria/mod.ts'
import { deedOf, STOPPED_ANSWERING } from '../../shared/deeds.ts'

type Run = Pick<RunSummary, 'reason'> & Partial<Pick<RunSummary, 'machines'>>
type Excluded = StageSummary['excluded'][number]

/** "the agent on h2" if the agent has its host's name, as with a launcher; otherwise "the agent b", or "agent-2". */
function subjectOf(names: readonly string[], { machines = [] }: Run): string {
  if (names.every((name) => /^agent-\d+$/.test(name))) return someOf(names)

  const isHost = (agent: string): boolean => machines.some(({ name, host }) => name === agent && host === agent)
  const agents = names.length === 1 ? 'the agent' : 'the agents'
  return `${agents} ${names.every(isHost) ? 'on ' : ''}${someOf(names)}`
}

const lossOf = ({ hasEnded, silentMs }: Excluded): string => describeLoss(hasEnded ? { hasEnded } : { silentMs })

/** The beginning of the reason if a barrier's policy has aborted the plan. */
export const POLICY = /^(all_or_nothing|majority|best_effort): /

/**
 * Says which agents were lost or late in the stage whose barrier has aborted the plan. Null if none were, or if only the run's reason knows
 * what happened, as with a faulty path.
 */
export function describeExcluded({ name, excluded }: StageSummary, run: Run): string | null {
  const isPlain = (one: Excluded): boolean =>
    !run.reason.includes(`${one.name} was lost (`) || run.reason.includes(`${one.name} was lost (${lossOf(one)})`)
  if (excluded.length === 0 || !POLICY.test(run.reason) || !excluded.every(isPlain)) return null

  const [, limit] = /agent_barrier_timeout \((.*?)\)/.exec(run.reason) ?? []
  const timeout = limit === undefined ? '' : ` (agent_barrier_timeout is ${limit})`
  const describe = (one: Excluded): string => {
    if (one.reason === 'straggler') return `didn't finish ${name} in time${timeout}`
    if (one.reason === 'failed') return `failed during ${name}`
    if (one.reason === 'left') return `left during ${name}`
    if (one.hasEnded) return `died during ${name}`

    const known = lossOf(one)
    return `${STOPPED_ANSWERING} during ${name}${known && ` (${known})`}`
  }
  const parts = [...Map.groupBy(excluded, describe)].map(([deed, same]) => {
    const names = same.map((one) => one.name)
    return `${subjectOf(names, run)} ${deed}`
  })

  // The first loss may end the plan, while more agents are silent. Only the reason has those.
  const [split = ''] = /; \d+ of \d+ members answer, but not .*/.exec(run.reason) ?? []
  return someOf(parts) + split.replace('members', 'agents')
}

/** The reason with which the core ends a plan that has lost its quorum. Result folders keep no other record of who was missing. */
const TOO_FEW = /^only (\d+) of (\d+) members are reachable \(([^()]*)\)(.*)$/
const UNKNOWN_END = /; it is unknown how the plan ended for [^;]*?(?=\. |;|$)/

/** Says which agents were lost, so that too few were left to go on. `during`: names the stage. `hasOnlyEnded`: none of them may still work. */
export function describeLostQuorum(run: Run, during: string): { cause: string; hasOnlyEnded: boolean } {
  const [, left, all, list, rest = ''] = TOO_FEW.exec(run.reason) ?? []
  if (list === undefined) return { cause: `too few agents were left${during}: ${run.reason}`, hasOnlyEnded: false }

  const [named = '', more] = list.split(/ and (?=\d+ more$)/)
  const missing = named.split(', ').map((entry) => entry.split(': '))
  const byDeed = Map.groupBy(missing, ([, word = '']) => deedOf(word))
  const parts = [...byDeed].map(([deed, same]) => {
    const names = same.map(([name = '']) => name)
    return `${subjectOf(names, run)} ${deed}`
  })

  const unnamed = more === undefined ? '' : `, and ${more} were lost`
  const mayGoOn = more !== undefined || byDeed.has(STOPPED_ANSWERING)
  const end = mayGoOn ? rest : rest.replace(UNKNOWN_END, '')
  const cause = `${parts.join(', and ')}${unnamed}${during}, and ${left} of ${all} can't go on alone${end}`
  return { cause, hasOnlyEnded: !mayGoOn }
}
