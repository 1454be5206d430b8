/** Finds what `--fail-above` can't judge. A comparison that couldn't be made never passes. Pure. */

import { metricOf } from '../../criteria/mod.ts'
import { calledIn, type RunNames } from './caveats.ts'
import { sampleOf } from './difference.ts'
import { columnsOfOneGroup, type Group } from './groups.ts'
import type { Sides } from './sides.ts'
import { droppedStepTest, type MatchedStep } from './table/matching.ts'
import { failureOf } from './table/runs.ts'

/**
 * Returns sentences that say why `--fail-above` can't pass: a run failed, or the baseline has measured something that the other side
 * hasn't. Empty if everything can be judged.
 */
export function unjudgedOf(steps: readonly MatchedStep[], sides: Sides, names: RunNames): string[] {
  const runs = new Set([...sides.base.runs, ...sides.other.runs])
  if (runs.size === 1 && names.size > 1)
    return ['the newest run is the only run of the baseline: choose another --baseline']

  const { base, other } = withOtherLines(sides, steps)
  // A loop has a newest run for each row.
  const newest = steps.flatMap(({ inRuns }) => other.runs.findLast((run) => inRuns.has(run)) ?? [])
  const failures = [...new Set([...base.runs, ...runs, ...newest])].flatMap(
    (run) => failureOf(run, names.get(run)?.full ?? '') ?? [],
  )
  if (other.runs.length === 0) return [...failures, 'each load was measured only once, so there is nothing to compare']

  const missing = new Set(lacking(steps, base, other, names))
  const last = sides.history.slice(1).at(-1)
  const repeated = steps.filter(({ newest, inRuns }) => newest.main.length > 0 && inRuns.size > 1)
  if (missing.size === 0 && last !== undefined && !repeated.some(({ inRuns }) => inRuns.has(last))) {
    missing.add('the newest run has no load that an older run has')
  }
  return [...failures, ...missing]
}

/** Over time, the runs of one label may be the lines of a loop. The baseline then ends before the first run that repeats a load. */
function withOtherLines(sides: Sides, steps: readonly MatchedStep[]): Pick<Sides, 'base' | 'other'> {
  const { base, other, history } = sides
  if (history.length < 2 || other.label === null) return sides

  const rest = new Set(
    columnsOfOneGroup(history, steps)
      .slice(1)
      .flatMap(({ runs }) => runs),
  )
  const repeated = history.findIndex((run) => rest.has(run))
  return {
    base: { ...base, runs: repeated < 0 ? history : history.slice(0, repeated) },
    other: { ...other, runs: repeated < 0 ? [] : history.slice(repeated) },
  }
}

function lacking(steps: readonly MatchedStep[], base: Group, other: Group, names: RunNames): string[] {
  const hasDropped = droppedStepTest(steps, other.runs)
  const pairs = steps.flatMap((step) => {
    const before = base.runs.flatMap((run) => step.inRuns.get(run) ?? []).at(-1)
    // Older runs of its group must not stand in for what a newer run of the same test lacks.
    const newest = other.runs.findLast((run) => step.inRuns.has(run) || hasDropped(run, step))
    const side = { ...other, runs: newest === undefined ? other.runs.slice(-1) : [newest] }
    return before === undefined || before.main.length === 0
      ? []
      : { step, before, after: newest && step.inRuns.get(newest), side }
  })
  if (pairs.length === 0) return ['the first run has no measured stage']

  // A curve may end at another step than before, as long as the two have a step in common.
  const common = pairs.filter(({ after }) => after !== undefined).map(({ step }) => step)
  const curves = new Set(common.filter(({ varying }) => varying.length > 0).map(({ phase }) => phase))
  const present = steps.filter(({ inRuns }) => other.runs.some((run) => inRuns.has(run)))
  const phases = new Set([...common, ...present.filter(({ varying }) => varying.length > 0)].map(({ phase }) => phase))

  return pairs.flatMap(({ step, before: { main }, after, side }) => {
    const { phase, name } = step
    const called = calledIn(names, side)
    if (after === undefined && curves.has(phase)) return []
    // A missing stage is named once, not with each of its steps and entries.
    if (after === undefined) return `stage ${phases.has(phase) ? name : phase} is missing in ${called}`
    if (after.main.length === 0) return `stage ${phase} is not a measurement in ${called}`

    return [null, ...step.ops].flatMap((op) => {
      const judged = main.filter((metric) => op !== null || metricOf(metric)?.ofOp === undefined)
      const gone = judged.filter(
        (metric) => sampleOf({ step, op, metric }, base.runs) && !sampleOf({ step, op, metric }, side.runs),
      )
      const titles = gone.map((metric) => metricOf(metric)?.title ?? metric)
      return gone.length === 0 ? [] : `${name}, ${op ?? 'all'}: ${called} has no ${titles.join(', ')}`
    })
  })
}
