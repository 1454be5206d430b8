/** The measurements of one run: a value for each stage, step, operation and metric. Pure. */

import { countsInTotals } from '../../../../io/mod.ts'
import {
  type Answer,
  type AnswerPoint,
  countsWaiting,
  FINDINGS,
  type Figures,
  headlineOf,
  isCurve,
  metricOf,
  type Reading,
  type RunSummary,
  readingsOf,
  type StageSummary,
} from '../../../model/mod.ts'
import { joinReadings, type PerfRow } from '../../../results/mod.ts'
import { medianOf, sum } from '../../../shared/numbers.ts'
import { type Samples, samplesOf } from '../../timeline/stage-samples.ts'
import { type Counting, countingOf } from './counting.ts'
import { slicesOf } from './slices.ts'

export interface Measurement extends Reading {
  /** Its value in each iteration. */
  readonly repeats: readonly number[]
  /** Only of a single iteration: see `slicesOf`. */
  readonly slices: readonly (readonly number[])[]
}

export interface OperationFacts {
  /** The median of the iterations. */
  readonly errors: number
  /** The mean size; null if it moves no data. */
  readonly sizeBytes: number | null
}

/** A stage, one of its steps, or a named entry of its workload. */
export interface MeasuredStep extends Pick<AnswerPoint, 'part' | 'steps' | 'isWhole' | 'isChosen'> {
  /** Unique in its run: "read-8". Null for the steps that only led to a peak or to the answer of a search, which aren't compared. */
  readonly name: string | null
  /** The named entry, or the section of a fio job. */
  readonly entry: string | null
  /** Metrics that `--fail-above` judges; none if it only sets up. */
  readonly main: readonly string[]
  /** The metric that says best how fast it was. */
  readonly headline: string | null
  /** The metric of its first expectation. */
  readonly expected: string | null
  /** Lanes of one agent; null if that is unknown, or differs between them. */
  readonly concurrency: number | null
  readonly operations: ReadonlyMap<string, OperationFacts>
  readonly measurements: readonly Measurement[]
  readonly counting: Counting
}

type Point = Pick<AnswerPoint, 'part' | 'steps' | 'isWhole' | 'isChosen' | 'metrics' | 'counted'>
type Role = Pick<MeasuredStep, 'name' | 'main' | 'headline' | 'expected'>

const UNJUDGED = { main: [], headline: null, expected: null } as const

/** In the order of the plan. Names can repeat: the second stage of a name becomes `name (2)`. */
export function measuredSteps(summary: RunSummary, log: readonly PerfRow[]): MeasuredStep[] {
  const samples = Map.groupBy(samplesOf(summary.stages, log), ({ sequence }) => sequence)
  const taken = new Set<string | null>()

  return pointsIn(summary).flatMap(([point, role]) => {
    let { name } = role
    for (let nth = 2; name !== null && taken.has(name); nth += 1) name = `${role.name} (${nth})`
    taken.add(name)

    return stepsOfPoint(summary, point, { ...role, name }, samples.get(point.counted[0] ?? 0) ?? [])
  })
}

function pointsIn(summary: RunSummary): (readonly [Point, Role])[] {
  return summary.stages.flatMap(({ sequence, name, metrics, outcome }): (readonly [Point, Role])[] => {
    const answer = summary.answers.find(({ sequences }) => sequences.includes(sequence))
    if (answer?.sequences[0] === sequence) return answer.points.map((point) => [point, roleOf(point, answer, summary)])
    if (answer !== undefined || metrics.length === 0) return []

    const isWhole = outcome === 'complete' || outcome === 'degraded'
    return [
      [
        { part: name, steps: [], isWhole, isChosen: false, metrics, counted: [sequence] },
        { ...UNJUDGED, name },
      ],
    ]
  })
}

function roleOf(point: AnswerPoint, answer: Answer, { outline, stages }: RunSummary): Role {
  const planned = outline.stages.find(({ iterations }) => iterations.some((one) => one.sequence === point.sequences[0]))
  const measured = { ...point, results: stages.filter(({ sequence }) => point.counted.includes(sequence)) }
  const headline = headlineOf(measured, answer.main, [])?.name ?? null

  // The steps of a search differ from run to run, and its latency is always near the limit. On a flat curve, chance chooses the depth
  // of a peak, and with it the latency. So only the rate that they found counts.
  if (planned?.limit?.isSearch || planned?.isPeak) {
    const rate = planned.limit?.isSearch ? 'ops' : (headline ?? 'ops')
    return { name: point.isChosen ? point.part : null, main: [rate], headline: rate, expected: null }
  }

  // Rounds that runs follow only bring the storage into its steady state.
  const name = titleOf(point)
  if (answer.points.findLast((one) => titleOf(one) === name) !== point)
    return { ...UNJUDGED, name: `${name} (${point.repeat}s)` }

  const expect = isCurve(point.steps) ? [] : (planned?.expect ?? [])
  const expected = expect.length === 0 ? null : (headlineOf(measured, answer.main, expect)?.name ?? null)
  return { name, main: answer.main, headline, expected }
}

