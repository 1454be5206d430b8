/**
 * Writes the result folder of one plan while it runs. The work for each decision depends on its own stage only, not on the stages
 * before it, and is done in short slices. What couldn't be written, because a disk was full, is written with the next decision.
 */

import { rm } from 'node:fs/promises'
import path from 'node:path'
import type { Decision, StageReport } from '../../barrier/mod.ts'
import { KIND_FILES, type Outline, type RunSummary } from '../../criteria/mod.ts'
import { Yielder } from '../../shared/system/yielding.ts'
import type { Post } from '../../work/channel/topic.ts'
import { summaryOfStage } from '../figures/iteration.ts'
import { mergeAhead, mergedStats } from '../figures/merged.ts'
import { stageSeconds } from '../figures/stage-time.ts'
import { type AgentStage, type DecisionLine, decisionLine, type StageRecord } from '../reports/plan-record.ts'
import { printedIn, withoutPrinted } from '../reports/printed.ts'
import { readAhead, type ToldReport } from '../reports/stage-report.ts'
import { EVENT_ROWS, eventLines } from '../tables/event-rows.ts'
import { LATENCY_LOG_HEAD, latencyLines } from '../tables/latency-log.ts'
import { LATENCY_ROWS, LATENCY_ROWS_HEAD, latencyRowLine } from '../tables/latency-rows.ts'
import { PERF_LOG_HEAD, perfLine, perfLines, type SamplesOf, totalOf } from '../tables/perf-log.ts'
import { safeName } from '../tables/safe-name.ts'
import { resultsTsv } from '../tables/tsv.ts'
import { eventsOfRun, findingEvents } from '../timeline/events/of-run.ts'
import { agentReportText, readReportsOf, reportStem } from './agent-report.ts'
import { writeFileList } from './file-list.ts'
import {
  agentFolder,
  type FileToWrite,
  makeFolder,
  newFolder,
  stagePrefix,
  writeAllWhole,
  writeWhole,
} from './files/atomic-files.ts'
import { JsonLog } from './files/growing-file.ts'
import { StageLog } from './files/stage-log.ts'
import { HeardLog } from './heard-log.ts'
import { finestSamples, keptSamplesIn } from './kept-samples.ts'
import type { StoredBeside } from './migrations/reports.ts'
import type { Observation } from './observed.ts'
import { writePrinted } from './private-files.ts'
import { ResultsSoFar } from './so-far.ts'
import { writePlan } from './stored-plan.ts'
import { summaryText } from './summary-text.ts'
import type { OpenFolder, PlanResults, ResultsEnd, ResultsInit } from './types.ts'

/** Creates `<out>/<run-id>-<plan>-<UTC time>/` with the plan in it. Throws ResultsError. */
export async function openResults(init: ResultsInit): Promise<OpenFolder> {
  const time = new Date().toISOString().replace(/[-:]|\.\d+/g, '')
  const name = `${safeName(init.runId)}-${init.start.plan.number}-${time}`
  const dir = await newFolder(path.resolve(init.out, name))
  try {
    await writePlan(dir, init.start.spec.yaml)
    await writeOutline(dir, init.outline)
  } catch (error) {
    // The caller tries again with a new folder, so a full disk would collect empty ones. The first error is the one to tell.
    await rm(dir, { recursive: true }).catch(() => {})
    throw error
  }
  return new ResultsFolder(dir, init, { isNew: true })
}

/** Writes a result folder's outline.json. Throws ResultsError. */
export async function writeOutline(dir: string, outline: Outline): Promise<void> {
  await writeWhole(path.join(dir, 'outline.json'), `${JSON.stringify(outline)}\n`)
}

/** How a decision came about: whether this peer made it alone, and how long its barrier waited, ms. */
export type How = Parameters<PlanResults['recordDecision']>[1]

/**
 * How many of the last stages keep their details in memory. Reports of older stages are rare, so their results are read again if one comes.
 */
const STAGES_REMEMBERED = 2

/**
 * summary.json contains all stages, so a large one is written less often: this many bytes per ms since the last time.
 */
const SUMMARY_BYTES_PER_MS = 2000

interface FolderOptions {
  readonly isNew?: boolean
  /** The paths in the folder of the only tables and logs to write. End with `finishTables` then. */
  readonly only?: ReadonlySet<string>
}

/**
 * Writes the files of a result folder as the decisions of its plan come in: the reports and tables of each stage, the logs, and
 * summary.json.
 */
