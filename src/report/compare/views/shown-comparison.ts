/** The tables and the sentences of a comparison, made once for the terminal, the page and Markdown. Pure. */

import { inCapitals } from '../../../criteria/mod.ts'
import { formatDate, formatShare, listed, plural } from '../../../shared/format.ts'
import { clip } from '../../../shared/width.ts'
import type { ShownComparison } from '../../shown.ts'
import { includesZero } from '../difference.ts'
import { intervalText } from '../sentence/words.ts'
import type {
  ChangeVerdict,
  ComparedRun,
  ComparedTable,
  Comparison,
  GateVerdict,
  JudgedChange,
  Judgement,
  TableColumn,
} from '../types.ts'
import { drawnColumns } from './columns.ts'
import { shownComparedMachines } from './shown-machines.ts'
import { barCharts, numbersOf, shownGrid } from './shown-table.ts'
import { changeText, trendCharts, trendTable } from './shown-trend.ts'

const BADGES: Readonly<Record<GateVerdict, ShownComparison['verdict']>> = {
  passed: { text: 'passed', mark: '✓', tone: 'good' },
  doubtful: { text: 'passed, with doubts', mark: '!', tone: 'warning' },
  unmeasured: { text: "couldn't measure", mark: '?', tone: 'warning' },
  failed: { text: 'not judged', mark: '✗', tone: 'bad' },
  not_met: { text: 'worse', mark: '✗', tone: 'bad' },
}
const VALUE_COLUMNS_MAX = 120

/**
 * Turns a comparison into the sentences, tables and charts that the terminal, Markdown and the page lay out. Only the page has a column for
 * each of many runs. `reports`: the URLs of the runs' reports.
 */
export function shownComparison(
  comparison: Comparison,
  output: 'page' | 'text' = 'page',
  reports: ReadonlyMap<ComparedRun, string> = new Map(),
): ShownComparison {
  const { runs, warnings, trend, table, judgement } = comparison
  const { loads, ...charts } = comparison.drawn
  const { columns } = table
  const drawn = output === 'page' ? [...columns.keys()] : drawnColumns(table.of, columns)

  // Two runs are in the table of all figures.
  const series = runs.length > 2 ? trend.series : []
  const runsOf = (column: TableColumn): ComparedRun[] => column.runs.flatMap((at) => runs[at] ?? [])
  const barNames = columns.map((column) =>
    table.of === 'runs' ? `${column.name}: ${dateOf(runsOf(column)[0])}` : column.name,
  )

  return {
    title: titleOf(comparison),
    sentence: { text: trend.text, tone: trend.tone },
    verdict: judgement === undefined ? null : BADGES[judgement.verdict],
    judged: judgement === undefined ? [] : judgedLists(judgement),
    notes: [
      ...(drawn.length < columns.length
        ? [`The page and --csv also have the ${columns.length - drawn.length} runs between these two.`]
        : []),
      ...marksIn(table),
      ...table.notes,
    ],
    columns: drawn
      .flatMap((at) => columns[at] ?? [])
      .map((column) => columnLine(column, runsOf(column), column === columns[0])),
    runs: columns.flatMap((column) =>
      runsOf(column).map((run) => ({
        text: `${column.name}: ${runText(run, run.folder ?? run.name)}`,
        report: reports.get(run),
      })),
    ),
    lines: [...new Set(runs.flatMap(({ line }) => line ?? []))],
    warnings,
    settings: settingLines(table),
    headlines: trendTable(series, runs),
    grid: shownGrid(table, drawn),
    numbers: numbersOf(table),
    machines: shownComparedMachines(comparison.machines ?? [], table, drawn),
    bars: barCharts(table, barNames, loads),
    charts: trendCharts(series, runs, loads),
    ...charts,
  }
}

