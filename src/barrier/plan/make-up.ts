/**
 * A make-up: the others finish the share of the members that a barrier excludes. It is a change that takes the place of the release, so
 * the barrier stays open, and the stage keeps its sequence. Its helpers run the stage again, and are ready a second time. If the barrier
 * then excludes another member, the next make-up follows.
 */

import { limits } from '../limits.ts'
import { stageAt } from '../membership.ts'
import type { ReleaseDecision, StageReport } from '../protocol/decisions.ts'
import type { Member, StageSpec } from '../protocol/plans.ts'
import { changesAt, makeUpsAt } from '../protocol/slots.ts'
import type { PlanState } from '../state.ts'
import type { Step } from '../step.ts'
import { emitStop } from './aborting.ts'
import { keptReports, onlyWaits } from './reports.ts'

/**
 * Returns the stage as the policy should see it: unchanged, but without `rejoin` once members have taken over the shares of excluded ones
 * (a make-up). The barrier then admits nobody, and so doesn't wait for lost members either.
 */
export function stageToJudge({ log, openSequence }: PlanState, stage: StageSpec): StageSpec {
  if (makeUpsAt(log, openSequence).length === 0) return stage
  return { ...stage, barrier: { ...stage.barrier, rejoinMs: undefined } }
}

/**
 * Tells whether the member can take on the work of excluded members in that stage (a make-up). The stage must allow that, and the member
 * must have done its own share, because it adds to its report.
 */
export function canHelp(plan: PlanState, sequence: number, { peer }: Member): boolean {
  if (stageAt(plan, sequence)?.isMadeUp !== true || !plan.editions.areKept) return false
  return plan.reports.get(sequence)?.get(peer)?.status === 'ok' && !onlyWaits(plan, sequence, peer)
}

/**
 * Leader: returns a decision to propose instead of `release`, which keeps the barrier open while the remaining members finish the shares of
 * the excluded ones (a make-up). Returns `release` itself if it drops nobody, a remaining member isn't ready, or nobody can help.
 */
export function makeUpBefore({ now }: Step, plan: PlanState, release: ReleaseDecision): ReleaseDecision {
  const { returned: _, openedAt: __, ...head } = release
  const { sequence, members, ready } = release
  // If `best_effort` leaves a late member behind, the time that the plan allows for the stage is over.
  if (members.length === plan.members.length || ready.length < members.length) return release

  const helpers = members.filter((member) => canHelp(plan, sequence, member))
  if (helpers.length === 0) return release

  const pass = makeUpsAt(plan.log, sequence).length + 1
  // A release begins with the exclusions of earlier changes.
  const repeated = changesAt(plan.log, sequence).flatMap((change) => change.excluded)
  const excluded = release.excluded.slice(repeated.length)
  const kept = new Set(keptReports(plan, sequence))
  const carried = (report: StageReport): StageReport[] => {
    if (kept.has(report)) return []
    if (!members.some(({ peer, incarnation }) => peer === report.peer && incarnation === report.incarnation))
      return [report]

    // A helper's work goes on, so its final report becomes the first edition of this pass.
    const isOfHelper = report.sequence === sequence && helpers.some(({ peer }) => peer === report.peer)
    return isOfHelper ? [{ ...report, serial: 0, pass }] : []
  }

  // A late member only stops when it learns this decision.
  const isWorking = excluded.some(({ reason }) => reason === 'straggler')
  const startAt = isWorking ? now + limits.startLeadMaxMs : now
  return {
    ...head,
    excluded,
    reports: release.reports.flatMap(carried),
    startAt,
    lateByMs: Math.max(0, startAt - plan.openedAt),
    makeUp: { pass, helpers },
  }
}

/**
 * Reopens the barrier for `helpers`, which will finish the shares of excluded members (a make-up): it forgets their ready reports, and
 * restarts the barrier's timers.
 */
export function reopen({ now }: Step, plan: PlanState, helpers: readonly Member[]): void {
  const held = plan.reports.get(plan.openSequence)
  for (const { peer } of helpers) held?.delete(peer)
  for (const [peer, report] of held ?? []) held?.set(peer, { ...report, readyAt: now })

  plan.waits.clear()
  plan.stageNotes.clear()
}

interface Pass {
  readonly pass: number
  readonly helpers: readonly Member[]
  /** Those that stay, helpers included. */
  readonly members: readonly Member[]
  /** These two as in `run_stage`. */
  readonly startAt: number
  readonly offsetMs: number
}

/** Tells the driver to run its finished stage again, for the shares of the excluded members (waiting -> running). */
export function runMakeUp(step: Step, plan: PlanState, { pass, helpers, members, ...start }: Pass): void {
  const sequence = plan.position
  const began = plan.decisions[sequence - 1]?.members ?? []
  const lost = began.map(({ name }) => name).filter((name) => !members.some((member) => member.name === name))

  plan.running = true
  plan.runningSince = step.now
  plan.workedAt = null
  step.emit({ type: 'run_stage', plan: plan.ref, sequence, ...start, members: began, makeUp: { pass, helpers, lost } })
  emitStop(step, plan)
}
