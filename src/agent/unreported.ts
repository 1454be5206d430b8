/** Completes what the barrier core knows about the members that haven't confirmed an abort. Pure. */

import type { Output, Policy, Unreported } from '../barrier/mod.ts'

type PlanFinished = Extract<Output, { type: 'plan_finished' }>

/**
 * Returns the members that may still be working after a plan has ended here. Under `all_or_nothing`, the core doesn't know when a load
 * ends, so these get `loadLeftMs`: the rest of the stage's duration, or null if it has none. `policies`: of the barriers up to
 * the open one.
 */
export function stillWorking(
  { status, unilateral, unreported = [] }: Pick<PlanFinished, 'status' | 'unilateral' | 'unreported'>,
  policies: readonly Policy[],
  loadLeftMs: number | null,
): Unreported[] {
  // Without a decision, more stages may follow. After `best_effort`, a member may be at other work on its own.
  const isLastLoad = status === 'aborted' && !unilateral && !policies.includes('best_effort') && loadLeftMs !== null

  return unreported
    .filter(({ state }) => state === 'unknown')
    .map((one) =>
      isLastLoad && one.wasExcluded !== true ? { ...one, forMs: one.forMs ?? Math.ceil(loadLeftMs) } : one,
    )
    .filter(({ forMs }) => forMs !== 0)
}
