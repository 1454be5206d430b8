/** The one chart of a sweep: what it shows at first, what the reader can choose, and its axes. */

import { describe, expect, it } from 'vitest'
import { xAxis, yAxis } from '../../../../src/report/page/charts/axes.ts'
import { choicesAcross, joinedPhases, sweepChart } from '../../../../src/report/page/charts/sweep-view.ts'
import type { Chart } from '../../../../src/report/shown.ts'
import { shownSweeps } from '../../../../src/report/study/chart-figures.ts'
import type { ShownSweep } from '../../../../src/report/study/chart-types.ts'
import type { Sweep, SweepAxis, SweepPoint } from '../../../../src/report/study/types.ts'
import { usualChart } from '../../usual-chart.ts'

type Figures = SweepPoint['figures']

function axisOf(key: string, ...amounts: number[]): SweepAxis {
  return {
    key,
    title: key,
    values: amounts.map((amount) => ({ amount, text: `${amount}`, words: `${key} ${amount}` })),
  }
}

/** A point for each group and each combination of values. */
function sweepOf(
  groups: readonly string[],
  axes: readonly SweepAxis[],
  figuresOf: (group: number, ...amounts: number[]) => Figures,
  more: Partial<Sweep> = {},
): ShownSweep {
  const places = axes.reduce<number[][]>(
    (all, { values }) => all.flatMap((at) => values.map((_, index) => [...at, index])),
    [[]],
  )
  const points = groups.flatMap((group, groupAt) =>
    places.map((at) => {
      const amounts = at.map((index, axis) => axes[axis]?.values[index]?.amount ?? 0)
      return { group, at, figures: figuresOf(groupAt, ...amounts) }
    }),
  )

  const [shown] = shownSweeps([{ phase: 'get', load: 'gets', headline: 'ops', axes, points, ...more }])
  if (shown === undefined) throw new Error('The sweep has nothing to draw')
  return shown
}

function linesIn({ lines }: Chart): (string | number)[][] {
  return lines.map(({ label, points }) => [label, ...points.map(({ y }) => y)])
}

const DEPTHS = axisOf('depth', 1, 8, 64)
const SIZES = axisOf('size', 4, 64)
const bySize = (group: number, depth = 0, size = 0): Figures => ({
  ops: depth + group,
  throughput: depth * size,
  p99: 1000 * depth,
})

describe('the usual view', () => {
  it('has the headline along the first axis, with a line for each group', () => {
    const chart = usualChart(sweepOf(['old', 'new'], [DEPTHS], bySize))

    expect(chart).toMatchObject({ title: 'get: IOPS by depth', load: 'gets', x: { labels: ['1', '8', '64'] } })
    expect(linesIn(chart)).toEqual([
      ['old', 1, 8, 64],
      ['new', 2, 9, 65],
    ])
  })

  it('compares sizes by their throughput, in one colour for each size and one kind of dashes for each group', () => {
    const chart = usualChart(sweepOf(['old', 'new'], [DEPTHS, SIZES], bySize))

    expect(chart.title).toBe('get: throughput by depth')
    expect(chart.lines.map(({ label, style }) => [label, style?.colour, style?.dashes])).toEqual([
      ['old, size 4', 0, 0],
      ['old, size 64', 1, 0],
      ['new, size 4', 0, 1],
      ['new, size 64', 1, 1],
    ])
  })

  it('shows one value of an axis that would make too many lines, and names that value', () => {
    const chart = usualChart(sweepOf(['a', 'b', 'c'], [DEPTHS, axisOf('size', 1, 2, 4, 8, 16)], bySize))

    expect(chart.load).toBe('gets, size 16')
    expect(linesIn(chart)[0]).toEqual(['a', 16, 128, 1024])
  })

  it('of loads that fill few places of their grid is never empty', () => {
    const many = Array.from({ length: 13 }, (_, at) => at + 1)
    const grid = sweepOf([''], [DEPTHS, axisOf('size', ...many), axisOf('jobs', ...many)], bySize)
    const points = grid.points.filter(({ at: [, size = 0, jobs = 0] }) => size + jobs === 12)

    expect(linesIn(usualChart({ ...grid, points }))).toEqual([['jobs 1', 13, 104, 832]])
  })

  it('of fixed rates has the latency against the rate that they reached', () => {
    const rates = axisOf('io_rate', 100, 200, 400)
    const chart = usualChart(sweepOf([''], [rates], (_, rate = 0) => ({ ops: Math.min(rate, 300), mean: 10 * rate })))

    expect(chart.title).toBe('get: mean latency by reached rate')
    expect(chart.lines[0]?.points.map(({ x, y, text, step }) => [x, y, text, step])).toEqual([
      [100, 1000, '1.00 ms', 'io_rate 100'],
      [200, 2000, '2.00 ms', 'io_rate 200'],
      [300, 4000, '4.00 ms', 'io_rate 400'],
    ])
  })
})

