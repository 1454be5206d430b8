/** Says which agents haven't confirmed an abort, while a command waits for them. */

import type { FollowedPeers } from '../../agent/control/followed-peers.ts'
import type { PlanView } from '../../agent/control/progress.ts'
import { stopPatienceMs } from '../../agent/control/stop-agents.ts'
import { isFinal, majorityOf, type PeerId, someOf } from '../../barrier/mod.ts'
import type { HeardResults } from './heard-results.ts'

/** If an abort takes longer, the user is told whom it waits for, ms. */
export const TELL_AWAITED_MS = 2000

/** Returns the names of the members that may be working on the running stage, as far as a command has heard. */
export function stillAtWork({ agents, sequence }: PlanView, results: HeardResults, peers: FollowedPeers): string[] {
  const last = results.decisions.at(-1)?.decision
  if (last?.kind === 'abort') {
    return last.unreported?.flatMap(({ name, state, forMs }) => (state === 'unknown' && forMs !== 0 ? name : [])) ?? []
  }

  const hasReported = (peer: PeerId): boolean => {
    const report = results.editions.get({ sequence, peer })?.report
    return report !== undefined && isFinal(report)
  }
  const stopped = new Set(peers.stopped())
  return agents
    .filter(({ state, hasEnded }) => state === 'working' || (state === 'dead' && hasEnded !== true))
    .filter(({ peer, name }) => !stopped.has(name) && !hasReported(peer))
    .map(({ name }) => name)
}

/**
 * Says for whom an abort of `members` agents still waits after `TELL_AWAITED_MS`, and for how long at most. That limit only holds if the
 * other agents are a majority: otherwise the command waits longer, because the silent agents may still decide.
 */
export function describeAwaitedStop(names: readonly string[], members: number, crowdedMs = 0): string {
  const lacksMajority = members > 1 && members - names.length < majorityOf(members)
  if (lacksMajority) return `waiting for ${someOf(names)} to stop and report`

  const seconds = Math.ceil((stopPatienceMs(members, crowdedMs) - TELL_AWAITED_MS) / 1000)
  return `waiting up to ${seconds} s for ${someOf(names)} to stop and report`
}
