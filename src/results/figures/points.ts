/** Joins the iterations of a stage that have the same settings into points: their median, or their steady window. Pure. */

import {
  type AnswerPoint,
  type IterationOutline,
  metricOf,
  type Reading,
  type StageOutline,
  type StageSummary,
} from '../../criteria/mod.ts'
import { medianOf, sum } from '../../shared/numbers.ts'
import { countsInTotals } from '../../work/operations.ts'
import type { Measurement } from './measurement.ts'
import { steadinessOf } from './steady.ts'

export interface Iteration extends IterationOutline {
  /** A copy, which gets what its stage concludes. */
  readonly result: StageSummary
}

/**
 * Joins the iterations of a stage that have the same settings into points, with the median of their runs or of their steady window. It
 * leaves out set-ups and skipped iterations. For repeated runs and steady rules, it sets `repeated` or `steady` in the result of the
 * point's last iteration that ran to its end.
 */
export function pointsOf(stage: StageOutline, iterations: readonly Iteration[]): Measurement[] {
  const groups = Map.groupBy(
    iterations.filter(({ role }) => role !== 'setup'),
    pointKeyOf,
  )
  const points: Measurement[] = []
  for (const group of groups.values()) {
    const [first] = group.filter(({ result }) => result.skipped === '')
    if (first !== undefined) points.push({ ...pointOf(stage, first, group), all: ranAt(first, iterations) })
    // In a curve, `ended` is about its steps, not about the rounds of one step.
    if (first?.repeat?.word === 'round' && first.steps.length > 0) continue
    const last = points.findLast(({ part }) => part === group[0]?.part)
    if (last !== undefined) last.ended ||= group.find(({ result }) => result.skipped !== '')?.result.skipped ?? ''
  }
  return points
}

/** Returns a key that is the same for the iterations that make one point: the runs or rounds of one part and step. */
export function pointKeyOf({ part, steps, repeat }: IterationOutline): string {
  return JSON.stringify([part, steps, repeat?.word])
}

/**
 * Groups steps into lines, along which only the first setting varies.
 * `{ concurrency: [1, 4, 16], block_size: [4KiB, 1MiB] }` makes two lines of three steps.
 */
export function linesIn<P extends AnswerPoint>(points: readonly P[]): P[][] {
  return [...Map.groupBy(points, ({ part, steps }) => JSON.stringify([part, steps.slice(1)])).values()]
}

function ranAt({ part, steps }: Iteration, iterations: readonly Iteration[]): StageSummary[] {
  const step = JSON.stringify(steps)
  const same = iterations.filter(
    (one) => one.part === part && one.role !== 'setup' && JSON.stringify(one.steps) === step,
  )
  return same.map(({ result }) => result).filter(({ skipped }) => skipped === '')
}

function pointOf(stage: StageOutline, planned: Iteration, group: readonly Iteration[]): Omit<Measurement, 'all'> {
  const { part, steps, repeat, role, depths } = planned
  const ran = group.map(({ result }) => result).filter(({ skipped }) => skipped === '')
  const whole = ran.filter(({ outcome }) => outcome === 'complete' || outcome === 'degraded')
  const rule = repeat?.word === 'round' && whole.length > 0 ? stage.steady : null

  // Before it is steady, storage is often faster than it can stay.
  const latest = rule === null ? whole : whole.slice(-rule.window)
  const results = whole.length === 0 ? ran : latest
  const metrics = joinReadings(results)
  const steady = rule === null ? null : steadinessOf(whole.map(rateOf), rule)

  const last = whole.at(-1)
  if (last !== undefined && repeat !== null) last.repeated = { runs: results.length, ops: spreadsOf(results) }
  if (last !== undefined && steady !== null) {
    last.steady = { rounds: whole.length, window: steady.window, isSteady: steady.isSteady }
  }

  const ioRate = ran.find((one) => one.ioRate !== undefined)?.ioRate
  return {
    part,
    steps: steps.map((step, at) =>
      at === 0 && ioRate !== undefined ? { ...step, value: `${ioRate}${stage.limit?.rateUnit ?? ''}` } : step,
    ),
    repeat: repeat?.word ?? null,
    sequences: ran.map(({ sequence }) => sequence),
    counted: results.map(({ sequence }) => sequence),
    isWhole: whole.length > 0,
    isChosen: false,
    isKnee: false,
    metrics,
    steady,
    ended: '',
    role,
    results,
    stage,
    planned,
    depths,
    answer: null,
  }
}

/** Operations per second of one agent, as the members calculated it from the reports that came in time. A lost agent doesn't lower it. */
function rateOf({ agents, counted, partial }: StageSummary): number {
  const finished = agents.filter((one) => !one.partial)
  const loads = (finished.length > 0 ? finished : agents)
    .filter(({ name, late }) => !late && (counted.includes(name) || partial.includes(name)))
    .map(({ ops, seconds }) => ({ seconds, ops: ops.filter(({ op }) => countsInTotals(op)) }))
    .filter(({ ops }) => ops.some(({ count, errors }) => count + errors > 0))
  const done = sum(loads, ({ ops }) => sum(ops, ({ count }) => count))
  return done === 0 ? 0 : done / Math.max(...loads.map(({ seconds }) => seconds)) / loads.length
}

/**
 * Joins the metrics of repeated iterations into one reading for each metric and operation, with the lowest and highest value. The median
 * counts, so that one unusual iteration changes nothing, unless the metric asks for the worst.
 * `isWorst`: the worst counts for all metrics.
 */
export function joinReadings(
  results: readonly Pick<StageSummary, 'name' | 'metrics'>[],
  { isWorst = false } = {},
): Reading[] {
  const groups = Map.groupBy(
    results.flatMap(({ metrics }) => metrics),
    ({ name, op }) => `${name} ${op}`,
  )
  return [...groups.values()].flatMap((readings) => {
    const [first] = readings
    if (first === undefined || results.length === 1) return readings
    const { median, lowest, highest } = spreadOf(readings.map(({ value }) => value))
    const metric = metricOf(first.name)
    const unknown = results.length - readings.length
    const isOfOps = metric?.ofOp !== undefined
    // The iteration without a value may have been the worst. One without this operation wasn't.
    if (unknown > 0 && metric?.takesWorst && !isOfOps) return []
    const takesWorst = isWorst || metric?.takesWorst
    const worst = readings.find(({ value }) => value === (metric?.better === 'higher' ? lowest : highest)) ?? first
    const worstIn = worst.worstIn ?? results.find(({ metrics }) => metrics.includes(worst))?.name
    const atLeast = Math.max(...readings.map((one) => one.atLeast ?? one.value))
    return [
      {
        ...worst,
        ...(worst.atLeast !== undefined && { atLeast }),
        value: takesWorst ? worst.value : median,
        ...(takesWorst && lowest < highest ? { worstIn } : {}),
        lowest,
        highest,
        ...(unknown > 0 ? { unknown } : {}),
      },
    ]
  })
}

function spreadOf(values: readonly number[]) {
  return { median: medianOf(values), lowest: Math.min(...values), highest: Math.max(...values) }
}

function spreadsOf(results: readonly StageSummary[]): NonNullable<StageSummary['repeated']>['ops'] {
  const byOp = Map.groupBy(
    results.flatMap(({ ops }) => ops),
    ({ op }) => op,
  )
  return [...byOp].map(([op, figures]) => ({
    op,
    opsPerSecond: spreadOf(figures.map(({ opsPerSecond }) => opsPerSecond)),
    p99Us: spreadOf(figures.map(({ p99Us }) => p99Us)),
  }))
}
