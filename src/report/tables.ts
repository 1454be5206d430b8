/** The tables of a run. Their columns come from the metrics that the rows have. Pure. */

import {
  describeValue,
  type EventLoad,
  type Figures,
  hasTooFew,
  LISTING_METRICS,
  METRICS,
  metricOf,
  ofMainLoad,
  type Reading,
  readingIn,
  type StageSummary,
  type Unit,
} from '../criteria/mod.ts'
import { medianOf } from '../results/mod.ts'
import { areTooFew } from '../shared/few-operations.ts'
import { formatCount, formatMeasured, formatSeconds, formatShare } from '../shared/format.ts'
import { sum } from '../shared/numbers.ts'
import { countsInTotals, listsNames } from '../work/operations.ts'
import type { Cell, Column, Row, Table } from './shown.ts'

/** One iteration, or several with the same settings. */
export interface ResultRow {
  /** The texts of the table's first columns, one for each of `heads`. */
  readonly labels: readonly string[]
  /** The results of its iterations. */
  readonly stages: readonly StageSummary[]
  /** The figures of those iterations together. */
  readonly metrics: readonly Reading[]
  /** A limit of the plan has judged its percentiles, so they are shown however few operations they have. */
  readonly isJudged?: boolean
  /** It only gets the row of all its operations together. */
  readonly isBrief?: boolean
  /** A note at the end of its first row: "<- knee". */
  readonly note?: string
  /** More cells for its first row, by the title of their column. */
  readonly more?: Readonly<Record<string, string>>
}

/** The metrics of every table, and how early a narrow terminal leaves them out. */
const USUAL: Readonly<Record<string, number | undefined>> = {
  ops: undefined,
  throughput: 2,
  mean: 9,
  p50: 4,
  p99: 1,
  max: 8,
}
/**
 * Usual metrics that get no column of the usual kind: `errors` has a column with counts, and the page's table of percentiles has the
 * others.
 */
const ELSEWHERE = ['errors', 'p90', 'p95', 'p999']
const NONE: Cell = { text: '-' }
const UNKNOWN: Cell = { text: 'unknown' }
const EMPTY: Cell = { text: '' }

/** One row: an operation, all operations together, or a named part of the workload. */
interface Source {
  readonly of: ResultRow
  readonly op: string
  /** Whether this is the first row of its measurement, which has the labels. */
  readonly isFirst: boolean
  readonly counts: readonly Pick<Figures, 'count' | 'errors' | 'unanswered'>[]
  /** Whether the row has listings that succeeded. */
  readonly hasListings?: boolean
  reading(metric: string): Pick<Reading, 'value' | 'atLeast'> | undefined
}

/** A column, with the function that makes its cell for each row. */
interface Made extends Column {
  cell(source: Source): Cell
}

/** Tells whether this is one of the standard metrics that any load has: its rates, latencies and errors. */
export function isUsual(metric: string): boolean {
  return Object.hasOwn(USUAL, metric) || ELSEWHERE.includes(metric)
}

/** Whether the tables of every run show this metric, so that it needs no line of its own. */
export function isInTables(metric: string): boolean {
  return isUsual(metric) || metric === 'first_byte' || LISTING_METRICS.includes(metric)
}

/**
 * Tells whether a reading is 0 for a metric where lower is better. A pause of 0 s, or no lost object, isn't worth a column or a figure. Nor
 * is a pause of "0 to 1 s", which nobody saw, unless the iterations (`stages`) ran a command that may have caused one.
 */
export function isNothing({ name, value, atLeast = value }: Reading, stages: readonly StageSummary[]): boolean {
  return (
    (stages.some(({ actions }) => actions.length > 0) ? value : atLeast) === 0 && metricOf(name)?.better === 'lower'
  )
}

/**
 * Builds a table of results, with rows for the operations of each measurement, and columns for the metrics that they have. `heads`: the
 * titles of the first columns, which have the labels. `own`: metrics of this kind of stage, which come first. Other stages in the same
 * table wouldn't have them.
 */
