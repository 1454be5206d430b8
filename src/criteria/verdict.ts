/** The one verdict of a run. Its exit code, last line, badge and page title all come from here. Pure. */

import { EXIT_DATA_LOST, EXIT_EXPECTATION_NOT_MET, EXIT_INTERRUPTED, EXIT_OF_STATUS } from '../shared/exit-codes.ts'
import { type Verdict, worstOf } from './answer-schema.ts'
import type { Check } from './check-schema.ts'
import { isExpectation } from './checks.ts'
import type { RunSummary } from './summary-schema.ts'

interface VerdictRule {
  readonly mark: string
  readonly tone: 'good' | 'warning' | 'bad'
  /** Of a plan that completed. */
  readonly exit: number
}

export const VERDICTS: Readonly<Record<Verdict, VerdictRule>> = {
  passed: { mark: '✓', tone: 'good', exit: 0 },
  doubtful: { mark: '!', tone: 'warning', exit: 0 },
  not_met: { mark: '✗', tone: 'bad', exit: EXIT_EXPECTATION_NOT_MET },
  unfinished: { mark: '…', tone: 'warning', exit: 1 },
  failed: { mark: '✗', tone: 'bad', exit: 1 },
  data_lost: { mark: '✗', tone: 'bad', exit: EXIT_DATA_LOST },
}

const ENDS = {
  completed: 'passed',
  running: 'unfinished',
  aborted: 'unfinished',
  quorum_lost: 'failed',
  excluded: 'failed',
} as const

/** Returns the verdict of a run: the worst that its checks and the end of its plan imply. Without any check, it is `unfinished` at best. */
export function verdictOf(checks: readonly Check[], status: RunSummary['status'] = 'completed'): Verdict {
  return worstOf([
    ENDS[status],
    ...(checks.length === 0 ? ['unfinished' as const] : checks.map(({ verdict }) => verdict)),
  ])
}

/** Returns a verdict as the last line of a run starts with it: "NOT MET". */
export function inCapitals(verdict: Verdict): string {
  return verdict.replace('_', ' ').toUpperCase()
}

/** Explains a run that is NOT MET although nothing was broken: "2 limits are unchecked, none is broken". Empty for any other run. */
export function onlyUnchecked({ verdict, checks }: Pick<RunSummary, 'verdict' | 'checks'>): string {
  const unmet = checks.filter((one) => one.verdict === 'not_met')
  if (verdict !== 'not_met' || unmet.length === 0 || unmet.some(({ result }) => result !== 'unchecked')) return ''

  const noun = unmet.every(isExpectation) ? 'limit' : 'requirement'
  return `${unmet.length === 1 ? `1 ${noun} is` : `${unmet.length} ${noun}s are`} unchecked, none is broken`
}

/**
 * Returns the text after the verdict in a run's last line: `place`, which says where the results are. The stored verdict of a damaged
 * folder is said first, or that the run is NOT MET only because of unchecked limits.
 */
export function besideVerdict(
  run: Pick<RunSummary, 'verdict' | 'storedVerdict' | 'checks'> | null,
  place: string,
): string {
  const remark = run === null ? '' : besideDamage(run) || onlyUnchecked(run)
  return remark === '' ? place : `${remark}   ${place}`
}

/** Returns "stored verdict: PASSED" for a damaged folder. If that verdict is worse, it stands, and this says UNFINISHED. Empty for a whole folder. */
export function besideDamage({ verdict, storedVerdict }: Pick<RunSummary, 'verdict' | 'storedVerdict'>): string {
  if (storedVerdict === undefined) return ''
  return verdict === 'unfinished'
    ? `stored verdict: ${inCapitals(storedVerdict)}`
    : 'as stored; the folder is UNFINISHED'
}

/**
 * Returns the exit code of a run: that of its verdict if the plan completed or data was lost, and otherwise that of the plan's status.
 * Without results, pass the verdict `unfinished`.
 */
export function exitOf(status: keyof typeof EXIT_OF_STATUS, verdict: Verdict): number {
  return status === 'completed' || verdict === 'data_lost' ? VERDICTS[verdict].exit : EXIT_OF_STATUS[status]
}

/**
 * Returns the exit code of a command that Ctrl-C or a signal has stopped: 130, unless `exit`, its code otherwise, says that data was lost.
 */
export function exitAfterSignal(exit: number): number {
  return exit === EXIT_DATA_LOST ? exit : EXIT_INTERRUPTED
}

/** Says how a run ended, for the text after the verdict on the page: "completed, but an expectation isn't met". */
export function verdictWords(
  run: Pick<RunSummary, 'status' | 'verdict' | 'unilateral' | 'checks'>,
  { namesProblems = true } = {},
): string {
  const { status, verdict, unilateral, checks } = run
  const alone = unilateral ? ' alone, without a quorum' : ''
  const end = status === 'running' ? 'unfinished' : status
  if (verdict === 'data_lost') return `${end}${alone}, but data was lost`
  if (status !== 'completed' || verdict === 'passed') return `${end}${alone}`
  if (verdict === 'failed') return `completed${alone}, but a stage failed`
  if (verdict === 'unfinished') return `completed${alone}, but its results are incomplete`
  const lowering = checks.filter((one) => one.verdict !== 'passed')
  const unmet = lowering.filter(isExpectation).length
  const hasProblems = namesProblems && lowering.length > unmet
  const notMet = unmet === 0 ? '' : `${unmet === 1 ? "an expectation isn't" : `${unmet} expectations aren't`} met`
  const why = onlyUnchecked(run) || notMet
  const but = why === '' ? '' : `, but ${why}`
  return `${hasProblems ? 'completed with problems' : end}${alone}${but}`
}
