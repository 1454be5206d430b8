/**
 * The cells of a latency heat map. Latencies and colours both have logarithmic scales: one slow operation must be visible beside a million
 * fast ones. For the same reason, the first colour is far from that of the background.
 */

import type UPlot from 'uplot'
import { formatCount, formatMicroseconds, formatShort, plural, withoutZeros } from '../../../shared/format.ts'
import type { HeatBins } from '../../types.ts'
import { type Child, h } from '../dom.ts'
import { colour } from '../theme.ts'

export interface Cells {
  /** Bin `n` reaches from `edgesUs[n]` to the next one. */
  readonly edgesUs: readonly number[]
  /** One for each x of the chart: from there to the next x. */
  readonly columns: readonly (HeatBins | null)[]
}

/** The style sheet has this many colours, from few operations to many. */
const COLOURS = 5
/** The number of shades that are mixed from them. */
const SHADES = 33
/** A cell is at least this wide, however long the run is. CSS pixels. */
const CELL_WIDTH_MIN = 3
/** At the cursor, the counts of this many of the slowest bins are shown. */
const READ_MAX = 4

/** Returns the lowest and the highest latency of a heat map's y axis, in microseconds: the bins in use, and an empty bin at both ends. */
export function rangeOfCells({ edgesUs, columns }: Cells): [number, number] {
  const used = columns.filter((column) => column !== null)
  const first = Math.min(...used.map((column) => column.first))
  const end = Math.max(...used.map((column) => column.first + column.counts.length))
  return [edgesUs[first - 1] ?? edgesUs[0] ?? 1, edgesUs[end + 1] ?? edgesUs.at(-1) ?? 10]
}

/**
 * Paints the cells of a latency heat map onto the chart's canvas, coloured by their numbers of operations. `xs`: where each column begins.
 */
export function drawCells(chart: UPlot, xs: readonly number[], cells: Cells): void {
  const { ctx, bbox } = chart
  const shades = shadesOf()
  const logOfMost = Math.log(mostIn(cells))
  const ys = cells.edgesUs.map((us) => Math.round(chart.valToPos(us, 'y', true)))

  const boxes = cells.columns.flatMap((column, at) => {
    if (column === null) return []
    const left = Math.round(chart.valToPos(xs[at] ?? 0, 'x', true))
    const right = Math.round(chart.valToPos(xs[at + 1] ?? 0, 'x', true))
    return column.counts.flatMap((count, index) =>
      count === 0 ? [] : { left, right, bin: column.first + index, count },
    )
  })

  ctx.save()
  ctx.beginPath()
  ctx.rect(bbox.left, bbox.top, bbox.width, bbox.height)
  ctx.clip()
  // Narrow cells are widened, so they overlap. Fuller ones must stay visible.
  for (const { left, right, bin, count } of boxes.sort((a, b) => a.count - b.count)) {
    const [top = 0, bottom = 0] = [ys[bin + 1], ys[bin]]
    const spare = Math.max(0, Math.ceil((CELL_WIDTH_MIN * devicePixelRatio - (right - left)) / 2))
    ctx.fillStyle = shades[Math.round(((SHADES - 1) * Math.log(count)) / logOfMost)] ?? ''
    ctx.fillRect(left - spare, top, right - left + 2 * spare, bottom - top)
  }
  ctx.restore()
}

/** Draws the colour scale of a heat map, for its legend. */
export function keyOfCells(cells: Cells): HTMLElement {
  const most = mostIn(cells)
  const marks = [...new Set([1, Math.round(Math.sqrt(most)), most])]
  const texts = marks.map((count) => h('span', {}, withoutZeros(formatShort(count))))
  return h('span', { class: 'heat-key' }, 'Operations in a cell', h('span', { class: 'heat-scale' }, texts))
}

/** Draws the readout for the cursor at column `at` of a heat map: the counts of its slowest bins, and of all its operations. */
export function readCells({ edgesUs, columns }: Cells, at: number): Child {
  const { first = 0, counts = [] } = columns[at] ?? {}
  const lines = counts.flatMap((count, index) => {
    const [from, to] = [edgesUs[first + index] ?? 0, edgesUs[first + index + 1] ?? 0].map(formatMicroseconds)
    return count === 0 ? [] : h('span', {}, `${from} to ${to} `, h('b', {}, formatCount(count)))
  })
  const all = counts.reduce((sum, count) => sum + count, 0)
  return [lines.reverse().slice(0, READ_MAX), h('span', {}, `of ${plural(all, 'operation')}`)]
}

/** At least 2, so that the scale has a length. */
function mostIn({ columns }: Cells): number {
  return columns.reduce((most, column) => Math.max(most, ...(column?.counts ?? [])), 2)
}

function shadesOf(): string[] {
  const colours = Array.from({ length: COLOURS }, (_, at) => (colour(`heat-${at}`).match(/\d+/g) ?? []).map(Number))
  return Array.from({ length: SHADES }, (_, shade) => {
    const position = (shade * (COLOURS - 1)) / (SHADES - 1)
    const [low = [], high = []] = [colours[Math.floor(position)], colours[Math.ceil(position)]]
    const mixed = low.slice(0, 3).map((value, at) => Math.round(value + ((high[at] ?? 0) - value) * (position % 1)))
    return `rgb(${mixed.join(', ')})`
  })
}
