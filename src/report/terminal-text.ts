/** Lays out tables and sentences for a terminal. Pure. */

import type { RunSummary } from '../criteria/mod.ts'
import { plural } from '../shared/format.ts'
import { type Color, paint } from '../shared/paint.ts'
import { clip, columnsOf, printable } from '../shared/width.ts'
import { wrap } from '../shared/wrap.ts'
import { longestEvents } from './events.ts'
import { machineTableLines } from './machines/table-lines.ts'
import { overviewOf } from './overview.ts'
import type {
  Column,
  Headline,
  Overview,
  Row,
  ShownAnswer,
  ShownCheck,
  ShownDiagnosis,
  Table,
  Tone,
  TonedText,
} from './shown.ts'

export interface TableOptions {
  readonly color?: boolean
  /** Columns of the terminal; 0 if it doesn't say. Default: no limit. */
  readonly width?: number
}

const COLORS: Readonly<Record<Tone, Color>> = { good: 'green', warning: 'yellow', bad: 'red' }
const INDENT = '   '
const GAP = '  '
/** Names are cut to fit a narrow terminal, but not to less than this. */
const NAME_COLUMNS_MIN = 8
/** Of stages and checks. With two empty lines and the verdict, they are 15. */
const LAST_LINES = 12
/** Some tables and facts have a line for each agent. The report has them all. */
const LISTED_MAX = 40
/** The longest events. The report has more. */
const EVENTS_MAX = 3

/**
 * Returns all results of a run as text for a terminal: its tables, then one line for each measured stage, then the reasons for the verdict.
 */
export function renderTable(summary: RunSummary, look: TableOptions = {}): string {
  return renderOverview(overviewOf(summary), look)
}

/**
 * Returns the overview of a run as text for a terminal: its tables, warnings, headlines and checks. For a diagnosis, it has only what that
 * found, and the checks. `isBrief`: without the table of stages and the times of the set-up.
 */
export function renderOverview(overview: Overview, look: TableOptions, isBrief = false): string {
  const { stages, answers, tables, hosts, incomplete, setUp, facts, remarks, headlines, diagnosis } = overview
  if (diagnosis !== undefined) return joinBlocks(diagnosisBlocks(diagnosis, overview, look))
  const prepared = setUp.map(({ name, time }) => `${name} ${time}`).join(', ')
  const setUpLine = isBrief || prepared === '' ? [] : [`set-up: ${prepared}`]
  return joinBlocks([
    isBrief ? [] : tableLines(stages, look),
    incomplete.flatMap((line) => textLines(line, look)),
    ...answers.filter(({ isPlain }) => !isPlain).map((answer) => answerLines(answer, headlines, look)),
    ...tables.map((table) => [...titleLines(table.title, look), ...shortTableLines(table, look)]),
    machineLines(overview, look),
    eventLines(overview, look),
    [...setUpLine, ...shortFacts(facts)].flatMap((text) => textLines({ text }, look)),
    warningLines(remarks, look),
    tableLines(hosts, look),
    ...lastBlocks(overview, look),
  ])
}

/** Returns the terminal lines of what the machines did for each measured row. None in a run without `--servers`. */
export function machineLines({ machines }: Overview, look: TableOptions, indent = INDENT): string[] {
  if (machines === undefined || machines.brief.rows.length === 0) return []

  const { brief, sentences } = machines
  const more = brief.rows.length - LISTED_MAX
  const layOut = (table: Table, width: number): string[] => tableLines(table, { ...look, width }, indent)
  return [
    ...machineTableLines({ ...brief, rows: brief.rows.slice(0, LISTED_MAX) }, layOut, look.width),
    ...(more > 0 ? [`${indent}The report has ${plural(more, 'more row')}`] : []),
    ...sentences.flatMap((text) => textLines({ text }, look, indent)),
  ]
}

