/** Draws lines through a few points as SVG, with their axes and the texts beside the points. */

import type { Chart, ChartLine, ChartPoint } from '../../shown.ts'
import { isolateRightToLeft } from '../dom.ts'
import { dashOf, lineName } from '../theme.ts'
import { LETTER_WIDTH, xAxis, yAxis } from './axes.ts'

/** A point with its place in the picture, CSS pixels. */
export interface Placed {
  readonly point: ChartPoint
  readonly line: ChartLine
  readonly look: Look
  readonly left: number
  readonly top: number
}

/** Lines differ by more than their colour: by the shape of their points, or else by their dashes. */
export interface Look {
  readonly colour: string
  readonly dashes: string
  /** A path around 0,0. Null for a line with too many points to mark. */
  readonly shape: string | null
}

interface Box {
  readonly left: number
  readonly right: number
  readonly top: number
  readonly bottom: number
}

/** Circle, square, triangle, diamond, and a triangle on its tip. */
const SHAPES = [
  'm-4.5 0a4.5 4.5 0 1 0 9 0a4.5 4.5 0 1 0-9 0',
  'm-4-4h8v8h-8z',
  'm0-5.5l5.5 9.5h-11z',
  'm0-5.5l5.5 5.5l-5.5 5.5l-5.5-5.5z',
  'm0 5.5l5.5-9.5h-11z',
]
const MARKED_POINTS_MAX = 40
/** No picture has room for more texts beside its points. A narrower one than this only has the strong texts, CSS pixels. */
const TEXTS = { most: 80, leastWidth: 480 }
/** CSS pixels. The left margin also grows with the texts of the y axis. */
const MARGIN = { top: 22, right: 20, bottom: 50, left: 14 }
const TITLE_HEIGHT = 26
const TEXT_HEIGHT = 15

/** Returns the colour, the dashes and the shape of the points for a chart's line number `index`. */
export function lookOf({ x, lines }: Chart, index: number): Look {
  const { colour = index, dashes = 0 } = lines[index]?.style ?? {}
  const hasShapes = x.unit !== 's' && lines.every(({ points }) => points.length <= MARKED_POINTS_MAX)
  return {
    colour: `var(--${lineName(colour)})`,
    dashes: dashOf(hasShapes ? dashes : colour + dashes).join(' '),
    shape: hasShapes ? (SHAPES[colour % SHAPES.length] ?? null) : null,
  }
}

/** Draws a short piece of a line with this look, for a legend. */
export function legendSample(look: Look): SVGElement {
  return svg('svg', { class: 'sample', width: 34, height: 14, 'aria-hidden': 'true' }, [
    stroke('M0 7h34', look, 'piece'),
    ...(look.shape === null ? [] : [dot(17, 7, look, 'key')]),
  ])
}

