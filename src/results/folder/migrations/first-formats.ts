/**
 * Gives summaries of formats 1 and 2 the fields that they lack. Each is derived from those that they have, because its default would be
 * taken for a result. Pure.
 */

import { z } from 'zod'
import {
  causeOf,
  type Outline,
  type RunSummary,
  readingsOf,
  type StageSummary,
  sumOfFigures,
} from '../../../criteria/mod.ts'
import { failureCause, failuresOf } from '../../figures/failures.ts'
import { diagnosticOf } from '../../verdict/views.ts'
import { failuresIn } from './failures.ts'
import { migrateOutline } from './outline.ts'

/** Releases whose stages have no `expectations` took fio's completion latency. */
const laterRelease = z.object({ stages: z.array(z.object({ expectations: z.array(z.unknown()) })) })

/** Returns a summary of format 1 or 2 with an outline, metrics and diagnostics. `written`: summary.json as it was written. `planned`: the outline of its plan. */
export function withMissingFields(summary: RunSummary, written: unknown, planned: Outline): RunSummary {
  const outline = migrateOutline(planned, summary)
  const stages = summary.stages
    .map(upgradedStage)
    .map((stage) => (summary.format === 1 ? withTroubles(stage, summary.agents) : stage))
  if (!laterRelease.safeParse(written).success) {
    for (const stage of stages)
      if (stage.jobs.length > 0) stage.diagnostics.push(diagnosticOf(causeOf('FIO_COMPLETION_LATENCY', {}), stage))
  }
  return { ...summary, outline, stages }
}

/** Format 1 has no `failures` and no `absent`, and calls a stage with either complete. `agents`: those that began the run. */
function withTroubles(stage: StageSummary, agents: readonly string[]): StageSummary {
  const figured = stage.agents.filter(({ name }) => !stage.missing.includes(name))
  const failures = failuresOf(
    figured.map(({ name, ops, errors }) => ({
      agent: name,
      result: { stats: ops, failures: failuresIn({ failures: [], errorSamples: errors }) },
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
  const diagnostics = (stage.notes ?? []).map(
    (text) => ofAgents.find((one) => one.text === text) ?? diagnosticOf(causeOf('OTHER_NOTE', { text }), stage),
  )
  return { ...stage, diagnostics, metrics: readingsOf(stage, sumOfFigures(stage.ops)) }
}
