/** Collects the causes of one stage, and makes its checks from them. Pure. */

import {
  type Cause,
  type Check,
  causeOf,
  causesOfCheck,
  checkRuleOf,
  checksFrom,
  checksOf,
  FINDINGS,
  isReleased,
  resultOf,
  rowOf,
  type StageOutline,
  weightOf,
  withAdviceFor,
} from '../../criteria/mod.ts'
import type { Input } from '../../work/results/cause-row.ts'
import { overlapIn } from '../figures/overlap.ts'
import { clientHadRoom } from './client-had-room.ts'
import { completenessCauses, notRun } from './complete.ts'
import { conditionsMet } from './conditions.ts'
import { type Checked, unreported } from './iteration.ts'
import { reachedStorage } from './reached-storage.ts'

/** The checks that find more causes in the figures of each iteration. Results list them in this order. */
const FROM_FIGURES: Readonly<Record<string, (iteration: Checked) => Cause[]>> = {
  complete: completenessCauses,
  reached_storage: reachedStorage,
  client_had_room: clientHadRoom,
  in_step: inStep,
}

export interface StageEvidence {
  readonly stage: StageOutline
  readonly input: Input
  readonly iterations: readonly Checked[]
  /** Names of the iterations that the plan has, and the results don't. */
  readonly lacking: readonly string[]
  /** The causes about the stage as a whole, such as those of its expectations and of the limit of its curve. */
  readonly expected: readonly Cause[]
}

/**
 * Collects the causes of one stage from its limits, its kind and its iterations, and returns the checks that they hold, break or leave
 * unchecked.
 */
export function checksOfStage({ stage, input, iterations, lacking, expected }: StageEvidence): Check[] {
  const results = iterations.map(({ result }) => result)
  const facts = { type: stage.type, isCutShort: lacking.length > 0 }

  const causes = [
    ...FINDINGS.flatMap((kind) => kind.causesOfStage?.(results, facts) ?? []),
    ...iterations.flatMap(causesOfIteration),
    ...conditionsMet(iterations.filter(({ overload }) => overload === undefined)),
    ...lacking.slice(0, 1).map(notRun),
  ]
  const all = [...expected, ...causes, ...unseenCauses(causes, iterations, lacking)]
  const checks = checksFrom(
    stage.name,
    all.map((cause) => withAdviceFor(input, cause)),
  )

  const undecided = results.find((one) => !isReleased(one) && one.outcome === 'degraded')
  return undecided === undefined ? checks : checks.map((check) => asUnfinished(check, undecided.name))
}

/** Those that it has already, and those that its figures give. */
function causesOfIteration(iteration: Checked): Cause[] {
  const ordered = Object.entries(FROM_FIGURES).flatMap(([name, find]) => [
    ...iteration.causes.filter((cause) => checksOf(cause).includes(name)),
    ...find(iteration).filter((cause) => concernsAnswer(cause, iteration)),
  ])

  return [...new Set([...ordered, ...iteration.causes])].map((cause) => ({
    ...cause,
    iterations: [iteration.result.name],
  }))
}

function inStep({ result, causes, isMeasured }: Checked): Cause[] {
  if (!isMeasured || causes.some(({ code }) => code === 'STARTS_APART')) return []

  const overlap = overlapIn(result)
  return overlap === null ? [] : [overlap]
}

/**
 * Tells whether a cause of an iteration counts for the checks of its stage. All do, except for:
 * - causes of `in_step` in a set-up or an overloaded step, because their figures aren't the stage's result;
 * - causes of `reached_storage` in an overloaded step;
 * - causes of `client_had_room` in an overloaded step, unless the client held back the step that bounds the result;
 * - those for which `isToldByPeak` is true.
 */
export function concernsAnswer(
  cause: Cause,
  { stage, isMeasured, overload }: Pick<Checked, 'stage' | 'isMeasured' | 'overload'>,
): boolean {
  if (isToldByPeak(cause, stage)) return false

  const checks = checksOf(cause)
  if (checks.includes('in_step')) return isMeasured && overload === undefined
  if (overload === undefined) return true

  // If the client held back the step that bounds the answer, the answer may be the client's limit.
  if (checks.includes('client_had_room')) return overload.isBound && resultOf(cause) === 'broken'
  return !checks.includes('reached_storage')
}

/**
 * Tells whether a cause is about an overloaded client in a stage that looks for the peak, so that no check counts it. Such a stage raises
 * the load until something is full, and its result says if that was the client. False if the stage has a limit, which needs the check as
 * its evidence.
 */
export function isToldByPeak(cause: Cause, { isPeak, expect, limits = expect }: StageOutline): boolean {
  if (isPeak !== true || limits.length > 0) return false

  return [...checksOf(cause), ...(rowOf(cause.code)?.explainedBy ?? [])].includes('client_had_room')
}

/**
 * The evidence against a check may be in the work that is missing, so none holds without it. `complete` says what that means for
 * the verdict.
 */
function unseenCauses(causes: readonly Cause[], iterations: readonly Checked[], lacking: readonly string[]): Cause[] {
  const proofs = causes.filter((cause) => resultOf(cause) === 'held')
  const held = [...new Set(proofs.flatMap(checksOf))].filter((check) => check !== 'complete')

  const [iteration] = lacking
  if (iteration !== undefined) return held.map((check) => causeOf('UNSEEN_ITERATION', { iteration }, { check }))

  const agents = [...new Set(iterations.flatMap(({ result, excused }) => unreported(result, excused)))]
  if (agents.length === 0) return []

  const isMadeUp = agents.every((name) => iterations.every(({ result }) => result.madeUp?.includes(name)))
  const ofLoss = isMadeUp ? 'UNSEEN_BEFORE_LOSS' : 'UNSEEN_AGENTS'
  // An abort stops all agents, and the end of the run says why.
  const code = iterations.every(({ result }) => isReleased(result)) ? ofLoss : 'UNSEEN_REST'
  return held
    .filter((check) => !checkRuleOf(check).survivesLoss)
    .map((check) => causeOf(code, { count: agents.length }, { check, agents }))
}

/** An iteration without a decision hasn't failed: an audit, for example, might still have checked the rest of its objects. */
function asUnfinished(check: Check, undecided: string): Check {
  const failing = causesOfCheck(check).filter((one) => weightOf(one) === 'failed')
  const isEarlier = failing.some(({ iterations = [] }) => iterations.some((name) => name !== undecided))
  return check.verdict === 'failed' && !isEarlier ? { ...check, verdict: 'unfinished' } : check
}
