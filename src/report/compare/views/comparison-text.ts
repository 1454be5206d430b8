/** Lays out a comparison for a terminal, and as Markdown. Pure. */

import { codeBlock } from '../../../shared/markdown.ts'
import { tableInMarkdown } from '../../markdown.ts'
import type { Cell, ShownCell, ShownComparison, ShownGrid, Table } from '../../shown.ts'
import { textColumns } from '../../tables.ts'
import { joinBlocks, type TableOptions, tableLines, textLines, warningLines } from '../../terminal-text.ts'
import type { Judgement } from '../regressions.ts'
import type { Comparison } from '../types.ts'
import { gridLines } from './grid-lines.ts'
import { judgedGroups, shownComparison } from './shown-comparison.ts'

/** Longer lists of settings and warnings are shortened. */
const LINES_MAX = 12
/** This many lines at the end of a terminal can be read without scrolling. */
const LAST_LINES = 12

/** Returns the terminal lines that say what `--fail-above` has found. `width`: columns of the terminal. Default: no limit. */
export function judgementLines(judgement: Judgement, width = 0): string[] {
  return judgedGroups(judgement).flatMap(({ title, items }) => listLines(title, items, width))
}

function listLines(title: string, items: readonly string[], width: number): string[] {
  return [...textLines({ text: title }, { width }), ...items.flatMap((text) => textLines({ text }, { width }, '   '))]
}

/**
 * Returns a comparison and its judgement as text for a terminal. The first sentence is repeated at the end if it would scroll out of sight.
 * `judgement`: null if nothing was to be judged.
 */
export function comparisonInTerminal(
  comparison: Comparison,
  judgement: Judgement | null,
  look: TableOptions = {},
): string {
  const shown = shownComparison(comparison, judgement, 'text')
  const text = joinBlocks([...blocksOf(shown, look), judgement === null ? [] : judgementLines(judgement, look.width)])

  return joinBlocks([[text], text.split('\n').length > LAST_LINES ? sentenceLines(shown, look) : []])
}

function blocksOf(shown: ShownComparison, look: TableOptions): string[][] {
  return [
    sentenceLines(shown, look),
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

function sentenceLines({ sentence }: ShownComparison, look: TableOptions): string[] {
  return sentence === null ? [] : textLines(sentence, look)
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

/** Returns a comparison as Markdown, for a pull request. `judgement`: null if nothing was to be judged. */
export function comparisonInMarkdown(comparison: Comparison, judgement: Judgement | null): string {
  const shown = shownComparison(comparison, judgement, 'text')
  const answer = joinBlocks([sentenceLines(shown, { width: 100 }), judgement === null ? [] : judgementLines(judgement)])

  const blocks = [
    answer === '' ? '' : codeBlock([answer]),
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
