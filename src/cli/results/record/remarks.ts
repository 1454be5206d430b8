/** What somebody who signs should know about a limit that held. None of it changes a row's result. Pure. */

import { timedIn } from '../../../io/mod.ts'
import {
  type Cause,
  causeOf,
  describeLimit,
  type MetricExpectation,
  metricOf,
  type StageOutline,
  type StageSummary,
  valuesOfLimit,
} from '../../model/mod.ts'
import { sum } from '../../shared/numbers.ts'
import { checkOfStep, type MeasuredPoint } from './steps.ts'

/** `point`: one that the limit was judged at. */
export function remarksOn(stage: StageOutline, limit: MetricExpectation, point: MeasuredPoint): Cause[] {
  if (limit.metric === 'pause' || limit.metric === 'recovery') return point.results.flatMap(effectOfCommands)

  return [...missedRuns(stage, limit, point), ...tooFewOperations(limit, point)]
}

/** The median of 20, 30 and 600 ms meets `p99_below: 300ms`, although one run didn't. */
function missedRuns(stage: StageOutline, limit: MetricExpectation, point: MeasuredPoint): Cause[] {
  const missed = point.results.filter((run) => {
    const alone = { ...point, metrics: run.metrics, results: [run], all: [run] }
    return checkOfStep(stage, limit, alone)?.result === 'broken'
  })
  if (missed.length === 0) return []

  const values = { limit: describeLimit(valuesOfLimit(limit)), missed: missed.length, runs: point.results.length }
  return [causeOf('MISSED_BY_SOME_RUNS', values)]
}

/** A p99 is about one operation in 100, and `errors_below: 0.1%` about one in 1,000. Fewer may have had none by chance. */
function tooFewOperations(limit: MetricExpectation, { results }: MeasuredPoint): Cause[] {
  const share = limit.metric === 'errors' ? limit.limit / 100 : (metricOf(limit.metric)?.tail ?? 0)
  if (share === 0) return []

  const rows = results.flatMap((run): Pick<StageSummary, 'ops'>[] =>
    limit.entry === undefined ? [run] : run.jobs.filter(({ name }) => name === limit.entry),
  )
  const figures = rows.flatMap(({ ops }) => ops).filter(({ op }) => (limit.op ?? op) === op)
  const count = sum(figures, timedIn)
  const needed = Math.round(1 / share)
  if (count >= needed) return []

  return [causeOf('LIMIT_HAS_FEW_OPERATIONS', { limit: describeLimit(valuesOfLimit(limit)), count, needed })]
}

/** A seamless failover looks like a command that did nothing. */
function effectOfCommands({ actions, causes, disturbances = [], windows }: StageSummary): Cause[] {
  if (actions.length > 0 && windows !== undefined && disturbances.length === 0)
    return [causeOf('COMMANDS_UNNOTICED', {})]

  return causes.filter(({ code }) => code === 'COMMAND_ACTED_LATE')
}
