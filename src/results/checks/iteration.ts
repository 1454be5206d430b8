/** What a check is made from. */

import {
  type Bounds,
  type Cause,
  type IterationOutline,
  type LimitCause,
  lacksWork,
  type StageOutline,
  type StageSummary,
} from '../../criteria/mod.ts'
import type { Losses } from '../timeline/excuses.ts'

/** An iteration that ran. Checks only read the summary, so that old result folders get them too. */
export interface Checked extends Losses {
  readonly result: StageSummary
  readonly stage: StageOutline
  readonly planned: IterationOutline
  /** URIs of the plan's storage. Empty if the folder doesn't say. */
  readonly targets: readonly string[]
  /** Its figures are shown as results: it doesn't only set up or clean up. */
  readonly isMeasured: boolean
  /** The answer of the stage is made from it, or it proves the stage's rate. */
  readonly isChosen: boolean
  /** Its causes that have no excuse. */
  readonly causes: readonly Cause[]
  /** Some of its errors, pauses or rates are the results of a fault that the user asked for. */
  readonly isDisturbed: boolean
  /** It is a step outside the limit of a curve that has an answer. `isBound`: the next one after the answer, or the last one of its curve. */
  readonly overload?: { readonly isBound: boolean }
}

/**
 * Returns the members whose work is missing from an iteration in whole or in part, or that failed in it, except for the `excused` ones.
 * Time in which an agent was only away doesn't count as missing work.
 */
export function unreported({ missing, partial, agents, unseen }: StageSummary, excused: readonly string[]): string[] {
  const failed = agents.filter((one) => one.status === 'failed' && !one.partial).map(({ name }) => name)
  const lacking = unseen?.filter(lacksWork).map(({ agent }) => agent) ?? [...missing, ...partial]
  return [...new Set([...lacking, ...failed])].filter((name) => !excused.includes(name))
}

/** What was measured for one limit. */
export interface Evidence {
  readonly value?: number | undefined
  /** Only if the measurement itself isn't exact. `value` is then the lower bound. */
  readonly bounds?: Bounds | undefined
  /** The operation that the value is of, if the limit doesn't name it. */
  readonly op?: string | undefined
  /** The agent that the value is of, if there are several. */
  readonly worstAgent?: string | undefined
  /** The run that the value is from, if it is the worst of several. */
  readonly worstIn?: string | undefined
  /** Why the true value may be worse by any amount. If there is no value, why not. */
  readonly uncheckedBy?: LimitCause | undefined
}
