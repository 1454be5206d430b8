/** A line chart. Mouse and keyboard can hide its lines and read its points. */

import type UPlot from 'uplot'
import { withoutZeros } from '../../../shared/format.ts'
import type { Chart } from '../../shown.ts'
import type { Period, TimeTick } from '../clock.ts'
import { fill, h } from '../dom.ts'
import { colour, dashOf, lineName, swatch } from '../theme.ts'
import { keepAcrossRedraws, paperWidth } from '../view.ts'
import { drawClipped, drawLandmarks, drawLimit, drawShades, type Landmark, SHADES, type Shade } from './chart-marks.ts'
import { type Clipping, clippingOf, HEADROOM } from './clipping.ts'
import { type Cells, drawCells, keyOfCells, rangeOfCells, readCells } from './heat-cells.ts'
import { pictureButton } from './picture.ts'

/**
 * `values` are drawn; `shown`, if given, are the numbers at the cursor (stacked lines are drawn above their own value).
 */
export interface ChartLine {
  readonly label: string
  readonly values: readonly (number | null)[]
  readonly shown?: readonly (number | null)[]
  /** What the cursor reads in place of the label, at the points that have more to say. */
  readonly names?: readonly (string | null)[]
  readonly index: number
  readonly filled?: boolean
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
  /** Makes it a chart over time, whose values last until the next x. */
  readonly time?: TimeAxis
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
  /** The y axis reaches at least this value. */
  readonly top?: number
  /** Makes it a small part of a larger picture, which has the button and tells the date. `height` is then that of the plot alone. */
  readonly panel?: Panel
}

interface Panel {
  /** All panels of the picture with this name share their cursor. */
  readonly picture: string
  /** Its x axis has texts. The panels above it use them too. */
  readonly hasTimes: boolean
}

interface TimeAxis {
  /** Returns about `most` marks for this period. */
  ticks(period: Period, most: number): readonly TimeTick[]
  /** Is called when the reader zooms; null for the whole run. The chart only changes when it gets its next spec. */
  zoom(period: Period | null): void
}

/** The document loads the library before this script. */
declare const uPlot: typeof UPlot

const HEIGHT = 280
/** Room for the longest text on the x axis, CSS pixels. */
const TICK_WIDTH = 76
/** The same for a time with milliseconds, which a chart of a few seconds has. */
const FINE_TICK_WIDTH = 104
/** Room for a text on the y axis, and what the x axis and the padding take of a chart's height, CSS pixels. */
const Y_TICK_HEIGHT = 19
const X_AXIS_HEIGHT = 65
/** The height of a panel's x axis with texts and without, and the room above its plot, CSS pixels. */
const PANEL = { axis: 26, bareAxis: 8, above: 8 }
/** In a low chart, a steady line would strike through the names of the stages. Its axis then reaches this much higher. */
const LOW_HEADROOM = 1.25
/** A shorter drag is a click, CSS pixels. */
const DRAG_MIN = 4
/** By the keys that move the cursor: by how many points. */
const CURSOR_KEYS: Readonly<Record<string, number>> = {
  ArrowLeft: -1,
  ArrowRight: 1,
  PageUp: -10,
  PageDown: 10,
  Home: -Infinity,
  End: Infinity,
}
/** By the keys that zoom: how much of the shown time remains. */
const ZOOM_KEYS: Readonly<Record<string, number>> = { '+': 0.5, '=': 0.5, '-': 2 }
const CURSOR_EVENTS = ['mousemove', 'mouseleave']
/** Lines that are read at the cursor; of more, the highest. */
const READ_MAX = 10
const EVENTS_READ_MAX = 3

/**
 * Draws an interactive line chart with uPlot. `label` must be unique on the page: by it, the chart keeps its hidden lines when the
 * page is drawn again.
 */
export function lineChart(label: string, spec: ChartSpec): HTMLElement {
  return keepAcrossRedraws(
    label,
    () => newChart(label, spec.panel !== undefined),
    (chart) => chart.update(spec),
  )
}

