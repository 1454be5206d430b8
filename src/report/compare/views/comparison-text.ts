/** Lays out a comparison for a terminal, and as Markdown. Pure. */

import { codeBlock } from '../../../shared/markdown.ts'
import { tableInMarkdown } from '../../markdown.ts'
import type { Cell, ShownCell, ShownComparison, ShownGrid, Table } from '../../shown.ts'
import { textColumns } from '../../tables.ts'
import { joinBlocks, type TableOptions, tableLines, textLines, warningLines } from '../../terminal-text.ts'
import type { Comparison } from '../types.ts'
import { gridLines } from './grid-lines.ts'
import { shownComparison } from './shown-comparison.ts'

/** Longer lists of settings and warnings are shortened. */
const LINES_MAX = 12
/** This many lines at the end of a terminal can be read without scrolling. */
const LAST_LINES = 12

function judgedLines({ judged }: ShownComparison, width = 0): string[] {
  return judged.flatMap(({ title, items }) => listLines(title, items, width))
}

function listLines(title: string, items: readonly string[], width: number): string[] {
  return [...textLines({ text: title }, { width }), ...items.flatMap((text) => textLines({ text }, { width }, '   '))]
}

/** Returns a comparison as text for a terminal. The first sentence is repeated at the end if it would scroll out of sight. */
export function comparisonInTerminal(comparison: Comparison, look: TableOptions = {}): string {
  const shown = shownComparison(comparison, 'text')
  const text = joinBlocks([...blocksOf(shown, look), judgedLines(shown, look.width)])

  return joinBlocks([[text], text.split('\n').length > LAST_LINES ? textLines(shown.sentence, look) : []])
}

function blocksOf(shown: ShownComparison, look: TableOptions): string[][] {
  return [
    textLines(shown.sentence, look),
    ...headBlocks(shown, look),
    gridLines(shown.grid, look),
    tableLines(shown.headlines, look),
    plainLines(shown.notes, look),
    machineLines(shown, look),
  ]
}

function machineLines({ machines }: ShownComparison, look: TableOptions): string[] {
  if (machines === null) return []
  return [
    ...plainLines([`${machines.title}:`], look),
    ...gridLines(machines.grid, look),
    ...plainLines(machines.lacks, look),
  ]
}

function plainLines(texts: readonly string[], look: TableOptions): string[] {
  return texts.flatMap((text) => textLines({ text }, look))
}

function headBlocks({ columns, warnings, settings }: ShownComparison, look: TableOptions): string[][] {
  return [
    [...plainLines(columns, look), ...warningLines(shortened(warnings), look)],
    settings.length === 0 ? [] : listLines('Settings that differ:', shortened(settings), look.width ?? 0),
  ]
}

function shortened(lines: readonly string[]): readonly string[] {
  if (lines.length <= LINES_MAX + 1) return lines
  return [...lines.slice(0, LINES_MAX), `${lines.length - LINES_MAX} more are on the page`]
}

/** Returns a comparison as Markdown, for a pull request. */
export function comparisonInMarkdown(comparison: Comparison): string {
  const shown = shownComparison(comparison, 'text')

  const blocks = [
    codeBlock([joinBlocks([textLines(shown.sentence, { width: 100 }), judgedLines(shown)])]),
    tableInMarkdown(shown.headlines),
    tableInMarkdown(flatTable(shown.grid)),
    shown.machines === null ? '' : tableInMarkdown(flatTable(shown.machines.grid)),
    codeBlock([
      joinBlocks([plainLines([...shown.notes, ...(shown.machines?.lacks ?? [])], {}), ...headBlocks(shown, {})]),
    ]),
  ]
  return blocks.filter((block) => block !== '').join('\n\n')
}

function flatTable({ columns, rows, isUnjudged }: ShownGrid): Table {
  return {
    title: '',
    columns: [
      ...textColumns('stage', isUnjudged ? 'machines' : 'operation'),
      { title: 'figure', isText: true, isFixed: true },
      ...columns.map((title) => ({ title, isNamedByUser: true })),
    ],
    rows: rows.map(({ stage, op, figure, cells }) => ({
      cells: [{ text: stage }, { text: op }, { text: figure }, ...cells.map(flatCell)],
    })),
  }
}

/** "120, -23 % (-25 to -20 %), worse". */
function flatCell({ value, change, interval, answer, tone }: ShownCell): Cell {
  const parts = [value, interval === '' ? change : `${change} (${interval})`.trim(), answer]
  return { text: parts.filter((part) => part !== '').join(', '), tone }
}
