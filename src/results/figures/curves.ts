/** Judges the steps of a load curve: which are within its limit, how they scale, and which one answers for the stage. Pure. */

import {
  type AnswerPoint,
  describeOutside,
  type IterationOutline,
  isCurve,
  metricOf,
  type Outside,
  outsideValues,
  readingIn,
  type StageOutline,
  type StageSummary,
  turnsIn,
} from '../../criteria/mod.ts'
import { areBusyAnswers } from './busy.ts'
import { isOnlyBusy } from './failures.ts'
import { isConfirmed, markLackingSteps } from './lacking-steps.ts'
import {
  exceedsErrorShare,
  isBelowRate,
  isRefuted,
  outsideOf,
  overloadIn,
  type StepRun,
  wasCarried,
} from './step-load.ts'

/** Fewer steps have no shape. */
const KNEE_STEPS_MIN = 3
/** A saturated storage gives fewer agents the same rate, so a step must be this many times as good as another to be better. */
const BETTER_FACTOR = 1.05

export interface Point extends AnswerPoint {
  readonly role: IterationOutline['role']
  /** The iterations in `counted`. */
  readonly results: readonly StageSummary[]
  /** All iterations of its part and step that ran, as rounds or as runs. */
  readonly all: readonly StageSummary[]
}

export interface CurveRules {
  readonly limit: StageOutline['limit']
  readonly stepKind: StageOutline['stepKind']
  readonly isPeak: boolean
  readonly acceptsBusy: StageOutline['acceptsBusy']
  /** The iterations of all stages with this stage's `sweep` name. Empty if no other stage has it. */
  readonly wholeSweep: readonly StageSummary[]
  /** Agents whose work nobody expects in an iteration. */
  readonly excusedIn: (result: StageSummary) => readonly string[]
}

/**
 * Sets `isChosen` in the points whose figures are a stage's result: at most one for each `answerKeyOf`, usually the knee or the best step
 * within the limit. It also marks the knee, the steps outside the limit, and how the steps scale. Returns `metrics`, with `throughput` put
 * before `ops` if the steps must be compared by bytes.
 */
