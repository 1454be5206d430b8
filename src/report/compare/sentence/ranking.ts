/** The first sentence about several groups: how the favourite does against the baseline, and whether it is the best. Pure. */

import { metricOf } from '../../../criteria/mod.ts'
import { formatCount, formatPercent, plural } from '../../../shared/format.ts'
import { sum } from '../../../shared/numbers.ts'
import { type Decided, differenceOf, isChange } from '../difference.ts'
import { stateOf } from '../groups.ts'
import { type Grid, type GridRow, isMeasured } from '../rows.ts'
import { type Clause, type Sentence, WORDS_MAX } from './clauses.ts'
import { figureText, loadText, nameOf, namesOf, openQuestionIn, stepsIn } from './words.ts'

/** In one row, one column is better than another. */
interface Lead extends Pick<Decided, 'isSure' | 'source'> {
  readonly row: GridRow
  readonly winner: number
  readonly loser: number
}

/** The columns that may win. */
interface Contest extends Grid {
  readonly candidates: readonly number[]
}

/** Returns the first sentence about several groups: which one is better than which, by how much and under which load, or that none wins. */
export function rankingSentence(grid: Grid): Sentence {
  const candidates = grid.columns.flatMap((column, at) => (stateOf(column) === 'failed' ? [] : at))
  const contest = { ...grid, rows: grid.rows.filter(isMeasured), candidates }
  if (candidates.length < 2) return { clauses: [['No group wins']], tone: 'warning' }

  // Each row's leader and the baseline are compared with all others, so the time grows with the groups and not with their pairs.
  const leads = byWeight(
    contest.rows.flatMap((row) => [0, leaderOf(contest, row)].flatMap((at) => leadsIn(contest, row, at))),
  )
  const sure = leads.filter(({ isSure }) => isSure)
  if (sure.length > 0) return sureSentence(contest, sure)

  const [possible] = leads
  if (possible === undefined) return withoutLead(contest)
  return { clauses: [['No sure winner: '], ...pairClauses(contest, possible, leads)], row: possible.row }
}

/** The higher the better, and equal ratios are equal distances. */
function meritOf({ samples, metric }: GridRow, at: number): number {
  return Math.log(Math.max(samples[at]?.value ?? 0, 1e-9)) * (metricOf(metric)?.better === 'higher' ? 1 : -1)
}

function leaderOf({ candidates }: Contest, row: GridRow): number {
  const having = candidates.filter((at) => row.samples[at])
  return having.sort((a, b) => meritOf(row, b) - meritOf(row, a))[0] ?? 0
}

/** Between one column and all others. */
function leadsIn({ candidates, tests }: Contest, row: GridRow, one: number): Lead[] {
  return (candidates.includes(one) ? candidates : []).flatMap((rival) => {
    // In the order of the table, so that a difference from the baseline is that of its cell.
    const left = Math.min(one, rival)
    const right = Math.max(one, rival)
    const base = row.samples[left]
    const other = row.samples[right]
    if (left === right || !base || !other) return []

    const { answer, isSure, source } = differenceOf(row, base, other, tests)
    const [winner, loser] = answer === 'better' ? [right, left] : [left, right]
    return isChange(answer) ? { row, winner, loser, isSure, source } : []
  })
}

/** At depth 1, the headline is the mean latency. Its rate says the same, and gives the number for "faster". */
function isSpeed({ role, metric, step }: GridRow): boolean {
  const isOfDepthOne = role === 'further' && step.newest.headline === 'mean' && step.ops.length === 1
  return metricOf(metric)?.isRate === true && (role === 'headline' || isOfDepthOne)
}

function isMain({ row }: Lead): boolean {
  return row.role === 'headline' || isSpeed(row)
}

/** Sure ones first, then headlines, then differences from the baseline, then the largest. */
function byWeight(leads: readonly Lead[]): Lead[] {
  const rankOf = (lead: Lead): number =>
    8 * Number(!lead.isSure) +
    4 * Number(!isMain(lead)) +
    2 * Number(lead.winner !== 0 && lead.loser !== 0) +
    Number(lead.row.metric === 'mean' || lead.row.role === 'twin')
  const sizeOf = ({ row, winner, loser }: Lead): number => meritOf(row, winner) - meritOf(row, loser)

  return leads.toSorted((a, b) => rankOf(a) - rankOf(b) || sizeOf(b) - sizeOf(a))
}

