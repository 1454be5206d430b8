/** The wait for a lease is the agent's own. A limit that it may have broken is unchecked, and doesn't blame the storage. Pure. */

import { type LimitCause, type MetricExpectation, metricOf, type StageSummary } from '../../criteria/mod.ts'
import { sum } from '../../shared/numbers.ts'

/** Agents round their waits to tenths. */
const ROUNDING_SECONDS = 0.05

/**
 * Returns the cause that leaves a missed limit unchecked, if the agents' waits for a lease may explain `value`. Undefined if the value
 * would also be beyond the limit without the waits.
 */
export function leaseExcuse(
  expectation: MetricExpectation,
  value: number | undefined,
  results: readonly StageSummary[],
): LimitCause | undefined {
  if (value === undefined) return undefined

  const held = results.find((run) => waitedSeconds(run) > 0 && mayExplain(run, expectation, value))
  return held && { code: 'LIMIT_NOT_MEASURED', values: { why: 'lease', iteration: held.name } }
}

/**
 * Tells whether an agent waited for a lease in an iteration with a fixed rate. Only then is the wait part of the latencies, so that it can
 * end a load curve.
 */
export function wasRateHeldUp(run: StageSummary): boolean {
  return waitedSeconds(run) > 0 && run.agents.some(({ latencyFrom }) => latencyFrom === 'intended_start')
}

/** No agent has waited for longer. Each of its processes has its own cause. */
function waitedSeconds({ causes }: StageSummary): number {
  const waits = causes.filter(({ code }) => code === 'WAITED_FOR_LEASE')
  return sum(waits, ({ values }) => Number(values.seconds) + ROUNDING_SECONDS)
}

function mayExplain(run: StageSummary, { metric, side, limit }: MetricExpectation, value: number): boolean {
  const { unit, better, atLeast } = metricOf(metric) ?? {}
  const demandsBetter = side === (better === 'higher' ? 'above' : 'below')
  // The wait is no error or fault, and no part of a request.
  if (!demandsBetter || atLeast !== undefined || metric === 'errors' || metric === 'first_byte') return false

  const seconds = waitedSeconds(run)
  if (unit === 's') return value - seconds < limit
  if (unit === 'us') return wasRateHeldUp(run) && value - 1e6 * seconds < limit
  if (side === 'below') return true

  // 100 ops/s over 10 s with a wait of 6 s may have been 250 ops/s. The agent with the shortest time would gain most.
  const shortest = Math.min(...run.agents.map((agent) => agent.seconds).filter((own) => own > 0))
  return value > limit * (1 - seconds / shortest)
}