/** Returns the terminal lines that count the events of a run, and list the longest. None if it had none. */
export function eventLines({ events }: Overview, look: TableOptions): string[] {
  const table = longestEvents(events, EVENTS_MAX)
  return events.count === 0 ? [] : [...titleLines(table.title, look), ...tableLines(table, look)]
}

function shortTableLines(table: Table, look: TableOptions): string[] {
  const more = table.rows.length - LISTED_MAX
  const lines = tableLines({ ...table, rows: table.rows.slice(0, LISTED_MAX) }, look)
  return more > 0 ? [...lines, `${INDENT}The report has ${plural(more, 'more row')}`] : lines
}

/** Those on the storage of each host stand in the middle. */
function shortFacts(facts: readonly string[]): readonly string[] {
  const more = facts.length - LISTED_MAX
  return more > 0 ? facts.toSpliced(LISTED_MAX / 2, more, `The report has ${plural(more, 'more line')}`) : facts
}

/** The turns of a diagnosis are too many to list. */
function diagnosisBlocks({ tables, causes }: ShownDiagnosis, overview: Overview, look: TableOptions): string[][] {
  const { checks, machines } = overview
  const ofServers =
    machines === undefined || machines.brief.rows.length === 0
      ? []
      : [...machines.sentences, "The report has the servers' figures for each turn. The diagnosis doesn't use them."]
  return [
    checkLines(checks, look),
    ...tables.map((table) => tableLines(table, look)),
    ofServers.flatMap((text) => textLines({ text }, look, INDENT)),
    ...causes.map(({ cause, loads, text, tone }) => [
      ...textLines({ text: loads === '' ? cause : `${cause} (${loads})`, tone }, look),
      ...textLines({ text }, look, INDENT),
    ]),
    findingLines(overview, look, ''),
  ]
}

/** If they are too long, the checks that are only listed stand above the stages, so that the answer stays in view. */
function lastBlocks(overview: Overview, look: TableOptions): string[][] {
  const headlines = [...headlineLines(overview, look), ...findingLines(overview, look)]
  const all = checkLines(overview.checks, look)
  if (headlines.length + all.length <= LAST_LINES) return [headlines, all]
  const { listed = [], weighty = [] } = Object.groupBy(overview.checks, ({ tone }) => (tone ? 'weighty' : 'listed'))
  return [checkLines(listed, look), headlines, checkLines(weighty, look)]
}

/** Returns the terminal lines that say what limited the stages. An unknown limit gets none. */
export function findingLines({ findings }: Overview, look: TableOptions, indent = INDENT): string[] {
  return findings.filter(({ isKnown }) => isKnown).flatMap(({ text }) => textLines({ text }, look, indent))
}

/** The notes of a stage stand below its row. Columns that no stage needs are left out. */
function headlineLines({ agents, ...overview }: Overview, look: TableOptions): string[] {
  const headlines = overview.headlines.map(saidOnce)
  const upTo = headlines.some(({ lacksAgents }) => lacksAgents) ? 'up to ' : ''
  const all: readonly (readonly [Column, (one: Headline) => string])[] = [
    [{ title: agents > 1 ? `total of ${upTo}${agents} agents` : 'stage', isText: true }, ({ name }) => name],
    [{ title: 'size x depth', spare: 2 }, ({ load }) => load],
    [{ title: 'result' }, ({ figure }) => figure?.text ?? 'none'],
    [{ title: 'rate', spare: 1 }, ({ rate }) => rate],
    [{ title: 'p99' }, ({ p99 }) => p99],
  ]
  const used = all.filter(([, textOf]) => headlines.some((one) => textOf(one) !== ''))
  const rows = headlines.map((one) => ({ cells: used.map(([, textOf]) => ({ text: textOf(one) })) }))
  const [head, ...lines] = tableLines({ title: '', columns: used.map(([column]) => column), rows }, look)
  const notesAt = (at: number): string[] =>
    (headlines[at]?.notes ?? []).flatMap((note) => textLines(note, look, `${INDENT}  `))
  const color = look.color === true
  return head === undefined
    ? []
    : [paint('dim', head, color), ...lines.flatMap((line, at) => [paint('bold', line, color), ...notesAt(at)])]
}

