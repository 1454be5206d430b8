/**
 * The plan's clock: the wall clock of its first leader at the start, which then runs on without jumps. The core computes with its own
 * clock, and each decision says how its times become dates. So results keep one clock when the leader changes. Pure.
 */

import type { Dating, Decision } from '../protocol/decisions.ts'
import type { PlanClock, PlanState } from '../state.ts'
import type { Step } from '../step.ts'

/** Returns the fields that date a decision of this peer. If it has never learned the plan's clock, it uses its own wall clock. */
export function datingOf({ state, wallAheadMs }: Step, plan: PlanState | null): Dating {
  const { of, aheadMs } = plan?.clock ?? { of: state.self.name, aheadMs: wallAheadMs }
  return { ...(of !== state.self.name && { clock: of }), ...(aheadMs !== 0 && { toDateMs: aheadMs }) }
}

/** Returns the plan's clock as a decision shows it. `offsetMs`: the clock of the decision's leader minus the own one. */
export function planClockIn({ clock, leader, toDateMs = 0 }: Decision, offsetMs: number): PlanClock {
  return { of: clock ?? leader, aheadMs: offsetMs + toDateMs }
}

/** Returns a decision with its times on the plan's clock, for those outside the core. */
export function dated<Kind extends Decision>(decision: Kind): Kind
export function dated({ toDateMs, ...decision }: Decision): Decision {
  if (toDateMs === undefined) return decision
  if (decision.kind === 'start') return moved(decision, ['startAt'], toDateMs)

  const { excluded, silences } = decision
  const losses = {
    excluded: excluded.map((one) => moved(one, ['lostAt', 'backAt', 'dueAt'], toDateMs)),
    ...(silences && { silences: silences.map((one) => moved(one, ['from', 'until'], toDateMs)) }),
  }
  if (decision.kind === 'abort') return { ...moved(decision, ['at', 'electedAt'], toDateMs), ...losses }

  const returned = decision.returned?.map((one) => moved(one, ['at'], toDateMs))
  return {
    ...moved(decision, ['startAt', 'openedAt', 'electedAt'], toDateMs),
    ...losses,
    ...(returned && { returned }),
  }
}

function moved<Key extends string, Timed extends { readonly [key in Key]?: number | undefined }>(
  timed: Timed,
  keys: readonly Key[],
  byMs: number,
): Timed {
  const times = keys.flatMap((key) => {
    const at = timed[key]
    return at === undefined ? [] : [[key, at + byMs] as const]
  })
  return { ...timed, ...Object.fromEntries(times) }
}
