/** Says whether the agents' decision logs agree, for the last screen and the page. Pure. */

import { someOf } from '../barrier/mod.ts'
import { type LogComparison, OF_COMMAND } from '../results/mod.ts'
import { plural } from '../shared/format.ts'

/** Returns the sentences about a comparison of the decision logs. `agentCount`: how many agents the run had. */
export function describeComparedLogs({ decisions, isOfFolders }: LogComparison, agentCount: number): string {
  const { read, unread, disagreement } = decisions
  const notRead = unread.length === 0 ? '' : ` Not compared: the logs of ${someOf(unread)}, which couldn't be read.`
  if (disagreement !== null) {
    const { one, other, sequence } = disagreement
    return `The decision logs of ${one} and ${other} DIFFER at barrier ${sequence}.${notRead}`
  }

  const agents = read.filter(({ owner }) => owner !== OF_COMMAND)
  if (agents.length < 2) return `It is unknown whether the agents' decision logs agree.${notRead}`

  const most = Math.max(...read.map((one) => one.decisions))
  const short = agents.filter((one) => one.decisions < most)
  const extent = short.length === 0 ? `on ${plural(most, 'decision')}` : 'as far as they go'
  if (isOfFolders) {
    const rest = agents.length < agentCount ? ` The run had ${agentCount} agents.` : ''
    return `The decision logs in this result folder and the ${agents.length} beside it agree ${extent}.${rest}${notRead}`
  }

  const whose = `${unread.length === 0 ? 'all ' : ''}${agents.length} agents`
  if (short.length === 0) return `The decision logs of ${whose} agree ${extent}.${notRead}`

  const counts = short.map(({ owner, decisions: count }) => `${owner} logged the first ${count}`)
  return `The decision logs of ${whose} agree. There were ${most} decisions, and ${someOf(counts)}.${notRead}`
}
