/** Makes the chart of a sweep that the reader has chosen: any figure against any part of the load. Pure. */

import { formatMicroseconds, formatPercent, formatValue, withoutZeros } from '../../../shared/format.ts'
import type { Chart, ChartLine, ChartPoint, ChartX } from '../../shown.ts'
import type { ChartFigure, ShownSweep } from '../../study/chart-types.ts'
import type { SweepAxis, SweepPoint } from '../../study/types.ts'

export interface Across {
  /** Index of the axis that each line follows. */
  readonly axis: number
  /** The x of a point is the rate that it reached, instead of its value of that axis. */
  readonly isByRate: boolean
}

export interface SweepView extends Across {
  readonly figure: ChartFigure
  /** For each other axis: the index of the only value to show, or null for a line for each value. */
  readonly only: readonly (number | null)[]
  /** Default: whichever fits the values. */
  readonly isLogarithmic?: boolean | undefined
}

/** The key of the only axis of a rate over time. */
export const TIME = 'time'

/** Parts that only add load, so latency against the reached rate says something. */
const ADDING = ['io_rate', 'concurrency', 'depth', 'jobs', 'agents']
const SIZES = ['size', 'block_size']
/** With more lines, the usual view shows only one value of an axis. */
const LINES_MAX = 12
/** With more lines, the values beside the points would cover each other. */
const LINES_WITH_VALUES_MAX = 4
/** A wider range of values gets a logarithmic axis, on which 20 % look the same at both ends. */
const LINEAR_RANGE_MAX = { latency: 5, other: 50, x: 8 }

/**
 * Returns what a sweep's x axis can be: each parameter of the load that varies. A parameter that only adds load, such as the queue depth,
 * is offered a second time with the reached rate on the axis, if the sweep has rates and latencies.
 */
export function choicesAcross(sweep: ShownSweep): Across[] {
  const hasBoth = sweep.figures.some(isLatency) && rateOf(sweep) !== undefined

  return sweep.axes.flatMap(({ key }, axis) => {
    const byRate = hasBoth && ADDING.includes(key) ? [{ axis, isByRate: true }] : []
    return [{ axis, isByRate: false }, ...byRate]
  })
}

/**
 * Returns the default x axis of a sweep: its first axis, or the reached rate if it has fixed rates or a limit, which ask how the latency
 * grows with the rate.
 */
export function usualAcross(sweep: ShownSweep): Across {
  const asksForLatency = sweep.axes[0]?.key === 'io_rate' || sweep.limitUs !== undefined || sweep.isSearch === true
  const canBeByRate = choicesAcross(sweep).some(({ axis, isByRate }) => axis === 0 && isByRate)
  return { axis: 0, isByRate: asksForLatency && canBeByRate && isOfSpeed(sweep) }
}

/** Returns the figures that the y axis can show with this x axis: all of them, or only latencies against the reached rate. */
export function figuresFor({ figures }: ShownSweep, { isByRate }: Across): readonly ChartFigure[] {
  return isByRate ? figures.filter(isLatency) : figures
}

/**
 * Returns the default figure for a sweep's y axis: a latency against the reached rate or with a neighbour, and otherwise the headline, with
 * throughput in place of IOPS if sizes vary.
 */
export function usualFigure(sweep: ShownSweep, across: Across): ChartFigure {
  const offered = figuresFor(sweep, across)
  // Operations of different sizes compete in throughput, not in their number.
  const hasSizes = sweep.axes.some(({ key }) => SIZES.includes(key))
  const wanted = [
    ...(across.isByRate ? [sweep.limitUs === undefined ? 'mean' : 'p99'] : []),
    // A load at a fixed rate has the same rate beside each neighbour.
    ...(sweep.axes.some(({ key }) => key === 'beside') ? ['p99'] : []),
    ...(hasSizes && sweep.headline === 'ops' ? ['throughput'] : []),
    sweep.headline,
  ]
  const [first] = wanted.flatMap((metric) => offered.filter((figure) => figure.metric === metric))
  return first ?? offered[0] ?? sweep.figures[0]
}

/**
 * Returns, for each axis of a sweep, the index of the only value that its chart shows by default, or null for all values. The x axis
 * `across` gets null, and so does each other axis that can have a line for each value within 12 lines in all. The remaining axes show only
 * their value with the most points.
 */
export function usualOnly({ axes, points }: ShownSweep, across: number): (number | null)[] {
  const drawn: number[] = []
  let shown = points

  return axes.map((_, axis) => {
    if (axis === across) return null
    const lines = new Set(shown.map(({ group, at }) => [group, at[axis], ...drawn.map((one) => at[one])].join('\n')))
    if (lines.size <= LINES_MAX) {
      drawn.push(axis)
      return null
    }

    const byValue = [...Map.groupBy(shown, ({ at }) => at[axis] ?? 0)]
    const [[value = 0, own = []] = []] = byValue.sort(([a, ofA], [b, ofB]) => ofB.length - ofA.length || b - a)
    shown = own
    return value
  })
}

