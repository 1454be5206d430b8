/** Gathers measurements into sweeps, for the report of one run and for comparisons. Pure. */

import {
  type AnswerPoint,
  amountOf,
  BLOCK_OPS,
  metricOf,
  opsOf,
  type Reading,
  type RunSummary,
  readingIn,
  speedOf,
  tellingReading,
} from '../../criteria/mod.ts'
import { isLevelKnee } from '../../results/mod.ts'
import { medianOf } from '../../shared/numbers.ts'
import { loadOfChart } from './chart-load.ts'
import { partInWords, titleOfPart, valueText, wholeLoadInWords } from './load-words.ts'
import { keyOf, type Loaded, type LoadedPoint, loadedPoints } from './points.ts'
import type { Sweep, SweepPoint } from './types.ts'
import { asInFlight, inOrder, valuesOf, varyingParts } from './varying.ts'

/** What a chart says about a point besides its figures. */
export interface Marks extends Pick<SweepPoint, 'mark' | 'tone'>, Pick<Sweep, 'limitUs' | 'isSearch'> {
  /** The metric that says how fast it was: its kind's own, or a rate. */
  readonly speed: string
  /** The settings of its `steps`. */
  readonly stepped: readonly string[]
}

export interface Swept extends Loaded {
  readonly group: string
  readonly marks: Marks
  /** Without percentiles that have too few operations. */
  readonly metrics: readonly Reading[]
}

/** Fewer stages with the same operations are more likely different tests. */
const STAGES_MIN = 3
const DATA_OPS = ['get', 'put', ...BLOCK_OPS]

/** Returns the sweeps of one run: for each phase whose load varies, its figures at each load. */
export function sweepsOfRun(summary: RunSummary): Sweep[] {
  const points = answeringPoints(loadedPoints(summary))
  return sweepsOf(
    points.map((point) => ({ ...point, group: '', marks: marksOf(point), metrics: drawnReadings(point) })),
    medianOf,
  )
}

/** A curve with a limit on its p99 was judged by that, however few operations it has. */
function drawnReadings(point: LoadedPoint): readonly Reading[] {
  const isJudged = (name: string): boolean => name === 'p99' && point.stage?.limit !== undefined
  return point.metrics.filter(({ name, op }) => isJudged(name) || tellingReading(point, name, op) !== undefined)
}

/** Without set-ups, and without the rounds that runs follow. */
function answeringPoints(points: readonly LoadedPoint[]): LoadedPoint[] {
  return points.filter((point) => point.answer !== null && point.results.length > 0 && !isPreconditioning(point))
}

/** Tells whether a point is made of rounds that only bring the storage into its steady state, before the runs that count. */
export function isPreconditioning({ answer, part, steps, repeat }: LoadedPoint): boolean {
  const isSameStep = (one: AnswerPoint): boolean =>
    one.part === part && JSON.stringify(one.steps) === JSON.stringify(steps)
  return repeat === 'round' && answer?.points.findLast(isSameStep)?.repeat !== 'round'
}

/** Returns the whole load of each iteration in words, by its sequence. The name of its phase stands in if the plan doesn't say. */
export function loadsInWords(summary: RunSummary): Map<number, string> {
  return new Map(
    loadedPoints(summary).flatMap(({ sequences, inFlight, phase }) =>
      sequences.map((sequence) => [sequence, wholeLoadInWords(inFlight, phase)]),
    ),
  )
}

/**
 * Returns what a chart says about a point besides its figures: whether it is the knee, the peak or the best step, whether it had trouble,
 * and its limit.
 */
export function marksOf(point: LoadedPoint): Marks {
  const { answer, stage, steps, isChosen, isWhole, limitedBy, outside, results } = point
  // Copies that kept up, drawn over the copies, would show nothing.
  const own = answer?.main.find((metric) => !steps.some(({ setting }) => setting === metric)) ?? 'ops'
  const limit = stage?.limit

  const best = isChosen && limit !== undefined ? 'best' : undefined
  const mark = best ?? (limitedBy !== undefined ? 'peak' : isLevelKnee(point) ? 'knee' : undefined)
  const isTroubled = !isWhole || results.some(({ outcome }) => outcome !== 'complete')

  return {
    speed: metricOf(own)?.ofOp === undefined ? own : (speedOf(point)?.name ?? own),
    stepped: steps.map(({ setting }) => setting),
    ...(mark !== undefined && { mark }),
    ...(outside !== undefined ? { tone: 'bad' } : isTroubled && { tone: 'warning' }),
    ...(limit !== undefined && { limitUs: limit.p99Us }),
    ...(limit?.isSearch && { isSearch: true }),
  }
}

/**
 * Returns the metric by which the points of one sweep are ranked: that of its first point, but throughput if sizes or byte rates vary, or
 * if any point is ranked by it. The smallest size would nearly always win in ops/s. A metric that isn't one of operations always stays.
 * `parts`: the parameters of the load that vary.
 */
