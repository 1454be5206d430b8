/** From the figures and timelines of a run to its verdict. `concludeStage` has the steps, in their order. Pure. */

import { isAboutPuts } from '../../criteria/causes/puts.ts'
import {
  type Cause,
  causeOf,
  checksFrom,
  demandsRate,
  FINDINGS,
  inputOf,
  isMeasurement,
  isNarrow,
  type MetricExpectation,
  type RunSummary,
  resultOf,
  rowOf,
  type StageOutline,
  type StageSummary,
  verdictOf,
  withAdviceFor,
} from '../../criteria/mod.ts'
import { chaosCauses } from '../checks/chaos.ts'
import { runCompletenessCauses } from '../checks/complete.ts'
import { appliesToEachStep, type Gaps, isAbout, judgeExpectations, keyOf } from '../checks/expectations.ts'
import { hostCausesIn } from '../checks/hosts/causes.ts'
import type { Checked } from '../checks/iteration.ts'
import { leftCauses } from '../checks/left.ts'
import type { Scaled } from '../checks/limit-evidence.ts'
import { lastLoadIfUnverified, measuredCauses, slowIn } from '../checks/measured.ts'
import { nothingMeasured } from '../checks/nothing-measured.ts'
import { wasRateHeldUp } from '../checks/own-waits.ts'
import { removalCauses } from '../checks/removal.ts'
import { checksOfStage, concernsAnswer, isToldByPeak } from '../checks/stage-checks.ts'
import { lackingStepIn, withinLimitCauses } from '../checks/within-limit.ts'
import { bottlenecksOf } from '../diagnosis/bottlenecks.ts'
import { wasThrottled } from '../figures/busy.ts'
import { answersOfEachSize, chooseRateSteps, chooseSteps, isSearch, stepsForRate } from '../figures/curves.ts'
import type { Measurement } from '../figures/measurement.ts'
import { type Iteration, pointKeyOf, pointsOf } from '../figures/points.ts'
import { describeUnsteady } from '../figures/steady.ts'
import { exceedsErrorShare } from '../figures/step-load.ts'
import { type Circumstances, disturbancesOf, excuseOf, lossesIn, type MetLimit } from '../timeline/excuses.ts'
import { answerOf } from './answers.ts'
import { showBrokenLimits, standingIn } from './earlier-attempts.ts'
import { markPeaks } from './peaks.ts'

/** The metrics for a stage that the outline doesn't know, and for a plan that only prepares or cleans up. */
const USUAL_METRICS = ['ops', 'throughput', 'p99']

type Conclusions = Pick<RunSummary, 'answers' | 'checks' | 'disturbances'>

/** What each stage needs to know about its run. */
interface Run {
  /** The iterations that have results. */
  readonly bySequence: ReadonlyMap<number, StageSummary>
  /** The iterations at whose barrier `--kill` ended an agent, or an agent came back. */
  readonly losses: readonly StageSummary[]
  /** The causes about slow and failing hosts and endpoints, by sequence. The iterations of one load may be in several stages. */
  readonly hostCauses: ReadonlyMap<number, readonly Cause[]>
  /** The host of each agent. */
  readonly hosts: ReadonlyMap<string, string>
  /** The stages of the plan. */
  readonly planned: readonly StageOutline[]
  readonly outline: RunSummary['outline']
  /** The URIs of the plan's storage. */
  readonly targets: readonly string[]
  /** The earlier attempts of a resumed run. */
  readonly resumed: NonNullable<RunSummary['resumed']>
  /** The absences of agents that barriers have timed. */
  readonly away: NonNullable<RunSummary['away']>
}

/**
 * Judges a run, and returns its summary with the answers, the checks and the verdict. It also takes a summary that has these already, and
 * makes them again.
 */
