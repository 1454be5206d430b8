/** Errors of one host. Their messages begin with its name. */

import { PacelineError } from '../errors.ts'
import { describeFailure } from './failure.ts'

export class HostError extends PacelineError {
  /** The message without the host's name. */
  readonly problem: string

  constructor(code: string, target: string, problem: string) {
    super(code, `${target}: ${problem}`)
    this.problem = problem
  }
}

/** Returns the message of an error, for a place that already names its host. */
export function problemIn(error: unknown): string {
  return error instanceof HostError ? error.problem : describeFailure(error).message
}
