/** Makes the answer of each stage from its iterations: the median, the steady window, the knee. Then the verdict. Pure. */

import { countsInTotals } from '../../../io/mod.ts'
import {
  type Answer,
  type Claim,
  countsWaiting,
  describeCause,
  diagnose,
  FINDINGS,
  firstExpected,
  headlineOf,
  type IterationOutline,
  isMeasurement,
  isNarrow,
  joinClaims,
  metricOf,
  type Reading,
  type RunSummary,
  ruleOf,
  type StageDiagnostic,
  type StageOutline,
  type StageSummary,
  type Verdict,
  verdictOf,
} from '../../model/mod.ts'
import { medianOf, sum } from '../../shared/numbers.ts'
import { completeRun } from '../checks/complete.ts'
import { type Gaps, judgeExpectations, keyOf, recordedClaims } from '../checks/expectations.ts'
import type { Checked } from '../checks/iteration.ts'
import type { Scaled } from '../checks/limit-evidence.ts'
import { measuredDiagnostics, slowIn } from '../checks/measured.ts'
import { checksOfStage } from '../checks/stage-checks.ts'
import { withinLimit } from '../checks/within-limit.ts'
import { bottlenecksOf } from '../diagnosis/judge.ts'
import { type CurveRules, chooseAmong, type Point } from '../figures/curves.ts'
import { describeUnsteady, steadinessOf } from '../figures/steady.ts'
import { type Circumstances, disturbancesOf, excusesIn, type MetLimit, problemsOf } from '../timeline/excuses.ts'
import { withFormerTimeline } from '../timeline/former.ts'

/** For a stage that the outline doesn't know, and for a plan that only prepares or cleans up. */
const USUAL_METRICS = ['ops', 'throughput', 'p99']

interface Iteration extends IterationOutline {
  /** A copy, which gets what its stage concludes. */
  readonly result: StageSummary
}

/**
 * Adds what follows from the measurements: answers, the diagnostics of whole stages, checks, and the verdict. It also takes a
 * summary that has these already, and makes them again.
 */
export function conclude(run: Omit<RunSummary, keyof Conclusions | 'verdict'>): RunSummary {
  const outlined = new Map(run.outline.stages.flatMap((one) => one.iterations.map(({ sequence }) => [sequence, one])))
  const stages = run.stages
    .map((stage) => (run.format < 5 ? withFormerTimeline(stage, outlined.get(stage.sequence)) : stage))
    .map((stage) => ({ ...stage, diagnostics: [...stage.diagnostics] }))
  const planned = [...run.outline.stages, ...stages.filter(({ sequence }) => !outlined.has(sequence)).map(outlineOf)]
  const hasLoad = planned.some(({ metrics }) => metrics.length > 0)
  const whole: Run = {
    bySequence: new Map(stages.map((stage) => [stage.sequence, stage])),
    losses: stages.filter(({ killed, returned }) => killed !== undefined || returned !== undefined),
    isRecorded: run.format < 3,
    hasHeadlines: run.format >= 4,
    countsWaiting: countsWaiting(run.format),
    latency: run.format < 4 ? 'mean' : 'p99',
    targets: run.outline.targets ?? [],
    away: run.away ?? [],
  }
  const concluded = planned.map((stage) => concludeStage(stage, hasLoad ? stage.metrics : USUAL_METRICS, whole))
  const ofStages = concluded.flatMap(({ checks }) => checks)
  const checks = [...joinClaims(null, completeRun({ ...run, stages }, ofStages)), ...ofStages]
  const answers = concluded.flatMap(({ answers }) => answers)
  const disturbances = concluded.flatMap((one) => one.disturbances).sort((a, b) => a.sequence - b.sequence)
  return {
    ...run,
    stages,
    verdict: verdictOf(checks, run.status),
    answers,
    disturbances,
    checks,
    ...bottlenecksOf(run),
  }
}

type Conclusions = Pick<RunSummary, 'answers' | 'checks' | 'disturbances'>

/** Older formats keep the knee that their runs had, which was judged by the mean. */
interface Run extends Pick<CurveRules, 'latency'> {
  readonly bySequence: ReadonlyMap<number, StageSummary>
  /** The iterations at whose barrier `--kill` ended an agent, or an agent came back. */
  readonly losses: readonly StageSummary[]
  /** Its expectations can't be judged again. */
  readonly isRecorded: boolean
  /** Older formats keep the order of metrics that they were released with. */
  readonly hasHeadlines: boolean
  /** Older formats keep the steps that they chose, and the median of `max` and `errors`. */
  readonly countsWaiting: boolean
  readonly targets: readonly string[]
  readonly away: NonNullable<RunSummary['away']>
}