/** If a sentence below the row has the figure, as with the longest pause, the row shows the rate in its place. */
function saidOnce(headline: Headline): Headline {
  const { figure, rate, isStated } = headline
  return isStated && figure && rate !== '' ? { ...headline, figure: { ...figure, text: rate }, rate: '' } : headline
}

/** Returns the terminal lines of these checks, each with its mark and colour, indented and wrapped. */
export function checkLines(
  checks: readonly Pick<ShownCheck, 'mark' | 'text' | 'tone'>[],
  look: TableOptions,
): string[] {
  return checks.flatMap(({ mark, text, tone }) => textLines({ text: `${mark} ${text}`, tone }, look, INDENT))
}

/** Joins blocks of lines into one text, with an empty line between two blocks. Empty blocks are left out. */
export function joinBlocks(blocks: readonly (readonly string[])[]): string {
  return blocks
    .filter((lines) => lines.length > 0)
    .map((lines) => lines.join('\n'))
    .join('\n\n')
}

/** Without the sentences that the line of the stage has. */
function answerLines(answer: ShownAnswer, headlines: readonly Headline[], look: TableOptions): string[] {
  const { name, figures, sentences, table } = answer
  const notes = headlines.find((one) => (one.answers ?? one.name) === name)?.notes ?? []
  const untold = sentences.filter(({ text }) => !notes.some((note) => note.text === text))
  return [
    ...titleLines(`${name} | ${figures.map(({ text }) => text).join(', ') || 'no result'}`, look),
    ...untold.flatMap((line) => textLines(line, look, INDENT)),
    ...(table === null ? [] : tableLines(table, look)),
  ]
}

function titleLines(text: string, look: TableOptions): string[] {
  return textLines({ text }, look).map((line) => paint('bold', line, look.color === true))
}

/** Returns the terminal lines of these warnings, each marked with "!", indented and wrapped. */
export function warningLines(warnings: readonly string[], look: TableOptions): string[] {
  return checkLines(
    warnings.map((text) => ({ mark: '!', text, tone: 'warning' })),
    look,
  )
}

/** Breaks a text between words, and indents further lines. Names and server messages may have control characters: they show as text. */
export function textLines({ text, tone }: TonedText, look: TableOptions, indent = ''): string[] {
  return wrap(printable(text), widthOf(look), indent, `${indent}  `).map((line) => painted(line, tone, look))
}

/**
 * Lays out a table as aligned terminal lines; none if it has no rows. If the table is too wide, it loses the columns marked `spare`, and
 * then the ends of long names. With `isExact`, names are never cut: each row becomes a paragraph instead.
 */
export function tableLines({ columns, rows, isExact }: Table, look: TableOptions, indent = INDENT): string[] {
  if (rows.length === 0) return []
  const all = [columns.map(({ title }): TonedText => ({ text: title })), ...rows.map(({ cells }) => cells)]
  const kept = columns.map((column, at) => {
    const texts = all.map((cells) => printable(cells[at]?.text ?? ''))
    return { ...column, at, texts, width: texts.reduce((most, text) => Math.max(most, columnsOf(text)), 0) }
  })
  const excess = (): number =>
    kept.reduce((sum, { width }) => sum + GAP.length + width, indent.length - GAP.length) - widthOf(look)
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
    return (indent + texts.join(GAP)).trimEnd()
  })
}

function widthOf({ width = 0 }: TableOptions): number {
  return width > 0 ? width : Number.POSITIVE_INFINITY
}

function painted(text: string, tone: Tone | undefined, { color = false }: TableOptions): string {
  return tone === undefined ? text : paint(COLORS[tone], text, color)
}
