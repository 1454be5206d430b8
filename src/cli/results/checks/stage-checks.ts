/** Collects the claims about one stage, and joins them into its checks. Pure. */

import {
  type Check,
  type Claim,
  checkRuleOf,
  claimsIn,
  FINDINGS,
  joinClaims,
  type StageOutline,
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
  /** The claims of its expectations. */
  readonly expected: readonly Claim[]
}

export function checksOfStage({ stage, iterations, lacking, expected }: StageEvidence): Check[] {
  const results = iterations.map(({ result }) => result)
  const claims = [
    ...FINDINGS.flatMap((kind) => kind.claims?.(results, { type: stage.type, isCutShort: lacking.length > 0 }) ?? []),
    ...iterations.flatMap((one) => claimsOf(one).map((claim) => named(claim, one))),
    ...conditionsMet(iterations),
    ...lacking.slice(0, 1).map(notRun),
  ]
  return joinClaims(stage.name, [...expected, ...claims, ...unseen(claims, iterations, lacking)])
}

function claimsOf(iteration: Checked): Claim[] {
  return [
    ...Object.values(GENERAL).flatMap((check) => check(iteration)),
    ...claimsIn(iteration.problems).filter(({ name }) => !Object.hasOwn(GENERAL, name)),
  ]
}

function named(claim: Claim, { result, stage }: Checked): Claim {
  return stage.iterations.length < 2 ? claim : { ...claim, text: `${result.name}: ${claim.text}` }
}

/**
 * The evidence against a check may be in the work that is missing, so none holds without it. `complete` says what that means for
 * the verdict.
 */
function unseen(claims: readonly Claim[], iterations: readonly Checked[], lacking: readonly string[]): Claim[] {
  const agents = [...new Set(iterations.flatMap(({ result, killed }) => unreported(result, killed)))]
  const what = lacking[0] ?? agents.join(', ')
  if (what === '') return []
  const held = claims.filter(({ name, result }) => result === 'held' && name !== 'complete')
  const names = new Set(
    held.map(({ name }) => name).filter((name) => lacking.length > 0 || !checkRuleOf(name).survivesLoss),
  )
  return [...names].map((name) => ({
    name,
    result: 'unchecked',
    text: `There are no results of ${what}`,
    verdict: 'passed',
  }))
}
