/** Tells the user of a command why its plan has no leader. Pure. */

import { awaitedMembers, describeLeaderless, isHopeless, mayElect } from '../../agent/control/leaderless.ts'
import type { AgentView } from '../../agent/control/progress.ts'
import { type Leaderless, someOf } from '../../barrier/mod.ts'
import { deedOf } from '../../shared/deeds.ts'

/** Returns sentences without their full stops: which agents are missing, and how long the others wait for them. */
export function describeStandstill(leaderless: Leaderless, agents: readonly AgentView[]): string[] {
  // The command follows an agent that misses the others, which may well have a leader.
  const isMissed = (agent: string): boolean => leaderless.missing.some(({ name }) => name === agent)
  const cut = agents.find(({ name, progress }) => progress?.delay === 'cut' && !isMissed(name))
  if (cut !== undefined) return [`${cut.name} hears no other agent`]

  if (mayElect(leaderless)) return describeLeaderless(leaderless).split('; ')

  const deeds = [...Map.groupBy(leaderless.missing, ({ reason }) => deedOf(reason))].map(
    ([deed, same]) => `${someOf(same.map(({ name }) => name))} ${deed}`,
  )
  return [`${deeds.join(', and ')}, so too few agents remain`, describeNext(leaderless)]
}

function describeNext(leaderless: Leaderless): string {
  const { missing, givesUpInMs, next } = leaderless
  if (isHopeless(leaderless)) return next === 'unilateral' ? 'Going on alone' : 'Stopping'

  const awaited = awaitedMembers(leaderless)
  const pronoun = awaited.length === 1 ? 'it' : 'them'
  const whom = awaited.length === missing.length ? pronoun : someOf(awaited.map(({ name }) => name))
  const isRefused = awaited.every(({ reason }) => reason === 'refusing connections')
  const why = isRefused ? 'in case a firewall is the cause' : `for ${whom} to come back`
  const time = givesUpInMs === null ? '' : ` up to ${Math.ceil(givesUpInMs / 1000)} s`
  const then = next === 'unilateral' ? ', then going on alone' : ''
  return `Waiting${time} ${why}${then}; Ctrl-C stops now`
}
