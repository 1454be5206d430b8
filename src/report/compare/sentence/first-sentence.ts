/** Chooses the question that the first sentence answers, and adds what its answer lacks. Pure. */

import { listed, plural } from '../../../shared/format.ts'
import { type Group, stateOf } from '../groups.ts'
import { type Grid, isMeasured } from '../rows.ts'
import { type LoadDifferences, loadDifferencesOf } from '../table/load-differences.ts'
import type { MeasuredRun } from '../table/runs.ts'
import { differingSettings, inBrief } from '../table/settings.ts'
import type { FollowedRow } from '../trend.ts'
import type { Trend } from '../types.ts'
import { type Clause, fitClauses, type Sentence, WORDS_MAX } from './clauses.ts'
import { changeSentence, describeRun, sentenceOfRuns } from './over-time.ts'
import { rankingSentence } from './ranking.ts'
import { loadText, namesOf } from './words.ts'

export interface Compared {
  /** In order of time. */
  readonly runs: readonly MeasuredRun[]
  readonly groups: readonly Group[]
  readonly grid: Grid
  /** Null unless the runs are one test over time. */
  readonly followed: readonly FollowedRow[] | null
  /** Null unless a change has failed `--fail-above`. */
  readonly ofGate: Sentence | null
}

/**
 * Returns the sentence that opens a comparison: which group is better, or what has changed over time, and then its caveats. `unread`: how
 * many folders couldn't be read.
 */
export function firstSentence(compared: Compared, unread: number): Omit<Sentence, 'clauses'> & Omit<Trend, 'series'> {
  const { rows, columns } = compared.grid
  const loads = loadDifferencesOf([...new Set(rows.map(({ step }) => step))], columns)
  const { ofGate } = compared
  const answer = answerOf(compared)
  // The answer may miss what has failed: the limit may be below the 5 % that count as the same, or another group may be the best.
  const isOfGate = ofGate !== null && !(ofGate.tone === 'bad' && answer.tone === 'bad')
  const { clauses, tone, row } = isOfGate ? ofGate : answer

  // One gap is enough to send the reader to the warnings, which have all.
  const gaps = gapsOf(compared, unread).map((gap, at) => (at === 0 ? gap : gap.with(0, '')))
  const caveats = [...loadClauses(loads, compared.grid), ...gaps]
  const isWeak = gaps.length > 0 || loads.formerLoad !== null

  return {
    text: `${fitClauses([...clauses, ...caveats])}.`,
    ...(caveats.length > 0 && { caveat: fitClauses(caveats, WORDS_MAX / 2).replace(/^; /, '') }),
    tone: isWeak && tone !== 'bad' ? 'warning' : tone,
    row,
    best: answer.best,
  }
}

function answerOf({ runs, groups, grid, followed }: Compared): Sentence {
  const warning = (text: string): Sentence => ({ clauses: [[text]], tone: 'warning' })
  if (runs.length === 1) return warning('Nothing to compare: there is only one run')
  if (grid.columns.length === 1) return warning('Nothing to compare: each load ran only once')
  if (groups.length === 1) return sentenceOfRuns(grid, followed ?? [], runs)

  const sharing = grid.rows.filter(isMeasured).map(({ cells }) => cells.filter((cell) => cell !== null).length)
  if (sharing.every((count) => count < 2))
    return warning('Nothing to compare: the groups have no measured figure in common')
  if (sharing.every((count) => 2 * count < groups.length))
    return warning('No group wins: most ran different loads, so name only the runs that belong together')

  const ranking = rankingSentence(grid)
  if (followed === null) return ranking

  // A change without a tone isn't sure.
  const changed = changeSentence(followed, runs)
  const answer = changed?.tone === undefined ? ranking : { ...changed, best: ranking.best }
  return { ...answer, clauses: [...answer.clauses, changesOfHosts(runs)] }
}

/** It names the latest. */
function changesOfHosts(runs: readonly MeasuredRun[]): Clause {
  const changes = differingSettings(runs.map(({ settings }) => settings))
    .map(inBrief)
    .flatMap(({ key, values }) => {
      const at = values.findLastIndex((value) => value !== null)
      const before = values.findLastIndex((value) => value !== null && value !== values[at])
      const since = values.indexOf(values[at] ?? null, before)
      return { since, name: key.replace('_', ' '), values: `from "${values[before]}" to "${values[at]}"` }
    })
  const [latest] = changes.sort((a, b) => b.since - a.since)
  if (latest === undefined) return []

  const brief = `; the ${listed(changes.map(({ name }) => name))} changed`
  const full = changes.length > 1 ? brief : `${brief} ${latest.values}`
  return ['', brief, full, runs.length > 2 ? `${full} on ${describeRun(runs[latest.since])}` : full]
}

function loadClauses({ parts, formerLoad }: LoadDifferences, grid: Grid): Clause[] {
  if (formerLoad !== null) {
    const full = `; only Paceline's new defaults made the loads differ: ${formerLoad} gives the former load`
    return [[`; new defaults changed the load: ${formerLoad} restores it`, full]]
  }
  if (parts.length === 0) return []

  const ofCache = parts.find(({ words }) => words.includes('buffered'))
  const buffered = ofCache?.words.flatMap((words, at) => (words === 'buffered' ? at : [])) ?? []
  const cached = ofCache === undefined ? '' : `; only the runs of ${namesOf(grid, buffered)} were buffered`
  const others = parts.filter((part) => part !== ofCache)
  if (others.length === 0) return [['; only some runs were buffered', cached]]

  const titles = `; the loads differ in ${listed(parts.map(({ title }) => title))}`
  const values = others.map(({ words }) => [...new Set(words)].filter((one) => one !== null).join(' against '))
  return [['; the loads differ', titles, `; the loads differ: ${values.join(', ')}${cached}`]]
}

/** The gravest first. */
function gapsOf({ groups, grid, ofGate }: Compared, unread: number): Clause[] {
  const columnsThat = (state: string): number[] => grid.columns.flatMap((one, at) => (stateOf(one) === state ? at : []))
  const failed = columnsThat('failed')
  const doubtful = groups.length === 1 ? [] : columnsThat('doubtful')
  const gaps: Clause[] = []

  if (failed.length > 0) gaps.push(['; some runs failed', `; ${namesOf(grid, failed)} failed or didn't finish`])
  if (unread > 0) gaps.push(['; some folders are unreadable', `; ${plural(unread, 'folder')} couldn't be read`])

  const disturbed = [...grid.columns.keys()].filter((at) =>
    grid.rows.some((row) => isMeasured(row) && row.samples[at]?.isDisturbed),
  )
  // A gate that couldn't measure says why.
  if (disturbed.length > 0 && ofGate?.tone !== 'warning')
    gaps.push(['; the client was disturbed', `; the client was disturbed in ${namesOf(grid, disturbed)}`])

  const newest = grid.columns.at(-1)?.runs ?? []
  const lacking = grid.rows.filter(({ role, step, cells }) => {
    const isLacking = groups.length === 1 ? !newest.some((run) => step.inRuns.get(run)?.isWhole) : cells.includes(null)
    return role === 'headline' && isLacking
  })
  if (lacking.length > 0) {
    const who = groups.length === 1 ? 'the newest run has no result' : 'not all groups have results'
    const forms = [plural(lacking.length, 'load'), listed(lacking.map(loadText))].map((what) => `; ${who} of ${what}`)
    gaps.push(['; some results are missing', ...forms])
  }

  if (doubtful.length > 0)
    gaps.push(['; some results are doubtful', `; the results of ${namesOf(grid, doubtful)} are doubtful`])
  return gaps
}
