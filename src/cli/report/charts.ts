/** The chart of an answer: its steps, or its rounds and runs. Pure. */

import {
  type AnswerPoint,
  type MetricExpectation,
  metricOf,
  type Reading,
  readingIn,
  type StageSummary,
  type Verdict,
} from '../model/mod.ts'
import { formatMicroseconds, formatShare, withoutZeros } from '../shared/format.ts'
import type { Chart, ChartPoint } from './shown.ts'

/** What a stage, or one part of it, measured. */
export interface Part {
  readonly name: string
  readonly description: string
  /** The answer of its stage, if that is a sentence. Otherwise empty. */
  readonly statement: string
  /** Of its stage. */
  readonly verdict: Verdict
  /** Names of the metrics that matter for it, its headline first. */
  readonly main: readonly string[]
  /** The value that answers what it asks. */
  readonly headline: Reading | undefined
  /** The headline is the metric of the stage's first expectation. */
  readonly isExpected: boolean
  /** The limits of its stage. */
  readonly expect: readonly MetricExpectation[]
  /** Names of the metrics whose details are shown. */
  readonly explained: readonly string[]
  /** Of a curve: the p99 that its steps must stay below. */
  readonly limitUs: number | undefined
  /** Its plan is that of `paceline profile`, whose user has flags instead of keys. */
  readonly isOfProfile: boolean
  readonly points: readonly Point[]
  /** The point that the answer comes from. */
  readonly chosen: Point
}

interface Point extends AnswerPoint {
  /** The iterations in `sequences`, and those in `counted`. */
  readonly all: readonly StageSummary[]
  readonly results: readonly StageSummary[]
}

/** Settings that only add load. Their steps show best as latency against the rate that they reached. */
const LOADS = ['concurrency', 'jobs', 'depth', 'io_rate']
/** Fewer iterations have no shape. */
const ITERATIONS_MIN = 3

export function chartOf(part: Part, headline: Reading): Chart | null {
  const { limitUs } = part
  const [first, second] = part.chosen.steps
  if (first === undefined) return byIteration(part, headline)
  const points = part.points.filter(({ repeat }) => repeat === part.chosen.repeat)
  // Turns without a pause, or without a loss, would only draw a line at 0.
  const isFlat = first.isTurn && points.every(({ metrics }) => readingIn(metrics, headline.name)?.value === 0)
  if (points.length < 2 || isFlat) return null
  const isLoad = LOADS.includes(first.setting) && metricOf(headline.name)?.ofOp !== undefined
  if (second !== undefined || first.setting === 'size' || (!isLoad && limitUs === undefined))
    return bySetting({ ...part, points }, headline)
  const steps = first.setting === 'io_rate' ? byPlannedRate(points) : points
  const lines = ['p99', 'p50'].map((name, at) => ({
    label: name,
    points: latencyByRate(steps, name, at === 0, limitUs),
  }))
  // Old results have no percentiles of several operations together.
  const drawn = lines[0]?.points.length ? lines : [{ label: 'mean', points: latencyByRate(steps, 'mean', true) }]
  const chart = latencyChart(`${part.name}: latency by rate, one point for each value of ${first.setting}`, drawn)
  if (limitUs === undefined) return chart
  const label = `limit: p99 below ${withoutZeros(formatMicroseconds(limitUs))}. Red steps broke it, or didn't reach their rate`
  return { ...chart, limit: { y: limitUs, label } }
}

/** A search tries its rates in any order. A list with several units, such as 500MiB/s and 1GiB/s, keeps the order of the plan. */
function byPlannedRate(points: readonly Point[]): readonly Point[] {
  const rateOf = ({ steps }: Point): string => steps[0]?.value ?? ''
  const units = new Set(points.map((point) => rateOf(point).replace(/^[\d.]+/, '')))
  if (units.size > 1) return points
  return points.toSorted((a, b) => Number.parseFloat(rateOf(a)) - Number.parseFloat(rateOf(b)))
}

export function latencyChart(title: string, lines: Chart['lines']): Chart {
  return { title, x: { title: 'operations per second' }, y: { unit: 'us', isLogarithmic: true }, lines }
}

