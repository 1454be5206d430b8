/** The first sentence about the runs of one test: what has changed and since which run, or how far they vary. Pure. */

import type { Unit } from '../../../criteria/mod.ts'
import { formatDate, formatPercent, formatValue, plural } from '../../../shared/format.ts'
import type { Tone } from '../../shown.ts'
import { isChange } from '../difference.ts'
import { RUNS_MIN } from '../history.ts'
import { type Grid, type GridRow, isMeasured } from '../rows.ts'
import { isSound, type MeasuredRun } from '../table/runs.ts'
import { type FollowedRow, latestOf, shareOf, toneOf } from '../trend.ts'
import type { Change } from '../types.ts'
import { abridged, type Clause, type Sentence } from './clauses.ts'
import { figureText, openQuestionIn, stepsIn, unitOf, withUnit } from './words.ts'

interface Found extends FollowedRow {
  readonly change: Change
  readonly tone: Tone | undefined
}

/** A change of these units makes a storage slower or faster. */
const SPEEDS: readonly Unit[] = ['ops/s', 'MiB/s', 'us', 's']
/** Runs vary widely if the highest value is this many times the lowest. Among more than ten runs, usual noise reaches a wider range. */
const WIDE = { few: 1.2, many: 1.5 }

/**
 * Returns the sentence about what has changed over the runs, and since when. It begins with one change: a sure one, the worst, of a
 * headline if possible. Null if nothing has changed.
 */
export function changeSentence(followed: readonly FollowedRow[], runs: readonly MeasuredRun[]): Sentence | null {
  const found = followed.flatMap((one): Found[] => {
    const change = latestOf(one.series)
    return change === undefined ? [] : [{ ...one, change, tone: toneOf(one.row.metric, change) }]
  })

  const rankOf = ({ series, tone, isSure }: Found): number =>
    8 * Number(!isSure) + 2 * ['bad', 'warning', 'good'].indexOf(tone ?? '') + Number(!series.isHeadline)
  const sizeOf = ({ change }: Found): number => Math.abs(shareOf(change) ?? 1e9)
  const [first] = found.sort((a, b) => rankOf(a) - rankOf(b) || sizeOf(b) - sizeOf(a))
  if (first === undefined) return null

  const others = Map.groupBy(
    found.filter(({ row }) => row.step !== first.row.step),
    ({ isSure, tone }) => (isSure ? `got ${tone === 'good' ? 'better' : 'worse'}` : 'possibly changed'),
  )
  const clauses = [...others].map(([verb, own]) => ['', `; ${plural(stepsIn(own).size, 'other load')} ${verb}`])
  const recovery = first.hasRecovered && first.tone === 'bad' ? [['; the newest run is better again']] : []
  const kind = isOfOneRun(first.series, first.change) ? 'newest' : first.change.kind
  return {
    clauses: [...changeClauses(first, runs), ...recovery, ...clauses],
    tone: first.isSure ? toneOf(first.row.metric, { ...first.change, kind }) : undefined,
    row: first.row,
  }
}

/** Among fewer than five runs, a change of only the newest has the kind `step`, but no later run confirms it either. */
function isOfOneRun({ values }: FollowedRow['series'], { kind, since }: Change): boolean {
  return kind === 'newest' || (kind === 'step' && since === values.findLastIndex((value) => value !== null))
}

function changeClauses({ row, series, change, tone, isSure }: Found, runs: readonly MeasuredRun[]): Clause[] {
  const { kind, since, from, to } = change
  const { unit, changes } = series

  const [worse, better] = SPEEDS.includes(unit) ? (['Slower', 'Faster'] as const) : (['Worse', 'Better'] as const)
  const word = tone === 'good' ? better : worse
  const when = isOfOneRun(series, change)
    ? 'in the newest run, which may be an outlier'
    : `since ${describeRun(runs[since])}`

  const share = shareOf(change)
  const verb = `${to > from ? 'rose' : 'fell'}${kind === 'drift' ? ' gradually' : ''}`
  if (!isSure) return [[`Possibly ${word.toLowerCase()} ${when}`], ['', `: ${figureText(row)} ${verb}`]]

  const what = `: ${figureText(row)} ${verb}${share === null ? '' : ` by ${formatPercent(Math.abs(share))}`}`
  const start = changes[0] === change ? '' : ` (at first it was ${formatValue(changes[0]?.from ?? 0, unit)})`
  const levels = `, from ${formatValue(from, unit)} to ${withUnit(to, unit)}${start}`

  return [[`${word} ${when}`], ['', what, what + levels]]
}