export function resultsTable(
  title: string,
  heads: readonly string[],
  all: readonly ResultRow[],
  own: readonly string[] = [],
): Table {
  const sources = all.flatMap(sourcesOf)
  const readings = all.flatMap(({ metrics, stages, isBrief }) =>
    metrics.filter((one) => !isUsual(one.name) && !isNothing(one, stages) && (!isBrief || own.includes(one.name))),
  )
  const units = new Map(readings.map(({ name, unit }) => [name, unit]))
  const shown = new Set([...units.keys(), ...(sources.some(({ hasListings }) => hasListings) ? LISTING_METRICS : [])])
  const ofOps = [...shown].filter((name) => metricOf(name)?.ofOp !== undefined && !own.includes(name))
  const hasErrors = sources.some(({ counts }) => counts.some(({ errors }) => errors > 0))
  const columns: Made[] = [
    ...heads.map((head, at) => once({ title: head, isText: true }, ({ labels }) => labels[at])),
    once({ title: 'time', spare: 7 }, ({ stages }) => formatSeconds(sum(stages.map(({ seconds }) => seconds)))),
    { title: 'op', isText: true, cell: ({ op }) => ({ text: op }) },
    ...own
      .filter((name) => units.has(name))
      .map((name, at) => metricColumn(name, at === 0 ? undefined : 3, units.get(name))),
    { title: 'ops', spare: 6, cell: ({ counts }) => countCell(sum(counts.map(({ count }) => count))) },
    { title: 'errors', spare: hasErrors ? undefined : 5, cell: errorsCell },
    ...Object.entries(USUAL).map(([name, spare]) => metricColumn(name, spare)),
    ...ofOps.map((name) => metricColumn(name, 3)),
    ...detailColumns(all, own),
    ...[...new Set(all.flatMap(({ more = {} }) => Object.keys(more)))].map((title) =>
      once({ title }, ({ more }) => more?.[title]),
    ),
  ]
  if (all.some(({ stages }) => stages.some(lacksAgents))) columns.push(once({ title: 'agents' }, agentsIn))
  if (all.some(({ note }) => note)) columns.push(once({ title: '', isText: true }, ({ note }) => note))
  return {
    title,
    columns: columns.map(({ cell: _, ...column }) => column),
    rows: sources.map((source): Row => ({ cells: columns.map(({ cell }) => cell(source)), isPart: !source.isFirst })),
  }
}

/** Returns the rows of one measurement: all operations together if there are several, then each, then the named parts of the workload. */
function sourcesOf(of: ResultRow): Source[] {
  const { stages, metrics } = of
  // The metrics leave a neighbour out, so the counts beside them do too. It has its rows among the named parts.
  const byOp = Map.groupBy(
    stages.map(ofMainLoad).flatMap(({ ops }) => ops),
    ({ op }) => op,
  )
  const each = [...byOp].map(([op, counts]) => ({
    op,
    hasListings: listsNames(op) && counts.some(({ count }) => count > 0),
    counts,
    reading: (name: string) => readingIn(metrics, name, op),
  }))
  const loads = each.filter(({ op }) => countsInTotals(op))
  const together = {
    op: 'all',
    counts: loads.flatMap(({ counts }) => counts),
    reading: (name: string) => readingIn(metrics, name),
  }
  const [first, ...others] = loads.length > 1 ? [together, ...each] : each
  if (first === undefined) return []
  // Values of the stage as a whole stand in its first row.
  const top = {
    ...first,
    reading: (name: string) => first.reading(name) ?? metrics.find((one) => one.name === name && one.op === null),
  }
  const rest = of.isBrief === true ? [] : [...others, ...namedParts(stages)]
  return [top, ...rest].map((source, at) => ({ ...source, of, isFirst: at === 0 }))
}

/**
 * Returns the rows for the sections of a fio job, for workload entries with a name, and for loads with other entries. Of several iterations, `max` is the highest, and
 * the rest the median.
 */
function namedParts(stages: readonly StageSummary[]): Pick<Source, 'op' | 'counts' | 'reading'>[] {
  const countOf = (ops: readonly Figures[]): number => sum(ops, ({ count }) => count)
  const all = stages.flatMap(({ jobs, loads = [], ops }) => {
    // A part that did all the work would repeat the rows above.
    const named = jobs.length === 1 && countOf(jobs[0]?.ops ?? []) === countOf(ops) ? [] : jobs
    // So would a load that has all operations of a kind, or whose named entries have all of its own.
    const isRepeated = ({ op, count }: Figures, entries: readonly string[]): boolean =>
      [ops, jobs.flatMap((job) => (entries.includes(job.name) ? job.ops : []))].some(
        (rows) => countOf(rows.filter((one) => one.op === op)) === count,
      )
    const others = loads
      .filter((load) => !jobs.some(({ name }) => name === load.name))
      .map(({ name, entries, ops: own }) => ({ name, ops: own.filter((one) => !isRepeated(one, entries)) }))
    return [...named, ...others].flatMap(({ name, ops: own }) =>
      own.map((figures) => ({ ...figures, op: `${name}: ${figures.op}` })),
    )
  })
  return [...Map.groupBy(all, ({ op }) => op)].map(([op, counts]) => ({
    op,
    counts,
    reading: (name) => {
      const values = counts.flatMap((figures) => metricOf(name)?.ofOp?.(figures) ?? [])
      if (values.length === 0) return undefined
      return { value: metricOf(name)?.takesWorst ? Math.max(...values) : medianOf(values) }
    },
  }))
}