it('the reader can choose any figure that was measured, and any axis', () => {
  const sweep = sweepOf([''], [DEPTHS, SIZES], bySize, { limitUs: 5000 })
  expect(sweep.figures.map(({ title }) => title)).toEqual(['IOPS', 'throughput', 'p99 latency'])
  expect(choicesAcross(sweep)).toEqual([
    { axis: 0, isByRate: false },
    { axis: 0, isByRate: true },
    { axis: 1, isByRate: false },
  ])

  const charts = sweep.figures.map((figure) => sweepChart(sweep, { figure, axis: 1, isByRate: false, only: [1, null] }))
  expect(charts.map(({ load }) => load)).toEqual(Array(3).fill('gets, depth 8'))
  expect(charts.flatMap(linesIn)).toEqual([
    ['IOPS', 8, 8],
    ['throughput', 32, 512],
    ['p99 latency', 8000, 8000],
  ])
  expect(charts.map(({ limit }) => limit?.y)).toEqual([undefined, undefined, 5000])
})

it('an unknown figure has no point, instead of one at 0', () => {
  const sweep = sweepOf([''], [DEPTHS], (_, depth = 0): Figures => (depth === 8 ? {} : { ops: depth }))
  expect(usualChart(sweep).lines[0]?.points.map(({ x }) => x)).toEqual([0, 2])
})

it('scaling has its ideal, which is straight, and starts from the fewest agents', () => {
  const sweep = sweepOf([''], [axisOf('agents', 2, 4, 16)], (_, agents = 0) => ({
    ops: Math.min(50 * agents, 200),
    mean: 1,
  }))
  const chart = usualChart(sweep)

  expect(chart.x.positions).toEqual([2, 4, 16])
  expect(chart.lines[0]?.points.map(({ ideal }) => ideal)).toEqual([100, 200, 800])
  expect(chart.lines[0]?.points.at(-1)?.text).toBe('200 (25 % of ideal)')

  const latency = sweepChart(sweep, {
    figure: sweep.figures[1] ?? sweep.figures[0],
    axis: 0,
    isByRate: false,
    only: [],
  })
  expect(latency.lines[0]?.points.some(({ ideal }) => ideal !== undefined)).toBe(false)
})

it('puts and gets along the same axis can share a chart, which names both loads', () => {
  const phase = (name: string, axis: SweepAxis): ShownSweep =>
    sweepOf([''], [axis], (_, size = 0) => ({ throughput: name.length * size }), {
      phase: name,
      load: `${name}s at depth 8`,
    })
  const charts = joinedPhases([phase('put', SIZES), phase('list', DEPTHS), phase('read', SIZES)]).map(usualChart)

  expect(charts.map(({ title, load }) => [title, load])).toEqual([
    ['put and read: throughput by size', 'puts and reads at depth 8'],
    ['list: throughput by depth', 'lists at depth 8'],
  ])
  expect(charts.slice(0, 1).flatMap(linesIn)).toEqual([
    ['put', 12, 192],
    ['read', 16, 256],
  ])
})

describe('axes', () => {
  it.each([1, 1.5, 4, 6, 30, 1000])('show 20 %% of a latency whose values span a factor of %d', (factor) => {
    const sweep = sweepOf(['old', 'new'], [axisOf('io_rate', 1, 2)], (group, rate = 0) => ({
      ops: rate,
      mean: 1100 * (group === 0 ? 1.2 : 1) * (rate === 1 ? 1 : factor),
    }))
    const { share, marks } = yAxis(usualChart(sweep))

    expect(share(1320) - share(1100)).toBeGreaterThan(0.02)
    expect(share(1320 * factor)).toBeGreaterThan(0.85)
    expect(marks.length).toBeGreaterThan(2)
    expect(marks.every(([value]) => share(value) >= 0 && share(value) <= 1)).toBe(true)
  })

  it('keep the distances of amounts, and leave out labels that would touch', () => {
    const chart = usualChart(sweepOf([''], [axisOf('depth', 1, 2, 64, 65)], bySize))
    const { share, marks } = xAxis(chart, 600)

    expect((share(2) - share(1)) / (share(1) - share(0))).toBeCloseTo(5)
    expect(marks.map(([, text]) => text)).toEqual(['1', '2', '64'])
  })
})
