/** Lays out tables and sentences as Markdown, for a chat, an issue or a pull request. Pure. */

import { codeInCell } from '../shared/markdown.ts'
import { printable } from '../shared/width.ts'
import { longestEvents } from './events.ts'
import type { Headline, Overview, Table } from './shown.ts'

/** Longer lists end with their number. */
const LINES_MAX = 10

/** Returns the verdict, checks, headlines and tables of a run as Markdown. `about`: a line about the run, below the title. */
export function overviewInMarkdown(overview: Overview, about: string): string {
  const { title, verdict, checks, headlines, stages, answers, tables, hosts, incomplete, remarks, machines } = overview
  const events = longestEvents(overview.events, LINES_MAX)
  const blocks = [
    `**${escaped(title)}**: ${verdict.word}${verdict.unchecked === undefined ? '' : ` (${verdict.unchecked})`}`,
    escaped(about),
    listOf(overview.diagnosis?.causes.map(({ cause, text }) => `${cause}: ${text}`) ?? []),
    listOf(checks.toReversed().map(({ mark, text }) => `${mark} ${text}`)),
    headlines.map(headlineInMarkdown).join('\n'),
    ...overview.findings.map(({ text }) => escaped(text)),
    tableInMarkdown(stages),
    tableInMarkdown(hosts),
    ...answers
      .filter(({ isPlain }) => !isPlain)
      .flatMap(({ name, figures, sentences, table }) => [
        `**${escaped(`${name}: ${figures.map(({ text }) => text).join(', ') || 'no result'}`)}**`,
        listOf(sentences.map(({ text }) => text)),
        table === null ? '' : tableInMarkdown(table),
      ]),
    ...[...tables, ...(events.rows.length > 0 ? [events] : [])].flatMap((table) => [
      `**${table.title}**`,
      tableInMarkdown(table),
    ]),
    ...(machines === undefined || machines.brief.rows.length === 0
      ? []
      : [`**${machines.brief.title}**`, tableInMarkdown(machines.brief), listOf(machines.sentences)]),
    listOf(incomplete.map(({ text }) => text)),
    listOf(remarks),
  ]
  return `${blocks.filter((block) => block !== '').join('\n\n')}\n`
}

function headlineInMarkdown({ name, load, figure, rate, p99, notes }: Headline): string {
  const more = [rate, p99 && `p99 ${p99}`, load, ...notes.map(({ text }) => text)].filter((text) => text !== '')
  return [`- **${escaped(`${name}: ${figure?.text ?? 'no result'}`)}**`, ...more.map(escaped)].join(', ')
}

/** Returns a table as Markdown; empty if it has no rows. Names are set as code, so that they never become links, mentions or markup. */
export function tableInMarkdown({ columns, rows }: Table): string {
  if (rows.length === 0) return ''
  const body = rows.map(({ cells }) =>
    cells.map(({ text, tone }, at) => {
      const shown = text !== '' && columns[at]?.isText && !columns[at].isFixed ? codeInCell(text) : escaped(text)
      return tone === 'bad' ? `**${shown}**` : shown
    }),
  )
  const titles = columns.map(({ title, isNamedByUser }) => (isNamedByUser ? codeInCell(title) : escaped(title)))
  const head = [titles, columns.map(({ isText }) => (isText ? '---' : '---:'))]
  return [...head, ...body].map((cells) => `| ${cells.join(' | ')} |`).join('\n')
}

function listOf(lines: readonly string[]): string {
  const more = lines.length > LINES_MAX ? [`and ${lines.length - LINES_MAX} more`] : []
  return [...lines.slice(0, LINES_MAX), ...more].map((text) => `- ${escaped(text)}`).join('\n')
}

function escaped(text: string): string {
  return printable(text).replace(/[\\`*_[\]<>|]/g, '\\$&')
}
