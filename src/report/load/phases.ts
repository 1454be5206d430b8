/** The table of `paceline load`: a row for each phase and load. Pure. */

import {
  amountOf,
  LANES,
  metricOf,
  type RunSummary,
  readingIn,
  speedOf,
  tellingReading,
  wasBuffered,
} from '../../criteria/mod.ts'
import { formatMeasured, plural } from '../../shared/format.ts'
import { sum } from '../../shared/numbers.ts'
import { columnsOf, printable } from '../../shared/width.ts'
import type { ChartedPart } from '../charts.ts'
import { countWorkers, headlineLine } from '../headlines.ts'
import { interfacesTable } from '../interfaces-table.ts'
import { storageLines } from '../overview.ts'
import type { Column, Overview, TonedText } from '../shown.ts'
import { notesOf, partsOf } from '../shown-answers.ts'
import { describeSizeAndDepth, isSizeOf } from '../size-and-depth.ts'
import { partInWords } from '../study/load-words.ts'
import { loadsApart } from '../study/loads-apart.ts'
import { type LoadedPoint, loadedPoints } from '../study/points.ts'
import { type PointRow, pointRows } from '../study/rows.ts'
import {
  checkLines,
  eventLines,
  findingLines,
  joinBlocks,
  machineLines,
  type TableOptions,
  tableLines,
  textLines,
  warningLines,
} from '../terminal-text.ts'
import { besideTable } from './beside.ts'
import { blockSizesIn, noteOnEnds, notesOnSlower, type Share, targetsIn } from './targets.ts'

const RATES = ['ops', 'throughput']
const LATENCIES = ['mean', 'p50', 'p99', 'p999']
export const FIGURES = [...RATES, ...LATENCIES]
/** What stands before the value of such a part in the name of a row. */
const SHORT_WORDS: Readonly<Record<string, string>> = { size: '', block_size: 'bs', io_rate: '@' }

export interface PhaseRow {
  readonly name: string
  readonly load: string
  readonly notes: readonly TonedText[]
  figure(metric: string): string
}

/**
 * Returns the results of `paceline load` as text for a terminal: a table with a row for each phase and load, then facts, warnings and
 * checks.
 */
export function renderPhases(summary: RunSummary, overview: Overview, look: TableOptions): string {
  const { agents, incomplete, facts, remarks, hosts, checks } = overview
  const rows = phaseRows(summary)
  const sweepsAgents = summary.answers.some(({ points }) =>
    points.some(({ steps }) => steps.some(({ setting }) => setting === 'agents')),
  )
  const lacksAgents = loadedPoints(summary).some(({ results }) => results.some((one) => countWorkers(one) < agents))
  const total =
    agents > 1 && rows.length > 0
      ? [
          `Rates are the total of ${sweepsAgents || lacksAgents ? 'the agents of each row' : plural(agents, 'agent')}, and the depth is that of each`,
        ]
      : []
  const tables = tablesOf(rows, look)

  return joinBlocks([
    ...tables.slice(0, -1),
    [...(tables.at(-1) ?? []), ...findingLines(overview, look, '')],
    tableLines(interfacesTable(partsOf(summary).flatMap(({ chosen }) => chosen.results)), look, ''),
    machineLines(overview, look, ''),
    eventLines(overview, look),
    [
      ...incomplete,
      ...[
        ...withOneStorage(facts, summary),
        ...total,
        ...lineOnNeighbour(summary, agents),
        ...(rows.length > 0 ? lineOnTargets(summary) : []),
        ...linesOnDeletes(summary),
      ].map((text) => ({ text })),
    ].flatMap((line) => textLines(line, look)),
    warningLines(remarks, look),
    tableLines(hosts, look),
    tableLines(besideTable(summary), look, ''),
    checkLines(checks, look),
  ])
}

/** Otherwise "write 5 MiB/s" seems to contradict the 10 MiB/s that two agents have reached. */
function lineOnNeighbour(summary: RunSummary, agents: number): string[] {
  const hasRate = loadedPoints(summary).some(
    ({ neighbour, results }) => neighbour?.io_rate !== undefined && results.length > 0,
  )
  return agents > 1 && hasRate ? ["The rate in a neighbour's name is that of each agent"] : []
}

function lineOnTargets({ outline }: RunSummary): string[] {
  const [targets] = outline.stages.flatMap(({ iterations }) => iterations.flatMap(({ load }) => load?.targets ?? []))
  return targets === undefined
    ? []
    : [`The first row of a load is the total of ${targets} targets, also in its jobs and depth`]
}

/** The facts of a run that has measured something have a line for each gateway or host, and these would fill the screen. */
function withOneStorage(facts: readonly string[], summary: RunSummary): readonly string[] {
  const [first, ...others] = storageLines(summary)
  if (others.length === 0) return facts

  return facts.flatMap((fact, at) => {
    if (at === facts.indexOf(first ?? '')) return `${fact}. The report lists ${others.length} more`
    return others.includes(fact) ? [] : fact
  })
}

