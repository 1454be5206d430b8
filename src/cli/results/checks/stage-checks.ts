/** Collects the claims about one stage, and joins them into its checks. Pure. */

import {
  type Check,
  type Claim,
  checkRuleOf,
  claim,
  claimsIn,
  claimsOfCheck,
  FINDINGS,
  isReleased,
  joinClaims,
  type StageOutline,
  weightOf,
} from '../../model/mod.ts'
import { clientHadRoom } from './client-had-room.ts'
import { complete, notRun } from './complete.ts'
import { conditionsMet } from './conditions.ts'
import { inStep } from './in-step.ts'
import { type Checked, unreported } from './iteration.ts'
import { reachedStorage } from './reached-storage.ts'

/** Checks with a file of their own, which also decides what their diagnostics mean. */
const GENERAL: Readonly<Record<string, (iteration: Checked) => Claim[]>> = {
  complete,
  reached_storage: reachedStorage,
  client_had_room: clientHadRoom,
  in_step: inStep,
}

export interface StageEvidence {
  readonly stage: StageOutline
  readonly iterations: readonly Checked[]
  /** Names of the iterations that the plan has, and the results don't. */
  readonly lacking: readonly string[]
  /** The claims of its expectations, and of the limit of its curve. */
  readonly expected: readonly Claim[]
}

export function checksOfStage({ stage, iterations, lacking, expected }: StageEvidence): Check[] {
  const results = iterations.map(({ result }) => result)
  const claims = [
    ...FINDINGS.flatMap((kind) => kind.claims?.(results, { type: stage.type, isCutShort: lacking.length > 0 }) ?? []),
    ...iterations.flatMap((one) =>
      withoutOverload(claimsOf(one), one).map((own) => ({ ...own, iterations: [one.result.name] })),
    ),
    ...conditionsMet(iterations.filter(({ overload }) => overload === undefined)),
    ...lacking.slice(0, 1).map(notRun),
  ]
  const checks = joinClaims(stage.name, [...expected, ...claims, ...unseen(claims, iterations, lacking)])
  const undecided = results.find((one) => !isReleased(one) && one.outcome === 'degraded')
  return undecided === undefined ? checks : checks.map((check) => asUnfinished(check, undecided.name))
}

/** An iteration without a decision hasn't failed: an audit, for example, might still have checked the rest of its objects. */
function asUnfinished(check: Check, undecided: string): Check {
  const failing = claimsOfCheck(check).filter((one) => weightOf(one) === 'failed')
  const isEarlier = failing.some(({ iterations = [] }) => iterations.some((name) => name !== undecided))
  return check.verdict === 'failed' && !isEarlier ? { ...check, verdict: 'unfinished' } : check
}

function claimsOf(iteration: Checked): Claim[] {
  return [
    ...Object.values(GENERAL).flatMap((check) => check(iteration)),
    ...claimsIn(iteration.problems).filter(({ name }) => !Object.hasOwn(GENERAL, name)),
  ]
}

/**
 * The figures of an overloaded step aren't the answer, so it doesn't matter how well they were measured. But if the client held back
 * the step that bounds the answer, the answer may be the client's limit.
 */
function withoutOverload(claims: readonly Claim[], { overload }: Checked): Claim[] {
  return claims.filter(({ name, result }) => {
    if (overload === undefined || name === 'complete' || !Object.hasOwn(GENERAL, name)) return true
    return overload.isBound && name === 'client_had_room' && result === 'broken'
  })
}

/**
 * The evidence against a check may be in the work that is missing, so none holds without it. `complete` says what that means for
 * the verdict.
 */
function unseen(claims: readonly Claim[], iterations: readonly Checked[], lacking: readonly string[]): Claim[] {
  const agents = [...new Set(iterations.flatMap(({ result, excused }) => unreported(result, excused)))]
  if (lacking.length + agents.length === 0) return []
  const held = claims.filter(({ name, result }) => result === 'held' && name !== 'complete')
  const names = [...new Set(held.map(({ name }) => name))]
  const [iteration] = lacking
  if (iteration !== undefined) return names.map((name) => claim('UNSEEN_ITERATION', { iteration }, { name }))
  // An abort stops all agents, and the end of the run says why.
  const isAborted = iterations.some(({ result }) => !isReleased(result))
  return names
    .filter((name) => !checkRuleOf(name).survivesLoss)
    .map((name) => claim(isAborted ? 'UNSEEN_REST' : 'UNSEEN_AGENTS', { count: agents.length }, { name, agents }))
}