/**
 * Returns the data of a sweep's chart for one view: the chosen figure against the chosen axis, with a line for each group and other value.
 */
export function sweepChart(sweep: ShownSweep, view: SweepView): Chart {
  const { figure, only, isByRate } = view
  const axis = sweep.axes[view.axis] ?? { key: '', title: '', values: [] }
  const rate = isByRate ? rateOf(sweep) : undefined

  const points = sweep.points.filter(
    ({ at, figures }) =>
      only.every((value, index) => value === null || index === view.axis || at[index] === value) &&
      figures[figure.metric] !== undefined &&
      (rate === undefined || figures[rate.metric] !== undefined),
  )
  const lines = linesOf(sweep, view, points)
  const limitUs = figure.metric === 'p99' ? sweep.limitUs : undefined
  const values = [...points.map(({ figures }) => figures[figure.metric] ?? 0), ...(limitUs ? [limitUs] : [])]

  const fixed = sweep.axes.flatMap((one, index) => (index !== view.axis && one.values[only[index] ?? -1]?.words) || [])
  const by = axis.key === TIME ? 'over time' : `by ${rate === undefined ? axis.title : 'reached rate'}`

  return {
    title: `${sweep.phase}: ${figure.title} ${by}`,
    load: [sweep.load, ...fixed].filter((words) => words !== '').join(', '),
    x: rate === undefined ? xOf(axis) : { title: `reached ${rate.title}`, unit: rate.unit },
    y: { title: figure.title, unit: figure.unit, isLogarithmic: isLogarithmic(values, view, axis) },
    lines,
    tones: tonesOf(sweep, points),
    ...(limitUs !== undefined && { limit: { y: limitUs, label: `limit: ${limitText(limitUs)}` } }),
  }
}

function isLatency({ kind }: ChartFigure): boolean {
  return kind === 'latency'
}

/** False if the stage asks for something else, such as its longest pause. */
function isOfSpeed({ figures, headline }: ShownSweep): boolean {
  return figures.find(({ metric }) => metric === headline)?.kind !== 'other'
}

function rateOf({ figures, headline }: ShownSweep): ChartFigure | undefined {
  return figures.find(({ metric }) => metric === (headline === 'throughput' ? headline : 'ops'))
}

function limitText(limitUs: number): string {
  return `p99 below ${withoutZeros(formatMicroseconds(limitUs))}`
}

function isLogarithmic(values: readonly number[], view: SweepView, { key }: SweepAxis): boolean {
  const lowest = values.reduce((least, value) => Math.min(least, value), Number.POSITIVE_INFINITY)
  if (values.length === 0 || lowest <= 0) return false
  if (view.isLogarithmic !== undefined) return view.isLogarithmic

  // The ideal of scaling is a straight line, and a pause goes down to the axis.
  if (view.figure.kind === 'rate' && (key === 'agents' || key === TIME)) return false
  const range = isLatency(view.figure) ? LINEAR_RANGE_MAX.latency : LINEAR_RANGE_MAX.other
  return values.some((value) => value > range * lowest)
}

/** Amounts keep their distances: 1, 2, 4 agents on a linear axis, and depths of 1, 8, 64 on a logarithmic one. */
function xOf({ key, title, values }: SweepAxis): ChartX {
  if (key === TIME) return { title, unit: 's' }

  const labels = values.map(({ text }) => text)
  const amounts = values.map(({ amount }) => amount ?? Number.NaN)
  const isAscending = amounts.every((amount, at) => amount > (amounts[at - 1] ?? -1))
  if (!isAscending) return { title, labels }

  const [first = 0] = amounts
  const isWide = key !== 'agents' && first > 0 && (amounts.at(-1) ?? 0) >= LINEAR_RANGE_MAX.x * first
  return { title, labels, positions: isWide ? amounts.map(Math.log2) : amounts }
}

/** A line for each group and for each value of the other axes. With both, values have colours and groups have dashes. */
function linesOf(sweep: ShownSweep, view: SweepView, points: readonly SweepPoint[]): ChartLine[] {
  const others = [...sweep.axes.keys()].filter((axis) => axis !== view.axis && (view.only[axis] ?? null) === null)
  const wordsOf = ({ at }: SweepPoint): string =>
    others.map((axis) => sweep.axes[axis]?.values[at[axis] ?? -1]?.words).join(', ')
  const inOrder = (a: SweepPoint, b: SweepPoint): number =>
    [...others, view.axis].map((axis) => (a.at[axis] ?? 0) - (b.at[axis] ?? 0)).find((gap) => gap !== 0) ?? 0

  const groups = [...new Set(sweep.points.map(({ group }) => group))]
  const byGroup = Map.groupBy(points.toSorted(inOrder), ({ group }) => group)
  const kinds = [...new Set(points.toSorted(inOrder).map(wordsOf))]
  const hasValues = byGroup.size * kinds.length <= LINES_WITH_VALUES_MAX

  return groups.flatMap((group, groupAt) =>
    [...Map.groupBy(byGroup.get(group) ?? [], wordsOf)].map(([words, own]) => ({
      label: [group, words].filter((part) => part !== '').join(', ') || view.figure.title,
      points: own.map((point) => pointOf(point, own[0] ?? point, sweep, view, hasValues)),
      style: kinds.length > 1 ? { colour: kinds.indexOf(words), dashes: groupAt } : { colour: groupAt, dashes: 0 },
    })),
  )
}

