/**
 * Judges one run for an acceptance record. Each limit and promise begins with the result of its check, which doubts may then change:
 *
 *   the figure may be          met                  missed
 *   better than the storage    unchecked            broken
 *   worse than the storage     held, with a note    broken, with a note
 *   either                     unchecked            broken, with a note
 *
 * Pure. src/report/record puts the result into words.
 */

import {
  type Cause,
  type Check,
  causeOf,
  checkResultSchema,
  demandsRate,
  isCurve,
  isExpectation,
  isRequirement,
  type MetricExpectation,
  type RunSummary,
  type StageOutline,
  type StageSummary,
  verdictOf,
} from '../../criteria/mod.ts'
import { isSearch, stepsForRate } from '../figures/curves.ts'
import { doubtAboutWrites } from './buffered-writes.ts'
import { doubtAboutReads } from './cached-reads.ts'
import { type DirectedDoubt, doubtOf, doubtsAbout, doubtsIn, spoilsRun } from './doubts.ts'
import { remarksOn } from './remarks.ts'
import { type Requirement, requirementsOf } from './requirements.ts'
import { checkOfStep, isAbout, mustMeet, type RecordedStep, recordedSteps } from './steps.ts'
import { CacheHistory } from './warm-share.ts'

export interface Judged {
  readonly result: Check['result']
  /** It has the figure. Undefined if the run has no result for the requirement. */
  readonly check: Check | undefined
  /** Why a limit that was met is unchecked, or else the note of its row. */
  readonly doubts: readonly Cause[]
}

export interface JudgedRow extends Requirement, Omit<Judged, 'result'> {
  readonly result: Judged['result'] | 'not_run'
}

export interface JudgedStep {
  readonly point: RecordedStep
  /** The limits that apply to each step, by the names of their checks. None in a search. */
  readonly limits: ReadonlyMap<string, Judged>
}

export interface JudgedStage {
  readonly stage: StageOutline
  readonly rows: readonly JudgedRow[]
  /** Empty unless the stage is a curve. */
  readonly steps: readonly JudgedStep[]
  /** About limits that held. */
  readonly remarks: readonly Cause[]
}

export interface JudgedRun {
  readonly stages: readonly JudgedStage[]
  /** The doubts that prevent its acceptance, whatever its rows say. */
  readonly objections: readonly Cause[]
  /** It can be accepted if all its rows held. */
  readonly isSound: boolean
}

/** What a run knows about one stage. */
interface StageFacts {
  readonly stage: StageOutline
  readonly iterations: readonly StageSummary[]
  readonly points: readonly RecordedStep[]
  readonly checks: readonly Check[]
  readonly doubts: readonly DirectedDoubt[]
  readonly caches: CacheHistory
}

/**
 * Judges a run for an acceptance record. Returns a row for each limit and promise, with its result after the doubts about the measurement
 * are weighed, and whether anything else prevents the acceptance.
 */
export function judgeRun(run: RunSummary): JudgedRun {
  const caches = new CacheHistory(run.stages)
  const steps = Map.groupBy(recordedSteps(run), ({ stage }) => stage)
  const stages = run.outline.stages.map((stage) => factsOf(stage, steps.get(stage) ?? [], run, caches))

  const otherChecks = run.checks.filter((check) => !stages.some(({ checks }) => checks.includes(check)))
  const doubts = [...stages.flatMap((one) => one.doubts), ...doubtsIn(otherChecks, run.stages, [])]
  const objections = doubts.filter(spoilsRun).map(({ cause }) => cause)

  // Only conditions that didn't hold have been weighed, so they must explain the verdict.
  const requirements = run.checks.filter(isRequirement)
  const areKept = requirements.every(({ verdict }) => verdict === 'passed')
  const isOnlyDoubtful = run.verdict === 'doubtful' && verdictOf(run.checks) === 'doubtful' && areKept
  const isSound = (run.verdict === 'passed' || isOnlyDoubtful) && objections.length === 0

  return { stages: stages.map(judgeStage), objections, isSound }
}

function factsOf(
  stage: StageOutline,
  points: readonly RecordedStep[],
  run: RunSummary,
  caches: StageFacts['caches'],
): StageFacts {
  const sequences = new Set(stage.iterations.map(({ sequence }) => sequence))
  const iterations = run.stages.filter(({ sequence }) => sequences.has(sequence))
  const checks = run.checks.filter((check) => check.stage === stage.name)
  const doubts = doubtsIn(checks, iterations, stage.limits ?? stage.expect)

  return { stage, iterations, points, checks, doubts, caches }
}

function judgeStage(facts: StageFacts): JudgedStage {
  const { stage, points, checks } = facts
  const requirements = requirementsOf(stage, checks)

  const ofSteps = isSearch(stage, points) ? [] : requirements
  const steps = points.filter((point) => isCurve(point.steps)).map((point) => judgeStep(point, ofSteps, facts))

  const rows = requirements.map((one) => judgeRow(one, steps, facts))

  return { stage, steps, rows, remarks: rows.flatMap((row) => remarksOfRow(row, facts)) }
}

function remarksOfRow({ limit, result }: JudgedRow, { stage, points }: StageFacts): Cause[] {
  if (limit === null || result !== 'held') return []

  const isListed = !isSearch(stage, points)
  const behind = pointsBehind(limit, points)
  const judged = points.filter((point) => behind.includes(point) || (isListed && mustMeet(point, limit)))
  return judged.flatMap((point) => remarksOn(stage, limit, point))
}

