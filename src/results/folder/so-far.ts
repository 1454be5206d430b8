/** The results of a running plan in memory, with the same content as its result folder. */

import type { StartDecision } from '../../barrier/mod.ts'
import { FORMAT, type Outline, type RunSummary } from '../../criteria/mod.ts'
import { PlanRecord, type ReadReport, type SentReport, type StageRecord } from '../reports/plan-record.ts'
import type { ReportContent } from '../reports/stage-report.ts'
import { latenciesOf } from '../tables/latency-log.ts'
import { perfRowsOf, totalOf } from '../tables/perf-log.ts'
import { stageTotalOf } from '../tables/total-log.ts'
import { summaryOf } from '../verdict/run-summary.ts'
import { migrateReport, reportFormatOf, type StoredBeside } from './migrations/reports.ts'
import { markFormat } from './migrations/summary.ts'
import { OBSERVATIONS_MAX, type Observation } from './observed.ts'
import type { ResultFolder } from './reader.ts'
import type { ResultsEnd } from './types.ts'

/** Keeps the results of a running plan in memory, and makes from them the same content as its result folder has. */
export class ResultsSoFar extends PlanRecord {
  readonly observed: Observation[] = []
  readonly #runId: string
  /** That of the reports so far. */
  #format: RunSummary['format'] = FORMAT
  #stored: StoredBeside = {}

  constructor(runId: string, start: StartDecision, outline: Outline) {
    super(start, outline)
    this.#runId = runId
  }

  protected override decode(sent: SentReport, stage: StageRecord, read: ReadReport): ReportContent {
    const report = read(sent.payload)
    this.#format = reportFormatOf(report, sent.payload)
    return migrateReport(report, sent, stage, this, this.#stored)
  }

  /** Call this before a folder's reports are added. Their migration may need what the folder has stored beside them. */
  migrateWith(stored: StoredBeside): void {
    this.#stored = stored
  }

  /** Keeps an observation. Returns false, and drops it, if there are too many already. */
  observe(observation: Observation): boolean {
    if (this.observed.length >= OBSERVATIONS_MAX) return false
    this.observed.push(observation)
    return true
  }

  /** Removes the iterations whose files are lost, as `isLost` says. */
  leaveOut(isLost: (stage: StageRecord) => boolean): void {
    const kept = this.stages.filter((stage) => !isLost(stage))
    this.stages.splice(0, this.stages.length, ...kept)
  }

  summary(end: ResultsEnd): RunSummary {
    return markFormat(summaryOf(this, this.#runId, end), this.#format)
  }

  /** Returns the results in the form in which `readResults` reads a result folder. `plan` is empty, because the start's has private texts. */
  folder(end: ResultsEnd, observed: readonly Observation[] = this.observed): ResultFolder {
    const totals = this.stages.map((stage) => stageTotalOf(stage.sequence, totalOf(stage)))
    const logs = { perf: perfRowsOf(this.stages), totals, latencies: latenciesOf(this.stages) }
    return { summary: this.summary(end), decisions: this.lines, observed, ...logs, plan: '' }
  }
}