/** Draws a chart as an SVG picture of this size in CSS pixels. It also returns where each point is, for the cursor. */
export function curvePicture(chart: Chart, width: number, height: number): { picture: SVGElement; placed: Placed[] } {
  const up = yAxis(chart)
  const textsWidth = Math.max(...up.marks.map(([, label]) => label.length), 1) * LETTER_WIDTH
  const plot: Box = {
    left: MARGIN.left + textsWidth + (chart.y.title === undefined ? 0 : TITLE_HEIGHT),
    right: width - MARGIN.right,
    top: MARGIN.top,
    bottom: height - MARGIN.bottom,
  }
  const across = xAxis(chart, plot.right - plot.left)
  const left = (x: number): number => plot.left + (plot.right - plot.left) * across.share(x)
  const top = (y: number): number => plot.bottom - (plot.bottom - plot.top) * up.share(y)
  const level = (y: number, kind: string): SVGElement =>
    svg('path', { class: kind, d: `M${plot.left} ${top(y)}H${plot.right}` })

  const lines = chart.lines.map((line, index) => {
    const look = lookOf(chart, index)
    return line.points.map((point): Placed => ({ point, line, look, left: left(point.x), top: top(point.y) }))
  })
  const placed = lines.flat()

  const bands = (chart.band === undefined ? [] : [chart.band]).map(({ from, to, low, high }) => {
    const [x, y] = [left(from - 0.25), top(high)]
    return svg('rect', { class: 'band', x, y, width: left(to + 0.25) - x, height: top(low) - y })
  })
  const picture = svg('svg', { width, height, 'aria-hidden': 'true' }, [
    ...bands,
    ...up.marks.flatMap(([y, label]) => [level(y, 'grid'), text(label, plot.left - 8, top(y) + 4, 'end')]),
    ...across.marks.flatMap(([x, label]) => [
      svg('path', { class: 'axis', d: `M${left(x)} ${plot.bottom}v5` }),
      text(label, centred(label, left(x), 0, width), plot.bottom + 20),
    ]),
    svg('path', { class: 'axis', d: `M${plot.left} ${plot.bottom}H${plot.right}` }),
    ...titles(chart, plot, height),
    ...(chart.limit === undefined ? [] : [level(chart.limit.y, 'limit')]),
    ideals(lines, top, plot),
    ...lines.flatMap((own) => lineThrough(own, chart.x.unit === 's' ? plot.left : null)),
    ...placed.flatMap(marksOf),
    ...textsBeside(lines, { ...plot, top: 0, right: width }),
  ])
  return { picture, placed }
}

function titles({ x, y }: Chart, plot: Box, height: number): SVGElement[] {
  const across = text(x.title, (plot.left + plot.right) / 2, height - 7)
  const up = text(`${y.title ?? ''}${y.isLogarithmic ? ' (log scale)' : ''}`, -(plot.top + plot.bottom) / 2, 14)
  up.setAttribute('transform', 'rotate(-90)')

  const all = y.title === undefined ? [across] : [across, up]
  for (const title of all) title.classList.add('title')
  return all
}

/** The inner `svg` cuts off an ideal that is far above its line. */
function ideals(lines: readonly (readonly Placed[])[], top: (y: number) => number, plot: Box): SVGElement {
  const paths = lines.flatMap((own) => {
    const places = own.flatMap(({ left, point: { ideal } }) =>
      ideal === undefined ? [] : `${left} ${top(ideal) - plot.top}`,
    )
    return places.length < 2 ? [] : svg('path', { class: 'ideal', d: `M${places.join('L')}` })
  })
  return svg('svg', { y: plot.top, width: plot.right, height: plot.bottom - plot.top }, paths)
}

/** `stepsFrom`: where the interval of the first point begins, if the points are intervals. */
function lineThrough(points: readonly Placed[], stepsFrom: number | null): SVGElement[] {
  const [first] = points
  if (first === undefined) return []

  const segments = points.map(({ left, top }) =>
    stepsFrom === null ? `L${left.toFixed(1)} ${top.toFixed(1)}` : `V${top.toFixed(1)}H${left.toFixed(1)}`,
  )
  return [
    stroke(`M${(stepsFrom ?? first.left).toFixed(1)} ${first.top.toFixed(1)}${segments.join('')}`, first.look, 'line'),
  ]
}

function marksOf({ point: { isStrong, tone }, look, left, top }: Placed): SVGElement[] {
  const hasRing = isStrong || tone !== undefined
  const ring = svg('circle', { class: `ring ${tone ?? ''}`, cx: left, cy: top, r: 9 })
  return [...(look.shape !== null || hasRing ? [dot(left, top, look, 'dot')] : []), ...(hasRing ? [ring] : [])]
}

/**
 * Each text takes the free place around its point that the fewest lines cross, and is left out if there is none. Strong texts choose
 * first, and then those of higher points, so that the lower of two close points has its text below.
 */
