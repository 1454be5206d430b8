/** What a check is made from. */

import {
  type Claim,
  claimsIn,
  type IterationOutline,
  lacksWork,
  type StageDiagnostic,
  type StageOutline,
  type StageSummary,
} from '../../model/mod.ts'

/** The agents whose loss the user asked for, as one iteration sees them. */
export interface Excuses {
  /** `--kill` ended them, and they weren't back when it began. */
  readonly killed: readonly string[]
  /** Nobody expects their work in it: those of `killed`, and those that its barrier lost and admitted again. */
  readonly excused: readonly string[]
  /** They came back within `rejoin` at an earlier barrier. */
  readonly restarted: readonly string[]
}

/** An iteration that ran. Checks only read the summary, so that old result folders get them too. */
export interface Checked extends Excuses {
  readonly result: StageSummary
  readonly stage: StageOutline
  readonly planned: IterationOutline
  /** URIs of the plan's storage. Empty if the folder doesn't say. */
  readonly targets: readonly string[]
  /** Its figures are shown as results: it doesn't only set up or clean up. */
  readonly isMeasured: boolean
  /** The answer of the stage is made from it. */
  readonly isChosen: boolean
  /** Its diagnostics, without those about faults that the user asked for. */
  readonly problems: readonly StageDiagnostic[]
  /** Some of its errors, pauses or rates are the results of a fault that the user asked for. */
  readonly isDisturbed: boolean
  /** It is a step outside the limit of a curve that has an answer. `isBound`: the next one after the answer, or the last one of its curve. */
  readonly overload?: { readonly isBound: boolean }
}

/** What the problems of an iteration say about one check. */
export function claimsAbout(name: string, { problems }: Checked): Claim[] {
  return claimsIn(problems).filter((claim) => claim.name === name)
}

/** Members whose work is missing from an iteration in whole or in part, although nobody asked for that. An absence is no missing work. */
export function unreported({ missing, partial, agents, unseen }: StageSummary, excused: readonly string[]): string[] {
  const failed = agents.filter((one) => one.status === 'failed' && !one.partial).map(({ name }) => name)
  const lacking = unseen?.filter(lacksWork).map(({ agent }) => agent) ?? [...missing, ...partial]
  return [...new Set([...lacking, ...failed])].filter((name) => !excused.includes(name))
}
