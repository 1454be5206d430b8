/** A line chart. Mouse and keyboard can hide its lines and read its points. */

import type UPlot from 'uplot'
import { formatAxisTime, withoutZeros } from '../../../shared/format.ts'
import type { Chart } from '../../shown.ts'
import { fill, h, isolateRightToLeft } from '../dom.ts'
import { colour, dashOf, lineName, swatch } from '../theme.ts'
import { keepAcrossRedraws, paperWidth } from '../view.ts'
import { type Clipping, clippingOf, HEADROOM } from './clipping.ts'
import { type Cells, drawCells, keyOfCells, rangeOfCells, readCells } from './heat-cells.ts'
import { pictureButton } from './picture.ts'
import { TIME_STEPS } from './scale.ts'

/**
 * `values` are drawn; `shown`, if given, are the numbers at the cursor (stacked lines are drawn above their own value).
 */
export interface ChartLine {
  readonly label: string
  readonly values: readonly (number | null)[]
  readonly shown?: readonly (number | null)[]
  readonly index: number
  readonly filled?: boolean
}

/**
 * A vertical line with a text at the position `at` of the x axis: the start of a stage, or if it is `strong`, an event such as a command.
 */
export interface Landmark {
  readonly at: number
  readonly text: string
  readonly strong: boolean
}

/**
 * `formatTick` formats the marks of the y axis. `ticks`, if given, are the only positions for marks on the x axis.
 */
export interface ChartSpec extends Pick<Chart, 'limit'> {
  readonly title: string
  /** The loads of its stages, in words. */
  readonly load?: string | undefined
  readonly xs: readonly number[]
  readonly lines: readonly ChartLine[]
  readonly formatX: (x: number) => string
  readonly formatY: (y: number) => string
  readonly formatTick: (y: number) => string
  readonly ticks?: readonly number[]
  readonly logarithmic?: boolean
  readonly stepped?: boolean
  readonly isTime?: boolean
  /** The total of the lines at each of `xs`. It is shown at the cursor, above their values. */
  readonly total?: readonly (number | null)[]
  readonly landmarks?: readonly Landmark[]
  readonly shades?: readonly Shade[]
  readonly titleX: string
  readonly titleY?: string
  /** CSS pixels. */
  readonly height?: number
  /** Makes it a heat map. Its lines are then only read at the cursor. */
  readonly cells?: Cells
  /** For each of `xs`, whether its values must fit. Default: all must. */
  readonly setsScale?: readonly boolean[]
}

/** The document loads the library before this script. */
declare const uPlot: typeof UPlot

/** A time in which the storage didn't work as usual. */
export interface Shade {
  readonly kind: keyof typeof SHADES
  readonly from: number
  readonly to: number
  /** For the legend. Default: that of its kind. */
  readonly text?: string
}

/** chart.css has the same colours, for the legend. */
const SHADES = {
  pause: { text: 'the storage paused', colour: 'warning', opacity: 0.25 },
  outage: { text: "some objects couldn't be used", colour: 'warning', opacity: 0.12 },
  recovery: { text: 'from a command until the load was back', colour: 'accent', opacity: 0.08 },
  change: { text: 'the rate changed', colour: 'leads', opacity: 0.12 },
  errors: { text: 'operations failed', colour: 'bad', opacity: 0.08 },
}
/** Of the bar that marks a time of errors, CSS pixels. */
const ERROR_BAR = 5
/** Of the arrow above a part that is cut off, CSS pixels. */
const ARROW_HEIGHT = 8

const HEIGHT = 280
/** Room for the longest text on the x axis, CSS pixels. */
const TICK_WIDTH = 76
/** Between two lines where stages begin, CSS pixels. */
const LANDMARK_GAP = 6
/** Lines that are read at the cursor; of more, the highest. */
const READ_MAX = 10

/**
 * Draws an interactive line chart with uPlot. `label` must be unique on the page: by it, the chart keeps its zoom and its hidden lines when
 * the page is drawn again.
 */
