/**
 * An agent may stand still for its own reasons: it waits for a lease, or it is suspended or starved of CPU. Without that time, a figure may
 * have been better. So a limit that only this time breaks is unchecked, and doesn't blame the storage. Pure.
 */

import { type Bounds, type MetricExpectation, metricOf, type StageSummary } from '../../criteria/mod.ts'
import { sum } from '../../shared/numbers.ts'
import { timedIn } from '../../work/results/stats.ts'

/** Agents round their waits to tenths. */
const ROUNDING_SECONDS = 0.05

const CODES = { lease: 'WAITED_FOR_LEASE', stall: 'STALLED' } as const
type Why = keyof typeof CODES

/** Returns the bounds that `value` has without the agents' own waits: one for each iteration and each reason to wait. */
export function withoutOwnWaits(
  expectation: MetricExpectation,
  value: number | undefined,
  results: readonly StageSummary[],
): Bounds[] {
  if (value === undefined) return []

  return results.flatMap((run) =>
    (['lease', 'stall'] as const)
      .filter((why) => waitedSeconds(run, why) > 0)
      .map((why) => {
        const best = bestValue(value, expectation, run, why)
        const widenedBy = { code: 'LIMIT_NOT_MEASURED', values: { why, iteration: run.name } } as const
        return { lower: Math.min(value, best), upper: Math.max(value, best), widenedBy }
      }),
  )
}

/**
 * Tells whether an agent waited for a lease in an iteration with a fixed rate. Only then is the wait part of the latencies, so that it can
 * end a load curve.
 */
export function wasRateHeldUp(run: StageSummary): boolean {
  return waitedSeconds(run, 'lease') > 0 && isPaced(run)
}

function isPaced({ agents }: StageSummary): boolean {
  return agents.some(({ latencyFrom }) => latencyFrom === 'intended_start')
}

/** No agent has waited for longer. Each of its processes has its own cause. */
function waitedSeconds({ causes }: StageSummary, why: Why): number {
  const waits = causes.filter(({ code }) => code === CODES[why])
  return sum(waits, ({ values }) => Number(values.seconds) + ROUNDING_SECONDS)
}

/** The best value that the metric can have had without the wait. */
function bestValue(value: number, { metric, side }: MetricExpectation, run: StageSummary, why: Why): number {
  const { unit, better, bounds, tail = 0 } = metricOf(metric) ?? {}
  const demandsBetter = side === (better === 'higher' ? 'above' : 'below')
  // The wait is no error or fault, and no part of a request.
  if (!demandsBetter || bounds !== undefined || metric === 'errors' || metric === 'first_byte') return value

  const seconds = waitedSeconds(run, why)
  if (unit === 's') return Math.max(0, value - seconds)

  if (unit === 'us') {
    if (isPaced(run)) return Math.max(0, value - 1e6 * seconds)
    if (why === 'lease') return value

    // Without a fixed rate, a stall only delays the operations in flight. 8 of them move the p99 of 500, but not that of 5,000.
    const share = sum(run.agents, ({ lanes = 1 }) => Math.max(1, lanes)) / Math.max(1, sum(run.ops, timedIn))
    if (metric === 'mean') return Math.max(0, value - 1e6 * seconds * share)
    return share > tail ? Math.max(0, value - 1e6 * seconds) : value
  }

  if (side === 'below') return 0

  // 100 ops/s over 10 s with a wait of 6 s may have been 250 ops/s. The agent with the shortest time would gain most.
  const shortest = Math.min(...run.agents.map((agent) => agent.seconds).filter((own) => own > 0))
  return seconds < shortest ? value / (1 - seconds / shortest) : Number.POSITIVE_INFINITY
}
