/** The axes of a curve chart: where a value is, and which values have a mark. Pure. */

import { formatAxisTime, formatValue, withoutZeros } from '../../../shared/format.ts'
import type { Chart, ChartX } from '../../shown.ts'
import { TIME_STEPS } from '../clock.ts'

type Unit = Chart['y']['unit']
type Mark = readonly [value: number, text: string]

export interface Axis {
  /** Where a value is, from 0 to 1. */
  share(value: number): number
  readonly marks: readonly Mark[]
}

/** Of a character, about, CSS pixels. */
export const LETTER_WIDTH = 7.6
/** Room for a mark of a number on the x axis, CSS pixels. */
const TICK_WIDTH = 84
/** Longer labels are cut. The table has them whole. */
const LABEL_LETTERS_MAX = 24
/** A label reaches this far beyond an end of the x axis, and is then moved inwards, CSS pixels. */
const OVERHANG = 20
const Y_MARKS_MAX = 7
/** The ideal is cut off at this many times the highest value, so that it doesn't flatten the measured lines. */
const IDEAL_FACTOR_MAX = 2

/** Returns the scale and the marks of a chart's x axis, which is `width` CSS pixels long. */
export function xAxis({ x, lines }: Chart, width: number): Axis {
  if (x.labels !== undefined) return labelledAxis(x.labels, x.positions, width)

  const { unit = 'ops/s' } = x
  const highest = highestOf(lines.flatMap(({ points }) => points.map((point) => point.x))) || 1
  const most = Math.min(10, width / TICK_WIDTH)
  if (unit !== 's') return linearAxis(highest * 1.05, unit, most)

  const step = TIME_STEPS.find((one) => one * most >= highest) ?? highest
  return { share: (value) => value / highest, marks: multiples(step, highest).map((at) => [at, formatAxisTime(at)]) }
}

/** Returns the scale and the marks of a chart's y axis: linear from 0, or logarithmic if the chart asks for that and no value is 0. */
export function yAxis({ y: { unit, isLogarithmic }, lines, band, limit }: Chart): Axis {
  const points = lines.flatMap((line) => line.points)
  const measured = points.map(({ y }) => y)
  const ideal = Math.min(highestOf(points.map((point) => point.ideal ?? 0)), IDEAL_FACTOR_MAX * highestOf(measured))
  const values = [...measured, ...[limit?.y, band?.high, ideal].flatMap((value) => value || [])]

  const highest = highestOf(values)
  const lowest = values.reduce((least, value) => Math.min(least, value), highest)
  if (isLogarithmic && lowest > 0) return logarithmicAxis(lowest, highest, unit)
  return linearAxis(highest * 1.08 || 1, unit, unit === 'count' ? Math.min(Y_MARKS_MAX, highest) : Y_MARKS_MAX)
}

/** Returns the text for a position on the x axis: its label, or the value with its unit. */
export function xText({ labels, unit = 'ops/s' }: ChartX, x: number): string {
  return labels?.[x] ?? formatValue(x, unit)
}

function highestOf(values: readonly number[]): number {
  return values.reduce((most, value) => Math.max(most, value), 0)
}

/** A label that would touch the one before it is left out. */
function labelledAxis(labels: readonly string[], positions: ChartX['positions'], width: number): Axis {
  const [first = 0, last = labels.length - 1] = [positions?.[0], positions?.at(-1)]
  const inset = positions === undefined || labels.length < 2 ? 0.5 / labels.length : 0.06
  const share = (x: number): number => inset + ((1 - 2 * inset) * ((positions?.[x] ?? x) - first)) / (last - first || 1)

  const marks: Mark[] = []
  let free = Number.NEGATIVE_INFINITY
  for (const [at, label] of labels.entries()) {
    const letters = [...label]
    const text = letters.length > LABEL_LETTERS_MAX ? `${letters.slice(0, LABEL_LETTERS_MAX - 1).join('')}…` : label
    const room = (text.length + 1.5) * LETTER_WIDTH
    const left = Math.max(-OVERHANG, Math.min(width + OVERHANG - room, share(at) * width - room / 2))
    if (left < free) continue
    marks.push([at, text])
    free = left + room
  }
  return { share, marks }
}

/** From 0, in at most `most` round steps. */
function linearAxis(end: number, unit: Unit, most: number): Axis {
  const scale = writtenScale(end, unit)
  const least = end / scale / Math.max(1, most)
  const power = 10 ** Math.floor(Math.log10(least))
  const step = ([1, 2, 5].find((one) => one * power >= least) ?? 10) * power
  return { share: (value) => value / end, marks: multiples(step * scale, end).map((value) => markAt(value, unit)) }
}

/** It ends just beyond the values, not at powers of ten, which could leave most of the chart empty. */
function logarithmicAxis(lowest: number, highest: number, unit: Unit): Axis {
  const margin = Math.max(1.1, (highest / lowest) ** 0.08)
  const [low, high] = [lowest / margin, highest * margin]
  const share = (value: number): number => Math.log(value / low) / Math.log(high / low)

  // Throughput has binary units, so powers of two are round in all of them.
  const base = unit === 'MiB/s' ? 2 : 10
  const first = Math.floor(Math.log(low) / Math.log(base))
  const powers = Array.from(
    { length: Math.ceil(Math.log(high / low) / Math.log(base)) + 2 },
    (_, at) => base ** (first + at),
  )
  const within = (factors: readonly number[]): number[] =>
    powers.flatMap((power) => factors.map((factor) => factor * power)).filter((value) => value >= low && value <= high)

  const choices =
    base === 2
      ? [
          [1, 1.25, 1.5, 1.75],
          [1, 1.5],
        ]
      : [
          [1, 1.5, 2, 3, 4, 5, 7],
          [1, 2, 5],
          [1, 3],
        ]
  const values = choices.map(within).find(({ length }) => length <= Y_MARKS_MAX + 2) ?? within([1])
  if (values.length < 3) return { share, marks: linearAxis(high, unit, 20).marks.filter(([value]) => value >= low) }

  const each = Math.ceil(values.length / (Y_MARKS_MAX + 2))
  return { share, marks: values.filter((_, at) => at % each === 0).map((value) => markAt(value, unit)) }
}

/** Marks of a throughput are round in the unit that they are written in: KiB/s, MiB/s or GiB/s. */
function writtenScale(end: number, unit: Unit): number {
  return unit === 'MiB/s' ? 1024 ** Math.floor(Math.log2(end / 2) / 10) : 1
}

function multiples(step: number, end: number): number[] {
  return Array.from({ length: Math.floor(end / step + 1e-9) + 1 }, (_, at) => at * step)
}

function markAt(value: number, unit: Unit): Mark {
  return [value, value === 0 ? '0' : withoutZeros(formatValue(Number(value.toPrecision(12)), unit))]
}