function titleOf({ part, steps }: Point): string {
  return [part, ...steps.toReversed().map(({ value }) => value)].join('-')
}

function stepsOfPoint(
  { format, stages, outline }: RunSummary,
  point: Point,
  role: Role,
  samples: readonly Samples[],
): MeasuredStep[] {
  const { part, steps, isWhole, isChosen, counted } = point
  const results = stages.filter(({ sequence }) => counted.includes(sequence))
  const planned = outline.stages.flatMap(({ iterations }) =>
    iterations.filter(({ sequence }) => sequence === counted[0]),
  )
  const expectedSeconds = planned[0]?.expectedSeconds ?? null

  const whole: MeasuredStep = {
    ...role,
    part,
    steps,
    isWhole,
    isChosen,
    entry: null,
    concurrency: concurrencyOf(results),
    operations: operationsOf(results),
    measurements: measurementsOf(point.metrics, results, usableLogs(results, samples)),
    counting: countingOf(results, format, expectedSeconds),
  }

  const entries = [...entriesIn(results)].map(
    ([entry, alone]): MeasuredStep => ({
      ...whole,
      ...UNJUDGED,
      name: role.name === null ? null : `${role.name}, ${entry}`,
      entry,
      main: role.main.filter((metric) => metricOf(metric)?.ofOp !== undefined),
      concurrency: null,
      operations: operationsOf(alone),
      measurements: measurementsOf(joinReadings(alone, countsWaiting(format)), alone, []),
      counting: countingOf(alone, format, expectedSeconds),
    }),
  )
  return [whole, ...entries]
}

/** Logs only stand for a single iteration. */
function usableLogs([only, ...others]: readonly StageSummary[], samples: readonly Samples[]): Samples[] {
  if (only === undefined || others.length > 0 || FINDINGS.some((kind) => kind.endsAtOnce?.(only))) return []
  return samples.filter(({ agent }) => only.counted.includes(agent))
}

function measurementsOf(
  readings: readonly Reading[],
  results: readonly StageSummary[],
  logs: readonly Samples[],
): Measurement[] {
  return readings.map((reading) => {
    const { name, op } = reading
    const repeats = results.flatMap(
      ({ metrics }) => metrics.find((one) => one.name === name && one.op === op)?.value ?? [],
    )
    return { ...reading, repeats, slices: slicesOf(logs, op, name) }
  })
}

function concurrencyOf(results: readonly StageSummary[]): number | null {
  const [lanes = null, ...others] = new Set(results.flatMap(({ agents }) => agents.flatMap((one) => one.lanes || [])))
  return others.length === 0 ? lanes : null
}

function operationsOf(results: readonly StageSummary[]): Map<string, OperationFacts> {
  const operations = new Map<string, OperationFacts>()

  for (const [op, own] of Map.groupBy(
    results.flatMap(({ ops }) => ops),
    (one) => one.op,
  )) {
    const bytes = sum(own, (one) => one.bytes)
    const count = sum(own, (one) => one.count)
    const sizeBytes = bytes > 0 && count > 0 ? Math.round(bytes / count) : null
    operations.set(op, { errors: medianOf(own.map(({ errors }) => errors)), sizeBytes })
  }
  return operations
}

/** Named workload entries and the sections of a fio job, each as if it had run alone. One that is the whole stage is left out. */
function entriesIn(results: readonly StageSummary[]): Map<string, StageSummary[]> {
  const count = (ops: readonly Figures[]): number => sum(ops, (one) => one.count + one.errors)
  const jobs = results.flatMap((stage) =>
    stage.jobs
      .filter(({ ops }) => stage.jobs.length > 1 || count(ops) < count(stage.ops))
      .map(({ name, ops }) => ({ ...stage, name, ops, metrics: readingsOf({ ...stage, ops }, null) })),
  )
  return Map.groupBy(jobs, ({ name }) => name)
}

/** Whether it has several operations that add up to its total. */
export function isMix({ operations }: MeasuredStep): boolean {
  return [...operations.keys()].filter(countsInTotals).length > 1
}
