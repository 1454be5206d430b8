/**
 * What an agent writes while a plan runs: each decision with the reports as they arrived, appended to one file. It decodes
 * nothing, so a barrier costs it next to no CPU time however many agents there are. All other files are made from the journal.
 */

import { rm } from 'node:fs/promises'
import path from 'node:path'
import { z } from 'zod'
import {
  type Decision,
  isFinal,
  mayReturnAs,
  type PeerId,
  type StageReport,
  type StartDecision,
} from '../../barrier/mod.ts'
import { type RunSummary, summarySchema } from '../../criteria/mod.ts'
import type { Post } from '../../work/channel/topic.ts'
import { type DecisionLine, decisionLine, decisionLineSchema } from '../reports/plan-record.ts'
import { withoutPrinted } from '../reports/printed.ts'
import { agentReportText, readReports, reportFilesIn, reportStem } from './agent-report.ts'
import { readEditions } from './editions/edition-journal.ts'
import { writeWhole } from './files/atomic-files.ts'
import { JsonLog } from './files/growing-file.ts'
import { linesIn, readText, sizeOf, throwDamaged } from './files/reading.ts'
import { withEnding } from './migrations/end-of-plan.ts'
import { OBSERVATIONS_MAX, type Observation, observationSchema } from './observed.ts'
import { planFileIn } from './plan-files.ts'
import {
  asShown,
  checkJson,
  type ResultFolder,
  readDecisions,
  readOutline,
  readResults,
  readStoredSummary,
  readSummary,
  shownSummary,
} from './reader.ts'
import { decisionOf, endOf, lastReleasedIn, type Report, specOf, stageReport, startOf } from './restored.ts'
import { ResultsSoFar } from './so-far.ts'
import { holdsSyncs } from './sync-hold.ts'
import type { OpenFolder, ResultsEnd, ResultsInit } from './types.ts'
import { openResults, ResultsFolder } from './writer.ts'

export const JOURNAL = 'journal.jsonl'

const name = z.string().max(256)
const report = z.object({
  agent: name,
  process: name.optional(),
  sequence: z.number().int().min(1),
  payload: z.string(),
})

/** One line. Reports stand before their decision, and only count once that is there too. */
const entrySchema = z
  .object({
    run: z.string().max(1000),
    report,
    decision: decisionLineSchema.extend({ ready: z.array(name) }).overwrite(withEnding),
    observation: observationSchema,
    undelivered: report,
    end: summarySchema
      .pick({ status: true, ending: true, unilateral: true })
      .extend({ reason: z.string().optional(), stopped: z.array(name).readonly().optional() })
      .overwrite(withEnding),
  })
  .partial()
type Entry = z.infer<typeof entrySchema>

/** Appends the decisions of a running plan, with the reports of all agents, to journal.jsonl. It also writes decisions.jsonl. */
export class Journal {
  /** The result folder, for the files that only this agent has. */
  readonly folder: Pick<OpenFolder, 'dir' | 'logFile' | 'keepOwn' | 'addPost' | 'saveHeard'>
  readonly #init: ResultsInit
  readonly #start: StartDecision
  /** The member's name for each peer ID, also for the processes that came back. */
  readonly #names: Map<PeerId, string>
  readonly #journal: JsonLog<Entry>
  /** decisions.jsonl, which is small, and read by those who only want to know how far a plan has come. */
  readonly #decisionLog: JsonLog<DecisionLine>
  /** The processes of which a decision had only an edition. */
  readonly #unfinished: Omit<Report, 'payload'>[] = []
  /** How many observations it was given, including the dropped ones. */
  #observations = 0

  /** Creates the result folder. Throws ResultsError. */
  static async open(init: ResultsInit): Promise<Journal> {
    return new Journal(await openResults(init), init)
  }

