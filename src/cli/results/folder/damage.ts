/** What the user is told about a result folder that isn't whole. Pure. */

import {
  type Check,
  type Claim,
  type Damage,
  joinClaims,
  type RunSummary,
  verdictOf,
  worstOf,
} from '../../model/mod.ts'
import { plural } from '../../shared/format.ts'
import { ResultsError } from './errors.ts'

/** More files are only counted. */
const NAMED_MAX = 5

/** "plan.yaml is missing, decisions.jsonl is cut short". */
export function describeDamage(damaged: readonly Damage[]): string {
  const named = damaged.slice(0, NAMED_MAX).map(({ file, problem }) => `${file} is ${problem}`)
  const others = damaged.length - named.length
  return `${named.join(', ')}${others === 0 ? '' : `, and ${plural(others, 'other file')} can't be used`}`
}

const ADVICE = 'Copy the folder again, or use the folder of another agent'

/** For a folder of which too little is left to say anything about its run. */
export function damageError(dir: string, damaged: readonly Damage[]): ResultsError {
  return new ResultsError(
    'RESULTS_DAMAGED',
    `The result folder ${dir} is incomplete: ${describeDamage(damaged)}. ${ADVICE}`,
  )
}

export function damageClaim(damaged: readonly Damage[]): Claim {
  return claimOf(`${describeDamage(damaged)}. ${ADVICE}`)
}

function claimOf(why: string): Claim {
  return { name: 'complete', result: 'unchecked', text: `The result folder is incomplete: ${why}` }
}

export function withDamage(summary: RunSummary, damaged: readonly Damage[]): RunSummary {
  return incomplete({ ...summary, damaged: [...damaged] }, damageClaim(damaged))
}

/** For results in memory whose folder couldn't be written. `why`: the message of that error. */
export function withUnwritten(summary: RunSummary, why: string): RunSummary {
  return incomplete(summary, claimOf(why))
}

/** Adds a claim to the check `complete` of the whole run. */
function incomplete(summary: RunSummary, claim: Claim): RunSummary {
  const { text } = claim
  const isOwn = ({ stage, name }: Check): boolean => stage === null && name === 'complete'
  const known = summary.checks.filter((one) => isOwn(one) && one.result !== 'held')
  // The join may drop sentences, and this one must stay.
  const joined = joinClaims(null, [claim, ...known]).map((one) =>
    one.text.includes(text) ? one : { ...one, text: `${text}; ${one.text}` },
  )
  const checks = [...summary.checks.filter((one) => !isOwn(one)), ...joined]
  return { ...summary, checks, verdict: worstOf([summary.verdict, verdictOf(checks, summary.status)]) }
}
