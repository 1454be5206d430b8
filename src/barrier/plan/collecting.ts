/**
 * Before a leader decides without a member's final report, it collects the newest edition of that report from all members.
 *
 * It asks its own driver first, and tells the others which serial it has. They send only newer editions, so a leader that is a
 * witness itself usually gets empty answers. Collecting only delays a proposal: a new leader simply begins again.
 */

import { limits } from '../limits.ts'
import { isAlive } from '../membership.ts'
import { abortPaced, paced } from '../pace.ts'
import type { ReleaseDecision } from '../protocol/decisions.ts'
import { LAST_SERIAL, NO_EDITION, rankOf, workKey } from '../protocol/editions.ts'
import type { WantedEdition } from '../protocol/messages.ts'
import type { PeerId } from '../protocol/plans.ts'
import type { Collection, LeaderState, PlanState } from '../state.ts'
import type { Step } from '../step.ts'
import { isLost } from './absence.ts'
import { droppedWork } from './dropped-work.ts'
import { packWanted } from './packed-members.ts'
import type { Standing } from './policy.ts'
import { heldReports } from './reports.ts'

/**
 * Lists each member or dropped process and stage for which this peer has no final report, with the serial of the newest partial report
 * (edition) that it has. Empty if the driver keeps no editions.
 */
export function wantedEditions(plan: PlanState): WantedEdition[] {
  const { editions, members, reports, openSequence } = plan
  if (!editions.areKept) return []
  const open = members.map((member) => ({ ...member, sequence: openSequence, after: NO_EDITION }))
  const lacking = [...editions.overdue.values(), ...open].filter(
    ({ sequence, peer }) => !reports.get(sequence)?.has(peer),
  )
  lacking.push(...droppedWork(plan).values())
  if (lacking.length === 0) return []

  const held = new Map(heldReports(plan, openSequence).map((report) => [workKey(report), report]))
  return lacking
    .map((one) => ({ ...one, after: Math.max(one.after, rankOf(held.get(workKey(one)))) }))
    .filter(({ after }) => after < LAST_SERIAL)
    .slice(0, limits.reportsMax)
}

/** Returns the entries of `wanted` that belong to lost members, or to processes that were dropped before. */
export function ofLost(wanted: readonly WantedEdition[], standings: readonly Standing[]): WantedEdition[] {
  const present = new Set(standings.filter((one) => !isLost(one)).map(({ peer }) => peer))
  return wanted.filter(({ peer }) => !present.has(peer))
}

/** Returns the members that can answer the leader: those that are connected and not lost, and the leader itself. */
function reachable({ state }: Step, standings: readonly Standing[]): PeerId[] {
  const present = standings.filter((one) => !isLost(one)).map(({ peer }) => peer)
  return present.filter((peer) => peer === state.self.peer || state.peers.get(peer)?.connected === true)
}

/**
 * Leader: asks the members for their newest editions (partial results) of `wanted`. Returns true until all reachable members have answered,
 * or the time is over. It sets the leader's `recheckAt`.
 */
export function awaitsEditions(
  step: Step,
  plan: PlanState,
  lead: LeaderState,
  standings: readonly Standing[],
  wanted: readonly WantedEdition[],
): boolean {
  if (wanted.length === 0) return false
  const { now } = step
  const collection = collectionFor(step, plan, lead, wanted)
  const awaited = reachable(step, standings).filter((peer) => !collection.answered.has(peer))
  const until = collection.until + (isLastChance(plan, lead, standings) ? limits.lastCollectMs : 0)
  if (awaited.length === 0 || now >= until) return false

  if (now >= collection.askAt) {
    collection.askAt = now + paced(step.state, limits.collectAgainMs)
    const question = { nonce: collection.nonce, ...packWanted(plan, wanted) }
    step.sendEach(awaited, { type: 'collect', ballot: lead.ballot, plan: plan.ref, ...question })
  }
  lead.recheckAt = Math.min(collection.askAt, until)
  return true
}

/** All work is done, and no later decision can carry what a slow witness holds. An abort doesn't wait: a person may be waiting for it. */
function isLastChance({ openSequence, spec }: PlanState, lead: LeaderState, standings: readonly Standing[]): boolean {
  const isWorking = standings.some(({ state }) => state === 'waiting')
  return openSequence === spec.stages.length && lead.aborting === null && !isWorking
}

/**
 * Returns `{ lacksWitness: true }` for a release if a live member hasn't answered the leader's request for partial results (editions), so
 * that the next leader asks again (dropped-work.ts). Empty if all have answered, nothing was asked, or the plan is being aborted.
 */
export function witnessNote(
  { state }: Step,
  { members, gone }: PlanState,
  { collection, aborting }: LeaderState,
): Pick<ReleaseDecision, 'lacksWitness'> {
  if (collection === null || aborting !== null) return {}

  const silent = members.filter(({ peer }) => !collection.answered.has(peer) && !gone.has(peer))
  const isAnyAlive = silent.some(
    ({ peer, incarnation }) => peer === state.self.peer || isAlive(state.peers.get(peer), incarnation),
  )
  return isAnyAlive ? { lacksWitness: true } : {}
}

/** Earlier answers say nothing about a member that was lost after the question. So all are asked again, and get time to answer. */
function collectionFor(step: Step, plan: PlanState, lead: LeaderState, wanted: readonly WantedEdition[]): Collection {
  const { state, now } = step
  const before = lead.collection
  const keys = wanted.map(workKey)
  if (before !== null && keys.every((key) => before.keys.has(key))) return before

  const until = before?.until ?? now + (lead.aborting === null ? paced : abortPaced)(state, limits.collectMs)
  state.nonce += 1
  lead.collection = {
    nonce: state.nonce,
    keys: new Set(keys),
    answered: new Set(),
    askAt: now + paced(state, limits.collectAgainMs),
    until: Math.max(until, now + paced(state, limits.collectLeastMs)),
  }
  step.emit({ type: 'editions_wanted', plan: plan.ref, asker: state.self.peer, nonce: state.nonce, wanted })
  return lead.collection
}
