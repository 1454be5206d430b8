/** Describes a peer that waits at a barrier without a leader. Pure. */

import { type Leaderless, majorityOf, type StageSpec, someOf } from '../../barrier/mod.ts'
import { mayComeBack } from '../../shared/deeds.ts'

/** An election takes less than this, so a shorter time without a leader isn't reported. */
export const LEADERLESS_AFTER_MS = 2000

/**
 * Describes a peer that has no leader: which members it waits for and why, and what happens then. The text goes after the
 * peer's name.
 */
export function describeLeaderless(leaderless: Leaderless): string {
  const { members, missing, givesUpInMs, next } = leaderless
  const who = someOf(missing.map(({ name, reason }) => `${name} (${reason})`))
  const what = mayElect(leaderless)
    ? `no leader among ${members} members yet${who === '' ? '' : `; missing: ${who}`}`
    : `no majority: ${members - missing.length} of ${members} members can be reached, ${isHopeless(leaderless) ? 'without' : 'waiting for'} ${who}`

  const parts = [what]
  if (givesUpInMs !== null) {
    parts.push(`${next === 'unilateral' ? 'continues alone' : 'stops'} in ${Math.ceil(givesUpInMs / 1000)} s`)
  }
  return parts.join('; ')
}

/** The names of the members whose processes are known to have ended. */
export function endedMembers({ missing }: Leaderless): string[] {
  return missing.flatMap(({ name, reason }) => (['dead', 'left', 'restarted'].includes(reason) ? name : []))
}

/** Tells whether the members that aren't missing are a majority. */
export function mayElect({ members, missing }: Leaderless): boolean {
  return members - missing.length >= majorityOf(members)
}

/** Returns the missing members that may come back. */
export function awaitedMembers({ missing }: Leaderless): Leaderless['missing'] {
  return missing.filter(({ reason }) => mayComeBack(reason))
}

/** Tells whether too few members would remain for a majority, even if all came back that can. */
export function isHopeless(leaderless: Leaderless): boolean {
  const { members, missing } = leaderless
  return members - missing.length + awaitedMembers(leaderless).length < majorityOf(members)
}

/** Returns the longest time for which this barrier waits for a missing agent, ms. After that, a leader is no longer worth waiting for. */
export function leaderlessMaxMs(barrier: StageSpec['barrier'] | undefined): number {
  const { barrierTimeoutMs = 0, lostAfterMs = 0, rejoinMs = 0 } = barrier ?? {}
  return Math.max(barrierTimeoutMs, lostAfterMs, rejoinMs)
}
