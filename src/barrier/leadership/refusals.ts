/**
 * Hosts that refuse connections. The process there may have ended, but a firewall refuses too, so refusals are never proof (ended.ts).
 * They only end a wait: that of a barrier for the member, and that of a minority for its vote, after `limits.refusedMs`.
 */

import { limits } from '../limits.ts'
import { paced } from '../pace.ts'
import type { ProcessId } from '../protocol/plans.ts'
import type { CoreState } from '../state.ts'
import type { Step } from '../step.ts'
import { forgetOldest, keyOf } from './ended.ts'

/** Records that a connection to the process was refused. After a gap, the count begins again: the host may only have been silent. */
export function noteRefusal(step: Step, id: ProcessId): void {
  const { state, now } = step
  if (hasRefusedLong(state, id)) return

  state.refusals.set(keyOf(id), { since: refusedSince(step, id) ?? now, lastAt: now })
  forgetOldest(state.refusals)
}

/** Tells whether the process has refused connections for so long that nobody waits for it any more. */
export function hasRefusedLong({ refusals }: CoreState, id: ProcessId): boolean {
  const known = refusals.size === 0 ? undefined : refusals.get(keyOf(id))
  return known !== undefined && known.lastAt - known.since >= limits.refusedMs
}

/** Returns since when connections to the process are refused. Null if none was refused lately, and the refusals haven't lasted. */
export function refusedSince({ state, now }: Pick<Step, 'state' | 'now'>, id: ProcessId): number | null {
  const known = state.refusals.size === 0 ? undefined : state.refusals.get(keyOf(id))
  if (known === undefined) return null

  const isOld = now - known.lastAt > paced(state, limits.refusalGapMs)
  return isOld && !hasRefusedLong(state, id) ? null : known.since
}

/** Forgets the refusals of a process that was heard. */
export function forgetRefusals({ refusals }: CoreState, id: ProcessId): void {
  if (refusals.size > 0) refusals.delete(keyOf(id))
}
