/** What the user is told about a result folder that isn't whole. Pure. */

import {
  type Cause,
  type Check,
  causeOf,
  causesOfCheck,
  checksFrom,
  type Damage,
  describeDamage,
  type Leftover,
  type RunSummary,
  verdictOf,
  worstOf,
} from '../../criteria/mod.ts'
import { leftCauses } from '../checks/left.ts'
import type { Disagreement } from './decision-logs.ts'
import { ResultsError } from './errors.ts'

/** Returns the error for a result folder of which too little is left to say anything about its run. */
export function damageError(dir: string, damaged: readonly Damage[]): ResultsError {
  return new ResultsError(
    'RESULTS_DAMAGED',
    `The result folder ${dir} is incomplete: ${describeDamage(damaged)}. Copy the folder again, or use the folder of another agent`,
  )
}

/** Returns the cause FOLDER_DAMAGED, which names each damaged file and its problem. */
export function damageCause(damaged: readonly Damage[]): Cause {
  return causeOf('FOLDER_DAMAGED', Object.fromEntries(damaged.map(({ file, problem }) => [file, problem])))
}

/** Returns a copy of a summary that lists these damaged files, and has them as a cause in its check `complete` and its verdict. */
export function withDamage(summary: RunSummary, damaged: readonly Damage[]): RunSummary {
  return withRunCauses({ ...summary, damaged: [...damaged] }, 'complete', [damageCause(damaged)])
}

/**
 * Returns a copy of a summary in memory whose check `complete` and verdict say that its folder couldn't be written. `why`: the message of
 * that error.
 */
export function withUnwritten(summary: RunSummary, why: string): RunSummary {
  return withRunCauses(summary, 'complete', [causeOf('FOLDER_UNWRITTEN', { reason: why })])
}

/** What a command learns about a run after its end. */
export interface LateFacts {
  /** The agents whose processes have ended, although they hadn't confirmed the abort. */
  readonly stopped: readonly string[]
  /** What stays on the storage, although the run has announced its removal. */
  readonly left: Leftover[]
  /** Where two decision logs differ; null if none do. */
  readonly disagreement: Disagreement | null
}

/** Returns a copy of a summary whose checks and verdict have these facts. It is for results whose folder can't be made again. */
export function withLateFacts(given: RunSummary, { stopped, left, disagreement }: LateFacts): RunSummary {
  const mayStillWork = given.mayStillWork?.filter(({ agent }) => !stopped.includes(agent))
  let summary: RunSummary = { ...given, ...(mayStillWork && { mayStillWork }) }
  if (disagreement !== null) summary = withRunCauses(summary, 'complete', [causeOf('DECISIONS_DIFFER', disagreement)])
  if (left.length === 0) return summary
  return withRunCauses({ ...summary, outline: { ...summary.outline, left } }, 'cleaned_up', leftCauses({ left }))
}

/** Adds causes to a check of the whole run. */
function withRunCauses(summary: RunSummary, check: string, added: readonly Cause[]): RunSummary {
  const isOwn = ({ stage, name }: Check): boolean => stage === null && name === check
  const joined = checksFrom(null, [...added, ...summary.checks.filter(isOwn).flatMap(causesOfCheck)])
  const checks = [...summary.checks.filter((one) => !isOwn(one)), ...joined]
  return { ...summary, checks, verdict: worstOf([summary.verdict, verdictOf(checks, summary.status)]) }
}
