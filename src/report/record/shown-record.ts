/** An acceptance record for people: in the terminal, and as a page. */

import { inCapitals, metricOf } from '../../criteria/mod.ts'
import { formatDate, formatMeasured, plural } from '../../shared/format.ts'
import { sum } from '../../shared/numbers.ts'
import { columnsOf, printable } from '../../shared/width.ts'
import { wrap } from '../../shared/wrap.ts'
import { renderPage } from '../document.ts'
import type { ShownRecord, Table, TonedText } from '../shown.ts'
import { joinBlocks, type TableOptions, tableLines, textLines } from '../terminal-text.ts'
import { placesOf, titlesOf } from './names.ts'
import { firstLines } from './tested.ts'
import type { AcceptanceRecord, RecordRow, RecordStep } from './types.ts'

const RESULTS: Readonly<Record<RecordRow['result'], TonedText & { readonly mark: string }>> = {
  held: { mark: '✓', text: 'held', tone: 'good' },
  broken: { mark: '✗', text: 'broken', tone: 'bad' },
  unchecked: { mark: '?', text: 'unchecked', tone: 'warning' },
  not_run: { mark: '…', text: 'not run', tone: 'warning' },
}

/** Terminal columns before the table, and between two of its columns. */
const INDENT = 3
const GAP = 2

/** Turns an acceptance record into the verdict, tables and notes that the terminal and the page lay out. */
export function shownRecord(record: AcceptanceRecord): ShownRecord {
  const { rows, runs } = record
  const reasons = [...new Set(rows.flatMap(({ why }) => why || []))]
  const titles = titlesOf(runs)

  const notes = runs.flatMap((run, at) => run.notes.map((note) => ({ text: `${titles[at]}: ${note}` })))

  return {
    verdict: verdictOf(record),
    storage: firstLines(runs.flatMap(({ storage }) => storage)),
    date: dateOf(runs),
    table: tableOfRows(record, reasons),
    curves: runs.flatMap(({ steps }, at) => tablesOfSteps(steps, titles[at] ?? '')),
    notes: [...reasons.map((why, at): TonedText => ({ text: `(${at + 1}) ${why}`, tone: 'warning' })), ...notes],
    runs: runs.map(({ source, verdict, folder, tested }, at) => ({
      name: `${titles[at]}: ${verdict === null ? 'no results' : inCapitals(verdict)}`,
      tested: [
        ...(source === '' ? [] : [{ title: 'Source', lines: [source] }]),
        ...tested,
        ...(folder === null ? [] : [{ title: 'Folder', lines: [folder] }]),
      ],
    })),
  }
}

function verdictOf({ isAccepted, rows }: AcceptanceRecord): ShownRecord['verdict'] {
  const counts = Object.entries(RESULTS).flatMap(([result, { text }]) => {
    const count = rows.filter((row) => row.result === result).length
    return count === 0 ? [] : `${count} ${text}`
  })
  const text = rows.length === 0 ? 'no plan has a limit' : `${plural(rows.length, 'row')}: ${counts.join(', ')}`

  if (isAccepted) return { word: 'ACCEPTED', mark: '✓', tone: 'good', text }
  return { word: 'NOT ACCEPTED', mark: '✗', tone: 'bad', text }
}

/** When the first and the last run began. */
function dateOf(runs: AcceptanceRecord['runs']): string {
  const starts = runs.flatMap(({ startedAt }) => startedAt ?? [])
  if (starts.length === 0) return ''

  const dates = new Set([Math.min(...starts), Math.max(...starts)].map(formatDate))
  return [...dates].join(' to ')
}

/** Rows refer to their reasons by number, because many rows may have the same long one. */
function tableOfRows({ rows, runs }: AcceptanceRecord, reasons: readonly string[]): Table {
  const isJoined = runs.length > 1
  const places = placesOf(runs)

  const cellsOf = ({ run, requirement, limit, measured, result, why }: RecordRow): TonedText[] => {
    const { mark, text, tone } = RESULTS[result]
    const number = why === '' ? '' : ` (${reasons.indexOf(why) + 1})`
    return [
      { text: requirement },
      ...(isJoined ? [{ text: places[run] || '-' }] : []),
      { text: limit },
      { text: measured || '-' },
      { text: `${mark} ${text}${number}`, tone },
    ]
  }

  const titles = ['requirement', ...(isJoined ? ['target'] : []), 'limit', 'measured', 'result']
  return {
    title: 'Requirements',
    columns: titles.map((title) => ({ title, isText: true })),
    rows: rows.map((row) => ({ cells: cellsOf(row) })),
    isExact: true,
  }
}

