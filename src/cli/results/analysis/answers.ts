/** Makes the answer of each stage from its iterations: the median, the steady window, the knee. Then the verdict. Pure. */

import { countsInTotals } from '../../../io/mod.ts'
import {
  type Answer,
  type AnswerPoint,
  diagnose,
  FINDINGS,
  type IterationOutline,
  metricOf,
  type Reading,
  type RunSummary,
  readingIn,
  type StageOutline,
  type StageSummary,
  verdictOfRun,
  verdictOfStage,
  worstOf,
} from '../../model/mod.ts'
import { medianOf, sum } from '../../shared/numbers.ts'
import { measuredDiagnostics } from './doubts.ts'
import { judgeExpectations } from './expectations.ts'
import { describeUnsteady, steadinessOf } from './steady.ts'

/** For a stage that the outline doesn't know, and for a plan that only prepares or cleans up. */
const USUAL_METRICS = ['ops', 'throughput', 'p99']
/** Fewer steps have no shape. */
const KNEE_STEPS_MIN = 3

interface Iteration extends IterationOutline {
  /** A copy, which gets what its stage concludes. */
  readonly result: StageSummary
}

interface Point extends AnswerPoint {
  readonly role: IterationOutline['role']
  /** The iterations in `counted`. */
  readonly results: readonly StageSummary[]
}

/** Adds what follows from the measurements: answers, expectations, the diagnostics of whole stages, and the verdict. */
export function conclude(run: Omit<RunSummary, 'answers' | 'verdict'>): RunSummary {
  const stages = run.stages.map((stage) => ({ ...stage, diagnostics: [...stage.diagnostics] }))
  const bySequence = new Map(stages.map((stage) => [stage.sequence, stage]))
  const outlined = new Set(run.outline.stages.flatMap(({ iterations }) => iterations.map(({ sequence }) => sequence)))
  const planned = [...run.outline.stages, ...stages.filter(({ sequence }) => !outlined.has(sequence)).map(outlineOf)]
  const hasLoad = planned.some(({ metrics }) => metrics.length > 0)
  const answers = planned.flatMap((stage) => {
    const iterations = stage.iterations.flatMap((one) => {
      const result = bySequence.get(one.sequence)
      return result === undefined ? [] : [{ ...one, result }]
    })
    for (const { result } of iterations) result.type = stage.type
    if (hasLoad) return stage.metrics.length === 0 ? [] : answerOf(stage, iterations)
    return answerOf({ ...stage, metrics: USUAL_METRICS }, iterations)
  })
  return { ...run, stages, verdict: verdictOfRun({ ...run, stages }), answers }
}

function outlineOf({ sequence, name, policy }: StageSummary): StageOutline {
  const iteration = { sequence, name, optional: false, policy, part: name, steps: [], repeat: null }
  const iterations = [
    { ...iteration, role: 'answer' as const, expectedSeconds: null, isUneven: false, description: '' },
  ]
  return { name, type: '', metrics: USUAL_METRICS, steady: null, expect: [], iterations }
}

/** None if nothing was measured and nothing is expected. */
function answerOf(stage: StageOutline, iterations: readonly Iteration[]): Answer[] {
  const points = pointsOf(stage, iterations)
  // The smallest block nearly always has the most operations per second, so block sizes are compared by their throughput.
  const variesSize = points.some(({ steps }) => steps.some(({ setting }) => setting === 'block_size'))
  const wanted = variesSize && stage.metrics[0] === 'ops' ? ['throughput', ...stage.metrics] : stage.metrics
  const headline = wanted.find((name) => points.some(({ metrics }) => readingIn(metrics, name) !== undefined))
  for (const part of Map.groupBy(points, ({ part }) => part).values()) choose(part, headline ?? '')
  const chosen = points.filter(({ isChosen }) => isChosen)
  for (const [point, expectations] of judgeExpectations(stage.expect, chosen)) {
    const last = point.results.at(-1)
    if (last !== undefined) last.expectations = expectations
  }
  for (const one of chosen.flatMap(({ results }) => results)) {
    one.diagnostics.push(...FINDINGS.flatMap((kind) => kind.diagnoseChosen?.(one) ?? []))
  }
  const ran = iterations.filter(({ result }) => result.skipped === '').map(({ result }) => result)
  const expectations = ran.flatMap((one) => one.expectations)
  const readings = chosen.flatMap(({ metrics }) => metrics)
  if (points.every(({ metrics }) => metrics.length === 0) && expectations.length === 0) return []
  const names = new Set(points.flatMap(({ metrics }) => metrics.map(({ name }) => name)))
  const special = [...names].filter((name) => metricOf(name)?.ofOp === undefined && !metricOf(name)?.isSecondary)
  const main = [...new Set([...wanted.filter((name) => names.has(name)), ...special])]
  const rank = ({ name }: Reading): number => (main.includes(name) ? main.indexOf(name) : main.length)
  const answer: Answer = {
    name: stage.name,
    type: stage.type,
    sequences: ran.map(({ sequence }) => sequence),
    verdict: worstOf(ran.map(verdictOfStage)),
    metrics: readings.toSorted((a, b) => rank(a) - rank(b)),
    text: FINDINGS.map((kind) => kind.answer?.(ran) ?? '').join(''),
    main,
    expectations,
    points: points.map(({ role: _, results: __, ...point }) => point),
  }
  return [answer]
}

