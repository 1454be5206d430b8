/** The intervals of a stage's series: where they are, and what all operations in some of them add up to. Pure. */

import { areTooFew } from '../../../shared/few-operations.ts'
import { histogramInText } from '../../../work/results/fine-histogram.ts'
import { isTimed, WorkSum } from '../../../work/results/work-sum.ts'
import type { AgentSeries, LoadSeries, StageSeries } from '../../types.ts'
import type { Period } from '../clock.ts'

export type Measure = Exclude<keyof AgentSeries, 'name'>

/** What a load did in a period. A latency is null if it is unknown, or if no operation succeeded. */
export interface PeriodFigures {
  readonly ops: number
  readonly opsPerSecond: number
  readonly mibPerSecond: number
  readonly errors: number
  readonly p50Us: number | null
  readonly p99Us: number | null
  readonly maxUs: number | null
}

/** Times differ by less than this if only rounding sets them apart, seconds. */
const ROUNDING = 1e-4

/** Returns where each interval of a stage begins, and where the last one ends. */
function boundsOf({ from, ends }: StageSeries): number[] {
  return [from, ...ends.map((end) => from + end)]
}

/** Returns the x values of a stage's lines: the bounds of its intervals, and a point right after them, which ends the line. */
export function edgesOf(stage: StageSeries): number[] {
  return [...boundsOf(stage), stage.to + 1e-6]
}

/** Returns the values of a line at the edges of these stages. `valuesIn` gives those of a stage's intervals, if the line is in it. */
export function valuesAtEdges<Value = number>(
  stages: readonly StageSeries[],
  valuesIn: (stage: StageSeries) => readonly (Value | null)[] | undefined,
): (Value | null)[] {
  return stages.flatMap((stage) => {
    const values = valuesIn(stage)
    return values === undefined ? edgesOf(stage).map(() => null) : [...values, values.at(-1) ?? null, null]
  })
}

/** Returns one figure of a line for each interval of its stage. A percentile is null in an interval with too few operations. */
export function tellingValues(
  { ends }: StageSeries,
  line: AgentSeries,
  measure: Measure,
): (number | null)[] | undefined {
  const metric = measure.replace(/Us$/, '')
  return line[measure]?.map((value, at) => {
    const ops = (line.opsPerSecond[at] ?? 0) * ((ends[at] ?? 0) - (ends[at - 1] ?? 0))
    return areTooFew(metric, [{ count: Math.round(ops) + (line.errors[at] ?? 0) }]) ? null : value
  })
}

/** Returns the stages that have some time in a period. */
export function stagesIn(stages: readonly StageSeries[], { from, to }: Period): StageSeries[] {
  return stages.filter((stage) => stage.from < to - ROUNDING && stage.to > from + ROUNDING)
}

/** Widens a period to whole intervals. An end that lies in no stage stays. */
export function widened(period: Period, stages: readonly StageSeries[]): Period {
  const touched = stagesIn(stages, period)
  const [first, last] = [touched[0], touched.at(-1)]
  return {
    from: (first && boundsOf(first).findLast((bound) => bound <= period.from + ROUNDING)) ?? period.from,
    to: (last && boundsOf(last).find((bound) => bound >= period.to - ROUNDING)) ?? period.to,
  }
}

/**
 * Adds up the intervals of one line of `stage` that a period touches. Percentiles come from the sum of their histograms. Old results have
 * none, and give the highest percentile of any interval, which is an upper limit.
 */
export function figuresIn(stage: StageSeries, line: LoadSeries, { from, to }: Period): PeriodFigures {
  const bounds = boundsOf(stage)
  const sum = new WorkSum()
  let seconds = 0

  for (const [at, opsPerSecond] of line.opsPerSecond.entries()) {
    const [begin = 0, end = 0] = [bounds[at], bounds[at + 1]]
    if (begin >= to - ROUNDING || end <= from + ROUNDING) continue

    const nsOf = (values: LoadSeries['maxUs']): number => 1000 * (values?.[at] ?? 0)
    seconds += end - begin
    sum.add({
      ops: opsPerSecond * (end - begin),
      bytes: (line.mibPerSecond[at] ?? 0) * 2 ** 20 * (end - begin),
      errors: line.errors[at] ?? 0,
      untimed: line.untimed?.[at] ?? 0,
      histogram: histogramInText(line.histograms?.[at] ?? '') ?? undefined,
      maxNs: nsOf(line.maxUs),
      p50Ns: nsOf(line.p50Us),
      p99Ns: nsOf(line.p99Us),
    })
  }

  const { work } = sum
  const us = (ns = 0): number | null => (ns === 0 || !isTimed(work) ? null : ns / 1000)
  return {
    ops: work.ops,
    opsPerSecond: work.ops / seconds,
    mibPerSecond: work.bytes / 2 ** 20 / seconds,
    errors: work.errors,
    p50Us: us(work.p50Ns),
    p99Us: us(work.p99Ns),
    maxUs: us(work.maxNs),
  }
}

/**
 * Returns where a chart of these stages shades an event, in seconds after `origin`. What happens at the last barrier, such as a kill, comes
 * after the chart's lines, so its shade begins at their end.
 */
export function placeOfEvent(
  { at, ms }: { readonly at: number; readonly ms: number },
  stages: readonly Pick<StageSeries, 'to'>[],
  origin: number,
): { from: number; to: number } {
  return { from: Math.min((at - origin) / 1000, stages.at(-1)?.to ?? 0), to: (at + ms - origin) / 1000 }
}