export function lineChart(label: string, spec: ChartSpec): HTMLElement {
  return keepAcrossRedraws(
    label,
    () => newChart(label),
    (chart) => chart.update(spec),
  )
}

function newChart(label: string): { readonly element: HTMLElement; update(spec: ChartSpec): void } {
  const plot = h('div', { class: 'plot' })
  const legend = h('div', { class: 'legend lines', role: 'group', 'aria-label': `${label}: lines` })
  const readout = h('output', { class: 'readout', 'aria-live': 'polite', hidden: true })
  const title = h('h3')
  const load = h('p', { class: 'load' })
  const hint = `hint-${label.replaceAll(' ', '-')}`
  const frame = h(
    'div',
    { class: 'frame', tabindex: 0, role: 'group', 'aria-label': label, 'aria-describedby': hint, onkeydown: onKey },
    plot,
    readout,
    h(
      'span',
      { id: hint, class: 'unseen' },
      'Use the arrow keys to read the chart. A table with the same numbers follows.',
    ),
  )
  const png = pictureButton(label, () => spec?.title ?? label)
  const element = h(
    'div',
    { class: 'chart pictured' },
    h('div', { class: 'chart-head' }, title, png),
    load,
    frame,
    legend,
  )
  const hidden = new Set<string>()
  let spec: ChartSpec | null = null
  let chart: UPlot | null = null

  function onKey(event: Event): void {
    if (!(event instanceof KeyboardEvent) || chart === null || spec === null) return
    const step = { ArrowLeft: -1, ArrowRight: 1, PageUp: -10, PageDown: 10 }[event.key]
    if (step === undefined) return
    event.preventDefault()
    const last = spec.xs.length - 1
    const next = Math.min(last, Math.max(0, (chart.cursor.idx ?? (step > 0 ? -1 : last + 1)) + step))
    chart.setCursor({ left: chart.valToPos(spec.xs[next] ?? 0, 'x'), top: 1 })
  }

  function draw(): void {
    chart?.destroy()
    chart = null
    if (spec === null || spec.lines.length === 0) return
    chart = new uPlot(optionsOf(spec, paperWidth() ?? (plot.clientWidth || 600), hidden, read), dataOf(spec), plot)
    drawLegend(spec)
  }

  function drawLegend(current: ChartSpec): void {
    const clipping = clippingIn(current, hidden)
    fill(
      legend,
      current.cells && keyOfCells(current.cells),
      (current.cells ? [] : current.lines).map((line) =>
        h(
          'button',
          { type: 'button', 'aria-pressed': String(!hidden.has(line.label)), onclick: () => toggle(line) },
          swatch(line.index),
          line.label,
        ),
      ),
      [...new Map(current.shades?.map(({ kind, text = SHADES[kind].text }) => [text, kind]))].map(([text, kind]) =>
        h('span', {}, h('i', { class: `shade ${kind}` }), text),
      ),
      current.limit && h('span', {}, h('i', { class: 'shade limit' }), current.limit.label),
      clipping && h('span', {}, `▲ cut off: stages that aren't measured reach ${current.formatY(clipping.peak)}`),
    )
  }

  function toggle(line: ChartLine): void {
    if (!hidden.delete(line.label)) hidden.add(line.label)
    draw()
  }

  /** Shows the values at the cursor beside it, on the side with more room. */
  function read(at: number | null | undefined): void {
    const current = spec
    const x = at === null || at === undefined ? undefined : current?.xs[at]
    if (current === null || chart === null || x === undefined || at === null || at === undefined) {
      readout.hidden = true
      return
    }
    const values = current.lines.flatMap((line) => {
      const value = (line.shown ?? line.values)[at]
      return value === null || value === undefined || hidden.has(line.label) ? [] : [{ line, value }]
    })
    const shown = values.length <= READ_MAX ? values : [...values].sort((a, b) => b.value - a.value).slice(0, READ_MAX)
    const total = current.total?.[at]
    fill(
      readout,
      h('b', {}, current.formatX(x)),
      typeof total === 'number' && values.length > 1 && h('span', {}, 'Total ', h('b', {}, current.formatY(total))),
      shown.map(({ line, value }) =>
        h('span', {}, swatch(line.index), `${line.label} `, h('b', {}, current.formatY(value))),
      ),
      values.length > shown.length && h('span', {}, `and ${values.length - shown.length} more`),
      current.cells && readCells(current.cells, at),
    )
    const cursor = chart.bbox.left / devicePixelRatio + (chart.cursor.left ?? 0)
    const isRight = cursor < plot.clientWidth / 2
    readout.style.left = isRight ? `${cursor + 14}px` : 'auto'
    readout.style.right = isRight ? 'auto' : `${plot.clientWidth - cursor + 14}px`
    readout.hidden = values.length === 0
  }

  new ResizeObserver(() => {
    if (chart !== null && paperWidth() === null && plot.clientWidth > 0 && chart.width !== plot.clientWidth) {
      chart.setSize({ width: plot.clientWidth, height: chart.height })
    }
  }).observe(plot)
  let drawn = { shape: '', data: '' }
  return {
    element,
    update(fresh: ChartSpec) {
      const now = { shape: shapeOf(fresh, clippingIn(fresh, hidden)), data: JSON.stringify(dataOf(fresh)) }
      spec = fresh
      title.textContent = fresh.title
      fill(load, fresh.load)
      if (now.shape !== drawn.shape) draw()
      // Setting the same data again would undo the reader's zoom.
      else if (now.data !== drawn.data) chart?.setData(dataOf(fresh))
      drawn = now
      element.hidden = fresh.lines.length === 0
    },
  }
}