function textsBeside(lines: readonly (readonly Placed[])[], room: Box): SVGElement[] {
  const all = lines.flat()
  const named = all.filter(({ point }) => point.text !== '' && (point.isStrong || room.right >= TEXTS.leastWidth))
  named.sort((a, b) => Number(b.point.isStrong) - Number(a.point.isStrong) || a.top - b.top)
  const taken = named.length === 0 ? [] : all.map(({ left, top }) => boxAround(left, top, 5, 5))

  return named.slice(0, TEXTS.most).flatMap((one) => {
    const { point, look, left, top } = one
    const half = (point.text.length * LETTER_WIDTH) / 2
    const gap = point.isStrong || point.tone !== undefined ? 19 : 15
    const isLower = all.some(
      (other) => Math.abs(other.left - left) < half && other.top < top && top - other.top < 3 * gap,
    )
    const isUpper = all.some(
      (other) => Math.abs(other.left - left) < half && other.top > top && other.top - top < 3 * gap,
    )

    // A text beyond a close neighbour would seem to be that of the neighbour. An ideal needs the room above its line.
    const usual = (point.ideal ?? 0) > point.y ? gap : -gap
    const sides = isLower === isUpper ? [usual, -usual] : [isLower ? gap : -gap]
    const [box] = sides
      .flatMap((down) =>
        [0, -half, half].map((aside) => [centred(point.text, left + aside, room.left, room.right), top + down]),
      )
      .map(([x = 0, y = 0]) => boxAround(x, y, half, TEXT_HEIGHT / 2))
      .filter((own) => own.top >= room.top && own.bottom <= room.bottom && !taken.some((other) => overlap(own, other)))
      .sort((a, b) => crossings(a, lines) - crossings(b, lines))
    if (box === undefined) return []

    taken.push(box)
    const element = text(point.text, box.left + half, box.bottom - 3)
    element.classList.toggle('strong', point.isStrong)
    element.style.setProperty('fill', look.colour)
    return element
  })
}

function crossings(box: Box, lines: readonly (readonly Placed[])[]): number {
  const crosses = (from: Placed, to: Placed): boolean => {
    const left = Math.max(box.left, Math.min(from.left, to.left))
    const right = Math.min(box.right, Math.max(from.left, to.left))
    const topAt = (x: number): number => from.top + ((to.top - from.top) * (x - from.left)) / (to.left - from.left)
    const tops = from.left === to.left ? [from.top, to.top] : [topAt(left), topAt(right)]
    return left <= right && Math.min(...tops) < box.bottom && Math.max(...tops) > box.top
  }
  return lines.filter((own) => own.some((to, at) => crosses(own[at - 1] ?? to, to))).length
}

function boxAround(x: number, y: number, halfWidth: number, halfHeight: number): Box {
  return { left: x - halfWidth, right: x + halfWidth, top: y - halfHeight, bottom: y + halfHeight }
}

function overlap(a: Box, b: Box): boolean {
  return a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom
}

/** The middle of a text, as near to `wanted` as its edges allow. */
function centred(content: string, wanted: number, from: number, to: number): number {
  const half = (content.length * LETTER_WIDTH) / 2
  return Math.max(from + half, Math.min(to - half, wanted))
}

function stroke(d: string, { colour, dashes }: Look, kind: string): SVGElement {
  const path = svg('path', { class: kind, d, 'stroke-dasharray': dashes })
  path.style.setProperty('stroke', colour)
  return path
}

function dot(x: number, y: number, { colour, shape }: Look, kind: string): SVGElement {
  const path = svg('path', { class: kind, d: `M${x.toFixed(1)} ${y.toFixed(1)}${shape ?? SHAPES[0]}` })
  path.style.setProperty('fill', colour)
  return path
}

function text(content: string, x: number, y: number, anchor: 'middle' | 'end' = 'middle'): SVGElement {
  const element = svg('text', { x, y, 'text-anchor': anchor })
  element.textContent = isolateRightToLeft(content)
  return element
}

function svg(tag: string, attributes: Record<string, string | number>, children: readonly Element[] = []): SVGElement {
  const element = document.createElementNS('http://www.w3.org/2000/svg', tag)
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, String(value))
  for (const child of children) element.append(child)
  return element
}
