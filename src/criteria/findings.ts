/**
 * What a kind of stage provides for its results: its findings. They are in src/criteria/kinds/KIND/findings.ts, and their table is
 * src/criteria/kinds/table.ts. Findings are pure, and of src/criteria they import only this file.
 */

import type { z } from 'zod'
import type { CauseRows, Input } from '../work/results/cause-row.ts'
import type { StageResult } from '../work/types.ts'
import type { Unit } from './answer-schema.ts'
import type { Bounds } from './bounds.ts'
import type { Cause } from './causes/cause.ts'
import type { CheckRule } from './check-schema.ts'
import type { Load } from './load.ts'
import type { CommonStage, Figures } from './stage-schema.ts'
import type { Table } from './table.ts'

export { atLeast, type Bounds, describeBounds, exactly } from './bounds.ts'
export { type Cause, causeMakerOf, failure, rowsAbout, sentenceFrom } from './causes/cause.ts'
export type { Check } from './check-schema.ts'
export { describePauses, pauseBounds } from './pause-bounds.ts'
export type { Column, Row, Table } from './table.ts'

/** The values of a kind's `fields`. */
export type ValuesIn<Fields extends z.ZodRawShape> = z.infer<z.ZodObject<Fields>>

/** An entry of `stages` in summary.json, with the fields of one kind. */
export type StageWith<Own> = CommonStage & Own

/** An iteration before its metrics are read. */
export type Measured<Stage> = Omit<Stage, 'metrics'>

/** An iteration before anything is concluded from it. */
export type Facts<Stage> = Omit<Stage, 'outcome' | 'metrics' | 'causes' | 'diagnostics' | 'notes'>

export interface AgentResult {
  readonly agent: string
  readonly result: StageResult
}

/** What the agents reported about one iteration. */
export interface Reports {
  /** The processes whose work is in the figures. */
  readonly figured: readonly AgentResult[]
  /** Also those that were too late, or whose work is listed separately. */
  readonly all: readonly AgentResult[]
  /** False if the run ended before its barrier was released. */
  readonly isReleased: boolean
}

export interface StageFacts {
  /** The kind of the stage; empty if the plan is unknown. */
  readonly type: string
  /** The plan has iterations of it that have no results. */
  readonly isCutShort: boolean
}

/**
 * `Own`: the values of its `fields`. Old result folders don't know the kind of an iteration, so every function is called for
 * iterations of all kinds. It returns nothing unless it finds its own fields.
 */
export interface Findings<Own = object> {
  /** Its fields in an entry of `stages` in summary.json. All are optional, and have a description for the manual. */
  readonly fields?: z.ZodRawShape
  /**
   * Joins the results of the processes whose work is in the figures: several for an agent that was restarted, and an edition for one
   * that was lost. The schema of their fields is in src/work/kinds/KIND/data.ts.
   */
  join?(agents: readonly AgentResult[]): Own
  /** Its rows in the table of metrics. Each row says how iterations are joined. */
  readonly metrics?: Readonly<Record<string, MetricOf<StageWith<Own>>>>
  /** Its rows in the table of checks. */
  readonly checks?: Readonly<Record<string, CheckRule>>
  /** Its rows in the table of causes. */
  readonly causes?: CauseRows
  /** The causes that one iteration shows. */
  causesOfIteration?(stage: Facts<StageWith<Own>>, reports: Reports): Cause[]
  /** More causes for the iterations that the answer is made from, and not for the other steps of a curve. */
  causesOfChosen?(stage: StageWith<Own>): Cause[]
  /** What the iterations of one stage together say about checks. `iterations`: those that ran. */
  causesOfStage?(iterations: readonly StageWith<Own>[], stage: StageFacts): Cause[]
  /** `text` of the stage's answer, from all its iterations that ran: for an answer that is a sentence and not a number. */
  answer?(iterations: readonly StageWith<Own>[]): string
  /** Whether that sentence has the value of this metric, so that the line above it can show another figure. */
  states?(metric: string, iterations: readonly StageWith<Own>[]): boolean
  /** The parts of a load that another program spells in its own way, in the spelling of plans. `type`: that of the stage. */
  respelled?(type: string, load: Load): Load
  /** Long texts in an agent's result. Each is saved in the agent's folder as `STAGE_<ending>`, and then dropped from memory. */
  readonly files?: readonly { readonly field: keyof StageResult; readonly ending: string }[]
  /** A table that reports show before the general ones, from all iterations of the run. Without rows it is left out. */
  table?(iterations: readonly StageWith<Own>[]): Table
  /** Results list its metrics after those about pauses. Default: before them. */
  readonly isAfterPauses?: true
  /**
   * Its operations only look for faults, so their speed isn't judged. If the stage has `during`, its errors and pauses are results,
   * even without a limit for them.
   */
  isNoMeasurement?(stage: Own): boolean
  /** It stops waiting for a call to a file system at `op_timeout`, so such a hang may have been longer than measured. */
  givesUpOnFiles?(stage: Own): boolean
  /** A stage of this type runs a file with settings of its own, so advice names those. */
  inputOf?(type: string): Input | undefined
  /** An iteration of this type and load may end without an operation. Other measured ones then fail. */
  mayBeEmpty?(type: string, load: Load): boolean
  /** Some agents got more work than others, so a lower rate doesn't mean a slow agent. */
  isUneven?(stage: Own): boolean
  /** For a kind whose reads feed consumers. A load curve can end when they wait too much. Shares are 0..1 of the time. */
  readonly consumers?: {
    busyIn(result: StageResult): number | null | undefined
    /** How many consumers that share is about. */
    countIn(result: StageResult): number | undefined
    /** Why the curve ends; null if it goes on. */
    tooIdle(busy: number | undefined, needed: number): string | null
  }
  /** Its operations all end at about the same moment, so its samples don't show how much its rate varies. */
  endsAtOnce?(stage: Own): boolean
  /** It had a schedule, and took clearly longer than that. */
  fellBehind?(stage: Own): boolean
  /** Its rate follows a log or its consumers, so a change of the rate says nothing about the storage. */
  setsOwnPace?(stage: Own, type: string): boolean
}

