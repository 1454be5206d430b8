/** Chooses the question that the first sentence answers, and adds what its answer lacks. Pure. */

import { listed, plural } from '../../../shared/format.ts'
import { type Group, stateOf } from '../groups.ts'
import { type Grid, isMeasured } from '../rows.ts'
import { isOverTime } from '../sides.ts'
import type { MeasuredRun } from '../table/runs.ts'
import { differingSettings, inBrief } from '../table/settings.ts'
import type { FollowedRow } from '../trend.ts'
import { changeSentence, describeRun, sentenceOfRuns } from './over-time.ts'
import { rankingSentence } from './ranking.ts'
import type { Sentence } from './words.ts'

export interface Compared {
  /** In order of time. */
  readonly runs: readonly MeasuredRun[]
  readonly groups: readonly Group[]
  readonly grid: Grid
  readonly followed: readonly FollowedRow[]
}

/** With its full stop. `unread`: how many folders couldn't be read. */
export function firstSentence(compared: Compared, unread: number): Sentence {
  const answer = answerOf(compared)
  const gaps = [...gapsOf(compared, answer), ...(unread === 0 ? [] : [`${plural(unread, 'folder')} couldn't be read`])]

  const tone = gaps.length > 0 && answer.tone !== 'bad' ? 'warning' : answer.tone
  return { ...answer, text: `${[answer.text, ...gaps].join('; ')}.`, tone }
}

function answerOf({ runs, groups, grid, followed }: Compared): Sentence {
  if (runs.length === 1) return { text: 'Nothing to compare: there is only one run', tone: 'warning' }
  if (groups.length === 1) return sentenceOfRuns(grid, followed, runs)

  const sharing = grid.rows.filter(isMeasured).map(({ cells }) => cells.filter((cell) => cell !== null).length)
  if (sharing.every((count) => count < 2)) {
    return { text: 'Nothing to compare: the groups have no measured figure in common', tone: 'warning' }
  }
  if (sharing.every((count) => 2 * count < groups.length)) {
    return {
      text: 'No group wins: most ran different loads, so name only the runs that belong together',
      tone: 'warning',
    }
  }

  const ranking = rankingSentence(grid)
  if (!isOverTime(groups, runs)) return ranking

  const changed = changeSentence(followed, runs)
  const settings = listed(changesOfHosts(runs))
  if (changed?.tone === undefined) return { ...ranking, text: `${ranking.text}; ${settings}` }

  // A ranking without a tone has found nothing sure.
  const second = ranking.tone === undefined || runs.length === 2 ? '' : `. ${ranking.text}`
  return { ...changed, text: `${changed.text}; ${settings}${second}`, best: ranking.best }
}

/** The latest first. */
function changesOfHosts(runs: readonly MeasuredRun[]): string[] {
  const changes = differingSettings(runs.map(({ settings }) => settings))
    .map(inBrief)
    .flatMap(({ key, values }) => {
      const known = values.flatMap((value, at) => (value === null ? [] : { value, at }))

      return known.slice(1).flatMap(({ value, at }, before) => {
        const former = known[before]?.value
        const when = runs.length > 2 ? ` on ${describeRun(runs[at])}` : ''
        return value === former
          ? []
          : { at, text: `the ${key.replace('_', ' ')} changed from "${former}" to "${value}"${when}` }
      })
    })
  return changes.sort((a, b) => b.at - a.at).map(({ text }) => text)
}

function gapsOf({ runs, groups, grid }: Compared, { best }: Sentence): string[] {
  const headlines = grid.rows.filter(({ role }) => role === 'headline')
  const gaps: string[] = []

  const failed = grid.columns.filter((column) => stateOf(column) === 'failed').map(({ name }) => name)
  if (failed.length > 0) gaps.push(`${listed(failed)} failed or didn't finish`)

  const winner = grid.columns[best ?? -1]
  if (winner !== undefined && stateOf(winner) === 'doubtful') gaps.push(`the results of ${winner.name} are doubtful`)

  if (groups.length === 1) {
    const lacking = headlines.filter(({ step }) => !runs.slice(-1).some((run) => step.inRuns.get(run)?.isWhole))
    if (lacking.length > 0) gaps.push(`the newest run has no result of ${listed(lacking.map(({ step }) => step.name))}`)
    return gaps
  }

  const unmatched = headlines.filter(({ cells }) => cells.includes(null))
  if (unmatched.length > 0)
    gaps.push(`not all groups have results of ${listed(unmatched.map(({ step }) => step.name))}`)
  return gaps
}
