/**
 * The one place that chooses among the steps of a load curve. `chooseSteps` marks them while a run is judged, and summary.json stores
 * those marks. `curveOf` names them for all that reads a run. Pure.
 */

import {
  type AnswerPoint,
  amountOf,
  demandsRate,
  firstExpected,
  headlineOf,
  isCurve,
  type MetricExpectation,
  metricOf,
  readingIn,
  type StageOutline,
  type StageSummary,
  turnsIn,
} from '../../criteria/mod.ts'
import { sum } from '../../shared/numbers.ts'
import { agentsOfStep, isConfirmed, markLackingSteps } from './lacking-steps.ts'
import type { Measurement } from './measurement.ts'
import { endsWithAnswer, markOutsideSteps, type StepRules, wasOverloaded } from './outside-steps.ts'
import { linesIn } from './points.ts'

/** Fewer steps have no shape. */
const KNEE_STEPS_MIN = 3
/** A saturated storage gives fewer agents the same rate, so a step must be this many times as good as another to be better. */
const BETTER_FACTOR = 1.05

/** The rate hasn't levelled off if a later step is this many times as fast. */
const LEVEL_FACTOR = 1.25

/** The steps of a sweep, and those that stand for it. A stage without steps is a curve of one. */
export interface Curve<M extends Measurement = Measurement> {
  readonly steps: readonly M[]
  /** The step that `expect` judges, and the stage's answer. If agents or endpoints take turns, it is that of the worst turn. */
  readonly judged: M | undefined
  /** The fastest step that ran to its end and wasn't overloaded. Undefined if a step lacks an agent: that one might have been faster. */
  readonly fastest: M | undefined
  /** The step that people see first: the judged one, but the fastest if the stage has a knee, which may have half of its rate. */
  readonly leading: M | undefined
  /** The step from which more load mostly adds latency, on the line of the leading step. Undefined unless the rate levels off there. */
  readonly knee: M | undefined
}

export interface CurveRules extends StepRules {
  /** The iterations of all stages with this stage's `sweep` name. Empty if no other stage has it. */
  readonly wholeSweep: readonly StageSummary[]
}

/** Names the steps that stand for these measurements, which are those of one part of a stage, or some of them. */
export function curveOf<M extends Measurement>(steps: readonly M[]): Curve<M> {
  const judged = worstTurn(steps.filter(({ isChosen }) => isChosen))
  const fastest = fastestOf(steps, rateMetricOf(steps[0]?.answer?.main))

  const [first] = steps
  const hasKnee = first?.answer?.points.some(({ part, isKnee }) => isKnee && part === first.part)
  const leading = hasKnee && turnsIn(first?.steps ?? []).length === 0 ? (fastest ?? judged) : judged

  const knee = linesIn(steps)
    .find((line) => leading !== undefined && line.includes(leading))
    ?.find(isLevelKnee)
  return { steps, judged, fastest, leading, knee }
}

/** Tells whether a step is a knee that is worth showing: no later step of its line is over 25 % faster, and the steps aren't sizes. */
export function isLevelKnee(step: Measurement): boolean {
  const { isKnee, answer, sequences } = step
  if (!isKnee || answer === null || isAlongSizes(step)) return false

  const isStep = (one: AnswerPoint): boolean => one.sequences[0] === sequences[0]
  const line =
    linesIn(answer.points.filter(({ repeat }) => repeat === step.repeat)).find((own) => own.some(isStep)) ?? []
  const rateOf = (one: AnswerPoint): number => valueAt(one, rateMetricOf(answer.main)) ?? 0

  return line.slice(line.findIndex(isStep) + 1).every((later) => rateOf(later) <= LEVEL_FACTOR * rateOf(step))
}

/** Tells whether a step's setting is the size of objects or blocks. */
export function isSize({ setting }: AnswerPoint['steps'][number]): boolean {
  return setting === 'size' || setting === 'block_size'
}

/** Tells whether the first setting of a sweep is a size. A larger size isn't more load, but another one. */
export function isAlongSizes({ steps: [first] }: AnswerPoint): boolean {
  return first !== undefined && isSize(first)
}

/** `metrics`: those of a stage, its headline first. */
function rateMetricOf(metrics: readonly string[] = []): string {
  return metrics[0] === 'throughput' ? 'throughput' : 'ops'
}

