/** Finds the value that a limit is compared with, and says if the measurement itself can't be trusted. Pure. */

import {
  type AnswerPoint,
  atLeast,
  exactly,
  type Figures,
  highestOf,
  type IterationOutline,
  type LimitCause,
  type MetricExpectation,
  metricOf,
  ofMainLoad,
  readingIn,
  type StageSummary,
} from '../../criteria/mod.ts'
import { listed } from '../../shared/format.ts'
import { medianOf, sum, totalRate } from '../../shared/numbers.ts'
import { countsInTotals } from '../../work/operations.ts'
import { isCapped } from '../../work/results/histogram.ts'
import { timedIn } from '../../work/results/stats.ts'
import { agentsOfStep } from '../figures/lacking-steps.ts'
import type { Measurement } from '../figures/measurement.ts'
import { isMedianCapped } from '../figures/step-load.ts'
import type { Evidence } from './iteration.ts'
import { agentsAt, isIdleByPlan } from './workers.ts'

/** What a limit reads of the measurement that it is judged at. */
export type Chosen = Pick<Measurement, 'part' | 'steps' | 'isWhole' | 'lacksAgents' | 'metrics' | 'results' | 'all'>

/**
 * Returns the measured value that a limit is compared with at one point, and the reason not to trust it, if any. `planned`: the iterations
 * of the point's stage.
 */
export function evidenceFor(
  expectation: MetricExpectation,
  point: Chosen,
  planned: readonly IterationOutline[],
): Evidence {
  return unlessRounded(measuredFor(expectation, point, planned), expectation, point.results)
}

function measuredFor(expectation: MetricExpectation, point: Chosen, planned: readonly IterationOutline[]): Evidence {
  if (expectation.entry !== undefined) return ofEntry(expectation, expectation.entry, point)
  if (expectation.isOfEachAgent) return ofWorstAgent(expectation, point, planned)

  const countsFaults = metricOf(expectation.metric)?.bounds !== undefined
  if (countsFaults) return ofFaults(expectation, point.all)

  return ofTotals(expectation, point)
}

/** Returns the cause for a limit without a value: no operation succeeded or, if the metric isn't one of operations, it wasn't measured. */
export function whyNoValue({ metric, op }: MetricExpectation): LimitCause {
  if (metricOf(metric)?.ofOp === undefined) return { code: 'LIMIT_NOT_MEASURED' }
  return { code: 'LIMIT_NO_SUCCESS', values: { failedOp: op ?? 'operation' } }
}

/** A figure of all agents together, such as their p99. */
function ofTotals(expectation: MetricExpectation, point: Chosen): Evidence {
  const { metric, op, side } = expectation
  const { ofOp, better } = metricOf(metric) ?? {}
  const total = ofReading(expectation, point)

  const limitsEveryOperation = op === null && ofOp !== undefined && better === 'lower' && side === 'below'
  if (!limitsEveryOperation) return total

  // Syncs aren't in the totals, because they would count each write twice. Their latencies and errors must meet the limit too.
  const uncounted = point.metrics.flatMap(({ name, op }) =>
    name === 'errors' && op !== null && !countsInTotals(op) ? op : [],
  )
  const others = uncounted.map((op) => ({ ...ofReading({ ...expectation, op }, point), op }))

  return { ...worstOf(expectation, [...others, total]), uncheckedBy: firstCause([total, ...others]) }
}

function ofReading(expectation: MetricExpectation, { metrics, results }: Chosen): Evidence {
  const { metric, op } = expectation
  const reading = readingIn(metrics, metric, op)
  if (reading === undefined) return { uncheckedBy: whyNoValue(expectation) }

  const { value, worstIn } = reading
  const timedOut = results.find((run) => timeoutsHideLatency(ofMainLoad(run), metric, op))
  if (timedOut !== undefined) return asTimedOut({ value, worstIn }, timedOut.name)

  const ofEachRun = results.flatMap((run) => readingIn(run.metrics, metric, op)?.value ?? [])
  if (isBeyondRange(expectation, value, ofEachRun)) return asBeyondRange({ value, worstIn })

  // The run without a value may have been the worst.
  const empty = results.find((run) => readingIn(run.metrics, metric, op) === undefined)
  return { value, worstIn, uncheckedBy: empty && { code: 'LIMIT_NO_VALUE', values: { iteration: empty.name } } }
}

