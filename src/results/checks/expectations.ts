/**
 * Compares the answer of a stage with the limits of its `expect`. Each limit is a check, and the run is NOT MET unless all hold. Pure.
 *
 * 1. Find the points of the answer that the limit is about. Usually there is one.
 * 2. Read the value of each (limit-evidence.ts), and look for a reason not to trust it (unseen-limits.ts).
 * 3. Each such reason widens the bounds of the value, and `judgeBounds` compares them with the limit. With `p99_below: 10ms`, 12 ms
 *    break the limit. 8 ms meet it, or leave it unchecked if the true value may be higher.
 */

import {
  type Answer,
  atLeast,
  type Bounds,
  type Cause,
  causeOf,
  describeLimit,
  describeReached,
  exactly,
  type IterationOutline,
  judgeBounds,
  type LimitCause,
  type LimitValues,
  type MetricExpectation,
  metricOf,
  pathOfLimit,
  readingIn,
  rowOf,
  type StageSummary,
  stepValues,
  valuesOfLimit,
} from '../../criteria/mod.ts'
import { listed } from '../../shared/format.ts'
import type { Iteration } from '../figures/points.ts'
import type { Evidence } from './iteration.ts'
import { type Chosen, evidenceFor, type Scaled, scalingEvidence, whyNoValue } from './limit-evidence.ts'
import { withoutOwnWaits } from './own-waits.ts'
import { type MissingWork, unfinishedCause, unseenCause, unseenGain } from './unseen-limits.ts'
import { missedTurn } from './workers.ts'

/** What the chosen points don't say about their stage. */
export interface Gaps extends MissingWork {
  readonly planned: readonly IterationOutline[]
  /** The iterations that have results, also those that were left out. */
  readonly iterations: readonly Iteration[]
  /** No step of the curve was within its limit. */
  readonly isUnanswered?: boolean
  /** The agents whose work is missing from a step, if the sweep has no answer because of that. */
  readonly lackedByStep?: string | undefined
  /** All steps with `agents` that the plan has. */
  readonly scaled?: readonly Scaled[]
}

export interface Judged {
  readonly cause: Cause
  /** The same in words, for the released field `expectations`. */
  readonly entry: Answer['expectations'][number]
  /** The iteration that gets that entry. None if no iteration ran to its end. */
  readonly into: StageSummary | undefined
}

/** Returns a limit's key in the plan's `expect`, which is also the name of its check: "p99_below", "get.p99_below". */
export function keyOf(expectation: MetricExpectation): string {
  return pathOfLimit(expectation).join('.')
}

/**
 * Compares each limit of a stage's `expect` with each chosen point (the figures of one step) that has its operation or metric, and returns
 * whether it is met, missed or unchecked there. `chosen`: one point for each part of the stage, and for each agent or endpoint that works
 * alone.
 */
export function judgeExpectations(
  expectations: readonly MetricExpectation[],
  chosen: readonly Chosen[],
  gaps: Gaps,
): Judged[] {
  return expectations.flatMap((expectation) => judgeLimit(expectation, chosen, gaps))
}

/**
 * Tells whether a limit is judged at each step of a curve, as upper limits on latency and errors are. Nobody expects the full rate from one
 * lane, or from the smallest objects.
 */
export function appliesToEachStep({ metric, side }: MetricExpectation): boolean {
  return side === 'below' && (metric === 'errors' || metricOf(metric)?.unit === 'us')
}

/**
 * Judges one limit at a single step of a curve, and returns the cause of the outcome. It ignores iterations that never ran and agents that
 * failed, because they are causes of the whole stage already.
 */
export function judgeLimitAtStep(
  expectation: MetricExpectation,
  step: Chosen,
  planned: readonly IterationOutline[],
): Cause[] {
  const gaps: Gaps = { planned, iterations: [], lacking: [], excusedIn: ({ members }) => members }
  return judgeLimit(expectation, [step], gaps).map(({ cause }) => cause)
}

