/** Reports how a plan ended, as text or as one JSON document. */

import { adviceOnAbort, type StageSummary, verdictWords } from '../model/mod.ts'
import type { Plan } from '../plan/mod.ts'
import { renderTable } from '../report/mod.ts'
import { paint, wantsColor } from '../shared/paint.ts'
import { printable } from '../shared/width.ts'
import { printJson } from '../terminal/json.ts'
import { describeKilled } from './kill.ts'
import { describeLeftovers, type Started } from './leftovers.ts'
import type { SessionEnd } from './session.ts'

/** A plan that a command starts. */
export interface Launch {
  readonly plan: Plan
  /** Absolute paths of local files that the agents read. */
  readonly inputs: readonly string[]
  /** Reports how the plan ended. */
  readonly tell: typeof tellEnd
}

/**
 * Prints the results to standard output, and a last line with the verdict: to standard output too, or to standard error if
 * the plan didn't complete, so that it also shows when only standard output is redirected.
 */
export function tellEnd(end: SessionEnd, runId: string, command: Started): void {
  const verdict = `${verdictOf(end)}\n`
  if (command.json) printJson(endDocument(runId, end))
  else process.stdout.write(describeResults(end))
  for (const line of describeLeftovers(end, runId, command)) process.stderr.write(`${line}\n`)
  if (end.exit !== 0)
    process.stderr.write(paint('red', verdict, wantsColor(process.stderr.isTTY === true, process.env)))
  else if (!command.json) {
    const color = wantsColor(process.stdout.isTTY === true, process.env)
    process.stdout.write(paint(end.summary?.verdict === 'doubtful' ? 'yellow' : 'green', verdict, color))
  }
}

/** The result tables and the folder; '' if there are none. */
function describeResults(end: SessionEnd): string {
  const isTerminal = process.stdout.isTTY === true
  const shown = { color: wantsColor(isTerminal, process.env) }
  const width = isTerminal ? { width: process.stdout.columns } : {}
  const table = end.summary === null ? '' : `${renderTable(end.summary, { ...shown, ...width })}\n\n`
  const killed = end.killed === undefined ? '' : `${describeKilled(end.killed)}\n`
  return `${table}${killed}${end.results === null ? '' : `results: ${end.results.dir}\n`}`
}

export function verdictOf(end: Pick<SessionEnd, 'plan' | 'status' | 'reason' | 'unilateral' | 'summary'>): string {
  const { status, unilateral, summary } = end
  // `accepted`, `rejected` and `lost` are ends of the command, not of the plan.
  const words =
    summary?.status === status ? verdictWords(summary) : `${status}${unilateral ? ' alone, without a quorum' : ''}`
  const stage = summary?.stages.findLast(({ outcome }) => outcome === 'aborted')
  const cause = causeOf(end.reason, stage)
  const advice = stage === undefined ? '' : adviceOnAbort(stage)
  const why = cause === '' ? '' : `: ${printable(cause)}${advice === '' ? '' : `. To fix it, ${advice}`}`
  return `${end.plan === 0 ? 'plan' : `plan ${end.plan}`} ${words}${why}`
}

/** The reason of an abort, with the errors of the agents that caused it. */
function causeOf(reason: string, stage: StageSummary | undefined): string {
  const failed = (stage?.agents ?? []).filter(
    ({ name, partial }) => !partial && stage?.excluded.some((one) => one.name === name),
  )
  const errors = [...new Set(failed.map((agent) => agent.reason))].filter((text) => !reason.includes(text))
  return [reason, ...errors].filter((text) => text !== '').join(': ')
}

function endDocument(runId: string, end: SessionEnd): object {
  const { plan, status, reason, unilateral, exit, results, summary, killed } = end
  return { run: runId, plan, status, reason, unilateral, exit, results: results?.dir ?? null, summary, killed }
}
