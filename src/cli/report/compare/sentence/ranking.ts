/** The first sentence about several groups: which is the best, by how much, and what got worse. Pure. */

import { metricOf } from '../../../model/mod.ts'
import { formatChange, formatValue, listed } from '../../../shared/format.ts'
import { sum } from '../../../shared/numbers.ts'
import { differenceOf, isChange } from '../difference.ts'
import { stateOf } from '../groups.ts'
import { type Grid, type GridRow, isMeasured, isTelling } from '../rows.ts'
import { figuresText, figureText, openQuestionIn, type Sentence, unitOf, withUnit } from './words.ts'

/** In one row, one column is better than another. */
interface Lead {
  readonly row: GridRow
  readonly winner: number
  readonly loser: number
  readonly isSure: boolean
}

/** The columns that may win. */
interface Contest extends Grid {
  readonly candidates: readonly number[]
}

export function rankingSentence(grid: Grid): Sentence {
  const candidates = grid.columns.flatMap((column, at) => (stateOf(column) === 'failed' ? [] : at))
  const contest = { ...grid, candidates }
  if (candidates.length < 2) return { text: 'No group wins', tone: 'warning' }

  // Each row's leader and the baseline are compared with all others, so the time grows with the groups and not with their pairs.
  const leads = grid.rows.filter(isMeasured).flatMap((row) => leadsIn(contest, row, [0, ...leaderOf(contest, row)]))
  const sure = leads.filter(({ isSure }) => isSure)
  if (sure.length > 0) return sureSentence(contest, sure, leads)

  const [possible, ...others] = byWeight(leads)
  if (possible === undefined) return withoutLead(contest)

  const subject = possible.winner === 0 ? possible.loser : possible.winner
  const text = `No sure winner: ${nameOf(grid, subject)} is possibly ${leadText(grid, possible, subject)}`
  return { text: [text, ...possibleClause(others, [possible])].join('; '), row: possible.row }
}

function nameOf({ columns }: Grid, at: number): string {
  return columns[at]?.name ?? ''
}

function namesOf(grid: Grid, columns: readonly number[]): string {
  return listed([...new Set(columns)].map((at) => nameOf(grid, at)))
}

/** The higher the better, and equal ratios are equal distances. Null if the column lacks the figure. */
function meritOf({ samples, metric }: GridRow, at: number): number | null {
  const sample = samples[at]
  if (!sample) return null

  return Math.log(Math.max(sample.value, 1e-9)) * (metricOf(metric)?.better === 'higher' ? 1 : -1)
}

function leaderOf({ candidates }: Contest, row: GridRow): number[] {
  const having = candidates.filter((at) => row.samples[at])
  return having.sort((a, b) => (meritOf(row, b) ?? 0) - (meritOf(row, a) ?? 0)).slice(0, 1)
}

/** Between each of these columns and all others. */
function leadsIn({ candidates, tests }: Contest, row: GridRow, columns: readonly number[]): Lead[] {
  const own = [...new Set(columns)].filter((at) => candidates.includes(at))

  return own.flatMap((one) =>
    candidates.flatMap((rival) => {
      // In the order of the table, so that a difference from the baseline is that of its cell.
      const left = Math.min(one, rival)
      const right = Math.max(one, rival)
      const base = row.samples[left]
      const other = row.samples[right]
      if (left === right || !base || !other) return []

      const { answer, isSure } = differenceOf(row, base, other, tests)
      if (!isChange(answer)) return []
      return answer === 'better'
        ? { row, winner: right, loser: left, isSure }
        : { row, winner: left, loser: right, isSure }
    }),
  )
}

/** Headlines first, then differences from the baseline, then the largest. */
function byWeight(leads: readonly Lead[]): Lead[] {
  const rankOf = ({ row, winner, loser }: Lead): number =>
    2 * ['headline', 'further', 'twin'].indexOf(row.role) + Number(winner !== 0 && loser !== 0)
  const sizeOf = ({ row, winner, loser }: Lead): number => (meritOf(row, winner) ?? 0) - (meritOf(row, loser) ?? 0)

  return leads.toSorted((a, b) => rankOf(a) - rankOf(b) || sizeOf(b) - sizeOf(a))
}

