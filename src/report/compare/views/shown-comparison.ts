/** The tables and the sentences of a comparison, made once for the terminal, the page and Markdown. Pure. */

import { inCapitals, VERDICTS } from '../../../criteria/mod.ts'
import { formatDate, formatShare, plural } from '../../../shared/format.ts'
import { clip } from '../../../shared/width.ts'
import type { ShownComparison } from '../../shown.ts'
import { type JudgedChange, type Judgement, verdictOfJudgement, withJudgement } from '../regressions.ts'
import type { ComparedRun, ComparedTable, Comparison, TableColumn } from '../types.ts'
import { drawnColumns } from './columns.ts'
import { savedTable } from './saved-table.ts'
import { shownComparedMachines } from './shown-machines.ts'
import { barCharts, numbersOf, shownGrid } from './shown-table.ts'
import { changeText, trendCharts, trendTable } from './shown-trend.ts'

const ENDINGS = { passed: 'passed', doubtful: 'passed, with doubts', not_met: 'worse', failed: 'not judged' }
const VALUE_COLUMNS_MAX = 120

/**
 * Turns a comparison into the sentences, tables and charts that the terminal, Markdown and the page lay out. `judgement`: null if nothing
 * was to be judged. Only the page has a column for each of many runs. `reports`: the URLs of the runs' reports.
 */
export function shownComparison(
  comparison: Comparison,
  judgement: Judgement | null = null,
  output: 'page' | 'text' = 'page',
  reports: ReadonlyMap<ComparedRun, string> = new Map(),
): ShownComparison {
  const { runs, changes, warnings, trend, table = savedTable(comparison) } = withJudgement(comparison, judgement)
  const { loads, ...charts } = comparison.drawn ?? { loads: {}, sweeps: [], overTime: [], percentiles: [] }
  const { columns } = table
  const drawn = output === 'page' ? [...columns.keys()] : drawnColumns(table.of, columns)
  const verdict = judgement === null ? null : verdictOfJudgement(judgement)

  // Two runs are in the table of all figures.
  const series = table.isOverTime && runs.length > 2 ? (trend?.series ?? []) : []
  const runsOf = (column: TableColumn): ComparedRun[] => column.runs.flatMap((at) => runs[at] ?? [])
  const barNames = columns.map((column) =>
    table.of === 'runs' ? `${column.name}: ${dateOf(runsOf(column)[0])}` : column.name,
  )

  return {
    sentence: trend === undefined ? null : { text: trend.text, tone: trend.tone },
    verdict: verdict && { text: ENDINGS[verdict], mark: VERDICTS[verdict].mark, tone: VERDICTS[verdict].tone },
    judged: judgement === null ? [] : judgedGroups(judgement),
    notes: [
      ...(drawn.length < columns.length
        ? [`The page and --csv also have the ${columns.length - drawn.length} runs between these two.`]
        : []),
      ...marksIn(table),
      ...table.notes,
      ...(judgement !== null && runs.length > 2 ? [`--fail-above judges ${table.judged}.`] : []),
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
    settings: table.settings.length === 0 ? changes : settingLines(table),
    headlines: trendTable(series, runs),
    grid: shownGrid(table, drawn),
    numbers: numbersOf(table),
    machines: shownComparedMachines(comparison.machines ?? [], table, drawn),
    bars: barCharts(table, barNames, loads),
    charts: [...trendCharts(series, runs, loads), ...(comparison.drawn === undefined ? table.charts : [])],
    ...charts,
  }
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

const CHANCES = {
  worse: 'and by more than equal runs vary',
  noise: 'but equal runs vary as much',
  unknown: 'but there is too little data to say how much equal runs vary',
} as const satisfies Readonly<Record<JudgedChange['verdict'], string>>

/**
 * Returns what `--fail-above` has found as lists with titles: what is worse by more than the limit, whether that may be chance, and what
 * couldn't be judged.
 */
export function judgedGroups({ limit, changes, unjudged = [] }: Judgement): ShownComparison['judged'] {
  const share = formatShare(limit)
  if (changes.length + unjudged.length === 0) return [{ title: `Nothing is worse by more than ${share}.`, items: [] }]

  const { failing = [], harmless = [] } = Object.groupBy(changes, ({ verdict }) =>
    verdict === 'worse' ? 'failing' : 'harmless',
  )
  const groups = Map.groupBy([...failing, ...harmless], ({ verdict, change, noise, mayBeOfFormat }) => {
    if (mayBeOfFormat) return 'Measured in both, but the result formats count this differently. Repeat the older run'

    // Half the rate is worse whatever the noise is.
    const isWithoutNoise = noise === undefined || Math.abs(change ?? 0) <= noise
    return `Worse by more than ${share}${verdict === 'worse' && isWithoutNoise ? '' : `, ${CHANCES[verdict]}`}`
  })
  return [
    ...[...groups].map(([title, own]) => ({
      title: `${title}:`,
      items: own.map(({ stage, op, name, change }) => `${stage}, ${op}: ${name} ${changeText(change)}`),
    })),
    ...(harmless.length === 0 ? [] : [{ title: 'A list with a "but" doesn\'t fail the comparison.', items: [] }]),
    ...(unjudged.length === 0 ? [] : [{ title: 'Not judged, so the comparison fails:', items: unjudged }]),
  ]
}
