/** Types for writing the results of a run. */

import type { Decision, Ending, PlanStatus, StageReport, StartDecision } from '../../barrier/mod.ts'
import type { Outline, RunSummary } from '../../criteria/mod.ts'
import type { Post } from '../../work/channel/topic.ts'
import type { ToldReport } from '../reports/stage-report.ts'
import type { Observation } from './observed.ts'

export interface ResultsInit {
  /** The parent of the result folder. */
  readonly out: string
  readonly runId: string
  readonly start: StartDecision
  readonly outline: Outline
}

/** `running`: the end is unknown, for example because this peer was killed. */
export interface ResultsEnd {
  readonly status: PlanStatus | 'running'
  /** Null if the plan has completed, or is running. */
  readonly ending: Ending | null
  readonly unilateral: boolean
  /** After an abort: the agents that the writer knows to have stopped, although no decision or report may say so. */
  readonly stopped?: readonly string[] | undefined
}

export type PlanEnd = ResultsEnd

/**
 * The result folder of one plan. After each call, every file is either the old or the new version, even after a crash.
 */
export interface PlanResults {
  readonly dir: string
  /** Call it in order of sequences. Throws ResultsError if the folder can't be written. */
  recordDecision(decision: Decision, how: { readonly unilateral: boolean; readonly waitedMs: number }): Promise<void>
  /**
   * Adds a report that no decision has contained so far. It is written at the end, unless a later decision contains it.
   * Reports of non-members are ignored.
   */
  addUndelivered(report: StageReport): void
  /** The path for a log of an agent. The folder exists, the file doesn't. */
  logFile(agent: string, name: string): Promise<string>
  /** Keeps what the journal lacks of an agent's own report: what its commands have printed, and all of it if it was too large to send. */
  keepOwn(agent: string, sequence: number, report: Pick<ToldReport, 'payload' | 'whole'>): Promise<void>
  /** Adds an observation, which is written with the next decision or at the end. */
  observe(observation: Observation): void
  /** Throws ResultsError if the folder can't be written; `summary` still returns the results. */
  finish(end: ResultsEnd): Promise<RunSummary>
  summary(end: ResultsEnd): RunSummary
}

/** A result folder that also keeps what no decision contains. It writes that within a second. */
export interface OpenFolder extends PlanResults {
  /** A message on the channel. Its topic says whether it is kept. */
  addPost(post: Post): void
  /** Writes these now. Throws ResultsError. */
  saveHeard(): Promise<void>
}