/** `metrics`: those that the stage is judged by; none if it only sets up. */
function concludeStage(stage: StageOutline, metrics: string[], run: Run): Conclusions {
  const iterations = stage.iterations.flatMap((one) => {
    const result = run.bySequence.get(one.sequence)
    return result === undefined ? [] : [{ ...one, result }]
  })
  for (const { result } of iterations) result.type = stage.type
  const lacking = stage.iterations.filter(({ sequence }) => !run.bySequence.has(sequence)).map(({ name }) => name)
  const results = iterations.map(({ result }) => result).filter(({ skipped }) => skipped === '')
  const points = metrics.length === 0 ? [] : pointsOf(stage, iterations, run)
  const { limit } = stage
  const excusedIn = (one: StageSummary) => excusesIn(one, run.losses).excused
  const wanted = chooseAmong(points, metrics, {
    limit,
    latency: run.latency,
    excusedIn: run.countsWaiting ? excusedIn : null,
  })
  const chosen = points.filter(({ isChosen }) => isChosen)
  const answering = new Set(chosen.flatMap((point) => point.results))
  for (const one of answering)
    note(
      one,
      FINDINGS.flatMap((kind) => kind.diagnoseChosen?.(one) ?? []),
    )
  const limited = limit === undefined ? [] : withinLimit(limit, points, wanted, lacking.length > 0)
  const isUnanswered = limited.some(({ result }) => result === 'broken')
  const gaps = { lacking, excusedIn, isUnanswered, scaled: scaledIn(stage, points) }
  // Without an answer, the problems of these steps say why there is none.
  const overloaded = chosen.length === 0 ? [] : points.filter(({ outside }) => outside !== undefined)
  const bounds = chosen.flatMap((answer) => {
    const curve = overloaded.filter((one) => one.part === answer.part && one.steps[1]?.value === answer.steps[1]?.value)
    return [curve.find((one) => points.indexOf(one) > points.indexOf(answer)), curve.at(-1)]
  })
  const expected = run.isRecorded ? recordedClaims(stage.expect, results) : judgeInto(results, stage, chosen, gaps)
  // An agent can also be lost at the barrier of a step that was left out.
  const eventful = iterations.filter(({ result }) => result.skipped === '' || result.outcome !== 'complete')
  const limits = metLimits(stage, expected)
  const disturbances: RunSummary['disturbances'] = []
  const checked = eventful.map(({ result, ...planned }): Checked => {
    const excuses = excusesIn(result, run.losses)
    const overload = overloaded.find(({ all }) => all.includes(result))
    const given: Circumstances = { ...excuses, limits, isOverloaded: overload !== undefined }
    const problems = problemsOf(result, given)
    const asked = result.diagnostics.filter((one) => !problems.includes(one))
    disturbances.push(...disturbancesOf(result, given, run.away))
    const hasFigures = metrics.length > 0 && planned.role !== 'setup' && result.skipped === ''
    return {
      ...{ result, stage, planned, ...excuses, targets: run.targets },
      isMeasured: hasFigures && isMeasurement(result) && !onlyCleans(stage, result),
      isChosen: answering.has(result),
      isDisturbed: overload === undefined && asked.some(({ code }) => ruleOf(code)?.tells !== 'absence'),
      ...(overload && { overload: { isBound: bounds.includes(overload) } }),
      problems,
    }
  })
  const checks = checksOfStage({ stage, iterations: checked, lacking, expected: [...expected, ...limited] })
  const answers = answerOf(stage, { points, wanted, results, limited, verdict: verdictOf(checks) }, run)
  return { answers, checks, disturbances }
}

function scaledIn({ iterations }: StageOutline, points: readonly Point[]): Scaled[] {
  return iterations
    .filter(({ role, steps }) => role === 'answer' && steps.some(({ setting }) => setting === 'agents'))
    .map(({ part, steps }) => {
      const point = points.find(
        (one) => one.role === 'answer' && one.part === part && JSON.stringify(one.steps) === JSON.stringify(steps),
      )
      return { steps, efficiency: point?.scaling?.efficiency }
    })
}

/** `expected`: the claims of the stage's expectations. */
function metLimits({ expect }: StageOutline, expected: readonly Claim[]): MetLimit[] {
  return expect.flatMap((one) => {
    const own = expected.filter(({ name }) => name === keyOf(one))
    const isMet = own.length > 0 && own.every(({ result }) => result === 'held')
    const isOfPauses = (one.metric === 'pause' || one.metric === 'recovery') && one.side === 'below'
    return isMet && isOfPauses ? { op: one.op, ms: 1000 * one.limit } : []
  })
}

