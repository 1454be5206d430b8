/** How long a barrier has waited, and for whom. It only explains a release. */

import { heartbeatSpec } from '../membership.ts'
import type { ReleaseDecision } from '../protocol/decisions.ts'
import { changesAt } from '../protocol/slots.ts'
import type { LeaderState, PlanState } from '../state.ts'
import type { Step } from '../step.ts'
import { firstReady, type Standing } from './policy.ts'

/** Members that start together still end this far apart. */
const USUAL_MS = 100

type Wait = Pick<ReleaseDecision, 'waitedMs' | 'waitedFor'>

/**
 * Leader: returns the part of a release that says how long the first member has waited, and for which member. After a make-up, the members
 * are ready a second time, so the waits before and after it add up.
 */
export function waitNote(step: Step, plan: PlanState, lead: LeaderState, standings: readonly Standing[]): Wait {
  const latest = latestWait(step, plan, lead, standings)
  const earlier = changesAt(plan.log, plan.openSequence).findLast(({ makeUp }) => makeUp !== undefined)
  if (earlier === undefined) return latest

  const { waitedFor } = earlier.waitedMs > latest.waitedMs ? earlier : latest
  return { waitedMs: earlier.waitedMs + latest.waitedMs, ...(waitedFor !== undefined && { waitedFor }) }
}

function latestWait({ state, now }: Step, plan: PlanState, lead: LeaderState, standings: readonly Standing[]): Wait {
  const waitedMs = Math.max(0, now - (firstReady(standings) ?? now))
  if (waitedMs < USUAL_MS) return { waitedMs }

  // The report of a member that was cut off comes long after it was ready. But all members repeat their reports for a new leader.
  const repeatedUntil = lead.electedAt + heartbeatSpec(state).heartbeatIntervalMs
  const reports = plan.reports.get(plan.openSequence)
  let last = { name: '', at: Number.NEGATIVE_INFINITY }
  for (const { peer, name, readyAt } of standings) {
    if (readyAt === null) continue

    const { heardAt = readyAt } = reports?.get(peer) ?? {}
    const at = heardAt > repeatedUntil ? Math.max(heardAt, readyAt) : readyAt
    if (at > last.at) last = { name, at }
  }

  // A release follows its last member at once. If over a quarter of the wait came after that, it was for a lost member or an election.
  const isCause = now - last.at < waitedMs / 4
  return isCause ? { waitedMs, waitedFor: last.name } : { waitedMs }
}