/** Makes a column that has one text for each measurement, in its first row. */
function once(column: Column, textOf: (of: ResultRow) => string | undefined): Made {
  return { ...column, cell: ({ of, isFirst }) => (isFirst ? { text: textOf(of) ?? '' } : EMPTY) }
}

/**
 * Makes the column of a metric. `spare`: how early a narrow terminal leaves it out. `stored`: the unit to use if this release doesn't know
 * the metric.
 */
function metricColumn(name: string, spare: number | undefined, stored: Unit = 'count'): Made {
  const { title = name, unit = stored, countIn } = metricOf(name) ?? {}
  const cell = ({ of, reading, counts, hasListings }: Source): Cell => {
    const times = countIn === undefined ? counts : of.stages.map((stage) => ({ count: countIn(stage) }))
    if (!of.isJudged && hasTooFew(name, times)) return NONE

    const { value, atLeast } = reading(name) ?? {}
    if (value === undefined) return hasListings && LISTING_METRICS.includes(name) ? UNKNOWN : NONE
    return atLeast === undefined
      ? valueCell(value, unit)
      : { text: describeValue({ name, value, atLeast, unit }), value }
  }
  return { title, unit, spare, cell }
}

/** Makes the columns of text that the metrics in `own` add. Only measurements with a single iteration have such texts. */
function detailColumns(all: readonly ResultRow[], own: readonly string[]): Made[] {
  const cellsOf = ({ stages: [only, ...others] }: ResultRow): Record<string, string> =>
    only === undefined || others.length > 0
      ? {}
      : Object.assign({}, ...own.map((name) => metricOf(name)?.cells?.(only)))
  const titles = new Set(all.flatMap((one) => Object.keys(cellsOf(one))))
  return [...titles].map((title) => once({ title, isText: true, spare: 3 }, (of) => cellsOf(of)[title]))
}

/** Returns a cell with a measured value, formatted in its unit. A missing value becomes "-". */
export function valueCell(value: number | null | undefined, unit: Unit): Cell {
  return value === null || value === undefined ? NONE : { text: formatMeasured(value, unit), value }
}

function countCell(value: number): Cell {
  return { text: formatCount(value), value }
}

/** Returns the cell with a row's number of errors and, if there are any, their share of all operations. */
function errorsCell({ counts }: Pick<Source, 'counts'>): Cell {
  const value = sum(counts.map(({ errors }) => errors))
  if (value === 0) return countCell(0)
  const share = value / (value + sum(counts.map(({ count }) => count)))
  return { text: `${formatCount(value)} (${formatShare(share)})`, value, tone: 'bad' }
}

/** Tells whether an iteration lacks the full results of some agents. */
function lacksAgents({ counted, members, absent }: StageSummary): boolean {
  return counted.length < members.length + absent.length
}

/** Says how many agents have work in the iteration that has the fewest: "3 of 4". */
function agentsIn({ stages }: ResultRow): string {
  const fewest = Math.min(...stages.map(({ counted, partial }) => counted.length + partial.length))
  return `${fewest} of ${Math.max(...stages.map(({ members, absent }) => members.length + absent.length))}`
}

/** Returns a column for each title whose cells are text, which is aligned to the left. */
export function textColumns(...titles: readonly string[]): Column[] {
  return titles.map((title) => ({ title, isText: true }))
}

const TIMES = ['mean', 'p50', 'p90', 'p99', 'max'] as const
const TIME_COLUMNS = TIMES.map(
  (title): Column => ({ title, unit: 'us', spare: { mean: 4, p50: 1, p90: 5, p99: undefined, max: 3 }[title] }),
)