function sureSentence(contest: Contest, sure: readonly Lead[]): Sentence {
  // Further figures, such as the p99, only choose the favourite if no headline differs.
  const deciding = sure.some(isMain) ? sure.filter(isMain) : sure
  const favourite = favouriteOf(contest, deciding)
  const own = byWeight(contest.rows.flatMap((row) => leadsIn(contest, row, favourite)))
  const [first] = own
  if (first === undefined) return withoutLead(contest)

  const best = isBest(contest, favourite, own) ? favourite : undefined
  const clauses = pairClauses(contest, first, own)
  const subject = Math.max(first.winner, first.loser)
  const losses = sure.filter(({ winner }) => winner === 0)
  const behind = losses.map(({ loser }) => loser).filter((at) => at !== subject)

  const { length } = contest.candidates
  if (length > 2) {
    const who = best === subject ? 'it is' : `${nameOf(contest, favourite)} is`
    clauses.push(['', `; ${best === undefined ? 'none is surely' : who} the best of ${length} groups`])
  }
  if (behind.length > 0) clauses.push(['', `; ${namesOf(contest, behind)} fell behind ${nameOf(contest, 0)}`])

  const isClearGain = own.every(({ winner, isSure }) => winner === subject || !isSure)
  const gain = isClearGain && (best !== undefined || (length === 2 && isMain(first))) ? 'good' : 'warning'
  return { clauses, tone: first.winner === 0 ? 'bad' : gain, row: first.row, best }
}

/** Of the columns that lead somewhere, the one that is nearest to the leaders of these rows. */
function favouriteOf(contest: Contest, leads: readonly Lead[]): number {
  const tops = [...new Set(leads.map(({ row }) => row))].map((row) => ({
    row,
    top: meritOf(row, leaderOf(contest, row)),
  }))

  const scores = [...new Set(leads.map(({ winner }) => winner))].map((at) => {
    const gaps = tops.flatMap(({ row, top }) => (row.samples[at] ? top - meritOf(row, at) : []))
    return { at, gap: sum(gaps) / gaps.length }
  })
  return scores.sort((a, b) => a.gap - b.gap)[0]?.at ?? 0
}

/** The seconds of a single run can't see how much runs vary, so they make no best. `leads`: all of this column, and over it. */
function isBest({ candidates, columns, rows }: Contest, at: number, leads: readonly Lead[]): boolean {
  const column = columns[at]
  const headlines = rows.filter(({ role }) => role === 'headline')
  const isComplete = headlines.every(({ cells }) => candidates.every((one) => cells[one]))
  if (column === undefined || stateOf(column) !== 'passed' || !isComplete) return false
  if (leads.some((lead) => lead.loser === at && (lead.isSure || isMain(lead)))) return false

  // A gain in the p99 doesn't make a winner of a group whose rate may be worse.
  const isOpen = headlines.some(({ cells }) => candidates.some((one) => cells[one]?.difference?.answer === 'unknown'))
  const wins = leads.filter((lead) => lead.isSure && (isMain(lead) || !isOpen))
  const beaten = new Set(
    wins.filter(({ source }) => source === 'runs' || source === 'repeat').map(({ loser }) => loser),
  )
  return beaten.size === candidates.length - 1
}