export function speedOfSweep(all: readonly Pick<Swept, 'marks' | 'load'>[], parts: readonly string[]): string {
  const [first = 'ops'] = all.map(({ marks }) => marks.speed)
  if (metricOf(first)?.ofOp === undefined) return first

  const hasByteRates = parts.includes('io_rate') && all.some(({ load }) => amountOf(load.io_rate)?.unit === 'bytes/s')
  const movesData = all.some(({ load }) => load.op === undefined || opsOf(load).some((op) => DATA_OPS.includes(op)))
  const isAboutBytes = hasByteRates || (movesData && parts.some((part) => part === 'size' || part === 'block_size'))
  return isAboutBytes || all.some(({ marks }) => marks.speed === 'throughput') ? 'throughput' : first
}

/**
 * Gathers measurements into sweeps: one for each phase whose load varies, and one for three or more stages with the same operations that
 * differ in one part of the load. `typicalOf` joins the figures of a group's runs.
 */
export function sweepsOf(measurements: readonly Swept[], typicalOf: (values: readonly number[]) => number): Sweep[] {
  const phases = [...Map.groupBy(measurements, ({ phase }) => phase)].map(([phase, own]) => withParts(phase, own))
  const { swept = [], single = [] } = Object.groupBy(phases, ({ parts }) => (parts.length > 0 ? 'swept' : 'single'))

  // Stages that a user has written one by one, such as `small`, `medium` and `large`.
  const byOp = Map.groupBy(single, ({ own }) => own[0]?.load.op)
  const ofStages = [...byOp].flatMap(([op, stages]) => {
    const loads = new Set(stages.map(({ own }) => keyOf(own[0]?.load ?? {})))
    if (op === undefined || stages.length < STAGES_MIN || loads.size < stages.length) return []

    const joined = withParts(
      op,
      stages.flatMap(({ own }) => own),
    )
    return joined.parts.length === 1 ? joined : []
  })

  return [...swept, ...ofStages]
    .map(({ phase, own, parts }) => sweepOf(phase, own.map(asInFlight), parts, typicalOf))
    .filter(({ axes }) => axes.some(({ values }) => values.length > 1))
}

function withParts(phase: string, own: readonly Swept[]): { phase: string; own: readonly Swept[]; parts: string[] } {
  const groups = [...Map.groupBy(own, ({ group }) => group).values()]
  return { phase, own, parts: varyingParts(groups, steppedIn(own)) }
}

/** Returns the names of the settings that the `steps` of these measurements vary. */
export function steppedIn(measurements: readonly Pick<Swept, 'marks'>[]): string[] {
  return [...new Set(measurements.flatMap(({ marks }) => marks.stepped))]
}

function sweepOf(
  phase: string,
  own: readonly Swept[],
  parts: readonly string[],
  typicalOf: (values: readonly number[]) => number,
): Sweep {
  const loads = own.map(({ load }) => load)
  const axes = parts.map((key) => ({ key, values: valuesOf(loads, key) }))
  const { limitUs, isSearch } = own.at(-1)?.marks ?? {}
  const groups = [...Map.groupBy(own, ({ group }) => group)]

  const points = groups.flatMap(([group, ofGroup]) =>
    [...Map.groupBy(inOrder(ofGroup, parts), ({ load }) => keyOf(load, parts)).values()].map((runs): SweepPoint => {
      const { mark } = runs.at(-1)?.marks ?? {}
      const tone = runs.findLast(({ marks }) => marks.tone)?.marks.tone
      const at = axes.map(({ key, values }) => values.indexOf(runs[0]?.load[key]))
      return { group, at, figures: figuresOf(runs, typicalOf), ...(mark && { mark }), ...(tone && { tone }) }
    }),
  )

  return {
    phase,
    load: loadOfChart(phase, own, parts),
    axes: axes.map(({ key, values }) => ({
      key,
      title: titleOfPart(key) + (key === 'io_rate' && own.some(({ load }) => load.targets) ? ' and target' : ''),
      values: values.map((value) => ({
        text: valueText(key, value),
        words: partInWords(key, value),
        amount: amountOf(value)?.value ?? null,
      })),
    })),
    headline: speedOfSweep(own, parts),
    ...(limitUs !== undefined && { limitUs }),
    ...(isSearch && { isSearch }),
    points,
  }
}

function figuresOf(runs: readonly Swept[], typicalOf: (values: readonly number[]) => number): Record<string, number> {
  const names = new Set(runs.flatMap(({ metrics }) => metrics.map(({ name }) => name)))

  return Object.fromEntries(
    [...names].flatMap((name) => {
      const values = runs.flatMap(({ metrics }) => readingIn(metrics, name)?.value ?? [])
      return values.length === 0 ? [] : [[name, typicalOf(values)]]
    }),
  )
}
