/** What somebody who signs should know about a limit that held. None of it changes a row's result. Pure. */

import {
  type Cause,
  causeOf,
  describeLimit,
  type MetricExpectation,
  metricOf,
  type StageOutline,
  type StageSummary,
  valuesOfLimit,
} from '../../criteria/mod.ts'
import { sum } from '../../shared/numbers.ts'
import { timedIn } from '../../work/results/stats.ts'
import { checkOfStep, type RecordedStep } from './steps.ts'

/**
 * Returns the caveats that an acceptance record notes about a limit that held, such as a run that missed it, or too few operations for its
 * percentile. `point`: one that the limit was judged at.
 */
export function remarksOn(stage: StageOutline, limit: MetricExpectation, point: RecordedStep): Cause[] {
  if (limit.metric === 'pause' || limit.metric === 'recovery') return point.results.flatMap(effectOfCommands)

  return [...missedRuns(stage, limit, point), ...tooFewOperations(limit, point)]
}

/** The median of 20, 30 and 600 ms meets `p99_below: 300ms`, although one run didn't. */
function missedRuns(stage: StageOutline, limit: MetricExpectation, point: RecordedStep): Cause[] {
  const missed = point.results.filter((run) => {
    const alone = { ...point, metrics: run.metrics, results: [run], all: [run] }
    return checkOfStep(stage, limit, alone)?.result === 'broken'
  })
  if (missed.length === 0) return []

  const values = { limit: describeLimit(valuesOfLimit(limit)), missed: missed.length, runs: point.results.length }
  return [causeOf('MISSED_BY_SOME_RUNS', values)]
}

/** A p99 is about one operation in 100, and `errors_below: 0.1%` about one in 1,000. Fewer may have had none by chance. */
function tooFewOperations(limit: MetricExpectation, { results }: RecordedStep): Cause[] {
  const share = limit.metric === 'errors' ? limit.limit / 100 : (metricOf(limit.metric)?.tail ?? 0)
  if (share === 0) return []

  // Each row has a figure of its own, so the smallest one counts.
  const counts = results.flatMap((run) => rowsOf(limit, run)).map(({ ops }) => countOf(limit, ops))
  const count = Math.min(...counts.filter((one) => one > 0))
  const needed = Math.round(1 / share)
  if (count >= needed) return []

  return [causeOf('LIMIT_HAS_FEW_OPERATIONS', { limit: describeLimit(valuesOfLimit(limit)), count, needed })]
}

function rowsOf({ entry, isOfEachAgent }: MetricExpectation, run: StageSummary): readonly Pick<StageSummary, 'ops'>[] {
  if (entry !== undefined) return run.jobs.filter(({ name }) => name === entry)
  return isOfEachAgent ? run.agents : [run]
}

function countOf(limit: MetricExpectation, figures: StageSummary['ops']): number {
  const limited = figures.filter(({ op }) => (limit.op ?? op) === op)
  return sum(limited, timedIn)
}

/** A seamless failover looks like a command that did nothing. */
function effectOfCommands({ actions, causes, disturbances = [], windows }: StageSummary): Cause[] {
  if (actions.length > 0 && windows !== undefined && disturbances.length === 0)
    return [causeOf('COMMANDS_UNNOTICED', {})]

  return causes.filter(({ code }) => code === 'COMMAND_ACTED_LATE')
}
