/** Finds the steps of a load curve that were too much: they broke its latency limit, or overloaded the storage. Pure. */

import {
  describeOutside,
  type Outside,
  outsideValues,
  readingIn,
  type StageOutline,
  type StageSummary,
} from '../../criteria/mod.ts'
import { areBusyAnswers } from './busy.ts'
import { isOnlyBusy } from './failures.ts'
import { agentsOfStep } from './lacking-steps.ts'
import type { Measurement } from './measurement.ts'
import { linesIn } from './points.ts'
import {
  exceedsErrorShare,
  isBelowRate,
  isRefuted,
  outsideOf,
  overloadIn,
  type StepRun,
  wasCarried,
} from './step-load.ts'

export interface StepRules extends Pick<StageOutline, 'limit' | 'stepKind' | 'isPeak' | 'acceptsBusy'> {
  /** Agents whose work nobody expects in an iteration. */
  readonly excusedIn: (result: StageSummary) => readonly string[]
}

/** Sets `outside` and `outsideBy` in the steps of a search that were too much. */
export function markOutsideSteps(points: readonly Measurement[], rules: StepRules): void {
  if (rules.limit !== undefined) markAboveLimit(points, rules.limit.p99Us, rules)
  else if (rules.stepKind === 'search') markOverload(points, rules)
}

/** Marks the steps that are outside the limit of `stop_when`. */
function markAboveLimit(points: readonly Measurement[], limitUs: number, rules: StepRules): void {
  for (const point of points.filter(({ isWhole }) => isWhole)) {
    const runs = point.results.map((result) => stepRunOf(result, point, rules))
    const outside = outsideOf(runs, limitUs)
    if (outside !== null) markOutside(point, outside)
  }

  if (!endsWithAnswer(rules)) return
  for (const search of linesIn(points)) markRefuted(search)
}

/** For a search without a limit on the latency: marks the overloaded steps that follow a good one. */
function markOverload(points: readonly Measurement[], rules: StepRules): void {
  for (const curve of linesIn(points.filter(({ isWhole, role }) => isWhole && role === 'answer'))) {
    let hasGoodStep = false

    for (const point of curve) {
      const runs = point.results.map((result) => stepRunOf(result, point, rules))
      const overload = overloadIn(runs)
      const failures = point.results.flatMap((result) => result.failures)

      // What a storage serves while it refuses the rest is its limit, so that step may be the peak.
      if (rules.acceptsBusy && failures.length > 0 && areBusyAnswers(failures)) point.wasBusy = true
      else if (hasGoodStep && overload !== null) markOutside(point, overload)

      hasGoodStep ||= wasCarried(runs)
    }
  }
}

function markOutside(point: Measurement, outside: Outside): void {
  point.outside = describeOutside(outsideValues(outside))
  point.outsideBy = outside
}

/** Tells whether the last step measures the answer again, as in a search for a rate. */
export function endsWithAnswer({ limit }: StepRules): boolean {
  return limit?.isSearch === true
}

/** If 400 ops/s were within the limit, and later 380 weren't, the storage can't keep up 400. */
function markRefuted(search: readonly Measurement[]): void {
  const steps = search.filter(({ role, isWhole }) => role === 'answer' && isWhole)
  const tried = steps.map((point) => {
    const { ioRate = 0, members = [], missing = [] } = point.results.at(-1) ?? {}
    const isWithin = point.outsideBy === undefined
    const workers = members.slice(0, agentsOfStep(point.steps))
    // A step within the limit only proves the rate of the agents that reported.
    const counted = isWithin ? workers.filter((name) => !missing.includes(name)) : workers

    return { point, isWithin, total: ioRate * counted.length }
  })

  for (const { point } of tried.filter(isRefuted)) markOutside(point, point.outsideBy ?? { why: 'refuted' })
}

/** The same facts that the members had when they decided whether the curve goes on. */
function stepRunOf(result: StageSummary, { steps }: Measurement, { excusedIn }: StepRules): StepRun {
  const excused = excusedIn(result)
  const expected = result.members.slice(0, agentsOfStep(steps)).filter((name) => !excused.includes(name))

  return {
    ...loadFactsOf(result),
    workers: expected.map((name) => {
      const { status, late, hungMs } = result.agents.find((row) => row.name === name) ?? {}
      return { name, isDone: result.counted.includes(name) && status === 'ok' && !late, hungMs }
    }),
  }
}

/** Whether too many operations of a step failed, or it missed its fixed rate. Only a search marks such steps as outside. */
export function wasOverloaded(results: readonly StageSummary[]): boolean {
  return !wasCarried(results.map((result) => ({ ...loadFactsOf(result), workers: [] })))
}

function loadFactsOf(result: StageSummary): Omit<StepRun, 'workers'> {
  return {
    p99Us: readingIn(result.metrics, 'p99')?.value ?? null,
    errorShare: (readingIn(result.metrics, 'errors')?.value ?? 0) / 100,
    hasOtherErrors: !isOnlyBusy(result.failures),
    exceedsErrorShare: exceedsErrorShare(result.causes),
    isBelowRate: isBelowRate(result.causes),
  }
}