function judgeStep(point: RecordedStep, requirements: readonly Requirement[], facts: StageFacts): JudgedStep {
  const limits = new Map<string, Judged>()

  for (const { name, limit } of requirements) {
    if (limit === null || !mustMeet(point, limit)) continue

    const check = checkOfStep(facts.stage, limit, point)
    limits.set(name, weigh(check, doubtsAboutLimit(limit, point.results, facts)))
  }

  return { point, limits }
}

function judgeRow(requirement: Requirement, steps: readonly JudgedStep[], facts: StageFacts): JudgedRow {
  const { name, limit } = requirement

  // Stages can share a name. Their worst check counts then.
  const checks = facts.checks.filter((one) => one.name === name)
  const check = checks.find(({ result }) => result !== 'held') ?? checks[0]

  // A rate that an abort has cut short says nothing, but lost data does.
  const hasRun = facts.iterations.some(({ outcome }) => outcome !== 'aborted')
  const isBrokenPromise = check?.result === 'broken' && !isExpectation(check)
  if (!hasRun && !isBrokenPromise) return { ...requirement, result: 'not_run', check: undefined, doubts: [] }

  const own =
    limit === null ? doubtsAboutPromise(checks, facts) : doubtsAboutLimit(limit, iterationsBehind(limit, facts), facts)
  const ofAnswer = weigh(check, [...own, ...facts.doubts.filter(spoilsRun)])
  const ofSteps = steps.flatMap(({ limits }) => limits.get(name) ?? [])

  return { ...requirement, ...ofSteps.reduce(worseOf, ofAnswer) }
}

/** The table at the top of this file. */
function weigh(check: Check | undefined, doubts: readonly DirectedDoubt[]): Judged {
  const causesExcept = (left: DirectedDoubt['direction']): Cause[] =>
    doubts.filter(({ direction }) => direction !== left).map(({ cause }) => cause)

  if (check?.result === 'broken') return { result: 'broken', check, doubts: causesExcept('better') }

  const against = causesExcept('worse')
  if (check?.result !== 'held' || against.length > 0) return { result: 'unchecked', check, doubts: against }

  return { result: 'held', check, doubts: doubts.map(({ cause }) => cause) }
}

/** For latencies and errors: the worse result, or else the higher value with the doubts of both. */
function worseOf(a: Judged, b: Judged): Judged {
  const rankOf = (result: Check['result'] = 'unchecked'): number => checkResultSchema.options.indexOf(result)
  if (a.result !== b.result) return rankOf(a.result) > rankOf(b.result) ? a : b

  // A check that is unchecked by itself has its own reason, which must not be lost.
  const excess = rankOf(b.check?.result) - rankOf(a.check?.result) || (b.check?.value ?? 0) - (a.check?.value ?? 0)
  return { ...(excess > 0 ? b : a), doubts: [...a.doubts, ...b.doubts] }
}

/** The iterations that the run's check of this limit is made from. */
function iterationsBehind(limit: MetricExpectation, { points, iterations }: StageFacts): readonly StageSummary[] {
  // It compares all steps.
  if (limit.metric === 'efficiency') return iterations

  const chosen = pointsBehind(limit, points)
  return chosen.length === 0 ? iterations : chosen.flatMap(({ results }) => results)
}

/** A step only proves the rate because it meets the other limits too, so its doubts touch all of them. */
function pointsBehind(limit: MetricExpectation, points: readonly RecordedStep[]): RecordedStep[] {
  const answers = points.filter(({ isChosen }) => isChosen)
  const forRate = stepsForRate(answers, points)
  const behind = demandsRate(limit) ? forRate : [...new Set([...answers, ...forRate])]

  return behind.filter((point) => isAbout(limit, point))
}

/** A doubt touches all operations of its iteration: if a cache answers the reads, the writes have the storage to themselves. */
function doubtsAboutLimit(
  limit: MetricExpectation,
  judged: readonly StageSummary[],
  { doubts, caches }: StageFacts,
): DirectedDoubt[] {
  const ofCaches = judged.flatMap((iteration) => {
    // What the counters or the mount have shown needs no estimate beside it.
    const isShown = doubts.some(({ direction, iterations }) => direction === 'better' && iterations.includes(iteration))
    const causes = [doubtAboutWrites(iteration, limit), isShown ? null : doubtAboutReads(iteration, limit, caches)]
    return causes.flatMap((cause) => (cause === null ? [] : doubtOf(cause, [iteration])))
  })
  return doubtsAbout(limit, judged, [...doubts, ...ofCaches])
}

function doubtsAboutPromise(checks: readonly Check[], { iterations, doubts }: StageFacts): DirectedDoubt[] {
  // Within one mount, the kernel keeps a promise whatever the storage does. So such a test can only break it.
  const causes = checks.flatMap((check) => check.causes)
  const isWithinOneMount = causes.some(({ values }) => values.way === 'mount' && values.across === 0)

  return isWithinOneMount
    ? [doubtOf(causeOf('WITHIN_ONE_MOUNT', {}), iterations)]
    : doubtsAbout(null, iterations, doubts)
}
