/** The table and the sentences of a comparison, made once for the terminal, the page and Markdown. Pure. */

import { VERDICTS } from '../../model/mod.ts'
import { formatChange, formatDate, formatShare, formatValue, plural } from '../../shared/format.ts'
import { codeBlock } from '../../shared/markdown.ts'
import { latencyChart } from '../charts.ts'
import { tableInMarkdown } from '../markdown.ts'
import type { Cell, Chart, Row, ShownComparison } from '../shown.ts'
import { textColumns } from '../tables.ts'
import { joinBlocks, tableLines, textLines, warningLines } from '../terminal-text.ts'
import { type ComparedCurve, type ComparedMeasure, type ComparedRun, type Comparison, letterOf } from './compare.ts'
import { type JudgedChange, type Judgement, verdictOfJudgement } from './regressions.ts'

/** Of more runs, the first and the last ones are written. */
const VALUES_MAX = 5
const TONES = { better: 'good', worse: 'bad', same: undefined } as const
const ENDINGS = { passed: 'passed', doubtful: 'passed, with doubts', not_met: 'worse', failed: 'not judged' }

/** `judgement`: null if nothing was to be judged. */
export function shownComparison(comparison: Comparison, judgement: Judgement | null = null): ShownComparison {
  const { runs, stages, curves, changes, warnings } = comparison
  const rows = stages.flatMap(({ stage, op, measures, isMeasured }) =>
    measures.map(
      (measure, at): Row => ({
        cells: [{ text: stage }, { text: op }, ...cellsOf(measure, isMeasured)],
        isPart: at > 0,
      }),
    ),
  )
  const numbers = [{ title: 'from → to' }, { title: 'change' }, { title: 'equal runs vary by', spare: 1 }]
  const verdict = judgement === null ? null : verdictOfJudgement(judgement)
  return {
    verdict:
      verdict === null ? null : { text: ENDINGS[verdict], mark: VERDICTS[verdict].mark, tone: VERDICTS[verdict].tone },
    judged: judgement === null ? [] : judgedGroups(judgement),
    runs: runs.map(runLine),
    warnings: rows.length === 0 ? [...warnings, 'the runs have no results in common'] : warnings,
    changes,
    table: {
      title: `From A to ${letterOf(runs.length - 1)}`,
      columns: [...textColumns('stage', 'operation'), { title: 'figure', isText: true, isFixed: true }, ...numbers],
      rows,
    },
    charts: curves.map((curve) => curveChart(curve, runs.length)),
  }
}

function runLine({ name, verdict, agents, startedAt }: ComparedRun, at: number): string {
  const date = startedAt === null ? [] : [formatDate(startedAt)]
  return `${letterOf(at)}: ${[name, ...date, plural(agents, 'agent'), VERDICTS[verdict].words].join(', ')}`
}

/** Changes in stages that only set up aren't judged, so they get no colour. */
function cellsOf({ name, unit, values, change, noise, verdict }: ComparedMeasure, isMeasured: boolean): Cell[] {
  const texts = values.map((value) => (value === null ? '-' : formatValue(value, unit)))
  const shown = texts.length <= VALUES_MAX ? texts : [...texts.slice(0, 2), '…', ...texts.slice(-2)]
  return [
    { text: name },
    { text: shown.join(' → '), ...(values.length > 2 ? { trend: values } : {}) },
    {
      text: change === null && verdict === 'same' ? '' : changeText(change),
      tone: isMeasured ? TONES[verdict] : undefined,
    },
    { text: noise === undefined ? '' : noise > 1 ? 'over 100 %' : `${Math.ceil(noise * 100)} %` },
  ]
}

/** "-15 % ▼": the arrow shows the direction, and the colour whether that is good. Null: it rose from 0. */
function changeText(change: number | null): string {
  if (change === null) return '▲'
  return Math.round(100 * change) === 0 ? '0 %' : `${formatChange(change)} ${change > 0 ? '▲' : '▼'}`
}

/** The first and the last run in one chart. Every release has the mean latency of all operations together. */
function curveChart({ name, setting, base, other }: ComparedCurve, runs: number): Chart {
  const lines = [base, other].map(({ points, knee }, at) => ({
    label: letterOf(at === 0 ? 0 : runs - 1),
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
  const groups = Map.groupBy(changes, ({ verdict, noise }) =>
    verdict === 'worse' && noise === undefined ? '' : `, ${CHANCES[verdict]}`,
  )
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
  const shown = shownComparison(comparison)
  return joinBlocks([...headBlocks(shown, color, width), tableLines(shown.table, { color, width })])
}

function headBlocks({ runs, warnings, changes }: ShownComparison, color = false, width = 0): string[][] {
  return [
    [...runs.flatMap((text) => textLines({ text }, { width })), ...warningLines(warnings, { color, width })],
    changes.length === 0 ? [] : listLines('Changes of the plan:', changes, width),
  ]
}

/** For a pull request. `judgement`: null if nothing was to be judged. */
export function comparisonInMarkdown(comparison: Comparison, judgement: Judgement | null): string {
  const shown = shownComparison(comparison)
  const verdict = judgement === null ? '' : codeBlock(judgementLines(judgement))
  const blocks = [verdict, tableInMarkdown(shown.table), codeBlock([joinBlocks(headBlocks(shown))])]
  return blocks.filter((block) => block !== '').join('\n\n')
}