function fastestOf<M extends Measurement>(steps: readonly M[], rateMetric: string): M | undefined {
  if (steps.some(({ lacksAgents }) => lacksAgents !== undefined)) return undefined

  const carried = steps.filter(
    ({ role, isWhole, outside, results }) =>
      role === 'answer' && isWhole && outside === undefined && !wasOverloaded(results),
  )
  return bestOf(carried, rateMetric)
}

/** By the headline, then by failed operations. A turn without that value may have been the worst. */
function worstTurn<M extends Measurement>(turns: readonly M[]): M | undefined {
  const { answer, stage } = turns[0] ?? {}
  const expect = stage?.expect ?? []
  const heads = turns.flatMap((point) => headlineOf(point, answer?.main ?? [], expect) ?? [])
  const { name = '', op = null } = heads.find((one) => one.name === firstExpected(expect)?.metric) ?? heads[0] ?? {}

  const sign = metricOf(name)?.better === 'lower' ? -1 : 1
  const score = ({ metrics }: M): number => sign * (readingIn(metrics, name, op)?.value ?? -sign * Number.MAX_VALUE)
  return turns.toSorted((a, b) => score(a) - score(b) || failedIn(b) - failedIn(a))[0]
}

/** Counts the failed operations of a measurement. */
export function failedIn({ results }: Measurement): number {
  return sum(results, ({ ops }) => sum(ops, ({ errors }) => errors))
}

/**
 * Sets `isChosen` in the points whose figures are a stage's result: at most one for each `answerKeyOf`, usually the knee or the best step
 * within the limit. It also marks the knee, the fastest step, the steps outside the limit, and how the steps scale. Returns `metrics`, with
 * `throughput` put before `ops` if the steps must be compared by bytes.
 */
export function chooseSteps(
  points: readonly Measurement[],
  metrics: readonly string[],
  rules: CurveRules,
): readonly string[] {
  const comparesBytes = points.some(({ steps }) => steps.some(isAboutBytes))
  const wanted = comparesBytes && metrics[0] === 'ops' ? ['throughput', ...metrics] : metrics
  const headline = wanted.find((name) => points.some((point) => valueAt(point, name) !== undefined)) ?? ''

  markOutsideSteps(points, rules)

  // Every part and every turn must meet the limits, so each has a point that answers for it.
  const groups = Map.groupBy(points, answerKeyOf)
  for (const group of groups.values()) markAnswer(group, headline, rules)

  // Each stage of such a sweep keeps its own answer, but the mark leaves its limits unchecked.
  if (rules.wholeSweep.length > 0) {
    const together = points.filter(({ role, steps }) => role === 'answer' && turnsIn(steps).length === 0)
    markLackingSteps(together, rules.wholeSweep)
  }

  for (const group of groups.values()) {
    const fastest = fastestOf(group, rateMetricOf([headline]))
    if (fastest !== undefined && isCurve(fastest.steps)) fastest.isFastest = true
  }

  addScaling(points)
  return wanted
}

/**
 * Tells whether a stage's steps are a search for its best load, and not a fixed list, or agents or endpoints that work alone in turn.
 * Outlines before format 7 don't say what their steps are. The oldest only show it by steps that were left out.
 */
export function isSearch({ stepKind, limit, mayStopEarly }: StageOutline, points: readonly AnswerPoint[]): boolean {
  if (stepKind !== undefined) return stepKind === 'search'
  if (limit !== undefined || mayStopEarly === true) return true

  return points.some(({ steps, ended }) => isCurve(steps) && ended !== '')
}

/**
 * Returns a key that is the same for all points among which one is chosen as the result: those of the same part of a stage and, if agents
 * or endpoints work alone in turn, of the same agent or endpoint.
 */
function answerKeyOf({ part, steps }: AnswerPoint): string {
  return JSON.stringify([part, turnsIn(steps)])
}

/**
 * Sets `provesRate` in the first step that meets all limits, if the chosen step of its curve misses a lower limit on the rate. Such a
 * limit asks what the storage can do: if the knee has 50 ops/s and a later step 80, that step meets `ops_above: 65`.
 * `headline`: the metric that chose the steps. `limitsOf` gives the limits that are about a curve, and `meets` judges a step.
 */