/** A row of the table of metrics. It reaches the terminal, the page, summary.json, `expect`, comparisons and /metrics. */
export interface MetricOf<Stage> {
  /** As in "p99 below 10 ms". */
  readonly title: string
  readonly description: string
  readonly unit: Unit
  readonly better: 'higher' | 'lower'
  /** Its value for one operation or for all together. Every stage with operations has these; its kind says which count. */
  ofOp?(figures: Figures): number | null
  /** Its value for one operation or, with null, for the stage. Every stage that has a value is judged by it. */
  ofStage?(stage: Measured<Stage>, op: string | null): number | null | undefined
  /** Instead of these: agents report it in `StageResult.metrics`, and this says how their values add up. */
  readonly agents?: 'sum' | 'mean' | 'max'
  /** It is a rate, or follows from one, such as the time for a fixed amount of work. A busy client can only make it worse. */
  readonly isRate?: true
  /** Of several iterations, the worst one counts instead of the median. */
  readonly takesWorst?: true
  /** Of a latency: if more than this share (0..1) of the operations had no answer, the true value may be any higher one. */
  readonly tail?: number
  /** The percentile that it is, if its name doesn't say that. Views for people leave it out if it has too few times. */
  readonly percentile?: 'p50' | 'p99'
  /** How many times an iteration has for that percentile. Default: one for each operation. */
  countIn?(stage: Stage): number
  /**
   * In place of `ofStage`, for a metric that counts faults. Null if the iteration doesn't look for this fault. The metric's value is the
   * upper bound, and it has none if that is open. A limit for such a metric applies to every run and round.
   */
  bounds?(stage: Measured<Stage>, op: string | null): Bounds | null
  /** Values up to this one aren't noticed, so they show as 0 and a lower limit can't be checked. */
  readonly resolution?: number
  /** The highest value that this iteration may have missed, if that can be more than `resolution`. */
  unnoticed?(stage: Stage, op: string | null): number
  /** Although a stage has a value, it is only judged by it if its kind says so. */
  readonly isSecondary?: true
  /**
   * What reports add to an answer that has this metric. `counted`: the iterations that the answer is made from. `all`: every
   * iteration of that part of the stage.
   */
  sentences?(counted: readonly Stage[], all: readonly Stage[]): string[]
  /** More cells for an iteration's row in tables, by the title of their column. */
  cells?(stage: Stage): Record<string, string>
}

/**
 * Turns `read` into a metric's `ofStage` function, for a value that a stage has only as a whole. That function returns null for a single
 * operation.
 */
export function ofWholeStage<Stage>(
  read: (stage: Stage) => number | null | undefined,
): (stage: Stage, op: string | null) => number | null | undefined {
  return (stage, op) => (op === null ? read(stage) : null)
}
