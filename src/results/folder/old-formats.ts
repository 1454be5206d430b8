/**
 * Reads summaries of older formats into today's model. A field that they lack is derived from those that they have, because its default
 * would be taken for a result. Formats 1 and 2 have no outline, and formats up to 8 no loads, so this is the one place that
 * parses their plan.
 */

import { z } from 'zod'
import {
  causeOf,
  type Figures,
  NO_OUTLINE,
  type Outline,
  type RunSummary,
  readingsOf,
  type StageSummary,
} from '../../criteria/mod.ts'
import { countsInTotals } from '../../io/mod.ts'
import { describedOutline, readablePlan } from '../../plan/mod.ts'
import { wasReplacedAtBarrier } from '../figures/absences.ts'
import { failureCause, failuresOf } from '../figures/failures.ts'
import { diagnosticOf } from '../verdict/views.ts'
import { concludedAgain } from './old-causes.ts'

export function outlineIn(yaml: string, members: readonly { readonly name: string }[] = []): Outline {
  const plan = readablePlan(yaml)
  return plan === null ? NO_OUTLINE : describedOutline(plan, members)
}

/** For comparisons and charts: gives the outline of an older format its loads and sweeps. They stay unknown if its plan can't be read. */
export function withLoads(summary: RunSummary, yaml: string): RunSummary {
  const { format, outline, agents } = summary
  if (format >= 9) return summary

  const isOfLine = yaml.startsWith('# Made by "paceline load"')
  const members = agents.map((name) => ({ name }))
  const today = outlineIn(yaml, members).stages.flatMap(({ iterations }) => iterations)
  const stages = outline.stages.map((stage) => ({
    ...stage,
    // `paceline load` called the stages of a sweep "put-4KiB-x8-run2", and no others had a dash.
    ...(isOfLine && stage.name.includes('-') && { sweep: stage.name.replace(/-.*/, '') }),
    iterations: stage.iterations.map((one) => {
      const { name, load } = today[one.sequence - 1] ?? {}
      return name === one.name && load !== undefined ? { ...one, load } : one
    }),
  }))
  return { ...summary, outline: { ...outline, stages } }
}

/** Releases whose stages have no `expectations` took fio's completion latency. */
const laterRelease = z.object({ stages: z.array(z.object({ expectations: z.array(z.unknown()) })) })

/** `written`: summary.json as it was written. */
export function upgraded(summary: RunSummary, written: unknown, yaml: string): RunSummary {
  const planned = outlineIn(
    yaml,
    summary.agents.map((name) => ({ name })),
  )
  // In these releases, `stop_when` only ended a curve. It was no limit that a run could miss.
  const outline = { ...planned, stages: planned.stages.map(({ limit: _, ...stage }) => stage) }
  const stages = summary.stages
    .map(upgradedStage)
    .map((stage) => (summary.format === 1 ? withTroubles(stage, summary.agents) : stage))
  if (!laterRelease.safeParse(written).success) {
    for (const stage of stages)
      if (stage.jobs.length > 0) stage.diagnostics.push(diagnosticOf(causeOf('FIO_COMPLETION_LATENCY', {}), stage))
  }
  return concludedAgain({ ...summary, outline, stages })
}

/** Format 4 has no `isBackInTime`. */
export function withReturns(summary: RunSummary): RunSummary {
  const stages = summary.stages.map((stage) => ({
    ...stage,
    excluded: stage.excluded.map((one) => (wasReplacedAtBarrier(one, stage) ? { ...one, isBackInTime: true } : one)),
  }))
  return { ...summary, stages }
}

/** Format 1 has no `failures` and no `absent`, and calls a stage with either complete. `agents`: those that began the run. */
function withTroubles(stage: StageSummary, agents: readonly string[]): StageSummary {
  const figured = stage.agents.filter(({ name }) => !stage.missing.includes(name))
  const failures = failuresOf(
    figured.map(({ name, ops, errors }) => ({
      agent: name,
      result: { stats: ops, failures: [], errorSamples: errors },
    })),
  )
  const absent = agents.filter((name) => !stage.members.includes(name))

  const found = failures.map((one) => failureCause(one, figured.length))
  if (absent.length > 0) found.push(causeOf('AGENT_ABSENT', {}, { agents: absent }))
  if (found.length === 0) return stage

  const outcome = stage.outcome === 'complete' ? 'degraded' : stage.outcome
  return {
    ...stage,
    failures,
    absent,
    outcome,
    diagnostics: [...found.map((cause) => diagnosticOf(cause, stage)), ...stage.diagnostics],
  }
}

function upgradedStage(stage: StageSummary): StageSummary {
  const limits = new Set(stage.agents.flatMap((agent) => agent.limits))
  const who = (limit: string): string[] =>
    stage.agents
      .filter((one) => one.limits.includes(limit) && !stage.missing.includes(one.name))
      .map(({ name }) => name)
  const ofAgents = [
    ...stage.agents.flatMap(({ name, warnings }) =>
      warnings.map((text) => causeOf('OTHER_PROBLEM', { text }, { agents: [name] })),
    ),
    ...[...limits].map((text) => causeOf('OTHER_LIMIT', { text }, { agents: who(text) })),
  ].map((cause) => diagnosticOf(cause, stage))
  // `outcome` already says whether the other notes degraded the stage.
  const diagnostics = stage.notes.map(
    (text) => ofAgents.find((one) => one.text === text) ?? diagnosticOf(causeOf('OTHER_NOTE', { text }), stage),
  )
  return { ...stage, diagnostics, metrics: readingsOf(stage, together(stage.ops)) }
}

/** Percentiles can't be added up, so all operations together have none. */
function together(all: readonly Figures[]): Figures | null {
  const ops = all.filter(({ op }) => countsInTotals(op))
  if (ops.length < 2) return null
  const sum = (of: (one: Figures) => number): number => ops.reduce((total, one) => total + of(one), 0)
  const count = sum((one) => one.count)
  const unknown = Number.NaN
  return {
    op: '',
    count,
    bytes: sum((one) => one.bytes),
    errors: sum((one) => one.errors),
    opsPerSecond: sum((one) => one.opsPerSecond),
    mibPerSecond: sum((one) => one.mibPerSecond),
    meanUs: sum((one) => one.meanUs * one.count) / count,
    maxUs: Math.max(...ops.map((one) => one.maxUs)),
    ...{ minUs: unknown, p50Us: unknown, p90Us: unknown, p95Us: unknown, p99Us: unknown, p999Us: unknown },
  }
}