export function chooseRateSteps(
  points: readonly Measurement[],
  headline: string,
  limitsOf: (curve: readonly Measurement[]) => readonly MetricExpectation[],
  meets: (step: Measurement, limits: readonly MetricExpectation[]) => boolean,
): void {
  // A headline of 0 says that the step has failed its purpose, as with accelerators that weren't fed.
  const couldAnswer = (step: Measurement): boolean =>
    step.role === 'answer' && step.isWhole && step.outsideBy === undefined && valueAt(step, headline) !== 0

  for (const steps of Map.groupBy(points, answerKeyOf).values()) {
    const limits = limitsOf(steps)
    const answer = steps.find(({ isChosen }) => isChosen)
    if (answer === undefined || meets(answer, limits.filter(demandsRate))) continue

    const proof = steps.find((step) => couldAnswer(step) && meets(step, limits))
    if (proof !== undefined) proof.provesRate = true
  }
}

/**
 * Returns the points at which a lower limit on the rate is judged. These are the chosen points in `answers`, but each gives way to the
 * point with the same `answerKeyOf` that has `provesRate`, if `points` has one.
 */
export function stepsForRate<P extends AnswerPoint>(answers: readonly P[], points: readonly P[]): P[] {
  const proofs = points.filter(({ provesRate }) => provesRate)
  return answers.map((answer) => proofs.find((one) => answerKeyOf(one) === answerKeyOf(answer)) ?? answer)
}

/**
 * Such steps are compared by their throughput. The smallest size nearly always has the most operations per second, and a rate in bytes
 * asks for an answer in bytes.
 */
function isAboutBytes(step: AnswerPoint['steps'][number]): boolean {
  return isSize(step) || (step.setting === 'io_rate' && amountOf(step.value)?.unit === 'bytes/s')
}

/**
 * Returns the chosen points, and the steps that differ from them only in the size of their objects. A user can choose the best concurrency,
 * but not the sizes of an application. And at `io_rate: 200MiB/s`, chance decides which size has the highest throughput.
 */
export function answersOfEachSize(points: readonly Measurement[]): Measurement[] {
  const withoutSize = ({ part, steps }: Measurement): string =>
    JSON.stringify([part, steps.filter(({ setting }) => setting !== 'size')])
  const hasSize = ({ steps, role }: Measurement): boolean =>
    role === 'answer' && steps.some(({ setting }) => setting === 'size')

  const answered = new Set(points.filter(({ isChosen }) => isChosen).map(withoutSize))
  return points.filter((point) => point.isChosen || (hasSize(point) && answered.has(withoutSize(point))))
}

function valueAt({ metrics }: AnswerPoint, metric: string): number | undefined {
  return readingIn(metrics, metric)?.value
}

/**
 * Each curve has a candidate, and the best of them is the answer. There is none if all steps are outside the limit, or if a step that lacks
 * an agent might have been the answer.
 */
function markAnswer(points: readonly Measurement[], headline: string, rules: CurveRules): void {
  const steps = points.filter(({ role }) => role === 'answer')
  // A search for a rate measures its answer again, with the agents that it has then.
  if (!endsWithAnswer(rules) && steps.length > 1) {
    const sweep = steps.flatMap(({ results }) => results)
    markLackingSteps(steps, sweep)
  }

  const hasWhole = steps.some(({ isWhole }) => isWhole)
  // A step that was cut short only answers if there is nothing else.
  const isUsable = ({ isWhole, outsideBy, lacksAgents }: Measurement): boolean =>
    (isWhole || !hasWhole) && outsideBy === undefined && lacksAgents === undefined

  const curves = linesIn(steps).map((curve) => {
    const usable = curve.filter(isUsable)
    const knee = kneeIn(usable, headline, rules)
    const candidate = knee ?? (endsWithAnswer(rules) ? usable.at(-1) : bestOf(usable, headline))
    return { knee, candidate, isConfirmed: isConfirmed(candidate, curve) && !isOutdone(usable, curve, headline) }
  })
  for (const { knee, isConfirmed } of curves) if (knee !== undefined && isConfirmed) knee.isKnee = true
  if (!curves.every(({ isConfirmed }) => isConfirmed)) return

  const candidates = curves.flatMap(({ candidate }) => candidate ?? [])
  const answer = bestOf(candidates, headline)
  if (answer !== undefined) answer.isChosen = true
}

