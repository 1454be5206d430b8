/**
 * Writes the result folder of one plan while it runs. The work for each decision depends on its own stage only, not on the stages
 * before it, and is done in short turns. What couldn't be written, because a disk was full, is written with the next decision.
 */

import path from 'node:path'
import type { Decision, StageReport } from '../../barrier/mod.ts'
import type { Action, Ledger } from '../../io/mod.ts'
import type { Outline, RunSummary } from '../model/mod.ts'
import { agentReportText } from './agent-report.ts'
import { FailoverLog } from './failover-log.ts'
import {
  agentFolder,
  type FileToWrite,
  makeFolder,
  newFolder,
  safeName,
  stagePrefix,
  writeAllWhole,
  writeWhole,
} from './files.ts'
import { GrowingFile } from './growing-file.ts'
import { LATENCY_LOG_HEAD, latencyLines } from './latency-log.ts'
import { mergeAhead, mergedStats } from './merged.ts'
import { OBSERVATIONS_MAX, type Observation } from './observed.ts'
import { Pauses } from './pauses.ts'
import { PERF_LOG_HEAD, perfLines } from './perf-log.ts'
import { totalLines } from './perf-total.ts'
import { readReportsOf } from './read-reports.ts'
import { type AgentStage, type DecisionLine, figuredAgents, PlanRecord, type StageRecord } from './record.ts'
import { readAhead } from './stage-report.ts'
import { secondsOf, summaryOf, summaryOfStage } from './summary.ts'
import { summaryText } from './summary-text.ts'
import { resultsTsv } from './tsv.ts'
import type { FailoverFolder, PlanResults, ResultsEnd, ResultsInit } from './types.ts'

/** Creates `<out>/<run-id>-<plan>-<UTC time>/` with the plan in it. Throws ResultsError. */
export async function openResults(init: ResultsInit): Promise<FailoverFolder> {
  const time = new Date().toISOString().replace(/[-:]|\.\d+/g, '')
  const name = `${safeName(init.runId)}-${init.start.plan.number}-${time}`
  const dir = await newFolder(path.resolve(init.out, name))
  await writeWhole(path.join(dir, 'plan.yaml'), init.start.spec.yaml)
  await writeOutline(dir, init.outline)
  return new ResultsFolder(dir, init, true)
}

export async function writeOutline(dir: string, outline: Outline): Promise<void> {
  await writeWhole(path.join(dir, 'outline.json'), `${JSON.stringify(outline)}\n`)
}

/** Opens an existing folder. Its old logs stay until `finish` or `replaceLogs`. */
export function resumeResults(dir: string, init: ResultsInit): ResultsFolder {
  return new ResultsFolder(dir, init, false)
}

type How = Parameters<PlanResults['recordDecision']>[1]

/** Reports of older stages are rare, so their results are read again if one comes. */
const STAGES_REMEMBERED = 2

/**
 * summary.json contains all stages, so a large one is written less often: this many bytes per ms since the last time.
 */
const SUMMARY_BYTES_PER_MS = 2000

export class ResultsFolder implements FailoverFolder {
  readonly dir: string
  readonly #init: ResultsInit
  readonly #record: PlanRecord
  readonly #perf: GrowingFile
  readonly #perfOfAll: GrowingFile
  readonly #latencies: GrowingFile
  readonly #observedLog: GrowingFile
  readonly #decisionLog: GrowingFile
  readonly #failover: FailoverLog
  /** Observations that aren't written yet. */
  #observed: Observation[] = []
  #observations = 0
  #hasObservedLog = false
  #lines: DecisionLine[] = []
  readonly #undelivered: StageReport[] = []
  /** Stages with results that aren't written yet. */
  readonly #unsaved = new Set<StageRecord>()
  /** Agents whose results are already in each log. */
  readonly #logged = { perf: new WeakSet<AgentStage>(), latencies: new WeakSet<AgentStage>() }
  /** Stages that are already in the log of all agents together. */
  readonly #totalled = new WeakSet<StageRecord>()
  readonly #saved = new WeakSet<AgentStage>()
  #summaryDue = 0