function timeCells(
  count: number,
  times: { readonly [Key in `${(typeof TIMES)[number]}Us`]?: number | undefined },
): Cell[] {
  return TIMES.map((name) => (areTooFew(name, [{ count }]) ? NONE : valueCell(times[`${name}Us`], 'us')))
}

/** Returns the table of operations, errors, rates and latencies for each stage and endpoint. */
export function endpointsTable(stages: readonly StageSummary[]): Table {
  const rows = stages.flatMap(({ name, seconds, endpoints }) =>
    endpoints.map(({ uri, ops, bytes, errors, ...times }): Row => {
      const rates = [valueCell(ops / seconds || 0, 'ops/s'), valueCell(bytes / 2 ** 20 / seconds || null, 'MiB/s')]
      const failed = errorsCell({ counts: [{ count: ops, errors }] })
      return { cells: [{ text: name }, { text: uri }, countCell(ops), failed, ...rates, ...timeCells(ops, times)] }
    }),
  )
  const rates = [METRICS.ops, METRICS.throughput].map(({ title, unit }) => ({ title, unit }))
  const columns = [
    ...textColumns('stage', 'endpoint'),
    { title: 'ops', spare: 2 },
    { title: 'errors' },
    ...rates,
    ...TIME_COLUMNS,
  ]
  return { title: 'Results by endpoint', isExact: true, columns, rows }
}

export const FIRST_BYTE_TITLE = 'Time to first byte'

/** Returns the table of the times to first byte for each stage and operation. */
export function firstByteTable(stages: readonly StageSummary[]): Table {
  const rows = stages.flatMap(({ name, firstByte, ops }) =>
    firstByte.map(({ op, ...times }) => {
      const count = sum(ops, (one) => (one.op === op ? one.count : 0))
      return { cells: [{ text: name }, { text: op }, ...timeCells(count, times)] }
    }),
  )
  return { title: FIRST_BYTE_TITLE, columns: [...textColumns('stage', 'op'), ...TIME_COLUMNS], rows }
}

/** Returns the cell for the p99 of a load during `ms`. Its figures come from whole rows, which have at least a second. */
export function p99Cell(load: Pick<EventLoad, 'p99Us' | 'opsPerSecond'> | undefined, ms = 0): Cell {
  const count = Math.round((load?.opsPerSecond ?? 0) * Math.max(1, ms / 1000))
  return areTooFew('p99', [{ count }]) ? NONE : valueCell(load?.p99Us, 'us')
}

/** Returns the table of the commands that ran during a load: when, for how long, and the rate and p99 before each, in its dip, and after it. */
export function actionsTable(stages: readonly StageSummary[]): Table {
  const hasDips = stages.some(({ actions }) => actions.some(({ dip }) => dip !== undefined))
  const rows = stages.flatMap(({ name: stage, actions, seconds }) =>
    actions.map(({ name, on, atMs, ms, reason, before, dip, after }): Row => {
      const command: Cell = reason === '' ? { text: name } : { text: `${name} (failed)`, tone: 'bad' }
      const loads = hasDips ? [before, dip, after] : [before, after]
      const rates = loads.map((load) => valueCell(load?.opsPerSecond, 'ops/s'))
      const starts = actions.map((one) => one.atMs)
      const latencies = [
        p99Cell(before, atMs - Math.max(0, ...starts.filter((start) => start < atMs))),
        ...(hasDips ? [p99Cell(dip, dip?.ms)] : []),
        p99Cell(after, Math.min(1000 * seconds, ...starts.filter((start) => start > atMs)) - atMs),
      ]
      const times = [atMs, ms].map((time) => valueCell(time / 1000, 's'))
      return { cells: [{ text: stage }, command, { text: on }, ...times, ...rates, ...latencies] }
    }),
  )
  // The mean after a command includes its dip.
  const later = hasDips ? ['in dip', 'mean after'] : ['after']
  const columns: Column[] = [
    { title: 'stage', isText: true, spare: 1 },
    { title: 'command', isText: true },
    { title: 'on', isText: true, spare: 3 },
    { title: 'at', unit: 's' },
    { title: 'took', unit: 's', spare: 2 },
    ...['ops/s before', ...later].map((title) => ({ title, unit: 'ops/s' })),
    ...['p99 before', ...(hasDips ? ['in dip', 'after'] : later)].map((title) => ({ title, unit: 'us' })),
  ]
  return { title: 'Commands during the load', columns, rows }
}
