/** Judges the steps of a load curve: which are within its limit, how they scale, and which one answers for the stage. Pure. */

import {
  type AnswerPoint,
  describeOutside,
  type IterationOutline,
  metricOf,
  type Outside,
  outsideValues,
  readingIn,
  type StageOutline,
  type StageSummary,
  turnsIn,
} from '../../model/mod.ts'
import { isBelowRate, isRefuted, outsideOf, type StepRun } from './step-load.ts'

/** Fewer steps have no shape. */
const KNEE_STEPS_MIN = 3

export interface Point extends AnswerPoint {
  readonly role: IterationOutline['role']
  /** The iterations in `counted`. */
  readonly results: readonly StageSummary[]
  /** All iterations of its part and step that ran, as rounds or as runs. */
  readonly all: readonly StageSummary[]
}

export interface CurveRules {
  readonly limit: StageOutline['limit']
  /** The metric by which the knee judges the latency. */
  readonly latency: 'p99' | 'mean'
  /** Agents whose work nobody expects in an iteration. Null for older formats, which judge a step by the agents that reported. */
  readonly excusedIn: ((result: StageSummary) => readonly string[]) | null
}

/** Marks the points that answer for the stage. Returns its metrics, with those first that can be its headline. */
export function chooseAmong(
  points: readonly Point[],
  metrics: readonly string[],
  rules: CurveRules,
): readonly string[] {
  const wanted =
    points.some(({ steps }) => steps.some(isAboutBytes)) && metrics[0] === 'ops' ? ['throughput', ...metrics] : metrics
  const headline = wanted.find((name) => points.some(({ metrics }) => readingIn(metrics, name) !== undefined))
  for (const point of points) {
    const runs = point.results.map((result) => runOf(result, point, rules))
    const outside = rules.limit && point.isWhole ? outsideOf(runs, rules.limit.p99Us) : null
    if (outside !== null) markOutside(point, outside)
  }
  const curves = Map.groupBy(points, ({ part, steps }) => JSON.stringify([part, steps.slice(1)]))
  if (endsWithAnswer(rules)) for (const search of curves.values()) markRefuted(search)
  // Every turn must meet the limits, so each has a point that answers for it.
  const rivals = Map.groupBy(points, ({ part, steps }) => JSON.stringify([part, turnsIn(steps)]))
  for (const own of rivals.values()) choose(own, headline ?? '', rules)
  addScaling(points)
  return wanted
}

/**
 * Such steps are compared by their throughput. The smallest size nearly always has the most operations per second, and a rate in bytes
 * asks for an answer in bytes.
 */
function isAboutBytes({ setting, value }: Point['steps'][number]): boolean {
  return setting === 'size' || setting === 'block_size' || (setting === 'io_rate' && value.endsWith('B/s'))
}

function markOutside(point: Point, outside: Outside): void {
  point.outside = describeOutside(outsideValues(outside))
  point.outsideBy = outside
}

/** Since format 5, the last step of a search measures its answer again. */
function endsWithAnswer({ limit, excusedIn }: CurveRules): boolean {
  return limit?.isSearch === true && excusedIn !== null
}

function markRefuted(search: readonly Point[]): void {
  const steps = search.filter(({ role, isWhole }) => role === 'answer' && isWhole)
  const tried = steps.map((point) => {
    const { ioRate = 0, members = [], missing = [] } = point.results.at(-1) ?? {}
    const isWithin = point.outside === undefined
    const agents = workersIn(members, point).filter((name) => !(isWithin && missing.includes(name)))
    return { point, isWithin, total: ioRate * agents.length }
  })
  for (const { point } of tried.filter(isRefuted)) markOutside(point, point.outsideBy ?? { why: 'refuted' })
}

/** With `steps: { agents }`, only the first members work. */
function workersIn(members: readonly string[], { steps }: Point): string[] {
  return members.slice(0, Number(steps.find(({ setting }) => setting === 'agents')?.value ?? members.length))
}

