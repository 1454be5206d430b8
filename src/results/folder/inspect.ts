/**
 * Finds the files of a result folder that are missing, cut short or damaged. It only reads. The list of files, the summary and the
 * decisions each say which files there must be, so the loss of one of them doesn't hide the loss of others.
 */

import { open } from 'node:fs/promises'
import path from 'node:path'
import { type Damage, NO_OUTLINE, type Outline, outlineSchema, type RunSummary } from '../../criteria/mod.ts'
import type { Progress } from '../../shared/progress.ts'
import { sha256 } from '../../shared/sha256.ts'
import { namesBelow } from '../../shared/system/private-folder.ts'
import type { DecisionLine } from '../reports/plan-record.ts'
import { isWholeReport } from '../reports/stage-report.ts'
import { LATENCY_ROWS } from '../tables/latency-rows.ts'
import { readReports, reportFilesIn } from './agent-report.ts'
import { ResultsError } from './errors.ts'
import { FILE_LIST, type FileList, readFileList } from './file-list.ts'
import { agentFolder, stagePrefix } from './files/atomic-files.ts'
import { readText, sizeOf, unreadableError } from './files/reading.ts'
import { readHeard } from './heard-log.ts'
import { decisionsInJournal, JOURNAL, lastDecided } from './journal.ts'
import { layoutOf } from './migrations/layout.ts'
import { migrateOutlineByReport, withMaker } from './migrations/outline.ts'
import { PLAN, SHOWN_PLAN } from './plan-files.ts'
import { latenciesIn, latencyRowsIn, readPerf, readTotals } from './read-logs.ts'
import { checkJson, outlineOfPlan, readDecisions, readObserved, readStoredSummary } from './reader.ts'

/** What could be read. */
export interface Inspected {
  /** As stored: only `shownSummary` makes it fit to be shown. */
  readonly summary: RunSummary | null
  readonly list: FileList | null
  /** From the journal, if there is one. */
  readonly lines: readonly DecisionLine[]
  /** The plan that reports use: see stored-plan.ts. */
  readonly yaml: string
  readonly outline: Outline
  readonly hasJournal: boolean
  /** Paths of the reports that are whole, by sequence. */
  readonly reports: ReadonlyMap<number, readonly string[]>
  /** Files that can't be made again. */
  readonly lost: readonly Damage[]
  /** Files that can be made from the others, unless some of those are lost. */
  readonly restorable: readonly Damage[]
}

const OUTLINE = 'outline.json'
const SUMMARY = 'summary.json'
const DECISIONS = 'decisions.jsonl'
const OBSERVED = 'observed.jsonl'
const HEARD = 'failover.json'
/** All other files are made from these. */
const SOURCE = /^(plan(-shown)?\.yaml|failover\.json|(decisions|observed|journal)\.jsonl)$|_(report|whole)\.json$/
/** A folder with any of these is a result folder. */
const TELLTALES = [SUMMARY, DECISIONS, JOURNAL, FILE_LIST, OUTLINE]

/** Tells whether a folder that contains these file names is a result folder. */
export function hasResultFiles(names: readonly string[]): boolean {
  return TELLTALES.some((name) => names.includes(name))
}

/**
 * Checks the files of a result folder, and returns what could be read, and which files are missing or damaged. It only reads. Throws
 * ResultsError if `dir` isn't a result folder, or a newer version wrote it.
 */
export async function inspect(dir: string, progress: Progress = () => {}): Promise<Inspected> {
  const files = await Files.of(dir, progress)
  if (!TELLTALES.some((name) => files.has(name))) {
    throw unreadableError(path.join(dir, SUMMARY), new Error(`it has no ${SUMMARY}`))
  }
  const hasJournal = files.has(JOURNAL)
  const summary = hasJournal && !files.has(SUMMARY) ? null : await files.read(SUMMARY, readStoredSummary)
  const hasList = files.has(FILE_LIST) || (hasEnded(summary) && layoutOf(summary).hasFileList)
  const list = hasList ? await files.read(FILE_LIST, readFileList) : null
  // An agent writes its journal first, so this order also holds while it is at work.
  const logged = (await files.read(DECISIONS, readDecisions)) ?? []
  const lines = hasJournal ? ((await files.read(JOURNAL, decisionsInJournal)) ?? []) : logged
  // Without syncs, a power cut may take more lines from either file: see sync-hold.ts.
  const lacksLines = lines.length < logged.length && lines[0]?.note?.origin.isGenerated !== true
  if (lines.length === 0 || lacksLines) files.note(hasJournal ? JOURNAL : DECISIONS, 'cut short')
  if (lines.some(({ sequence }, at) => sequence !== at)) files.note(hasJournal ? JOURNAL : DECISIONS, 'damaged')
  const plan = files.has(SHOWN_PLAN) || list?.files[SHOWN_PLAN] !== undefined ? SHOWN_PLAN : PLAN
  const yaml = (await files.read(plan, () => readText(path.join(dir, plan), null))) ?? ''
  const all = await reportFilesIn(dir)
  const witnesses = { summary, list, lines }
  await files.compareWith(list?.files ?? {})
  const hash = plan === PLAN ? (summary?.hash ?? lines[0]?.hash) : undefined
  if (hash !== undefined && hash !== sha256(yaml)) files.note(PLAN, 'damaged')
  const outline = await outlineOf(files, files.isWhole(plan) ? yaml : null, witnesses, [...all.values()][0]?.[0])
  if (files.has(HEARD)) await files.read(HEARD, readHeard)
  if (hasJournal) await inspectReports(files, [...all.values()].flat())
  else await inspectUnpacked(files, all, outline, witnesses)
  const isSource = ({ file }: Damage): boolean =>
    file === OUTLINE ? outline === NO_OUTLINE : SOURCE.test(file) && !(hasJournal && file === DECISIONS)
  const { lost = [], restorable = [] } = Object.groupBy(files.damage(), (one) =>
    isSource(one) ? 'lost' : 'restorable',
  )
  const reports = new Map([...all].map(([sequence, names]) => [sequence, names.filter((name) => files.isWhole(name))]))
  return { summary, list, lines, yaml, outline, hasJournal, reports, lost, restorable }
}

