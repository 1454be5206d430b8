/** Says the row of a line's iteration as soon as it has ended, so that a long sweep shows its figures on the way. */

import type { Outline } from '../../criteria/mod.ts'
import { finishedRowLines } from '../../report/mod.ts'
import { type Decided, noteOf, ResultsSoFar } from '../../results/mod.ts'
import { canRedraw, lookOf } from '../terminal/say.ts'

/**
 * Returns the result row of the measurement that has just ended, to print while a sweep goes on. `decisions`: all so far. No lines unless
 * the last decision has ended one of several measured iterations of `paceline load`. The next load may have begun, so only the reports of
 * this iteration are decoded.
 */
export function linesOnFinishedRow(runId: string, decisions: readonly Decided[], outline: Outline): string[] {
  const start = decisions[0]?.decision
  const last = decisions.at(-1)?.decision
  if (start?.kind !== 'start' || last?.kind !== 'release' || noteOf(start.spec)?.origin.line === undefined) return []

  const measured = outline.stages.flatMap(({ metrics, iterations }) => (metrics.length > 0 ? iterations : []))
  if (measured.length < 2 || !measured.some(({ sequence }) => sequence === last.sequence)) return []

  const results = new ResultsSoFar(runId, start, outline)
  for (const { decision, unilateral, waitedMs } of decisions) {
    const isOlder = decision !== last && decision.kind === 'release'
    results.add(isOlder ? { ...decision, reports: [] } : decision, unilateral, waitedMs)
  }
  results.leaveOut(({ sequence }) => sequence !== last.sequence)
  const summary = results.summary({ status: 'running', ending: null, unilateral: false })
  return finishedRowLines(summary, canRedraw(process.stderr) ? lookOf(process.stderr).width : null)
}
