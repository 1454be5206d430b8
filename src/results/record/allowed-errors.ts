/** Errors within `errors_below` make a run doubtful, but a contract that allows them must not be refused for them. Pure. */

import { type Cause, type Figures, type MetricExpectation, type StageSummary, weightOf } from '../../criteria/mod.ts'
import { sum } from '../../shared/numbers.ts'
import { countsInTotals } from '../../work/operations.ts'

/** A slower answer is an outage by itself. It may hide in a longer outage of errors. */
const HANG_US = 5e6

/**
 * Tells whether a doubt about an iteration is only about errors that its `errors_below` limits allow. A hang, or a time in which all
 * operations failed, is more than an error.
 */
export function isAllowedBy(limits: readonly MetricExpectation[], doubt: Cause, iteration: StageSummary): boolean {
  const isOfErrors = doubt.check === 'no_errors' && weightOf(doubt) === 'doubtful'

  // An object that fails for 3 s also counts as an outage.
  const hasHung = doubt.values.hasHung !== 0 || iteration.ops.some(({ maxUs }) => maxUs >= HANG_US)
  const isOutageOfErrors = doubt.code === 'OUTAGE' && !hasHung

  return (isOfErrors || isOutageOfErrors) && areErrorsAllowed(iteration, limits)
}

/** Whether each error of an iteration falls under a limit on errors that this iteration meets. */
function areErrorsAllowed(iteration: StageSummary, all: readonly MetricExpectation[]): boolean {
  if (iteration.failures.some(({ hasWrongData }) => hasWrongData)) return false

  const limits = all.filter((one) => one.metric === 'errors' && one.side === 'below' && isMet(one, iteration))
  if (limits.length === 0) return false

  return covers(limits, iteration, ({ errors }) => errors) && isWarmupAllowed(limits, iteration)
}

function isMet({ op, entry, limit }: MetricExpectation, iteration: StageSummary): boolean {
  const ops = figuresOf(entry, iteration).filter((one) => (op === null ? countsInTotals(one.op) : one.op === op))
  const errors = sum(ops, (one) => one.errors)
  return errors === 0 || 100 * errors < limit * sum(ops, attemptsOf)
}

function attemptsOf({ count, errors }: Figures): number {
  return count + errors
}

/** `entry`: undefined for the whole workload. */
function figuresOf(entry: string | undefined, { ops, jobs }: StageSummary): Figures[] {
  return entry === undefined ? ops : jobs.filter(({ name }) => name === entry).flatMap((job) => job.ops)
}

/** Whether the limits apply to all that `amountOf` counts. If 10 gets failed, and 7 of them in the only entry with a limit, they don't. */
function covers(
  limits: readonly MetricExpectation[],
  iteration: StageSummary,
  amountOf: (figures: Figures) => number,
): boolean {
  return iteration.ops.every((total) => {
    const entries = new Set(limits.filter(({ op }) => op === null || op === total.op).map(({ entry }) => entry))
    const limited = [...entries].flatMap((entry) => figuresOf(entry, iteration)).filter(({ op }) => op === total.op)
    return sum(limited, amountOf) >= amountOf(total)
  })
}

/**
 * The warm-up doesn't say which operations failed, so all need a limit, and the strictest counts. It may be too short for a share of its
 * own: 2 errors in 20 operations, and then 8 in 980, are 1 %.
 */
function isWarmupAllowed(limits: readonly MetricExpectation[], iteration: StageSummary): boolean {
  const warmups = iteration.agents.flatMap(({ warmup }) => warmup ?? [])
  if (warmups.every(({ errors }) => errors === 0)) return true
  if (!covers(limits, iteration, attemptsOf)) return false

  const errors = sum([...warmups, ...iteration.ops], (one) => one.errors)
  const attempts = sum(warmups, (one) => one.ops + one.errors) + sum(iteration.ops, attemptsOf)
  return limits.every(({ limit }) => 100 * errors < limit * attempts)
}