type Witnesses = Pick<Inspected, 'summary' | 'list' | 'lines'>

/** Tells whether a folder has the summary of a plan that has ended. Only such a summary has a final verdict. */
export function hasEnded(summary: RunSummary | null): summary is RunSummary {
  return summary !== null && summary.status !== 'running'
}

/** NO_OUTLINE itself if no file says which stages the plan has. `yaml`: null if the plan isn't whole. `report`: the path of any report. */
async function outlineOf(
  files: Files,
  yaml: string | null,
  { summary, lines }: Witnesses,
  report: string | undefined,
): Promise<Outline> {
  const ofPlan = async (): Promise<Outline> => {
    if (yaml === null) return NO_OUTLINE
    const reports = report === undefined ? null : await files.read(report, (dir) => readReports(dir, [report]))
    return migrateOutlineByReport(await outlineOfPlan(yaml, lines[0]?.members ?? []), reports?.[0]?.payload)
  }
  if (summary !== null && !layoutOf(summary).hasOutline && !files.has(OUTLINE)) return summary.outline
  const read = async (dir: string) =>
    withMaker(checkJson(dir, OUTLINE, outlineSchema, await readText(path.join(dir, OUTLINE), null)))
  return (await files.read(OUTLINE, read)) ?? summary?.outline ?? (await ofPlan())
}

async function inspectUnpacked(
  files: Files,
  reports: Inspected['reports'],
  outline: Outline,
  witnesses: Witnesses,
): Promise<void> {
  const { summary, list, lines } = witnesses
  const isUnlisted = summary === null && list === null
  // An agent's folder has its reports in the journal until they are unpacked.
  if (isUnlisted && reports.size === 0 && !files.has(OBSERVED)) return files.note(JOURNAL, 'missing')
  const last = lines.at(-1)?.sequence ?? 0
  // A writer that was killed may have written the summary of a stage, and not yet its decision.
  if (lastDecided(summary) > (hasEnded(summary) ? last : last + 1)) files.note(DECISIONS, 'cut short')
  const delivered = await inspectReports(files, [...expectedReports(witnesses), ...[...reports.values()].flat()])
  if (summary === null && delivered > last) files.note(DECISIONS, 'cut short')
  if (summary !== null || files.has(OBSERVED)) await files.read(OBSERVED, readObserved)
  const actions = outline.stages.flatMap(({ iterations }) => iterations.flatMap((one) => one.actions ?? []))
  if (isUnlisted && actions.some(({ on }) => on === null)) files.expect(HEARD)
  if (hasEnded(summary)) await inspectTables(files, summary)
}

/** Returns the highest sequence of a report that a decision contained. */
async function inspectReports(files: Files, names: readonly string[]): Promise<number> {
  let delivered = 0
  const unique = [...new Set(names)]
  for (const [at, name] of unique.entries()) {
    files.progress("Checking the agents' reports", at / unique.length)
    for (const report of (await files.read(name, (dir) => readReports(dir, [name]))) ?? []) {
      if (!isWholeReport(report.payload)) files.note(name, 'damaged')
      if (!report.undelivered) delivered = Math.max(delivered, report.sequence)
    }
  }
  return delivered
}