function judgeLimit(expectation: MetricExpectation, chosen: readonly Chosen[], gaps: Gaps): Judged[] {
  if (expectation.metric === 'efficiency') return [judgeScaling(expectation, chosen, gaps)]

  const concerned = chosen.filter((point) => isAbout(expectation, point))
  if (concerned.length === 0) return [judgeUnmeasured(expectation, chosen, gaps)]

  // An audit that loses an agent says nothing about the pauses of its load. But a part that no agent finished may have had the metric.
  const parts = new Set(concerned.map(({ part }) => part))
  const needed = chosen.filter((point) => parts.has(point.part) || !wasFinishedByAny(point))
  const missed = expectation.isOfEachAgent ? missedTurn(expectation.op, gaps.iterations, concerned) : undefined
  const unfinished = unfinishedCause(iterationsOf(needed), gaps) ?? missed ?? lighterLoad(gaps.iterations)

  return concerned.map((point) => {
    const evidence = evidenceWithGaps(expectation, point, gaps, unfinished ?? lackingAgents(point))
    // Several parts may have the same metrics, so each result names its part.
    const part = evidence.worstIn ?? (parts.size > 1 ? point.part : undefined)

    const judged = compare(expectation, evidence, point.results, { ...stepValues(point.steps), part })
    return { ...judged, into: point.isWhole ? point.results.at(-1) : undefined }
  })
}

/** A step of a sweep that lacks an agent had less load than the plan says. */
function lackingAgents({ lacksAgents }: Chosen): LimitCause | undefined {
  return lacksAgents && { code: 'LIMIT_LACKS_AGENTS', values: { missing: listed(lacksAgents) } }
}

/** A pause of 2 s under a tenth of the planned load says nothing about the whole load. Neither does the audit that follows it. */
function lighterLoad(iterations: readonly Iteration[]): LimitCause | undefined {
  for (const { name, result } of iterations) {
    for (const { code, values } of result.causes) {
      const why = rowOf(code)?.voidsLimits
      if (why !== undefined && values.fault === undefined)
        return { code: 'LIMIT_NOT_MEASURED', values: { why, iteration: name } }
    }
  }
  return undefined
}

/** Tells whether a point (the figures of one step) has the limit's metric or operation, even if all those operations failed. */
export function isAbout({ metric, op }: MetricExpectation, { metrics, all }: Chosen): boolean {
  if (readingIn(metrics, metric, op) !== undefined) return true

  // If all its gets failed, a point has no latency of gets. It still has their `errors`.
  const { ofOp, bounds } = metricOf(metric) ?? {}
  if (ofOp !== undefined && readingIn(metrics, 'errors', op) !== undefined) return true

  // A pause that never ended has no value, but a lower bound.
  return all.some((iteration) => bounds?.(iteration, op) != null)
}

function wasFinishedByAny({ all }: Chosen): boolean {
  return all.some(({ agents }) => agents.some(({ status, partial }) => status === 'ok' && !partial))
}

function iterationsOf(points: readonly Chosen[]): StageSummary[] {
  return points.flatMap(({ all }) => all)
}

/** The value of a point, with the most specific cause that leaves its limit unchecked. */
function evidenceWithGaps(
  expectation: MetricExpectation,
  point: Chosen,
  { planned, iterations }: Gaps,
  unfinished: LimitCause | undefined,
): Evidence {
  const evidence = evidenceFor(expectation, point, planned)

  const gain = unseenGain(expectation, evidence.value, point.results)
  if (gain !== undefined) return { ...evidence, bounds: atLeast(evidence.value ?? 0, gain), uncheckedBy: gain }

  const unknown = unknownStep(expectation, point, iterations)
  const bounds = unknown === undefined ? evidence.bounds : atLeast(evidence.value ?? 0, unknown)

  // The most specific reason comes first: an iteration that ends in a pause may also have been cut short by it.
  const isOpen = evidence.bounds?.upper === Number.POSITIVE_INFINITY
  const ofValue = evidence.uncheckedBy ?? (isOpen ? evidence.bounds?.widenedBy : undefined)
  return { ...evidence, bounds, uncheckedBy: unseenCause(expectation, point) ?? ofValue ?? unfinished }
}

/** For a metric that counts what a step has achieved, such as copies that kept up: a later step without a value may have achieved more. */
function unknownStep(
  { metric }: MetricExpectation,
  point: Chosen,
  iterations: readonly Iteration[],
): LimitCause | undefined {
  const { takesWorst, better } = metricOf(metric) ?? {}
  if (!takesWorst || better !== 'higher') return undefined

  const later = iterations.slice(iterations.findLastIndex(({ result }) => point.all.includes(result)) + 1)
  const step = later.find(
    ({ part, role, result }) =>
      part === point.part && role === 'answer' && result.skipped === '' && !readingIn(result.metrics, metric),
  )
  return step && { code: 'LIMIT_NO_VALUE', values: { iteration: step.name } }
}