function shapeOf(
  { lines, logarithmic, ticks, landmarks, shades, title, cells }: ChartSpec,
  clipping: Clipping | null,
): string {
  // The colour stands for the theme.
  return JSON.stringify([
    lines.map(({ label }) => label),
    logarithmic,
    ticks,
    landmarks,
    shades,
    clipping,
    title,
    cells?.columns.length,
    colour('text'),
    paperWidth(),
  ])
}

function clippingIn({ xs, lines, setsScale }: ChartSpec, hidden: ReadonlySet<string>): Clipping | null {
  if (setsScale === undefined) return null

  const shown = lines.filter(({ label }) => !hidden.has(label)).map(({ values }) => values)
  return clippingOf(xs, shown, setsScale)
}

function dataOf({ xs, lines }: ChartSpec): UPlot.AlignedData {
  return [[...xs], ...lines.map(({ values }) => [...values])]
}

function optionsOf(
  spec: ChartSpec,
  width: number,
  hidden: ReadonlySet<string>,
  read: (at: number | null | undefined) => void,
): UPlot.Options {
  const paths = spec.stepped === true ? uPlot.paths.stepped?.({ align: 1 }) : undefined
  const { cells } = spec
  const limit = spec.limit?.y
  const range = spec.logarithmic === true ? decades : fromZero
  const clipping = clippingIn(spec, hidden)
  const around: UPlot.Range.Function = (_, low, high) => {
    if (cells !== undefined) return rangeOfCells(cells)
    const highest = Math.min(high ?? 1, clipping?.highest ?? Number.POSITIVE_INFINITY)
    return range(Math.min(low ?? 1, limit ?? low ?? 1), Math.max(highest, limit ?? 0))
  }

  return {
    width,
    height: spec.height ?? HEIGHT,
    // Half of the last mark's text is to the right of the axis.
    padding: [null, 36, null, null],
    legend: { show: false },
    cursor: { drag: { x: true, y: false }, points: { size: 6 } },
    scales: { x: { time: false }, y: { distr: spec.logarithmic === true ? 3 : 1, range: around } },
    axes: axesOf(spec),
    series: [
      {},
      ...spec.lines.map((line) => ({
        label: line.label,
        show: !hidden.has(line.label),
        stroke: colour(lineName(line.index)),
        width: 1.75,
        dash: dashOf(line.index),
        points: { show: false },
        ...(line.filled === true ? { fill: faded(colour(lineName(line.index))) } : {}),
        ...(paths === undefined ? {} : { paths }),
        ...(cells && { paths: () => null }),
      })),
    ],
    hooks: {
      setCursor: [(chart) => read(chart.cursor.left !== undefined && chart.cursor.left < 0 ? null : chart.cursor.idx)],
      draw: [
        (chart) => cells && drawCells(chart, spec.xs, cells),
        (chart) => drawShades(chart, spec.shades ?? []),
        (chart) => drawLandmarks(chart, spec.landmarks ?? []),
        (chart) => drawLimit(chart, limit),
        (chart) => drawClipped(chart, clipping?.parts ?? []),
      ],
    },
  }
}