/** Tells whether a step of the curve that lacks an agent is still better than all `usable` steps, so that they can't have the answer. */
function isOutdone(usable: readonly Measurement[], curve: readonly Measurement[], headline: string): boolean {
  const lacking = curve.filter(({ lacksAgents, outsideBy }) => lacksAgents !== undefined && outsideBy === undefined)
  const [best, rival] = [usable, lacking]
    .map((steps) => bestOf(steps, headline))
    .map((one) => one && valueAt(one, headline))
  if (best === undefined || rival === undefined) return false

  return metricOf(headline)?.better === 'lower' ? rival * BETTER_FACTOR < best : rival > best * BETTER_FACTOR
}

/** A peak is the highest rate. With a limit, the plan says which latency is acceptable, and all usable steps have it. */
function kneeIn(curve: readonly Measurement[], headline: string, rules: CurveRules): Measurement | undefined {
  if (rules.isPeak || rules.limit !== undefined) return undefined

  // A knee weighs rate against latency, which says nothing about other headlines.
  return headline === 'ops' || headline === 'throughput' ? kneeOf(curve, headline) : undefined
}

/** Returns the step with the best value of a metric, whatever else happened in it. That is the first step if none has reached anything. */
export function bestOf<M extends Measurement>(points: readonly M[], metric: string): M | undefined {
  const values = points.flatMap((point) => valueAt(point, metric) ?? [])
  const isLowerBetter = metricOf(metric)?.better === 'lower'
  const best = isLowerBetter ? Math.min(...values) : Math.max(...values)
  if (best === 0 && !isLowerBetter) return points[0]

  return points.find((point) => valueAt(point, metric) === best) ?? points[0]
}

/**
 * The step that gets most of the highest rate with little of the highest latency. Say that three steps reach 300, 900 and 1,000 ops/s
 * with 1, 2 and 10 ms. The second has 90 % of the rate for 20 % of the latency, and no step has a larger difference.
 */
function kneeOf(curve: readonly Measurement[], rateMetric: string): Measurement | undefined {
  const measured = curve.flatMap((point) => {
    const rate = valueAt(point, rateMetric)
    const latency = valueAt(point, 'p99')
    if (rate === undefined || latency === undefined) return []

    // A step may lack an agent whose loss was asked for. So rates are those of one agent, unless their number is the setting.
    const { counted = [], partial = [] } = point.results.at(-1) ?? {}
    const agents = point.steps[0]?.setting === 'agents' ? 1 : Math.max(1, counted.length + partial.length)
    return [{ point, rate: rate / agents, latency }]
  })
  if (measured.length < KNEE_STEPS_MIN) return undefined

  const highestRate = Math.max(...measured.map(({ rate }) => rate))
  const highestLatency = Math.max(...measured.map(({ latency }) => latency))
  const gains = measured.map(({ rate, latency }) => rate / highestRate - latency / highestLatency)
  const knee = measured[gains.indexOf(Math.max(...gains))]

  // The last step is no knee, because a higher load might be better still.
  return knee === measured.at(-1) ? undefined : knee?.point
}

/**
 * Compares each step with the one that has the fewest agents and otherwise the same settings. If 2 agents reach 200 ops/s and 8 reach
 * 600, the speed-up is 3 and the efficiency 75 %.
 */
function addScaling(points: readonly Measurement[]): void {
  const measured = points.flatMap((point) => {
    const agents = agentsOfStep(point.steps)
    const rate = valueAt(point, 'ops') ?? 0
    if (agents === undefined || rate === 0 || point.role !== 'answer') return []

    const lacksWork =
      !point.isWhole || point.results.some(({ missing, partial }) => missing.length + partial.length > 0)
    return lacksWork ? [] : [{ point, agents, rate }]
  })

  const groups = Map.groupBy(measured, ({ point: { part, steps } }) =>
    JSON.stringify([part, steps.filter(({ setting }) => setting !== 'agents')]),
  )
  for (const group of groups.values()) {
    const [base] = group.toSorted((a, b) => a.agents - b.agents)
    if (base === undefined || group.every(({ agents }) => agents === base.agents)) continue

    for (const { point, agents, rate } of group) {
      const speedUp = rate / base.rate
      point.scaling = { speedUp, efficiency: (speedUp * base.agents) / agents }
    }
  }
}