/** For pauses, lost objects and the like: the worst of all iterations. One that doesn't know its value still gives a lower bound. */
function ofFaults({ metric, op, side, limit }: MetricExpectation, all: readonly StageSummary[]): Evidence {
  const { bounds: boundsOf, resolution = 0, unnoticed } = metricOf(metric) ?? {}
  const ofEach = all.map((iteration) => {
    const own = boundsOf?.(iteration, op) ?? atLeast(0, { code: 'LIMIT_STILL_OPEN' })
    const widenedBy = own.widenedBy && {
      ...own.widenedBy,
      values: { ...own.widenedBy.values, iteration: iteration.name },
    }
    return { ...own, widenedBy }
  })
  const bounds = highestOf([exactly(0), ...ofEach])

  const value = bounds.lower
  const isUneven = ofEach.some(({ lower }) => lower < value)
  const worstIn = isUneven ? all[ofEach.findIndex(({ lower }) => lower === value)]?.name : undefined
  if (!Number.isFinite(bounds.upper)) return { value, worstIn, bounds }

  // A stage without puts has no pause of puts, which proves nothing.
  const hasOperation = op === null || all.some(({ ops }) => ops.some((figures) => figures.op === op))
  if (!hasOperation) return { uncheckedBy: { code: 'LIMIT_NO_OPERATION' } }

  // Pauses are noticed from 1 s on. So "no pause" doesn't show that there was none of 0.7 s, as `pause_below: 500ms` demands.
  const missed = Math.max(resolution, ...all.map((iteration) => unnoticed?.(iteration, op) ?? 0))
  if (side === 'below' && value < limit && limit < missed)
    return { uncheckedBy: { code: 'LIMIT_TOO_FINE', values: { missed } } }

  return { value, worstIn, bounds }
}

/** An entry's figures are totals of all agents, so a loss means the same for them as for those of the stage. */
function ofEntry(expectation: MetricExpectation, entry: string, { results, steps }: Chosen): Evidence {
  const evidence = ofRuns(expectation, entry, results, 'jobs')

  // Results up to format 5 don't list what nobody saw.
  const lost = results
    .filter(({ unseen }) => unseen === undefined)
    .flatMap((run) => run.members.slice(0, agentsOfStep(steps)).filter((name) => !hasFigures(run, name)))

  return { ...evidence, uncheckedBy: missingAgentsCause(lost) ?? evidence.uncheckedBy }
}

/** An agent without figures may have been the worst, even if its loss was planned. */
function ofWorstAgent(
  expectation: MetricExpectation,
  { results, steps }: Chosen,
  planned: readonly IterationOutline[],
): Evidence {
  const agents = [...new Set(results.flatMap((run) => agentsAt(steps, run)))]
  const lost = agents.filter((name) => results.some((run) => !hasFigures(run, name)))

  const ofAgents = agents
    .filter((name) => !lost.includes(name))
    .filter((name) => !results.every((run) => isIdleByPlan(name, expectation.op, run, planned)))
    .map((name) => ({
      ...ofRuns(expectation, name, results, 'agents'),
      worstAgent: agents.length > 1 ? name : undefined,
    }))

  return { ...worstOf(expectation, ofAgents), uncheckedBy: missingAgentsCause(lost) ?? firstCause(ofAgents) }
}

/** Whether the work of all processes of this agent is in the results. */
function hasFigures({ counted, partial, agents }: StageSummary, name: string): boolean {
  if (counted.includes(name)) return true
  return partial.includes(name) && agents.some((row) => row.name === name && row.processes !== undefined)
}

