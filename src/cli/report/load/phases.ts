/** The last screen of `paceline load`: one table with a row for each phase and combination. Pure. */

import { metricOf, type RunSummary, readingIn, speedOf } from '../../model/mod.ts'
import { formatMeasured, plural } from '../../shared/format.ts'
import { columnsOf } from '../../shared/width.ts'
import type { Part } from '../charts.ts'
import { headlineLine } from '../headlines.ts'
import type { Column, Line, Overview } from '../shown.ts'
import { notesOf, partsOf } from '../shown-answers.ts'
import { checkLines, joinBlocks, type TableOptions, tableLines, textLines, warningLines } from '../terminal-text.ts'

/** The names of the rows, by stage. */
export type RowNames = ReadonlyMap<string, string>

const RATES = ['ops', 'throughput']
const LATENCIES = ['mean', 'p50', 'p99', 'p999']
const DEPTHS = ['concurrency', 'jobs', 'depth']
const STEP_WORDS: Readonly<Record<string, string>> = { size: '', block_size: 'bs', io_rate: '@' }

interface PhaseRow {
  readonly name: string
  readonly load: string
  readonly notes: readonly Line[]
  figure(metric: string): string
}

export function renderPhases(summary: RunSummary, overview: Overview, names: RowNames, look: TableOptions): string {
  const { agents, incomplete, facts, remarks, hosts, checks } = overview
  const rows = partsOf(summary).flatMap((part) =>
    part.points.flatMap((point) => rowsOf(part, point, names.get(part.name) ?? part.name)),
  )
  const total =
    agents > 1 && rows.length > 0
      ? [`Rates are the total of ${plural(agents, 'agent')}, and the depth is that of each`]
      : []

  return joinBlocks([
    [...incomplete, ...[...withOneStorage(facts, summary), ...total].map((text) => ({ text }))].flatMap((line) =>
      textLines(line, look),
    ),
    warningLines(remarks, look),
    tableLines(hosts, look),
    ...tablesOf(rows, look),
    checkLines(checks, look),
  ])
}

/** The facts begin with a line for each gateway or host, and these would fill the screen. */
function withOneStorage(facts: readonly string[], { storage }: RunSummary): readonly string[] {
  if (storage.length < 2) return facts

  return facts.toSpliced(0, storage.length, `${facts[0]}. The report lists ${storage.length - 1} more`)
}

/** A mix has its total first, and then each operation. */
function rowsOf(part: Part, point: Part['chosen'], name: string): PhaseRow[] {
  const { metrics, results, steps } = point
  if (results.length === 0) return []

  const alone = { ...part, points: [point], chosen: { ...point, steps: [] }, headline: speedOf(point), statement: '' }
  const { load, notes } = headlineLine(alone, notesOf(alone))
  const isInLoad = (setting: string, value: string): boolean =>
    DEPTHS.includes(setting) || (setting.endsWith('size') && load.replace(' ', '').startsWith(value))
  const words = steps
    .toReversed()
    .flatMap(({ setting, value }) => (isInLoad(setting, value) ? [] : (STEP_WORDS[setting] ?? `${setting} `) + value))

  const figureOf = (op: string | null) => (metric: string) => {
    const reading = readingIn(metrics, metric, op)
    return reading === undefined ? '-' : formatMeasured(reading.value, reading.unit)
  }
  const total = { name: [name, ...words].join(' '), load, notes, figure: figureOf(null) }

  const ops = [...new Set(results.flatMap((stage) => stage.ops.map(({ op }) => op)))]
  if (ops.length < 2) return [total]

  const each = ops.map((op) => ({
    name: `  ${op}`,
    load: '',
    notes: op === ops.at(-1) ? notes : [],
    figure: figureOf(op),
  }))
  return [{ ...total, notes: [] }, ...each]
}

/** No figure and no name may be cut. If the terminal is too narrow, the latencies get a table of their own. */
function tablesOf(rows: readonly PhaseRow[], look: TableOptions): string[][] {
  if (rows.length === 0) return []

  const withNotes = ([head = '', ...lines]: readonly string[]): string[] => [
    head,
    ...rows.flatMap(({ notes }, at) => [lines[at] ?? '', ...notes.flatMap((note) => textLines(note, look, '  '))]),
  ]
  const whole = linesOf(rows, [...RATES, ...LATENCIES])
  const fits = !look.width || Math.max(...whole.map(columnsOf)) <= look.width
  return fits ? [withNotes(whole)] : [withNotes(linesOf(rows, RATES)), linesOf(rows, LATENCIES)]
}

/** The name and the load share a column, because a long name often has a short load: "delete 32KiB  x 16". */
function linesOf(rows: readonly PhaseRow[], metrics: readonly string[]): string[] {
  const head = { name: 'phase', load: 'size x depth' }
  const width = Math.max(...[head, ...rows].map(({ name, load }) => `${name}  ${load}`.length))
  const labelOf = ({ name, load }: typeof head): string => name + load.padStart(width - name.length)

  const columns: Column[] = [
    { title: labelOf(head), isText: true },
    ...metrics.map((name) => ({ title: metricOf(name)?.title ?? name })),
  ]
  const cellsOf = (row: PhaseRow): Line[] => [labelOf(row), ...metrics.map(row.figure)].map((text) => ({ text }))

  return tableLines({ title: '', columns, rows: rows.map((row) => ({ cells: cellsOf(row) })) }, {}, '')
}
