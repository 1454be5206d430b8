/** Rebuilds the files of a result folder from its decisions and the agents' reports. */

import { readdir, rm } from 'node:fs/promises'
import path from 'node:path'
import type { Decision, StageReport, StartDecision } from '../../barrier/mod.ts'
import type { Damage, RunSummary } from '../../criteria/mod.ts'
import type { Progress } from '../../shared/progress.ts'
import { hasAddedWork } from './added-work.ts'
import { readReports } from './agent-report.ts'
import { damageError, type LateFacts, withDamage, withLateFacts } from './damage.ts'
import { readEditions, removeEditions } from './editions/edition-journal.ts'
import { readHeard } from './heard-log.ts'
import { hasEnded, type Inspected, inspect } from './inspect.ts'
import { isJournalAhead, JOURNAL, readAnySummary, replayJournal, unpackJournal } from './journal.ts'
import { readObserved, shownSummary } from './reader.ts'
import { replayFiles } from './replay-files.ts'
import { restoreTables } from './restore-tables.ts'
import { endOf, specOf, stageReport, startOf } from './restored.ts'
import { ResultsSoFar } from './so-far.ts'
import type { OpenFolder, ResultsEnd, ResultsInit } from './types.ts'
import { ResultsFolder, writeOutline } from './writer.ts'

/**
 * Rebuilds a result folder from its decisions and reports, if other files are old, damaged or missing; `onRestored` gets those. A stored
 * verdict stands: the run is only judged if the folder has none, or has got more work since.
 * Decisions and reports never change, so this can be interrupted. If some of them aren't whole, all files stay as they are, because
 * new results would lack that work: `onMissing` gets their names, and the summary has `damaged` and doesn't pass. Throws
 * ResultsError if `dir` has no results that can be read. `joined`: reports from other folders, which this one keeps from now on.
 */
export async function rebuildResults(
  dir: string,
  onMissing: (files: readonly string[]) => void = () => {},
  onRestored: (files: readonly Damage[]) => void = () => {},
  progress?: Progress,
  joined: readonly StageReport[] = [],
): Promise<RunSummary> {
  const packed = await inspect(dir, progress)
  const isUnpacked = packed.hasJournal && packed.lost.length === 0 && (await needsUnpacking(dir, packed))
  if (isUnpacked) {
    await writeOutline(dir, packed.outline)
    await unpackJournal(dir)
  }
  const found = isUnpacked ? await inspect(dir, progress) : packed
  const { summary, lost } = found
  if (lost.length > 0) {
    onMissing(lost.map(({ file }) => file))
    return await damagedSummary(dir, found)
  }

  const restored = restoredFrom(dir, found)
  const isFinal = hasEnded(summary) && !(await hasAddedWork(dir, found, restored.init, joined))
  const rebuilt = isFinal
    ? await restoreTables(dir, { ...found, summary }, restored, progress)
    : await rebuild(dir, found, progress, joined)
  // While the plan may be running, its peer still writes these files.
  if (rebuilt.status !== 'running') await removeEditions(dir)
  if (packed.restorable.length > 0) onRestored(packed.restorable)
  return await shownSummary(dir, rebuilt)
}

/** The journal of a killed agent stays after it was unpacked. */
async function needsUnpacking(dir: string, { summary, restorable }: Inspected): Promise<boolean> {
  const lacksDecisions = restorable.some(({ file }) => file === 'decisions.jsonl')
  return !hasEnded(summary) || lacksDecisions || (await isJournalAhead(dir))
}

/**
 * Makes the results again, with these facts and all reports that the folder has. The outline and the summary keep the facts for later
 * rebuilds. Throws ResultsError.
 */
export async function rebuildWithLateFacts(dir: string, facts: LateFacts): Promise<RunSummary> {
  const found = await inspect(dir)
  if (found.lost.length > 0) return withLateFacts(await damagedSummary(dir, found), facts)

  const { stopped, left, disagreement } = facts
  const outline = {
    ...found.outline,
    ...(left.length > 0 && { left: [...(found.outline.left ?? []), ...left] }),
    ...(disagreement !== null && { disagreement }),
  }
  return await shownSummary(dir, await rebuild(dir, { ...found, outline }, undefined, [], stopped))
}

/** The summary of a folder, with `damaged` if a file isn't whole. It writes nothing. Throws ResultsError. */
export async function readInspected(dir: string, progress?: Progress): Promise<RunSummary> {
  const found = await inspect(dir, progress)
  const isWhole = found.lost.length + found.restorable.length === 0
  return isWhole ? await readAnySummary(dir) : await damagedSummary(dir, found)
}

/** Returns the summary of a folder that isn't whole, with its damaged files. */
async function damagedSummary(dir: string, found: Inspected): Promise<RunSummary> {
  const { summary, lost, restorable } = found
  const damaged = [...lost, ...restorable]
  const known = summary ?? (await summaryOfRemains(dir, found, damaged))
  const stored = hasEnded(summary) && !summary.isJudgedLater ? { storedVerdict: summary.verdict } : {}
  return await shownSummary(dir, { ...withDamage(known, damaged), ...stored })
}