export function chooseAnswerPoints(
  points: readonly Point[],
  metrics: readonly string[],
  rules: CurveRules,
): readonly string[] {
  const comparesBytes = points.some(({ steps }) => steps.some(isAboutBytes))
  const wanted = comparesBytes && metrics[0] === 'ops' ? ['throughput', ...metrics] : metrics
  const headline = wanted.find((name) => points.some((point) => valueAt(point, name) !== undefined)) ?? ''

  if (rules.limit !== undefined) markStepsOutside(points, rules.limit.p99Us, rules)
  else if (rules.stepKind === 'search') markOverload(points, rules)

  // Every part and every turn must meet the limits, so each has a point that answers for it.
  const groups = Map.groupBy(points, answerKeyOf)
  for (const group of groups.values()) markAnswer(group, headline, rules)

  // Each stage of such a sweep keeps its own answer, but the mark leaves its limits unchecked.
  if (rules.wholeSweep.length > 0) {
    const together = points.filter(({ role, steps }) => role === 'answer' && turnsIn(steps).length === 0)
    markLackingSteps(together, rules.wholeSweep, ({ steps }) => agentsOfStep(steps))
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
export function answerKeyOf({ part, steps }: AnswerPoint): string {
  return JSON.stringify([part, turnsIn(steps)])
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
function isAboutBytes({ setting, value }: Point['steps'][number]): boolean {
  return setting === 'size' || setting === 'block_size' || (setting === 'io_rate' && value.endsWith('B/s'))
}

/**
 * Returns the chosen points, and the steps that differ from them only in the size of their objects. A user can choose the best concurrency,
 * but not the sizes of an application. And at `io_rate: 200MiB/s`, chance decides which size has the highest throughput.
 */
export function answersOfEachSize(points: readonly Point[]): Point[] {
  const withoutSize = ({ part, steps }: Point): string =>
    JSON.stringify([part, steps.filter(({ setting }) => setting !== 'size')])
  const hasSize = ({ steps, role }: Point): boolean =>
    role === 'answer' && steps.some(({ setting }) => setting === 'size')

  const answered = new Set(points.filter(({ isChosen }) => isChosen).map(withoutSize))
  return points.filter((point) => point.isChosen || (hasSize(point) && answered.has(withoutSize(point))))
}

/** Returns how many members work in a step of `steps: { agents }`, from the first member on. Undefined for a step without that setting. */
export function agentsOfStep(steps: AnswerPoint['steps']): number | undefined {
  const step = steps.find(({ setting }) => setting === 'agents')
  return step === undefined ? undefined : Number(step.value)
}

function valueAt({ metrics }: Point, metric: string): number | undefined {
  return readingIn(metrics, metric)?.value
}

/**
 * Groups points into curves, along which only the first setting varies.
 * `{ concurrency: [1, 4, 16], block_size: [4KiB, 1MiB] }` makes two curves of three steps.
 */
export function curvesIn(points: readonly Point[]): Point[][] {
  return [...Map.groupBy(points, ({ part, steps }) => JSON.stringify([part, steps.slice(1)])).values()]
}

/** Marks the steps that are outside the limit of `stop_when`. */
function markStepsOutside(points: readonly Point[], limitUs: number, rules: CurveRules): void {
  for (const point of points.filter(({ isWhole }) => isWhole)) {
    const runs = point.results.map((result) => stepRunOf(result, point, rules))
    const outside = outsideOf(runs, limitUs)
    if (outside !== null) markOutside(point, outside)
  }

  if (!endsWithAnswer(rules)) return
  for (const search of curvesIn(points)) markRefuted(search)
}

/** For a search without a limit on the latency: marks the overloaded steps that follow a good one. */
function markOverload(points: readonly Point[], rules: CurveRules): void {
  for (const curve of curvesIn(points.filter(({ isWhole, role }) => isWhole && role === 'answer'))) {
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

function markOutside(point: Point, outside: Outside): void {
  point.outside = describeOutside(outsideValues(outside))
  point.outsideBy = outside
}

/** The last step of a search measures its answer again. */
function endsWithAnswer({ limit }: CurveRules): boolean {
  return limit?.isSearch === true
}

/** If 400 ops/s were within the limit, and later 380 weren't, the storage can't keep up 400. */
function markRefuted(search: readonly Point[]): void {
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
function stepRunOf(result: StageSummary, { steps }: Point, { excusedIn }: CurveRules): StepRun {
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

/**
 * Each curve has a candidate, and the best of them is the answer. There is none if all steps are outside the limit, or if a step that lacks
 * an agent might have been the answer.
 */
function markAnswer(points: readonly Point[], headline: string, rules: CurveRules): void {
  const steps = points.filter(({ role }) => role === 'answer')
  // A search for a rate measures its answer again, with the agents that it has then.
  if (!endsWithAnswer(rules) && steps.length > 1) {
    const sweep = steps.flatMap(({ results }) => results)
    markLackingSteps(steps, sweep, (step) => agentsOfStep(step.steps))
  }

  const hasWhole = steps.some(({ isWhole }) => isWhole)
  // A step that was cut short only answers if there is nothing else.
  const isUsable = ({ isWhole, outsideBy, lacksAgents }: Point): boolean =>
    (isWhole || !hasWhole) && outsideBy === undefined && lacksAgents === undefined

  const curves = curvesIn(steps).map((curve) => {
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
function isOutdone(usable: readonly Point[], curve: readonly Point[], headline: string): boolean {
  const lacking = curve.filter(({ lacksAgents, outsideBy }) => lacksAgents !== undefined && outsideBy === undefined)
  const [best, rival] = [usable, lacking]
    .map((steps) => bestOf(steps, headline))
    .map((one) => one && valueAt(one, headline))
  if (best === undefined || rival === undefined) return false

  return metricOf(headline)?.better === 'lower' ? rival * BETTER_FACTOR < best : rival > best * BETTER_FACTOR
}

/** A peak is the highest rate. With a limit, the plan says which latency is acceptable, and all usable steps have it. */
function kneeIn(curve: readonly Point[], headline: string, rules: CurveRules): Point | undefined {
  if (rules.isPeak || rules.limit !== undefined) return undefined

  // A knee weighs rate against latency, which says nothing about other headlines.
  return headline === 'ops' || headline === 'throughput' ? kneeOf(curve, headline) : undefined
}

/** The first point if none has the metric. */
function bestOf(points: readonly Point[], metric: string): Point | undefined {
  const values = points.flatMap((point) => valueAt(point, metric) ?? [])
  const best = metricOf(metric)?.better === 'lower' ? Math.min(...values) : Math.max(...values)

  return points.find((point) => valueAt(point, metric) === best) ?? points[0]
}

/**
 * The step that gets most of the highest rate with little of the highest latency. Say that three steps reach 300, 900 and 1,000 ops/s
 * with 1, 2 and 10 ms. The second has 90 % of the rate for 20 % of the latency, and no step has a larger difference.
 */
function kneeOf(curve: readonly Point[], rateMetric: string): Point | undefined {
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
function addScaling(points: readonly Point[]): void {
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
