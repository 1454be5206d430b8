/** Rebuilds the files of a result folder from its decisions and the agents' reports. */

import { createHash } from 'node:crypto'
import { readdir, rm } from 'node:fs/promises'
import path from 'node:path'
import type { Decision, Member, StageReport, StartDecision } from '../../barrier/mod.ts'
import type { Outline, RunSummary, StageSummary } from '../model/mod.ts'
import type { AgentReport } from './agent-report.ts'
import { ResultsError } from './errors.ts'
import { agentFolder, stagePrefix } from './files.ts'
import { type ResultsFolder, resumeResults, writeOutline } from './open.ts'
import { readDecisions, readObserved, readOutline, readSummary, readText } from './read.ts'
import { readReports, reportFilesIn } from './read-reports.ts'
import type { DecisionLine } from './record.ts'
import type { PlanResults, ResultsInit } from './types.ts'

type End = Pick<RunSummary, 'run' | 'status' | 'reason' | 'unilateral'>

/**
 * Rebuilds a result folder from its decisions and reports, if other files are old, damaged or missing. Decisions and
 * reports never change, so this can be interrupted. If some of them are missing, all files stay as they are, because
 * new results would lack that work; `onMissing` gets their names. Throws ResultsError if `dir` isn't a result folder.
 */
export async function rebuildResults(
  dir: string,
  onMissing: (files: readonly string[]) => void = () => {},
): Promise<RunSummary> {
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
  const outline = await readOutline(dir, yaml)
  const start = startOf(first, specOf(lines, yaml, outline))
  const end = endOf(dir, before, lines, start)
  const results = resumeResults(dir, { out: path.dirname(dir), runId: end.run, start, outline })
  try {
    for (const observation of await readObserved(dir)) results.observe(observation)
    await restore(results, { dir, reports, lines, start })
    await writeOutline(dir, outline)
    return await results.finish(end)
  } finally {
    await results.discardLogs()
  }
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
    const decision = line.sequence === 0 ? start : decisionOf(line, here)
    await results.restoreDecision(decision, { unilateral: line.unilateral === true, waitedMs: line.waitedMs ?? 0 })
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
): Promise<PlanResults> {
  const results = resumeResults(dir, init)
  for (const observation of await readObserved(dir)) results.observe(observation)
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

/** Peers are known by name here. */
function membersOf(names: readonly string[]): Member[] {
  return names.map((name) => ({ peer: name, name, incarnation: '' }))
}

function startOf(line: DecisionLine, spec: StartDecision['spec']): StartDecision {
  if (line.sequence !== 0) throw new ResultsError('RESULTS_DAMAGED', 'decisions.jsonl does not begin with the start')
  return { ...baseOf(line), kind: 'start', sequence: 0, spec, startAt: line.startAt ?? 0, armMs: 0 }
}

/** If this version couldn't read the plan of an old folder, the decisions still name its stages. */
function specOf(lines: readonly DecisionLine[], yaml: string, outline: Outline): StartDecision['spec'] {
  const outlined = outline.stages.flatMap(({ iterations }) => iterations).sort((a, b) => a.sequence - b.sequence)
  const decided = lines.flatMap(({ sequence, stage, policy }) =>
    sequence === 0 || policy === null ? [] : [{ name: stage ?? `stage-${sequence}`, optional: false, policy }],
  )
  const stages = (outlined.length > 0 ? outlined : decided).map(({ name, optional, policy }) => ({
    name,
    optional,
    barrierName: name,
    barrier: { ...NO_TIMES, policy },
  }))
  return {
    submission: '',
    wanted: { kind: 'all' },
    agentReadyTimeoutMs: 0,
    yaml,
    hash: createHash('sha256').update(yaml).digest('hex'),
    stages,
  }
}

/** Results don't depend on these. */
const NO_TIMES = {
  heartbeatIntervalMs: 0,
  missedThreshold: 0,
  queryTimeoutMs: 0,
  queryRetries: 0,
  barrierTimeoutMs: 0,
  stragglerGraceMs: 0,
}

function baseOf(line: DecisionLine) {
  return {
    plan: { number: line.plan, uid: '' },
    sequence: line.sequence,
    ballot: { term: line.term, peer: line.leader },
    leader: line.leader,
    members: membersOf(line.members),
  }
}

function decisionOf(line: DecisionLine, here: readonly AgentReport[]): Decision {
  const common = {
    ...baseOf(line),
    policy: line.policy ?? 'all_or_nothing',
    excluded: line.excluded.map(({ name, reason }) => ({ peer: name, name, reason })),
    reports: here.map(stageReport),
  }
  if (line.kind === 'abort') return { ...common, kind: 'abort', reason: line.reason ?? '' }
  // An agent that sends a late report may be late for this barrier too.
  const ready = here.filter(({ late }) => !late).map(({ agent }) => agent)
  return { ...common, kind: 'release', ready, waitedMs: line.waitedMs ?? 0, startAt: line.startAt ?? 0 }
}

function stageReport({ agent, sequence, payload }: AgentReport): StageReport {
  return { peer: agent, name: agent, sequence, status: 'ok', payload }
}

/** Taken from the summary. A peer that was killed couldn't write the end, but its decisions may show it. */
function endOf(dir: string, told: RunSummary | null, lines: readonly DecisionLine[], start: StartDecision): End {
  if (told !== null && told.status !== 'running') return told
  const last = lines.at(-1)
  const run = told?.run ?? path.basename(path.resolve(dir)).replace(/-\d+-\d{8}T\d{6}Z(-\d+)?$/, '')
  const unilateral = lines.some((line) => line.unilateral === true)
  if (last?.kind === 'abort') return { run, status: 'aborted', reason: last.reason ?? '', unilateral }
  return { run, status: last?.sequence === start.spec.stages.length ? 'completed' : 'running', reason: '', unilateral }
}