export class ResultsFolder implements OpenFolder {
  readonly dir: string
  /** See `FolderOptions`. */
  readonly #only: FolderOptions['only']
  /** The results so far, in memory. */
  readonly #record: ResultsSoFar
  readonly #logs: Readonly<Record<'perf' | 'perfOfAll' | 'latencyRows' | 'latencies', StageLog>> & {
    readonly observed: JsonLog<Observation>
    readonly decisions: JsonLog<DecisionLine>
  }
  /** Writes the states that were heard on the channel to failover.json. */
  readonly #heard: HeardLog
  /** The reports that no decision has contained, which wait for `finish`. */
  readonly #undelivered: StageReport[] = []
  /** Stages with results that aren't written yet. */
  readonly #unsaved = new Set<StageRecord>()
  /** The agents' files of samples. A new folder has none: they are only complete, or fetched, when the plan has ended. */
  #sampleFiles: Promise<ReadonlySet<string>> | undefined
  /** The agents' rows whose tables are written. */
  readonly #savedRows = new WeakSet<AgentStage>()
  /** The start of the names of the files that each report was written to. */
  readonly #savedAs = new WeakMap<AgentStage, string>()
  /** The earliest time at which summary.json is written again, by `performance.now()`. */
  #summaryDue = 0

  /** Writes nothing yet. Unless the folder `isNew`, its old logs stay until `finish` or `replaceLogs`. */
  constructor(dir: string, { runId, start, outline }: ResultsInit, { isNew = false, only }: FolderOptions = {}) {
    this.dir = dir
    this.#only = only
    this.#record = new ResultsSoFar(runId, start, outline)
    this.#logs = {
      perf: new StageLog(path.join(dir, 'perf_log.tsv'), isNew, PERF_LOG_HEAD),
      perfOfAll: new StageLog(path.join(dir, 'perf_log_all.tsv'), isNew, PERF_LOG_HEAD),
      latencyRows: new StageLog(path.join(dir, LATENCY_ROWS), isNew, LATENCY_ROWS_HEAD),
      latencies: new StageLog(path.join(dir, 'latency.hlog'), isNew, LATENCY_LOG_HEAD),
      observed: new JsonLog(path.join(dir, 'observed.jsonl'), isNew),
      decisions: new JsonLog(path.join(dir, 'decisions.jsonl'), isNew),
    }
    this.#heard = new HeardLog(dir)
    if (isNew) this.#sampleFiles = Promise.resolve(new Set())
  }

  /** Writes the results that a decision brings, then summary.json if it is due, and last the decision. Throws ResultsError. */
  async recordDecision(decision: Decision, { unilateral, waitedMs }: How): Promise<void> {
    this.#logs.decisions.waiting.push(decisionLine(this.#record.start, decision, unilateral))
    await this.add(decision, unilateral, waitedMs)
    await this.#logs.observed.flush(true)
    await this.#saveSummary({ status: 'running', ending: null, unilateral })
    // Decisions are written last, so that the results of each recorded decision are complete.
    await this.#logs.decisions.flush()
  }

  /**
   * Adds a decision to the results, and writes the files of its stages, but neither the summary nor decisions.jsonl. By itself, it is for a
   * decision that this file has already.
   */
  async add(decision: Decision, unilateral: boolean, waitedMs: number): Promise<void> {
    const reports = decision.kind === 'start' ? [] : decision.reports
    await this.#remember([...reports, decision])
    this.#changed(this.#record.add(decision, unilateral, waitedMs, await readAhead(reports, new Yielder())))
    await this.#saveStages()
  }

  /** Marks these stages to be written again. */
  #changed(sequences: readonly number[]): void {
    for (const stage of this.#record.stages) if (sequences.includes(stage.sequence)) this.#unsaved.add(stage)
  }

  /** Reads results and samples again that were dropped from memory, for the stages of these reports. */
  async #remember(reports: readonly Pick<StageReport, 'sequence'>[]): Promise<void> {
    for (const sequence of new Set(reports.map((report) => report.sequence))) {
      const stage = this.#record.stages.find((one) => one.sequence === sequence)
      if (stage === undefined) continue
      // If that fails, the late report is ignored: the results of the others matter more.
      const kept = stage.isForgotten ? await readReportsOf(this.dir, sequence).catch(() => []) : stage.reports
      this.#record.remember(stage, kept)
    }
  }

  observe(observation: Observation): void {
    if (this.#record.observe(observation)) this.#logs.observed.waiting.push(observation)
  }

  addUndelivered(report: StageReport): void {
    this.#undelivered.push(report)
  }

  addPost(post: Post): void {
    this.#heard.addPost(post)
  }

  migrateWith(stored: StoredBeside): void {
    this.#record.migrateWith(stored)
  }

  saveHeard(): Promise<void> {
    return this.#heard.save()
  }

  async logFile(agent: string, name: string): Promise<string> {
    const folder = path.join(this.dir, agentFolder(agent))
    await makeFolder(folder)
    return path.join(folder, name)
  }

  async keepOwn(
    agent: string,
    sequence: number,
    { payload, whole }: Pick<ToldReport, 'payload' | 'whole'>,
  ): Promise<void> {
    const name = this.#record.start.spec.stages[sequence - 1]?.name ?? ''
    const file = path.join(this.dir, agentFolder(agent), `${stagePrefix(sequence, name)}_whole.json`)
    if (whole !== null) await writeWhole(file, withoutPrinted(whole))
    await writePrinted(this.dir, { sequence, name }, agent, printedIn(whole ?? payload))
  }

  /**
   * Writes all that is left, including the undelivered reports, and returns the summary. If the plan has ended, it writes files.json last.
   * Throws ResultsError.
   */
  async finish(end: ResultsEnd): Promise<RunSummary> {
    await this.#saveLastStages()
    await this.#logs.observed.flush(true)
    this.#summaryDue = 0
    await this.#saveSummary(end)
    await this.#heard.save()
    await this.#logs.decisions.flush()
    await this.replaceLogs()
    const summary = this.summary(end)
    await writeWhole(path.join(this.dir, EVENT_ROWS), eventLines(eventsOfRun(summary), summary))
    const { run, status, reason, ending, unilateral } = summary
    if (status !== 'running')
      await writeFileList(this.dir, { run, status, reason, ending, unilateral }, await this.#sampleFiles)
    return summary
  }

  /**
   * Writes the tables and logs that are left, but no summary, and returns the agents' files of samples that the logs were made from. Throws
   * ResultsError.
   */
  async finishTables(): Promise<Iterable<string>> {
    await this.#saveLastStages()
    await this.replaceLogs()
    return (await this.#sampleFiles) ?? []
  }

  /** Adds the undelivered reports, and writes their stages again. */
  async #saveLastStages(): Promise<void> {
    const undelivered = this.#undelivered.splice(0)
    await this.#remember(undelivered)
    this.#changed(undelivered.filter((report) => this.#record.addUndelivered(report)).map(({ sequence }) => sequence))
    await this.#saveStages()
  }

  summary(end: ResultsEnd): RunSummary {
    return this.#record.summary(end)
  }

  /** Replaces old logs with their new versions. */
  async replaceLogs(): Promise<void> {
    for (const log of Object.values(this.#logs)) if (this.#isWanted(log)) await log.replace()
  }

  /** Removes new versions of logs that won't be finished. */
  async discardLogs(): Promise<void> {
    for (const log of Object.values(this.#logs)) await log.discard()
  }

  /**
   * Writes the stages that have changed, and drops the details of old ones from memory. It stops at the first stage that can't be written,
   * so that a full disk doesn't cost more time with each stage.
   */
  async #saveStages(): Promise<void> {
    for (const stage of this.#unsaved) {
      await this.#saveStage(stage)
      this.#unsaved.delete(stage)
    }
    const last = this.#record.stages.at(-1)?.sequence ?? 0
    for (const stage of this.#record.stages.slice(-2 * STAGES_REMEMBERED)) {
      const isOld = stage.sequence <= last - STAGES_REMEMBERED
      if (isOld && !stage.isForgotten && !this.#unsaved.has(stage)) this.#record.forget(stage)
    }
  }

  /** Writes the tables, the reports and the rows of a stage. */
  async #saveStage(stage: StageRecord): Promise<void> {
    const yielder = new Yielder()
    await mergeAhead(stage, yielder)
    // The summary is kept, and needs data that is dropped below.
    summaryOfStage(stage, this.#record)
    if (this.#only === undefined) for (const { result } of stage.reports) this.#heard.addResult(result)
    await writeAllWhole(
      this.#stageFiles(stage).filter((one) => this.#isWanted(one)),
      yielder,
    )
    if (this.#only === undefined) await this.#savePrinted(stage)
    for (const row of stage.agents) this.#savedRows.add(row)
    for (const [report, stem] of stemsOf(stage)) this.#savedAs.set(report, stem)

    await this.#logStage(stage, yielder)
    // Samples are the largest part of a result, and they are in the logs now.
    for (const agent of [...stage.agents, ...stage.reports]) agent.result = { ...agent.result, perf: [] }
  }

  /** Writes what the commands of a stage have printed, for each agent that has a new report. */
  async #savePrinted(stage: StageRecord): Promise<void> {
    for (const [agent, reports] of Map.groupBy(stage.reports, (report) => report.agent)) {
      if (reports.every((report) => this.#savedAs.has(report))) continue
      await writePrinted(
        this.dir,
        stage,
        agent,
        reports.flatMap(({ printed = [] }) => printed),
      )
    }
  }

  /**
   * Writes a stage's lines into the logs, in the place of those that it had before a late report. The rows of the total may not fit into
   * memory, so its two logs get them in one pass, which also finds the events.
   */
  async #logStage(stage: StageRecord, yielder: Yielder): Promise<void> {
    const { sequence } = stage
    const { perf, perfOfAll, latencyRows, latencies } = this.#logs
    this.#sampleFiles ??= keptSamplesIn(this.dir).then((files) => new Set(files))
    const sampleFiles = await this.#sampleFiles
    const samplesOf: SamplesOf = (agent) => finestSamples(this.dir, sampleFiles, sequence, agent)

    const total = findingEvents(stage, this.#record, totalOf(stage, samplesOf))
    await StageLog.write(sequence, [perf], perfLines(stage, samplesOf), [String], yielder)
    await StageLog.write(sequence, [perfOfAll, latencyRows], total, [perfLine, latencyRowLine], yielder)
    await StageLog.write(sequence, [latencies], latencyLines(stage), [String], yielder)
  }

  /** Yields the files that a stage needs written: its table, and the agents' tables and reports that are new. */
  *#stageFiles(stage: StageRecord): Generator<FileToWrite> {
    const { sequence } = stage
    const prefix = stagePrefix(sequence, stage.name)
    yield this.#file(`${prefix}_results.tsv`, () => resultsTsv(mergedStats(stage), stageSeconds(stage)))
    for (const row of stage.agents) {
      if (this.#savedRows.has(row)) continue
      const { stats, seconds } = row.result
      yield this.#file(`${agentFolder(row.agent)}/${prefix}_results.tsv`, () => resultsTsv(stats, seconds))
    }

    for (const [report, name] of stemsOf(stage)) {
      if (this.#savedAs.get(report) === name) continue
      const { agent, result, late, delivered, payload } = report
      const process = report.process === agent ? undefined : report.process
      yield this.#file(`${name}_report.json`, () =>
        agentReportText({ agent, process, sequence, late, undelivered: !delivered, payload }),
      )
      for (const { field, ending } of KIND_FILES) {
        if (result[field]) yield this.#file(`${name}_${ending}`, () => `${result[field]}\n`)
      }
    }
  }

  /** Writes summary.json, unless it isn't due yet. */
  async #saveSummary(end: ResultsEnd): Promise<void> {
    const now = performance.now()
    if (now < this.#summaryDue) return
    let bytes = 0
    const parts = function* (summary: RunSummary): Generator<string> {
      for (const part of summaryText(summary)) {
        bytes += part.length
        yield part
      }
    }
    await writeWhole(path.join(this.dir, 'summary.json'), parts(this.summary(end)))
    this.#summaryDue = now + bytes / SUMMARY_BYTES_PER_MS
  }

  #isWanted({ file }: { readonly file: string }): boolean {
    return this.#only?.has(path.relative(this.dir, file)) ?? true
  }

  #file(name: string, text: () => string): FileToWrite {
    return { file: path.join(this.dir, name), text }
  }
}

/**
 * Returns each report of a stage with the start of its files' paths. Reports that decisions contain get their names first, so that these
 * are the same in every folder.
 */
function stemsOf({ reports, sequence, name }: StageRecord): [AgentStage, string][] {
  const ordered = reports.toSorted((a, b) => Number(b.delivered) - Number(a.delivered))
  return [...Map.groupBy(ordered, ({ agent }) => agent)].flatMap(([agent, own]) =>
    own.map((report, index): [AgentStage, string] => [report, reportStem(agent, sequence, name, index)]),
  )
}
