/** Lays out tables and sentences for a terminal. Pure. */

import type { RunSummary } from '../model/mod.ts'
import { type Color, paint } from '../shared/paint.ts'
import { clip, columnsOf, printable } from '../shared/width.ts'
import { overviewOf } from './overview.ts'
import type { Line, Row, ShownAnswer, Table, Tone } from './shown.ts'

export interface TableOptions {
  /** @deprecated Ignored: the summary describes its stages. */
  readonly stages?: readonly object[]
  readonly color?: boolean
  /** Columns of the terminal; 0 if it doesn't say. Default: no limit. */
  readonly width?: number
}

const COLORS: Readonly<Record<Tone, Color>> = { good: 'green', warning: 'yellow', bad: 'red' }
const INDENT = '   '
const GAP = '  '
/** Names are cut to fit a narrow terminal, but not to less than this. */
const NAME_COLUMNS_MIN = 8

/** The results of a run: its tables, its answers, then each warning once. */
export function renderTable(summary: RunSummary, look: TableOptions = {}): string {
  const { statements, stages, answers, tables, incomplete, setUp, facts, warnings } = overviewOf(summary)
  const prepared = setUp.map(({ name, time }) => `${name} ${time}`).join(', ')
  return joinBlocks([
    statements.flatMap(({ name, text, tone }) => textLines({ text: `${name} | ${text}`, tone }, look)),
    tableLines(stages, look),
    incomplete.flatMap((line) => textLines(line, look)),
    ...answers.filter(({ isPlain }) => !isPlain).map((answer) => answerLines(answer, look)),
    ...tables.map((table) => [...titleLines(table.title, look), ...tableLines(table, look)]),
    prepared === '' ? [] : textLines({ text: `set-up: ${prepared}` }, look),
    facts.flatMap((text) => textLines({ text }, look)),
    warningLines(warnings, look),
  ])
}

export function joinBlocks(blocks: readonly (readonly string[])[]): string {
  return blocks
    .filter((lines) => lines.length > 0)
    .map((lines) => lines.join('\n'))
    .join('\n\n')
}

function answerLines({ name, figures, sentences, table }: ShownAnswer, look: TableOptions): string[] {
  return [
    ...titleLines(`${name} | ${figures.map(({ text }) => text).join(', ') || 'no result'}`, look),
    ...sentences.flatMap((line) => textLines(line, look, INDENT)),
    ...(table === null ? [] : tableLines(table, look)),
  ]
}

function titleLines(text: string, look: TableOptions): string[] {
  return textLines({ text }, look).map((line) => paint('bold', line, look.color === true))
}

export function warningLines(warnings: readonly string[], look: TableOptions): string[] {
  return warnings.flatMap((text) => textLines({ text: `! ${text}`, tone: 'warning' }, look, INDENT))
}

/** Breaks a text between words, and indents further lines. Names and server messages may have control characters: they show as text. */
export function textLines({ text, tone }: Line, look: TableOptions, indent = ''): string[] {
  const lines: string[] = []
  let line = indent
  for (const word of printable(text).split(/ (?!%)/)) {
    const isFirst = line.trim() === ''
    if (!isFirst && columnsOf(`${line} ${word}`) > widthOf(look)) {
      lines.push(line)
      line = `${indent}  ${word}`
    } else line += isFirst ? word : ` ${word}`
  }
  return [...lines, line].map((one) => painted(one, tone, look))
}

/** If the table is too wide, it loses its spare columns, and then the ends of long names. Nothing for a table without rows. */
export function tableLines({ columns, rows, isExact }: Table, look: TableOptions): string[] {
  if (rows.length === 0) return []
  const all = [columns.map(({ title }): Line => ({ text: title })), ...rows.map(({ cells }) => cells)]
  const kept = columns.map((column, at) => {
    const texts = all.map((cells) => printable(cells[at]?.text ?? ''))
    return { ...column, at, texts, width: texts.reduce((most, text) => Math.max(most, columnsOf(text)), 0) }
  })
  const excess = (): number =>
    kept.reduce((sum, { width }) => sum + GAP.length + width, INDENT.length - GAP.length) - widthOf(look)
  for (const column of kept
    .filter(({ spare }) => spare !== undefined)
    .sort((a, b) => (b.spare ?? 0) - (a.spare ?? 0))) {
    if (excess() > 0) kept.splice(kept.indexOf(column), 1)
  }
  if (isExact && excess() > 0) {
    const paragraph = ({ cells }: Row): string => kept.map(({ title, at }) => `${title}: ${cells[at]?.text}`).join(', ')
    return rows.flatMap((row) =>
      textLines({ text: paragraph(row), tone: row.cells.find(({ tone }) => tone)?.tone }, look, INDENT),
    )
  }
  for (const column of kept.filter(({ isText }) => isText).sort((a, b) => b.width - a.width)) {
    if (excess() > 0) column.width = Math.max(Math.min(NAME_COLUMNS_MIN, column.width), column.width - excess())
  }
  return all.map((cells, row) => {
    const texts = kept.map(({ at, texts, width, isText }) => {
      const text = clip(texts[row] ?? '', width)
      const [shown, space] = [painted(text, cells[at]?.tone, look), ' '.repeat(width - columnsOf(text))]
      return isText ? shown + space : space + shown
    })
    return (INDENT + texts.join(GAP)).trimEnd()
  })
}

function widthOf({ width = 0 }: TableOptions): number {
  return width > 0 ? width : Number.POSITIVE_INFINITY
}

function painted(text: string, tone: Tone | undefined, { color = false }: TableOptions): string {
  return tone === undefined ? text : paint(COLORS[tone], text, color)
}
