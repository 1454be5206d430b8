/** The load curves of a run, in the form that `--json` has released. Pure. */

import { type AnswerPoint, isCurve, type RunSummary, readingIn, type StageSummary } from '../../criteria/mod.ts'
import { medianOf, sum } from '../../shared/numbers.ts'

/** A stage that ran with several values of one setting. */
export interface Curve {
  readonly name: string
  readonly setting: string
  readonly points: readonly CurvePoint[]
  /** Sequence of the step from which on more load mostly raises the latency; null if no step shows it. */
  readonly knee: number | null
  /** Why the last steps were left out; empty if all ran. */
  readonly ended: string
}

type Totals = 'count' | 'bytes' | 'errors' | 'opsPerSecond' | 'mibPerSecond' | 'meanUs' | 'p50Us' | 'p99Us'

interface CurvePoint extends Readonly<Record<Totals, number>> {
  readonly sequence: number
  readonly value: string
  /** How many agents the results are from. */
  readonly agents: number
}

/** Returns the load curves of a run, with the totals of each step and the knee, in the form that `--json` has released. */
export function curvesOf({ answers, stages }: RunSummary): Curve[] {
  const points = answers.flatMap((answer) => answer.points).filter(({ steps }) => isCurve(steps))
  const curves = Map.groupBy(points, ({ part, steps }) => [part, ...steps.slice(1).map(({ value }) => value)].join('-'))
  return [...curves].map(([name, own]) => ({
    name,
    setting: own[0]?.steps[0]?.setting ?? '',
    points: own.flatMap((point) => curvePoint(point, stages)),
    knee: own.find(({ isKnee }) => isKnee)?.sequences[0] ?? null,
    ended: own.at(-1)?.ended ?? '',
  }))
}

function curvePoint(
  { sequences: [sequence = 0], counted, steps, metrics }: AnswerPoint,
  stages: readonly StageSummary[],
): CurvePoint[] {
  const results = stages.filter((stage) => counted.includes(stage.sequence))
  const byOp = [
    ...Map.groupBy(
      results.flatMap(({ ops }) => ops),
      ({ op }) => op,
    ).values(),
  ]
  const total = (key: Totals): number => sum(byOp, (own) => medianOf(own.map((figures) => figures[key])))

  // Older results have no percentiles of all operations together.
  const value = (name: string): number =>
    (readingIn(metrics, name) ?? metrics.find((one) => one.name === name))?.value ?? 0
  const agents = (results[0]?.counted.length ?? 0) + (results[0]?.partial.length ?? 0)
  const totals = { count: total('count'), bytes: total('bytes'), errors: total('errors') }
  const rates = { opsPerSecond: value('ops'), mibPerSecond: value('throughput') }
  const times = { meanUs: value('mean'), p50Us: value('p50'), p99Us: value('p99') }
  return totals.count === 0 ? [] : [{ sequence, value: steps[0]?.value ?? '', agents, ...totals, ...rates, ...times }]
}
