/** Compares runs: from the table of their measurements to all that the views show. README.md has the steps. Pure. */

import { EXIT_EXPECTATION_NOT_MET, EXIT_NOT_MEASURED } from '../../shared/exit-codes.ts'
import { listed } from '../../shared/format.ts'
import { notesOf, runNamesOf, warningsOf } from './caveats.ts'
import { alarmsIn, judgementOf } from './gate.ts'
import { columnsOfOneGroup, type Group, stateOf } from './groups.ts'
import { comparedMachines } from './machines.ts'
import { gridOf, tableRowOf } from './rows.ts'
import { firstSentence } from './sentence/first-sentence.ts'
import { gateSentence } from './sentence/of-gate.ts'
import { sidesOf } from './sides.ts'
import { loadDifferencesOf } from './table/load-differences.ts'
import type { MeasuredRun } from './table/runs.ts'
import { type DifferingSetting, differingSettings, inBrief, NOT_SET } from './table/settings.ts'
import { type Study, studyOf } from './table/study.ts'
import { followedRows, seriesOfCurves } from './trend.ts'
import type { Comparison, GateVerdict } from './types.ts'
import { unjudgedOf } from './unjudged.ts'
import { lineCharts } from './views/line-charts.ts'

interface Choices {
  /** The name of a group. Default: that of the oldest run. */
  readonly baseline?: string | null
  /** The limit of `--fail-above`: 0.1 for 10 %. Default: nothing is judged. */
  readonly failAbove?: number | null
  /** A sentence for each folder that couldn't be read, and so may have been the newest. */
  readonly unread?: readonly string[]
  /** A sentence for each folder whose run didn't try to measure. */
  readonly untried?: readonly string[]
}

const EXITS: Readonly<Record<GateVerdict, number>> = {
  passed: 0,
  doubtful: 0,
  unmeasured: EXIT_NOT_MEASURED,
  failed: 1,
  not_met: EXIT_EXPECTATION_NOT_MET,
}

/**
 * Compares one or more runs, given in order of time: it groups them, and returns the table of differences with the first sentence, the
 * warnings and the exit code that follow from it. Throws a PacelineError if no group is called `baseline`.
 */
export function compareMany(
  runs: readonly MeasuredRun[],
  { baseline = null, failAbove = null, unread = [], untried = [] }: Choices = {},
): Comparison {
  const study = studyOf(runs, baseline)
  const { groups, steps } = study
  const sides = sidesOf(groups, runs, baseline !== null)
  const of = groups.length > 1 ? 'groups' : 'runs'
  const columns = of === 'groups' ? groups : columnsOfOneGroup(runs, steps)
  const grid = gridOf(steps, columns, sides.history, of === 'runs')
  const names = runNamesOf(runs, columns)

  const isAlone = runs.length === 1 && untried.length > 0
  const unjudged = [
    ...unread,
    ...(isAlone ? ['only one run has measured, so there is nothing to compare'] : []),
    ...unjudgedOf(steps, sides, names),
  ]
  const alarms = failAbove === null ? [] : alarmsIn(grid, sides, names, failAbove)
  const judgement = failAbove === null ? null : judgementOf(alarms, unjudged, failAbove)

  const followed = sides.isOverTime ? followedRows(grid, runs) : null
  const ofGate = judgement && gateSentence(alarms, judgement, of === 'groups' ? sides.words : '')
  const { row, best = null, ...sentence } = firstSentence({ runs, groups, grid, followed, ofGate }, unread.length)
  const machines = comparedMachines(steps, columns)
  const indexes = new Map(runs.map((run, at) => [run, at]))

  return {
    runs: runs.map(({ about }) => about),
    table: {
      of,
      columns: columns.map((one) => ({
        name: one.name,
        runs: one.runs.map((run) => indexes.get(run) ?? 0),
        state: stateOf(one),
      })),
      rows: grid.rows.map(tableRowOf),
      settings: settingsOfColumns(columns, study),
      best,
      leadingRow: row === undefined ? null : grid.rows.indexOf(row),
      notes: [
        ...notesOf(grid, of === 'groups'),
        ...(judgement !== null && runs.length > 2 ? [`--fail-above judges ${sides.words}.`] : []),
      ],
    },
    trend: { ...sentence, series: followed ? [...seriesOfCurves(runs), ...followed.map(({ series }) => series)] : [] },
    warnings: [...unread, ...untried, ...warningsOf(grid, study, names)],
    ...(judgement !== null && { judgement }),
    ...(machines.length > 0 && { machines }),
    exit: EXITS[judgement?.verdict ?? (unread.length > 0 ? 'failed' : 'passed')],
    drawn: lineCharts(grid, of),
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