/** A cleanup by itself shows its figures, but its verdict only says whether the objects are gone. */
function onlyCleans({ metrics }: StageOutline, { ops }: StageSummary): boolean {
  return metrics.length === 0 && ops.length > 0 && ops.every(({ op }) => op === 'delete')
}

/** Returns the claims of the stage's expectations, and writes the same into `expectations` of its iterations. */
function judgeInto(
  results: readonly StageSummary[],
  stage: StageOutline,
  chosen: readonly Point[],
  gaps: Gaps,
): Claim[] {
  const judged = judgeExpectations([...stage.expect, ...(stage.limits ?? []).filter(isNarrow)], chosen, gaps)
  for (const result of results)
    result.expectations = judged.filter(({ into }) => into === result).map(({ entry }) => entry)
  return judged.map(({ claim }) => claim)
}

/** Adds diagnostics that the iteration doesn't have yet. */
function note({ diagnostics }: StageSummary, found: readonly StageDiagnostic[]): void {
  const keyOf = ({ code, agents }: StageDiagnostic): string => JSON.stringify([code, agents])
  const known = new Set(diagnostics.map(keyOf))
  diagnostics.push(...found.filter((one) => !known.has(keyOf(one))))
}

function outlineOf({ sequence, name, policy }: StageSummary): StageOutline {
  const iteration = { sequence, name, optional: false, policy, part: name, steps: [], repeat: null }
  const iterations = [
    { ...iteration, role: 'answer' as const, expectedSeconds: null, isUneven: false, description: '' },
  ]
  return { name, type: '', metrics: USUAL_METRICS, steady: null, expect: [], iterations }
}

interface Concluded {
  readonly points: readonly Point[]
  readonly wanted: readonly string[]
  /** The iterations that ran. */
  readonly results: readonly StageSummary[]
  /** The claims about the limit of its curve. */
  readonly limited: readonly Claim[]
  readonly verdict: Verdict
}

/** None if nothing was measured and nothing is expected. */
function answerOf(
  stage: StageOutline,
  { points, wanted, results: ran, limited, verdict }: Concluded,
  run: Run,
): Answer[] {
  const chosen = worstOfTurns(
    points.filter(({ isChosen }) => isChosen),
    run,
  )
  const expectations = ran.flatMap((one) => one.expectations)
  const readings = chosen.flatMap(({ metrics }) => metrics)
  if (points.every(({ metrics }) => metrics.length === 0) && expectations.length === 0) return []
  const names = new Set(points.flatMap(({ metrics }) => metrics.map(({ name }) => name)))
  const special = [...names].filter((name) => metricOf(name)?.ofOp === undefined && !metricOf(name)?.isSecondary)
  const main = [...new Set([...wanted.filter((name) => names.has(name)), ...special])]
  // The first expectation, or the kind's own metric, may be about a later part.
  const heads = (run.hasHeadlines ? chosen : []).flatMap((point) => headlineOf(point, main, stage.expect) ?? [])
  const asked = [firstExpected(stage.expect)?.metric, ...main.slice(0, 1).filter((name) => special.includes(name))]
  const [headline] = [...asked.flatMap((metric) => heads.filter(({ name }) => name === metric)), ...heads]
  const rank = (one: Reading): number =>
    one === headline ? -1 : main.includes(one.name) ? main.indexOf(one.name) : main.length
  const answer: Answer = {
    name: stage.name,
    type: stage.type,
    sequences: ran.map(({ sequence }) => sequence),
    verdict,
    metrics: readings.toSorted((a, b) => rank(a) - rank(b)),
    text:
      FINDINGS.map((kind) => kind.answer?.(ran) ?? '').join('') || limited.map((one) => describeCause(one)).join('. '),
    main,
    expectations,
    points: points.map(({ role: _, results: __, all: ___, ...point }) => point),
  }
  return [answer]
}

/** One point for each part. Only a part with turns has several chosen points. */
function worstOfTurns(chosen: readonly Point[], { countsWaiting }: Run): Point[] {
  return [...Map.groupBy(chosen, ({ part }) => part).values()].flatMap((own) => {
    const turns = own.map(({ metrics, results }) => ({ metrics, name: results[0]?.name ?? '' }))
    return own.slice(0, 1).map((first) => ({ ...first, metrics: joinReadings(turns, countsWaiting, true) }))
  })
}

