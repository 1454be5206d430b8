/** The results of a running plan in memory, with the same content as its result folder. */

import type { Decision, StageReport, StartDecision } from '../../barrier/mod.ts'
import type { Action } from '../../io/mod.ts'
import type { Outline, RunSummary } from '../model/mod.ts'
import { latenciesOf } from './latency-log.ts'
import type { Observation } from './observed.ts'
import { perfRowsOf } from './perf-log.ts'
import type { ResultFolder } from './read.ts'
import { PlanRecord, type StageRecord } from './record.ts'
import { summaryOf } from './summary.ts'
import type { ResultsEnd } from './types.ts'

export class ResultsSoFar {
  readonly #runId: string
  readonly #record: PlanRecord

  constructor(runId: string, start: StartDecision, outline?: Outline) {
    this.#runId = runId
    this.#record = new PlanRecord(start, outline)
  }

  /**
   * Call it in order of sequences. It reads the reports of all members, which takes time, so don't call it while others
   * are waiting.
   */
  add(decision: Decision, unilateral: boolean, waitedMs: number): void {
    this.#record.add(decision, unilateral, waitedMs)
  }

  /** Adds a report that no decision contained. */
  addUndelivered(report: StageReport): void {
    this.#record.addUndelivered(report)
  }

  get outline(): Outline {
    return this.#record.outline
  }

  addAction(sequence: number, action: Action): void {
    this.#record.addAction(sequence, action)
  }

  get stages(): readonly StageRecord[] {
    return this.#record.stages
  }

  summary(end: ResultsEnd): RunSummary {
    return summaryOf(this.#record, this.#runId, end)
  }

  folder(end: ResultsEnd, observed: readonly Observation[]): ResultFolder {
    const { lines, stages, start } = this.#record
    return {
      summary: this.summary(end),
      decisions: lines,
      observed,
      perf: perfRowsOf(stages),
      latencies: latenciesOf(stages),
      plan: start.spec.yaml,
    }
  }
}