function newChart(label: string, isPanel: boolean): { readonly element: HTMLElement; update(spec: ChartSpec): void } {
  const plot = h('div', { class: 'plot' })
  const legend = h('div', { class: 'legend lines', role: 'group', 'aria-label': `${label}: lines` })
  const readout = h('output', { class: 'readout', 'aria-live': 'polite', hidden: true })
  const title = h('h3')
  const load = h('p', { class: 'load' })
  const hint = `hint-${label.replaceAll(' ', '-')}`
  const keys = h('span', { id: hint, class: 'unseen' })
  const frame = h(
    'div',
    { class: 'frame', tabindex: 0, role: 'group', 'aria-label': label, 'aria-describedby': hint, onkeydown: onKey },
    plot,
    readout,
    keys,
  )
  const png = !isPanel && pictureButton(label, () => spec?.title ?? label)
  const element = h(
    'div',
    { class: isPanel ? 'panel' : 'chart pictured' },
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
    const step = CURSOR_KEYS[event.key]
    if (step === undefined) return zoomByKey(event, spec, chart.cursor.idx)
    event.preventDefault()
    const last = spec.xs.length - 1
    const next = Math.min(last, Math.max(0, (chart.cursor.idx ?? (step > 0 ? -1 : last + 1)) + step))
    chart.setCursor({ left: chart.valToPos(spec.xs[next] ?? 0, 'x'), top: 1 })
  }

  function draw(): void {
    chart?.destroy()
    chart = null
    if (spec === null || spec.lines.length === 0) return
    const first = spec
    const options = optionsOf(() => spec ?? first, paperWidth() ?? (plot.clientWidth || 600), hidden, read)
    chart = new uPlot(options, dataOf(spec), plot)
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
      keysOfShades(current).map(([text, kind]) => h('span', {}, h('i', { class: `shade ${kind}` }), text)),
      current.limit && h('span', {}, h('i', { class: 'shade limit' }), current.limit.label),
      clipping && h('span', {}, `▲ up to ${current.formatY(clipping.peak)}`),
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
    // The other panels of a picture only show the cursor's line.
    const isRead = !isPanel || frame.matches(':hover, :focus-visible')
    if (!isRead || current === null || chart === null || x === undefined || at === null || at === undefined) {
      readout.hidden = true
      return
    }
    const values = current.lines.flatMap((line) => {
      const value = (line.shown ?? line.values)[at]
      return value === null || value === undefined || hidden.has(line.label) ? [] : [{ line, value }]
    })
    const shown = values.length <= READ_MAX ? values : [...values].sort((a, b) => b.value - a.value).slice(0, READ_MAX)
    const total = current.total?.[at]
    const events = eventsAt(current, at)
    fill(
      readout,
      h('b', {}, current.formatX(x)),
      typeof total === 'number' && values.length > 1 && h('span', {}, 'Total ', h('b', {}, current.formatY(total))),
      shown.map(({ line, value }) =>
        h('span', {}, swatch(line.index), `${line.names?.[at] ?? line.label} `, h('b', {}, current.formatY(value))),
      ),
      values.length > shown.length && h('span', {}, `and ${values.length - shown.length} more`),
      current.cells && readCells(current.cells, at),
      events.map((text) => h('span', {}, text)),
    )
    const cursor = chart.bbox.left / devicePixelRatio + (chart.cursor.left ?? 0)
    const isRight = cursor < plot.clientWidth / 2
    readout.style.left = isRight ? `${cursor + 14}px` : 'auto'
    readout.style.right = isRight ? 'auto' : `${plot.clientWidth - cursor + 14}px`
    readout.hidden = values.length + events.length === 0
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
      const data = JSON.stringify([dataOf(fresh), fresh.landmarks, fresh.shades])
      const now = { shape: shapeOf(fresh, clippingIn(fresh, hidden)), data }
      spec = fresh
      title.textContent = fresh.title
      fill(load, fresh.load)
      const zooming = fresh.time === undefined ? '' : ' Plus and minus zoom, and Escape shows the whole run.'
      keys.textContent = `Use the arrow keys to read the chart.${zooming} A table with the same numbers follows.`
      if (now.shape !== drawn.shape) draw()
      // Setting the same data again would undo the reader's zoom.
      else if (now.data !== drawn.data) chart?.setData(dataOf(fresh))
      drawn = now
      element.hidden = fresh.lines.length === 0
    },
  }
}

/** Zooms a chart over time if the key asks for that: around the point with the index `cursor`, or else around the middle. */
function zoomByKey(event: KeyboardEvent, { time, xs }: ChartSpec, cursor: number | null | undefined): void {
  // With these keys, the browser zooms the page.
  if (time === undefined || event.ctrlKey || event.metaKey) return
  if (event.key === 'Escape') return time.zoom(null)
  const share = ZOOM_KEYS[event.key]
  if (share === undefined) return

  event.preventDefault()
  const [from = 0, to = 0] = [xs[0], xs.at(-1)]
  const middle = xs[cursor ?? -1] ?? (from + to) / 2
  time.zoom({ from: middle - share * (middle - from), to: middle + share * (to - middle) })
}

/** Returns the texts of the first few events in the interval that begins at the point with this index. */
function eventsAt({ xs, shades = [] }: ChartSpec, at: number): string[] {
  const [from = 0, to = from] = [xs[at], xs[at + 1]]
  return shades.flatMap((shade) => (shade.from < to && shade.to >= from && shade.event) || []).slice(0, EVENTS_READ_MAX)
}

