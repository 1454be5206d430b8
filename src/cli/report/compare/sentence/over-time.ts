/** The first sentence about the runs of one test: what has changed and since which run, or how far they vary. Pure. */

import type { Unit } from '../../../model/mod.ts'
import { formatDate, formatPercent, formatValue, plural } from '../../../shared/format.ts'
import type { Tone } from '../../shown.ts'
import { differenceOf, isChange, sampleOf } from '../difference.ts'
import { RUNS_MIN } from '../history.ts'
import { type Grid, type GridRow, isMeasured } from '../rows.ts'
import { isSound, type MeasuredRun } from '../table/runs.ts'
import { type FollowedRow, latestOf, shareOf, toneOf } from '../trend.ts'
import type { Change } from '../types.ts'
import { figuresText, figureText, openQuestionIn, type Sentence, unitOf, withUnit } from './words.ts'

interface Found extends FollowedRow {
  readonly change: Change
  readonly tone: Tone | undefined
}

/** A change of these units makes a storage slower or faster. */
const SPEEDS: readonly Unit[] = ['ops/s', 'MiB/s', 'us', 's']
/** Runs vary widely if the highest value is this many times the lowest. */
const WIDE = 1.2

/** Begins with one change: a sure one, the worst, of a headline if possible. Null if there is none. */
export function changeSentence(followed: readonly FollowedRow[], runs: readonly MeasuredRun[]): Sentence | null {
  const found = followed.flatMap((one): Found[] => {
    const change = latestOf(one.series)
    return change === undefined ? [] : [{ ...one, change, tone: toneOf(one.row.metric, change) }]
  })

  const rankOf = ({ series, tone }: Found): number =>
    2 * ['bad', 'warning', 'good'].indexOf(tone ?? '') + (series.isHeadline ? 0 : 1)
  const sizeOf = ({ change }: Found): number => Math.abs(shareOf(change) ?? 1e9)
  const [first, ...rest] = found.sort(
    (a, b) => Number(b.isSure) - Number(a.isSure) || rankOf(a) - rankOf(b) || sizeOf(b) - sizeOf(a),
  )
  if (first === undefined) return null

  // A step is named once for each direction.
  const isNews = (one: Found): boolean =>
    one === found.find(({ row, tone }) => row.step === one.row.step && (tone === 'good') === (one.tone === 'good'))
  const others = Map.groupBy(rest.filter(isNews), ({ isSure, tone }) => {
    if (!isSure) return 'possibly changed too'
    return tone === 'good' ? 'got better' : 'got worse'
  })

  const clauses = [...others].map(([verb, own]) => `${figuresText(own.map(({ row }) => row))} ${verb}`)
  return {
    text: [changeText(first, runs), ...clauses].join('; '),
    tone: first.isSure ? first.tone : undefined,
    row: first.row,
  }
}

function changeText({ row, series, change, tone, isSure }: Found, runs: readonly MeasuredRun[]): string {
  const { kind, since, from, to } = change
  const { unit, changes } = series

  const [worse, better] = SPEEDS.includes(unit) ? (['Slower', 'Faster'] as const) : (['Worse', 'Better'] as const)
  const word = tone === 'good' ? better : worse
  const run = describeRun(runs[since])
  const when = kind === 'newest' ? `in the newest run, ${run}, which may be an outlier` : `since ${run}`

  const share = shareOf(change)
  const verb = `${to > from ? 'rose' : 'fell'}${kind === 'drift' ? ' gradually' : ''}`
  const amount = share === null ? '' : ` by ${formatPercent(Math.abs(share))}`
  const start = changes[0] === change ? '' : ` (at first it was ${formatValue(changes[0]?.from ?? 0, unit)})`
  const levels = `from ${formatValue(from, unit)} to ${withUnit(to, unit)}${start}`

  return `${isSure ? word : `Possibly ${word.toLowerCase()}`} ${when}: ${figureText(row)} ${verb}${amount}, ${levels}`
}

export function describeRun(run: MeasuredRun | undefined): string {
  const { folder, name = '', startedAt = null } = run?.about ?? {}
  return startedAt === null ? (folder ?? name) : `${formatDate(startedAt)} (${folder ?? name})`
}

