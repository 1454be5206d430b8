/** Latency against the rate that was reached, with a line through the steps of each load curve. */

import { formatMicroseconds, formatRate, withoutZeros } from '../../shared/format.ts'
import { fill, h, isolated, type Part } from './dom.ts'
import { dashOf, lineName, swatch } from './theme.ts'

/** `text` names the step. A `strong` point is the knee. */
export interface Point {
  readonly x: number
  readonly y: number
  readonly text: string
  readonly strong: boolean
}

export interface CurveLine {
  readonly label: string
  readonly index: number
  readonly points: readonly Point[]
}

const HEIGHT = 300
const MARGIN = { top: 24, right: 36, bottom: 40, left: 64 }
/** Room for the text of a mark on the x axis, CSS pixels. */
const TICK_WIDTH = 90

export function curveChart(label: string): Part<readonly CurveLine[]> {
  const plot = h('div', { class: 'plot' })
  const legend = h('div', { class: 'legend lines' })
  const element = h('div', { class: 'frame curve', role: 'img', 'aria-label': label }, plot, legend)
  let lines: readonly CurveLine[] = []
  const draw = () => fill(plot, picture(lines, Math.max(280, plot.clientWidth || 600)))
  let width = 0
  new ResizeObserver(() => {
    if (plot.clientWidth === width) return
    width = plot.clientWidth
    draw()
  }).observe(plot)
  return {
    element,
    update(fresh: readonly CurveLine[]) {
      lines = fresh
      draw()
      fill(
        legend,
        lines.map((line) => h('span', {}, swatch(line.index), line.label)),
      )
    },
  }
}

function picture(lines: readonly CurveLine[], width: number): SVGElement {
  const points = lines.flatMap((line) => line.points)
  const xMax = Math.max(1e-9, ...points.map(({ x }) => x)) * 1.04
  const decades = [Math.min(...points.map(({ y }) => y)), Math.max(...points.map(({ y }) => y))].map(Math.log10)
  const [low, high] = [Math.floor((decades[0] ?? 0) - 0.01), Math.ceil((decades[1] ?? 1) + 0.01)]
  const inner = { width: width - MARGIN.left - MARGIN.right, height: HEIGHT - MARGIN.top - MARGIN.bottom }
  const left = (x: number) => MARGIN.left + (inner.width * x) / xMax
  const top = (y: number) => MARGIN.top + inner.height * (1 - (Math.log10(y) - low) / (high - low))
  const powers = Array.from({ length: high - low + 1 }, (_, at) => 10 ** (low + at))
  const floor = MARGIN.top + inner.height
  return svg(
    'svg',
    { width, height: HEIGHT, 'aria-hidden': 'true' },
    ...powers.map((y) => svg('path', { class: 'grid', d: `M${MARGIN.left} ${top(y)}h${inner.width}` })),
    ...powers.map((y) => text(withoutZeros(formatMicroseconds(y)), MARGIN.left - 8, top(y) + 4, 'end')),
    ...marksTo(xMax, inner.width / TICK_WIDTH).map((x) =>
      text(withoutZeros(formatRate(x)), left(x), floor + 18, 'middle'),
    ),
    text('operations per second', MARGIN.left + inner.width / 2, HEIGHT - 4, 'middle'),
    ...lines.flatMap((line) => drawn(line, left, top)),
  )
}

function drawn({ points, index }: CurveLine, left: (x: number) => number, top: (y: number) => number): SVGElement[] {
  const way = points.map(({ x, y }, at) => `${at === 0 ? 'M' : 'L'}${left(x).toFixed(1)} ${top(y).toFixed(1)}`)
  const path = svg('path', { class: 'line', d: way.join(''), 'stroke-dasharray': dashOf(index).join(' ') })
  path.style.setProperty('stroke', `var(--${lineName(index)})`)
  return [
    path,
    ...points.flatMap(({ x, y, text: name, strong }) => {
      const dot = svg('circle', { cx: left(x), cy: top(y), r: strong ? 6 : 3 })
      dot.style.setProperty('fill', `var(--${lineName(index)})`)
      const mark = text(strong ? `${name} (knee)` : name, left(x), top(y) - 11, 'middle')
      if (strong) mark.classList.add('strong')
      return [dot, mark]
    }),
  ]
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
