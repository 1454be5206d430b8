/** Reports how a plan ended, as text or as one JSON document. */

import { mkdtempSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { besideVerdict, VERDICTS, type Verdict } from '../../criteria/mod.ts'
import type { Plan } from '../../plan/mod.ts'
import {
  checkLines,
  describeEnd,
  describeUnconfirmed,
  overviewOf,
  readShownMachines,
  renderOverview,
  renderPhases,
  type TableOptions,
} from '../../report/mod.ts'
import { EXIT_DATA_LOST, EXIT_INTERRUPTED, EXIT_OUT_OF_REACH } from '../../shared/exit-codes.ts'
import { describeFailure } from '../../shared/system/failure.ts'
import { printJson } from '../terminal/json.ts'
import { canRedraw, lookOf, say, sayVerdict, wrapToStream } from '../terminal/say.ts'
import { chaosOf, describeChaos } from './kill.ts'
import { describeLeftovers, type Started } from './leftovers.ts'
import { describeResuming } from './resume/offer.ts'
import type { SessionEnd, SessionOptions } from './session.ts'

/** A plan that a command starts. */
export interface Launch extends Pick<SessionOptions, 'noted'> {
  readonly plan: Plan
  /** Absolute paths of local files that the agents read. */
  readonly inputs: readonly string[]
  /** What it writes and deletes, if the command can say that in fewer words than the plan. It may have several lines. */
  readonly announcement?: string | undefined
  /** Reports how the plan ended. */
  readonly tell: typeof tellEnd
}

/**
 * `brief`: without the table of stages. `story`: if the run has passed, only its warnings, its headlines and its kills. A line of
 * `paceline load` always has its own table.
 */
type View = 'full' | 'brief' | 'story'

/** For the ends of the command, which aren't ends of the plan. */
const OWN_ENDS = {
  rejected: 'The plan was rejected',
  lost: 'This command lost the plan',
  interrupted: 'This command was interrupted',
}

/** Returns the end with the table of the machines, which only the result folder has. The results of the load don't depend on it. */
export async function withMachineTable(end: SessionEnd): Promise<SessionEnd> {
  if (end.results === null || end.summary === null || !end.isWhole) return end

  try {
    return { ...end, machines: await readShownMachines(end.results.dir, end.summary) }
  } catch (error) {
    say(`warning: cannot show what the servers did: ${describeFailure(error).message}`)
    return end
  }
}

/**
 * Prints the results and the checks to standard output, then why the plan didn't complete to standard error, so that it also shows
 * if only standard output is redirected, and last the verdict.
 * `advice`: lines that the command adds to the cause.
 */
export function tellEnd(
  end: SessionEnd,
  runId: string,
  command: Started,
  view: View = 'full',
  advice: readonly string[] = [],
): void {
  const { json } = command
  const { exit, status } = end
  if (json) printJson(endDocument(runId, end))
  else process.stdout.write(describeResults(end, view, command))
  // A detached plan has no verdict yet.
  if (status === 'accepted') {
    if (!json) process.stdout.write(`plan ${end.plan} accepted\n`)
    return
  }
  const why = whyLines(end, lookOf(process.stderr))
  const unconfirmed = describeUnconfirmed(end.summary?.mayStillWork ?? end.mayStillWork ?? [], Date.now())
  // The resume comes first, because the cleanup deletes what it needs.
  for (const line of [...why, ...unconfirmed, ...advice, ...describeResuming(end, runId, command)]) say(line)
  for (const line of describeLeftovers(end, runId, command, savePlan)) say(line)
  if (!json && (end.summary !== null || why.length > 0)) process.stdout.write('\n')
  // The causes of a diagnosis are its answer. A verdict below them would contradict its exit code.
  if (view === 'brief' && exit === 0 && end.summary?.bottlenecks !== undefined) {
    if (!json) process.stdout.write(`report: ${placeOf(end)}\n`)
    return
  }
  sayVerdict({ verdict: verdictOfEnd(end), detail: besideVerdict(end.summary, placeOf(end)), exit, json })
}

/** For the cleanup command of a run without a result folder. Null if the temp folder can't be written either. */
function savePlan(yaml: string): string | null {
  try {
    const file = path.join(mkdtempSync(path.join(tmpdir(), 'paceline-plan-')), 'plan.yaml')
    writeFileSync(file, yaml)
    return file
  } catch {
    return null
  }
}

/** The folder and the results; '' if there are none. */
function describeResults({ summary, killLogs, results, machines }: SessionEnd, view: View, command: Started): string {
  const isStory = view === 'story' && summary?.verdict === 'passed'
  // People find the folder beside the verdict. Scripts may read this line.
  const isLeftOut = (isStory || summary?.line !== undefined) && canRedraw(process.stdout)
  const folder = results === null || isLeftOut ? [] : [`results: ${results.dir}`]
  // What came of --kill is part of the answer, so it stands on the last screen.
  const chaos = chaosOf(summary, killLogs)
  const backAfter = 'backAfter' in command ? command.backAfter : null
  const death = chaos === null ? [] : [wrapToStream(describeChaos(chaos, summary, backAfter), process.stdout)]
  if (summary === null) return [...folder, ...death].map((line) => `${line}\n`).join('')
  const overview = overviewOf(summary)
  const checks = overview.checks.filter(({ isEnd }) => !isEnd)
  const shown = { ...overview, checks, machines, ...(isStory && { incomplete: [], facts: [] }) }
  const look = lookOf(process.stdout)
  const text =
    summary.line === undefined
      ? renderOverview(shown, look, view === 'brief' || isStory)
      : renderPhases(summary, shown, look)
  return `\n${[...folder, text, ...death].filter((block) => block !== '').join('\n\n')}\n`
}

type Ended = Pick<SessionEnd, 'status' | 'reason' | 'exit' | 'summary' | 'launcherCause' | 'mayGoOn'>

/**
 * Returns the verdict for a command's last line, which is usually that of the summary. It is `data_lost` if the exit code says so, and else
 * `unfinished` if the plan may still run. Without a summary, it is `unfinished` or `failed`.
 */
export function verdictOfEnd({ status, exit, summary, mayGoOn }: Ended): Verdict {
  if (exit === EXIT_DATA_LOST) return 'data_lost'
  if (mayGoOn) return 'unfinished'
  const isOpen = exit === EXIT_INTERRUPTED || exit === EXIT_OUT_OF_REACH || status === 'aborted'
  if (summary === null) return isOpen || status === 'completed' ? 'unfinished' : 'failed'
  return summary.verdict
}

/** Why the plan or the command didn't complete; no lines if both did. */
function whyLines(end: Ended, look: TableOptions): string[] {
  const { mark, tone } = VERDICTS[verdictOfEnd(end)]
  const text = whyOf(end)
  return text === '' ? [] : checkLines([{ mark: tone === 'bad' ? mark : '!', text, tone }], look)
}

/** Returns why the plan or the command didn't complete, as one text; empty if both did. */
export function whyOf({ status, reason, summary, launcherCause, mayGoOn }: Ended): string {
  if (summary !== null && !mayGoOn) return describeEnd(launcherCause === undefined ? summary : { ...summary, reason })
  if (status === 'rejected' || status === 'lost' || status === 'interrupted') return `${OWN_ENDS[status]}: ${reason}`
  if (status === 'accepted') return ''
  return describeEnd({ status, reason, stages: [], notReached: [] }) || 'The plan completed, but no results arrived'
}

/** The report if there is one, else what there is of the results. */
function placeOf({ results, isWhole }: SessionEnd): string {
  if (results === null) return 'no result folder'
  return shortPath(isWhole ? path.join(results.dir, 'report.html') : results.dir)
}

/** Returns a path for display: relative if the file is below the working folder, otherwise absolute. */
export function shortPath(file: string): string {
  const relative = path.relative('.', file)
  return relative.startsWith('..') ? path.resolve(file) : relative
}

function endDocument(runId: string, end: SessionEnd): object {
  const { plan, status, reason, unilateral, exit, results, summary } = end
  const chaos = chaosOf(summary, end.killLogs)
  const kills = chaos && { killed: chaos.kills[0] ?? null, kills: chaos.kills, decisionLogs: chaos.decisions }
  return { run: runId, plan, status, reason, unilateral, exit, results: results?.dir ?? null, summary, ...kills }
}