/** For one group, whose runs are the columns of `grid`. */
export function sentenceOfRuns(grid: Grid, followed: readonly FollowedRow[], runs: readonly MeasuredRun[]): Sentence {
  if (followed.length === 0) return { text: 'No measured stage ran to its end in two of these runs', tone: 'warning' }

  const changed = changeSentence(followed, runs)
  if (changed === null) return withoutChange(grid, runs)

  // Other steps may go up and down, and end worse than they began.
  const told = new Set(followed.filter(({ series }) => latestOf(series)).map(({ row }) => row.step))
  return { ...changed, text: changed.text + newestLosses(grid.rows.filter(({ step }) => !told.has(step))) }
}

function newestLosses(rows: readonly GridRow[]): string {
  const worse = rows.filter(({ cells }) => cells.at(-1)?.difference?.answer === 'worse')
  return worse.length === 0 ? '' : `; the newest run is possibly behind the oldest in ${figuresText(worse)}`
}

function withoutChange(grid: Grid, runs: readonly MeasuredRun[]): Sentence {
  const rows = grid.rows.filter(isMeasured)
  const start = runs.find(({ about }) => about.startedAt !== null)?.about.startedAt ?? null
  const all = `${plural(runs.length, 'run')}${start === null ? '' : ` since ${formatDate(start)}`}`

  const ranges = rows.flatMap((row) => rangeOf(row, grid)).sort((a, b) => b.factor - a.factor)
  const differing = ranges.filter(({ row }) => row.cells.some((cell) => isChange(cell?.difference?.answer)))
  const wide =
    ranges.find(({ row, factor }) => row.role === 'headline' && factor >= WIDE) ??
    differing.find(({ factor }) => factor >= WIDE)
  if (wide !== undefined && runs.length > 2) {
    const advice = 'If their settings differ, give each a --label'
    const text = `The ${all} vary widely, without a lasting change: ${wide.text}${newestLosses(rows)}. ${advice}`
    return { text, tone: 'warning', row: wide.row }
  }

  const [widest] = differing
  if (widest !== undefined)
    return { text: `No lasting change in ${all}: ${widest.text}${newestLosses(rows)}`, row: widest.row }

  const open = openQuestionIn(rows, [...runs.keys()])
  const isComplete = runs.every(isSound) && rows.every(({ cells }) => cells[0] && cells.at(-1))
  if (isComplete && open === null) return { text: `No change in ${all}: every figure is the same within 5 %` }

  if (runs.length >= RUNS_MIN && ranges.every(({ row }) => areHalvesSame(row, runs)) && ranges.length > 0) {
    return { text: `No lasting change in ${all}: the later half is within 5 % of the earlier half` }
  }
  return { ...open, text: `No clear change in ${all}: ${open?.text ?? 'not all figures can be compared'}` }
}

/** Of the runs that didn't fail. */
function rangeOf(row: GridRow, { columns }: Grid): { row: GridRow; factor: number; text: string }[] {
  const known = columns.flatMap(({ name, runs }, at) => {
    const cell = row.cells[at]
    return cell && runs.every(isSound) ? { name, value: cell.value } : []
  })

  const [low, ...others] = known.sort((a, b) => a.value - b.value)
  const high = others.at(-1)
  if (low === undefined || high === undefined) return []

  const ends = `${formatValue(low.value, unitOf(row))} (${low.name}) to ${withUnit(high.value, unitOf(row))} (${high.name})`
  return [{ row, factor: high.value / Math.max(low.value, 1e-9), text: `${figureText(row)} ranges from ${ends}` }]
}

/** Many runs can tell together what no two of them can. */
function areHalvesSame(row: GridRow, runs: readonly MeasuredRun[]): boolean {
  const middle = Math.floor(runs.length / 2)
  const earlier = sampleOf(row, runs.slice(0, middle))
  const later = sampleOf(row, runs.slice(middle))

  return earlier !== null && later !== null && differenceOf(row, earlier, later, 1).answer === 'same'
}
