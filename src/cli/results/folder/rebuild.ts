/** Rebuilds the files of a result folder from its decisions and the agents' reports. */

import { readdir, rm } from 'node:fs/promises'
import path from 'node:path'
import type { Decision, StartDecision } from '../../../barrier/mod.ts'
import type { RunSummary, StageSummary } from '../../model/mod.ts'
import type { DecisionLine } from '../analysis/record.ts'
import type { OpenFolder, ResultsInit } from '../types.ts'
import { type AgentReport, readReports, reportFilesIn } from './agent-report.ts'
import { agentFolder, stagePrefix } from './atomic-files.ts'
import { ResultsError } from './errors.ts'
import { readHeard } from './heard-log.ts'
import { unpackJournal } from './journal.ts'
import { readDecisions, readObserved, readOutline, readSummary, readText } from './reader.ts'
import { decisionOf, endOf, specOf, stageReport, startOf } from './restored.ts'
import { ResultsFolder, writeOutline } from './writer.ts'

/**
 * Rebuilds a result folder from its decisions and reports, if other files are old, damaged or missing. Decisions and
 * reports never change, so this can be interrupted. If some of them are missing, all files stay as they are, because
 * new results would lack that work; `onMissing` gets their names. Throws ResultsError if `dir` isn't a result folder.
 */
export async function rebuildResults(
  dir: string,
  onMissing: (files: readonly string[]) => void = () => {},
): Promise<RunSummary> {
  await unpackJournal(dir)
  const reports = await reportFilesIn(dir)
  const lines = await readDecisions(dir)
  const yaml = await readText(path.join(dir, 'plan.yaml'), '')
  const before = await summaryIn(dir)
  if (before !== null) {
    const missing = missingFiles(before, { reports, lines, yaml })
    if (missing.length > 0) {
      onMissing(missing)
      return before
    }
    if (await isWhole(dir, before, reports)) return before
  }
  const [first] = lines
  if (reports.size === 0 || first === undefined) return await readSummary(dir)
  const outline = await readOutline(dir, yaml, first.members)
  const start = startOf(first, specOf(lines, yaml, outline))
  const end = endOf(dir, before, lines, start)
  const results = new ResultsFolder(dir, { out: path.dirname(dir), runId: end.run, start, outline })
  try {
    await restoreOwn(results)
    await restore(results, { dir, reports, lines, start })
    await writeOutline(dir, outline)
    return await results.finish(end)
  } finally {
    await results.discardLogs()
  }
}

/** What only this peer knows: no decision contains it. */
async function restoreOwn(results: ResultsFolder): Promise<void> {
  for (const observation of await readObserved(results.dir)) results.observe(observation)
  const { actions } = await readHeard(results.dir)
  for (const { sequence, action } of actions) results.addAction(sequence, action)
}

/** Null if there is none that can be read. */
async function summaryIn(dir: string): Promise<RunSummary | null> {
  return await readSummary(dir).catch((error: unknown) => {
    if (error instanceof ResultsError && error.code !== 'RESULTS_NEWER') return null
    throw error
  })
}

interface Sources {
  /** Paths in the folder, by sequence. */
  readonly reports: ReadonlyMap<number, readonly string[]>
  readonly lines: readonly DecisionLine[]
  readonly yaml: string
}

function reportOf(stage: Pick<StageSummary, 'sequence' | 'name'>, agent: string): string {
  return path.join(agentFolder(agent), `${stagePrefix(stage.sequence, stage.name)}_report.json`)
}

/** Missing files that the results in `summary` were made from. */
function missingFiles({ stages }: RunSummary, { reports, lines, yaml }: Sources): string[] {
  const there = new Set([...reports.values()].flat())
  const decided = new Set(lines.map(({ sequence }) => sequence))
  const missing = stages.flatMap((stage) =>
    stage.agents.map(({ name }) => reportOf(stage, name)).filter((file) => !there.has(file)),
  )
  if (stages.some(({ sequence, leader }) => leader !== '' && !decided.has(sequence))) missing.push('decisions.jsonl')
  if (stages.length > 0 && yaml === '') missing.push('plan.yaml')
  return missing
}

/** Whether the summary contains the results of all reports, and all derived files exist. */
async function isWhole(dir: string, summary: RunSummary, reports: Sources['reports']): Promise<boolean> {
  const { status, stages } = summary
  const count = [...reports.values()].reduce((sum, files) => sum + files.length, 0)
  if (status === 'running' || count !== stages.reduce((sum, { agents }) => sum + agents.length, 0)) return false
  const tables = (stage: StageSummary): string[] => {
    const table = `${stagePrefix(stage.sequence, stage.name)}_results.tsv`
    return [table, ...stage.agents.map(({ name }) => path.join(agentFolder(name), table))]
  }
  const names = new Set(await readdir(dir, { recursive: true }))
  return ['perf_log.tsv', 'latency.hlog', ...stages.flatMap(tables)].every((name) => names.has(name))
}

/** One stage after another, because the reports of a long run don't fit into memory. */
async function restore(
  results: ResultsFolder,
  { dir, reports, lines, start }: Omit<Sources, 'yaml'> & { readonly dir: string; readonly start: StartDecision },
): Promise<void> {
  const last = lines.at(-1)?.sequence ?? 0
  let late: readonly AgentReport[] = []
  for (const line of lines) {
    const own = await readReports(dir, reports.get(line.sequence) ?? [])
    const delivered = own.filter(({ undelivered }) => !undelivered)
    // The decision after the one that an agent was late for contains its report.
    const isHeld = (report: AgentReport) => report.late && line.sequence < last
    const here = [...late, ...delivered.filter((report) => !isHeld(report))]
    late = delivered.filter(isHeld)
    // An agent that sends a late report may be late for this barrier too.
    const ready = here.filter((report) => !report.late).map(({ agent }) => agent)
    const decision = line.sequence === 0 ? start : decisionOf(line, here, ready)
    await results.add(decision, line.unilateral === true, line.waitedMs ?? 0)
    for (const report of own) if (report.undelivered) results.addUndelivered(stageReport(report))
  }
  for (const [sequence, files] of reports) {
    if (sequence <= last) continue
    for (const report of await readReports(dir, files)) results.addUndelivered(stageReport(report))
  }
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