/** Returns the cause that leaves a limit unchecked because the work of these agents is missing. Undefined if `names` is empty. */
export function missingAgentsCause(names: readonly string[]): LimitCause | undefined {
  if (names.length === 0) return undefined
  return { code: 'LIMIT_LACKS_AGENTS', values: { missing: listed([...new Set(names)]) } }
}

/** For one agent or entry: the median of the runs, unless the metric takes the worst. `list`: the field that has its row. */
function ofRuns(
  expectation: MetricExpectation,
  name: string,
  results: readonly StageSummary[],
  list: 'agents' | 'jobs',
): Evidence {
  const { metric, op } = expectation
  const runs = results.map((run) => {
    const all = run[list].find((row) => row.name === name)?.ops ?? []
    const ops = all.filter((figures) => (op === null || figures.op === op) && timedIn(figures) + figures.errors > 0)
    const hasTimedOut = ops.some((figures) => timeoutsHideLatency({ ...run, ops }, metric, figures.op))

    return { iteration: run.name, hasTimedOut, ...ofOperations(expectation, ops) }
  })

  const values = runs.flatMap(({ value }) => value ?? [])
  const worst = worstOf(expectation, runs)
  const value = metricOf(metric)?.takesWorst || values.length === 0 ? worst?.value : medianOf(values)
  const evidence = { value, op: worst?.op }

  const timedOut = runs.find(({ hasTimedOut }) => hasTimedOut)
  if (timedOut !== undefined) return asTimedOut(evidence, timedOut.iteration)

  if (value !== undefined && isBeyondRange(expectation, value, values)) return asBeyondRange(evidence)

  const empty = runs.find((run) => run.value === undefined)
  return {
    ...evidence,
    uncheckedBy: empty && { code: 'LIMIT_IDLE', values: { idle: name, iteration: empty.iteration } },
  }
}

/** Rates add up. Percentiles can't be joined from figures, so each operation must meet a limit on latency or errors. */
function ofOperations(expectation: MetricExpectation, ops: readonly Figures[]): Evidence {
  const { ofOp, better, isRate } = metricOf(expectation.metric) ?? {}
  const all = ops.map((figures) => ({
    value: ofOp?.(figures) ?? undefined,
    op: figures.op,
    timeShare: figures.timeShare,
  }))

  if (better === 'higher') {
    const counted = all.filter(({ op }) => expectation.op !== null || countsInTotals(op))
    // The lengths of two kinds of listings don't add up.
    if (!isRate) return { value: worstOf(expectation, counted)?.value }

    const rates = counted.filter(({ value }) => value !== undefined)
    return rates.length < 2 ? { value: rates[0]?.value } : { value: totalRate(rates, ({ value = 0 }) => value) }
  }

  if (all.some(({ value }) => value === undefined)) return {}

  const worst = worstOf(expectation, all)
  return { value: worst?.value, op: ops.length > 1 ? worst?.op : undefined }
}

/** A step of `steps: { agents }`. It has no efficiency if it was left out, or lacks the work of an agent. */
export interface Scaled extends Pick<AnswerPoint, 'steps'> {
  readonly efficiency: number | undefined
}

/**
 * Returns the evidence for a limit on `efficiency`: the worst step of `steps: { agents }`, with its efficiency in percent. It leaves out
 * the steps with the fewest agents, which are the baseline and always have 100 %.
 */
export function scalingEvidence(
  expectation: MetricExpectation,
  scaled: readonly Scaled[],
): Evidence & Pick<Scaled, 'steps'> {
  const agentsIn = ({ steps }: Scaled): number => agentsOfStep(steps) ?? 0
  const fewest = Math.min(...scaled.map(agentsIn))
  const larger = scaled.filter((step) => agentsIn(step) > fewest)
  const values = larger.map(({ steps, efficiency }) => ({ steps, value: efficiency && 100 * efficiency }))

  const open = scaled.findLast(({ efficiency }) => efficiency === undefined)
  const uncheckedBy: LimitCause | undefined = open && { code: 'LIMIT_NO_SCALING', values: { agents: agentsIn(open) } }

  return { steps: [], ...worstOf(expectation, values), uncheckedBy }
}