/** Names a run for a sentence: the date of its start, and its shortened folder name in brackets. */
export function describeRun(run: MeasuredRun | undefined): string {
  const { name = '', folder = name, startedAt = null } = run?.about ?? {}
  return startedAt === null ? abridged(folder) : `${formatDate(startedAt)} (${abridged(folder)})`
}

/** Returns the first sentence about the runs of one group, which are the columns of `grid`: what has changed, or how far they vary. */
export function sentenceOfRuns(grid: Grid, followed: readonly FollowedRow[], runs: readonly MeasuredRun[]): Sentence {
  if (followed.length === 0)
    return { clauses: [['No measured stage ran to its end in two of these runs']], tone: 'warning' }

  const sentence = changeSentence(followed, runs) ?? withoutChange(grid, runs)
  const behind = grid.rows.filter(({ cells }) => cells.at(-1)?.difference?.answer === 'worse')
  const worst = behind.find(({ cells }) => cells.at(-1)?.difference?.isSure) ?? behind[0]
  if (worst === undefined || sentence.tone === 'bad' || followed.some((one) => isLoss(one, sentence))) return sentence

  // A figure may go up and down, and end worse than it began.
  const loss = `; the newest run is ${worst.cells.at(-1)?.difference?.isSure ? '' : 'possibly '}behind the oldest`
  const where = worst === sentence.row ? loss : `${loss} in ${figureText(worst)}`
  return { ...sentence, clauses: [...sentence.clauses, [loss, where]] }
}

/** Whether the sentence begins with a loss of this row. */
function isLoss({ row, series }: FollowedRow, sentence: Sentence): boolean {
  const change = latestOf(series)
  return row === sentence.row && change !== undefined && toneOf(row.metric, change) !== 'good'
}

function withoutChange(grid: Grid, runs: readonly MeasuredRun[]): Sentence {
  const rows = grid.rows.filter(isMeasured)
  const start = runs.find(({ about }) => about.startedAt !== null)?.about.startedAt ?? null
  const all = `${plural(runs.length, 'run')}${start === null ? '' : ` since ${formatDate(start)}`}`

  const ranges = rows.flatMap((row) => rangeOf(row, grid)).sort((a, b) => b.factor - a.factor)
  const differing = ranges.filter(({ row }) => row.cells.some((cell) => isChange(cell?.difference?.answer)))
  const headlines = ranges.filter(({ row }) => row.role === 'headline')
  const wideFrom = grid.columns.length > 10 ? WIDE.many : WIDE.few
  const wide = [...headlines, ...differing].find(({ factor }) => factor >= wideFrom)
  if (wide !== undefined && grid.columns.length > 2) {
    const opening = `The ${plural(runs.length, 'run')} vary widely, without a lasting change`
    return {
      clauses: [[opening], ['', wide.text], ['', '; label them if their settings differ']],
      tone: 'warning',
      row: wide.row,
    }
  }

  const open = openQuestionIn(rows, [...grid.columns.keys()])
  const isComplete = runs.every(isSound) && rows.every(({ cells }) => cells[0] && cells.at(-1))
  if (isComplete && open === null && differing.length === 0)
    return { clauses: [[`No change in ${all}`], ['', ': every figure is the same within 5 %']] }

  const widest = differing[0] ?? headlines.find(({ count }) => count >= RUNS_MIN)
  if (widest !== undefined) return { clauses: [[`No lasting change in ${all}`], ['', widest.text]], row: widest.row }

  const question = open?.clauses ?? [['', ': not all figures can be compared']]
  return { ...open, clauses: [[`No clear change in ${all}`], ...question] }
}

/** Of the runs that didn't fail. */
function rangeOf(row: GridRow, { columns }: Grid): { row: GridRow; count: number; factor: number; text: string }[] {
  const known = columns.flatMap(({ name, runs }, at) => {
    const sample = row.samples[at]
    return sample && runs.every(isSound) ? { name, value: sample.value } : []
  })

  const [low, ...others] = known.sort((a, b) => a.value - b.value)
  const high = others.at(-1)
  if (low === undefined || high === undefined) return []

  const ends = `${formatValue(low.value, unitOf(row))} (${low.name}) to ${withUnit(high.value, unitOf(row))} (${high.name})`
  const factor = high.value / Math.max(low.value, 1e-9)
  return [{ row, count: known.length, factor, text: `: ${figureText(row)} ranges from ${ends}` }]
}