/** Names the groups, or the runs of one group by their label. */
function titleOf({ runs, table }: Comparison): string {
  if (table.of === 'groups') return `Comparison of ${listed(table.columns.map(({ name }) => name))}`

  const label = runs[0]?.label
  return `Comparison of ${plural(runs.length, 'run')}${label === undefined ? '' : ` of ${label}`}`
}

function dateOf(run: ComparedRun | undefined): string {
  return typeof run?.startedAt === 'number' ? formatDate(run.startedAt) : 'not started'
}

function runText(run: ComparedRun, name: string): string {
  return [name, dateOf(run), plural(run.agents, 'agent'), inCapitals(run.verdict)].join(', ')
}

function columnLine({ name }: TableColumn, runs: readonly ComparedRun[], isBaseline: boolean): string {
  const title = isBaseline ? `${name} (baseline)` : name
  const [first] = runs
  if (first !== undefined && runs.length === 1) {
    const label = first.label === undefined || first.label === name ? '' : `${first.label}, `
    return `${title}: ${label}${runText(first, first.name)}`
  }

  const verdicts = [...Map.groupBy(runs, ({ verdict }) => inCapitals(verdict))]
  const counted = verdicts.map(([word, own]) => (verdicts.length === 1 ? word : `${own.length} ${word}`))
  return `${title}: ${plural(runs.length, 'run')} since ${dateOf(first)}, ${counted.join(', ')}`
}

function marksIn({ columns }: ComparedTable): string[] {
  const states = columns.map(({ state }) => state)

  return [
    ...(states.includes('doubtful') ? ["! marks doubtful figures: a run didn't pass, or a stage was degraded."] : []),
    ...(states.includes('failed') ? ["✗ marks a run that failed or didn't finish, so its column never wins."] : []),
  ]
}

/** "concurrency: 4 | 16", with a value for each column. */
function settingLines({ settings }: ComparedTable): string[] {
  return settings.map(
    ({ key, values }) => `${key}: ${values.map((value) => clip(value ?? 'unknown', VALUE_COLUMNS_MAX)).join(' | ')}`,
  )
}

/** Returns what `--fail-above` has found as lists with titles: what is worse, what may be chance, and what couldn't be measured or judged. */
function judgedLists({ limit, changes, unjudged = [] }: Judgement): ShownComparison['judged'] {
  const share = formatShare(limit)
  if (changes.length + unjudged.length === 0) return [{ title: `Nothing is worse by more than ${share}.`, items: [] }]

  const titles: Readonly<Record<ChangeVerdict, string>> = {
    worse: `Worse by more than ${share}:`,
    disturbed: "Couldn't measure, because the client was disturbed. Repeat these runs on an idle client:",
    unsteady: "Couldn't measure, because a rate has halved but varies too much to be sure. Repeat the runs:",
    few_operations: "Couldn't measure, because a percentile looks worse but has too few operations. Run longer:",
    noise: `These may be worse by more than ${share}, but pass, because the figures vary as much:`,
    unknown: `These may be worse by more than ${share}, but pass, because the runs are too short to tell:`,
  }
  const lists = Map.groupBy(changes, ({ verdict, mayBeOfFormat }) =>
    mayBeOfFormat && verdict === 'unknown'
      ? 'These pass unchecked, because the result formats count them differently. Repeat the older run:'
      : titles[verdict],
  )
  return [
    ...[...lists].map(([title, own]) => ({ title, items: [...new Set(own.flatMap(judgedLines))] })),
    ...(unjudged.length === 0 ? [] : [{ title: 'Not judged, so the comparison fails:', items: unjudged }]),
  ]
}

/** Like a cell of the table, it only gives the interval of a change that may be chance. */
function judgedLines({ stage, op, name, change, interval, verdict, interference }: JudgedChange): string[] {
  if (interference !== undefined) return interference.map((text) => `${stage}: ${text}`)

  const figure = `${stage}, ${op}: ${name}`
  if (verdict === 'few_operations') return [figure]
  return [`${figure} ${interval !== null && includesZero(interval) ? intervalText(interval) : changeText(change)}`]
}
