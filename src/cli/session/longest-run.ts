/** How long a submitter looks for agents that it can't reach. Pure. */

import type { Plan } from '../../plan/mod.ts'

/** A stage whose duration nobody knows is given this long. */
const UNTIMED_STAGE_MS = 60 * 60 * 1000

/**
 * Returns the longest time that a plan should take: the sum of each iteration's expected time, barrier timeout and rejoin time. An
 * iteration without an expected time counts with its timeout, or else with an hour.
 */
export function longestRunMs({ stages }: Plan): number {
  return stages.reduce((sum, { expectedSeconds, extraSeconds = 0, timeoutMs, spec }) => {
    const workMs = expectedSeconds === null ? (timeoutMs ?? UNTIMED_STAGE_MS) : (expectedSeconds + extraSeconds) * 1000
    return sum + workMs + spec.barrier.barrierTimeoutMs + (spec.barrier.rejoinMs ?? 0)
  }, 0)
}
