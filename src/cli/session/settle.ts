/**
 * Makes the final results of a run. The session has completed the result folder with what it has heard, so that nothing is lost if the
 * command is killed while it leaves its peers. What the command learns after that goes into the folder and the verdict here, in one pass.
 */

import { plannedFaultsIn, VERDICTS, type Verdict } from '../../criteria/mod.ts'
import { hadMeshTrouble, readShownMachines, writeReport } from '../../report/mod.ts'
import { keptSamplesIn } from '../../results/folder/kept-samples.ts'
import {
  type LateFacts,
  type RunSummary,
  readObserved,
  rebuildResults,
  rebuildWithLateFacts,
  withLateFacts,
  writeLogComparison,
} from '../../results/mod.ts'
import { EXIT_DATA_LOST } from '../../shared/exit-codes.ts'
import { plural } from '../../shared/format.ts'
import { untilAborted } from '../../shared/system/at-most.ts'
import { describeFailure } from '../../shared/system/failure.ts'
import { say } from '../terminal/say.ts'
import { TELL_AFTER_MS, waitOrQuit } from '../terminal/spinner.ts'
import type { KillLogs } from './kill-logs.ts'
import { locksLeft } from './left-files.ts'
import { type Aftermath, type Details, type Heard, type Outcome, wholeFolder } from './outcome.ts'

/** What a command has learned since it heard the end of its plan. */
export interface Learned {
  /** What stays on hosts and storage. */
  readonly aftermath?: Aftermath
  /** The agents that hadn't confirmed the abort, and whose processes have ended. */
  readonly stopped?: readonly string[]
  /** The result folder has got reports that missed the end of the plan. */
  readonly hasLateWork?: boolean | undefined
  /** Reads and compares the decision logs of the agents, if the command can get at them. */
  readonly readLogs?: (dir: string, agents: readonly string[]) => Promise<KillLogs | undefined>
}

/** Returns the outcome of a run with all that the command has learned, and brings its result folder up to date. `quit` ends a long wait. */
export async function settle(heard: Heard, learned: Learned, quit?: AbortSignal): Promise<Outcome> {
  const { failedOutput, killedHere, mayStillWork, planAheadMs = null, isLostForAll: _, ...outcome } = heard
  const end = { ...outcome, aftermath: learned.aftermath }
  if (end.summary === null) return { ...end, details: { failedOutput, unconfirmed: mayStillWork } }

  const { results } = end
  const logs = results && wantsDecisionLogs(end) ? await learned.readLogs?.(results.dir, end.summary.agents) : undefined
  const facts = {
    stopped: learned.stopped ?? [],
    left: [...locksLeft(end), ...(learned.aftermath?.left ?? [])],
    disagreement: logs?.decisions.disagreement ?? null,
  }

  const dir = wholeFolder(end)
  const rebuilt = dir === null ? null : await updateFolder(dir, { facts, logs, hasLateWork: learned.hasLateWork }, quit)
  const summary = rebuilt ?? withLateFacts(end.summary, facts)

  const details = {
    failedOutput,
    killedHere,
    killLogs: hasPlannedFaults(end) ? logs : undefined,
    // The summary has these times on the plan's clock, and the last screen needs them on this machine's.
    unconfirmed: summary.mayStillWork?.map(({ agent, until }) => ({
      agent,
      until: until === null || planAheadMs === null ? null : until - planAheadMs,
    })),
    ...(dir !== null && (await readDetails(dir, summary))),
  }
  return { ...end, summary, exit: finalExit(end, summary.verdict), details }
}

/** Tells whether the agents' decision logs are worth fetching and comparing. They may be large, so a calm run does without. */
export function wantsDecisionLogs(end: Outcome | null): boolean {
  return end?.summary != null && hadMeshTrouble(end.summary)
}

/** Tells whether any agent had a flag for a fault. */
export function hasPlannedFaults({ summary }: Outcome): boolean {
  return summary !== null && plannedFaultsIn(summary).length > 0
}

