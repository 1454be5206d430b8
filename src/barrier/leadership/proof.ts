/**
 * The proof that a peer without a majority needs before it stops waiting for a process.
 *
 * A majority can act on one refused connection, because all agree on what it decides. A minority can't: a firewall refuses too, and two
 * living peers would call each other dead. So refusals only count here after they have gone on for `limits.refusedMs`.
 */

import { limits } from '../limits.ts'
import { silenceMs } from '../membership.ts'
import { paced } from '../pace.ts'
import type { ProcessId } from '../protocol/plans.ts'
import type { CoreState } from '../state.ts'
import type { Step } from '../step.ts'

/** Returns the key of a process in the maps of the state. */
export const keyOf = ({ peer, incarnation }: ProcessId): string => `${peer} ${incarnation}`

/** Tells whether the process has ended, by evidence that no firewall can cause, or by refusals that have lasted. */
export function isProven({ proofs }: CoreState, id: ProcessId): boolean {
  return proofs.size > 0 && proofs.has(keyOf(id))
}

/** Tells whether the process has announced that it leaves the run. */
export function hasLeft({ peers }: CoreState, id: ProcessId): boolean {
  // Another incarnation proves nothing by itself: it may be an earlier one, if this peer hasn't met the member yet.
  const known = peers.get(id.peer)
  return known?.member.incarnation === id.incarnation && known.verdict === 'left'
}

/** Records proof that the process has ended. Ignores this peer itself. */
export function noteProof({ state, now }: Step, id: ProcessId): void {
  const key = keyOf(id)
  if (key === keyOf(state.self) || state.proofs.has(key)) return
  state.proofs.set(key, now)
  state.refusals.delete(key)
  forgetOldest(state.proofs)
}

/** Records that a connection to the process was refused. After a gap, the count begins again: the host may only have been silent. */
export function noteRefusal(step: Step, id: ProcessId): void {
  const { state, now } = step
  if (isProven(state, id)) return

  const since = refusedSince(step, id) ?? now
  if (now - since >= limits.refusedMs) return noteProof(step, id)
  state.refusals.set(keyOf(id), { since, lastAt: now })
  forgetOldest(state.refusals)
}

/** Returns since when connections to the process are refused, while that isn't proof yet. Null if none was refused lately. */
export function refusedSince({ state, now }: Pick<Step, 'state' | 'now'>, id: ProcessId): number | null {
  const known = state.refusals.get(keyOf(id))
  return known === undefined || now - known.lastAt > paced(state, limits.refusalGapMs) ? null : known.since
}

/** Forgets the refusals of a process that was heard. A fresh proof stays, because it may have overtaken the process's last messages. */
export function refute({ state, now }: Step, id: ProcessId): void {
  const { proofs, refusals } = state
  if (proofs.size + refusals.size === 0) return

  const key = keyOf(id)
  refusals.delete(key)
  if (now - (proofs.get(key) ?? now) >= silenceMs(state)) proofs.delete(key)
}

/** Drops the oldest entries of a collection that has more than `limits.peersMax`. */
export function forgetOldest(processes: Set<string> | Map<string, unknown>): void {
  for (const oldest of processes.keys()) {
    if (processes.size <= limits.peersMax) break
    processes.delete(oldest)
  }
}
