/** The reports that a peer holds until a decision carries them. */

import { isNamed } from '../invariants.ts'
import type { Decision, StageReport } from '../protocol/decisions.ts'
import { finalsOf, isFinal, LAST_SERIAL, NO_EDITION, newestReports, rankOf, workKey } from '../protocol/editions.ts'
import { memberOf, withPeerId } from '../protocol/members.ts'
import { reportsThatFit } from '../protocol/payloads.ts'
import type { PeerId } from '../protocol/plans.ts'
import { admittedBy, changesAt, isChange, isOfLastPass, passOf } from '../protocol/slots.ts'
import type { HeldReport, PlanState } from '../state.ts'
import { droppedWork } from './dropped-work.ts'

/** Returns the plan's own map of the reports that this peer holds for a sequence, and creates it if it is missing. */
export function reportsOf(plan: PlanState, sequence: number): Map<PeerId, HeldReport> {
  const known = plan.reports.get(sequence)
  if (known !== undefined) return known
  const fresh = new Map<PeerId, HeldReport>()
  plan.reports.set(sequence, fresh)
  return fresh
}

/**
 * Returns the reports that a decision on the barrier `sequence` would carry: those of its own stage, and late ones of earlier stages. A
 * process without a final report is represented by its newest partial one (edition), if any.
 */
export function heldReports(plan: PlanState, sequence: number): StageReport[] {
  const list = keptReports(plan, sequence)
  for (const [about, reports] of plan.reports) {
    if (about > sequence) continue
    for (const [peer, { status, payload }] of reports) {
      if (onlyWaits(plan, about, peer)) continue
      const name = memberOf(plan.roster, peer)?.name ?? peer
      const report = { peer, name, sequence: about, status, payload, ...incarnationNote(plan, about, peer) }
      list.push({ ...report, ...passOf(plan.log, report) })
    }
  }
  for (const edition of plan.editions.held.values()) if (edition.sequence <= sequence) list.push(edition)
  const newest = plan.editions.areKept ? newestReports(list) : list
  return newest.sort((a, b) => a.sequence - b.sequence || (a.name < b.name ? -1 : 1))
}

function incarnationNote(plan: PlanState, sequence: number, peer: PeerId): Pick<StageReport, 'incarnation'> {
  if (!plan.editions.areKept) return {}
  const member = memberOf(plan.decisions[sequence]?.members ?? [], peer) ?? withPeerId(plan.roster, peer).at(-1)
  return { incarnation: member?.incarnation }
}

/**
 * Returns the reports that fit into a release or an abort, in their given order. Final reports get room first, then new partial ones
 * (editions), and last the editions that earlier decisions of this barrier carried. Every member has those, and after 300 restarts with 100
 * KiB each, they alone would be too large.
 */
export function fittingReports(plan: PlanState, reports: readonly StageReport[]): readonly StageReport[] {
  if (reports.every(isFinal)) return reportsThatFit(reports)
  const kept = new Set(keptReports(plan, plan.openSequence))
  const editions = reports.filter((one) => !isFinal(one))
  const fresh = editions.filter((one) => !kept.has(one))
  const repeated = editions.filter((one) => kept.has(one))
  const chosen = new Set(reportsThatFit([...reports.filter(isFinal), ...fresh, ...repeated]))
  return reports.filter((one) => chosen.has(one))
}

/** The final reports that releases have carried for the stage of `sequence`. */
export function carriedFinals({ decisions }: PlanState, sequence: number): StageReport[] {
  const reports = decisions.slice(sequence).flatMap((one) => (one.kind === 'release' ? one.reports : []))
  return finalsOf(reports, sequence)
}

/**
 * Keeps partial reports (editions), or the last report of an ending process, for the next decision, unless a newer one is held or was in a
 * decision.
 */
export function keepEditions(plan: PlanState, reports: readonly StageReport[]): void {
  if (reports.length === 0) return
  const { held } = plan.editions
  const dropped = droppedWork(plan)

  for (const offered of reports.filter((one) => isOfLastPass(plan.log, one))) {
    const key = workKey(offered)
    const wanted = dropped.get(key)
    const report = wanted === undefined ? offered : { ...offered, serial: offered.serial ?? LAST_SERIAL }
    const isNews = wanted === undefined ? isDue(plan, report) : rankOf(report) > wanted.after
    if (isNews && rankOf(report) > rankOf(held.get(key))) held.set(key, report)
  }
}

function isDue({ editions, members, openSequence, spec }: PlanState, report: StageReport): boolean {
  const { sequence, incarnation } = report
  if (incarnation === undefined || !isNamed(members, { ...report, incarnation })) return false
  if (sequence >= openSequence) return sequence <= spec.stages.length
  const overdue = editions.overdue.get(workKey(report))
  return overdue !== undefined && rankOf(report) > overdue.after
}

/**
 * Notes which final reports are still missing after a decision, and forgets the partial reports (editions) that no later decision may
 * carry.
 */
export function settleEditions(plan: PlanState, decision: Decision): void {
  if (decision.kind === 'start') return
  const { areKept, held, overdue } = plan.editions
  if (areKept && decision.kind === 'release' && !isChange(decision)) {
    const ready = new Set(decision.ready)
    for (const member of decision.members.filter(({ peer }) => !ready.has(peer))) {
      const wanted = { ...member, sequence: decision.sequence, after: NO_EDITION }
      overdue.set(workKey(wanted), wanted)
    }
  }
  if (overdue.size + held.size === 0) return

  const carried = new Map(decision.reports.map((report) => [workKey(report), report]))
  for (const [key, wanted] of overdue) {
    const after = Math.max(wanted.after, rankOf(carried.get(key)))
    if (Number.isFinite(after) && isNamed(plan.members, wanted)) overdue.set(key, { ...wanted, after })
    else overdue.delete(key)
  }

  const before = [...held.values()]
  held.clear()
  keepEditions(plan, before)
}

/**
 * Returns the reports that are already in decisions made while the barrier `sequence` was open: those of lost members, and of members that
 * took over their shares. It leaves out a report if its author has taken over more work since.
 */
export function keptReports({ log }: PlanState, sequence: number): StageReport[] {
  return changesAt(log, sequence).flatMap(({ reports }) => reports.filter((one) => isOfLastPass(log, one)))
}

/**
 * Tells whether a member is ready at the barrier `sequence` without having worked in the stage, so that its report is empty. It was
 * admitted during the stage or, if the plan keeps editions, stopped before it.
 */
export function onlyWaits({ reports, log, editions }: PlanState, sequence: number, peer: PeerId): boolean {
  if (reports.get(sequence)?.get(peer)?.payload !== '') return false
  if (editions.areKept) return true
  return changesAt(log, sequence).some((change) => admittedBy(change).some((one) => one.peer === peer))
}

/** Forgets the held reports that the decision has carried, and the empty ones of members that only waited. */
export function dropCarried(plan: PlanState, decision: Decision): void {
  if (decision.kind === 'start') return
  const { sequence } = decision
  const ready = decision.kind === 'release' ? decision.ready : []
  const idle = ready.flatMap((peer) => (onlyWaits(plan, sequence, peer) ? [{ peer, sequence }] : []))
  for (const report of [...decision.reports.filter(isFinal), ...idle]) {
    const held = plan.reports.get(report.sequence)
    held?.delete(report.peer)
    if (held?.size === 0) plan.reports.delete(report.sequence)
  }
}
