/** The released form of a report. `reportOf` of the package and `/events` of the live view keep its fields. Pure. */

import { readingIn } from '../criteria/mod.ts'
import type { ResultFolder, StageSummary } from '../results/mod.ts'
import { type Curve, curvesOf } from './compare/released-curves.ts'
import { reportOf as currentReport, type ReportOptions } from './data.ts'
import { partsOf, shownAnswer } from './shown-answers.ts'
import { isUsual } from './tables.ts'
import type * as current from './types.ts'

/** @deprecated Use `answers` of the summary. */
export interface RepeatReport {
  readonly name: string
  readonly setting: string
  readonly runs: readonly Pick<CurvePoint, 'sequence' | 'value' | 'agents'>[]
  readonly result: string
  readonly spreads: readonly string[]
}

/** @deprecated Use `answers[].expectations` of the summary. */
export type Expected = Readonly<StageSummary['expectations'][number] & { stage: string }>

/** @deprecated Use `answers` of the summary. */
export interface Finding {
  readonly name: string
  readonly sequences: readonly number[]
  readonly result: string
  readonly isBad: boolean
  readonly table: readonly (readonly string[])[]
}

/** @deprecated Use `stages` of the summary. */
export interface ReportStage extends current.ReportStage {
  readonly total: StageTotal | null
}

/** @deprecated Use the summary. */
export interface ReportData extends current.ReportData {
  readonly verdict: 'running' | 'clean' | 'degraded' | 'failed'
  readonly stages: readonly ReportStage[]
  readonly loadCurves: readonly CurveReport[]
  readonly repeats: readonly RepeatReport[]
  readonly findings: readonly Finding[]
  readonly expected: readonly Expected[]
  readonly warnings: readonly string[]
}

/**
 * Returns the data of the report page, with the additional fields that older releases had.
 * @deprecated Use the summary, or `reportPage` for a page.
 */
export function reportOf(folder: ResultFolder, options: ReportOptions): ReportData {
  const data = currentReport(folder, options)
  const { status, unilateral, stages, answers } = folder.summary
  const isClean = !unilateral && stages.every(({ outcome }) => outcome === 'complete')
  const parts = partsOf(folder.summary).map((part) => ({ ...part, shown: shownAnswer(part) }))
  const isFinding = ({ main }: (typeof parts)[number]): boolean => !main.every(isUsual)
  const textsOf = (lines: readonly { readonly text: string }[]): string[] => lines.map(({ text }) => text)
  return {
    ...data,
    verdict: status === 'running' ? status : status !== 'completed' ? 'failed' : isClean ? 'clean' : 'degraded',
    stages: data.stages.map((stage) => ({ ...stage, total: totalOf(stage) })),
    loadCurves: curvesOf(folder.summary),
    repeats: parts.flatMap(({ name, chosen: { repeat, all }, shown }) => {
      const runs = all.map(({ sequence, counted }, at) => ({ sequence, value: `${at + 1}`, agents: counted.length }))
      const [result = '', ...spreads] = textsOf(shown.sentences)
      return repeat === null ? [] : { name, setting: repeat, runs, result, spreads }
    }),
    findings: parts.filter(isFinding).map(({ name, points, shown: { figures, sentences, tone, table } }) => ({
      name,
      sequences: points.flatMap(({ sequences }) => sequences),
      result: textsOf([...figures, ...sentences]).join(', '),
      isBad: tone !== 'good',
      table:
        table === null
          ? []
          : [table.columns.map(({ title }) => title), ...table.rows.map(({ cells }) => textsOf(cells))],
    })),
    expected: answers.flatMap(({ name, expectations }) => expectations.map((one) => ({ stage: name, ...one }))),
    warnings: data.overview.warnings,
  }
}

/** @deprecated Use `answers[].points` of the summary. */
export type CurveReport = Curve

/** @deprecated Use `answers[].points` of the summary. */
export type CurvePoint = CurveReport['points'][number]

/** @deprecated Use `stages[].metrics` of the summary. */
export type StageTotal = Omit<CurvePoint, 'sequence' | 'value' | 'agents' | 'meanUs'>

function totalOf({ ops, metrics }: Pick<StageSummary, 'ops' | 'metrics'>): StageTotal | null {
  const [first] = ops
  if (first === undefined) return null
  const sum = (key: keyof StageTotal): number => ops.reduce((total, figures) => total + figures[key], 0)
  const [p50Us = first.p50Us, p99Us = first.p99Us] = ['p50', 'p99'].map((name) => readingIn(metrics, name)?.value)
  const rates = { opsPerSecond: sum('opsPerSecond'), mibPerSecond: sum('mibPerSecond') }
  return { count: sum('count'), bytes: sum('bytes'), errors: sum('errors'), ...rates, p50Us, p99Us }
}
