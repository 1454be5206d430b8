/** Turns the outcomes of jobs into the table, worst first. Pure. */

import { median } from '../statistics.ts'
import type { Outcome } from './measure.ts'
import type { Job, Row } from './row.ts'

/** In the order of the table. */
const VERDICTS = ['ERROR', 'MISSED', 'held', 'no budget', 'left out'] as const
export type Verdict = (typeof VERDICTS)[number]

export interface Judged {
  readonly row: Row
  readonly verdict: Verdict
  /** The job's work for each second or CPU second. Null without figures. */
  readonly rate: number | null
  /** Above 1, the job is faster than its yardstick. Null unless both have figures. */
  readonly ratio: number | null
  /** Why there is no ratio. */
  readonly reason?: string
}

/** Returns the rows with their verdicts. The row that is farthest below its budget comes first. */
export function judgeRows(rows: readonly Row[], outcomes: ReadonlyMap<Job, Outcome>): Judged[] {
  const distance = ({ row, ratio }: Judged): number => (ratio ?? 0) / (row.budget ?? 1)
  return rows
    .map((row) => judge(row, outcomes))
    .sort((a, b) => VERDICTS.indexOf(a.verdict) - VERDICTS.indexOf(b.verdict) || distance(a) - distance(b))
}

function judge(row: Row, outcomes: ReadonlyMap<Job, Outcome>): Judged {
  const both = [row.job, row.yardstick].map(
    (job): Outcome => outcomes.get(job) ?? { state: 'failed', reason: 'It never ran' },
  )
  const [rate = null, yardstick = null] = both.map((outcome) => rateOf(outcome, row))
  const without = both.filter((outcome) => outcome.state !== 'measured')
  const cause = without.find(({ state }) => state === 'failed') ?? without[0]
  if (rate === null || yardstick === null) {
    const verdict = cause?.state === 'left out' ? 'left out' : 'ERROR'
    return { row, verdict, rate: verdict === 'ERROR' ? null : rate, ratio: null, reason: cause?.reason ?? '' }
  }

  const ratio = rate / yardstick
  if (row.budget === undefined) return { row, verdict: 'no budget', rate, ratio }
  return { row, verdict: ratio >= row.budget ? 'held' : 'MISSED', rate, ratio }
}

function rateOf(outcome: Outcome, { per }: Row): number | null {
  if (outcome.state !== 'measured') return null
  return median(
    outcome.figures.map(({ work, seconds, cpuSeconds }) => work / (per === 'second' ? seconds : cpuSeconds)),
  )
}

const RATE = new Intl.NumberFormat('en', { maximumSignificantDigits: 3 })

/** Returns the lines of a table in Markdown. */
export function tableOf(all: readonly Judged[]): string[] {
  const head = ['work', 'ratio', 'budget', 'verdict', 'yardstick', 'rate']
  const body = all.map(({ row: { job, yardstick, budget, per = 'CPU second' }, verdict, rate, ratio, reason = '' }) => [
    job.name,
    ratio === null ? '' : ratio < 0.1 ? ratio.toPrecision(2) : ratio.toFixed(2),
    budget?.toFixed(2) ?? '',
    verdict === 'left out' ? reason : verdict,
    yardstick.name,
    rate === null ? '' : `${RATE.format(rate)} ${job.unit} / ${per === 'second' ? 's' : 'CPU s'}`,
  ])
  const widths = head.map((_, at) => Math.max(...[head, ...body].map((cells) => cells[at]?.length ?? 0)))
  const lineOf = (cells: readonly string[]): string =>
    `| ${cells.map((cell, at) => cell.padEnd(widths[at] ?? 0)).join(' | ')} |`
  return [head, widths.map((width) => '-'.repeat(width)), ...body].map(lineOf)
}
