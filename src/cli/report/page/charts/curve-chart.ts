/** Draws the chart of an answer: lines through a few points, with their names. A table with the same numbers follows it. */

import { formatValue, withoutZeros } from '../../../shared/format.ts'
import type { Chart, ChartPoint } from '../../shown.ts'
import { fill, h, isolated } from '../dom.ts'
import { dashOf, lineName, swatch } from '../theme.ts'
import { kept, paperWidth } from '../view.ts'
import { pictureButton } from './picture.ts'

const HEIGHT = 280
const MARGIN = { top: 24, right: 36, bottom: 40, left: 76 }
/** Room for the text of a mark on the x axis, CSS pixels. */
const TICK_WIDTH = 70
/** Of a character, about. */
const LETTER_WIDTH = 7.5

/** `share`: where a value is on the axis, from 0 to 1. */
interface Axis {
  share(value: number): number
  readonly marks: readonly (readonly [value: number, text: string])[]
}

export function curveChart(chart: Chart): HTMLElement {
  return kept(JSON.stringify([chart, paperWidth()]), () => ({ element: newChart(chart) }))
}

function newChart(chart: Chart): HTMLElement {
  const plot = h('div', { class: 'plot' })
  let width = 0
  const draw = (): void => {
    if (plot.clientWidth === width && width > 0) return
    width = plot.clientWidth
    fill(plot, picture(chart, paperWidth() ?? Math.max(280, width || 600)))
  }
  draw()
  new ResizeObserver(draw).observe(plot)
  const legend = h(
    'div',
    { class: 'legend lines' },
    chart.lines.map(({ label }, index) => h('span', {}, swatch(index), label)),
    chart.band !== undefined && h('span', {}, h('i', { class: 'shade band' }), chart.band.label),
    chart.limit !== undefined && h('span', {}, h('i', { class: 'shade limit' }), chart.limit.label),
  )
  const frame = h('div', { class: 'frame curve', role: 'img', 'aria-label': chart.title }, plot, legend)
  const head = h('div', { class: 'chart-head' }, h('h3', {}, chart.title), pictureButton(chart.title))
  return h('div', { class: 'chart pictured' }, head, frame)
}

function picture(chart: Chart, width: number): SVGElement {
  const inner = { width: width - MARGIN.left - MARGIN.right, height: HEIGHT - MARGIN.top - MARGIN.bottom }
  const [across, up] = [xAxis(chart, inner.width), yAxis(chart)]
  const left = (x: number): number => MARGIN.left + inner.width * across.share(x)
  const top = (y: number): number => MARGIN.top + inner.height * (1 - up.share(y))
  const bands = (chart.band === undefined ? [] : [chart.band]).map(({ from, to, low, high }) =>
    svg('rect', {
      class: 'band',
      x: left(from - 0.25),
      y: top(high),
      width: left(to + 0.25) - left(from - 0.25),
      height: top(low) - top(high),
    }),
  )
  return svg(
    'svg',
    { width, height: HEIGHT, 'aria-hidden': 'true' },
    ...bands,
    ...up.marks.map(([y]) => svg('path', { class: 'grid', d: `M${MARGIN.left} ${top(y)}h${inner.width}` })),
    ...up.marks.map(([y, label]) => text(label, MARGIN.left - 8, top(y) + 4, 'end')),
    ...across.marks.map(([x, label]) => text(label, left(x), HEIGHT - MARGIN.bottom + 18, 'middle')),
    text(chart.x.title, MARGIN.left + inner.width / 2, HEIGHT - 4, 'middle'),
    ...(chart.limit === undefined
      ? []
      : [svg('path', { class: 'limit', d: `M${MARGIN.left} ${top(chart.limit.y)}h${inner.width}` })]),
    ...chart.lines.flatMap(({ points }, index) => {
      const colour = `var(--${lineName(index)})`
      const way = points.map(({ x, y }, at) => `${at === 0 ? 'M' : 'L'}${left(x).toFixed(1)} ${top(y).toFixed(1)}`)
      const path = svg('path', { class: 'line', d: way.join(''), 'stroke-dasharray': dashOf(index).join(' ') })
      path.style.setProperty('stroke', colour)
      const hasRoom = points.length * 8 < inner.width
      const dots = points.flatMap(({ x, y, isStrong, tone }) => {
        const dot = svg('circle', { cx: left(x), cy: top(y), r: isStrong ? 5 : 3 })
        dot.style.setProperty('fill', tone === undefined ? colour : `var(--${tone})`)
        return isStrong || hasRoom ? dot : []
      })
      return [path, ...dots]
    }),
    ...names(
      chart.lines.flatMap(({ points }) => points.map((one) => ({ ...one, x: left(one.x), y: top(one.y) }))),
      width,
    ),
  )
}

