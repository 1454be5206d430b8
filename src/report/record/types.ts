/** What an acceptance record is made from, and the fields of record.json. */

import type { Check, Outline, RunSummary, Verdict } from '../../criteria/mod.ts'
import type { Tested } from '../shown.ts'

/** A plan with its results, or with the reason why there are none. */
export interface RecordedRun {
  /** Stands in if the plan has no name. */
  readonly name: string
  readonly outline: Outline
  readonly summary: RunSummary | null
  readonly folder: string | null
  /** The storage under test, if the outline doesn't name it. */
  readonly target?: string | undefined
  /** Why there is no summary. */
  readonly reason: string
  /** Of the command that ran it, which knows about Ctrl-C. Default: what the summary says. */
  readonly exit?: number
  /** The rows of a plan that never started, if only an earlier record knows them. */
  readonly notRun?: readonly Pick<RecordRow, 'requirement' | 'stage' | 'check' | 'limit'>[]
}

export interface RecordRow {
  /** Index in `runs`. */
  readonly run: number
  /** That of its run. */
  readonly target: string
  readonly requirement: string
  /** With `check`, it finds the check in the run's summary.json. Both are null in a row that stands for a whole run. */
  readonly stage: string | null
  readonly check: string | null
  readonly limit: string
  /** Empty if nothing was measured. */
  readonly measured: string
  readonly result: Check['result'] | 'not_run'
  /** Why it is unchecked or didn't run, why its value is doubtful, or more about a broken promise. */
  readonly why: string
  /** The limit and the value as numbers. */
  readonly figures: Pick<Check, 'limit' | 'value' | 'unit' | 'isLowerBound'>
}

/** A step of a load curve. */
export interface RecordStep {
  readonly stage: string
  /** "concurrency 64". */
  readonly step: string
  /** The answer of the stage, and so each limit on a rate, is about this step. */
  readonly isChosen: boolean
  /** By the name of the metric, in its unit. */
  readonly figures: Readonly<Record<string, number>>
  /** The step has too few operations for a p99, and no limit has judged that. Views for people leave it out. */
  readonly hasFewOps: boolean
  /** The limits that each step must meet. */
  readonly limits: readonly Pick<RecordRow, 'check' | 'limit' | 'measured' | 'result'>[]
}

export interface RunInRecord {
  readonly name: string
  /** The folders or buckets under test. Empty if they aren't recorded. */
  readonly target: string
  /** The same with their devices and file systems. */
  readonly storage: readonly string[]
  readonly hosts: readonly string[]
  /** Unix time in ms; null if no stage began. */
  readonly startedAt: number | null
  readonly source: string
  readonly folder: string | null
  /** Null without results. */
  readonly verdict: Verdict | null
  /** Why it didn't pass, and what it couldn't check. */
  readonly notes: readonly string[]
  readonly steps: readonly RecordStep[]
  readonly tested: readonly Tested[]
}

/** The content of record.json. */
export interface AcceptanceRecord {
  readonly isAccepted: boolean
  readonly exit: number
  readonly rows: readonly RecordRow[]
  readonly runs: readonly RunInRecord[]
}
