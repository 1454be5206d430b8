/** The table and the sentences of a comparison, made once for the terminal, the page and Markdown. Pure. */

import { inCapitals, LISTING_METRICS, VERDICTS } from '../../model/mod.ts'
import { formatDate, formatMeasured, formatShare, plural } from '../../shared/format.ts'
import { codeBlock } from '../../shared/markdown.ts'
import { latencyChart } from '../charts.ts'
import { tableInMarkdown } from '../markdown.ts'
import type { Cell, Chart, Row, ShownComparison } from '../shown.ts'
import { textColumns } from '../tables.ts'
import { joinBlocks, type TableOptions, tableLines, textLines, warningLines } from '../terminal-text.ts'
import { changeOfFew, courseOf, SAME_SHARE } from './changes.ts'
import { type ComparedCurve, type ComparedMeasure, type Comparison, letterOf } from './compare.ts'
import { type JudgedChange, type Judgement, verdictOfJudgement } from './regressions.ts'
import { changeText, trendCharts, trendTable } from './shown-trend.ts'
import type { ComparedRun } from './subjects.ts'
import { toneOf } from './trend.ts'

/** Of more runs, the first and the last value are written. */
const VALUES_MAX = 5
/** The page draws a small bar for each of the last runs. */
const BARS_MAX = 30
/** Longer lists of runs and warnings are shortened in text. */
const LINES_MAX = 10
/** So many lines at the end of a terminal can be read without scrolling. */
const LAST_LINES = 12
const ENDINGS = { passed: 'passed', doubtful: 'passed, with doubts', not_met: 'worse', failed: 'not judged' }

/** `judgement`: null if nothing was to be judged. */
export function shownComparison(comparison: Comparison, judgement: Judgement | null = null): ShownComparison {
  const { runs, stages, curves, changes, warnings, trend } = comparison
  // Two runs are in the table of all figures.
  const series = runs.length > 2 ? (trend?.series ?? []) : []
  const isOverLimit = (stage: string, op: string, { name }: ComparedMeasure): boolean =>
    judgement?.changes.some(
      (one) => one.verdict !== 'noise' && one.stage === stage && one.op === op && one.name === name,
    ) === true
  const rows = stages.flatMap(({ stage, op, measures, isMeasured }) =>
    measures.map(
      (measure, at): Row => ({
        cells: [{ text: stage }, { text: op }, ...cellsOf(measure, isMeasured, isOverLimit(stage, op, measure))],
        isPart: at > 0,
      }),
    ),
  )
  const numbers = [{ title: 'from → to' }, { title: 'change' }, { title: 'equal runs vary by', spare: 1 }]
  const verdict = judgement === null ? null : verdictOfJudgement(judgement)
  return {
    sentence: trend === undefined ? null : { text: trend.text, tone: trend.tone },
    headlines: trendTable(series, runs),
    verdict:
      verdict === null ? null : { text: ENDINGS[verdict], mark: VERDICTS[verdict].mark, tone: VERDICTS[verdict].tone },
    judged: judgement === null ? [] : judgedGroups(judgement),
    runs: runs.map(runLine),
    warnings: rows.length === 0 ? [...warnings, 'the runs have no results in common'] : warnings,
    changes,
    table: {
      title: `From ${letterOf(0, runs.length)} to ${letterOf(runs.length - 1, runs.length)}`,
      columns: [...textColumns('stage', 'operation'), { title: 'figure', isText: true, isFixed: true }, ...numbers],
      rows,
    },
    charts: [...trendCharts(series, runs), ...curves.map((curve) => curveChart(curve, runs.length))],
  }
}

function runLine({ name, verdict, agents, startedAt }: ComparedRun, at: number, all: readonly unknown[]): string {
  const date = startedAt === null ? [] : [formatDate(startedAt)]
  return `${letterOf(at, all.length)}: ${[name, ...date, plural(agents, 'agent'), inCapitals(verdict)].join(', ')}`
}

/**
 * Noise gets no colour, and neither do stages that only set up. Many runs show their own noise. `isOverLimit`: it is one of the
 * changes that `--fail-above` lists.
 */
function cellsOf(measure: ComparedMeasure, isMeasured: boolean, isOverLimit: boolean): Cell[] {
  const { name, metric, unit, values, change, verdict } = measure
  const missing = LISTING_METRICS.includes(metric) ? 'unknown' : '-'
  const texts = values.map((value) => (value === null ? missing : formatMeasured(value, unit)))
  const shown = texts.length <= VALUES_MAX ? texts : [texts[0], '…', texts.at(-1)]
  const { noise = null, changes } = courseOf(values) ?? {
    noise: measure.noise,
    changes: changeOfFew(values, measure.noise ?? null),
  }
  const [wanted] =
    change === null || Math.abs(change) >= SAME_SHARE
      ? [toneOf(metric, { kind: 'step', since: 0, from: 0, to: change ?? 1 })]
      : []
  const isReal = isMeasured && changes.some((one) => toneOf(metric, one) === wanted)
  const varies = noise === null ? '' : noise > 1 ? 'over 100 %' : `${Math.ceil(noise * 100)} %`
  return [
    { text: name },
    { text: shown.join(' → '), ...(values.length > 2 ? { trend: values.slice(-BARS_MAX) } : {}) },
    {
      text: change === null && verdict === 'same' ? '' : changeText(change),
      tone: isOverLimit ? 'bad' : isReal ? wanted : undefined,
    },
    { text: isMeasured ? varies : 'not judged' },
  ]
}

