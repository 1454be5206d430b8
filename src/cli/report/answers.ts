/** What several runs of a stage show together, and what was expected of a stage. Pure. */

import { isRepeat, type PlanStage } from '../plan/mod.ts'
import type { StageSummary } from '../results/mod.ts'
import { formatNanoseconds, formatRate, plural } from '../shared/format.ts'
import type { Expected, RepeatReport } from './types.ts'

type Planned = readonly Partial<Pick<PlanStage, 'step'>>[]

/** `planned`: all stages of the plan, in order. */
export function repeatsOf(stages: readonly StageSummary[], planned: Planned): RepeatReport[] {
  const runs = stages.flatMap((stage) => {
    const step = planned[stage.sequence - 1]?.step ?? null
    // Checkpoints and epochs with a pace have tables of their own.
    if (stage.checkpoint !== undefined || (stage.accelerators !== undefined && step?.curve.setting === 'epoch'))
      return []
    return step === null || !isRepeat(step.curve) || stage.ops.length === 0 ? [] : [{ stage, step }]
  })
  return [...Map.groupBy(runs, ({ step }) => step.curve)].map(([{ name, setting }, own]) => {
    const last = own.findLast(({ stage }) => stage.repeated !== null)?.stage
    return {
      name,
      setting,
      runs: own.map(({ stage: { sequence, counted, partial }, step }) => ({
        sequence,
        value: step.value,
        agents: counted.length + partial.length,
      })),
      result: last === undefined ? '' : resultOf(last, setting),
      spreads: last === undefined ? [] : spreadsOf(last),
    }
  })
}

function resultOf({ steady, repeated }: StageSummary, setting: string): string {
  if (steady === null) return plural(repeated?.runs ?? 0, setting)
  return `${steady.isSteady ? 'steady' : 'not steady'} after ${steady.rounds} rounds`
}

/** "get: median of the last 5 rounds 4.25k ops/s (4.21k to 4.33k), p99 1.20 ms (1.10 ms to 1.31 ms)". */
function spreadsOf({ steady, repeated }: StageSummary): string[] {
  if (repeated === null) return []
  const of = steady === null ? '' : ` of the last ${repeated.runs} rounds`
  return repeated.ops.map(({ op, opsPerSecond, p99Us }) => {
    const rate = `${formatRate(opsPerSecond.median)} ops/s (${formatRate(opsPerSecond.lowest)} to ${formatRate(opsPerSecond.highest)})`
    const [median, lowest, highest] = [p99Us.median, p99Us.lowest, p99Us.highest].map((us) =>
      formatNanoseconds(us * 1000),
    )
    return `${op}: median${of} ${rate}, p99 ${median} (${lowest} to ${highest})`
  })
}

export function expectedOf(stages: readonly StageSummary[], planned: Planned): Expected[] {
  return stages.flatMap(({ sequence, name, expectations }) =>
    expectations.map((one) => ({ stage: planned[sequence - 1]?.step?.curve.name ?? name, ...one })),
  )
}
