/**
 * Collects the causes that a report may mention. Those that count come from the checks, and all others from their iterations. No cause is
 * in both, so none has to be recognized again. Pure.
 */

import {
  type Cause,
  type Check,
  causesOfCheck,
  checksOf,
  isDeciding,
  type RunSummary,
  rowOf,
} from '../../criteria/mod.ts'
import { shortenCauses } from '../../results/mod.ts'

/** A cause in one place. */
export interface Mention extends Cause {
  /** Of its iteration. Missing if it is about a whole stage, or the whole run. */
  readonly sequence?: number
  /** The check that has its result or its verdict from this cause. */
  readonly decides?: Check
  /** The slow or failing endpoint whose line stands for it. */
  readonly culprit?: Mention
}

/**
 * Returns the causes (findings such as errors, pauses or a lost agent) that a report may mention: those that count against `checks`, and
 * those of the run that count against no check. The earliest iteration comes first.
 */
export function mentionsIn(run: RunSummary, checks: readonly Check[]): Mention[] {
  const sequences = new Map(run.stages.map(({ name, sequence }) => [name, sequence]))
  const counted = checks.flatMap((check) => mentionsOfCheck(check, sequences))
  const others = mentionsOfIterations(run).filter((one) => one.excuse !== undefined || checksOf(one).length === 0)

  return inOrder([...counted, ...others])
}

/**
 * Returns the causes that decide a check or are warnings, once for each iteration that has them. `sequences`: the sequence of each
 * iteration, by its name.
 */
export function mentionsOfCheck(check: Check, sequences: ReadonlyMap<string, number> = new Map()): Mention[] {
  return causesOfCheck(check).flatMap((cause) => {
    // No stage tells the causes of the whole run, such as a damaged folder.
    const isReason = check.stage === null || isDeciding(cause, check)
    if (!isReason && !isWarning(cause)) return []

    const mention: Mention = isReason ? { ...cause, decides: check } : cause
    const own = (cause.iterations ?? []).flatMap((name) => sequences.get(name) ?? [])
    return own.length === 0 ? [mention] : own.map((sequence) => ({ ...mention, sequence }))
  })
}

/**
 * Returns the causes of all iterations, except those that no reader needs: an intended overload, an agent's return, or what limited a
 * set-up.
 */
export function mentionsOfIterations({ stages, answers }: RunSummary): Mention[] {
  const measured = new Set(answers.flatMap(({ points }) => points.flatMap(({ sequences }) => sequences)))

  return stages.flatMap(({ sequence, causes }) =>
    causes.filter((cause) => isOfInterest(cause, measured.has(sequence))).map((cause) => ({ ...cause, sequence })),
  )
}

function isOfInterest({ code, excuse }: Cause, isMeasured: boolean): boolean {
  // Such a step of a curve broke its limit on purpose.
  if (excuse === 'overload') return false
  // The line about an agent's return says which work is missing.
  if (excuse === 'return') return false

  // Nobody asks what limited a stage that only sets up.
  const row = rowOf(code)
  return isMeasured || row?.severity !== 'limit' || row.shown === 'for_run'
}

/** Returns the causes sorted by their iterations, with only a few pauses of each iteration. */
export function sortAndShorten(mentions: readonly Mention[]): Mention[] {
  return [...Map.groupBy(inOrder(mentions), ({ sequence }) => sequence)].flatMap(([sequence, own]) =>
    sequence === undefined ? own : shortenCauses(own).map((cause) => ({ ...cause, sequence })),
  )
}

/** Sorts causes by their iterations. Those of a whole stage come last. */
function inOrder(mentions: readonly Mention[]): Mention[] {
  const placeOf = ({ sequence = Number.MAX_SAFE_INTEGER }: Mention): number => sequence
  return mentions.toSorted((a, b) => placeOf(a) - placeOf(b))
}

/** Tells whether a cause is worth a line by itself. Other causes only say why their check has its result. */
export function isWarning({ code }: Cause): boolean {
  const row = rowOf(code)
  return row === undefined || row.severity !== undefined
}