/** If 2 % of the gets timed out after 5 s, their p99 is 5 s, whatever the storage would have needed. Their p90 is still true. */
function timeoutsHideLatency(
  { ops, agents }: Pick<StageSummary, 'ops' | 'agents'>,
  metric: string,
  op: string | null,
): boolean {
  const own = ops.filter((figures) => (op === null ? countsInTotals(figures.op) : figures.op === op))
  const failedUnanswered = sum(own, ({ unanswered = 0, errors }) => Math.min(unanswered, errors))

  // In an edition, the operations in flight have no answer either. So there, only the agents' own counts tell the timeouts.
  const hasEdition = agents.some(({ processes }) => processes?.some(({ isFinal }) => !isFinal))
  const reported = sum(agents, ({ timedOut = 0 }) => timedOut)
  const timedOut = hasEdition ? Math.min(failedUnanswered, reported) : failedUnanswered

  return timedOut > (metricOf(metric)?.tail ?? 1) * sum(own, timedIn)
}

function asTimedOut(evidence: Evidence, iteration: string): Evidence {
  return asLowerBound(evidence, { code: 'LIMIT_TIMED_OUT', values: { iteration } })
}

function asLowerBound(evidence: Evidence, why: LimitCause): Evidence {
  const { value } = evidence
  return { ...evidence, uncheckedBy: why, bounds: value === undefined ? undefined : atLeast(value, why) }
}

/** A histogram counts five hours as one, so its p99 doesn't meet `p99_below: 2h`. The mean comes from an exact sum. */
function isBeyondRange(
  { metric, side, limit }: MetricExpectation,
  value: number,
  ofEachRun: readonly number[],
): boolean {
  const { unit, takesWorst } = metricOf(metric) ?? {}
  if (unit !== 'us' || metric === 'mean' || (side === 'above' && value > limit)) return false

  return takesWorst ? ofEachRun.some((us) => isCapped(1000 * us)) : isMedianCapped(ofEachRun)
}

function asBeyondRange(evidence: Evidence): Evidence {
  return asLowerBound(evidence, { code: 'LIMIT_NOT_MEASURED', values: { why: 'range' } })
}

/** Editions and very large reports have coarser histograms. A p99 of 10.2 ms that may be 3.2 % too high is on either side of 10 ms. */
function unlessRounded(
  evidence: Evidence,
  { metric, limit }: MetricExpectation,
  results: readonly StageSummary[],
): Evidence {
  const { value } = evidence
  const isPercentile = metricOf(metric)?.unit === 'us' && metric !== 'mean' && metric !== 'max'
  if (!isPercentile || value === undefined) return evidence

  const ofReports = results
    .flatMap(({ causes }) => causes.filter(({ code }) => code === 'LATENCIES_ROUNDED'))
    .map(({ values }) => Number(values.percent))
  const ofEditions = results
    .flatMap(({ agents }) => agents.flatMap(({ processes = [] }) => processes))
    .map(({ roundedShare = 0 }) => 100 * roundedShare)
  const percent = Math.max(0, ...ofReports, ...ofEditions)

  const isTooClose = percent > 0 && value >= limit && value <= limit * (1 + percent / 100)
  return isTooClose
    ? { uncheckedBy: { code: 'LIMIT_ROUNDED', values: { percent: Math.ceil(10 * percent) / 10 } } }
    : evidence
}

function worstOf<T extends Pick<Evidence, 'value'>>({ side }: MetricExpectation, all: readonly T[]): T | undefined {
  const rising = all.filter(({ value }) => value !== undefined).sort((a, b) => Number(a.value) - Number(b.value))
  return side === 'above' ? rising.at(0) : rising.at(-1)
}

function firstCause(all: readonly Evidence[]): LimitCause | undefined {
  return all.find(({ uncheckedBy }) => uncheckedBy !== undefined)?.uncheckedBy
}
