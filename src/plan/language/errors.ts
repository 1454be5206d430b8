import { PacelineError } from '../../shared/errors.ts'

export type PlanErrorCode =
  /** The file is missing or can't be read. */
  | 'PLAN_UNREADABLE'
  | 'PLAN_TOO_LARGE'
  /** Not UTF-8. */
  | 'PLAN_NOT_TEXT'
  /** Not YAML, not a mapping, nested too deeply, or too many values. */
  | 'PLAN_SYNTAX'
  /** Unknown keys, values out of bounds, stages without work. */
  | 'PLAN_INVALID'

/** A problem at one place of a plan. Line and column count from 1; they are 0 if the problem is in a flag. */
export interface PlanProblem {
  readonly line: number
  readonly column: number
  readonly message: string
}

/** A plan with errors. The message lists each of them with file:line:column. */
export class PlanError extends PacelineError {
  override readonly name = 'PlanError'
  readonly problems: readonly PlanProblem[]

  constructor(
    code: PlanErrorCode,
    message: string,
    { cause, problems = [] }: { readonly cause?: unknown; readonly problems?: readonly PlanProblem[] } = {},
  ) {
    super(code, message, { exitCode: 2, cause })
    this.problems = problems
  }
}
