/** Calculates how far apart the members started a stage. */

import type { Decision } from '../../barrier/mod.ts'
import { memo } from '../reports/memo.ts'
import { beginningIn } from '../reports/stage-report.ts'

interface Began {
  /** The start on the agent's own clock, ms, and the offset to the leader's clock. */
  readonly startedAt: number
  readonly offsetMs: number
}

/**
 * Time between the first and the last start on the leader's clock, in ms with three decimals; null for fewer than two.
 */
export function startSpread(agents: readonly Began[]): number | null {
  const starts = agents.map(({ startedAt, offsetMs }) => startedAt + offsetMs)
  return starts.length < 2 ? null : Math.round((Math.max(...starts) - Math.min(...starts)) * 1000) / 1000
}

/** Null if fewer than two members have reported their start. */
export const startSpreadOf: (decision: Decision) => number | null = memo((decision) => {
  const reports =
    decision.kind === 'start' ? [] : decision.reports.filter(({ sequence }) => sequence === decision.sequence)
  // An agent that was restarted has several reports, and only its first process began the stage.
  const firsts = [...Map.groupBy(reports, ({ name }) => name).values()].flatMap((own) => own.slice(0, 1))
  return startSpread(firsts.flatMap(({ payload }) => beginningIn(payload) ?? []))
})