/**
 * Returns the rows of the table of `paceline load`: for each phase, its loads sorted so that one whole curve follows another. `varyingIn`
 * gives the parameters of the load that vary in a phase, for a summary that doesn't have all its iterations yet.
 */
export function phaseRows(summary: RunSummary, varyingIn?: (phase: string) => readonly string[]): PhaseRow[] {
  const parts = new Map(partsOf(summary).map((part) => [part.name, part]))
  const measured = loadedPoints(summary).filter(({ isLoadKnown, results }) => isLoadKnown && results.length > 0)

  return pointRows(measured, summary.outline, varyingIn).flatMap((row) => {
    const part = parts.get(row.point.part)
    return part === undefined ? [] : rowsOf(part, row)
  })
}

/** Different loads have rows of their own, and no total. The notes of the measurement follow its last row. */
function rowsOf(part: ChartedPart, { point, parts }: PointRow): PhaseRow[] {
  const chosen = { ...point, steps: [] }
  const alone = { ...part, points: [point], chosen, judged: chosen, headline: speedOf(point), statement: '' }
  const { notes } = headlineLine(alone, notesOf(alone))

  const loads = loadsApart(point)
  const rows =
    loads.length === 0
      ? rowsOfLoad(point, nameOf(point, parts))
      : loads.flatMap(({ name, point: own }) =>
          rowsOfLoad(own, `${nameOf({ ...own, load: point.load }, parts)}: ${printable(name)}`),
        )
  return rows.map((row) => (row === rows.at(-1) ? { ...row, notes: [...row.notes, ...notes] } : row))
}

/** Names a row by its phase, and by those of `parts` that its cell "size x depth" doesn't have. */
function nameOf({ phase, load, results }: LoadedPoint, parts: readonly string[]): string {
  const isInCell = (part: string): boolean =>
    LANES.includes(part) ||
    (part === 'buffered' && wasBuffered(results)) ||
    (part.endsWith('size') && isSizeOf(amountOf(load[part]), results))

  const words = parts
    .filter((part) => !isInCell(part))
    .map((part) => (part in SHORT_WORDS ? `${SHORT_WORDS[part]}${load[part]}` : partInWords(part, load[part])))
  return [phase, ...words].join(' ')
}

/** A mix has its total first, and then each operation and block size. The targets follow, if the line has several. */
function rowsOfLoad(point: LoadedPoint, name: string): PhaseRow[] {
  const { metrics, results } = point
  const ops = [...new Set(results.flatMap((stage) => stage.ops.map(({ op }) => op)))]
  const targets = targetsIn(point)
  const rows = [
    { name, load: describeSizeAndDepth(point), figure: figuresOf(point) },
    ...(ops.length < 2 ? [] : ops).map((op) => ({ name: `  ${op}`, load: '', figure: figuresOf(point, op) })),
    ...[...blockSizesIn(point), ...targets].map((one) => ({
      name: `  ${printable(one.name)}`,
      load: '',
      figure: figuresOf(one),
    })),
  ]

  const all = [
    ...notesOnSlower(targets, point.load.io_rate !== undefined),
    ...noteOnEnds(targets, readingIn(metrics, 'ops', null)?.value ?? 0),
  ]
  return rows.map((row) => ({ ...row, notes: row === rows.at(-1) ? all : [] }))
}

function figuresOf(measured: Omit<Share, 'name'>, op: string | null = null): PhaseRow['figure'] {
  return (metric) => {
    const reading = tellingReading(measured, metric, op)
    return reading === undefined ? '-' : formatMeasured(reading.value, reading.unit)
  }
}

/** Each phase of a line has a load. An answer without one is that of --delete-data, whose rate measures nothing. */
function linesOnDeletes(summary: RunSummary): string[] {
  const cleanups = loadedPoints(summary).filter(({ answer, isLoadKnown }) => answer !== null && !isLoadKnown)
  const deletes = cleanups.flatMap(({ all }) => all.flatMap(({ ops }) => ops)).filter(({ op }) => op === 'delete')
  const deleted = sum(deletes, ({ count }) => count)
  return cleanups.length === 0 ? [] : [`Deleted ${plural(deleted, 'object')}`]
}

/** No figure and no name may be cut. If the terminal is too narrow, the latencies get a table of their own. */
function tablesOf(rows: readonly PhaseRow[], look: TableOptions): string[][] {
  if (rows.length === 0) return []

  const withNotes = ([head = '', ...lines]: readonly string[]): string[] => [
    head,
    ...rows.flatMap(({ notes }, at) => [lines[at] ?? '', ...notes.flatMap((note) => textLines(note, look, '  '))]),
  ]
  const whole = linesOf(rows, FIGURES)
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
  const cellsOf = (row: PhaseRow): TonedText[] => [labelOf(row), ...metrics.map(row.figure)].map((text) => ({ text }))

  return tableLines({ title: '', columns, rows: rows.map((row) => ({ cells: cellsOf(row) })) }, {}, '')
}