function latencyByRate(points: readonly Point[], latency: string, isNamed: boolean, limitUs?: number): ChartPoint[] {
  return points.flatMap((point) => {
    const [x, y] = ['ops', latency].map((name) => readingIn(point.metrics, name)?.value)
    if (x === undefined || !y) return []
    if (!isNamed) return { x, y, text: '', isStrong: false }
    const { text, ...mark } = markOf(point, limitUs)
    return { x, y, text: `${point.steps[0]?.value}${text && ` (${text})`}`, ...mark }
  })
}

function markOf(
  { isKnee, isChosen, outside, limitedBy }: Point,
  limitUs: number | undefined,
): Omit<ChartPoint, 'x' | 'y'> {
  if (outside !== undefined) return { text: '', isStrong: false, tone: 'bad' }
  if (isChosen && limitUs !== undefined) return { text: 'best', isStrong: true, tone: 'good' }
  if (limitedBy !== undefined) return { text: 'peak', isStrong: true }
  return { text: isKnee ? 'knee' : '', isStrong: isKnee }
}

/** The first setting is the x axis, and each value of the second has a line. */
function bySetting({ name, points, chosen, limitUs }: Part, headline: Reading): Chart {
  const [first, second] = chosen.steps
  const shown =
    (hasSeveralSizes(points) && headline.name === 'ops' && readingIn(chosen.metrics, 'throughput')) || headline
  const title = metricOf(shown.name)?.title ?? shown.name
  const labels = [...new Set(points.map(({ steps }) => steps[0]?.value ?? ''))]
  const lines = [...Map.groupBy(points, ({ steps }) => steps[1]?.value)].map(([value, own]) => ({
    label: second === undefined ? title : `${second.setting} ${value}`,
    points: own.flatMap((point) => {
      const y = readingIn(point.metrics, shown.name)?.value
      return y === undefined ? [] : [{ x: labels.indexOf(point.steps[0]?.value ?? ''), y, ...markOf(point, limitUs) }]
    }),
  }))
  return {
    title: `${name}: ${title} by ${first?.setting}`,
    x: { title: first?.setting ?? '', labels },
    y: { unit: shown.unit },
    lines,
  }
}

/** Operations of different sizes are compared by their throughput, not by their number. */
function hasSeveralSizes(points: readonly Point[]): boolean {
  const sizes = points.map(
    ({ metrics }) => (readingIn(metrics, 'throughput')?.value ?? 0) / (readingIn(metrics, 'ops')?.value || 1),
  )
  return Math.max(...sizes) > 1.5 * Math.min(...sizes)
}

function byIteration({ name, points, chosen }: Part, headline: Reading): Chart | null {
  const { repeat, all, counted, steady } = points.find((point) => point.steady !== null) ?? chosen
  if (repeat === null || all.length < (steady === null ? ITERATIONS_MIN : 2)) return null
  // Steadiness is judged by the rate, whatever the headline is.
  const shown = (steady !== null && readingIn(chosen.metrics, 'ops')) || headline
  const title = metricOf(shown.name)?.title ?? shown.name
  const values = all.flatMap(({ metrics, sequence }, x): ChartPoint[] => {
    const y = readingIn(metrics, shown.name)?.value
    return y === undefined ? [] : [{ x, y, text: '', isStrong: steady !== null && counted.includes(sequence) }]
  })
  const chart: Chart = {
    title: title.includes(repeat) ? `${name}: ${title}` : `${name}: ${title} by ${repeat}`,
    x: { title: repeat, labels: all.map((_, at) => `${at + 1}`) },
    y: { unit: shown.unit },
    lines: [{ label: title, points: values }],
  }
  const window = values.filter(({ isStrong }) => isStrong)
  if (steady === null || window.length === 0) return chart
  const mean = window.reduce((sum, { y }) => sum + y, 0) / window.length
  const half = (mean * steady.allowedRange) / 2
  const label = `allowed range: ${formatShare(steady.allowedRange)} of the mean of the last ${window.length} rounds`
  return {
    ...chart,
    band: {
      from: window[0]?.x ?? 0,
      to: window.at(-1)?.x ?? 0,
      low: Math.max(0, mean - half),
      high: mean + half,
      label,
    },
  }
}
