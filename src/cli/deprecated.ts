/** Released names and forms of `paceline/cli` that Paceline itself no longer uses. */

import { readingIn } from './model/mod.ts'
import * as plan from './plan/mod.ts'
import * as report from './report/mod.ts'
import type { PerfRow, ResultFolder, readForReport, StageSummary } from './results/mod.ts'

/** @deprecated Use `PerfRow`. */
export type PerfPoint = Pick<
  PerfRow,
  'agent' | 'at' | 'second' | 'stage' | 'errors' | 'ops' | 'bytes' | 'p50Us' | 'p99Us'
>

/** @deprecated Use `ResultFolder`. */
export type ReportFolder = Awaited<ReturnType<typeof readForReport>>

/** Flags that leave stages out of a plan. */
export interface Skipped extends Partial<plan.Skipped> {
  readonly prepareOnly: boolean
  /** @deprecated Use `skipPrepare`. */
  readonly prepare?: boolean
  /** @deprecated Use `noCleanup`. */
  readonly cleanup?: boolean
  /** @deprecated Use `cleanupRun`. */
  readonly cleanupOnly?: boolean
}

/** @deprecated Write `skip` in the plan. */
export function skippedTypes(flags: Skipped): ReturnType<typeof plan.skippedTypes> {
  return plan.skippedTypes({
    prepareOnly: flags.prepareOnly,
    skipPrepare: flags.skipPrepare ?? flags.prepare ?? false,
    noCleanup: flags.noCleanup ?? flags.cleanup ?? false,
    cleanupRun: flags.cleanupRun ?? (flags.cleanupOnly === true ? '' : null),
  })
}

/**
 * The last argument is the number of lanes (null: the default), or whether a cleanup stage follows.
 *
 * @deprecated Write a plan with a `replay` stage.
 */
export function planOfLog(
  log: string,
  settings: Readonly<Record<string, string | number | null>>,
  lanesOrCleans: number | boolean | null = false,
): string {
  if (typeof lanesOrCleans === 'number') return plan.planOfLog(log, { ...settings, concurrency: lanesOrCleans })
  return plan.planOfLog(log, settings, lanesOrCleans === true)
}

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
export interface ReportStage extends report.ReportStage {
  readonly total: StageTotal | null
}

/** @deprecated Use the summary. */
export interface ReportData extends report.ReportData {
  readonly verdict: 'running' | 'clean' | 'degraded' | 'failed'
  readonly stages: readonly ReportStage[]
  readonly loadCurves: readonly CurveReport[]
  readonly repeats: readonly RepeatReport[]
  readonly findings: readonly Finding[]
  readonly expected: readonly Expected[]
  readonly warnings: readonly string[]
}

/** @deprecated Use the summary, or `reportPage` for a page. */
export function reportOf(folder: ResultFolder, options: report.ReportOptions): ReportData {
  const data = report.reportOf(folder, options)
  const { status, unilateral, stages, answers } = folder.summary
  const isClean = !unilateral && stages.every(({ outcome }) => outcome === 'complete')
  const parts = report.partsOf(folder.summary).map((part) => ({ ...part, shown: report.shownAnswer(part) }))
  const isFinding = ({ main }: (typeof parts)[number]): boolean => !main.every(report.isUsual)
  const textsOf = (lines: readonly { readonly text: string }[]): string[] => lines.map(({ text }) => text)
  return {
    ...data,
    verdict: status === 'running' ? status : status !== 'completed' ? 'failed' : isClean ? 'clean' : 'degraded',
    stages: data.stages.map((stage) => ({ ...stage, total: totalOf(stage) })),
    loadCurves: report.curvesOf(folder.summary),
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
export type CurveReport = report.Comparison['curves'][number]['base']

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

/** @deprecated Use `reportPage` or `writeComparison`. */
export function renderPage(options: report.PageOptions): string {
  const isComparison = options.main === 'compare' && options.data !== null
  return report.renderPage(
    isComparison ? { ...options, data: report.shownComparison(options.data as report.Comparison) } : options,
  )
}