/** "better than old in the rate of read (+30 %, 130 against 100 ops/s)", from the side of `subject`. */
function leadText(grid: Grid, { row, winner, loser }: Lead, subject: number): string {
  const rival = subject === winner ? loser : winner
  const own = row.samples[subject]?.value ?? 0
  const other = row.samples[rival]?.value ?? 0

  const change = other === 0 ? '' : `${formatChange(own / other - 1)}, `
  const values = `${formatValue(own, unitOf(row))} against ${withUnit(other, unitOf(row))}`
  return `${subject === winner ? 'better' : 'worse'} than ${nameOf(grid, rival)} in ${figureText(row)} (${change}${values})`
}

/** The first lead with its figures, and the other steps by name. */
function leadsText(grid: Grid, [first, ...others]: readonly Lead[], subject: number): string {
  if (first === undefined) return ''

  const rows = others.map(({ row }) => row).filter(({ step }) => step !== first.row.step)
  return `${leadText(grid, first, subject)}${rows.length === 0 ? '' : ` and in ${figuresText(rows)}`}`
}

/** How the favourite does against the others. */
interface Standing {
  readonly best: number
  /** Its sure leads, and those of others over it. The weightiest come first. */
  readonly wins: readonly Lead[]
  readonly losses: readonly Lead[]
  /** The same for leads that may be chance. */
  readonly possibleWins: readonly Lead[]
  readonly possibleLosses: readonly Lead[]
  /** The columns that it doesn't surely beat. */
  readonly rivals: readonly number[]
  /** `split`: another column wins a row that weighs as much. */
  readonly result: 'best' | 'leads' | 'split'
}

function standingOf(contest: Contest, sure: readonly Lead[]): Standing {
  // Further figures, such as the p99, only choose the winner if no headline differs.
  const isOfHeadline = ({ row }: Lead): boolean => row.role === 'headline'
  const isByHeadlines = sure.some(isOfHeadline)
  const decides = (lead: Lead): boolean => isOfHeadline(lead) || !isByHeadlines
  const best = favouriteOf(contest, sure.filter(decides))

  const own = byWeight(contest.rows.filter(isMeasured).flatMap((row) => leadsIn(contest, row, [best])))
  const wins = own.filter(({ winner, isSure }) => isSure && winner === best)
  const losses = own.filter(({ loser, isSure }) => isSure && loser === best)
  const possibleWins = own.filter(({ winner, isSure }) => !isSure && winner === best)
  const possibleLosses = own.filter(({ loser, isSure }) => !isSure && loser === best)

  const beaten = new Set(wins.filter(decides).map(({ loser }) => loser))
  const rivals = contest.candidates.filter((at) => at !== best && !beaten.has(at))
  const standing = { best, wins, losses, possibleWins, possibleLosses, rivals }
  if (losses.some(decides)) return { ...standing, result: 'split' }

  // A gain in the p99 doesn't make a winner of a group whose rate may be worse.
  const isOpen = ({ role, cells }: GridRow): boolean =>
    role === 'headline' && contest.candidates.some((at) => cells[at]?.difference?.answer === 'unknown')
  const isContested = !isByHeadlines && (possibleLosses.some(isOfHeadline) || contest.rows.some(isOpen))
  return { ...standing, result: rivals.length > 0 || isContested ? 'leads' : 'best' }
}

function sureSentence(contest: Contest, sure: readonly Lead[], leads: readonly Lead[]): Sentence {
  const standing = standingOf(contest, sure)
  const { best, wins, losses, possibleLosses, result } = standing
  const clauses = [openingOf(contest, standing) + lossClause(contest, standing), ...rivalClauses(contest, standing)]

  const named = best === 0 ? wins[0]?.loser : best
  const behind = byWeight(sure.filter(({ winner, loser }) => winner === 0 && loser !== named))
  if (behind.length > 0) {
    const losers = namesOf(
      contest,
      behind.map(({ loser }) => loser),
    )
    clauses.push(`${losers} did worse than ${nameOf(contest, 0)} in ${figuresText(behind.map(({ row }) => row))}`)
  }

  const doubts = possibleLosses
    .map(({ row }) => row)
    .filter((row) => isTelling(row) && !losses.some((one) => one.row === row))
  if (doubts.length > 0) clauses.push(`${nameOf(contest, best)} is possibly behind in ${figuresText(doubts)}`)
  clauses.push(...possibleClause(byWeight(leads), [...sure, ...possibleLosses]))

  const gain = result === 'best' && losses.length === 0 ? 'good' : 'warning'
  return {
    text: clauses.join('; '),
    tone: best === 0 ? 'bad' : gain,
    row: wins[0]?.row,
    best: result === 'best' ? best : undefined,
  }
}