interface Update extends Pick<Learned, 'hasLateWork'> {
  readonly facts: LateFacts
  readonly logs: KillLogs | undefined
}

/** Writes what was learned into the folder, and returns its new summary. Null if that is unchanged, the user has quit, or it has failed. */
async function updateFolder(
  dir: string,
  { facts, logs, hasLateWork }: Update,
  quit?: AbortSignal,
): Promise<RunSummary | null> {
  if (logs !== undefined) await writeLogComparison(dir, logs).catch(warnOfUpdate)

  const mayWorsenVerdict = facts.left.length > 0 || facts.disagreement !== null
  const changesSummary = mayWorsenVerdict || hasLateWork || facts.stopped.length > 0
  if (!changesSummary) {
    // Only the page shows that the logs agree.
    if (logs !== undefined) await writeReport(dir).catch(warnOfUpdate)
    return null
  }

  const remaking = remakeFolder(dir, facts).catch(warnOfUpdate)
  // The folder must not keep a better verdict than the last screen, so the user can't quit that.
  const mayQuit = quit !== undefined && !mayWorsenVerdict
  const summary = await (mayQuit ? waitOrQuit(() => 'updating the results', remaking, quit) : remaking)
  if (summary !== null && summary !== 'late') return summary

  if (hasLateWork) say(`"paceline report ${dir}" adds the work that missed the end of the plan`)
  return null
}

/** Makes a folder's tables, report and summary again. Without new `facts` or new work, its verdict stands. Throws ResultsError. */
export async function remakeFolder(dir: string, facts?: LateFacts): Promise<RunSummary> {
  const summary = await (facts === undefined ? rebuildResults(dir) : rebuildWithLateFacts(dir, facts))
  await writeReport(dir, summary)
  return summary
}

/** The results are whole already, so a failure must not cost the last screen. */
function warnOfUpdate(error: unknown): null {
  say(`warning: cannot update the results: ${describeFailure(error).message}`)
  return null
}

/** A changed verdict sets the exit code if the plan completed, or data was lost. An 8 stays, because another folder may show that loss. */
function finalExit({ status, exit, summary }: Outcome, verdict: Verdict): number {
  if (exit === EXIT_DATA_LOST || verdict === summary?.verdict) return exit
  return status === 'completed' || verdict === 'data_lost' ? VERDICTS[verdict].exit : exit
}

async function readDetails(dir: string, summary: RunSummary): Promise<Details> {
  const observed = await readObserved(dir).catch(() => [])
  try {
    return { observed, machines: await readShownMachines(dir, summary) }
  } catch (error) {
    say(`warning: cannot show what the servers did: ${describeFailure(error).message}`)
    return { observed }
  }
}

/**
 * Adds to the logs and the report the rows of `perf_log.interval` that only the agents' own files had. That may take long, and changes no
 * figure and no verdict, so it follows the last screen. Never rejects.
 */
export async function addKeptRows(end: Outcome, quit: AbortSignal): Promise<void> {
  const dir = wholeFolder(end)
  if (dir === null || (await keptSamplesIn(dir)).length === 0) return

  const again = `"paceline report ${dir}"`
  if (quit.aborted) return say(`${again} adds every row of perf_log.interval to the logs`)

  const slow = `adding every row of perf_log.interval to the logs and the report. After Ctrl-C, ${again} does that`
  using _telling = setTimeout(() => say(slow), TELL_AFTER_MS)
  const adding = async (): Promise<void> => {
    const summary = await remakeFolder(dir)
    // The last screen has counted the events of the joined rows.
    const more = (summary.events?.length ?? 0) - (end.summary?.events?.length ?? 0)
    if (more > 0) say(`The rows of perf_log.interval show ${plural(more, 'more event')}. The report lists them`)
  }
  await untilAborted(quit, adding()).catch((error: unknown) => {
    say(`warning: the logs lack rows of perf_log.interval (${describeFailure(error).message}). ${again} adds them`)
  })
}