function fromZero(_: number, highest: number): [number, number] {
  return [0, highest <= 0 ? 1 : highest * HEADROOM]
}

/** Powers of ten around the values. */
function decades(lowest: number, highest: number): [number, number] {
  const [low, high] = [Math.log10(lowest), Math.log10(highest)]
  return [10 ** Math.floor(low - 0.01), 10 ** Math.ceil(high + 0.01)]
}

function axesOf({ formatX, formatTick, ticks, titleX, titleY, logarithmic, isTime }: ChartSpec): UPlot.Axis[] {
  const common = {
    stroke: colour('muted'),
    grid: { stroke: colour('grid'), width: 1 },
    ticks: { stroke: colour('grid'), width: 1, size: 4 },
    font: '13px system-ui, sans-serif',
    labelFont: '14px system-ui, sans-serif',
  }
  return [
    {
      ...common,
      label: titleX,
      labelSize: 20,
      size: 28,
      values: (_, splits) =>
        splits.map((value) => (value === null ? '' : isTime ? formatAxisTime(value) : withoutZeros(formatX(value)))),
      ...(isTime === true ? { incrs: TIME_STEPS, space: TICK_WIDTH } : {}),
      ...(ticks === undefined ? {} : { splits: () => [...ticks], filter: (chart, splits) => thinned(chart, splits) }),
    },
    {
      ...common,
      ...(titleY !== undefined && { label: titleY, labelSize: 20 }),
      size: 70,
      values: (_, splits) => splits.map((value) => (value === null ? '' : withoutZeros(formatTick(value)))),
      ...(logarithmic === true && {
        splits: (_, __, low, high) => roundValues(low, high),
        filter: (_, splits) => splits,
      }),
    },
  ]
}

/** Every nth mark, so that their texts don't overlap. */
function thinned({ width }: UPlot, splits: readonly number[]): (number | null)[] {
  const each = Math.ceil((splits.length * TICK_WIDTH) / width)
  return splits.map((value, at) => (at % each === 0 ? value : null))
}

/** The marks of a logarithmic axis: powers of ten, and on a short axis also twice and five times those. */
function roundValues(low: number, high: number): number[] {
  const factors = high / low <= 2000 ? [1, 2, 5] : [1]
  const values: number[] = []
  for (let power = Math.floor(Math.log10(low)); 10 ** power <= high; power++) {
    values.push(...factors.map((factor) => factor * 10 ** power))
  }
  return values.filter((value) => value >= low && value <= high)
}

function drawShades(chart: UPlot, shades: readonly Shade[]): void {
  const { ctx, bbox } = chart
  ctx.save()
  for (const { kind, from, to } of shades) {
    const left = Math.max(bbox.left, chart.valToPos(from, 'x', true))
    const right = Math.min(bbox.left + bbox.width, chart.valToPos(to, 'x', true))
    if (right < left) continue
    const width = Math.max(devicePixelRatio, right - left)
    ctx.fillStyle = colour(SHADES[kind].colour)
    ctx.globalAlpha = SHADES[kind].opacity
    ctx.fillRect(left, bbox.top, width, bbox.height)
    ctx.globalAlpha = 1
    const bar = ERROR_BAR * devicePixelRatio
    if (kind === 'errors') ctx.fillRect(left, bbox.top + bbox.height - bar, width, bar)
  }
  ctx.restore()
}

