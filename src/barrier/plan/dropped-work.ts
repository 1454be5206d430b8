/**
 * A decision drops a process with the newest edition that the leader could get in a second. A witness that stood still just then may hold
 * a newer one. So later decisions ask again, until a barrier is released with the answers of all its members.
 */

import type { Decision } from '../protocol/decisions.ts'
import { LAST_SERIAL, NO_EDITION, rankOf, workKey } from '../protocol/editions.ts'
import type { WantedEdition } from '../protocol/messages.ts'
import type { Member } from '../protocol/plans.ts'
import { isChange } from '../protocol/slots.ts'
import type { PlanState } from '../state.ts'

/**
 * Returns, by `workKey`, the unfinished stages of dropped processes for which a member may still hold newer partial results (editions).
 * These are the processes dropped since the last release for which all members had answered. It only reads decisions, so all leaders agree.
 * Empty if no editions are kept.
 */
export function droppedWork({ log, editions }: PlanState): Map<string, WantedEdition> {
  const work = new Map<string, WantedEdition>()
  if (!editions.areKept) return work

  for (let slot = log.findLastIndex(hasAllAnswers) + 1; slot < log.length; slot += 1) {
    for (const wanted of droppedAt(log, slot)) work.set(workKey(wanted), wanted)
  }
  if (work.size === 0) return work

  for (const report of log.flatMap((decision) => (decision.kind === 'start' ? [] : decision.reports))) {
    const key = workKey(report)
    const wanted = work.get(key)
    if (wanted === undefined || rankOf(report) <= wanted.after) continue

    if (rankOf(report) >= LAST_SERIAL) work.delete(key)
    else work.set(key, { ...wanted, after: rankOf(report) })
  }
  return work
}

/** A change doesn't wait for lost members, and these may come back with what they hold. */
function hasAllAnswers(decision: Decision): boolean {
  return decision.kind !== 'release' || !(isChange(decision) || decision.lacksWitness === true)
}

function droppedAt(log: readonly Decision[], slot: number): WantedEdition[] {
  const decision = log[slot]
  if (decision === undefined) return []

  const staying = new Map(decision.members.map(({ peer, incarnation }) => [peer, incarnation]))
  const dropped = log[slot - 1]?.members.filter(({ peer, incarnation }) => staying.get(peer) !== incarnation) ?? []
  return dropped.flatMap((member) => {
    const unfinished = [...log.slice(0, slot).filter((earlier) => leftBehind(earlier, member)), decision]
    return unfinished.map(({ sequence }) => ({ ...member, sequence, after: NO_EDITION }))
  })
}

/** `best_effort` has released this barrier while the member still worked. */
function leftBehind(decision: Decision, { peer }: Member): boolean {
  if (decision.kind !== 'release' || decision.policy !== 'best_effort' || isChange(decision)) return false
  return !decision.ready.includes(peer) && decision.members.some((member) => member.peer === peer)
}
