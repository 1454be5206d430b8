/** The one verdict of a run. Its exit code, last line, badge and page title all come from here. Pure. */

import { EXIT_DATA_LOST, EXIT_EXPECTATION_NOT_MET, EXIT_OF_STATUS } from '../shared/exit-codes.ts'
import { type Verdict, verdictSchema } from './answer-schema.ts'
import { ruleOf } from './diagnostics.ts'
import type { RunSummary, StageSummary } from './summary-schema.ts'

interface VerdictRule {
  readonly words: string
  readonly mark: string
  readonly tone: 'good' | 'warning' | 'bad'
  /** Of a plan that completed. */
  readonly exit: number
}

export const VERDICTS: Readonly<Record<Verdict, VerdictRule>> = {
  passed: { words: 'completed', mark: '✓', tone: 'good', exit: 0 },
  doubtful: { words: 'completed with problems', mark: '!', tone: 'warning', exit: 0 },
  not_met: { words: 'expectation not met', mark: '✗', tone: 'bad', exit: EXIT_EXPECTATION_NOT_MET },
  unfinished: { words: 'unfinished', mark: '…', tone: 'warning', exit: 1 },
  failed: { words: 'failed', mark: '✗', tone: 'bad', exit: 1 },
  data_lost: { words: 'data lost', mark: '✗', tone: 'bad', exit: EXIT_DATA_LOST },
}

export function worstOf(verdicts: readonly Verdict[]): Verdict {
  return verdictSchema.options.findLast((verdict) => verdicts.includes(verdict)) ?? 'passed'
}

type Judged = Pick<StageSummary, 'outcome' | 'expectations' | 'diagnostics' | 'agents' | 'excluded'>

/** The verdict of one iteration. */
export function verdictOfStage({ outcome, expectations, diagnostics, agents, excluded }: Judged): Verdict {
  const effects = diagnostics.flatMap(({ code }) => ruleOf(code)?.effect ?? [])
  const verdicts: Verdict[] = effects.map((effect) => (effect === 'degraded' ? 'doubtful' : effect))
  if (expectations.some(({ isMet }) => !isMet)) verdicts.push('not_met')
  // If no agent caused an abort, a person asked for it.
  const isFault = excluded.length > 0 || agents.some(({ status, partial }) => status === 'failed' && !partial)
  const aborted = isFault ? 'failed' : 'unfinished'
  return worstOf([
    ...verdicts,
    ({ complete: 'passed', degraded: 'doubtful', failed: 'failed', aborted } as const)[outcome],
  ])
}

/** The worst of the stages, and of how the plan ended. */
export function verdictOfRun({
  status,
  unilateral,
  stages,
}: Pick<RunSummary, 'status' | 'unilateral' | 'stages'>): Verdict {
  const ends = {
    completed: 'passed',
    running: 'unfinished',
    aborted: 'unfinished',
    quorum_lost: 'failed',
    excluded: 'failed',
  } as const
  return worstOf([ends[status], unilateral ? 'doubtful' : 'passed', ...stages.map(verdictOfStage)])
}

/** Lost data matters more than how the plan ended. Without results, only the end is known. */
export function exitOf(status: keyof typeof EXIT_OF_STATUS, verdict: Verdict = 'passed'): number {
  return status === 'completed' || verdict === 'data_lost' ? VERDICTS[verdict].exit : EXIT_OF_STATUS[status]
}

/** What follows "plan 1" in the last line and in the title of the page: "completed, but an expectation isn't met". */
export function verdictWords(run: Pick<RunSummary, 'status' | 'verdict' | 'unilateral' | 'stages'>): string {
  const { status, verdict, unilateral, stages } = run
  const alone = unilateral ? ' alone, without a quorum' : ''
  const end = status === 'running' ? VERDICTS.unfinished.words : status
  if (verdict === 'data_lost') return `${end}${alone}, but data was lost`
  if (status !== 'completed' || verdict === 'passed') return `${end}${alone}`
  if (verdict === 'failed') return `completed${alone}, but a stage failed`
  const hasProblems = stages.some((stage) => verdictOfStage({ ...stage, expectations: [] }) !== 'passed')
  const unmet = stages.flatMap(({ expectations }) => expectations).filter(({ isMet }) => !isMet).length
  const but = unmet === 0 ? '' : `, but ${unmet === 1 ? "an expectation isn't" : `${unmet} expectations aren't`} met`
  return `${hasProblems ? VERDICTS.doubtful.words : end}${alone}${but}`
}
