/** Says which agents haven't confirmed an abort, while a command waits for them and on its last screen. */

import type { AskedMesh } from '../../agent/control/ask-peers.ts'
import { planAheadMs } from '../../agent/control/clock-watch.ts'
import type { PlanView } from '../../agent/control/progress.ts'
import { stopPatienceMs } from '../../agent/control/stop-agents.ts'
import { isFinal, majorityOf, type PeerId, someOf } from '../../barrier/mod.ts'
import type { RunSummary } from '../../criteria/mod.ts'
import type { Editions } from '../../results/mod.ts'
import type { SessionEnd } from './session-end.ts'

/** If an abort takes longer, the user is told whom it waits for, ms. */
export const TELL_AWAITED_MS = 2000

/**
 * Returns the names of the members that may be working on the running stage, as far as a command has heard. `stopped`: those that have
 * answered its abort.
 */
export function stillAtWork({ agents, sequence }: PlanView, editions: Editions, stopped: readonly string[]): string[] {
  const hasReported = (peer: PeerId): boolean => {
    const report = editions.get({ sequence, peer })?.report
    return report !== undefined && isFinal(report)
  }
  const known = new Set(stopped)
  return agents
    .filter(({ state, hasEnded }) => state === 'working' || (state === 'dead' && hasEnded !== true))
    .filter(({ peer, name }) => !known.has(name) && !hasReported(peer))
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

/** Returns the field `planAheadMs` if the last screen needs it. */
export async function planClockFor(
  mesh: AskedMesh,
  summary: RunSummary | null,
): Promise<Pick<SessionEnd, 'planAheadMs'>> {
  const hasTimes = summary?.mayStillWork?.some(({ until }) => until !== null) === true
  const aheadMs = hasTimes ? await planAheadMs(mesh, summary) : null
  return aheadMs === null ? {} : { planAheadMs: aheadMs }
}

/** Returns the agents that haven't confirmed the abort, with `until` on this machine's clock. It is unknown without the plan's clock. */
export function unconfirmedHere({
  summary,
  mayStillWork,
  planAheadMs,
}: SessionEnd): NonNullable<RunSummary['mayStillWork']> {
  return (summary?.mayStillWork ?? mayStillWork ?? []).map(({ agent, until }) => ({
    agent,
    until: until === null || planAheadMs === undefined ? null : until - planAheadMs,
  }))
}
