/** The table of a run with a neighbour: each load alone, and then beside each value of the neighbour. Pure. */

import {
  countOf,
  hasNeighbourIn,
  type RunSummary,
  readingIn,
  tellingReading,
  withoutParts,
} from '../../criteria/mod.ts'
import { formatCount } from '../../shared/format.ts'
import { NEIGHBOUR_NAME } from '../../work/lanes/neighbour.ts'
import type { Cell, Column, Row, Table } from '../shown.ts'
import { partInWords } from '../study/load-words.ts'
import { loadsApart } from '../study/loads-apart.ts'
import { keyOf, type LoadedPoint, loadedPoints } from '../study/points.ts'
import { pointRows } from '../study/rows.ts'
import { valueCell } from '../tables.ts'

const COLUMNS: readonly Column[] = [
  { title: 'phase', isText: true, hint: 'The load, and its neighbour with the fixed rate of each agent' },
  // The table of results has these two as well.
  { title: 'ops/s', unit: 'ops/s', spare: 2 },
  { title: 'p99', unit: 'us', spare: 1 },
  { title: 'p99 against alone', unit: 'ratio', hint: 'The p99 of this row, divided by the p99 without the neighbour' },
  { title: 'neighbour reached', hint: 'The rate of the neighbour, on all agents together' },
]

/**
 * Returns the table that compares each load alone with the same load beside its neighbour. Its figures are those of the main load. It has
 * no rows if no load has run beside a neighbour.
 */
export function besideTable(summary: RunSummary): Table {
  const hasAny = summary.outline.stages.some(({ iterations }) => iterations.some(hasNeighbourIn))
  const measured = (hasAny ? loadedPoints(summary) : []).filter(
    ({ isLoadKnown, results }) => isLoadKnown && results.length > 0,
  )
  const phases = new Set(measured.flatMap(({ phase, neighbour }) => (neighbour === null ? [] : phase)))
  const points = measured.filter(({ phase }) => phases.has(phase))

  const rows = pointRows(points, summary.outline).map(({ point, parts }): Row => {
    const words = parts.map((part) => partInWords(part, point.load[part]))
    const own = [valueCell(readingIn(point.metrics, 'ops')?.value, 'ops/s'), valueCell(p99Of(point), 'us')]
    const against = point.neighbour === null ? [{ text: '' }, { text: '' }] : [ratioOf(point, points), reachedBy(point)]
    return { cells: [{ text: [point.phase, ...words].join(' ') }, ...own, ...against] }
  })
  return { title: 'Beside a neighbour', isExact: true, columns: COLUMNS, rows }
}

function p99Of(point: LoadedPoint | undefined): number | undefined {
  return point && tellingReading(point, 'p99')?.value
}

/** Divides the p99 of a point by that of the same load alone: "1.6 x", "42 x". */
function ratioOf(point: LoadedPoint, all: readonly LoadedPoint[]): Cell {
  const main = keyOf(withoutParts(point.load, ['beside']))
  const alone = all.find(({ phase, load }) => phase === point.phase && keyOf(load) === main)
  const [own, usual] = [point, alone].map(p99Of)
  if (own === undefined || !usual) return { text: '-' }

  const value = own / usual
  return { text: `${value < 9.95 ? value.toFixed(1) : formatCount(Math.round(value))} x`, value }
}

/** One neighbour may have a rate in ops/s and another in MiB/s, so the cell has the unit. */
function reachedBy(point: LoadedPoint): Cell {
  const { metrics = [], load } = loadsApart(point).find(({ name }) => name === NEIGHBOUR_NAME)?.point ?? {}
  const inBytes = countOf(load?.io_rate) === undefined ? readingIn(metrics, 'throughput') : undefined
  const { value, unit = 'ops/s' } = inBytes ?? readingIn(metrics, 'ops') ?? {}

  const cell = valueCell(value, unit)
  return value === undefined ? cell : { ...cell, text: unit === 'ops/s' ? `${cell.text} ops/s` : cell.text, unit }
}
