/** Collects the doubts of a stage, and says in which direction each one may have moved a figure. Pure. */

import {
  type Cause,
  type Check,
  causeOf,
  causesOfCheck,
  isRequirement,
  type MetricExpectation,
  metricOf,
  rowOf,
  type StageSummary,
  weightOf,
} from '../../criteria/mod.ts'
import type { Direction } from '../../work/results/cause-row.ts'
import { isAllowedBy } from './allowed-errors.ts'

/** A cause against a condition of a valid measurement. */
export interface DirectedDoubt {
  readonly cause: Cause
  readonly direction: Direction
  /** The iterations that it is about. */
  readonly iterations: readonly StageSummary[]
  /** False if the run passes in spite of it, as with a cache that the plan asks for. */
  readonly lowersVerdict: boolean
}

/**
 * Makes a doubt about these iterations from a cause: in which direction it may have moved their figures, and whether it lowers the verdict.
 */
export function doubtOf(cause: Cause, iterations: readonly StageSummary[]): DirectedDoubt {
  const direction = rowOf(cause.code)?.direction ?? 'either'
  return { cause, direction, iterations, lowersVerdict: weightOf(cause) !== 'passed' }
}

/**
 * Returns a doubt for each cause of the `checks` that didn't hold, except for checks of limits and promises. It leaves out errors that
 * `limits` allow, and causes that move no figure. `checks`, `iterations` and `limits`: those of one stage.
 */
export function doubtsIn(
  checks: readonly Check[],
  iterations: readonly StageSummary[],
  limits: readonly MetricExpectation[],
): DirectedDoubt[] {
  const conditions = checks.filter((check) => !isRequirement(check) && check.result !== 'held')

  return conditions.flatMap(causesOfCheck).flatMap((cause) => {
    const named = iterations.filter(({ name }) => cause.iterations?.includes(name))
    if (named.length > 0 && named.every((one) => isAllowedBy(limits, cause, one))) return []

    const doubt = doubtOf(cause, named.length > 0 ? named : iterations)
    return doubt.direction === 'none' ? [] : [doubt]
  })
}

/**
 * Tells whether a doubt prevents the acceptance even if no limit is about its iterations. It does if it lowers the verdict, unless it can
 * only have made the figures worse. So a cached warm-up or a busy prepare doesn't.
 */
export function spoilsRun({ direction, lowersVerdict }: DirectedDoubt): boolean {
  return lowersVerdict && direction !== 'worse'
}

/**
 * Returns the `doubts` that concern any of the iterations `judged`, each with the direction in which it may have moved the figure of
 * `limit`. It adds LOAD_MAY_BE_LIGHTER if a doubt that usually worsens figures may have improved this one. `limit` is null for a promise
 * such as `flock`: then only doubts that lower the verdict count.
 */
export function doubtsAbout(
  limit: MetricExpectation | null,
  judged: readonly StageSummary[],
  doubts: readonly DirectedDoubt[],
): DirectedDoubt[] {
  return doubts.flatMap((doubt) => {
    const iterations = doubt.iterations.filter((one) => judged.includes(one))
    if (iterations.length === 0) return []

    // A promise has its own causes for a cache that could hide a fault.
    if (limit === null && !doubt.lowersVerdict) return []

    const own = { ...doubt, iterations }
    const direction = directionFor(limit, own)
    if (doubt.direction !== 'worse' || direction === 'worse') return [{ ...own, direction }]

    // "The storage may be faster" alone wouldn't explain why a limit that was met doesn't count.
    return [{ ...own, direction }, doubtOf(causeOf('LOAD_MAY_BE_LIGHTER', {}), iterations)]
  })
}

function directionFor(limit: MetricExpectation | null, doubt: DirectedDoubt): Direction {
  const metric = metricOf(limit?.metric ?? '')

  // `ops_below: 100` tests a throttle. A slow client meets it on any storage, and a cache misses it on any.
  if (limit !== null && (limit.side === 'above') !== (metric?.better === 'higher')) return 'either'

  if (doubt.direction !== 'worse' || metric?.isRate) return doubt.direction

  // A busy client may keep only 5 of its 64 lanes in flight. The storage then answers sooner, and fails less, than under the planned load.
  return metric?.better === 'lower' && keptItsLoad(doubt) ? 'worse' : 'either'
}

/** Whether each busy agent still made the planned load: it had one lane, or it reached its fixed rate. */
function keptItsLoad({ cause, iterations }: DirectedDoubt): boolean {
  const names = cause.agents ?? []
  const busy = iterations
    .flatMap(({ agents }) => agents)
    .filter(({ name }) => names.length === 0 || names.includes(name))

  // An agent only reports `waitedMs` if all its lanes had a fixed rate and reached it.
  return busy.length > 0 && busy.every(({ lanes, room }) => lanes === 1 || room?.waitedMs !== undefined)
}
