/** Finds the parts of the load in which groups differ. Those are what they compare. Pure. */

import { withoutParts } from '../../../criteria/mod.ts'
import { listed } from '../../../shared/format.ts'
import { partInWords, titleOfPart, valueText } from '../../study/load-words.ts'
import { keyOf } from '../../study/points.ts'
import { asInFlight, knows } from '../../study/varying.ts'
import type { MatchedStep } from './matching.ts'
import type { RunGroup } from './phases.ts'
import type { MeasuredStep } from './steps.ts'

export interface LoadDifference {
  /** As in plans: "concurrency". */
  readonly part: string
  /** "queue depth". */
  readonly title: string
  /** For each group: "8", and "depth 8". Null if it has no such row, or if its load is unknown. */
  readonly values: readonly (string | null)[]
  readonly words: readonly (string | null)[]
}

export interface LoadDifferences {
  readonly parts: readonly LoadDifference[]
  /** If only the defaults of a newer `paceline load` made them differ: the flags that give it the former load. Otherwise null. */
  readonly formerLoad: string | null
}

const GAPS = 'io_rate.distribution'

/**
 * Returns the parameters of the load, such as the queue depth, in which the groups differ, with the values of each group. If changed
 * defaults explain all differences, `formerLoad` has the flags that restore the former load.
 */
export function loadDifferencesOf(steps: readonly MatchedStep[], groups: readonly RunGroup[]): LoadDifferences {
  const measured = steps.filter(({ newest }) => newest.main.length > 0 && newest.entry === null)
  const found = measured.flatMap(({ inRuns }) => {
    const sides = groups.map(({ runs }) =>
      runs
        .flatMap((run) => inRuns.get(run) ?? [])
        .slice(-1)
        .map(asInFlight)
        .at(0),
    )
    return partsThatDiffer(sides.filter((side) => side !== undefined)).map((part) => ({ part, sides }))
  })

  const parts = [...Map.groupBy(found, ({ part }) => part)].map(([part, own]) => {
    const inGroups = (inWords: typeof valueText): (string | null)[] =>
      groups.map((_, at) => {
        const known = own.flatMap(({ sides }) => sides[at] ?? []).filter((side) => knows(side, part))
        return known.length === 0 ? null : listed([...new Set(known.map(({ load }) => inWords(part, load[part])))])
      })
    return { part, title: titleOfPart(part), values: inGroups(valueText), words: inGroups(partInWords) }
  })

  // Under one label, the new defaults make rows of their own instead.
  const twins = Map.groupBy(measured, ({ phase, load }) => phase + keyOf(withoutParts(load, ['jobs', 'depth', GAPS])))
  const ofRows = [...twins.values()].flatMap((rows) => {
    const sides = rows.map(({ newest }) => newest)
    return partsThatDiffer(sides).flatMap((part) => formerFlag(part, sides) ?? [])
  })

  const flags = [...found.map(({ part, sides }) => formerFlag(part, sides)), ...ofRows]
  const isOfDefaults = flags.length > 0 && !flags.includes(null)
  return { parts, formerLoad: isOfDefaults ? [...new Set(flags)].join(' or ') : null }
}

/** Of concurrency, jobs and depth, it leaves out the one that follows from the others. */
function partsThatDiffer(sides: readonly MeasuredStep[]): string[] {
  const parts = [...new Set(sides.flatMap(({ load }) => Object.keys(load)))].filter(
    (part) => new Set(sides.filter((side) => knows(side, part)).map(({ load }) => load[part])).size > 1,
  )

  const hasOwnJobs = sides.some(({ jobsFrom, load }) => jobsFrom === 'plan' && load.jobs !== '1')
  if (!parts.includes('concurrency')) return parts.filter((part) => part !== 'depth')
  // On more targets, the jobs are more without anybody asking for that.
  const saysJobs = hasOwnJobs && !parts.includes('targets')
  return parts.filter((part) => (saysJobs ? part !== 'concurrency' : part !== 'jobs' && part !== 'depth'))
}

/** Null unless a default of the newer sides explains that this part differs. */
function formerFlag(part: string, all: readonly (MeasuredStep | undefined)[]): string | null {
  const sides = all.filter((side) => side !== undefined)
  const { older = [], newer = [] } = Object.groupBy(sides, ({ counting }) =>
    counting.hasFormerDefaults ? 'older' : 'newer',
  )
  if (older.length === 0 || newer.length === 0 || !sides.every(({ isOfLine }) => isOfLine)) return null

  if (part === GAPS && newer.every(({ load }) => load[GAPS] === undefined))
    return `--set ${GAPS}=${older[0]?.load[GAPS]}`
  if (part !== 'jobs' || !newer.every(({ jobsFrom }) => jobsFrom === 'auto')) return null
  return older[0]?.load.jobs === '1' ? '--jobs 1' : '--depth 1'
}
