/** The table of a run with a neighbour: each load alone, and then beside each value of the neighbour. Pure. */

import {
  hasNeighbourIn,
  isNeighbourBelowRate,
  type Load,
  type Outline,
  type Reading,
  type RunSummary,
  readingIn,
} from '../../criteria/mod.ts'
import { roomOfAgents } from '../../results/mod.ts'
import { formatMeasured } from '../../shared/format.ts'
import { parseByteRate } from '../../shared/quantities.ts'
import { NEIGHBOUR_NAME } from '../../work/lanes/neighbour.ts'
import { bytesPerSecondOf, RATE_SHARE_MIN } from '../../work/rates.ts'
import { tellingReading } from '../percentiles.ts'
import type { Cell, Column, Row, Table } from '../shown.ts'
import { neighbourInBrief, partInWords } from '../study/load-words.ts'
import { loadsApart } from '../study/loads-apart.ts'
import { keyOf, type LoadedPoint, loadedPoints } from '../study/points.ts'
import { varyingParts } from '../study/varying.ts'

const MIB = 2 ** 20
/** The cell of a figure that wasn't measured. */
const UNKNOWN: Cell = { text: '-' }

const COLUMNS: readonly Column[] = [
  { title: 'phase', isText: true, hint: 'The load, and its neighbour with the fixed rate of each agent' },
  // The table of results has these two as well.
  { title: 'ops/s', unit: 'ops/s', spare: 2 },
  { title: 'p99', unit: 'us', spare: 1 },
  { title: 'p99 against alone', unit: 'ratio', hint: 'The p99 of this row, divided by the p99 without the neighbour' },
  { title: 'neighbour reached', hint: 'The rate of the neighbour, on all agents together' },
]
const NOTE: Column = { title: 'note', isText: true, isFixed: true }

/**
 * Returns the table that compares each load alone with the same load beside its neighbour. Its figures are those of the main load. It has
 * the column `note` only if a row needs it. Undefined if no load has run beside a neighbour.
 */
export function besideTable(summary: RunSummary): Table | undefined {
  if (!summary.outline.stages.some(({ iterations }) => iterations.some(hasNeighbourIn))) return undefined

  const measured = loadedPoints(summary).filter(({ isLoadKnown, results }) => isLoadKnown && results.length > 0)
  const phases = [...Map.groupBy(measured, ({ phase }) => phase).values()]
  const rows = phases
    .filter((points) => points.some(({ neighbour }) => neighbour !== null))
    .flatMap((points) => rowsOfPhase(points, summary.outline))
  if (rows.length === 0) return undefined

  const hasNotes = rows.some(({ cells }) => cells[COLUMNS.length]?.text !== '')
  if (hasNotes) return { title: 'Beside a neighbour', columns: [...COLUMNS, NOTE], rows }
  return {
    title: 'Beside a neighbour',
    columns: COLUMNS,
    rows: rows.map(({ cells }) => ({ cells: cells.slice(0, -1) })),
  }
}

/** Each main load has its rows together, in the order of the plan. */
function rowsOfPhase(points: readonly LoadedPoint[], outline: Outline): Row[] {
  const mainOf = ({ load: { beside: _, ...load } }: LoadedPoint): Load => load
  const varying = varyingParts([points.map((point) => ({ ...point, load: mainOf(point) }))])

  return [...Map.groupBy(points, (point) => keyOf(mainOf(point))).values()].flatMap((own) => {
    const alone = own.find(({ neighbour }) => neighbour === null)
    return own.map((point) => {
      const words = varying.toReversed().map((part) => partInWords(part, point.load[part]))
      const beside = point.neighbour && partInWords('beside', neighbourInBrief(point.neighbour, outline))
      const name = [point.phase, words.join(', '), beside].filter(Boolean).join(' ')
      return { cells: [{ text: name }, ...figuresOf(point, alone)] }
    })
  })
}

/** The metrics of a stage with a neighbour are those of its main load. */
function figuresOf(point: LoadedPoint, alone: LoadedPoint | undefined): Cell[] {
  const own = [cellOf(readingIn(point.metrics, 'ops')), cellOf(tellingReading(point, 'p99'))]
  const { neighbour } = point
  if (neighbour === null) return [...own, { text: '' }, { text: '' }, noteOf(point, false)]

  const { metrics = [] } = loadsApart(point).find(({ name }) => name === NEIGHBOUR_NAME)?.point ?? {}
  const countsOps = Number(neighbour.io_rate) > 0 || readingIn(metrics, 'throughput') === undefined
  const reached = readingIn(metrics, countsOps ? 'ops' : 'throughput')
  const isMissed = missesRate(reached, neighbour, point)

  return [...own, ratioOf(point, alone), rateCell(reached), noteOf(point, isMissed)]
}

/** One neighbour may have a rate in ops/s and another in MiB/s, so the cell has the unit. */
function rateCell(reading: Reading | undefined): Cell {
  if (reading === undefined) return UNKNOWN

  const { text, ...rate } = cellOf(reading)
  return { ...rate, text: reading.unit === 'ops/s' ? `${text} ops/s` : text, unit: reading.unit }
}

function cellOf(reading: Reading | undefined): Cell {
  return reading === undefined ? UNKNOWN : { text: formatMeasured(reading.value, reading.unit), value: reading.value }
}

/** "1.6 x", "42 x". */
function ratioOf(point: LoadedPoint, alone: LoadedPoint | undefined): Cell {
  const [own, usual] = [point, alone].map((one) => one && tellingReading(one, 'p99')?.value)
  if (own === undefined || !usual) return UNKNOWN

  const value = own / usual
  return { text: `${value < 9.95 ? value.toFixed(1) : Math.round(value).toLocaleString('en-US')} x`, value }
}

/** `load` has the fixed rate of each agent, if any. `reached` is that of all agents, in the same kind of unit. */
function missesRate(reached: Reading | undefined, load: Load, point: LoadedPoint): boolean {
  if (load.io_rate === undefined) return false

  // A lost agent takes its share of the rate with it. Then only the agents know whether they have kept theirs.
  if (point.results.some(({ missing, partial }) => missing.length + partial.length > 0)) {
    return point.results.some(isNeighbourBelowRate)
  }

  const inBytes = parseByteRate(load.io_rate)
  const ofAgent = inBytes === undefined ? Number(load.io_rate) : bytesPerSecondOf(inBytes) / MIB
  return (reached?.value ?? 0) < RATE_SHARE_MIN * ofAgent * agentsOfNeighbour(point)
}

/** A plan may give the neighbour only some agents. */
function agentsOfNeighbour({ results }: LoadedPoint): number {
  const counts = results.map(
    ({ agents }) => agents.filter(({ loads }) => loads?.some(({ name }) => name === NEIGHBOUR_NAME)).length,
  )
  return Math.max(1, ...counts)
}

/** Says why a row doesn't show what the storage does beside the planned neighbour. Empty if it does. */
function noteOf({ results, isWhole }: LoadedPoint, isMissed: boolean): Cell {
  const notes = [
    ...(isMissed ? ['the neighbour missed its rate'] : []),
    ...(results.some((one) => roomOfAgents(one).includes('broken')) ? ['the client was the limit'] : []),
    ...(results.some(({ ops }) => ops.some(({ errors }) => errors > 0)) ? ['operations failed'] : []),
    ...(!isWhole || results.some(({ missing, partial, absent }) => missing.length + partial.length + absent.length > 0)
      ? ['work is missing']
      : []),
  ]
  return notes.length === 0 ? { text: '' } : { text: notes.join('; '), tone: 'warning' }
}