  constructor(dir: string, init: ResultsInit, isNew: boolean) {
    this.dir = dir
    this.#init = init
    this.#record = new PlanRecord(init.start, init.outline)
    const log = (name: string, head: string) => new GrowingFile(path.join(dir, name), head, isNew)
    this.#perf = log('perf_log.tsv', PERF_LOG_HEAD)
    this.#perfOfAll = log('perf_log_all.tsv', PERF_LOG_HEAD)
    this.#latencies = log('latency.hlog', LATENCY_LOG_HEAD)
    this.#observedLog = log('observed.jsonl', '')
    this.#decisionLog = log('decisions.jsonl', '')
    this.#failover = new FailoverLog(dir)
  }

  async recordDecision(decision: Decision, how: How): Promise<void> {
    await this.#add(decision, how)
    const line = this.#record.lines.at(-1)
    if (line !== undefined) this.#lines.push(line)
    await this.#save()
    await this.#saveSummary({ status: 'running', reason: '', unilateral: how.unilateral })
    await this.#saveDecisions()
  }

  /** For a decision that is in decisions.jsonl already. */
  async restoreDecision(decision: Decision, how: How): Promise<void> {
    await this.#add(decision, how)
    await this.#saveStages()
  }

  async #add(decision: Decision, { unilateral, waitedMs }: How): Promise<void> {
    const reports = decision.kind === 'start' ? [] : decision.reports
    await this.#remember(reports)
    const read = await readAhead(
      reports.map(({ payload }) => payload),
      new Pauses(),
    )
    this.#changed(this.#record.add(decision, unilateral, waitedMs, read))
  }

  #changed(sequences: readonly number[]): void {
    for (const stage of this.#record.stages) if (sequences.includes(stage.sequence)) this.#unsaved.add(stage)
  }

  /** Reads results again that were dropped from memory, for the stages of these reports. */
  async #remember(reports: readonly StageReport[]): Promise<void> {
    for (const sequence of new Set(reports.map((report) => report.sequence))) {
      const stage = this.#record.stages.find((one) => one.sequence === sequence)
      if (stage?.isForgotten !== true) continue
      // If that fails, the late report is ignored: the results of the others matter more.
      const kept = await readReportsOf(this.dir, sequence).catch(() => [])
      this.#record.remember(stage, new Map(kept.map(({ agent, payload }) => [agent, payload])))
    }
  }

  observe(observation: Observation): void {
    this.#observations += 1
    if (this.#observations <= OBSERVATIONS_MAX) this.#observed.push(observation)
  }

  addUndelivered(report: StageReport): void {
    this.#undelivered.push(report)
  }

  addLedger(ledger: Ledger): void {
    this.#failover.addLedger(ledger)
  }

  addAction(sequence: number, action: Action): void {
    this.#record.addAction(sequence, action)
    this.#failover.addAction(sequence, action)
  }

  saveFailover(): Promise<void> {
    return this.#failover.save()
  }

  async opLogFile(agent: string, name: string): Promise<string> {
    const folder = path.join(this.dir, agentFolder(agent))
    await makeFolder(folder)
    return path.join(folder, name)
  }

  async keepWhole(agent: string, sequence: number, report: string): Promise<void> {
    const name = `${stagePrefix(sequence, this.#init.start.spec.stages[sequence - 1]?.name ?? '')}_whole.json`
    await writeWhole(path.join(this.dir, agentFolder(agent), name), report)
  }

  async finish(end: ResultsEnd): Promise<RunSummary> {
    const undelivered = this.#undelivered.splice(0)
    await this.#remember(undelivered)
    this.#changed(undelivered.filter((report) => this.#record.addUndelivered(report)).map(({ sequence }) => sequence))
    await this.#save()
    this.#summaryDue = 0
    await this.#saveSummary(end)
    await this.#failover.save()
    await this.#saveDecisions()
    await this.replaceLogs()
    return this.summary(end)
  }

  summary(end: ResultsEnd): RunSummary {
    return summaryOf(this.#record, this.#init.runId, end)
  }

  /** Replaces old logs with their new versions. */
  async replaceLogs(): Promise<void> {
    for (const log of this.#logs()) await log.replace()
  }

  /** Removes new versions of logs that won't be finished. */
  async discardLogs(): Promise<void> {
    for (const log of this.#logs()) await log.discard()
  }

  #logs(): GrowingFile[] {
    return [this.#perf, this.#perfOfAll, this.#latencies, this.#observedLog, this.#decisionLog]
  }

  async #save(): Promise<void> {
    await this.#saveStages()
    if (this.#hasObservedLog && this.#observed.length === 0) return
    const observed = this.#observed
    await this.#observedLog.append(jsonLines(observed))
    this.#observed = this.#observed.slice(observed.length)
    this.#hasObservedLog = true
  }

  /** Stops at the first stage that can't be written, so that a full disk doesn't cost more time with each stage. */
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

  async #saveStage(stage: StageRecord): Promise<void> {
    const pauses = new Pauses()
    await mergeAhead(stage, pauses)
    // The summary is kept, and needs data that is dropped below.
    summaryOfStage(this.#record, stage)
    for (const ledger of stage.agents.flatMap(({ result }) => result.ledgers ?? [])) this.addLedger(ledger)
    await writeAllWhole(this.#stageFiles(stage), pauses)
    for (const agent of stage.agents) this.#saved.add(agent)
    const { perf, latencies } = this.#logged
    const unlogged = (log: WeakSet<AgentStage>) => stage.agents.filter((agent) => !log.has(agent))
    const [forPerf, forLatencies] = [unlogged(perf), unlogged(latencies)]
    await this.#perf.append(perfLines(stage.name, forPerf), pauses)
    for (const agent of forPerf) perf.add(agent)
    // Written only once, so an agent that reports later isn't included.
    if (!this.#totalled.has(stage)) {
      await this.#perfOfAll.append(await totalLines(stage.name, figuredAgents(stage), pauses), pauses)
    }
    this.#totalled.add(stage)
    await this.#latencies.append(latencyLines(stage, forLatencies), pauses)
    for (const agent of forLatencies) latencies.add(agent)
    // Samples are the largest part of a result, and they are in the logs now.
    for (const agent of stage.agents) agent.result = { ...agent.result, perf: [] }
  }

  *#stageFiles(stage: StageRecord): Generator<FileToWrite> {
    const { sequence } = stage
    const prefix = stagePrefix(sequence, stage.name)
    yield this.#file(`${prefix}_results.tsv`, () => resultsTsv(mergedStats(stage), secondsOf(figuredAgents(stage))))
    for (const one of stage.agents) {
      if (this.#saved.has(one)) continue
      const { agent, result, late, delivered, payload } = one
      const name = `${agentFolder(agent)}/${prefix}`
      yield this.#file(`${name}_report.json`, () =>
        agentReportText({ agent, sequence, late, undelivered: !delivered, payload }),
      )
      yield this.#file(`${name}_results.tsv`, () => resultsTsv(result.stats, result.seconds))
      if (result.fioJson) yield this.#file(`${name}_fio.json`, () => `${result.fioJson}\n`)
      if (result.output !== '') yield this.#file(`${name}_output.txt`, () => result.output)
    }
  }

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

  /** Decisions are written last, so that the results of each recorded decision are complete. */
  async #saveDecisions(): Promise<void> {
    const lines = this.#lines
    if (lines.length === 0) return
    await this.#decisionLog.append(jsonLines(lines))
    this.#lines = this.#lines.slice(lines.length)
  }

  #file(name: string, text: () => string): FileToWrite {
    return { file: path.join(this.dir, name), text }
  }
}

function* jsonLines(documents: readonly unknown[]): Generator<string> {
  for (const document of documents) yield `${JSON.stringify(document)}\n`
}
