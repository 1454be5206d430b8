/** Compares runs: from the table of their measurements to all that the views show. README.md has the steps. Pure. */

import { listed } from '../../shared/format.ts'
import { notesOf, runNamesOf, warningsOf } from './caveats.ts'
import { columnsOfOneGroup, type Group, stateOf } from './groups.ts'
import { comparedRows, comparedStages, comparedTotal } from './judged-figures.ts'
import { comparedMachines } from './machines.ts'
import { gridOf, tableRowOf } from './rows.ts'
import { firstSentence } from './sentence/first-sentence.ts'
import { isOverTime, sidesOf } from './sides.ts'
import { loadDifferencesOf } from './table/load-differences.ts'
import type { MeasuredRun } from './table/runs.ts'
import { type DifferingSetting, differingSettings, inBrief, NOT_SET, type Settings } from './table/settings.ts'
import { type Study, studyOf } from './table/study.ts'
import { followedRows, seriesOfCurves } from './trend.ts'
import type { ComparedCurve, Comparison } from './types.ts'
import { unjudgedOf } from './unjudged.ts'
import { lineCharts, usualCharts } from './views/line-charts.ts'

interface Choices {
  /** The name of a group. Default: that of the oldest run. */
  readonly baseline?: string | null
  /** A sentence for each folder that couldn't be read, and so may have been the newest. */
  readonly unread?: readonly string[]
  /** A sentence for each folder whose run didn't try to measure. */
  readonly untried?: readonly string[]
}

const CHANGES_MAX = 20

/**
 * Compares one or more runs, given in order of time: it groups them, and returns the table of differences, the trend and the warnings.
 * Throws a PacelineError if no group is called `baseline`.
 */
export function compareMany(
  runs: readonly MeasuredRun[],
  { baseline = null, unread = [], untried = [] }: Choices = {},
): Comparison {
  const [oldest] = runs
  const newest = runs.at(-1)
  if (oldest === undefined || newest === undefined) throw new Error('A comparison needs a run')

  const study = studyOf(runs, baseline)
  const { groups, steps } = study
  const columns = groups.length > 1 ? groups : columnsOfOneGroup(runs, steps)
  const grid = gridOf(steps, columns, groups.length > 1 ? [] : runs)

  const followed = followedRows(grid, runs)
  const { row, best = null, ...sentence } = firstSentence({ runs, groups, grid, followed }, unread.length)
  const sides = sidesOf(groups, runs, baseline !== null)
  const names = runNamesOf(runs, columns)
  const drawn = lineCharts(grid, groups.length > 1 ? 'groups' : 'runs')
  const machines = comparedMachines(steps, columns)
  const isAlone = runs.length === 1 && untried.length > 0
  const indexes = new Map(runs.map((run, at) => [run, at]))

  return {
    base: oldest.about,
    other: newest.about,
    runs: runs.map(({ about }) => about),
    rows: steps.flatMap((step) => comparedRows(step, oldest, newest)),
    stages: steps.flatMap((step) => comparedStages(step, runs, sides)),
    totals: steps.flatMap((step) => comparedTotal(step, runs, sides) ?? []),
    curves: commonCurves(oldest, newest),
    changes: changesOfPlan([oldest, newest].map(study.settingsOf)),
    warnings: [...unread, ...untried, ...warningsOf(grid, study, names)],
    unjudged: [
      ...unread,
      ...(isAlone ? ['only one run has measured, so there is nothing to compare'] : []),
      ...unjudgedOf(steps, sides, names),
    ],
    trend: { ...sentence, series: [...seriesOfCurves(runs), ...followed.map(({ series }) => series)] },
    table: {
      of: groups.length > 1 ? 'groups' : 'runs',
      isOverTime: isOverTime(groups, runs),
      columns: columns.map((one) => ({
        name: one.name,
        runs: one.runs.map((run) => indexes.get(run) ?? 0),
        state: stateOf(one),
      })),
      rows: grid.rows.map(tableRowOf),
      settings: settingsOfColumns(columns, study),
      best,
      leadingRow: row === undefined ? null : grid.rows.indexOf(row),
      judged: sides.words,
      notes: notesOf(grid, groups.length > 1),
      charts: usualCharts(drawn),
    },
    ...(machines.length > 0 && { machines }),
    drawn,
  }
}

/** The runs of one label may have several values. */
function settingsOfColumns(columns: readonly Group[], { steps, settingsOf }: Study): DifferingSetting[] {
  const ofRuns = differingSettings(columns.flatMap(({ runs }) => runs.map(settingsOf)))

  // A stage that one plan lacks has a dozen keys, which say little.
  ofRuns.sort((a, b) => Number(a.values.includes(NOT_SET)) - Number(b.values.includes(NOT_SET)))

  const ofPlans = ofRuns.map(inBrief).map(({ key, values }) => {
    const rest = [...values]
    const byColumn = columns.map(({ runs }) => new Set(rest.splice(0, runs.length).filter((value) => value !== null)))
    return { key, values: byColumn.map((own) => (own.size === 0 ? null : listed([...own]))) }
  })

  // Where no key of the plans names a part of the load, the loads do.
  const isNamed = (part: string): boolean => ofPlans.some(({ key }) => key.split('.').includes(part))
  const ofLoads = loadDifferencesOf(steps, columns).parts.filter(({ part }) => !isNamed(part))
  return [...ofLoads.map(({ part, values }) => ({ key: part, values })), ...ofPlans]
}

function commonCurves(oldest: MeasuredRun, newest: MeasuredRun): ComparedCurve[] {
  return oldest.curves.flatMap((base) => {
    const { name, setting } = base
    const other = newest.curves.find((one) => one.name === name && one.setting === setting)
    return other === undefined ? [] : { name, setting, base, other }
  })
}

/** "concurrency: 4 → 16". */
function changesOfPlan(settings: readonly Settings[]): string[] {
  const differing = differingSettings(settings.map(({ plan }) => ({ plan, found: new Map() })))
  const changes = differing.map(({ key, values }) => `${key}: ${values.join(' → ')}`)

  const more = changes.length - CHANGES_MAX
  return more > 0 ? [...changes.slice(0, CHANGES_MAX), `and ${more} more changes`] : changes
}
