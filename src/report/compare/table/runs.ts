/** One run in the table of measurements. It has no results of single agents, so thousands of runs fit into memory. Pure. */

import { describeDamage, type RunSummary, type StageSummary } from '../../../criteria/mod.ts'
import { warningTopics } from '../../warnings.ts'
import { withKnownClocks } from '../../window/run-times.ts'
import type { ComparedRun } from '../types.ts'
import { type Settings, settingsOf } from './settings.ts'
import { type Logs, type MeasuredStep, measuredSteps } from './steps.ts'

export interface MeasuredRun extends Pick<RunSummary, 'hash' | 'agents' | 'damaged'> {
  readonly about: ComparedRun
  readonly version: string
  readonly madeBy: RunSummary['outline']['madeBy']
  readonly settings: Settings
  readonly steps: readonly MeasuredStep[]
  /** Iterations that weren't a plain success, except for steps that broke the limit of their curve. */
  readonly troubled: readonly Pick<StageSummary, 'name' | 'outcome'>[]
  readonly causes: ReturnType<typeof warningTopics>
}

/** What a result folder has beside its summary. */
export interface BesideSummary extends Logs {
  readonly folder?: string
  readonly plan?: Settings['plan'] | undefined
}

/**
 * Reduces a run's summary, and its rows over time and plan if given, to what comparisons need: its settings, measurements and troubles.
 */
export function measuredRun(summary: RunSummary, beside: BesideSummary = {}): MeasuredRun {
  const { folder, plan = null } = beside
  const { label, line, hash, status, verdict, damaged, agents, machines, answers, stages } = summary
  const overloaded = answers.flatMap(({ points }) =>
    points.flatMap((one) => (one.outside || one.wasBusy ? one.sequences : [])),
  )

  return {
    about: {
      name: `${summary.run} plan ${summary.plan}`,
      ...(folder !== undefined && { folder }),
      ...(label !== undefined && { label }),
      ...(line !== undefined && { line }),
      status,
      verdict,
      agents: agents.length,
      startedAt: periodOf(summary)?.from ?? null,
    },
    hash,
    agents,
    damaged,
    version: machines[0]?.version ?? '',
    madeBy: summary.outline.madeBy,
    settings: settingsOf(summary, plan),
    steps: measuredSteps(summary, beside),
    troubled: stages.flatMap(({ name, sequence, outcome }) =>
      outcome === 'complete' || overloaded.includes(sequence) ? [] : { name, outcome },
    ),
    causes: warningTopics(summary),
  }
}

/** When a run began and ended, on the plan's clock: UTC, ms. Null if no agent has reported. */
export function periodOf({ stages }: RunSummary): { readonly from: number; readonly until: number } | null {
  const agents = withKnownClocks(stages.flatMap((stage) => stage.agents))
  if (agents.length === 0) return null

  return {
    from: agents.reduce((first, one) => Math.min(first, one.startedAt + one.offsetMs), Number.POSITIVE_INFINITY),
    until: agents.reduce((last, one) => Math.max(last, one.endedAt + one.offsetMs), 0),
  }
}

/**
 * Returns a sentence that says how the run failed or why it is incomplete, or null if neither is so. `called`: the run's name in that
 * sentence.
 */
export function failureOf({ about: { status, verdict }, damaged }: MeasuredRun, called: string): string | null {
  if (damaged !== undefined) return `the result folder of ${called} is incomplete: ${describeDamage(damaged)}`
  if (verdict === 'data_lost') return `${called} lost data`
  if (status === 'running') return `${called} didn't complete: unfinished`
  if (status !== 'completed') return `${called} didn't complete: ${status.replace('_', ' ')}`
  if (verdict === 'unfinished') return `the results of ${called} are incomplete`
  return verdict === 'failed' ? `a stage of ${called} failed` : null
}

/** Tells whether the run came to its end with complete results, and didn't fail. */
export function isSound(run: MeasuredRun): boolean {
  return failureOf(run, '') === null
}
