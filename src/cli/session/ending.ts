/** Reports how a plan ended, as text or as one JSON document. */

import { mkdtempSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { besideVerdict, VERDICTS } from '../../criteria/mod.ts'
import { storedPlan } from '../../plan/inherited.ts'
import { findingsInJson, renderLastScreen } from '../../report/mod.ts'
import { printJson } from '../terminal/json.ts'
import type { Announced } from '../terminal/notices.ts'
import { canRedraw, lookOf, say, sayVerdict, wrapToStream } from '../terminal/say.ts'
import { chaosOf, describeChaos } from './chaos-lines.ts'
import type { Started } from './command-lines.ts'
import { lastLinesOf, verdictOfEnd, whyOf } from './last-lines.ts'
import { type Outcome, quitBy } from './outcome.ts'
import type { SessionOptions } from './session-options.ts'
import { shortPath } from './short-path.ts'
import type { Stop, StopReason } from './stop.ts'
import { describeUnplanned } from './unplanned-lines.ts'

/** A plan that a command starts. */
export interface Launch extends Announced, Pick<SessionOptions, 'noted'> {
  /** Absolute paths of local files that the agents read. */
  readonly inputs: readonly string[]
  /** Folders on the storage that only this run uses. Its hosts, or the tasks of srun, remove them at the end. */
  readonly ownFolders: readonly string[]
  /** Reports how the plan ended. */
  readonly tell: typeof tellEnd
  /** What stops it. Default: the first two signals of the process. */
  readonly stop?: Stop | undefined
}

/**
 * Prints the last screen: the results to standard output, then the cause, the next step and what became of the data to standard error, so
 * that they also show if only standard output is redirected, and last the verdict. `advice`: lines that the command adds to the next step.
 */
export function tellEnd(end: Outcome, runId: string, command: Started, advice: readonly string[] = []): void {
  const { json } = command
  const { exit, status } = end
  const results = json ? '' : describeResults(end, command)
  if (json) printJson(endDocument(runId, end))
  else process.stdout.write(results)

  // A detached plan has no verdict yet.
  if (status === 'accepted') {
    if (!json) process.stdout.write(`plan ${end.plan} accepted\n`)
    return
  }

  const verdict = verdictOfEnd(end)
  const { asides, cause, step, data } = lastLinesOf(end, runId, command, advice, savePlan)
  if (!json && asides.length > 0) process.stdout.write('\n')
  for (const line of asides) say(line)
  if (!json && cause !== '') process.stdout.write('\n')
  if (cause !== '') say(cause, VERDICTS[verdict].tone === 'bad' ? 'bad' : 'warning')
  for (const line of [...step, ...data]) say(line)
  if (!json && cause === '' && results !== '') process.stdout.write('\n')

  // The causes of a diagnosis are its answer. A verdict below them would contradict its exit code.
  if (exit === 0 && end.summary?.bottlenecks !== undefined && end.isGenerated) {
    if (!json) process.stdout.write(`report: ${placeOf(end)}\n`)
    return
  }
  // The run goes on, so UNFINISHED would mislead.
  const word = end.is === 'goes_on' && end.isDetached && verdict === 'unfinished' ? { word: 'DETACHED' } : {}
  sayVerdict({ verdict, ...word, detail: besideVerdict(end.summary, placeOf(end)), exit, json })
}

/** Prints the last screen of a command that was stopped before it had a run, and returns its exit code. */
export function tellEarlyStop(reason: StopReason, json: boolean): number {
  const end = quitBy(reason)
  if (json) printJson(endDocument(null, end))
  say(`${whyOf(end)}.`, 'warning')
  sayVerdict({ verdict: verdictOfEnd(end), detail: placeOf(end), exit: end.exit, json })
  return end.exit
}

/** For the cleanup command of a run without a result folder. Null if the temp folder can't be written either. */
function savePlan(yaml: string): string | null {
  try {
    const file = path.join(mkdtempSync(path.join(tmpdir(), 'paceline-plan-')), 'plan.yaml')
    writeFileSync(file, storedPlan(yaml), { mode: 0o600 })
    return file
  } catch {
    return null
  }
}

/** The folder and the results, after an empty line; '' if there are none. */
function describeResults(end: Outcome, command: Started): string {
  const { summary, results, unwritten, details = {} } = end
  const { killLogs, machines } = details
  // People find the folder beside the verdict. Scripts may read this line.
  const folder = results === null || canRedraw(process.stdout) ? '' : `results: ${results.dir}`

  // What came of --kill is part of the answer.
  const chaos = chaosOf(summary, killLogs)
  const withFaultFlags = 'backAfter' in command ? command : undefined
  const lines = [
    ...describeUnplanned({ summary, ...details }),
    ...(chaos === null ? [] : [describeChaos(chaos, summary, withFaultFlags)]),
  ]
  const ofMesh = lines.map((text) => wrapToStream(text, process.stdout)).join('\n')

  const screen = { machines, tellsKills: chaos !== null, toldCause: unwritten && 'FOLDER_UNWRITTEN' }
  const table = summary === null ? '' : renderLastScreen(summary, screen, lookOf(process.stdout))
  return [folder, table, ofMesh].map((block) => block && `\n${block}\n`).join('')
}

/** The report if there is one, else what there is of the results. */
function placeOf({ results }: Outcome): string {
  if (results === null) return 'no result folder'
  return shortPath(results.isWhole ? path.join(results.dir, 'report.html') : results.dir)
}

function endDocument(runId: string | null, end: Outcome): object {
  const { plan, status, reason, unilateral, exit, results, summary } = end
  const chaos = chaosOf(summary, end.details?.killLogs)
  const kills = chaos && { killed: chaos.kills[0] ?? null, kills: chaos.kills, decisionLogs: chaos.decisions }
  const findings = summary === null ? [] : findingsInJson(summary, end.details?.machines?.evidence)
  return {
    run: runId,
    plan,
    status,
    reason,
    unilateral,
    exit,
    results: results?.dir ?? null,
    summary,
    findings,
    ...kills,
  }
}