function keysOfShades({ shades }: ChartSpec): [text: string, kind: Shade['kind']][] {
  return [...new Map(shades?.map(({ kind, text = SHADES[kind].text }) => [text, kind]))]
}

/** Returns a text that changes if the chart must be made again, and not only be given new values. */
function shapeOf(spec: ChartSpec, clipping: Clipping | null): string {
  const { lines, logarithmic, ticks, title, titleX, cells } = spec
  // The colour stands for the theme.
  return JSON.stringify([
    lines.map(({ label }) => label),
    logarithmic,
    ticks,
    keysOfShades(spec),
    clipping,
    title,
    titleX,
    spec.height,
    spec.panel,
    cells && [cells.columns.length, spec.xs[0]],
    colour('text'),
    paperWidth(),
  ])
}

function clippingIn({ xs, lines, setsScale, shades = [] }: ChartSpec, hidden: ReadonlySet<string>): Clipping | null {
  if (setsScale === undefined) return null

  const shown = lines.filter(({ label }) => !hidden.has(label)).map(({ values }) => values)
  const stalls = shades.filter(({ kind }) => kind === 'pause' || kind === 'outage' || kind === 'slow')
  return clippingOf(xs, shown, setsScale, stalls)
}

function dataOf({ xs, lines }: ChartSpec): UPlot.AlignedData {
  return [[...xs], ...lines.map(({ values }) => [...values])]
}

/** A value lasts until the next x, also if there is no value from then on. uPlot draws the last one up to the edge, so this hides the rest. */
function withEndOfLine(
  chart: UPlot,
  _line: number,
  _first: number,
  last: number,
  gaps: UPlot.Series.Gaps,
): UPlot.Series.Gaps {
  const [xs] = chart.data
  const end = Math.round(chart.valToPos(xs[last + 1] ?? xs[last] ?? 0, 'x', true))
  return [...gaps, [end, Math.max(end, chart.bbox.left + chart.bbox.width)]]
}

/** `newest` returns the spec of the last update. Only its values, marks and callbacks may differ from those at this call. */
function optionsOf(
  newest: () => ChartSpec,
  width: number,
  hidden: ReadonlySet<string>,
  read: (at: number | null | undefined) => void,
): UPlot.Options {
  const spec = newest()
  const isTime = spec.time !== undefined
  const paths = isTime ? uPlot.paths.stepped?.({ align: 1, alignGaps: 1, extend: true }) : undefined
  const { cells, panel } = spec
  const limit = spec.limit?.y
  const range = spec.logarithmic === true ? decades : fromZero
  const clipping = clippingIn(spec, hidden)
  const around: UPlot.Range.Function = (_, low, high) => {
    if (cells !== undefined) return rangeOfCells(cells)
    const highest = Math.min(high ?? 1, clipping?.highest ?? Number.POSITIVE_INFINITY)
    const isLow = (spec.height ?? HEIGHT) < HEIGHT
    const hasNames = isLow && clipping === null && newest().landmarks?.some(({ text }) => text !== '')
    const room = hasNames && spec.logarithmic !== true ? LOW_HEADROOM : 1
    return range(Math.min(low ?? 1, limit ?? low ?? 1), Math.max(room * highest, limit ?? 0, spec.top ?? 0))
  }

  return {
    width,
    height: (spec.height ?? HEIGHT) + (panel === undefined ? 0 : PANEL.above + axisHeightOf(panel)),
    // Half of the last mark's text is to the right of the axis.
    padding: panel === undefined ? [null, 36, null, null] : [PANEL.above, 26, 0, null],
    legend: { show: false },
    cursor: {
      drag: { x: true, y: false, setScale: !isTime },
      points: { size: 6 },
      // A drag zooms all charts anyway, so only moves are passed on.
      ...(panel && {
        y: false,
        sync: { key: panel.picture, filters: { pub: (type) => CURSOR_EVENTS.includes(type) } },
      }),
    },
    scales: { x: { time: false }, y: { distr: spec.logarithmic === true ? 3 : 1, range: around } },
    axes: axesOf(newest),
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
        ...(paths && { paths, gaps: withEndOfLine }),
        ...(cells && { paths: () => null }),
      })),
    ],
    hooks: {
      setCursor: [(chart) => read(chart.cursor.left !== undefined && chart.cursor.left < 0 ? null : chart.cursor.idx)],
      setSelect: [(chart) => zoomToSelection(chart, newest())],
      ready: [({ over }) => over.addEventListener('dblclick', () => newest().time?.zoom(null))],
      draw: [
        (chart) => cells && drawCells(chart, newest().xs, newest().cells ?? cells),
        (chart) => drawShades(chart, newest().shades ?? []),
        (chart) => drawLandmarks(chart, newest().landmarks ?? []),
        (chart) => drawLimit(chart, limit),
        (chart) => drawClipped(chart, clipping?.parts ?? []),
      ],
    },
  }
}

