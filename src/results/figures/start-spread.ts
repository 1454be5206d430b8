/** Calculates how far apart the members started a stage. */

import type { Decision } from '../../barrier/mod.ts'
import { memo } from '../reports/memo.ts'
import { beginningIn } from '../reports/stage-report.ts'

interface Began {
  /** The start on the agent's own clock, ms, and the offset to the leader's clock. */
  readonly startedAt: number
  readonly offsetMs: number
  /** The most by which that offset can be wrong. */
  readonly offsetErrorMs?: number | undefined
}

/**
 * Time between the first and the last start on the leader's clock, in ms with three decimals; null for fewer than two.
 */
export function startSpread(agents: readonly Began[]): number | null {
  const starts = agents.map(({ startedAt, offsetMs }) => startedAt + offsetMs)
  return starts.length < 2 ? null : Math.round((Math.max(...starts) - Math.min(...starts)) * 1000) / 1000
}

/**
 * Returns the most by which `startSpread` can be wrong, ms: two agents may be off in opposite directions. Null if the error of some offset
 * is unknown. Undefined for fewer than two agents, and if none has reported an error, as up to format 9.
 */
export function startSpreadError(agents: readonly Pick<Began, 'offsetErrorMs'>[]): number | null | undefined {
  const errors = agents.flatMap(({ offsetErrorMs }) => offsetErrorMs ?? [])
  if (agents.length < 2 || errors.length === 0) return undefined
  if (errors.length < agents.length) return null

  const [largest = 0, second = 0] = errors.sort((a, b) => b - a)
  return Math.round((largest + second) * 1000) / 1000
}

/**
 * Returns the time between the first and the last member's start of the stage that a decision ends, ms. Null if fewer than two members have
 * reported their start.
 */
export function startSpreadOf(decision: Decision): number | null {
  return startSpread(beginningsOf(decision))
}

/**
 * Returns the most by which `startSpreadOf` can be wrong because of the clocks' offsets, ms. Null and undefined are as in
 * `startSpreadError`.
 */
export function startSpreadErrorOf(decision: Decision): number | null | undefined {
  return startSpreadError(beginningsOf(decision))
}

const beginningsOf: (decision: Decision) => Began[] = memo((decision) => {
  const reports =
    decision.kind === 'start' ? [] : decision.reports.filter(({ sequence }) => sequence === decision.sequence)
  // An agent that was restarted has several reports, and only its first process began the stage.
  const firsts = [...Map.groupBy(reports, ({ name }) => name).values()].flatMap((own) => own.slice(0, 1))
  return firsts.flatMap(({ payload }) => beginningIn(payload) ?? [])
})