function expectedReports({ summary, list, lines }: Witnesses): string[] {
  const reportsOf = (sequence: number, stage: string, agents: readonly string[]): string[] =>
    agents.map((agent) => `${agentFolder(agent)}/${stagePrefix(sequence, stage)}_report.json`)
  const stages = summary?.stages ?? []
  const summarized = new Set(stages.map(({ sequence }) => sequence))
  // A `best_effort` barrier may be released without a member's report. If no summary says so, the report may as well be lost.
  const released = lines.filter(
    ({ kind, sequence, policy }) =>
      kind === 'release' && !summarized.has(sequence) && (policy !== 'best_effort' || summary === null),
  )
  return [
    ...stages.flatMap(({ sequence, name, agents }) =>
      reportsOf(
        sequence,
        name,
        agents.map((one) => one.name),
      ),
    ),
    ...(list === null ? released : []).flatMap(({ sequence, stage, members, returned = [] }) =>
      reportsOf(
        sequence,
        stage ?? '',
        members.filter((name) => !returned.includes(name)),
      ),
    ),
  ]
}

/** Only for a plan that has ended: a writer that is killed leaves incomplete logs. */
async function inspectTables(files: Files, summary: RunSummary): Promise<void> {
  const { stages } = summary
  const tables = stages.flatMap(({ sequence, name, agents }) => {
    const table = `${stagePrefix(sequence, name)}_results.tsv`
    return [table, ...agents.map((agent) => `${agentFolder(agent.name)}/${table}`)]
  })
  const total = layoutOf(summary).hasTotalLog ? ['perf_log_all.tsv'] : []
  const logs = stages.length === 0 ? [] : ['perf_log.tsv', 'latency.hlog', ...total]
  for (const name of [DECISIONS, ...logs, ...tables]) {
    if ((await files.read(name, () => files.endsWithLine(name))) === false) files.note(name, 'cut short')
  }
  if (stages.length === 0) return
  const { progress } = files
  await files.read('perf_log.tsv', (dir) => readPerf(dir, summary, { progress }))
  for (const name of total) await files.read(name, (dir) => readTotals(dir, summary, { progress }))
  if (files.has(LATENCY_ROWS)) await files.read(LATENCY_ROWS, (dir) => readThrough(latencyRowsIn(dir)))
  await files.read('latency.hlog', (dir) => readThrough(latenciesIn(dir)))
}

/** Keeps nothing, because a log may not fit into memory. */
async function readThrough(parts: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of parts);
}

/** The files of a folder, and the first problem that was found with each. */
class Files {
  readonly progress: Progress
  readonly #dir: string
  readonly #names: ReadonlySet<string>
  readonly #problems = new Map<string, Damage['problem']>()

  static async of(dir: string, progress: Progress): Promise<Files> {
    const names = await namesBelow(dir).catch((error: unknown) => {
      throw unreadableError(path.join(dir, SUMMARY), error)
    })
    return new Files(dir, new Set(names), progress)
  }

  private constructor(dir: string, names: ReadonlySet<string>, progress: Progress) {
    this.progress = progress
    this.#dir = dir
    this.#names = names
  }

  has(name: string): boolean {
    return this.#names.has(name)
  }

  isWhole(name: string): boolean {
    return !this.#problems.has(name)
  }

  note(name: string, problem: Damage['problem']): void {
    if (this.isWhole(name)) this.#problems.set(name, problem)
  }

  expect(name: string): void {
    if (!this.has(name)) this.note(name, 'missing')
  }

  /** A file may be longer than listed: a peer can hear more after the end, and a later release can add keys. */
  async compareWith(sizes: FileList['files']): Promise<void> {
    for (const [name, bytes] of Object.entries(sizes)) {
      this.expect(name)
      if (this.has(name) && (await sizeOf(this.#dir, name)) < bytes) this.note(name, 'cut short')
    }
  }

  /** Null if the file isn't whole. */
  async read<T>(name: string, reader: (dir: string) => Promise<T>): Promise<T | null> {
    this.expect(name)
    if (!this.isWhole(name)) return null
    try {
      return await reader(this.#dir)
    } catch (error) {
      if (!(error instanceof ResultsError) || error.code === 'RESULTS_NEWER') throw error
      if (error.code !== 'RESULTS_DAMAGED') this.note(name, 'unreadable')
      else this.note(name, (await this.endsWithLine(name)) ? 'damaged' : 'cut short')
      return null
    }
  }

  /** Throws ResultsError. */
  async endsWithLine(name: string): Promise<boolean> {
    const file = path.join(this.#dir, name)
    try {
      const handle = await open(file)
      const position = Math.max(0, (await sizeOf(file)) - 1)
      const { buffer } = await handle.read(Buffer.alloc(1), 0, 1, position).finally(() => handle.close())
      return buffer.toString() === '\n'
    } catch (error) {
      throw unreadableError(file, error)
    }
  }

  damage(): Damage[] {
    return [...this.#problems].map(([file, problem]) => ({ file, problem }))
  }
}