function axisHeightOf({ hasTimes }: Panel): number {
  return hasTimes ? PANEL.axis : PANEL.bareAxis
}

function zoomToSelection(chart: UPlot, { time }: ChartSpec): void {
  const { left, width } = chart.select
  if (time === undefined) return

  const period = { from: chart.posToVal(left, 'x'), to: chart.posToVal(left + width, 'x') }
  chart.setSelect({ left: 0, top: 0, width: 0, height: 0 }, false)
  // The zoom may replace this chart, which is still handling the mouse.
  if (width >= DRAG_MIN) setTimeout(() => time.zoom(period))
}

function fromZero(_: number, highest: number): [number, number] {
  return [0, highest <= 0 ? 1 : highest * HEADROOM]
}

/** Powers of ten around the values. */
function decades(lowest: number, highest: number): [number, number] {
  const [low, high] = [Math.log10(lowest), Math.log10(highest)]
  return [10 ** Math.floor(low - 0.01), 10 ** Math.ceil(high + 0.01)]
}

function axesOf(newest: () => ChartSpec): UPlot.Axis[] {
  const { formatX, formatTick, ticks, titleX, titleY, logarithmic, time, panel, height: plotHeight = HEIGHT } = newest()
  const yTicksMax = (panel === undefined ? plotHeight - X_AXIS_HEIGHT : plotHeight) / Y_TICK_HEIGHT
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
      ...(panel === undefined ? { label: titleX, labelSize: 20, size: 28 } : { size: axisHeightOf(panel) }),
      values: (_, splits) => splits.map((value) => (value === null ? '' : withoutZeros(formatX(value)))),
      ...(time && {
        splits: (chart) => timeTicksOf(chart, newest()).map(({ at }) => at),
        values: (chart) => timeTicksOf(chart, newest()).map(({ text }) => (panel?.hasTimes === false ? '' : text)),
      }),
      ...(ticks === undefined ? {} : { splits: () => [...ticks], filter: (chart, splits) => thinned(chart, splits) }),
    },
    {
      ...common,
      ...(titleY !== undefined && { label: titleY, labelSize: 20 }),
      size: 70,
      space: Y_TICK_HEIGHT,
      values: (_, splits) => splits.map((value) => (value === null ? '' : withoutZeros(formatTick(value)))),
      ...(logarithmic === true && {
        splits: (_, __, low, high) => roundValues(low, high, yTicksMax),
        filter: (_, splits) => splits,
      }),
    },
  ]
}

function timeTicksOf({ width }: UPlot, { time, xs }: ChartSpec): readonly TimeTick[] {
  const [from = 0, to = 0] = [xs[0], xs.at(-1)]
  // The y axis and the padding take about the room of two marks.
  const most = width / TICK_WIDTH - 2
  return time?.ticks({ from, to }, to - from < most ? width / FINE_TICK_WIDTH - 1.5 : most) ?? []
}

/** Every nth mark, so that their texts don't overlap. */
function thinned({ width }: UPlot, splits: readonly number[]): (number | null)[] {
  const each = Math.ceil((splits.length * TICK_WIDTH) / width)
  return splits.map((value, at) => (at % each === 0 ? value : null))
}

/** The marks of a logarithmic axis: powers of ten, with twice and five times those, or only some, so that about `most` remain. */
function roundValues(low: number, high: number, most: number): number[] {
  const factors = 3 * Math.log10(high / low) <= most + 0.5 ? [1, 2, 5] : [1]
  const values: number[] = []
  for (let power = Math.floor(Math.log10(low)); 10 ** power <= high; power++) {
    values.push(...factors.map((factor) => factor * 10 ** power))
  }
  const each = Math.ceil(Math.log10(high / low) / (most + 0.5))
  return values.filter((value, at) => value >= low && value <= high && at % each === 0)
}

/** Opaque, because stacked areas are drawn over each other. */
function faded(line: string): string {
  const [own, ground] = [channels(line), channels(colour('surface'))]
  return `rgb(${own.map((value, at) => Math.round(value * 0.42 + (ground[at] ?? 0) * 0.58)).join(', ')})`
}

function channels(rgb: string): number[] {
  return (rgb.match(/\d+/g) ?? []).slice(0, 3).map(Number)
}
