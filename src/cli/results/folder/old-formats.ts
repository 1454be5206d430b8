/** Reads results of formats 1 and 2 into today's model. They have no outline, so this is the one place that parses their plan. */

import { z } from 'zod'
import { countsInTotals } from '../../../io/mod.ts'
import {
  diagnose,
  type Figures,
  NO_OUTLINE,
  type Outline,
  type RunSummary,
  readingsOf,
  type StageSummary,
} from '../../model/mod.ts'
import { describedOutline, readablePlan } from '../../plan/mod.ts'
import { conclude } from '../analysis/answers.ts'

export function outlineIn(yaml: string, members: readonly { readonly name: string }[] = []): Outline {
  const plan = readablePlan(yaml)
  return plan === null ? NO_OUTLINE : describedOutline(plan, members)
}

/** Releases whose stages have no `expectations` took fio's completion latency. */
const laterRelease = z.object({ stages: z.array(z.object({ expectations: z.array(z.unknown()) })) })

/** `text`: summary.json as it was written. */
export function upgraded(summary: RunSummary, text: string, yaml: string): RunSummary {
  const outline = outlineIn(
    yaml,
    summary.agents.map((name) => ({ name })),
  )
  const stages = summary.stages.map(upgradedStage)
  if (!laterRelease.safeParse(JSON.parse(text)).success) {
    for (const { jobs, diagnostics } of stages)
      if (jobs.length > 0) diagnostics.push(diagnose('FIO_COMPLETION_LATENCY', {}))
  }
  return conclude({ ...summary, outline, stages })
}

function upgradedStage(stage: StageSummary): StageSummary {
  const limits = new Set(stage.agents.flatMap((agent) => agent.limits))
  const who = (limit: string): string[] =>
    stage.agents
      .filter((one) => one.limits.includes(limit) && !stage.missing.includes(one.name))
      .map(({ name }) => name)
  const ofAgents = [
    ...stage.agents.flatMap(({ name, warnings }) =>
      warnings.map((text) => diagnose('OTHER_PROBLEM', { text }, [name])),
    ),
    ...[...limits].map((text) => diagnose('OTHER_LIMIT', { text }, who(text))),
  ]
  // `outcome` already says whether the other notes degraded the stage.
  const diagnostics = stage.notes.map(
    (text) => ofAgents.find((one) => one.text === text) ?? diagnose('OTHER_NOTE', { text }),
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