export function conclude(run: Omit<RunSummary, keyof Conclusions | 'verdict'>): RunSummary {
  // The steps write into these copies.
  const stages = run.stages.map((stage) => ({ ...stage }))
  const whole: Run = {
    bySequence: new Map(stages.map((stage) => [stage.sequence, stage])),
    losses: stages.filter(({ killed, delayed, returned }) => (killed ?? delayed ?? returned) !== undefined),
    hostCauses: hostCausesIn(run),
    hosts: new Map(run.machines.map(({ name, host }) => [name, host])),
    outline: run.outline,
    planned: run.outline.stages,
    targets: run.outline.targets ?? [],
    away: run.away ?? [],
    resumed: run.resumed ?? [],
  }

  const unverified = lastLoadIfUnverified({ ...run, stages })
  if (unverified !== undefined) addCauses(unverified, [causeOf('NOTHING_VERIFIED', {})])

  const last = stages.at(-1)
  if (last !== undefined) addCauses(last, removalCauses(run))

  const outlined = new Set(run.outline.stages.flatMap((one) => one.iterations.map(({ sequence }) => sequence)))
  const planned = [...run.outline.stages, ...stages.filter(({ sequence }) => !outlined.has(sequence)).map(outlineOf)]
  const hasLoad = planned.some(({ metrics }) => metrics.length > 0)
  const concluded = planned.map((stage) => concludeStage(stage, hasLoad ? stage.metrics : USUAL_METRICS, whole))

  const ofStages = concluded.flatMap(({ checks }) => checks)
  const ofRun = [
    ...runCompletenessCauses({ ...run, stages }, ofStages),
    ...chaosCauses(run),
    ...leftCauses(run.outline),
  ]
  const checks = [...checksFrom(null, ofRun), ...ofStages]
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

/**
 * Returns the answer, checks and disturbances of one stage, and writes causes and excuses into the results of its iterations.
 * `metrics`: those that the stage is judged by; none if it only sets up.
 */
function concludeStage(stage: StageOutline, metrics: string[], run: Run): Conclusions {
  const iterations = stage.iterations.flatMap((one) => {
    const result = run.bySequence.get(one.sequence)
    return result === undefined ? [] : [{ ...one, result }]
  })
  for (const { result } of iterations) result.type = stage.type
  const lacking = stage.iterations.filter(({ sequence }) => !run.bySequence.has(sequence)).map(({ name }) => name)
  const results = iterations.map(({ result }) => result).filter(({ skipped }) => skipped === '')

  // 1. Join the runs of each step into a point, and choose the points that answer for the stage.
  const { limit, stepKind, isPeak = false } = stage
  const excusedIn = (one: StageSummary) => lossesIn(one, run.losses).excused
  const points = metrics.length === 0 ? [] : pointsOf(stage, iterations)
  const wanted = chooseSteps(points, metrics, { ...stage, wholeSweep: wholeSweepOf(stage, run), excusedIn })
  if (isPeak) markPeaks(points, run.hostCauses, run.hosts)

  // 2. Compare the answer with the limits of the plan.
  const isHeldUp = points.some(({ outsideBy, results }) => outsideBy !== undefined && results.some(wasRateHeldUp))
  const limited = limit === undefined ? [] : withinLimitCauses(limit, points, wanted, lacking.length > 0 || isHeldUp)
  const isUnanswered = limited.some((cause) => resultOf(cause) === 'broken')
  const parts = Map.groupBy(points, ({ part }) => part).values()
  const lackingSteps = [...parts].flatMap((steps) => lackingStepIn(steps) ?? [])
  const gaps = {
    planned: stage.iterations,
    iterations,
    lacking,
    excusedIn,
    isUnanswered,
    lackedByStep: lackingSteps[0]?.values.missing?.toString(),
    scaled: scaledIn(stage, points),
  }
  if (stepKind === 'list' || stepKind === 'search') proveRates(points, limitsOf(stage), wanted[0] ?? '', gaps)
  for (const point of points) addCausesOfPoint(point, stage, run)
  const expected = judgeInto(results, stage, points, gaps)
  const input = inputOf(stage.type, run.outline)
  for (const { result } of iterations) result.causes = result.causes.map((cause) => withAdviceFor(input, cause))

  // 3. Excuse what the user asked for. An agent can also be lost at the barrier of a step that was left out,
  // and the plan's last step counts the puts in any case.
  const eventful = iterations.filter(
    ({ result }) => result.skipped === '' || result.outcome !== 'complete' || result.causes.some(isAboutPuts),
  )
  // A storage that refuses everything shows no limit.
  const acceptsBusy = stage.acceptsBusy === true && results.some(({ ops }) => ops.some(({ count }) => count > 0))
  const answered = { stage, points, acceptsBusy, limits: metLimits(stage, expected) }
  const excused = eventful.map((iteration) => excuseIteration(iteration, answered, run))

  // 4. All other causes make the checks, and the worst check makes the verdict.
  const standing = standingIn(stage, run.resumed, excused)
  showBrokenLimits(results, standing)
  const checks = checksOfStage({
    stage,
    input,
    iterations: excused,
    lacking,
    expected: [...expected, ...limited, ...standing, ...nothingMeasured(excused)],
  })
  const stated = limit === undefined ? lackingSteps : limited
  const answers = answerOf(stage, { points, wanted, results, stated, verdict: verdictOf(checks) })

  return { answers, checks, disturbances: excused.flatMap(({ disturbances }) => disturbances) }
}

/** Lets another step than the chosen one meet a lower limit on the rate. */
function proveRates(
  points: readonly Measurement[],
  limits: readonly MetricExpectation[],
  headline: string,
  gaps: Gaps,
): void {
  // Work that is missing elsewhere in the stage is the same for all steps, and counts when the limit is judged.
  const ofStep = { ...gaps, iterations: [], lacking: [] }

  chooseRateSteps(
    points,
    headline,
    (curve) => limits.filter((limit) => curve.some((step) => isAbout(limit, step))),
    (step, own) => judgeExpectations(own, [step], ofStep).every(({ cause }) => resultOf(cause) === 'held'),
  )
}

/** Returns the measured iterations of all stages that have this stage's `sweep` name. Empty if no other stage has it. */
function wholeSweepOf({ sweep }: StageOutline, { planned, bySequence }: Run): StageSummary[] {
  const stages = planned.filter((one) => sweep !== undefined && one.sweep === sweep)
  if (stages.length < 2) return []

  const measured = stages.flatMap(({ iterations }) => iterations).filter(({ role }) => role === 'answer')
  return measured.flatMap(({ sequence }) => bySequence.get(sequence) ?? [])
}

/** Gives the iterations of a point the causes that only a measurement has, such as a slow host. */
function addCausesOfPoint(point: Measurement, stage: StageOutline, run: Run): void {
  const ran = point.sequences.flatMap((sequence) => run.bySequence.get(sequence) ?? [])
  for (const result of ran.filter(isMeasurement)) {
    addCauses(result, [...measuredCauses(result), ...(run.hostCauses.get(result.sequence) ?? [])])
  }

  const slow = slowIn(point.results)
  if (slow.length > 0) point.slow = slow

  // Until the last round has run, it may still become steady.
  const last = point.results.at(-1)
  if (last !== undefined && point.steady?.isSteady === false && hasAllRounds(point, stage, run)) {
    addCauses(last, [causeOf('NOT_STEADY', { rounds: point.steady.rounds, reason: describeUnsteady(point.steady) })])
  }

  if (!isJudged(point)) return
  for (const result of point.results) {
    const ofKinds = FINDINGS.flatMap((kind) => kind.causesOfChosen?.(result) ?? [])
    addCauses(result, ofKinds)
  }
}

/** Tells whether a point answers for its stage, or proves its rate. */
function isJudged({ isChosen, provesRate = false }: Measurement): boolean {
  return isChosen || provesRate
}

/** Tells whether every planned round of a point has a result. */
function hasAllRounds({ planned }: Measurement, { iterations }: StageOutline, run: Run): boolean {
  const rounds = iterations.filter((one) => planned !== undefined && pointKeyOf(one) === pointKeyOf(planned))
  return rounds.every(({ sequence }) => run.bySequence.has(sequence))
}

/**
 * Appends causes to `result`, unless it has one with the same code and agents. A summary that is concluded again has these causes already.
 */
function addCauses(result: StageSummary, causes: readonly Cause[]): void {
  const subjectOf = ({ code, agents }: Cause): string => `${code} ${agents}`
  const known = new Set(result.causes.map(subjectOf))

  result.causes = [...result.causes, ...causes.filter((cause) => !known.has(subjectOf(cause)))]
}

/** A stage whose answer is chosen and judged, with what decides its excuses. */
interface AnsweredStage {
  readonly stage: StageOutline
  readonly points: readonly Measurement[]
  /** The limits on pauses and recovery that it meets. */
  readonly limits: readonly MetLimit[]
  /** Whether "busy" answers are excused: the plan accepts them, and some operations succeeded. */
  readonly acceptsBusy: boolean
}

/**
 * Sets `excuse` in the causes of an iteration's result, and returns the iteration as the checks read it, with its disturbances. This is the
 * only place that gives causes their `excuse`. Checks and reports read that mark.
 */
function excuseIteration(
  { result, ...planned }: Iteration,
  { stage, points, limits, acceptsBusy }: AnsweredStage,
  run: Run,
): Checked & Pick<RunSummary, 'disturbances'> {
  const losses = lossesIn(result, run.losses)
  const overload = overloadOf(result, stage, points)
  const isOverloaded = overload !== undefined || (acceptsBusy && wasThrottled(result))
  const given: Circumstances = { ...losses, limits, isOverloaded, acceptsBusy }

  const hasFigures = points.some(({ sequences }) => sequences.includes(result.sequence))
  const role = {
    stage,
    isMeasured: hasFigures && isMeasurement(result) && !onlyCleans(stage, result),
    isChosen: points.some((point) => isJudged(point) && point.results.includes(result)),
    ...(overload && { overload }),
  }

  result.causes = result.causes.map(({ excuse: _, ...cause }) => {
    if (isToldByPeak(cause, stage)) return { ...cause, excuse: 'overload' }

    // A `max_error_share` that the plan writes applies to overloaded steps too.
    const own =
      stage.hasErrorShare && exceedsErrorShare([cause]) ? { ...given, isOverloaded: false, acceptsBusy: false } : given
    const excuse = concernsAnswer(cause, role) ? excuseOf(cause, result, own) : 'no_answer'
    return excuse === undefined ? cause : { ...cause, excuse }
  })
  const hasResults = result.causes.some(({ code, excuse }) => excuse === 'fault' && rowOf(code)?.tells !== 'absence')

  return {
    result,
    planned,
    targets: run.targets,
    ...losses,
    ...role,
    isDisturbed: overload === undefined && hasResults,
    causes: result.causes.filter(({ excuse }) => excuse === undefined),
    disturbances: disturbancesOf(result, given, run.away),
  }
}

/**
 * Says whether an iteration's step is an overload that bounds the answer of its curve. Undefined unless the step is outside the limit of a
 * curve that has an answer, and the load was the reason.
 */
function overloadOf(result: StageSummary, stage: StageOutline, points: readonly Measurement[]): Checked['overload'] {
  const chosen = points.filter(({ isChosen }) => isChosen)
  const outside = points.filter((point) => point.outside !== undefined)
  const own = outside.find(({ all }) => all.includes(result))
  // Without an answer, the causes of such steps say why there is none.
  if (own === undefined || chosen.length === 0) return undefined

  // If 100 ops/s get "busy" answers and 1,000 get none, the load wasn't the reason. A search measures such a step again.
  if (result.failures.length > 0 && !stage.limit?.isSearch && !followsStepsWithin(own, points)) return undefined

  const isBound = chosen.some((answer) => {
    const curve = outside.filter((one) => isOnSameCurve(one, answer))
    const next = curve.find((one) => points.indexOf(one) > points.indexOf(answer))
    return own === next || own === curve.at(-1)
  })
  return { isBound }
}

/** Whether its curve has steps within the limit, and all of them come before it. */
function followsStepsWithin(step: Measurement, points: readonly Measurement[]): boolean {
  const lastWithin = points.findLastIndex(
    (one) => isOnSameCurve(one, step) && one.role === 'answer' && one.isWhole && one.outside === undefined,
  )
  return lastWithin >= 0 && lastWithin < points.indexOf(step)
}

function isOnSameCurve(a: Measurement, b: Measurement): boolean {
  return a.part === b.part && a.steps[1]?.value === b.steps[1]?.value
}

/** Returns each planned step of `steps: { agents }`, with its efficiency if it has one. */
function scaledIn({ iterations }: StageOutline, points: readonly Measurement[]): Scaled[] {
  return iterations
    .filter(({ role, steps }) => role === 'answer' && steps.some(({ setting }) => setting === 'agents'))
    .map(({ part, steps }) => {
      const point = points.find(
        (one) => one.role === 'answer' && one.part === part && JSON.stringify(one.steps) === JSON.stringify(steps),
      )
      return { steps, efficiency: point?.scaling?.efficiency }
    })
}

/** Returns the upper limits on pauses and recovery that a stage meets. `expected`: the causes of the stage's expectations. */
function metLimits({ expect }: StageOutline, expected: readonly Cause[]): MetLimit[] {
  return expect.flatMap((one) => {
    const own = expected.filter(({ check }) => check === keyOf(one))
    const isMet = own.length > 0 && own.every((cause) => resultOf(cause) === 'held')
    const isOfPauses = (one.metric === 'pause' || one.metric === 'recovery') && one.side === 'below'
    return isMet && isOfPauses ? { op: one.op, ms: 1000 * one.limit } : []
  })
}

/** Tells whether an iteration is a cleanup by itself. That shows its figures, but its verdict only says whether the objects are gone. */
function onlyCleans({ metrics }: StageOutline, { ops }: StageSummary): boolean {
  return metrics.length === 0 && ops.length > 0 && ops.every(({ op }) => op === 'delete')
}

/** Returns the causes of the stage's expectations, and writes the same into `expectations` of its iterations. */
function judgeInto(
  results: readonly StageSummary[],
  stage: StageOutline,
  points: readonly Measurement[],
  gaps: Gaps,
): Cause[] {
  const chosen = points.filter(({ isChosen }) => isChosen)
  const stepsFor = (limit: MetricExpectation): Measurement[] => {
    if (demandsRate(limit)) return stepsForRate(chosen, points)
    return appliesToEachStep(limit) && !isSearch(stage, points) ? answersOfEachSize(points) : chosen
  }

  const judged = limitsOf(stage).flatMap((limit) => judgeExpectations([limit], stepsFor(limit), gaps))
  for (const result of results)
    result.expectations = judged.filter(({ into }) => into === result).map(({ entry }) => entry)
  return judged.map(({ cause }) => cause)
}

/** Returns all limits that a stage is judged by: those in `expect`, and those in `limits` that are about one entry or each agent. */
function limitsOf({ expect, limits = [] }: StageOutline): MetricExpectation[] {
  return [...expect, ...limits.filter(isNarrow)]
}

/** Makes up the outline of a stage for an iteration that the run's outline doesn't know. */
function outlineOf({ sequence, name, policy }: StageSummary): StageOutline {
  const iteration = { sequence, name, optional: false, policy, part: name, steps: [], repeat: null }
  const iterations = [
    { ...iteration, role: 'answer' as const, expectedSeconds: null, isUneven: false, description: '' },
  ]
  return { name, type: '', metrics: USUAL_METRICS, steady: null, expect: [], iterations }
}
