/** The measurements of one run: a value for each stage, step, operation and metric. Pure. */

import {
  type AnswerPoint,
  countBehind,
  FINDINGS,
  type Figures,
  headlineOf,
  isCurve,
  type Load,
  metricOf,
  ofMainLoad,
  type Reading,
  type RunSummary,
  readingsOf,
  rowOf,
  type StageSummary,
  type TrendWords,
  trendInWords,
} from '../../../criteria/mod.ts'
import { isBelowRate } from '../../../results/figures/step-load.ts'
import {
  byPart,
  type Counting,
  countingOf,
  curveOf,
  interferenceIn,
  joinReadings,
  type PerfRow,
  type StageTotal,
} from '../../../results/mod.ts'
import { medianOf, sum } from '../../../shared/numbers.ts'
import { countsInTotals } from '../../../work/operations.ts'
import type { RateRange } from '../../../work/results/rate-range.ts'
import type { Row } from '../../../work/results/rows.ts'
import type { MeasuredRow } from '../../machines/rows.ts'
import type { RowFigures } from '../../machines/types.ts'
import { type RateOverTime, rateOverTime } from '../../study/chart-over-time.ts'
import { type Loaded, type LoadedPoint, loadedPoints, loadInFlight } from '../../study/points.ts'
import { isPreconditioning, type Marks, marksOf } from '../../study/sweeps.ts'
import { rangeOfOperation } from '../../timeline/rate-ranges.ts'
import { slicesOf } from './slices.ts'

export interface Measurement extends Reading {
  /** The times that all its iterations have for it: see `countBehind`. */
  readonly count: number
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
  /** Its slowest, median and fastest second. Null if the rows over time don't tell it from other operations. */
  readonly range: RateRange | null
}

/** A stage, one of its steps, or a named entry of its workload. */
export interface MeasuredStep extends Loaded, Pick<AnswerPoint, 'part' | 'steps' | 'isWhole'> {
  /** It is the judged step of its curve, or the only one of its stage. */
  readonly isJudgedStep: boolean
  /** False for the steps that only led to a peak or to the answer of a search. */
  readonly isCompared: boolean
  /** Tells it from an equal load of its phase in its run: " (2)", " (rounds)". Mostly empty. */
  readonly suffix: string
  /** It is a step of a peak or a search. */
  readonly isFound: boolean
  /** `paceline load` has made its plan. */
  readonly isOfLine: boolean
  /** It has a fixed rate, and no iteration fell behind that. */
  readonly hasReachedRate: boolean
  /** How the client was disturbed: "agent-1 was stalled for 9 s". Null if it wasn't. */
  readonly interference: string | null
  /** What each iteration says whose rate or latency didn't hold. */
  readonly rateChanges: readonly TrendWords[]
  readonly marks: Marks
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
  /** Of its first iteration. Null if it only sets up, or has no log. */
  readonly overTime: RateOverTime | null
  /** Missing for an entry of a workload: the machines work for all entries together. */
  readonly machines?: RowFigures | undefined
}

/** What a result folder says about the course of its iterations. */
export interface Logs {
  readonly totals?: readonly StageTotal[] | undefined
  readonly machines?: readonly MeasuredRow[]
  readonly perf?: readonly PerfRow[]
}

type Role = Pick<MeasuredStep, 'main' | 'headline' | 'expected'>

const UNJUDGED = { main: [], headline: null, expected: null } as const

/**
 * Returns the measurements of a run in the order of the plan: one item for each stage or step, and for each named entry of its workload,
 * such as a section of a fio job. Names can repeat: the second stage of a name gets the suffix " (2)".
 */
export function measuredSteps(
  summary: RunSummary,
  { totals = [], machines = [], perf = [] }: Logs = {},
): MeasuredStep[] {
  const interference = interferenceIn(summary, perf)
  const ofMachines = new Map(machines.map(({ sequences, figures }) => [sequences[0], figures]))
  const bySequence = new Map(totals.map((total) => [total.sequence, total]))
  const counts = new Map<string, number>()

  const points = loadedPoints(summary)
  const judged = new Set(byPart(points).map((steps) => curveOf(steps).judged))

  return points.flatMap((point) => {
    const rounds = isPreconditioning(point) ? ' (rounds)' : ''
    // A search may try one rate several times.
    const name = JSON.stringify([point.part, isFound(point) ? point.isChosen || point.sequences : point.steps, rounds])
    const nth = (counts.get(name) ?? 0) + 1
    counts.set(name, nth)

    const suffix = rounds + (nth > 1 ? ` (${nth})` : '')
    const steps = stepsOfPoint(
      summary,
      point,
      suffix,
      point.counted.flatMap((sequence) => bySequence.get(sequence) ?? []),
      interference,
    )
    const ofWhole = { isJudgedStep: judged.has(point), machines: ofMachines.get(point.counted[0]) }
    return steps.map((step) => (step.entry === null ? { ...step, ...ofWhole } : step))
  })
}

function isFound({ stage }: LoadedPoint): boolean {
  return stage?.limit?.isSearch === true || stage?.isPeak === true
}

function roleOf(point: LoadedPoint): Role {
  const { answer, stage, steps } = point
  if (answer === null || isPreconditioning(point)) return UNJUDGED

  const headline = headlineOf(point, answer.main, [])?.name ?? null

  // The steps of a search differ from run to run, and its latency is always near the limit. On a flat curve, chance chooses the depth
  // of a peak, and with it the latency. So only the rate that they found counts.
  if (isFound(point)) {
    const rate = stage?.limit?.isSearch ? 'ops' : (headline ?? 'ops')
    return { main: [rate], headline: rate, expected: null }
  }

  const expect = isCurve(steps) ? [] : (stage?.expect ?? [])
  const expected = expect.length === 0 ? null : (headlineOf(point, answer.main, expect)?.name ?? null)
  return { main: answer.main, headline, expected }
}