/** Of the columns that lead somewhere, the one that is nearest to the leaders of these rows. */
function favouriteOf(contest: Contest, leads: readonly Lead[]): number {
  const tops = [...new Set(leads.map(({ row }) => row))].map((row) => ({
    row,
    top: meritOf(row, leaderOf(contest, row)[0] ?? 0) ?? 0,
  }))

  const scores = [...new Set(leads.map(({ winner }) => winner))].map((at) => {
    const gaps = tops.flatMap(({ row, top }) => (row.samples[at] ? top - (meritOf(row, at) ?? 0) : []))
    return { at, gap: sum(gaps) / gaps.length }
  })
  return scores.sort((a, b) => a.gap - b.gap)[0]?.at ?? 0
}

/** Differences from the baseline are told as the table has them: as a gain or a loss of the other group. */
function openingOf(grid: Grid, { best, wins, result }: Standing): string {
  const loser = wins[0]?.loser ?? 0
  const subject = best === 0 ? loser : best
  const lead = leadsText(
    grid,
    wins.filter((one) => one.loser === loser),
    subject,
  )
  if (result === 'split') return `No group wins everywhere: ${nameOf(grid, subject)} is ${lead}`

  const claim = `${nameOf(grid, best)} ${result === 'best' ? 'is the best' : 'leads'}`
  return `${claim}: ${subject === best ? 'it' : nameOf(grid, subject)} is ${lead}`
}

function lossClause(grid: Grid, { best, losses }: Standing): string {
  const texts = [...Map.groupBy(losses, ({ winner }) => winner)].map(([winner, own]) =>
    best === 0 ? `${nameOf(grid, winner)} is ${leadsText(grid, own, winner)}` : leadsText(grid, own, best),
  )
  return texts.length === 0 ? '' : `, but ${listed(texts, 3)}`
}

function rivalClauses(grid: Grid, { best, rivals, wins, possibleWins, result }: Standing): string[] {
  if (result === 'split') return []

  const led = new Set([...wins, ...possibleWins].map(({ loser }) => loser))
  const byRelation = Map.groupBy(rivals, (at) => (led.has(at) ? 'is possibly ahead of' : 'shows no lead over'))
  return [...byRelation].map(([relation, own]) => `${nameOf(grid, best)} ${relation} ${namesOf(grid, own)}`)
}

/** The steps that differ in the table, but may do so by chance. `told`: what the sentence already has. */
function possibleClause(leads: readonly Lead[], told: readonly Lead[]): string[] {
  const steps = new Set(told.map(({ row }) => row.step))
  const rows = leads.map(({ row }) => row).filter(({ step }) => !steps.has(step))

  return rows.length === 0 ? [] : [`a difference is also possible in ${figuresText(rows)}`]
}

function withoutLead(contest: Contest): Sentence {
  const { candidates } = contest
  const rows = contest.rows.filter(isMeasured)

  const open = openQuestionIn(rows, candidates)
  if (open !== null) return { ...open, text: `No clear winner: ${open.text}` }

  const isComplete = candidates[0] === 0 && rows.every(({ cells }) => candidates.every((at) => cells[at]))
  if (!isComplete) return { text: 'No clear winner: the figures that can be matched show no lead', tone: 'warning' }

  const names =
    candidates.length === 2 ? candidates.map((at) => nameOf(contest, at)).join(' and ') : namesOf(contest, candidates)
  return { text: `${names} are the same: every figure is within 5 % of the baseline` }
}