/** Makes a summary of the iterations whose reports are all whole: the others would seem to lack an agent. */
async function summaryOfRemains(dir: string, found: Inspected, damaged: readonly Damage[]): Promise<RunSummary> {
  const { lines, hasJournal, lost } = found
  const isLost = (name: string): boolean => lost.some(({ file }) => file === name)
  if (lines.length === 0 || lines.some(({ sequence }, at) => sequence !== at)) throw damageError(dir, damaged)
  const { init, end } = restoredFrom(dir, found)
  const results = new ResultsSoFar(init.runId, init.start, init.outline)
  const marked = (made: RunSummary): RunSummary => {
    // Only the outline says which checks apply to a stage.
    const checks = made.checks.filter(({ result }) => result !== 'held' || !isLost('outline.json'))
    return { ...made, checks }
  }
  if (hasJournal) return marked(results.summary((await replayJournal(dir, init, results)).end))
  await restore(results, dir, found, init.start)
  const lacking = new Set(lost.map(({ file }) => Number.parseInt(path.basename(file), 10)))
  results.leaveOut(
    ({ sequence, decision }) =>
      isLost(JOURNAL) || lacking.has(sequence) || (decision === null && isLost('decisions.jsonl')),
  )
  return marked({ ...results.summary(end), notReached: [] })
}

/**
 * Returns what is needed to make an inspected folder's results again: the start of its plan in `init`, and how it ended. Throws
 * ResultsError if the folder has no decisions.
 */
export function restoredFrom(
  dir: string,
  { summary, list, lines, yaml, outline }: Inspected,
): { end: ResultsEnd; init: ResultsInit } {
  const [first] = lines
  if (first === undefined) throw damageError(dir, [{ file: 'decisions.jsonl', problem: 'cut short' }])
  const end = endOf(dir, list?.end ?? summary, lines, outline)
  const start = startOf(first, specOf(lines, yaml, outline))
  return { end: { ...end, ...stoppedIn(summary) }, init: { out: path.dirname(dir), runId: end.run, start, outline } }
}

/** Only the summary keeps what its writer has learned about the agents' ends. If it is lost, these ends are unknown again. */
function stoppedIn(summary: RunSummary | null): Pick<ResultsEnd, 'stopped'> {
  if (summary?.mayStillWork === undefined) return {}
  const unconfirmed = new Set(summary.mayStillWork.map(({ agent }) => agent))
  return { stopped: summary.agents.filter((agent) => !unconfirmed.has(agent)) }
}

/**
 * Replays the decisions and reports of an undamaged result folder into `results`, and returns how its plan ended. It writes nothing. Throws
 * ResultsError.
 */
export async function restoreInMemory(results: ResultsSoFar, dir: string, found: Inspected): Promise<ResultsEnd> {
  const { init, end } = restoredFrom(dir, found)
  if (!found.hasJournal) return await restore(results, dir, found, init.start).then(() => end)

  const played = await replayJournal(dir, init, results)
  // `report --join` may have added these.
  for (const files of found.reports.values()) {
    for (const one of await readReports(dir, files)) if (one.undelivered) results.addUndelivered(stageReport(one))
  }
  return played.end
}

async function rebuild(
  dir: string,
  found: Inspected,
  progress?: Progress,
  joined: readonly StageReport[] = [],
  stopped: readonly string[] = [],
): Promise<RunSummary> {
  const { init, end } = restoredFrom(dir, found)
  const results = new ResultsFolder(dir, init)
  try {
    await restoreOwn(results)
    await restore(results, dir, found, init.start, progress)
    for (const report of joined) results.addUndelivered(report)
    await writeOutline(dir, init.outline)
    return await results.finish({ ...end, stopped: [...(end.stopped ?? []), ...stopped] })
  } finally {
    await results.discardLogs()
  }
}

/** What only this peer knows: no decision contains it. */
async function restoreOwn(results: ResultsFolder): Promise<void> {
  for (const observation of await readObserved(results.dir)) results.observe(observation)
}

/** Passes all raw data of a folder to `results`, with the editions (partial results) that no report has replaced. */
async function restore(
  results: ResultsFolder | ResultsSoFar,
  dir: string,
  found: Inspected,
  start: StartDecision,
  progress?: Progress,
): Promise<void> {
  // `found` already says if failover.json is damaged.
  const heard = await readHeard(dir).catch(() => null)
  results.migrateWith(heard?.others ?? {})
  await replayFiles(results, dir, found, start, progress)
  for (const edition of await readEditions(dir, start)) results.addUndelivered(edition)
}

/** Restores the folder to its state after the given decisions, in order. Removes everything later. */
export async function rewindResults(
  dir: string,
  init: ResultsInit,
  kept: readonly { readonly decision: Decision; readonly unilateral: boolean; readonly waitedMs: number }[],
): Promise<OpenFolder> {
  const results = new ResultsFolder(dir, init)
  await restoreOwn(results)
  for (const { decision, ...how } of kept) await results.recordDecision(decision, how)
  await results.replaceLogs()
  const last = kept.at(-1)?.decision.sequence ?? 0
  // Files of a stage begin with its number.
  const names = (await readdir(dir, { recursive: true })).filter(
    (name) => Number(/^\d+(?=_)/.exec(path.basename(name))) > last,
  )
  await Promise.all(names.map((name) => rm(path.join(dir, name), { force: true })))
  return results
}
