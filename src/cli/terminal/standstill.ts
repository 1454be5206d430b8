/** Tells the user of a command why its plan has no leader. Pure. */

import { describeLeaderless } from '../../agent/control/leaderless.ts'
import { type Leaderless, someOf } from '../../barrier/mod.ts'
import { deedOf } from '../../shared/deeds.ts'

/** Returns sentences without their full stops: which agents are missing, and how long the others wait for them. */
export function describeStandstill(leaderless: Leaderless): string[] {
  const { members, missing, givesUpInMs, next } = leaderless
  const mayElect = 2 * (members - missing.length) > members
  if (mayElect) return describeLeaderless(leaderless).split('; ')

  const deeds = [...Map.groupBy(missing, ({ reason }) => deedOf(reason))].map(
    ([deed, same]) => `${someOf(same.map(({ name }) => name))} ${deed}`,
  )
  const time = givesUpInMs === null ? '' : ` up to ${Math.ceil(givesUpInMs / 1000)} s`
  const whom = missing.length === 1 ? 'it' : 'them'
  const then = next === 'unilateral' ? ', then going on alone' : ''
  return [
    `${deeds.join(', and ')}, so too few agents remain`,
    `Waiting${time} for ${whom} to come back${then}; Ctrl-C stops now`,
  ]
}