/** Tells the two columns of `first` as the table does: as a gain or a loss of the later one. `leads`: the weightiest first. */
function pairClauses(contest: Contest, first: Lead, leads: readonly Lead[]): Clause[] {
  const { winner, loser, row } = first
  const subject = Math.max(winner, loser)
  const opening = (labelWords?: number): string =>
    `${nameOf(contest, subject, labelWords)} ${verbOf(first)} ${changeText(first)} than ${nameOf(contest, Math.min(winner, loser), labelWords)}`

  // A later clause only repeats "is" after another verb.
  const is = verbOf(first) === 'is' ? '' : 'is '

  // "Faster" only counts the loads whose headline agrees.
  const alike = leads.filter((one) => one.winner === winner && one.loser === loser && one.isSure === first.isSure)
  const more = stepsIn(alike.filter((one) => isMain(one) || !isMain(first))).size - 1
  const shared = contest.rows.filter(({ cells }) => cells[winner] && cells[loser]).map((one) => ({ row: one }))
  const loads = stepsIn(shared.filter((one) => one.row.role === 'headline' || !isMain(first))).size

  const clauses: Clause[] = [
    [opening(), `${opening()} in ${whereText(row)}`, `${opening(WORDS_MAX / 4)} in ${whereText(row)}`],
  ]
  if (more > 0)
    clauses.push([
      '',
      `, and ${is}${first.isSure ? '' : 'possibly '}${directionText(first)} in ${more + 1} of ${plural(loads, 'load')}`,
    ])

  // Otherwise the loads that aren't counted would seem to be unchanged.
  const agreeing = leads.filter(
    (one) => one.winner === winner && one.loser === loser && (isMain(one) || !isMain(first)),
  )
  const possible = first.isSure ? stepsIn(agreeing).size - more - 1 : 0
  if (possible > 0)
    clauses.push(['', `, and ${is}possibly ${directionText(first)} in ${plural(possible, 'more load')}`])

  const opposite = leads.filter((one) => one.winner === loser && one.loser === winner)
  const [against] = opposite
  if (against === undefined) return clauses

  const brief = `, but ${is}${against.isSure ? '' : 'possibly '}${against.winner === subject ? 'better' : 'worse'} elsewhere`
  const full = `, but ${verbOf(against) === 'is' ? is : 'takes '}${changeText(against)} in ${against.row.step === row.step ? figureText(against.row, 'that load') : whereText(against.row)}`
  const others = stepsIn(opposite.filter(({ isSure }) => isSure === against.isSure)).size - 1
  return [...clauses, [brief, full, others > 0 ? `${full} and ${others} more` : full]]
}

/** From this ratio on, a percentage is hard to read. */
const FACTOR_MIN = 10

/** The verb before `changeText`. */
function verbOf({ row, isSure }: Lead): 'is' | 'takes' {
  return isSure && isSpeed(row) && metricOf(row.metric)?.better === 'lower' ? 'takes' : 'is'
}

/**
 * "91 % faster", "93 % less time" or "140 times higher", from the side of the later column. The figure is that of the table, so its word
 * must say which way it went: 93 % less time is 14 times as fast. A lead that isn't sure gets no figure: "possibly worse".
 */
function changeText(lead: Lead): string {
  const { row, winner, loser, isSure } = lead
  if (!isSure) return `possibly ${directionText(lead)}`

  const own = row.samples[Math.max(winner, loser)]?.value ?? 0
  const other = row.samples[Math.min(winner, loser)]?.value ?? 0
  const ratio = own / other
  const amount = other === 0 ? '' : `${sizeText(ratio)} `

  if (verbOf(lead) === 'takes') return amount + (ratio < 1 ? 'less time' : 'longer')
  if (metricOf(row.metric)?.better === 'lower') return amount + (ratio < 1 ? 'lower' : 'higher')
  return amount + directionText(lead)
}

function sizeText(ratio: number): string {
  if (ratio >= FACTOR_MIN) return `${formatCount(Math.round(ratio))} times`
  // "100 % less" would be nothing at all.
  return ratio > 0 && ratio <= 0.005 ? 'over 99 %' : formatPercent(Math.abs(ratio - 1))
}

/** "faster" or "worse", from the side of the later column. */
function directionText({ row, winner, loser }: Lead): string {
  if (isSpeed(row)) return winner > loser ? 'faster' : 'slower'
  return winner > loser ? 'better' : 'worse'
}

function whereText(row: GridRow): string {
  return isSpeed(row) ? loadText(row) : figureText(row)
}

function withoutLead(contest: Contest): Sentence {
  const { candidates, rows } = contest
  const open = openQuestionIn(rows, candidates)
  if (open !== null) return { ...open, clauses: [['No clear winner'], ...open.clauses] }

  const isComplete = candidates[0] === 0 && rows.every(({ cells }) => candidates.every((at) => cells[at]))
  if (!isComplete)
    return { clauses: [['No clear winner: the figures that can be matched show no lead']], tone: 'warning' }

  const names = candidates.length === 2 ? namesOf(contest, candidates) : `${candidates.length} groups`
  return { clauses: [[`${names} are the same`], ['', ': every figure is within 5 % of the baseline']] }
}
