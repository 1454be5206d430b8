/** Puts the table of a comparison into words, bars and plain numbers. Pure. */

import { LISTING_METRICS, metricOf } from '../../../criteria/mod.ts'
import { formatChange, formatMeasured, plural } from '../../../shared/format.ts'
import type { BarChart, ComparedCharts, ShownCell, ShownGrid, Tone } from '../../shown.ts'
import { includesZero } from '../difference.ts'
import { intervalText, titleOf, withUnit } from '../sentence/words.ts'
import type { ComparedTable, Difference, Finding, Source, TableCell, TableRow } from '../types.ts'
import { drawnColumns, MARKS, STATES } from './columns.ts'

const WORDS: Readonly<Record<Finding, string>> = {
  better: 'better',
  worse: 'worse',
  same: 'same',
  unknown: "can't tell",
}
const SOURCES: Readonly<Record<Source, string>> = {
  runs: 'the runs of a group',
  repeat: 'the repeats of one run',
  seconds: 'the seconds of one run',
}

/** Formats the table of a comparison as text cells: value, change, interval and answer. `columns`: the indexes of the columns to show. */
export function shownGrid(table: ComparedTable, columns: readonly number[]): ShownGrid {
  const marks = table.columns.map(({ state }) => MARKS[state])

  return {
    columns: columns.map((at) => table.columns[at]?.name ?? ''),
    rows: table.rows.map((row) => ({
      stage: row.title,
      op: row.op,
      figure: row.name,
      cells: columns.map((at) => shownCell(row, at, marks[at] ?? '')),
    })),
  }
}

function shownCell({ cells, metric, unit, role }: TableRow, at: number, mark: string): ShownCell {
  const cell = cells[at]
  const blank = { change: '', interval: '', answer: '' }
  if (!cell) return { ...blank, value: LISTING_METRICS.includes(metric) ? 'unknown' : '-' }

  if (cell.hasFewOps) return { ...blank, value: '-', answer: at > 0 ? 'too few ops' : '' }

  const { difference } = cell
  const value = formatMeasured(cell.value, unit) + (cell.hasPassed ? '' : mark)
  if (difference === null) return { ...blank, value, answer: role === 'setup' && at > 0 ? 'not judged' : '' }

  return {
    value,
    change: changeText(difference),
    interval: difference.interval === null ? '' : intervalText(difference.interval),
    answer: WORDS[difference.answer],
    tone: colourOf(difference),
  }
}

/** A change whose interval contains 0 may be chance. The interval says how large it can be. */
function changeText({ change, interval }: Difference): string {
  if (change === null) return 'from 0'
  return includesZero(interval) ? '' : formatChange(change)
}

/** A difference that is only possible gets no colour. */
function colourOf({ answer, isSure }: Difference): Tone | undefined {
  if (!isSure) return undefined
  return answer === 'better' ? 'good' : 'bad'
}

/** Returns the table of a comparison as rows of plain values for a spreadsheet: a header, and then a row for each cell. */
export function numbersOf({ rows, columns }: ComparedTable): (string | number | null)[][] {
  const head = [
    'stage',
    'op',
    'figure',
    'unit',
    'group',
    'state',
    'value',
    'low',
    'high',
    'change_percent',
    'change_low_percent',
    'change_high_percent',
    'answer',
  ]
  const numbersIn = ({ value, interval, difference }: TableCell): (number | null)[] =>
    [
      value,
      interval?.low,
      interval?.high,
      ...[difference?.change, difference?.interval?.low, difference?.interval?.high].map(
        (share) => share && 100 * share,
      ),
    ].map((number) => (typeof number === 'number' ? Number(number.toFixed(6)) : null))

  const body = rows.flatMap(({ stage, op, name, unit, cells }) =>
    columns.flatMap((column, at) => {
      const cell = cells[at]
      if (!cell) return []
      return [
        [
          stage,
          op,
          name,
          unit,
          column.name,
          cell.hasPassed ? 'passed' : column.state,
          ...numbersIn(cell),
          cell.difference && WORDS[cell.difference.answer],
        ],
      ]
    }),
  )
  return [head, ...body]
}

/**
 * Returns charts with a bar for each column: one for the row that the comparison's first sentence is about, and one for each other
 * headline. Empty if the columns are more than 16 runs. `names`: the label of each column.
 */
export function barCharts(table: ComparedTable, names: readonly string[], loads: ComparedCharts['loads']): BarChart[] {
  if (drawnColumns(table.of, table.columns).length < table.columns.length) return []

  const leading = table.rows.filter((_, at) => at === table.leadingRow)
  const rows = new Set([...leading, ...table.rows.filter(({ role }) => role === 'headline')])
  return [...rows].map((row) => ({ ...barChart(row, table, names), load: loads[row.stage] ?? '' }))
}

function barChart(
  row: TableRow,
  { columns, rows, best }: ComparedTable,
  names: readonly string[],
): Omit<BarChart, 'load'> {
  const bars = columns.map(({ state }, at) => {
    const cell = row.cells[at]?.hasFewOps ? null : row.cells[at]
    const { change, answer, tone } = shownCell(row, at, '')

    return {
      label: `${names[at]}${cell?.hasPassed ? '' : STATES[state]}`,
      value: cell?.value ?? 0,
      interval: cell?.interval ?? null,
      text: cell ? withUnit(cell.value, row.unit) : 'no result',
      difference: { text: at === 0 ? 'baseline' : `${change} ${answer}`.trim(), tone },
      isBest: at === best,
      isFailed: state === 'failed',
    }
  })

  const counts = [...new Set(columns.map(({ runs }) => runs.length))].sort((a, b) => a - b)
  const runs = `${counts.length > 1 ? `${counts[0]} to ` : ''}${plural(counts.at(-1) ?? 0, 'run')} in each group`
  const sources = new Set(row.cells.flatMap((cell) => (cell?.source ? SOURCES[cell.source] : [])))
  const lines =
    sources.size === 0
      ? 'There is too little data for intervals'
      : `Lines are 95 % intervals from ${[...sources].join(' or ')}`

  const isOneOfMix = row.op !== 'all' && rows.some(({ stage, op }) => stage === row.stage && op !== row.op)
  return {
    title: `${row.stage}: ${isOneOfMix ? `${row.op} ` : ''}${row.metric === 'ops' ? 'operations per second' : titleOf(row)}`,
    note: `${metricOf(row.metric)?.better === 'higher' ? 'Higher' : 'Lower'} is better. ${runs}. ${lines}.`,
    bars,
  }
}