/** The texts above points, whose places are in pixels. A text that would cover another is left out; strong ones are placed first. */
function names(points: readonly ChartPoint[], width: number): SVGElement[] {
  const placed: { x: number; y: number; half: number }[] = []
  const named = points.filter((one) => one.text !== '').sort((a, b) => Number(b.isStrong) - Number(a.isStrong))
  return named.flatMap(({ x: wanted, y, text: name, isStrong }) => {
    const half = (name.length * LETTER_WIDTH) / 2
    const x = Math.max(half, Math.min(width - half, wanted))
    if (placed.some((other) => Math.abs(other.x - x) < other.half + half + 4 && Math.abs(other.y - y) < 16)) return []
    placed.push({ x, y, half })
    const mark = text(name, x, y - 11, 'middle')
    mark.classList.toggle('strong', isStrong)
    return mark
  })
}

function xAxis({ x: { labels }, lines }: Chart, width: number): Axis {
  const most =
    width / (labels ?? []).reduce((room, { length }) => Math.max(room, (length + 3) * LETTER_WIDTH), TICK_WIDTH)
  if (labels === undefined) {
    const end = Math.max(1e-9, ...lines.flatMap(({ points }) => points.map(({ x }) => x))) * 1.04
    return { share: (x) => x / end, marks: marksTo(end, most).map((x) => [x, withoutZeros(formatValue(x, 'ops/s'))]) }
  }
  const each = Math.ceil(labels.length / Math.max(1, most))
  return { share: (x) => (x + 0.5) / labels.length, marks: [...labels.entries()].filter(([at]) => at % each === 0) }
}

function yAxis({ y: { unit, isLogarithmic }, lines, band, limit }: Chart): Axis {
  const values = [...lines.flatMap(({ points }) => points.map(({ y }) => y)), ...(limit === undefined ? [] : [limit.y])]
  const mark = (y: number): Axis['marks'][number] => [y, y === 0 ? '0' : withoutZeros(formatValue(y, unit))]
  if (isLogarithmic && values.length > 0) {
    const low = Math.floor(Math.log10(Math.min(...values)) - 0.01)
    const high = Math.ceil(Math.log10(Math.max(...values)) + 0.01)
    const marks = Array.from({ length: high - low + 1 }, (_, at) => mark(10 ** (low + at)))
    return { share: (y) => (Math.log10(y) - low) / (high - low), marks }
  }
  const end = Math.max(band?.high ?? 0, ...values) * 1.08 || 1
  // Throughput has binary units, so its marks are round in the unit that they are written in.
  const scale = unit === 'MiB/s' ? 1024 ** Math.floor(Math.log2(end) / 10) : 1
  const marks = marksTo(end / scale, unit === 'count' ? Math.min(6, end) : 6)
  return { share: (y) => y / end, marks: marks.map((y) => mark(y * scale)) }
}

/** Round numbers from 0 to `max`, at most `most` steps. */
function marksTo(max: number, most: number): number[] {
  const least = max / Math.max(1, most)
  const power = 10 ** Math.floor(Math.log10(least))
  const step = ([1, 2, 5, 10].find((one) => one * power >= least) ?? 10) * power
  return Array.from({ length: Math.floor(max / step) + 1 }, (_, at) => at * step)
}

function text(content: string, x: number, y: number, anchor: 'middle' | 'end'): SVGElement {
  const element = svg('text', { x, y, 'text-anchor': anchor })
  element.textContent = isolated(content)
  return element
}

function svg(tag: string, attributes: Record<string, string | number>, ...children: Element[]): SVGElement {
  const element = document.createElementNS('http://www.w3.org/2000/svg', tag)
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, String(value))
  element.append(...children)
  return element
}