/** A row of arrows above each part that is cut off. */
function drawClipped(chart: UPlot, parts: Clipping['parts']): void {
  const { ctx, bbox } = chart
  const size = ARROW_HEIGHT * devicePixelRatio
  const base = bbox.top - devicePixelRatio
  ctx.save()
  ctx.fillStyle = colour('text')

  let x = bbox.left
  for (const { from, to } of parts) {
    const right = Math.min(bbox.left + bbox.width, chart.valToPos(to, 'x', true))
    for (x = Math.max(x, chart.valToPos(from, 'x', true)); x <= right; x += 2 * size) {
      ctx.beginPath()
      ctx.moveTo(x - size / 2, base)
      ctx.lineTo(x, base - size)
      ctx.lineTo(x + size / 2, base)
      ctx.fill()
    }
  }
  ctx.restore()
}

function drawLimit(chart: UPlot, limit: number | undefined): void {
  if (limit === undefined) return
  const { ctx, bbox } = chart
  ctx.save()
  ctx.strokeStyle = colour('bad')
  ctx.lineWidth = 1.5 * devicePixelRatio
  ctx.setLineDash([6 * devicePixelRatio, 4 * devicePixelRatio])
  ctx.beginPath()
  ctx.moveTo(bbox.left, chart.valToPos(limit, 'y', true))
  ctx.lineTo(bbox.left + bbox.width, chart.valToPos(limit, 'y', true))
  ctx.stroke()
  ctx.restore()
}

function drawLandmarks(chart: UPlot, landmarks: readonly Landmark[]): void {
  const { ctx, bbox } = chart
  const unit = devicePixelRatio
  ctx.save()
  ctx.font = `${12 * unit}px system-ui, sans-serif`
  ctx.textAlign = 'left'
  ctx.textBaseline = 'top'
  let free = 0
  for (const [index, { at, text, strong }] of landmarks.entries()) {
    const x = chart.valToPos(at, 'x', true)
    if (x < bbox.left - 1 || x > bbox.left + bbox.width) continue
    const next = landmarks.slice(index + 1).find((one) => one.strong === strong)
    // Of many short stages, only some have a line.
    if (!strong && x < free) continue
    if (!strong) free = x + LANDMARK_GAP * unit
    ctx.strokeStyle = colour(strong ? 'warning' : 'line')
    ctx.fillStyle = colour(strong ? 'warning' : 'muted')
    ctx.setLineDash(strong ? [5 * unit, 3 * unit] : [])
    ctx.lineWidth = unit
    ctx.beginPath()
    ctx.moveTo(x, bbox.top)
    ctx.lineTo(x, bbox.top + bbox.height)
    ctx.stroke()
    // Leaders and commands are written in a row below the stages. A text that would overlap the next one is omitted.
    const end = next === undefined ? bbox.left + bbox.width : chart.valToPos(next.at, 'x', true)
    if (x + ctx.measureText(text).width + 8 * unit > end) continue
    ctx.fillText(isolateRightToLeft(text), x + 4 * unit, bbox.top + 2 * unit + (strong ? 14 * unit : 0))
  }
  ctx.restore()
}

/** Opaque, because stacked areas are drawn over each other. */
function faded(line: string): string {
  const [own, ground] = [channels(line), channels(colour('surface'))]
  return `rgb(${own.map((value, at) => Math.round(value * 0.42 + (ground[at] ?? 0) * 0.58)).join(', ')})`
}

function channels(rgb: string): number[] {
  return (rgb.match(/\d+/g) ?? []).slice(0, 3).map(Number)
}