/** One table for each curve, with a column for each figure and for each limit that all steps must meet. */
function tablesOfSteps(all: readonly RecordStep[], run: string): Table[] {
  return [...Map.groupBy(all, ({ stage }) => stage)].map(([stage, steps]) => {
    const metrics = [...new Set(steps.flatMap(({ figures }) => Object.keys(figures)))]
    const limits = [...new Set(steps.flatMap((step) => step.limits.map(({ limit }) => limit)))]

    const rows = steps.map((step) => ({
      cells: [
        { text: step.isChosen ? `${step.step} (best)` : step.step },
        ...metrics.map((name) => figureCell(step, name)),
        ...limits.map((limit) => limitCell(step, limit)),
      ],
    }))
    const columns = [
      { title: 'step', isText: true },
      ...metrics.map((name) => ({ title: metricOf(name)?.title ?? name })),
      ...limits.map((title) => ({ title })),
    ]
    return { title: `${run}: steps of ${stage}`, columns, rows, isExact: true }
  })
}

function figureCell({ figures, hasFewOps }: RecordStep, metric: string): TonedText {
  const value = hasFewOps && metric === 'p99' ? undefined : figures[metric]
  return { text: value === undefined ? '-' : formatMeasured(value, metricOf(metric)?.unit ?? 'count') }
}

function limitCell({ limits }: RecordStep, limit: string): TonedText {
  const own = limits.find((one) => one.limit === limit)
  if (own === undefined) return { text: '-' }

  const { mark, text, tone } = RESULTS[own.result]
  return { text: `${mark} ${own.measured || text}`, tone }
}

/**
 * Returns an acceptance record as text for a terminal. What was tested comes first, so that the rows stand next to the verdict, which the
 * caller prints.
 */
export function recordInTerminal(record: ShownRecord, look: TableOptions = {}): string {
  const { storage, date, table, curves, notes, runs } = record
  const head = ['Acceptance record', ...storage, date].filter((text) => text !== '').join(' | ')

  return joinBlocks([
    textLines({ text: head }, look),
    ...runs.map(({ name, tested }) => [
      ...textLines({ text: name }, look),
      ...tested.flatMap(({ title, lines }) => textLines({ text: `${title}: ${lines.join('; ')}` }, look, '   ')),
    ]),
    ...curves.map((curve) => [...textLines({ text: curve.title }, look), ...tableLines(curve, look)]),
    tableLines(wrapped(table, look.width || Infinity), look),
    notes.flatMap((note) => textLines(note, look, '   ')),
  ])
}

/** Continues the longest cells in further rows, so that the table fits the terminal. If a word is too long for that, nothing changes. */
function wrapped(table: Table, width: number): Table {
  const widths = table.columns.map(({ title }, at) =>
    table.rows.reduce((most, { cells }) => Math.max(most, columnsOf(printable(cells[at]?.text ?? ''))), title.length),
  )

  const margins = INDENT + GAP * (widths.length - 1)
  let most = Math.max(...widths)
  while (most > 0 && margins + sum(widths, (own) => Math.min(own, most)) > width) most -= 1

  const rows = table.rows.flatMap(({ cells }) => {
    const lines = cells.map(({ text }) => wrap(printable(text), most, '', ' '))
    return Array.from({ length: Math.max(...lines.map(({ length }) => length)) }, (_, line) => ({
      cells: cells.map((cell, at) => ({ ...cell, text: lines[at]?.[line] ?? '' })),
    }))
  })
  return rows.some(({ cells }) => cells.some(({ text }) => columnsOf(text) > most)) ? table : { ...table, rows }
}

/** Returns an acceptance record as a self-contained HTML page. */
export function recordPage(data: ShownRecord): string {
  const title = `Acceptance record: ${data.verdict.word}`
  return renderPage({ title, main: 'record', styles: ['record'], data, text: recordInTerminal(data) })
}