/** The first and the last run in one chart. Every release has the mean latency of all operations together. */
function curveChart({ name, setting, base, other }: ComparedCurve, runs: number): Chart {
  const lines = [base, other].map(({ points, knee }, at) => ({
    label: letterOf(at === 0 ? 0 : runs - 1, runs),
    points: points
      .filter(({ meanUs }) => meanUs > 0)
      .map(({ opsPerSecond: x, meanUs: y, value, sequence }) => {
        const isStrong = sequence === knee
        return { x, y, text: isStrong ? `${value} (knee)` : value, isStrong }
      }),
  }))
  return latencyChart(`${name}: mean latency by rate, one point for each value of ${setting}`, lines)
}

const CHANCES = {
  worse: 'and by more than equal runs vary',
  noise: 'but equal runs vary as much',
  unknown: 'but there is too little data to say how much equal runs vary',
} as const satisfies Readonly<Record<JudgedChange['verdict'], string>>

/** What is worse by more than the limit, whether that may be chance, and what couldn't be judged. */
function judgedGroups({ limit, changes, unjudged = [] }: Judgement): ShownComparison['judged'] {
  const share = formatShare(limit)
  if (changes.length + unjudged.length === 0) return [{ title: `Nothing is worse by more than ${share}.`, items: [] }]
  const groups = Map.groupBy(changes, ({ verdict, noise, mayBeOfFormat }) => {
    if (mayBeOfFormat) return ', but the result formats count this differently. Repeat the older run'
    return verdict === 'worse' && noise === undefined ? '' : `, ${CHANCES[verdict]}`
  })
  return [
    ...[...groups].map(([why, own]) => ({
      title: `Worse by more than ${share}${why}:`,
      items: own.map(({ stage, op, name, change }) => `${stage}, ${op}: ${name} ${changeText(change)}`),
    })),
    ...(unjudged.length === 0 ? [] : [{ title: 'Not judged, so the comparison fails:', items: unjudged }]),
  ]
}

/** `width`: columns of the terminal. Default: no limit. */
export function judgementLines(judgement: Judgement, width = 0): string[] {
  return judgedGroups(judgement).flatMap(({ title, items }) => listLines(title, items, width))
}

function listLines(title: string, items: readonly string[], width: number): string[] {
  return [...textLines({ text: title }, { width }), ...items.flatMap((text) => textLines({ text }, { width }, '   '))]
}

export function renderComparison(comparison: Comparison, color = false, width = 0): string {
  return joinBlocks(blocksOf(shownComparison(comparison), { color, width }))
}

/** It begins with the sentence. If that scrolls out of sight, it also ends with it. `judgement`: null if nothing was to be judged. */
export function comparisonInTerminal(
  comparison: Comparison,
  judgement: Judgement | null,
  look: TableOptions = {},
): string {
  const shown = shownComparison(comparison, judgement)
  const text = joinBlocks([...blocksOf(shown, look), judgement === null ? [] : judgementLines(judgement, look.width)])
  return joinBlocks([[text], text.split('\n').length > LAST_LINES ? sentenceLines(shown, look) : []])
}

function blocksOf(shown: ShownComparison, look: TableOptions): string[][] {
  return [
    sentenceLines(shown, look),
    ...headBlocks(shown, look),
    tableLines(shown.table, look),
    tableLines(shown.headlines, look),
  ]
}

function sentenceLines({ sentence }: ShownComparison, look: TableOptions): string[] {
  return sentence === null ? [] : textLines(sentence, look)
}

function headBlocks({ runs, warnings, changes }: ShownComparison, look: TableOptions = {}): string[][] {
  const named =
    runs.length <= LINES_MAX ? runs : [...runs.slice(0, 1), `… ${runs.length - 2} more runs`, ...runs.slice(-1)]
  const more = warnings.length > LINES_MAX ? [`${warnings.length - LINES_MAX} more warnings are on the page`] : []
  return [
    [
      ...named.flatMap((text) => textLines({ text }, look)),
      ...warningLines([...warnings.slice(0, LINES_MAX), ...more], look),
    ],
    changes.length === 0 ? [] : listLines('Changes of the plan:', changes, look.width ?? 0),
  ]
}

/** For a pull request. `judgement`: null if nothing was to be judged. */
export function comparisonInMarkdown(comparison: Comparison, judgement: Judgement | null): string {
  const shown = shownComparison(comparison, judgement)
  const answer = joinBlocks([sentenceLines(shown, { width: 100 }), judgement === null ? [] : judgementLines(judgement)])
  const blocks = [
    answer === '' ? '' : codeBlock([answer]),
    tableInMarkdown(shown.headlines),
    tableInMarkdown(shown.table),
    codeBlock([joinBlocks(headBlocks(shown))]),
  ]
  return blocks.filter((block) => block !== '').join('\n\n')
}