/** `first`: of its line. */
function pointOf(
  point: SweepPoint,
  first: SweepPoint,
  sweep: ShownSweep,
  { axis, figure, isByRate }: SweepView,
  hasValues: boolean,
): ChartPoint {
  const { key, values = [] } = sweep.axes[axis] ?? {}
  const index = point.at[axis] ?? 0
  const y = point.figures[figure.metric] ?? 0
  if (key === TIME) return { x: values[index]?.amount ?? 0, y, text: '', isStrong: false }

  const { mark } = point
  const marked = { isStrong: mark !== undefined, tone: point.tone ?? (mark === 'best' ? 'good' : undefined) } as const
  const value = hasValues ? formatValue(y, figure.unit) : ''
  if (isByRate) {
    const x = point.figures[rateOf(sweep)?.metric ?? ''] ?? 0
    const step = values[index]?.words ?? ''
    // The x axis already says a fixed rate, unless the load may have missed it.
    const planned = point.tone === undefined ? undefined : `${step} planned`
    const text =
      key === 'io_rate' ? textOf(value, [planned, mark]) : textOf([value, step].filter(Boolean).join(' at '), [mark])
    return { x, y, step, text, ...marked }
  }

  const growth = (values[index]?.amount ?? 0) / (values[first.at[axis] ?? 0]?.amount ?? 0)
  const ideal = growth * (first.figures[figure.metric] ?? 0)
  const scales = key === 'agents' && figure.kind === 'rate' && ideal > 0 && Number.isFinite(ideal)
  const share = scales && hasValues && point !== first ? `${formatPercent(y / ideal)} of ideal` : undefined
  return { x: index, y, text: textOf(value, [share, mark]), ...marked, ...(scales && { ideal }) }
}

/** "1,600 (knee)". */
function textOf(value: string, remarks: readonly (string | undefined)[]): string {
  const remark = remarks.filter(Boolean).join(', ')
  return value === '' || remark === '' ? value + remark : `${value} (${remark})`
}

function tonesOf({ limitUs }: ShownSweep, points: readonly SweepPoint[]): NonNullable<Chart['tones']> {
  const bad = limitUs === undefined ? 'failed' : `missed its rate or the limit of ${limitText(limitUs)}`
  const all = [
    { tone: 'bad', label: bad },
    { tone: 'warning', label: "this load was degraded, or didn't end" },
  ] as const
  return all.filter(({ tone }) => points.some((point) => point.tone === tone))
}

/** Joins sweeps along the same axes into one, with a line for each phase: puts and gets by size. Other sweeps stay as they are. */
export function joinedPhases(sweeps: readonly ShownSweep[]): ShownSweep[] {
  const kindOf = ({ axes, limitUs, isSearch, headline, figures }: ShownSweep): string =>
    JSON.stringify([
      axes,
      limitUs,
      isSearch,
      figures.find(({ metric }) => metric === headline)?.kind === 'other' && headline,
    ])

  return [...Map.groupBy(sweeps, kindOf).values()].flatMap((same) => {
    const [first] = same
    const phases = new Set(same.map(({ phase }) => phase))
    if (first === undefined || same.length === 1 || phases.size < same.length) return same

    const values = same.map(({ phase }) => ({ text: phase, words: phase, amount: null }))
    const figures = new Map(same.flatMap((one) => one.figures).map((figure) => [figure.metric, figure]))
    figures.delete(first.figures[0].metric)
    return {
      ...first,
      phase: [...phases].join(' and '),
      load: joinedLoads(same.map(({ load }) => load)),
      axes: [...first.axes, { key: 'phase', title: 'phase', values }],
      figures: [first.figures[0], ...figures.values()],
      points: same.flatMap(({ points }, phase) => points.map((point) => ({ ...point, at: [...point.at, phase] }))),
    } satisfies ShownSweep
  })
}

/** Loads that differ in one word share the others: "4 KiB puts and gets at depth 8". */
function joinedLoads(loads: readonly string[]): string {
  const all = loads.map((load) => load.split(' '))
  const [first = []] = all
  const choices = first.map((_, at) => [...new Set(all.map((words) => words[at]))])

  const isAlike =
    all.every(({ length }) => length === first.length) && choices.filter(({ length }) => length > 1).length < 2
  return isAlike ? choices.map((words) => words.join(' and ')).join(' ') : loads.join('; ')
}