/** Efficiency compares steps, so it is no value of one point. */
function judgeScaling(expectation: MetricExpectation, chosen: readonly Chosen[], gaps: Gaps): Judged {
  const evidence = scalingEvidence(expectation, gaps.scaled ?? [])
  const uncheckedBy = unfinishedCause(iterationsOf(chosen), gaps) ?? evidence.uncheckedBy
  const steps = gaps.iterations.map(({ result }) => result)

  const judged = compare(expectation, { ...evidence, uncheckedBy }, steps, stepValues(evidence.steps))
  return { ...judged, into: chosen.at(-1)?.results.at(-1) }
}

/** No point has what the limit is about, so it is unchecked. */
function judgeUnmeasured(expectation: MetricExpectation, chosen: readonly Chosen[], gaps: Gaps): Judged {
  const judged = compare(expectation, { uncheckedBy: whyUnmeasured(expectation, gaps) }, [], {})

  // A part that didn't run to its end may be the one that has it.
  const hasEnded = chosen.every(({ isWhole }) => isWhole)
  return { ...judged, into: hasEnded ? chosen.at(-1)?.results.at(-1) : undefined }
}

function whyUnmeasured(expectation: MetricExpectation, { lacking, isUnanswered, lackedByStep }: Gaps): LimitCause {
  const [iteration] = lacking
  if (iteration !== undefined) return { code: 'LIMIT_NOT_RUN', values: { iteration } }
  if (isUnanswered) return { code: 'LIMIT_NO_STEP' }
  if (lackedByStep !== undefined) return { code: 'LIMIT_LACKS_AGENTS', values: { missing: lackedByStep } }
  return whyNoValue(expectation)
}

interface LimitOutcome extends Pick<LimitCause, 'values'> {
  readonly code: LimitCause['code'] | 'LIMIT_MET' | 'LIMIT_MISSED'
}

/** Judges the measured bounds, and those that each doubt gives. A limit is only met or broken if all of them say so. */
function outcomeOf(expectation: MetricExpectation, evidence: Evidence, results: readonly StageSummary[]): LimitOutcome {
  const { value, bounds, uncheckedBy } = evidence
  if (value === undefined) return uncheckedBy ?? whyNoValue(expectation)

  const all: Bounds[] = [
    ...(uncheckedBy === undefined ? [] : [orAnyWorse(value, expectation, uncheckedBy)]),
    bounds ?? exactly(value),
    ...withoutOwnWaits(expectation, value, results),
  ]
  const judgements = all.map((one) => judgeBounds(one, expectation))

  const open = judgements.find((one) => one.is === 'unchecked')
  if (open !== undefined) return open.why ?? whyNoValue(expectation)
  return { code: judgements.every((one) => one.is === 'met') ? 'LIMIT_MET' : 'LIMIT_MISSED' }
}

function orAnyWorse(value: number, { side }: MetricExpectation, widenedBy: LimitCause): Bounds {
  return side === 'below' ? atLeast(value, widenedBy) : { lower: 0, upper: value, widenedBy }
}

/** Makes the cause of the outcome. `results`: the iterations that the value is from. `where`: their step and their part. */
function compare(
  expectation: MetricExpectation,
  evidence: Evidence,
  results: readonly StageSummary[],
  where: Partial<LimitValues>,
): Omit<Judged, 'into'> {
  const { metric, limit } = expectation
  const { value: lower, op, worstAgent } = evidence
  const outcome = outcomeOf(expectation, evidence, results)
  const isMet = outcome.code === 'LIMIT_MET'

  const upper = evidence.bounds?.upper ?? lower
  const isLowerBound = upper === Number.POSITIVE_INFINITY
  // "At least 0" says nothing.
  const isKnown = lower !== undefined && !(isLowerBound && lower === 0)
  const reached = { ...(!isLowerBound && { value: upper }), ...(lower !== upper && { atLeast: lower }) }
  const values: LimitValues = {
    ...valuesOfLimit(expectation),
    ...(isKnown && { ...reached, worstOp: op, worstAgent, ...where }),
    ...outcome.values,
  }
  const figure = isKnown && { value: isLowerBound ? lower : (upper ?? lower), isLowerBound }
  const figures = { limit, unit: metricOf(metric)?.unit ?? 'count', ...figure }

  return {
    cause: causeOf(outcome.code, values, { check: keyOf(expectation), ...figures }),
    entry: { text: describeLimit(values), value: describeReached(values), isMet },
  }
}
