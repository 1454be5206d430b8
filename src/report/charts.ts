/** The chart of an answer: its rounds and runs. Pure. */

import { type MetricExpectation, metricOf, type Reading, readingIn, type Verdict } from '../criteria/mod.ts'
import type { Measurement } from '../results/mod.ts'
import { formatShare } from '../shared/format.ts'
import type { Chart, ChartPoint } from './shown.ts'

/** What a stage, or one part of it, measured. */
export interface ChartedPart {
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
  /** The limits of which the first chooses the metric of a headline. */
  readonly headlineLimits: readonly MetricExpectation[]
  readonly points: readonly Measurement[]
  /** The step that the headline comes from, and the one that `expect` judges. See `Curve`. */
  readonly chosen: Measurement
  readonly judged: Measurement
}

/** Fewer iterations have no shape. */
const ITERATIONS_MIN = 3

/**
 * Returns the chart of a stage's headline figure in each of its rounds or runs. If the stage waits for a steady state, it shows the rate in
 * each round instead. Null if there are too few rounds or runs, or if the stage has steps, which are drawn as a sweep.
 */
export function chartOf({ name, points, chosen }: ChartedPart, headline: Reading): Chart | null {
  if (chosen.steps.length > 0) return null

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
    y: { title, unit: shown.unit },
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