function pointsOf(stage: StageOutline, iterations: readonly Iteration[]): Point[] {
  const groups = Map.groupBy(
    iterations.filter(({ role }) => role !== 'setup'),
    ({ part, steps, repeat }) => JSON.stringify([part, steps, repeat?.word]),
  )
  const points: Point[] = []
  for (const group of groups.values()) {
    const [first] = group.filter(({ result }) => result.skipped === '')
    if (first !== undefined) points.push(pointOf(stage, first, group))
    // In a curve, `ended` is about its steps, not about the rounds of one step.
    if (first?.repeat?.word === 'round' && first.steps.length > 0) continue
    const last = points.findLast(({ part }) => part === group[0]?.part)
    if (last !== undefined) last.ended ||= group.find(({ result }) => result.skipped !== '')?.result.skipped ?? ''
  }
  return points
}

function pointOf(stage: StageOutline, { part, steps, repeat, role }: Iteration, group: readonly Iteration[]): Point {
  const ran = group.map(({ result }) => result).filter(({ skipped }) => skipped === '')
  for (const one of ran) one.diagnostics.push(...measuredDiagnostics(one))
  const whole = ran.filter(({ outcome }) => outcome === 'complete' || outcome === 'degraded')
  const rule = repeat?.word === 'round' && whole.length > 0 ? stage.steady : null
  // Before it is steady, storage is often faster than it can stay.
  const results = whole.length === 0 ? ran : rule === null ? whole : whole.slice(-rule.window)
  const metrics = joinReadings(results)
  const steady = rule === null ? null : steadinessOf(whole.flatMap(rateOf), rule)
  const last = whole.at(-1)
  if (last !== undefined && repeat !== null) last.repeated = { runs: results.length, ops: spreadsOf(results) }
  if (last !== undefined && steady !== null) {
    last.steady = { rounds: whole.length, window: steady.window, isSteady: steady.isSteady }
    // Until the last round has run, it may still become steady.
    const isOver = stage.iterations.findLast((one) => isSamePoint(one, group[0]))?.sequence === group.at(-1)?.sequence
    if (isOver && !steady.isSteady) {
      last.diagnostics.push(diagnose('NOT_STEADY', { rounds: whole.length, reason: describeUnsteady(steady) }))
    }
  }
  return {
    part,
    steps,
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
  }
}

function isSamePoint(a: IterationOutline, b: IterationOutline | undefined): boolean {
  return a.part === b?.part && a.repeat?.word === b.repeat?.word && JSON.stringify(a.steps) === JSON.stringify(b.steps)
}

/** Operations per second of one agent, as the members calculated it from the reports that came in time. None without operations. */
function rateOf({ agents, counted, partial }: StageSummary): number[] {
  const loads = agents
    .filter(({ name, late }) => !late && (counted.includes(name) || partial.includes(name)))
    .map(({ ops, seconds }) => ({ seconds, ops: sum(ops, ({ op, count }) => (countsInTotals(op) ? count : 0)) }))
    .filter(({ ops }) => ops > 0)
  if (loads.length === 0) return []
  return [sum(loads, ({ ops }) => ops) / Math.max(...loads.map(({ seconds }) => seconds)) / loads.length]
}

/** The median counts, so that one unusual iteration changes nothing. */
export function joinReadings(results: readonly StageSummary[]): Reading[] {
  const groups = Map.groupBy(
    results.flatMap(({ metrics }) => metrics),
    ({ name, op }) => `${name} ${op}`,
  )
  return [...groups.values()].flatMap((readings) => {
    const [first] = readings
    if (first === undefined || readings.length === 1) return readings
    const { median, lowest, highest } = spreadOf(readings.map(({ value }) => value))
    const metric = metricOf(first.name)
    const worst = metric?.better === 'higher' ? lowest : highest
    return [{ ...first, value: metric?.takesWorst ? worst : median, lowest, highest }]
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

/** Marks the knee of each curve, and the point that answers for the part: the best knee, or without one the best step. */
function choose(part: readonly Point[], headline: string): void {
  const wanted = part.some(({ role }) => role === 'answer') ? part.filter(({ role }) => role === 'answer') : []
  const usable = wanted.some(({ isWhole }) => isWhole) ? wanted.filter(({ isWhole }) => isWhole) : wanted
  const sign = metricOf(headline)?.better === 'lower' ? -1 : 1
  const score = ({ metrics }: Point): number => sign * (readingIn(metrics, headline)?.value ?? -sign * Number.MAX_VALUE)
  const bestOf = (points: readonly Point[]): Point[] => points.toSorted((a, b) => score(b) - score(a)).slice(0, 1)
  const curves = Map.groupBy(usable, ({ steps }) => JSON.stringify(steps.slice(1)))
  const best = [...curves.values()].flatMap((curve) => {
    // A knee weighs rate against latency, which says nothing about other headlines.
    const knee = headline === 'ops' || headline === 'throughput' ? kneeOf(curve, headline) : undefined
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
function kneeOf(curve: readonly Point[], headline: string): Point | undefined {
  const measured = curve.flatMap((point) => {
    const [rate, mean] = [headline, 'mean'].map((name) => readingIn(point.metrics, name)?.value)
    const { counted = [], partial = [] } = point.results.at(-1) ?? {}
    // A lost agent takes its load with it, so rates are those of one agent, unless their number is the setting.
    const agents = point.steps[0]?.setting === 'agents' ? 1 : Math.max(1, counted.length + partial.length)
    return rate === undefined || mean === undefined ? [] : [{ point, rate: rate / agents, mean }]
  })
  const fastest = Math.max(...measured.map(({ rate }) => rate))
  const slowest = Math.max(...measured.map(({ mean }) => mean))
  const gains = measured.map(({ rate, mean }) => rate / fastest - mean / slowest)
  const knee = gains.indexOf(Math.max(...gains))
  return measured.length < KNEE_STEPS_MIN || knee === measured.length - 1 ? undefined : measured[knee]?.point
}