function runOf(result: StageSummary, point: Point, { excusedIn }: CurveRules): StepRun {
  const expected = workersIn(result.members, point).filter((name) => excusedIn?.(result).includes(name) === false)
  return {
    workers: expected.map((name) => {
      const { status, late, hungMs } = result.agents.find((one) => one.name === name) ?? {}
      return { name, isDone: result.counted.includes(name) && status === 'ok' && !late, hungMs }
    }),
    p99Us: readingIn(result.metrics, 'p99')?.value ?? null,
    errorShare: (readingIn(result.metrics, 'errors')?.value ?? 0) / 100,
    isBelowRate: isBelowRate(result.causes),
  }
}

/**
 * Marks the point that answers for the part. With a limit, that is the best step within it, and there may be none. Otherwise it is the
 * best knee of its curves, or without one the best step.
 */
function choose(part: readonly Point[], headline: string, rules: CurveRules): void {
  const { limit, latency } = rules
  const wanted = part.filter(({ role }) => role === 'answer')
  const whole = wanted.some(({ isWhole }) => isWhole) ? wanted.filter(({ isWhole }) => isWhole) : wanted
  const usable = whole.filter(({ outside }) => outside === undefined)
  const sign = metricOf(headline)?.better === 'lower' ? -1 : 1
  const score = ({ metrics }: Point): number => sign * (readingIn(metrics, headline)?.value ?? -sign * Number.MAX_VALUE)
  const bestOf = (points: readonly Point[]): Point[] => points.toSorted((a, b) => score(b) - score(a)).slice(0, 1)
  const curves = Map.groupBy(usable, ({ steps }) => JSON.stringify(steps.slice(1)))
  // A knee weighs rate against latency, which says nothing about other headlines.
  const hasKnee = limit === undefined && (headline === 'ops' || headline === 'throughput')
  const best = [...curves.values()].flatMap((curve) => {
    if (endsWithAnswer(rules)) return curve.slice(-1)
    const knee = hasKnee ? kneeOf(curve, headline, latency) : undefined
    if (knee === undefined) return bestOf(curve)
    knee.isKnee = true
    return [knee]
  })
  for (const point of bestOf(best)) point.isChosen = true
}

/**
 * The step that gets most of the highest rate with little of the highest latency: the largest difference between the two shares.
 * None if that is the last step, because a higher load might be better still.
 */
function kneeOf(curve: readonly Point[], headline: string, latency: string): Point | undefined {
  const measured = curve.flatMap((point) => {
    const [rate, delay] = [headline, latency].map((name) => readingIn(point.metrics, name)?.value)
    const { counted = [], partial = [] } = point.results.at(-1) ?? {}
    // A lost agent takes its load with it, so rates are those of one agent, unless their number is the setting.
    const agents = point.steps[0]?.setting === 'agents' ? 1 : Math.max(1, counted.length + partial.length)
    return rate === undefined || delay === undefined ? [] : [{ point, rate: rate / agents, delay }]
  })
  const fastest = Math.max(...measured.map(({ rate }) => rate))
  const slowest = Math.max(...measured.map(({ delay }) => delay))
  const gains = measured.map(({ rate, delay }) => rate / fastest - delay / slowest)
  const knee = gains.indexOf(Math.max(...gains))
  return measured.length < KNEE_STEPS_MIN || knee === measured.length - 1 ? undefined : measured[knee]?.point
}

/** Compares each step with the one that has the fewest agents and otherwise the same settings. Steps that lack work are left out. */
function addScaling(points: readonly Point[]): void {
  const measured = points.flatMap((point) => {
    const agents = point.steps.find(({ setting }) => setting === 'agents')?.value
    const rate = readingIn(point.metrics, 'ops')?.value
    const lacksWork = point.results.some(({ missing, partial }) => missing.length + partial.length > 0)
    const isComparable = agents !== undefined && point.role === 'answer' && point.isWhole && !lacksWork
    return isComparable && rate ? [{ point, agents: Number(agents), rate }] : []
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