  private constructor(folder: OpenFolder, init: ResultsInit) {
    const { runId, start } = init
    this.#init = init
    this.folder = folder
    this.#start = start
    this.#names = new Map(start.members.map(({ peer, name }) => [peer, name]))
    this.#journal = new JsonLog(path.join(folder.dir, JOURNAL), true)
    this.#decisionLog = new JsonLog(path.join(folder.dir, 'decisions.jsonl'), true)
    this.#journal.waiting.push({ run: runId })
  }

  /**
   * Appends a decision and its reports. `unilateral`: this agent made it alone. Call it in order of sequences, and wait for each call.
   * Throws ResultsError.
   */
  async record(decision: Decision, unilateral: boolean): Promise<void> {
    await this.recordAll([{ decision, unilateral }])
  }

  /** Appends several decisions at once, like `record`. If the disk is full, it throws, and all of them wait for the next call. */
  async recordAll(all: readonly { readonly decision: Decision; readonly unilateral: boolean }[]): Promise<void> {
    for (const { decision, unilateral } of all) this.#add(decision, unilateral)
    await this.#save()

    // The start is always synced, because a folder without it can't be read. Each later decision begins a stage.
    if (holdsSyncs(this.#start.spec)) for (const log of [this.#journal, this.#decisionLog]) log.syncs = false
  }

  /** Makes up for the syncs that were held. Throws ResultsError. */
  async sync(): Promise<void> {
    for (const log of [this.#journal, this.#decisionLog].filter(({ syncs }) => !syncs)) {
      log.syncs = true
      await log.append([])
    }
  }

  /** Queues the lines of a decision and its reports for the next `#save`. */
  #add(decision: Decision, unilateral: boolean): void {
    const line = decisionLine(this.#start, decision, unilateral)
    if (decision.kind === 'release') for (const { peer, name } of decision.returned ?? []) this.#names.set(peer, name)
    for (const one of decision.kind === 'start' ? [] : decision.reports) {
      const { payload, ...key } = this.#reportOf(one)
      this.#journal.waiting.push({ report: { ...key, payload } })
      if (!isFinal(one)) this.#unfinished.push(key)
    }
    const ready = decision.kind === 'release' ? decision.ready.flatMap((peer) => this.#names.get(peer) ?? []) : []
    this.#journal.waiting.push({ decision: { ...line, ready } })
    this.#decisionLog.waiting.push(line)
  }

  /** Passes a post of the channel to the folder, which keeps its state in failover.json. */
  addPost(post: Post): void {
    this.folder.addPost(post)
  }

  /** Queues an observation, which is written with the next decision, or at the end. It drops those beyond `OBSERVATIONS_MAX`. */
  observe(observation: Observation): void {
    this.#observations += 1
    if (this.#observations <= OBSERVATIONS_MAX) this.#journal.waiting.push({ observation })
  }

  /**
   * Appends how the plan ended, and syncs. `undelivered`: reports that no decision contained. Those of this agent, whose name is `self`,
   * also get files of their own. Throws ResultsError.
   */
  async end(end: ResultsEnd, undelivered: readonly StageReport[], self: string): Promise<void> {
    const isOfMember = ({ peer, name }: StageReport) => this.#names.has(peer) || mayReturnAs(this.#start, name)
    const reports = undelivered.filter(isOfMember).map((one) => this.#reportOf(one))
    this.#journal.waiting.push(...reports.map((one) => ({ undelivered: one })), { end })
    await this.#save()
    await this.sync()
    await this.folder.saveHeard()
    // No other journal may have this report. As a file, it can be copied into the folder of any peer.
    const own = reports.filter(({ agent }) => agent === self)
    for (const [at, report] of own.entries()) {
      const { sequence } = report
      // There it must not take the name of a report that the figures contain.
      const earlier = [...this.#unfinished, ...own.slice(0, at)].filter(
        (one) => one.agent === self && one.sequence === sequence,
      )
      const index = new Set(earlier.map(({ process }) => process)).size
      const stem = reportStem(self, sequence, this.#start.spec.stages[sequence - 1]?.name ?? '', index)
      const text = agentReportText({ ...report, late: false, undelivered: true })
      await writeWhole(path.join(this.folder.dir, `${stem}_report.json`), text)
    }
  }

  /**
   * Makes the run's summary from the journal. It writes nothing, and includes the entries that a full disk has kept in memory. Throws
   * ResultsError.
   */
  async summary(): Promise<RunSummary> {
    const { runId, start, outline } = this.#init
    const { dir } = this.folder
    const { waiting } = this.#journal
    const entries = async function* (): AsyncGenerator<Entry> {
      yield* entriesIn(dir)
      yield* waiting
    }
    // The entries name peers as the folder does.
    const members = start.members.map((member) => ({ ...member, peer: member.name }))
    const init = { ...this.#init, start: { ...start, members } }
    const results = new ResultsSoFar(runId, init.start, outline)
    return results.summary((await replayJournal(dir, init, results, entries())).end)
  }

  /** Returns a report as the journal stores it, with its member's name, and without what commands have printed. */
  #reportOf({ peer, name, sequence, payload }: StageReport): Report {
    return { agent: this.#names.get(peer) ?? name, process: peer, sequence, payload: withoutPrinted(payload) }
  }

  /** Writes the queued lines: first the journal, then decisions.jsonl. */
  async #save(): Promise<void> {
    await this.#journal.flush()
    await this.#decisionLog.flush()
  }
}

interface Played {
  /** The decisions that the journal has, in order. */
  readonly lines: readonly DecisionLine[]
  readonly end: ResultsEnd
  /** Whether the journal has the end of its plan. False if the agent was killed, or is still at work. */
  readonly isClosed: boolean
}

/** Yields the checked lines of a folder's journal; none if it has no journal. Throws ResultsError. */
async function* entriesIn(dir: string): AsyncGenerator<Entry> {
  for await (const lines of linesIn(dir, JOURNAL))
    for (const line of lines) yield checkJson(dir, JOURNAL, entrySchema, line)
}

/** Reads all decisions from a result folder's journal, without their reports. Throws ResultsError. */
export async function decisionsInJournal(dir: string): Promise<DecisionLine[]> {
  const lines: DecisionLine[] = []
  for await (const { decision } of entriesIn(dir)) if (decision !== undefined) lines.push(decision)
  return lines
}

/** The reports of the stages after `sequence`. Throws ResultsError. */
export async function reportsInJournal(dir: string, sequence: number): Promise<Report[]> {
  const reports: Report[] = []
  for await (const entry of entriesIn(dir)) {
    const found = entry.report ?? entry.undelivered
    if (found !== undefined && found.sequence > sequence) reports.push(found)
  }
  return reports
}

/**
 * Reads what is needed to make a folder's results again: the run ID and the start from its journal, and its plan and outline. Null if the
 * folder has no journal with a start.
 */
export async function initOf(dir: string): Promise<ResultsInit | null> {
  let runId = ''
  for await (const { run, decision } of entriesIn(dir)) {
    runId = run ?? runId
    if (decision === undefined) continue
    const yaml = await readText(planFileIn(dir), '')
    const outline = await readOutline(dir, yaml, decision.members)
    // Without an outline, only the decisions name the stages.
    const spec = specOf(outline.stages.length === 0 ? await readDecisions(dir) : [], yaml, outline)
    return { out: path.dirname(dir), runId, start: startOf(decision, spec), outline }
  }
  return null
}

/**
 * Replays a folder's journal into `reader`, and returns its decisions and how the plan ended. If the journal has no end, `reader` also gets
 * the folder's editions (partial results). It passes on one stage after another, because the reports of a long run don't fit into memory.
 */
export async function replayJournal(
  dir: string,
  { start, outline }: ResultsInit,
  reader: ResultsFolder | ResultsSoFar,
  entries: AsyncIterable<Entry> = entriesIn(dir),
): Promise<Played> {
  const lines: DecisionLine[] = []
  const reports: Report[] = []
  for await (const entry of entries) {
    if (entry.report !== undefined) reports.push(entry.report)
    if (entry.observation !== undefined) reader.observe(entry.observation)
    if (entry.undelivered !== undefined) reader.addUndelivered(stageReport(entry.undelivered))
    if (entry.end !== undefined) return { lines, end: entry.end, isClosed: true }
    if (entry.decision === undefined) continue
    const { ready, ...line } = entry.decision
    if (line.sequence !== lines.length) throwDamaged(dir, JOURNAL, `decision ${lines.length} is missing`)
    lines.push(line)
    const decision = line.sequence === 0 ? start : decisionOf(line, reports.splice(0), ready)
    await reader.add(decision, line.unilateral === true, line.waitedMs ?? 0)
  }

  for (const edition of await readEditions(dir, start)) reader.addUndelivered(edition)
  return { lines, end: endOf(dir, null, lines, outline), isClosed: false }
}

/**
 * Writes all files of a result folder but the page from its journal, and returns the summary. It deletes the journal if that records the
 * end of the plan. Null if the folder has no journal with a start. Throws ResultsError.
 */
export async function unpackJournal(dir: string): Promise<RunSummary | null> {
  const init = await initOf(dir)
  if (init === null) return null
  const results = new ResultsFolder(dir, init)
  try {
    const { lines, end, isClosed } = await replayJournal(dir, init, results)
    // The folder may have newer reports from other folders, whose files must not be overwritten with older ones.
    const released = lastReleasedIn(lines)
    for (const [sequence, files] of await reportFilesIn(dir)) {
      const saved = sequence <= released ? [] : await readReports(dir, files)
      for (const one of saved) if (one.undelivered) results.addUndelivered(stageReport(one))
    }
    // The agent may have been killed between its two files.
    const logged = await readDecisions(dir).catch(() => [])
    if (logged.length < lines.length)
      await writeWhole(
        path.join(dir, 'decisions.jsonl'),
        lines.map((line) => `${JSON.stringify(line)}\n`),
      )
    const summary = await results.finish(end)
    if (isClosed) await rm(path.join(dir, JOURNAL), { force: true })
    return summary
  } finally {
    await results.discardLogs()
  }
}

/**
 * Tells whether a folder's journal has a decision or an end that its summary.json lacks. The times of the files can't tell: they are
 * coarse, a copy changes them, and the agent goes on while a summary is made.
 */
export async function isJournalAhead(dir: string): Promise<boolean> {
  if ((await sizeOf(dir, JOURNAL)) === 0) return false
  if ((await sizeOf(dir, 'summary.json')) === 0) return true
  const decided = lastDecided(await readStoredSummary(dir))
  // A journal that has an end is removed once it is unpacked.
  for await (const { decision, end } of entriesIn(dir))
    if (end !== undefined || (decision?.sequence ?? 0) > decided) return true
  return false
}

/** The sequence of the last decision that a summary contains. */
export function lastDecided(summary: RunSummary | null): number {
  return summary?.stages.findLast(({ leader }) => leader !== '')?.sequence ?? 0
}

/** The results of a folder that has a journal, and no summary or an older one; else null. It writes nothing. */
async function inMemory(dir: string): Promise<{ results: ResultsSoFar; end: ResultsEnd } | null> {
  const init = (await isJournalAhead(dir)) ? await initOf(dir) : null
  if (init === null) return null
  const results = new ResultsSoFar(init.runId, init.start, init.outline)
  return { results, end: (await replayJournal(dir, init, results)).end }
}

/** The summary of a result folder, also if it only has a journal. Throws ResultsError. */
export async function readAnySummary(dir: string): Promise<RunSummary> {
  const read = await inMemory(dir)
  return read === null ? await readSummary(dir) : await shownSummary(dir, read.results.summary(read.end))
}

/** The results in a folder, also if it only has a journal. Throws ResultsError. */
export async function readAnyResults(dir: string): Promise<ResultFolder> {
  const read = await inMemory(dir)
  if (read === null) return await readResults(dir)
  return await asShown(dir, { ...read.results.folder(read.end), plan: read.results.start.spec.yaml })
}