function stepsOfPoint(
  summary: RunSummary,
  point: LoadedPoint,
  suffix: string,
  totals: readonly StageTotal[],
  interference: ReadonlyMap<number, string>,
): MeasuredStep[] {
  const { part, steps, isWhole, isChosen, results, phase, load, inFlight, isLoadKnown, jobsFrom } = point
  const causes = results.flatMap((result) => result.causes)
  const role = roleOf(point)
  // The metrics leave a neighbour out. It has its own item among the entries.
  const ofMain = results.map(ofMainLoad)

  const whole: MeasuredStep = {
    ...role,
    suffix,
    isFound: isFound(point),
    isCompared: isChosen || !isFound(point),
    part,
    steps,
    isWhole,
    isJudgedStep: false,
    phase,
    load,
    inFlight,
    isLoadKnown,
    jobsFrom,
    isOfLine: summary.outline.madeBy === 'load',
    hasReachedRate: load.io_rate !== undefined && isWhole && !isBelowRate(causes),
    interference: decidingSequences(point).flatMap((sequence) => interference.get(sequence) ?? [])[0] ?? null,
    rateChanges: causes.filter(({ code }) => rowOf(code)?.shown === 'with_figures').map(trendInWords),
    marks: marksOf(point),
    entry: null,
    concurrency: concurrencyOf(ofMain),
    operations: operationsOf(ofMain, results, totals),
    measurements: measurementsOf(point.metrics, ofMain, usableRows(results, totals)),
    counting: countingOf(summary),
    overTime: role.headline === null ? null : rateOverTime(totals[0]?.rows ?? []),
  }

  const entries = [...entriesIn(results)].map(
    ([entry, alone]): MeasuredStep => ({
      ...whole,
      ...UNJUDGED,
      entry,
      inFlight: inFlightOfEntry(point, entry),
      main: role.main.filter((metric) => metricOf(metric)?.ofOp !== undefined),
      concurrency: null,
      overTime: null,
      operations: operationsOf(alone, results, totals),
      measurements: measurementsOf(joinReadings(alone), alone, []),
    }),
  )
  return [whole, ...entries]
}

/** Returns the iterations on which the figures of a point depend. Any step of a search may have changed its answer. */
function decidingSequences(point: LoadedPoint): readonly number[] {
  const steps = isFound(point) ? point.answer?.points.filter(({ part }) => part === point.part) : undefined
  return (steps ?? [point]).flatMap(({ counted }) => counted)
}

/** An entry has the depth of its own load, if its stage has several. */
function inFlightOfEntry({ load, inFlight, depths = [] }: LoadedPoint, entry: string): Load {
  const own = depths.filter(({ entries }) => entries?.includes(entry))
  return own.length === 1 ? loadInFlight(load, own) : inFlight
}

/** Logs only stand for a single iteration. */
function usableRows([only, ...others]: readonly StageSummary[], [total]: readonly StageTotal[]): readonly Row[] {
  if (only === undefined || others.length > 0 || FINDINGS.some((kind) => kind.endsAtOnce?.(only))) return []
  return total?.rows ?? []
}

function measurementsOf(
  readings: readonly Reading[],
  results: readonly StageSummary[],
  rows: readonly Row[],
): Measurement[] {
  return readings.map((reading) => {
    const { name, op } = reading
    const repeats = results.flatMap(
      ({ metrics }) => metrics.find((one) => one.name === name && one.op === op)?.value ?? [],
    )
    return { ...reading, count: countBehind(name, results, op), repeats, slices: slicesOf(rows, op, name) }
  })
}

function concurrencyOf(results: readonly StageSummary[]): number | null {
  const [lanes = null, ...others] = new Set(results.flatMap(({ agents }) => agents.flatMap((one) => one.lanes || [])))
  return others.length === 0 ? lanes : null
}

/** `results`: a part of the operations of `iterations`. */
function operationsOf(
  results: readonly StageSummary[],
  iterations: readonly StageSummary[],
  totals: readonly StageTotal[],
): Map<string, OperationFacts> {
  const operations = new Map<string, OperationFacts>()

  for (const [op, own] of Map.groupBy(
    results.flatMap(({ ops }) => ops),
    (one) => one.op,
  )) {
    const bytes = sum(own, (one) => one.bytes)
    const count = sum(own, (one) => one.count)
    const sizeBytes = bytes > 0 && count > 0 ? Math.round(bytes / count) : null
    const range = rangeOfOperation(op, count, iterations, totals)
    operations.set(op, { errors: medianOf(own.map(({ errors }) => errors)), sizeBytes, range })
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

/** Tells whether the step is a mixed workload: it has several operations that add up to its total. */
export function isMix({ operations }: MeasuredStep): boolean {
  return [...operations.keys()].filter(countsInTotals).length > 1
}

/** Returns the measurements whose client wasn't disturbed, or all if there are no such measurements. */
export function calmest<T extends Pick<MeasuredStep, 'interference'>>(all: readonly T[]): readonly T[] {
  const calm = all.filter(({ interference }) => interference === null)
  return calm.length > 0 ? calm : all
}
