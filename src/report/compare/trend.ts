/** Follows each row over the runs, in order of time, and finds its lasting changes. Pure. */

import { hasTooFew, isCurve, readingIn } from '../../criteria/mod.ts'
import { stepsText } from '../headlines.ts'
import type { Tone } from '../shown.ts'
import { differenceOf, directionOf, isChange, sampleOf } from './difference.ts'
import { historyOfValues, valuesIn } from './history.ts'
import { type Grid, type GridRow, isTelling } from './rows.ts'
import { unitOf } from './sentence/words.ts'
import { isSound, type MeasuredRun } from './table/runs.ts'
import type { Change, Series } from './types.ts'

export interface FollowedRow {
  readonly row: GridRow
  readonly series: Series
  /** Its changes hold after the correction for the number of rows. */
  readonly isSure: boolean
  /** The newest run is surely better than the level before it. */
  readonly hasRecovered?: boolean
}

/**
 * Follows the figure of each measured row over the runs, and returns its values, noise and lasting changes. Rows that only repeat another
 * row, that fewer than two runs have, or with too few operations in some run are left out. `runs`: those of the rows' histories.
 */
export function followedRows({ rows, tests }: Grid, runs: readonly MeasuredRun[]): FollowedRow[] {
  const telling = rows.filter((row) => isTelling(row) && !row.cells.some((cell) => cell?.hasFewOps))

  return telling.flatMap((row) => {
    const values = valuesIn(row, runs)
    const having = runs.filter((_, at) => values[at] !== null)
    const first = sampleOf(row, having.slice(0, 1))
    const last = sampleOf(row, having.slice(1).slice(-1))
    if (first === null || last === null) return []

    const { step, op, metric, role } = row
    const about = {
      stage: step.name,
      ...(op !== null && step.ops.length > 1 && { op }),
      metric,
      unit: unitOf(row),
      isHeadline: role === 'headline',
      values,
    }
    // A failed run never makes the storage faster.
    const endsSound = having.slice(-1).every(isSound)
    const believed = (changes: readonly Change[]): Change[] =>
      changes.filter((one) => endsSound || toneOf(metric, one) !== 'good')

    if (row.history !== null) {
      const { noise, changes, isSure, hasRecovered } = row.history
      return {
        row,
        series: { ...about, noise, changes: believed(changes) },
        isSure,
        hasRecovered: hasRecovered && endsSound,
      }
    }

    const { answer, isSure, noise } = differenceOf(row, first, last, tests)
    const changes = isChange(answer) ? believed(changeOfFew(values)) : []
    return { row, series: { ...about, noise, changes }, isSure }
  })
}

/**
 * Locates a known change from the first to the last of a few runs: a step at the largest jump, or a drift if no jump makes most of it.
 * Empty if the values go up and down.
 */
export function changeOfFew(all: readonly (number | null)[]): Change[] {
  const known = all.flatMap((value, at) => (value === null ? [] : { at, value }))
  const from = known[0]?.value ?? 0
  const to = known.at(-1)?.value ?? 0
  const shares = known.slice(1).map(({ value }, before) => (value - (known[before]?.value ?? 0)) / (to - from))
  if (from === to || shares.some((share) => share < -1 / 3)) return []

  const largest = Math.max(...shares)
  const isStep = largest > 0.6
  return [
    { kind: isStep ? 'step' : 'drift', since: known[isStep ? shares.indexOf(largest) + 1 : 1]?.at ?? 0, from, to },
  ]
}

/**
 * Returns a series for each load curve that two or more runs have: in each run, the headline figure of the curve's judged step, such as its
 * knee, even if that step differs between runs. Chance may move a knee, so the first sentence compares equal steps instead.
 */
export function seriesOfCurves(runs: readonly MeasuredRun[]): Series[] {
  const answers = runs.map(({ steps }) =>
    steps.filter(
      (one) => one.isJudgedStep && one.isWhole && isCurve(one.steps) && !one.isFound && one.phase === one.part,
    ),
  )
  const metrics = new Map(answers.flat().map(({ part, headline }) => [part, headline ?? 'ops']))

  return [...metrics].flatMap(([stage, metric]) => {
    const chosen = answers.map((own) => own.find(({ part }) => part === stage))
    const telling = chosen.map((one) => one?.measurements.filter((own) => !hasTooFew(own.name, [own])) ?? [])
    const values = telling.map((readings) => readingIn(readings, metric)?.value ?? null)
    if (values.filter((value) => value !== null).length < 2) return []

    const calm = values.map((value, at) => (chosen[at]?.interference === null ? value : null))
    const { noise = null, changes = [] } = historyOfValues({ metric, op: null }, calm) ?? {}
    const step = [...new Set(chosen.flatMap((one) => (one === undefined ? [] : stepsText(one))))].join(' or ')
    return { stage, step, metric, unit: unitOf({ metric }), isHeadline: true, values, noise, changes }
  })
}

/** Returns the relative size of a change: -0.15 for 15 % less. Null if it rose from 0. */
export function shareOf({ from, to }: Pick<Change, 'from' | 'to'>): number | null {
  return from === 0 ? null : to / from - 1
}

/**
 * Returns the tone in which a change is shown: good or bad. A change in only the newest run proves nothing, so it gets a warning if it is
 * for the worse, and otherwise no tone.
 */
export function toneOf(metric: string, { kind, from, to }: Change): Tone | undefined {
  const isBetter = directionOf(metric, to / from) === 'better'
  if (kind === 'newest') return isBetter ? undefined : 'warning'
  return isBetter ? 'good' : 'bad'
}

/**
 * Returns the change to report for a series: the latest lasting one. If that was for the better or there is none, and the newest run is
 * worse, it returns that loss instead.
 */
export function latestOf({ metric, changes }: Pick<Series, 'metric' | 'changes'>): Change | undefined {
  const lasting = changes.findLast(({ kind }) => kind !== 'newest')
  const alarming = changes.find((one) => toneOf(metric, one) === 'warning')
  return lasting !== undefined && toneOf(metric, lasting) === 'bad' ? lasting : (alarming ?? lasting)
}