function pointsOf(stage: StageOutline, iterations: readonly Iteration[], run: Run): Point[] {
  const groups = Map.groupBy(
    iterations.filter(({ role }) => role !== 'setup'),
    ({ part, steps, repeat }) => JSON.stringify([part, steps, repeat?.word]),
  )
  const points: Point[] = []
  for (const group of groups.values()) {
    const [first] = group.filter(({ result }) => result.skipped === '')
    if (first !== undefined) points.push({ ...pointOf(stage, first, group, run), all: ranAt(first, iterations) })
    // In a curve, `ended` is about its steps, not about the rounds of one step.
    if (first?.repeat?.word === 'round' && first.steps.length > 0) continue
    const last = points.findLast(({ part }) => part === group[0]?.part)
    if (last !== undefined) last.ended ||= group.find(({ result }) => result.skipped !== '')?.result.skipped ?? ''
  }
  return points
}

function ranAt({ part, steps }: Iteration, iterations: readonly Iteration[]): StageSummary[] {
  const step = JSON.stringify(steps)
  const same = iterations.filter(
    (one) => one.part === part && one.role !== 'setup' && JSON.stringify(one.steps) === step,
  )
  return same.map(({ result }) => result).filter(({ skipped }) => skipped === '')
}

function pointOf(
  stage: StageOutline,
  { part, steps, repeat, role }: Iteration,
  group: readonly Iteration[],
  run: Run,
): Omit<Point, 'all'> {
  const ran = group.map(({ result }) => result).filter(({ skipped }) => skipped === '')
  for (const one of ran.filter(isMeasurement)) note(one, measuredDiagnostics(one))
  const whole = ran.filter(({ outcome }) => outcome === 'complete' || outcome === 'degraded')
  const rule = repeat?.word === 'round' && whole.length > 0 ? stage.steady : null
  // Before it is steady, storage is often faster than it can stay.
  const results = whole.length === 0 ? ran : rule === null ? whole : whole.slice(-rule.window)
  const metrics = joinReadings(results, run.countsWaiting)
  const steady = rule === null ? null : steadinessOf(whole.map(rateOf), rule)
  const last = whole.at(-1)
  if (last !== undefined && repeat !== null) last.repeated = { runs: results.length, ops: spreadsOf(results) }
  if (last !== undefined && steady !== null) {
    last.steady = { rounds: whole.length, window: steady.window, isSteady: steady.isSteady }
    // Until the last round has run, it may still become steady.
    const isOver = stage.iterations.findLast((one) => isSamePoint(one, group[0]))?.sequence === group.at(-1)?.sequence
    if (isOver && !steady.isSteady) {
      note(last, [diagnose('NOT_STEADY', { rounds: whole.length, reason: describeUnsteady(steady) })])
    }
  }
  const ioRate = ran.find((one) => one.ioRate !== undefined)?.ioRate
  const slow = slowIn(results)
  return {
    part,
    steps: steps.map((step, at) => (at === 0 && ioRate !== undefined ? { ...step, value: String(ioRate) } : step)),
    repeat: repeat?.word ?? null,
    sequences: ran.map(({ sequence }) => sequence),
    counted: results.map(({ sequence }) => sequence),
    isWhole: whole.length > 0,
    isChosen: false,
    isKnee: false,
    metrics,
    steady,
    ended: '',
    ...(slow.length === 0 ? {} : { slow }),
    role,
    results,
  }
}

function isSamePoint(a: IterationOutline, b: IterationOutline | undefined): boolean {
  return a.part === b?.part && a.repeat?.word === b.repeat?.word && JSON.stringify(a.steps) === JSON.stringify(b.steps)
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
 * The median counts, so that one unusual iteration changes nothing, unless the metric asks for the worst. `countsWaiting`: see that
 * function. `isWorst`: the worst counts for all metrics.
 */
export function joinReadings(
  results: readonly Pick<StageSummary, 'name' | 'metrics'>[],
  countsWaiting: boolean,
  isWorst = false,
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
    const takesWorst = isWorst || (metric?.takesWorst && (countsWaiting || !isOfOps))
    const worst = readings.find(({ value }) => value === (metric?.better === 'higher' ? lowest : highest)) ?? first
    const worstIn = worst.worstIn ?? results.find(({ metrics }) => metrics.includes(worst))?.name
    return [
      {
        ...worst,
        value: takesWorst ? worst.value : median,
        ...(takesWorst && countsWaiting && lowest < highest ? { worstIn } : {}),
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
