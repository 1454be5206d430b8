/** A chart of lines through points: its title, its picture, its legend and its table. Mouse and keyboard can read its points. */

import { formatValue } from '../../../shared/format.ts'
import type { Chart, ChartPoint } from '../../shown.ts'
import { type Child, fill, h } from '../dom.ts'
import { cell, type Detail, detailsTable } from '../table.ts'
import { folded, keepAcrossRedraws, paperWidth } from '../view.ts'
import { xText } from './axes.ts'
import { curvePicture, legendSample, lookOf, type Placed } from './curve-picture.ts'
import { pictureButton } from './picture.ts'

/** The height follows the width, between these bounds. CSS pixels. */
const HEIGHTS = { least: 300, most: 384 }
/** Lines that are read at the cursor. */
const READ_MAX = 12

/**
 * Draws a chart of lines through a few points, with `controls` above it and a folded table of its numbers below. `key` must be unique on
 * the page. It keeps the table open while the reader chooses other figures.
 */
export function curveChart(chart: Chart, key: string, controls: Child = null): HTMLElement {
  return h(
    'div',
    { class: 'curve-chart' },
    controls && h('div', { class: 'controls' }, controls),
    keepAcrossRedraws(JSON.stringify([key, chart, paperWidth()]), () => ({ element: newChart(chart) })),
    h(
      'div',
      { class: 'details' },
      folded(key, 'Show as table', () => tableOf(chart)),
    ),
  )
}

function nameOf({ title, load }: Chart): string {
  return load ? `${title}, ${load}` : title
}

function newChart(chart: Chart): HTMLElement {
  const plot = h('div', { class: 'plot' })
  const readout = h('output', { class: 'readout', 'aria-live': 'polite', hidden: true })
  const label = `${nameOf(chart)}. Use the arrow keys to read the chart. A table with the same numbers follows.`
  const frame = h('div', { class: 'frame', tabindex: 0, role: 'group', 'aria-label': label }, plot, readout)
  let width = 0
  /** The points of each x, from left to right. */
  let columns: Placed[][] = []
  let cursor = -1

  function draw(): void {
    if (plot.clientWidth === width && width > 0) return
    width = plot.clientWidth
    const own = paperWidth() ?? Math.max(280, width || 600)
    const { picture, placed } = curvePicture(chart, own, Math.max(HEIGHTS.least, Math.min(HEIGHTS.most, 0.42 * own)))
    columns = [
      ...Map.groupBy(
        placed.toSorted((a, b) => a.left - b.left),
        ({ point }) => point.x,
      ).values(),
    ]
    fill(plot, picture)
  }

  /** -1 hides the values. */
  function read(at: number): void {
    cursor = at
    const column = columns[at] ?? []
    const [first] = column
    readout.hidden = first === undefined
    if (first === undefined) return

    fill(readout, valuesOf(chart, first.point.x, column))
    const isRight = first.left < width / 2
    readout.style.left = isRight ? `${first.left + 14}px` : 'auto'
    readout.style.right = isRight ? 'auto' : `${width - first.left + 14}px`
  }

  frame.onkeydown = (event) => {
    const step = { ArrowLeft: -1, ArrowRight: 1, PageUp: -10, PageDown: 10 }[event.key]
    if (step === undefined) return
    event.preventDefault()
    read(Math.max(0, Math.min(columns.length - 1, cursor + step)))
  }
  frame.onpointermove = ({ clientX }) => {
    const left = clientX - plot.getBoundingClientRect().left
    const distances = columns.map(([first]) => Math.abs((first?.left ?? 0) - left))
    read(distances.indexOf(distances.reduce((least, one) => Math.min(least, one), Number.POSITIVE_INFINITY)))
  }
  frame.onpointerleave = () => read(-1)
  frame.onblur = () => read(-1)

  draw()
  new ResizeObserver(draw).observe(plot)
  const head = h('div', { class: 'chart-head' }, h('h3', {}, chart.title), pictureButton(nameOf(chart)))
  return h(
    'div',
    { class: 'chart curve pictured' },
    head,
    h('p', { class: 'load' }, chart.load),
    frame,
    legendOf(chart),
  )
}

function valuesOf({ x, y }: Chart, at: number, column: readonly Placed[]): Child {
  return [
    h('b', {}, `${x.title}: ${xText(x, at)}`),
    column
      .slice(0, READ_MAX)
      .map(({ point, line, look }) =>
        h('span', {}, legendSample(look), `${line.label} `, h('b', {}, formatValue(point.y, y.unit))),
      ),
    column.length > READ_MAX && h('span', {}, `and ${column.length - READ_MAX} more`),
  ]
}

function hasIdeal({ lines }: Chart): boolean {
  return lines.some(({ points }) => points.some(({ ideal }) => ideal !== undefined))
}

function legendOf(chart: Chart): HTMLElement {
  const { lines, band, limit, tones = [] } = chart
  const entry = (kind: string, label: string): HTMLElement => h('span', {}, h('i', { class: `shade ${kind}` }), label)

  return h(
    'div',
    { class: 'legend lines' },
    lines.map(({ label }, index) => h('span', {}, legendSample(lookOf(chart, index)), label)),
    lines.length === 0 && h('span', {}, 'No load has these values.'),
    hasIdeal(chart) && entry('ideal', 'ideal: each agent adds as much as the first'),
    band && entry('band', band.label),
    limit && entry('limit', limit.label),
    tones.map(({ tone, label }) => entry(`ring ${tone}`, label)),
  )
}

function tableOf(chart: Chart): Child {
  const { x, y, lines, tones = [] } = chart
  const points = lines.flatMap(({ label, points: own }) => own.map((point) => ({ ...point, label })))
  type Column = Detail<ChartPoint & { readonly label: string }>

  const ofY = (title: string, key: 'y' | 'ideal'): Column => [
    title,
    (point) => cell(point[key], (value) => formatValue(value, y.unit)),
    { unit: y.unit },
  ]
  const across: Column =
    x.labels === undefined
      ? [x.title, (point) => cell(point.x, (value) => xText(x, value)), { unit: x.unit ?? 'ops/s' }]
      : [x.title, (point) => xText(x, point.x)]

  // Other texts only repeat the value.
  const noteOf = ({ text, isStrong, tone }: ChartPoint): string =>
    [isStrong && text, tones.find((one) => one.tone === tone)?.label].filter(Boolean).join(': ')
  const steps: Column[] = points.some(({ step }) => step) ? [['load', ({ step = '' }) => step]] : []
  const notes: Column[] = points.some(noteOf) ? [['note', noteOf]] : []

  return detailsTable(nameOf(chart), points, [
    ['line', ({ label }) => label],
    ...steps,
    across,
    ofY(y.title ?? 'value', 'y'),
    ...(hasIdeal(chart) ? [ofY('ideal', 'ideal')] : []),
    ...notes,
  ])
}
